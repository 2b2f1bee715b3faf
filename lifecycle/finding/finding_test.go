package finding

import (
	"testing"
)

func TestTextsThatMayShowACredential(t *testing.T) {
	for text, want := range map[string]bool{
		"redis-server --requirepass a": true, "mysql -pa": true, "env.DB_PASS": true, "ada:a@tcp(db)/x": true, "https://hooks.example/a": true,
		"a passphrase": true, "sleep infinity": false, "12 checks passed": false, "ada@example.com": false,
	} {
		if MayShowCredential(text) != want {
			t.Errorf("%q: want %t", text, want)
		}
	}
}
