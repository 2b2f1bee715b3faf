package cli

import (
	"testing"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/terminal"
)

// silencedAlert returns a peer with an alert that has one silence.
func silencedAlert() *fake {
	o := &apiv1.Object{Key: &apiv1.Key{Kind: "Alert", Namespace: "default", Name: "ops"}, Fields: api.Fields{
		"lifecycle.silences.s1.match": api.List("machine/m2"), "lifecycle.silences.s1.until": api.Time(at.Add(time.Hour)),
	}}
	return &fake{
		get: func(*apiv1.GetRequest) (*apiv1.GetResponse, error) {
			return &apiv1.GetResponse{Objects: []*apiv1.Object{o}}, nil
		},
		apply: func(*apiv1.ApplyRequest) (*apiv1.ApplyResponse, error) { return &apiv1.ApplyResponse{}, nil },
	}
}

func TestUnsilenceNamesWhatWasSilenced(t *testing.T) {
	silencedAlert().run(t, "alert", "unsilence", "ops").wantOut(t, "alert/ops: ended the silence of machine/m2\n")
}

func TestLengthsOfTimeMayBeDays(t *testing.T) {
	end := at.Add(24 * time.Hour).UTC().Format(time.DateTime)
	silencedAlert().run(t, "alert", "silence", "ops", "--for", "1d").wantOut(t, "silenced everything until "+end+" UTC")

	c := terminal.Clock{Now: func() time.Time { return at }}
	if got, err := c.Since("1d"); err != nil || got != at.Add(-24*time.Hour).UnixMilli() {
		t.Errorf("got %d, %v", got, err)
	}
}
