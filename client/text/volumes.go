package text

import (
	"cmp"
	"fmt"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
)

// Volumes formats the data of volumes as a table. The directories are shown where people may look into them.
func (s Style) Volumes(list []*apiv1.VolumeData) string {
	rows, dirs := [][]string{{"VOLUME", "DATA", "ROLE", "GENERATION", "USED", "SIZE", "AS OF", ""}}, ""
	for _, d := range list {
		key, name, limit, age := client.KeyOf(d.GetKey()), d.GetMachine()+"/"+d.GetName(), none, none
		if d.GetSize() > 0 {
			limit = size(d.GetSize())
		}
		if d.GetTimeMs() > 0 {
			age = s.ago(d.GetTimeMs())
		}
		used := size(d.GetUsed())
		if d.GetCountedMs() > 0 {
			used += " (" + s.ago(d.GetCountedMs()) + ")"
		}
		if d.GetRole() == "sync copy" { // it is not mounted
			used, age = none, none
		}
		remark := cmp.Or(Sending(d), syncState(d))
		if d.GetBefore() != "" {
			remark = "before change set " + d.GetBefore()
		}
		rows = append(rows, []string{key.String(), name, d.GetRole(), fmt.Sprint(d.GetGeneration()), used, limit, age, remark})
		if d.GetRole() == "set aside" || d.GetRole() == "deleted" || d.GetRole() == "discarded" {
			dirs += fmt.Sprintf("%s of %s is in %s\n", name, key, d.GetDir())
		}
	}
	if len(list) == 0 {
		return ""
	}
	if dirs != "" {
		dirs = "\n" + dirs
	}
	return s.Table(rows) + dirs + setAside(list)
}

// setAside says how much data was set aside and how to discard it, or returns "".
func setAside(list []*apiv1.VolumeData) string {
	var bytes int64
	var example *apiv1.VolumeData
	for _, d := range list {
		if d.GetRole() == "set aside" {
			bytes, example = bytes+d.GetUsed(), cmp.Or(example, d)
		}
	}
	if example == nil {
		return ""
	}
	return fmt.Sprintf("Data that was set aside takes %s, and may have writes that its volume lacks.\n"+
		"Unless it is a fork's, it stays until you delete it, as with `peer volume discard %s %s/%s`.\n",
		size(bytes), client.KeyOf(example.GetKey()), example.GetMachine(), example.GetName())
}

// syncState describes a disk of a synchronous volume, or returns "".
func syncState(d *apiv1.VolumeData) string {
	switch d.GetSync() {
	case "catching up":
		return fmt.Sprintf("catching up, %d %%", d.GetSyncPercent())
	case "unknown":
		return "sync state unknown"
	}
	return d.GetSync()
}

// Sending describes the progress of a round, or returns "".
func Sending(d *apiv1.VolumeData) string {
	if d.GetSendingTo() == "" {
		return ""
	}
	return fmt.Sprintf("sending to %s: %s of %s", d.GetSendingTo(), size(d.GetSent()), size(d.GetToSend()))
}
