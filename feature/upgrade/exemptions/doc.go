// Package exemptions writes the exemptions of an upgrade, which package exemption defines.
//
// [Recorder.Begin] covers everything before a manager first reports the new release. [Recorder.Run] narrows that down to the
// objects that exist, once all machines are upgraded.
package exemptions
