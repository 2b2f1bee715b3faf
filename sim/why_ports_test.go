package sim

import (
	"strings"
	"testing"
)

func TestWhyOfAServiceThatLeadsToAnotherPort(t *testing.T) {
	manifest := func(target string) string {
		return strings.Replace(web, "http: 8080", "http: 8080, metrics: 9090", 1) +
			"{kind: Service, name: front, spec: {select: {app: web}, address: true, ports: {http: {port: 80, target: " + target + "}}}}"
	}
	checkAnswers(t, map[string]whyCase{
		"another name":  {manifest("9090"), "service/front", []string{"its port http leads to the pods' port metrics (9090)"}},
		"the same name": {manifest("8080"), "service/front", []string{"!TargetMismatch"}},
	})
}
