package keyfile

import (
	"strings"
	"testing"
)

func TestEachFormGivesTheSameKey(t *testing.T) {
	body := "AAAAC3NzaC1lZDI1NTE5AAAAI" + strings.Repeat("A", 43)
	line := "ssh-ed25519 " + body
	block := begin + "\nComment: \"a long \\\ncomment\"\n" + body[:64] + "\n" + body[64:] + "\n" + end + "\n"

	for _, text := range []string{
		"\ufeff# Ada\r\n" + line + " \r\n", block, strings.ReplaceAll(block, "\n", "\r"),
		"\xff\xfe" + strings.Join(strings.Split(line+"\r\n", ""), "\x00") + "\x00",
	} {
		if keys, err := Parse("key.pub", []byte(text)); err != nil || len(keys) != 1 || keys[0].Text != line {
			t.Errorf("%q: %v, %v", text, keys, err)
		}
	}

	for _, missing := range []string{end, body[:8]} {
		_, err := Parse("key.pub", []byte("\n"+strings.Replace(block, missing, "", 1)))
		if err == nil || !strings.HasPrefix(err.Error(), "key.pub:2:") {
			t.Errorf("without %s: %v", missing, err)
		}
	}
}
