package cli

import (
	"slices"
	"strings"
	"testing"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/exit"
	"starling.dev/starling/kinds"
)

// having gives a peer objects, and the history of deleted ones in the order of their deletion.
func having(f *fake, existing, deleted string) *fake {
	f.get = func(r *apiv1.GetRequest) (*apiv1.GetResponse, error) {
		fits := func(asked, is string) bool { return asked == "" || asked == is }
		out := &apiv1.GetResponse{}
		for _, word := range strings.Fields(existing) {
			key, _ := kinds.Catalog().ParseKey(word)
			if fits(r.GetKind(), key.Kind) && fits(r.GetNamespace(), key.Namespace) && fits(r.GetName(), key.Name) {
				out.Objects = append(out.Objects, &apiv1.Object{Key: client.KeyTo(key)})
			}
		}
		return out, nil
	}
	f.history = func(r *apiv1.HistoryRequest) (*apiv1.HistoryResponse, error) {
		key := client.KeyOf(r.GetKey())
		i := slices.Index(strings.Fields(existing+" "+deleted), key.String())
		if i < 0 {
			return nil, refusal(connect.CodeNotFound, api.Errorf(api.NotFound, "%s does not exist", key))
		}
		return &apiv1.HistoryResponse{Entries: []*apiv1.HistoryEntry{{Key: r.GetKey(), TimeMs: int64(i), Message: "of " + key.String()}}}, nil
	}
	return f
}

func TestADeletedWorkloadNeedsNoKind(t *testing.T) {
	for _, c := range []struct{ existing, deleted, given, want string }{
		{"", "deployment/shop/web", "shop/web", "deployment/shop/web"},
		{"deployment/shop/webs", "job/shop/web", "shop/web", "job/shop/web"},
		{"", "deployment/web", "web", "deployment/web"},
		{"", "pod/web job/web deployment/web", "web", "deployment/web"},
		{"job/web", "pod/web", "web", "job/web"},
		{"", "config/web pod/config/web", "config/web", "config/web"},
	} {
		var got string
		f := having(&fake{}, c.existing, c.deleted)
		f.rollback = func(r *apiv1.RollbackRequest) (*apiv1.ApplyResponse, error) {
			got = client.KeyOf(r.GetKey()).String()
			return &apiv1.ApplyResponse{}, nil
		}

		f.run(t, "history", c.given).wantOut(t, "of "+c.want)
		f.run(t, "undelete", c.given).wantOut(t)
		if got != c.want {
			t.Errorf("%+v: undelete restores %s", c, got)
		}
	}
	having(&fake{}, "deployment/shop/web", "").run(t, "history", "shop/wbe").wantErr(t, exit.Error, "did you mean web?")
}

func TestMisspeltNamespace(t *testing.T) {
	f := having(&fake{}, "deployment/shop/web deployment/jobx/cron deployment/web machine/m1", "")
	for _, command := range []string{"why", "logs", "history"} {
		f.run(t, command, "shpo/web").wantErr(t, exit.Error, `the namespace "shpo" has no objects; did you mean shop/web?`)
	}
	f.run(t, "why", "shpo/other").wantErr(t, exit.Error, `the namespace "shpo"`)
	f.run(t, "why", "jobb/cron").wantErr(t, exit.Error, "did you mean jobx/cron?")
	f.run(t, "why", "jobb/web").wantErr(t, exit.Error, `unknown kind "jobb"`, "did you mean Job?")
	f.run(t, "why", "deplyoment/web").wantErr(t, exit.Error, "did you mean Deployment?")
}

func TestMisspeltErrorCode(t *testing.T) {
	for _, word := range []string{"NoMachineFit", "nomachinefits"} {
		(&fake{}).run(t, "explain", word).wantErr(t, exit.Error, `unknown error code "`+word+`"; did you mean NoMachineFits?`)
	}
	(&fake{}).run(t, "explain", "Deplyoment").wantErr(t, exit.Error, "did you mean Deployment?")
}

func TestWaitNamesAMissingObjectAtOnce(t *testing.T) {
	const existing = "deployment/web deployment/shop/db config/wbe"
	for line, want := range map[string]string{
		"wbe":                "wbe does not exist yet; did you mean deployment/web? Waiting",
		"pod/web":            "pod/web does not exist yet; did you mean deployment/web?",
		"deployment/shpo/db": "did you mean deployment/shop/db?",
		"other":              "other does not exist; waiting for it to be created",
	} {
		having(watching(gone()), existing, "").run(t, "wait", line, "--timeout", "500ms").wantErr(t, exit.TimedOut, want)
	}

	f := having(watching(gone()), existing, "deployment/webs")
	mistyped := f.run(t, "wait", "wbe", "--for", "deleted")
	mistyped.wantErr(t, exit.OK, "note: wbe does not exist and has no history; did you mean deployment/web?")
	for _, name := range []string{"webs", "deployment/webs"} {
		if o := f.run(t, "wait", name, "--for", "deleted"); o != (outcome{}) {
			t.Errorf("waiting for %s, which was deleted: %+v", name, o)
		}
	}
}

func TestAMistypedNameGetsTheSimilarOne(t *testing.T) {
	missing := refusal(connect.CodeNotFound, api.Errorf(api.NotFound, "the peer's own words"))
	f := having(&fake{}, "deployment/greeter deployment/web site/blog", "pod/greeted")
	f.why = func(*apiv1.WhyRequest) (*apiv1.WhyResponse, error) { return nil, missing }
	f.status = func(*apiv1.StatusRequest) (*apiv1.StatusResponse, error) { return nil, missing }
	f.logs = func(*apiv1.LogsRequest, *connect.ServerStream[apiv1.LogLine]) error { return missing }
	list := f.get
	f.get = func(r *apiv1.GetRequest) (*apiv1.GetResponse, error) {
		got, _ := list(r)
		if r.GetName() != "" && len(got.GetObjects()) == 0 {
			return nil, missing
		}
		return got, nil
	}

	for _, command := range []string{"why", "status", "logs", "get"} {
		for name, want := range map[string]string{
			"greter":   "peer: greter does not exist as an app, a pod or a project; did you mean deployment/greeter?",
			"shop/wbe": `"shop" is neither a kind nor a namespace with objects; did you mean deployment/web?`,
			"greeted":  "the peer's own words", // which say who deleted it
			"other":    "peer: other does not exist as an app, a pod or a project",
		} {
			f.run(t, command, name).wantErr(t, exit.Error, want)
		}
	}
	for _, command := range []string{"logs", "get"} {
		f.run(t, command, "blog").wantErr(t, exit.Error, "note: there is site/blog")
	}
	f.run(t, "logs", "greter", "--all").wantErr(t, exit.Error, "did you mean deployment/greeter?")
}

func TestABareNameOfSeveralWorkloadsGetsANote(t *testing.T) {
	f := having(&fake{}, "pod/web deployment/web deployment/db site/db", "")
	for name, want := range map[string]outcome{
		"web":     {out: "pod/web\n", errs: "note: this is pod/web; there is also deployment/web\n"},
		"pod/web": {out: "pod/web\n"},
		"db":      {out: "deployment/db\n"},
	} {
		if got := f.run(t, "get", name, "-o", "name"); got != want {
			t.Errorf("%s: got %+v, want %+v", name, got, want)
		}
	}
}

func TestRollbackSuggestsAName(t *testing.T) {
	f := having(&fake{}, "deployment/web", "")
	f.rollback = func(*apiv1.RollbackRequest) (*apiv1.ApplyResponse, error) {
		return nil, refusal(connect.CodeNotFound, api.Errorf(api.NotFound, "no revision"))
	}
	f.run(t, "rollback", "deployment/wbe").wantErr(t, exit.Error, "did you mean deployment/web?")
	f.run(t, "rollback", "deployment/web").wantErr(t, exit.Error, "no revision")
	f.run(t, "rollback", "5f0c9a3be1d2").wantErr(t, exit.Error, "no revision")
}

func TestGetSuggestsAKindForAWordThatNamesNothing(t *testing.T) {
	f := having(&fake{}, "pod/sits", "")
	list := f.get
	f.get = func(r *apiv1.GetRequest) (*apiv1.GetResponse, error) {
		got, err := list(r)
		if r.GetName() != "" && len(got.GetObjects()) == 0 {
			return nil, refusal(connect.CodeNotFound, api.Errorf(api.NotFound, "pod/%s does not exist", r.GetName()))
		}
		return got, err
	}

	f.run(t, "get", "pds").wantErr(t, exit.Error, "nor a kind; did you mean `peer get pods`?")
	f.run(t, "get", "deploymnet").wantErr(t, exit.Error, "did you mean `peer get deployment`?")
	f.run(t, "get", "sitz").wantErr(t, exit.Error, "did you mean pod/sits?")
}

func TestStopOfAJobWithoutAScheduleSaysWhatToDoInstead(t *testing.T) {
	f := having(&fake{}, "job/nightly", "")
	f.run(t, "stop", "job/nightly").wantErr(t, exit.Error, "no schedule", "peer job cancel")
}
