package versus

import (
	"io"
	"testing"
	"time"
)

func TestARolloutEndsWithTheLastReplicaThatStaysOrTheLastOldAnswer(t *testing.T) {
	old, surge := replica{"web.0", 0}, replica{"web.1", 0}
	first, second := replica{"web.1", 1e9}, replica{"web.1", 2e9}
	var none replica

	for name, c := range map[string]struct {
		answers                       []replica // one a second, from second 0
		complete, readiness, failures int
	}{
		"the surge stands in for no replica": {[]replica{old, surge, first, surge, first, second, first}, 5, 3, 0},
		"an old replica answers late":        {[]replica{old, first, second, old, first}, 3, 0, 0},
		"a request fails afterwards":         {[]replica{old, first, second, none, first}, 2, 0, 1},
	} {
		var visits []visit
		for i, by := range c.answers {
			visits = append(visits, visit{ended: time.Unix(int64(i), 0), by: by})
			if by == none {
				visits[i].err = io.EOF
			}
		}

		got := evaluate(visits, "web.1", map[replica]bool{first: true, second: true})
		if int(got.complete.Unix()) != c.complete || int(got.readiness.Seconds()) != c.readiness || len(got.failures) != c.failures {
			t.Errorf("%s: got %+v, want %+v", name, got, c)
		}
	}
}

func TestAServiceIsCalmWhenExactlyItsReplicasAnswer(t *testing.T) {
	s := service{name: "web", replicas: 2, version: 1}
	a, b, c := visit{by: replica{"web.1", 1}}, visit{by: replica{"web.1", 2}}, visit{by: replica{"web.1", 3}}
	if _, ok := servedBy([]visit{a, b, a}, s); !ok {
		t.Error("two of two replicas are not enough")
	}

	for name, visits := range map[string][]visit{
		"too few":    {a, a},
		"too many":   {a, b, c},
		"an old one": {a, {by: replica{"web.0", 2}}},
		"a failure":  {a, b, {err: io.EOF}},
	} {
		if _, ok := servedBy(visits, s); ok {
			t.Errorf("%s: it counts as calm", name)
		}
	}
}
