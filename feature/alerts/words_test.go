package alerts

import (
	"fmt"
	"strings"
	"testing"

	"starling.dev/starling/feature/alerts/decide"
	"starling.dev/starling/lifecycle/finding"
)

func TestNoPartOfAMessageQuotesAPassword(t *testing.T) {
	const id, quote = "deployment/web:ContainerExited", "postgres://app:Tr0mbone58x@db"
	var seen finding.Problem
	seen.Sentence, seen.Remedy.Text, seen.Remedy.Command = quote, quote, quote

	for _, e := range []decide.Entry{{ID: id}, {ID: id, Ended: 1}, {ID: id, Severity: 2}} {
		got := fmt.Sprint(problemsOf([]decide.Entry{e}, map[string]finding.Problem{id: seen}))
		if strings.Contains(got, "Tr0mbone") || !strings.Contains(got, "postgres://app:***@db") {
			t.Errorf("%+v gives %s", e, got)
		}
	}
}
