//go:build system

package metrics

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func promtool(t *testing.T, args ...string) {
	t.Helper()
	if _, err := exec.LookPath("promtool"); err != nil {
		t.Skip("promtool is missing; install prometheus")
	}
	cmd := exec.CommandContext(t.Context(), "promtool", args...)
	cmd.Dir = examples
	if printed, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("promtool %v: %v\n%s", args, err, printed)
	}
}

func TestRulesLoadAndFire(t *testing.T) {
	promtool(t, "check", "config", "prometheus.yml")
	promtool(t, "check", "rules", "rules.yml")
	promtool(t, "test", "rules", "rules_test.yml")
}

type boardPanel struct {
	Title   string
	Targets []struct{ Expr string }
}

func boardPanels(t *testing.T) []boardPanel {
	var board struct{ Panels []boardPanel }
	if err := json.Unmarshal([]byte(readText(t, examples+"/grafana.json")), &board); err != nil {
		t.Fatal(err)
	}
	return board.Panels
}

func TestTheBoardCountsAKillBeforeTheFirstScrape(t *testing.T) {
	panels := boardPanels(t)
	kills := panels[slices.IndexFunc(panels, func(p boardPanel) bool { return p.Title == "Kills in ten minutes" })]
	test := `
tests:
  - interval: 1m
    input_series:
      - {series: 'starling_reporter{machine="m1"}', values: 1x40}
      - {series: 'starling_container_kills_total{machine="m1", namespace="shop", workload="new"}', values: _x20 1x20}
      - {series: 'starling_container_kills_total{machine="m2", namespace="shop", workload="unwatched"}', values: _x20 1x20}
    promql_expr_test:
      - eval_time: 25m
        expr: &query ` + strings.ReplaceAll(kills.Targets[0].Expr, "$namespace", ".*") + ` > 0
        exp_samples: [{labels: '{namespace="shop", workload="new"}', value: 1}]
      - {eval_time: 35m, expr: *query}
`
	file := filepath.Join(t.TempDir(), "test.yml")
	if err := os.WriteFile(file, []byte(test), 0o600); err != nil {
		t.Fatal(err)
	}
	promtool(t, "test", "rules", file)
}

func TestQueriesOfTheBoardAreValid(t *testing.T) {
	rules, variables := "groups:\n- name: board\n  rules:\n", strings.NewReplacer("$__rate_interval", "1m", "$namespace", ".*")
	for _, panel := range boardPanels(t) {
		for _, target := range panel.Targets {
			rules += "  - record: query" + strings.Repeat("x", strings.Count(rules, "\n")) + "\n"
			rules += "    expr: |\n      " + variables.Replace(target.Expr) + "\n"
		}
	}
	if !strings.Contains(rules, "starling_") || strings.Contains(rules, "$") {
		t.Fatalf("the board has no query, or an unknown variable:\n%s", rules)
	}

	file := filepath.Join(t.TempDir(), "board.yml")
	if err := os.WriteFile(file, []byte(rules), 0o600); err != nil {
		t.Fatal(err)
	}
	promtool(t, "check", "rules", file)
}
