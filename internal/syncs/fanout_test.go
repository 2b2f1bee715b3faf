package syncs

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

func TestCallsKeepTheirLimitAndAnswersTheirOrder(t *testing.T) {
	for atOnce, want := range map[int]int32{All: 5, 2: 2, 9: 5} {
		synctest.Test(t, func(t *testing.T) {
			var begun atomic.Int32
			proceed, answers := make(chan struct{}), make(chan []int)
			go func() {
				answers <- Map([]int{1, 2, 3, 4, 5}, atOnce, func(n int) int {
					begun.Add(1)
					<-proceed
					return -n
				})
			}()

			synctest.Wait()
			if got := begun.Load(); got != want {
				t.Errorf("limit %d: %d calls run at once, want %d", atOnce, got, want)
			}

			close(proceed)
			if got := <-answers; !slices.Equal(got, []int{-1, -2, -3, -4, -5}) {
				t.Errorf("limit %d: got %v", atOnce, got)
			}
		})
	}
}
