package text

import (
	"strings"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
)

func harmOf(name, severity, cause string) *apiv1.Finding {
	return &apiv1.Finding{
		Object: &apiv1.Key{Kind: "Site", Namespace: "default", Name: name}, Code: "Down", Severity: severity,
		CauseId: cause, Headline: cause + " is down", Detail: "it said\nboom", Remedy: "Mend " + cause + ".",
	}
}

func TestAShortAnswerTellsEachCauseOnce(t *testing.T) {
	got := Style{}.ShortWhy(&apiv1.WhyResponse{
		Verdict: "converged", Severity: critical, Cause: &apiv1.Finding{Headline: "it is ready"}, Description: "it serves",
		LastEdit: "ada changed it; see `peer history`",
		Findings: []*apiv1.Finding{
			harmOf("a", critical, "db"), harmOf("b", warning, "db"), harmOf("a", warning, "cache"), harmOf("a", "notice", "mail"),
		},
	})

	const want = "critical: db is down\n  it said\n  boom\nlast edit: ada changed it\nto do: Mend db.\nalso: cache is down\n" +
		"`peer why --details` shows 1 more remark\n"
	if !strings.HasPrefix(got, want) {
		t.Errorf("got:\n%s", got)
	}
}

func TestStatusListsCausesAndFoldsSilencedOnes(t *testing.T) {
	a, b, quiet := harmOf("a", critical, "db"), harmOf("b", critical, "db"), harmOf("c", critical, "mail")
	status := &apiv1.StatusResponse{Problems: []*apiv1.Problem{
		{Finding: a, Effects: []*apiv1.Problem{{Finding: b}}}, {Finding: quiet, Silenced: true},
	}}
	for _, f := range []*apiv1.Finding{a, b, quiet} {
		status.Objects = append(status.Objects, &apiv1.ObjectState{
			Object: &apiv1.Object{Key: f.Object, Verdict: "converged"}, Severity: critical, Findings: []*apiv1.Finding{f},
		})
	}

	got := Style{}.Cluster(status)
	const end = "1 problem; see `peer why OBJ`\ncritical: db is down\n  also affected: site/b\n1 silenced problem\n"
	if !strings.HasSuffix(got, end) || !strings.Contains(got, "silenced: Down") || strings.Contains(got, "mail") {
		t.Errorf("got:\n%s", got)
	}
}

func TestWhyFinishesTheSentenceOfAnotherProblem(t *testing.T) {
	other := &apiv1.Finding{
		CauseId: "db", Severity: critical, Rule: "pod/db-0: image x was not found", Headline: "deployment/db: image", Detail: "x was not found",
	}
	why := &apiv1.WhyResponse{Verdict: "failed", Cause: &apiv1.Finding{Headline: "it fails"}, Findings: []*apiv1.Finding{other}}
	if got := (Style{}).ShortWhy(why); !strings.Contains(got, "also: deployment/db: image x was not found\n") {
		t.Error(got)
	}
}
