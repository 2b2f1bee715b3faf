package volume

import (
	"fmt"
	"time"

	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// This file delays a failover that would lose writes, while only the peer of the home is dead. The disk of that machine has all
// writes, and its peer is likely to return.

const (
	// PeerPatience is how long after its grace a volume waits for the peer of a machine whose kernel answers.
	PeerPatience = 5 * time.Minute
	// KnockEvery is the pause between two questions to that kernel.
	KnockEvery = 2 * time.Second
	// answerTTL is for how long an answer counts. The grace follows it, so a power cut during the wait takes as long as any other.
	answerTTL = 5 * time.Second
)

// MayAwaitPeer reports whether an object is a volume that may wait for the peer of its silent home, if that machine's kernel answers.
func MayAwaitPeer(o *lifecycle.Object, home lifecycle.Member, now time.Time) bool {
	if !Is(o.Key) || o.Deleted {
		return false
	}
	s := Of(o)
	return s.Claim.Leased && !s.Claim.Sync && now.Before(s.patienceEnd(home))
}

// patienceEnd returns the latest end of the wait for the peer of a silent home.
func (s State) patienceEnd(home lifecycle.Member) time.Time {
	return home.Since.Add(s.grace() + PeerPatience)
}

// LosesWrites reports whether a failover of a volume may lose writes. After a shutdown, only the last copy may take over.
func LosesWrites(c lifecycle.Cluster, s State) bool {
	return !s.Claim.Sync && shutdownOf(c, s).ID == 0
}

// PeerWait returns a clause about a volume that waits for the peer of its home, and the remedy. The clause is "" if it does not wait.
func PeerWait(scene *lifecycle.Scene, s State) (clause string, remedy finding.Remedy) {
	if !awaitsPeer(scene.Cluster, s) {
		return "", remedy
	}

	home := s.Claim.Machine
	left := s.patienceEnd(scene.Cluster.Member(home)).Sub(scene.Now).Round(time.Second)
	const format = "the kernel of %s still answers and a failover would lose writes, so it waits up to %s more for that peer"
	clause = fmt.Sprintf(format, home, left)
	return clause, finding.Advise("Start the peer of %s. To give up the writes since the last copy now, use `peer volume recover %s` "+
		"with the newest copy in `peer volume ls`.", home, s.Key)
}

// awaitsPeer reports whether a volume waits for the peer of its home, and asks to be woken when that may end.
func awaitsPeer(c lifecycle.Cluster, s State) bool {
	home := c.Member(s.Claim.Machine)
	if home.Answered.IsZero() || !LosesWrites(c, s) {
		return false
	}

	until := home.Answered.Add(answerTTL + s.grace())
	if latest := s.patienceEnd(home); latest.Before(until) {
		until = latest
	}
	if !c.Now().Before(until) {
		return false
	}
	c.WakeAt(until)
	return true
}
