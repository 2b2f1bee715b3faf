package oci

import "testing"

func TestStackedDisksCountOnce(t *testing.T) {
	for _, text := range []string{
		"7:0 rbytes=10 wbytes=20 rios=99 wios=99\n8:0 rbytes=10 wbytes=15 rios=99 wios=99\n",
		"7:0 Read 10\n7:0 Write 20\n7:0 Total 30\n8:0 Read 10\n8:0 Write 15\nTotal 55\n",
	} {
		if read, written := parseDiskBytes(text); read != 10 || written != 20 {
			t.Errorf("%q: %d bytes read, %d written", text, read, written)
		}
	}
}
