package release_test

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"aead.dev/minisign"

	"starling.dev/starling/feature/upgrade/release"
	"starling.dev/starling/feature/upgrade/releasetest"
)

func TestOnlySignedProgramsAreExtracted(t *testing.T) {
	public, private := releasetest.Keys(t)
	_, stranger := releasetest.Keys(t)
	keys, id, program := []minisign.PublicKey{public}, release.ID{Version: "1.2.3", Arch: "arm64"}, []byte("a program")
	signature := release.Sign(private, id, program)
	good := releasetest.Archive(t, program, signature)
	var out bytes.Buffer
	if got, err := release.Extract(&out, bytes.NewReader(good), keys); err != nil || got != id || !bytes.Equal(out.Bytes(), program) {
		t.Fatalf("got %v, %q, %v", got, out.Bytes(), err)
	}
	for name, c := range map[string]struct {
		archive []byte
		want    string
	}{
		"another program": {releasetest.Archive(t, []byte("another"), signature), "does not match"},
		"another version": {releasetest.Archive(t, program, bytes.Replace(signature, []byte("1.2.3"), []byte("9.2.3"), 1)), "does not match"},
		"another key":     {releasetest.Archive(t, program, release.Sign(stranger, id, program)), "unknown key"},
		"no signature":    {releasetest.Archive(t, program, nil), "not a complete"},
		"truncated":       {good[:600], "not a complete"},
		"no archive":      {program, "not a complete"},
	} {
		if _, err := release.Extract(io.Discard, bytes.NewReader(c.archive), keys); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

func FuzzExtract(f *testing.F) {
	public, private := releasetest.Keys(f)
	program := []byte("a program")
	f.Add(releasetest.Archive(f, program, release.Sign(private, release.ID{Version: "1", Arch: "amd64"}, program)))
	f.Fuzz(func(t *testing.T, archive []byte) {
		var out bytes.Buffer
		if _, err := release.Extract(&out, bytes.NewReader(archive), []minisign.PublicKey{public}); err == nil && !bytes.Equal(out.Bytes(), program) {
			t.Errorf("accepted %q", out.Bytes())
		}
	})
}

func TestAProgramForAnotherSystemIsNoUpgrade(t *testing.T) {
	public, private := releasetest.Keys(t)
	program := []byte("for a Mac")
	archive := releasetest.Archive(t, program, release.SignFor("darwin", private, release.ID{Version: "1", Arch: "arm64"}, program))

	_, err := release.Extract(new(bytes.Buffer), bytes.NewReader(archive), []minisign.PublicKey{public})
	if err == nil || !strings.Contains(err.Error(), "this release is for darwin") {
		t.Errorf("got %v", err)
	}
}
