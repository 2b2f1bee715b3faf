package traffic

import (
	"testing"

	"starling.dev/starling/api"
)

// A reader gets each entry once and in order, or learns how many it has missed, also from a log that is fed by another.
func TestReaderMissesNothingSilently(t *testing.T) {
	site := api.Key{Kind: "Site", Name: "shop"}
	var process, peer AccessLog
	var written, read, cursor int64
	for _, burst := range []int{0, 3, Kept - 1, Kept, 2*Kept + 7, 1} {
		for range burst {
			written++
			process.Add(site, 0, Access{Bytes: written})
		}
		for _, a := range process.Take() {
			peer.Add(a.Site, a.Skipped, a.Entries...)
		}

		var got Accesses
		got, cursor = peer.Since(site, cursor)
		if len(got.Entries) != min(burst, Kept) {
			t.Fatalf("%d of %d new entries were read", len(got.Entries), burst)
		}
		read += got.Skipped
		for _, a := range got.Entries {
			read++
			if a.Bytes != read {
				t.Fatalf("got entry %d, want %d", a.Bytes, read)
			}
		}
	}

	peer.Keep(nil)
	if got, _ := peer.Since(site, 0); len(got.Entries) > 0 {
		t.Errorf("a deleted site has %d entries", len(got.Entries))
	}
}
