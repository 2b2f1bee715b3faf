package labels

import (
	"fmt"
	"slices"
	"testing"
)

func TestSharedLabelsDoNotMultiplyTheCandidates(t *testing.T) {
	terms := func(i int) []Term { return Terms("shop", map[string]string{"project": "shop", "app": fmt.Sprint(i)}) }
	for _, size := range []int{10, 1000} {
		things, selectors := Index[int]{}, Index[int]{}
		for i := range size {
			things.Add(i, terms(i))
			selectors.AddSelector(i, terms(i))
		}

		for _, found := range [][]int{slices.Collect(things.SelectedBy(terms(7))), selectors.Selecting(terms(7))} {
			if !slices.Contains(found, 7) || len(found) > 2 {
				t.Errorf("among %d, the candidates for 7 are %v", size, found)
			}
		}

		for i := range size {
			things.Remove(i, terms(i))
			selectors.Remove(i, terms(i))
		}
		if len(things)+len(selectors) > 0 {
			t.Errorf("after the removal of all, %v and %v remain", things, selectors)
		}
	}
}
