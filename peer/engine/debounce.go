package engine

import "time"

// A parent's decision reads all its children. So a large one pauses after each evaluation, and then takes the changes of its children
// together. That bounds its share of the processor. An edit of the parent does not wait.
const (
	debouncePerChild = time.Millisecond
	shortestDebounce = 40 * time.Millisecond
	longestDebounce  = time.Second
)

// debounce begins the pause of a parent whose evaluation has read some children.
func (t *tracked) debounce(children int, now time.Time) {
	t.children, t.deferred = int32(children), false
	if d := time.Duration(children) * debouncePerChild; d >= shortestDebounce {
		t.debounceUntil = now.Add(min(d, longestDebounce)).UnixMilli()
	}
}

func (t *tracked) debounces(now time.Time) bool {
	left := t.debounceUntil - now.UnixMilli()
	return left > 0 && left <= longestDebounce.Milliseconds() // more means that the clock was set back
}
