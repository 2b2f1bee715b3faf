package record

import (
	"testing"

	"starling.dev/starling/kinds/host"
)

func TestAPairBeginsWithTheHomeAndNotWithAnOldCopy(t *testing.T) {
	r := &Record{}
	r.Add("v", Replica).Claim = host.Claim{Machine: "a", Term: 1, Generation: 2, Sync: true}
	claim := r.Learn("v", host.Claim{Machine: "b", Term: 1, Generation: 4})
	home := r.Add("v", Home)
	home.Claim = claim

	_, err := r.Renew("v", func(c *host.Claim) { c.Sync, c.Generation = true, 5 })
	if err != nil || r.Paired("v") != home {
		t.Errorf("the pair has %+v: %v", r.Paired("v"), err)
	}
}
