package metrics

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	dto "github.com/prometheus/client_model/go"
)

const examples = "../../../examples/metrics"

func readText(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// seriesLabels returns the labels of each name that a query can use.
func seriesLabels() map[string][]string {
	labels := map[string][]string{}
	for _, f := range slices.Concat(OfMachine(), OfCluster()) {
		if f.Type != dto.MetricType_HISTOGRAM {
			labels[f.Name] = f.Labels
			continue
		}
		labels[f.Name+"_count"], labels[f.Name+"_sum"] = f.Labels, f.Labels
		labels[f.Name+"_bucket"] = append(slices.Clone(f.Labels), "le")
	}
	return labels
}

func TestExamplesNameOnlyMetricsAndLabelsThatExist(t *testing.T) {
	declared := seriesLabels()
	metric, grouping := regexp.MustCompile(`starling_\w+`), regexp.MustCompile(`by \(([^)]+)\)`)
	for _, file := range []string{"grafana.json", "rules.yml"} {
		for line := range strings.Lines(readText(t, filepath.Join(examples, file))) {
			var used []string
			for _, by := range grouping.FindAllStringSubmatch(line, -1) {
				used = append(used, strings.Split(by[1], ", ")...)
			}

			for i, name := range metric.FindAllString(line, -1) {
				labels, exists := declared[name]
				lacks := func(label string) bool { return !slices.Contains(labels, label) }
				if !exists || (i == 0 && slices.ContainsFunc(used, lacks)) {
					t.Errorf("%s: %s does not exist, or lacks one of the labels %v", file, name, used)
				}
			}
		}
	}
}
