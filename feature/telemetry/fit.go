package telemetry

import (
	"google.golang.org/protobuf/proto"

	apiv1 "starling.dev/starling/api/v1"
)

// MaxAnswer limits the bytes of one machine's measurements. It is small because a list of empty messages grows about seventy times
// when it is decoded, and a manager asks all members at once.
const MaxAnswer = 512 << 10

// Fit shortens an answer to [MaxAnswer], and marks it as incomplete. The oldest lines of the access log go first.
func Fit(m *apiv1.Measurements) {
	const notes = 32 // bytes that Skipped and Incomplete may add
	excess := proto.Size(m) + notes - MaxAnswer

	for excess > 0 && len(m.Accesses) > 0 {
		excess -= proto.Size(m.Accesses[0])
		m.Accesses, m.Skipped = m.Accesses[1:], m.Skipped+1
	}
	for excess > 0 && len(m.Requests) > 0 {
		excess -= proto.Size(m.Requests[0])
		m.Requests, m.Incomplete = m.Requests[1:], true
	}
	for excess > 0 && len(m.Containers) > 0 {
		excess -= proto.Size(m.Containers[0])
		m.Containers, m.Incomplete = m.Containers[1:], true
	}
}
