package facts

import (
	"context"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/observe"
	"starling.dev/starling/kinds/allow"
	"starling.dev/starling/kinds/job"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/netstack/policy"
	"starling.dev/starling/netstack/service"
)

func TestAFailedJobKeepsTheCausesOfItsRun(t *testing.T) {
	key := func(kind, name string) api.Key { return api.Key{Kind: kind, Namespace: "shop", Name: name} }
	backup, client := key("Job", "backup"), key("Pod", "backup-run1-0")
	refusal := allow.Refusal{
		From: service.Pod{Key: client, Machine: "client"}, To: service.Pod{Key: key("Pod", "db"), Machine: "server"},
		Port: policy.Port{Protocol: "tcp", Port: 5432}, Namespaces: []string{"shop"}, Repeated: true,
	}

	for _, machine := range []string{"client", "server"} {
		status := api.Fields{}
		cluster := map[api.Key]*lifecycle.Object{
			backup: {Key: backup, ID: "j", Results: map[string]lifecycle.Result{"runs": {Outputs: status}}},
			client: {Key: client, Fields: api.Fields{
				pod.FieldTicket: api.Str("run1-0"), "spec.parent.object": api.Str(backup.String()), "spec.parent.id": api.Str("j"),
			}},
		}
		causes := &runCauses{query: func(_ context.Context, look func(objects)) error {
			look(func(k api.Key) (*lifecycle.Object, bool) { return cluster[k], cluster[k] != nil })
			return nil
		}}
		seen := []finding.Finding{refusal.Finding(machine)}
		seen[0].Code = allow.ConnectionRefused
		checks := causes.wrap([]observe.Check{
			observe.NewCheck("connections", 0, func(context.Context) ([]finding.Finding, error) { return seen, nil }),
		})
		want := func(run string, number int64, state string, isKept bool) {
			t.Helper()
			status["status.runs."+run+".state"], status["status.runs."+run+".number"] = api.Str(state), api.Int(number)
			if _, err := observe.Find(t.Context(), checks[0]); err != nil {
				t.Fatal(err)
			}
			found, err := observe.Find(t.Context(), checks[1])
			if err != nil || (len(found) > 0) != isKept {
				t.Fatalf("at the %s's machine, with %s %s: got %v, %v; want a cause: %t", machine, run, state, found, err, isKept)
			}
			for _, f := range found {
				isCause := f.Object == backup && f.Layer == finding.Cause && f.Explains&finding.Failing != 0
				if !isCause || !strings.Contains(f.Sentence, "no Allow of namespace shop") || !strings.Contains(f.Remedy.Text, "port 5432") {
					t.Errorf("at the %s's machine: got %+v, want the refusal as a cause of the job", machine, f)
				}
			}
		}

		want("run1", 1, job.Running, false)
		seen = nil
		delete(cluster, client)
		want("run1", 1, job.Running, false)
		want("run1", 1, job.Failed, true)
		want("run2", 2, job.Running, true)
		want("run2", 2, job.Succeeded, false)
		if len(causes.kept) > 0 {
			t.Errorf("after a success, it still keeps %v", causes.kept)
		}
	}
}
