package records

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

func addrs(text string) (list []netip.Addr) {
	for word := range strings.FieldsSeq(text) {
		list = append(list, netip.MustParseAddr(word))
	}
	return list
}

func permitAll(context.Context) error { return nil }

// model is a provider for one host. It calls written after each change, and reports its error although the change was made.
type model struct {
	State
	written func() error
}

func newModel(own, foreign []netip.Addr) *model {
	m := &model{written: func() error { return nil }}
	for _, a := range slices.Concat(own, foreign) {
		m.Records = append(m.Records, Record{Address: a, TTL: time.Minute})
	}
	for _, a := range own {
		m.claims = append(m.claims, claim{address: a})
	}
	return m
}

func (m *model) read(context.Context, string) (State, error) {
	return State{Records: slices.Clone(m.Records), claims: slices.Clone(m.claims)}, nil
}

func (m *model) write(_ context.Context, _ State, c change) error {
	added := newModel(c.claim, nil)
	m.claims = slices.DeleteFunc(append(m.claims, added.claims...), func(cl claim) bool { return slices.Contains(c.release, cl.address) })
	added = newModel(nil, c.add)
	m.Records = slices.DeleteFunc(append(m.Records, added.Records...), func(r Record) bool { return slices.Contains(c.remove, r.Address) })
	return m.written()
}

func addressesOf(s State) string {
	var list []string
	for _, r := range s.Records {
		list = append(list, r.Address.String())
	}
	slices.Sort(list)
	return strings.Join(list, " ")
}

func TestWhichRecordsRemain(t *testing.T) {
	const a, b, c, a6, b6 = "192.0.2.1 ", "192.0.2.2 ", "192.0.2.3 ", "2001:db8::1 ", "2001:db8::2 "
	for name, test := range map[string]struct{ own, foreign, adopt, goal, want string }{
		"a new host":                      {goal: a + a6, want: a + a6},
		"a machine leaves":                {own: a + b, goal: b, want: b},
		"an address changes":              {own: a, goal: b, want: b},
		"all machines leave":              {own: a + b + a6, want: a + b + a6},
		"the only AAAA goes":              {own: a + b + a6, goal: b, want: b},
		"the only A stays":                {own: a + a6 + b6, goal: b6, want: a + b6},
		"a foreign host is left alone":    {foreign: c, goal: a, want: c},
		"a foreign record stops nothing":  {own: a, foreign: c, goal: b, want: b + c},
		"a foreign record replaces none":  {own: a, foreign: c, want: a + c},
		"an adopted record is replaced":   {foreign: c, adopt: c, goal: a, want: a},
		"only named records are adopted":  {foreign: b + c, adopt: c, goal: a, want: a + b},
		"an adopted last record stays on": {foreign: c, adopt: c, want: c},
	} {
		m := newModel(addrs(test.own), addrs(test.foreign))
		got, _, err := Keep(t.Context(), m, "h", Goal{Addresses: addrs(test.goal), Adopt: addrs(test.adopt), TTL: time.Minute}, permitAll)
		if want := strings.TrimSpace(test.want); err != nil || addressesOf(got) != want {
			t.Errorf("%s: got %s (%v), want %s", name, addressesOf(got), err, want)
		}
	}
}

// Any goals follow each other, and any answer of the provider may get lost.
func TestNoWriteEmptiesAHostOrTouchesForeignRecords(t *testing.T) {
	all := addrs("192.0.2.1 192.0.2.2 192.0.2.3 2001:db8::1 2001:db8::2")
	some := rapid.SliceOfDistinct(rapid.SampledFrom(all), rapid.ID)
	rapid.Check(t, func(t *rapid.T) {
		foreign := some.Draw(t, "foreign")
		m := newModel(nil, foreign)
		hadAny, hadIPv4 := false, false
		checkZone := func() error {
			hasIPv4 := slices.ContainsFunc(m.Records, func(r Record) bool { return r.Address.Is4() })
			if (hadAny && len(m.Records) == 0) || (hadIPv4 && !hasIPv4) {
				t.Fatalf("the last record is gone: %s", addressesOf(m.State))
			}
			hadAny, hadIPv4 = len(m.Records) > 0, hasIPv4

			for _, a := range all {
				if isForeign := slices.Contains(foreign, a); (isForeign && !m.has(a)) || (!isForeign && m.has(a) && !m.isClaimed(a)) {
					t.Fatalf("%s was foreign and is gone, or has lost its owner: %+v", a, m.State)
				}
			}
			return nil
		}
		_ = checkZone() // it has no error

		for range 4 {
			g := Goal{Addresses: some.Draw(t, "goal"), Adopt: some.Draw(t, "adopt"), TTL: time.Minute}
			foreign = slices.DeleteFunc(foreign, func(a netip.Addr) bool { return slices.Contains(g.Adopt, a) })
			m.written = func() error {
				return errors.Join(checkZone(), rapid.SampledFrom([]error{nil, context.Canceled}).Draw(t, "answer"))
			}
			_, _, _ = Keep(t.Context(), m, "h", g, permitAll) // it may fail

			m.written = checkZone
			_, _, err := Keep(t.Context(), m, "h", g, permitAll)
			_, _, atRest := Keep(t.Context(), m, "h", g, func(context.Context) error { return fmt.Errorf("it writes again to %+v", m.State) })
			if err := errors.Join(err, atRest); err != nil {
				t.Fatal(err)
			}
		}
	})
}

func TestEachWriteNeedsAPermit(t *testing.T) {
	for permits, want := range []string{"192.0.2.1", "192.0.2.1 192.0.2.2", "192.0.2.2"} {
		m := newModel(addrs("192.0.2.1"), nil)
		_, _, err := Keep(t.Context(), m, "h", Goal{Addresses: addrs("192.0.2.2"), TTL: time.Minute}, func(context.Context) error {
			permits--
			if permits < 0 {
				return errors.New("no majority")
			}
			return nil
		})
		if got := addressesOf(m.State); got != want || (err != nil) != (permits < 0) {
			t.Errorf("got %s (%v), want %s", got, err, want)
		}
	}
}

func TestOnlyTheTTLsOfChangedRecordsCount(t *testing.T) {
	m := newModel(addrs("192.0.2.1 192.0.2.2"), addrs("192.0.2.9"))
	m.Records[0].TTL, m.Records[2].TTL = time.Hour, 24*time.Hour
	for _, step := range []struct {
		goal string
		want time.Duration
	}{{"192.0.2.1 192.0.2.2", time.Minute}, {"192.0.2.2", time.Hour}, {"192.0.2.2", time.Minute}} {
		_, got, err := Keep(t.Context(), m, "h", Goal{Addresses: addrs(step.goal), TTL: time.Minute}, permitAll)
		if err != nil || got != step.want {
			t.Errorf("for %s: %v (%v), want %v", step.goal, got, err, step.want)
		}
	}
}
