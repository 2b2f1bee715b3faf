package finding

import (
	"testing"

	"starling.dev/starling/api"
)

func TestReasonComesBeforeTheErrorThatItExplains(t *testing.T) {
	of := func(pod, sentence string, severity Severity, figure, value string) Finding {
		return Finding{Object: api.Key{Name: pod}, Sentence: sentence, Severity: severity, Figures: map[string]string{figure: value}}
	}

	got := ""
	for _, f := range Rank([]Finding{
		of("a", "disk", Warning, FigureCause, "space"),
		of("a", "error", Warning, FigureCause, "refused"),
		of("a", "mild", Notice, FigureExplains, "refused"),
		of("b", "stranger", Warning, FigureExplains, "refused"),
		of("a", "name", Warning, FigureExplains, "name"),
		of("a", "allow", Warning, FigureExplains, "timeout,refused"),
		of("a", "port", Warning, FigureExplains, "refused"),
	}) {
		got += f.Sentence + " "
	}
	if want := "disk allow port error stranger name mild "; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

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
