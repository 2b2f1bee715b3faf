package volumes

import (
	"fmt"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

func TestAListShowsAnEarlierCountOfManyFilesWithItsTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, k, dir := holding(t)
		grow := func(name string) {
			must(t, os.WriteFile(dir+"/"+name, make([]byte, 1<<20), 0o600))
			synctest.Sleep(time.Second)
		}
		expect := func(when string, got Item, mebibytes int64, counted time.Time) {
			t.Helper()
			if got.Used>>20 != mebibytes || !got.Counted.Equal(counted) {
				t.Errorf("%s: got %dMi from %s, want %dMi from %s", when, got.Used>>20, got.Counted, mebibytes, counted)
			}
		}

		s.List(t.Context(), nil)
		grow("a")
		expect("with few files", s.List(t.Context(), nil)[0], 1, time.Time{})

		for n := range 10 * fewFiles {
			must(t, os.WriteFile(fmt.Sprint(dir, "/", n), nil, 0o600))
		}
		s.List(t.Context(), nil)
		counted := time.Now()
		grow("b")
		expect("with many files", s.List(t.Context(), nil)[0], 1, counted)
		expect("on request in another namespace", s.List(t.Context(), nil, "other")[0], 1, counted)
		expect("on request", s.List(t.Context(), nil, k.Live.Key.Namespace)[0], 2, time.Time{})

		grow("c")
		synctest.Sleep(10 * fewFiles * restPerFile)
		expect("later", s.List(t.Context(), nil)[0], 3, time.Time{})

		grow("d")
		counted = time.Now()
		_, err := Used(s, k.Live.Key, k.Live.Version())
		must(t, err)
		grow("e")
		expect("after a measurement", s.List(t.Context(), nil)[0], 4, counted)
	})
}
