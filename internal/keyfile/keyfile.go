package keyfile

import (
	"encoding/base64"
	"fmt"
	"os"
	"strings"

	"golang.org/x/crypto/ssh"

	"starling.dev/starling/internal/textfile"
)

// MaxSize is the size of the largest file of public or private keys, in bytes.
const MaxSize = 1 << 20

// Key is one key of a file. The caller checks its text.
type Key struct {
	Line int
	// Text is a line as in authorized_keys.
	Text string
}

const (
	begin = "---- BEGIN SSH2 PUBLIC KEY ----"
	end   = "---- END SSH2 PUBLIC KEY ----"
)

// Read returns the content of a file of at most [MaxSize] bytes.
func Read(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()

	return textfile.Read(path, file, MaxSize)
}

// Parse returns the keys of a file in UTF-8 or UTF-16. It skips empty lines and comments.
func Parse(name string, data []byte) (keys []Key, err error) {
	text, err := textfile.DecodeUnchecked(name, data) // a key's comment may be in any encoding
	if err != nil {
		return nil, err
	}

	lines := textfile.TrimmedLines(text)
	for i := 0; i < len(lines); i++ {
		switch line := lines[i]; {
		case line == begin:
			key, length := parseBlock(lines[i+1:])
			if key == nil {
				return nil, fmt.Errorf("%s:%d: the key that begins here is incomplete or damaged; save it again", name, i+1)
			}
			keys = append(keys, Key{i + 1, strings.TrimSpace(string(ssh.MarshalAuthorizedKey(key)))})
			i += length
		case line != "" && line[0] != '#':
			keys = append(keys, Key{i + 1, line})
		}
	}
	return keys, nil
}

// parseBlock reads the lines after the beginning of a block. It returns the key or nil, and how many lines it has read.
func parseBlock(lines []string) (key ssh.PublicKey, length int) {
	var body strings.Builder
	headerContinues := false

	for i, line := range lines {
		switch {
		case line == end:
			if raw, err := base64.StdEncoding.DecodeString(body.String()); err == nil {
				key, _ = ssh.ParsePublicKey(raw) // nil after an error
			}
			return key, i + 1
		case headerContinues || strings.Contains(line, ":"):
			headerContinues = strings.HasSuffix(line, `\`)
		default:
			body.WriteString(line)
		}
	}
	return nil, len(lines)
}
