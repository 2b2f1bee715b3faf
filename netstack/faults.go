package netstack

import "starling.dev/starling/lifecycle/finding"

// Fault returns a warning about the network of a machine. check names what has found it, such as firewall or mtu. The sentence says
// what is wrong and where, and the remedy is a command or an action.
func Fault(check, sentence, remedy string) finding.Finding {
	return finding.Finding{Check: check, Severity: finding.Warning, Sentence: sentence, Remedy: finding.Remedy{Text: remedy}}
}

// CutOff returns a fault as one that keeps the machine's pods from other machines or the world. With onlyIPv4, pods still reach each
// other, so it explains none of their symptoms.
func CutOff(f finding.Finding, onlyIPv4 bool) finding.Finding {
	f.Severity = finding.Critical
	if !onlyIPv4 {
		f.Explains |= finding.Unreachable | finding.Slow
	}
	return f
}
