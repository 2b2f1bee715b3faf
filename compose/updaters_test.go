package compose

import (
	"strings"
	"testing"
)

func TestLabelsOfUpdatersGetANote(t *testing.T) {
	const watchtower = "com.centurylinklabs.watchtower."
	const rollOut, report = `add x-update: {schedule: "0 4 * * *"}`, `add x-update: {schedule: "0 4 * * *", mode: report}`
	for settings, want := range map[string]string{
		"labels: [" + watchtower + "enable=true]":                                 rollOut,
		"labels: [" + watchtower + "scope=home, diun.enable=true]":                rollOut,
		"labels: [" + watchtower + "monitor-only=true]":                           report,
		"labels: [diun.enable=true]":                                              report,
		"labels: [" + watchtower + "enable=false, diun.enable=false]":             "",
		"labels: [" + watchtower + `enable=true], x-update: {schedule: "@daily"}`: "",
	} {
		p, err := read(t, "a: {image: a, "+settings+"}", Options{})
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(p.Notes, "\n"); !strings.HasSuffix(got, want) || (want == "") != (got == "") {
			t.Errorf("%s: got the notes %q, want %q", settings, got, want)
		}
	}
}
