// Package release signs the program, and reads the archive of a release.
//
// An archive is a tar.gz file that contains the program, "peer", and its signature in the format of minisign,
// "peer.minisig". The signature also covers the version, the system and the architecture. Other files are ignored.
package release

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"

	"aead.dev/minisign"

	"starling.dev/starling/internal/lazy"
)

// The names of the files in an archive. They may be in a directory.
const (
	ProgramFile   = "peer"
	SignatureFile = "peer.minisig"
)

// MaxSize limits an archive, before and after decompression, in bytes.
const MaxSize = 512 << 20

// ErrUntrusted means that none of the given keys has signed an archive.
var ErrUntrusted = errors.New("the release is signed by an unknown key")

// ID identifies a released program.
type ID struct {
	Version string
	Arch    string // as in GOARCH
}

// String returns the ID as the signature's comment has it.
func (id ID) String() string { return id.comment("linux") }

func (id ID) comment(system string) string {
	return "starling " + id.Version + " " + system + "/" + id.Arch
}

// File returns the name of the archive.
func (id ID) File() string { return "starling_" + id.Version + "_linux_" + id.Arch + ".tar.gz" }

var comment = lazy.Regexp(`^starling ([\w.+~-]{1,64}) (\w{1,16})/(\w{1,16})$`)

// Sign returns the content of the SignatureFile. Equal arguments give equal signatures.
func Sign(key minisign.PrivateKey, id ID, program []byte) []byte {
	return SignFor("linux", key, id, program)
}

// SignFor is like Sign, for the program of any system, as in GOOS. Extract accepts only those for Linux.
func SignFor(system string, key minisign.PrivateKey, id ID, program []byte) []byte {
	r := minisign.NewReader(bytes.NewReader(program))
	_, _ = io.Copy(io.Discard, r) // reading from memory can't fail
	return r.SignWithComments(key, id.comment(system), "signature of a Starling release")
}

// Extract writes the program of an archive to w, and checks that one of the keys has signed it. After an error,
// the caller must discard the output.
func Extract(w io.Writer, archive io.Reader, keys []minisign.PublicKey) (ID, error) {
	program, signed, err := read(w, archive)
	var signature minisign.Signature
	if err == nil {
		err = signature.UnmarshalText(signed)
	}
	if err != nil {
		return ID{}, fmt.Errorf("this is not a complete release archive (%s): %w", ID{"VERSION", "ARCH"}.File(), err)
	}
	i := slices.IndexFunc(keys, func(k minisign.PublicKey) bool { return k.ID() == signature.KeyID })
	if i < 0 {
		return ID{}, fmt.Errorf("%w, %X", ErrUntrusted, signature.KeyID)
	}
	m := comment().FindStringSubmatch(signature.TrustedComment)
	if m == nil || !program.Verify(keys[i], signed) {
		return ID{}, errors.New("the program does not match its signature; download the release again")
	}
	if m[2] != "linux" {
		return ID{}, fmt.Errorf("this release is for %s; machines need the one for Linux (%s)", m[2], ID{m[1], "ARCH"}.File())
	}
	return ID{Version: m[1], Arch: m[3]}, nil
}

// read copies the program to w. It returns the reader that has hashed the program, and the signature.
func read(w io.Writer, archive io.Reader) (program *minisign.Reader, signature []byte, err error) {
	plain, err := gzip.NewReader(io.LimitReader(archive, MaxSize))
	if err != nil {
		return nil, nil, err
	}
	for files := tar.NewReader(io.LimitReader(plain, MaxSize)); program == nil || signature == nil; {
		header, err := files.Next()
		switch {
		case errors.Is(err, io.EOF):
			err = fmt.Errorf("%s or %s is missing", ProgramFile, SignatureFile)
		case err != nil:
		case path.Dir(path.Dir(header.Name)) != "." || header.Typeflag != tar.TypeReg:
		case path.Base(header.Name) == ProgramFile && program == nil:
			program = minisign.NewReader(io.LimitReader(files, MaxSize)) // a sparse file is larger than its archive
			_, err = io.Copy(w, program)
		case path.Base(header.Name) == SignatureFile:
			signature, err = io.ReadAll(io.LimitReader(files, 4<<10))
		}
		if err != nil {
			return nil, nil, err
		}
	}
	return program, signature, nil
}
