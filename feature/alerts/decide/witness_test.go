package decide

import (
	"testing"
	"time"
)

func observedBy(id string, machines ...string) Problem {
	p := critical(id)
	p.Witnesses = machines
	return p
}

func TestAProblemIsNotOverWhileOneOfItsLastWitnessesIsUnheard(t *testing.T) {
	for name, later := range map[string][]string{"it has moved": {"m2"}, "it has spread": {"m1", "m2"}} {
		t.Run(name, func(t *testing.T) {
			s := newSingle()
			s.run(10*time.Minute, observedBy("a:X", "m1"))
			s.run(time.Minute, observedBy("a:X", later...))
			if len(later) == 1 {
				s.Tracker = Tracker{}
			}

			s.mute = "m2"
			s.run(time.Hour)
			s.Tracker = Tracker{}
			s.run(time.Hour)
			s.want(t, "critical a:X")

			s.mute = ""
			s.run(5 * time.Minute)
			s.want(t, "over a:X")
		})
	}
}

func TestAProblemThatKeepsMovingIsRarelyStored(t *testing.T) {
	s, changes := newSingle(), 0
	s.run(10*time.Minute, observedBy("a:X", "m1"))
	for range witnessPause / round / 2 {
		for _, machine := range []string{"m2", "m1"} {
			before := s.entries[0]
			if s.run(round, observedBy("a:X", machine)); s.entries[0] != before {
				changes++
			}
		}
	}
	if changes > 1 {
		t.Errorf("the entry has changed %d times in an hour", changes)
	}

	s.mute = "m1"
	s.run(time.Hour)
	s.want(t, "critical a:X")
}
