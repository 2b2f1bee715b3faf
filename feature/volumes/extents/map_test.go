package extents

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

const blocks = 12

// drawFile returns the shift of each block of a file, and its map.
func drawFile(t *rapid.T) (shifts []int64, m Map) {
	shifts = rapid.SliceOfN(rapid.SampledFrom([]int64{hole, unplaced, 100, 200}), blocks, blocks).Draw(t, "shifts")
	for i, shift := range shifts {
		at, last := int64(i), len(m)-1
		switch {
		case shift == hole:
		case last >= 0 && m[last].To == at && m[last].shift == shift && rapid.Bool().Draw(t, "joined"):
			m[last].To++
		default:
			m = append(m, extent{Range{at, at + 1}, shift})
		}
	}
	return shifts, m
}

func TestDifferencesAreTheBlocksInOtherOrUnknownPlaces(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		ours, m := drawFile(t)
		theirs, other := drawFile(t)

		var want []Range
		var bytes int64
		for i := range int64(blocks) {
			if ours[i] == theirs[i] && ours[i] != unplaced {
				continue
			}
			want = Append(want, Range{i, i + 1})
			if ours[i] != hole {
				bytes++
			}
		}

		got := m.Differences(other)
		if !slices.Equal(got, want) || m.Bytes(got) != bytes {
			t.Fatalf("got %v with %d bytes, want %v with %d", got, m.Bytes(got), want, bytes)
		}
	})
}

func TestReplaceChangesOnlyItsRange(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want, m := drawFile(t)
		from := rapid.Int64Range(0, blocks-1).Draw(t, "from")
		r := Range{from, rapid.Int64Range(from+1, blocks).Draw(t, "to")}

		m = m.Replace(r, Map{{r, 300}})

		for at := range int64(blocks) {
			if r.From <= at && at < r.To {
				want[at] = 300
			}
			if _, got, _ := m.from(at); got != want[at] {
				t.Fatalf("block %d of %v has the shift %d, want %d", at, m, got, want[at])
			}
		}
	})
}
