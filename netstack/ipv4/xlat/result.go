package xlat

import "fmt"

// Verdict is what happened to a packet.
type Verdict uint8

// The verdicts.
const (
	// Dropped means that nothing was emitted.
	Dropped Verdict = iota
	// Translated means that packets of the other family were emitted. They must be forwarded in
	// order.
	Translated
	// Answered means that one ICMP error of the packet's own family was emitted, for its sender.
	Answered
	// Incomplete means that the packet is a fragment of an ICMP message, which can be translated
	// only as a whole. Nothing was emitted.
	Incomplete
)

// String returns the verdict's name.
func (v Verdict) String() string {
	names := [...]string{"dropped", "translated", "answered", "incomplete"}
	if int(v) < len(names) {
		return names[v]
	}
	return fmt.Sprintf("verdict %d", uint8(v))
}

// Reason is why a packet was dropped or answered.
type Reason uint8

// The reasons. They are few and stable, so that they can label counters.
const (
	// None means that the packet was translated.
	None Reason = iota
	// Malformed means that the packet is too short, has the wrong version or inconsistent lengths,
	// or is a first fragment without the whole transport header.
	Malformed
	// BadChecksum means that the checksum of the IPv4 header or the ICMP error is wrong.
	BadChecksum
	// Unmapped means that the source or destination has no counterpart in the other family.
	Unmapped
	// IllegalAddress means that a router must not forward the packet because of an address (RFC
	// 1812, section 5.3.7).
	IllegalAddress
	// Untranslatable means that the packet is an ICMP message without counterpart, IGMP, or an
	// error about an error.
	Untranslatable
	// NoChecksum means that a UDP packet over IPv4 has no checksum, and that it must not or can't
	// be computed.
	NoChecksum
	// HopLimit means that the hop limit or time to live ran out.
	HopLimit
	// TooBig means that the packet is larger than the next hop's MTU and must not be fragmented.
	TooBig
	// SourceRoute means that the packet has a source route that is not used up.
	SourceRoute
	// ExtensionHeader means that an extension header follows a fragment header.
	ExtensionHeader
	// FragmentedICMP is the reason for Incomplete.
	FragmentedICMP

	reasons // number of reasons
)

// Reasons is the number of reasons, for arrays of counters.
const Reasons = int(reasons)

// String returns the reason's name, which is suitable as a metric's label.
func (r Reason) String() string {
	names := [...]string{"none", "malformed", "bad-checksum", "unmapped", "illegal-address",
		"untranslatable", "no-checksum", "hop-limit", "too-big", "source-route",
		"extension-header", "fragmented-icmp"}
	if int(r) < len(names) {
		return names[r]
	}
	return fmt.Sprintf("reason %d", uint8(r))
}

// Result is what happened to one packet, and the reason if it was not translated.
type Result struct {
	Verdict Verdict
	Reason  Reason
}

func dropped(r Reason) Result { return Result{Verdict: Dropped, Reason: r} }

// String prints "translated" or "dropped: unmapped".
func (r Result) String() string {
	if r.Reason == None {
		return r.Verdict.String()
	}
	return r.Verdict.String() + ": " + r.Reason.String()
}
