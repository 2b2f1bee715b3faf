package versus

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestSiteIsComparedWithTheFasterRival(t *testing.T) {
	rows := siteRows(map[string]samples{
		site:    {plain + rate: {900, 1200, 1300}, plain + p99: {5}, encrypted + rate: {600}},
		caddy:   {plain + rate: {800}, plain + p99: {50}},
		traefik: {plain + rate: {600}, plain + p99: {10}, encrypted + rate: {500}},
	})
	if want := "Site 1200; Caddy 800; Traefik 600"; rows[0].Measured != want {
		t.Errorf("got %+v, want %s", rows[0], want)
	}

	var ratios []string
	for _, row := range rows[len(rows)-len(siteTargets):] {
		ratios = append(ratios, row.Ratio)
	}
	if want := []string{"1.50", "0.50", "1.20"}; !slices.Equal(ratios, want) {
		t.Errorf("got %q, want %q", ratios, want)
	}

	rows = siteRows(map[string]samples{site: {plain + rate: {900}}})
	if last := rows[len(rows)-1]; !strings.Contains(last.Measured, "Traefik is not installed") {
		t.Errorf("without Traefik: %+v", last)
	}
}

func TestAFailedRequestFailsWrk(t *testing.T) {
	const out = "     90%    9.10ms\n     99%   12.50ms\n  4000 requests in 2.00s, 1.00MB read\nRequests/sec:   2000.00\n"
	if got, err := parseWrk(out); err != nil || got != (throughput{4000, 2000, 12500 * time.Microsecond}) {
		t.Errorf("got %+v, %v", got, err)
	}

	for _, bad := range []string{"", out + "  Non-2xx or 3xx responses: 1\n", out + "  Socket errors: connect 0, read 1\n"} {
		if _, err := parseWrk(bad); err == nil {
			t.Errorf("no error for %q", bad)
		}
	}
}

func TestAFailedRequestFailsH2load(t *testing.T) {
	const out = "Application protocol: h2\nfinished in 2.00s, 100.00 req/s, 1KB/s\nrequests: 200 succeeded, 0 failed, 0 errored, 0 timeout\n"
	log := "1\t200\t9000\n1\t200\t7000\n" + strings.Repeat("1\t200\t50\n", 198)
	if got, err := parseH2load(out, log); err != nil || got != (throughput{200, 100, 7 * time.Millisecond}) {
		t.Errorf("got %+v, %v", got, err)
	}

	for name, bad := range map[string][2]string{
		"no response": {out, ""},
		"redirect":    {out, log + "1\t308\t50\n"},
		"failure":     {strings.Replace(out, "0 failed", "10 failed", 1), log},
		"HTTP/1.1":    {strings.Replace(out, "h2", "http/1.1", 1), log},
	} {
		if _, err := parseH2load(bad[0], bad[1]); err == nil {
			t.Errorf("no error for %s", name)
		}
	}
}
