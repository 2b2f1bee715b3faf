package compose

import (
	"testing"
)

func TestTheConversionGrowsOnlyWithTheServices(t *testing.T) {
	const service = `s%d: {image: a, ports: ["2%[1]d:80"], environment: {DB_PASSWORD: "made-up-%d", URL: "http://${HOST:-s%d}"}},`
	measure := func(services int) float64 {
		return testing.AllocsPerRun(1, func() {
			if _, err := read(t, repeated(service, services), Options{}); err != nil {
				t.Fatal(err)
			}
		})
	}

	if few, many := measure(20), measure(200); many > 11*few {
		t.Errorf("%v allocations for 20 services, and %v for 200", few, many)
	}
}
