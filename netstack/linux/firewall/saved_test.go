package firewall

import (
	"os"
	"path/filepath"
	"testing"
)

func TestSavedTablesAreFound(t *testing.T) {
	root := t.TempDir()
	if err := os.Mkdir(filepath.Join(root, "etc"), 0o755); err != nil {
		t.Fatal(err)
	}
	const own = "table inet filter {\n\tchain input {\n\t\tiifname \"slp*\" accept comment \"starling\"\n\t}\n}\n"
	for text, want := range map[string]string{
		own:                                      "",
		own + "# table inet starling {\n":        "",
		own + "table inet starling {\n}\n":       nftablesFile,
		own + "table inet starling-ports {\n}\n": nftablesFile,
	} {
		if err := os.WriteFile(filepath.Join(root, nftablesFile), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		if got := Saved(root); got != want {
			t.Errorf("got %q for\n%s", got, text)
		}
	}
}

func TestRulesNeedNoFileOfProtocols(t *testing.T) {
	if got := (opening{protocolName: "ipv6-icmp"}).forNFTables(); got != "meta l4proto 58" {
		t.Errorf("the rule matches %q", got)
	}
}
