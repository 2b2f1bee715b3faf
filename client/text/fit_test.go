package text

import (
	"fmt"
	"strings"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
)

func TestTablesFitAnyTerminalAndKeepTheirLastCells(t *testing.T) {
	for _, last := range []string{"", "5m", "https://shop.example.com/api", strings.Repeat("a long note ", 20) + "ends"} {
		rows := [][]string{
			{"NAME", "IMAGE", "MEMORY", "ADDRESS", "LAST"},
			{strings.Repeat("näme", 15), "registry.example.com/team/shop:1.2.3", "12Mi of 256Mi", "fd00:1111:2222:3333:4444::1", last},
			{"short row", last},
		}
		if got := (Style{}).Table(rows); got != Table(rows) {
			t.Errorf("a pipe gets\n%s", got)
		}

		for columns := 1; columns < 200; columns++ {
			got := Style{Width: columns}.Table(rows)
			for line := range strings.SplitSeq(got, "\n") {
				if width(line) > max(columns, 40) {
					t.Fatalf("too wide for %d columns:\n%s", columns, got)
				}
			}
			words := strings.Join(strings.Fields(got), " ")
			if !strings.Contains(words, last) || strings.Contains(got, "ADDRESS") == strings.Contains(words, "-o wide") {
				t.Fatalf("%d columns lose something without a word:\n%s", columns, got)
			}
		}
	}
}

func TestOnlyATerminalGetsAShortOverview(t *testing.T) {
	state := func(kind, name, verdict string, fields map[string]string) *apiv1.ObjectState {
		key := &apiv1.Key{Kind: kind, Namespace: "default", Name: name}
		return &apiv1.ObjectState{Object: &apiv1.Object{Key: key, Id: name, Verdict: verdict, Fields: fields}}
	}
	const image = "spec.containers.app.image"
	list := []*apiv1.ObjectState{
		state("Deployment", "web", "converged", map[string]string{image: `"web:1"`}),
		state("Site", "broken", "blocked", nil), state("Site", "fine", "converged", nil),
	}
	for i := range 30 {
		list = append(list, state("Pod", fmt.Sprint("web-", i), "converged", map[string]string{image: `"web:1"`, "spec.parent.id": `"web"`}))
	}

	terminal := Style{Width: 80}
	short := terminal.Overview(list)
	for _, want := range []string{"deployment/web", "site/broken", "33 objects", "-o wide lists 31 more"} {
		if !strings.Contains(short, want) {
			t.Errorf("%q is missing:\n%s", want, short)
		}
	}
	for _, whole := range []string{Style{}.Overview(list), terminal.Overview(list[3:])} {
		if strings.Count(whole, "pod/web-") != 30 {
			t.Errorf("pods are missing from a pipe, or from a list of pods:\n%s", whole)
		}
	}
}
