package linux

import "sync/atomic"

// requests counts the calls that change the network on purpose. A repair that runs beside one can't tell whose changes it has
// counted, and so does not report them as damage.
type requests struct{ begun, ended atomic.Int64 }

// begin notes a call, and returns the function that notes its end.
func (r *requests) begin() (end func()) {
	r.begun.Add(1)
	return func() { r.ended.Add(1) }
}

// watch returns a function that reports whether a call was in progress at any time from now on.
func (r *requests) watch() (overlapped func() bool) {
	ended := r.ended.Load()
	return func() bool { return r.begun.Load() != ended }
}
