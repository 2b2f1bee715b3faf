package volumes

import (
	"slices"
	"testing"
)

func TestAMemberDoesNotChooseTheImagesOfItsReceiver(t *testing.T) {
	s, k, _ := holding(t)
	k.Wanted = true

	for untrusted, want := range map[bool][]string{false: {"other:1"}, true: {"db:1"}} {
		k.Images = map[bool]*[]string{true: {"db:1"}}[untrusted]
		r := round{Volume: k.Live.Volume}
		r.Images = []string{"other:1"}
		if err := s.authorize(t.Context(), k.Home, &r); err != nil || !slices.Equal(r.Images, want) {
			t.Errorf("untrusted %v: the receiver pulls %v, %v; want %v", untrusted, r.Images, err, want)
		}
	}
}
