package secretname

import (
	"fmt"
	"strings"
	"testing"
)

func BenchmarkCredentials(b *testing.B) {
	var yaml, nginx strings.Builder
	for i := range 500 {
		fmt.Fprintf(&yaml, "- job_name: service-%d\n  scrape_interval: 15s\n  static_configs:\n  - targets: [\"app-%[1]d:9100\"]\n", i)
		fmt.Fprintf(&nginx, "location /app/%d {\n  proxy_pass http://app-%[1]d:8080;\n  proxy_set_header Host $host;\n}\n", i)
	}

	for name, text := range map[string]string{
		"yaml":     yaml.String(),
		"nginx":    nginx.String(),
		"one word": strings.Repeat("x", 60_000),
		"one line": strings.Repeat(`{"id":7,"title":"Requests","datasource":{"type":"prometheus"}},`, 1000),
	} {
		b.Run(name, func(b *testing.B) {
			b.SetBytes(int64(len(text)))
			for b.Loop() {
				Credentials("file", text)
			}
		})
	}
}
