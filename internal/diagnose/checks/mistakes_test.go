package checks

import (
	"strings"
	"testing"

	"starling.dev/starling/kinds/pod"
)

func TestOddValuesAreNamedButNotQuoted(t *testing.T) {
	token := []string{"the value token of secret/api"}
	for _, c := range []struct {
		variable    pod.Variable
		value, want string
	}{
		{pod.Variable{Sources: token}, "hunter22\n", "from the value token of secret/api, and it ends in a newline"},
		{pod.Variable{Sources: token}, "hunter22\r\n", "ends in a carriage return"},
		{pod.Variable{Sources: token}, "hunter22 ", "ends with a space"},
		{pod.Variable{Sources: token}, "", "is empty"},
		{pod.Variable{Sources: token, Text: "db://u:@db"}, "db://u:hunter22\n@db", "in the middle"},
		{pod.Variable{Text: "debug\n"}, "", "ends in a newline"},
		{pod.Variable{Text: "http://$(HOST)/"}, "", "contains $(HOST) as plain text"},
		{pod.Variable{Sources: token}, `"hunter22"`, "has quotes around it"},
		{pod.Variable{Text: "'debug'"}, "", "has quotes around it"},
		{pod.Variable{Sources: token, Text: "db://u:@db"}, "db://u:aHVudGVyMjI=@db", "encoded in base64"},
		{pod.Variable{Sources: token}, "aHVudGVyMjIK", "encoded in base64"},
		{pod.Variable{Sources: token, Text: "db://u:@db/x"}, "db://u:hunter22/@@db/x", "percent-encoded"},
		{pod.Variable{Sources: token, Text: "db://u:@db/x"}, "db://u:hunter22@db/x", ""},
		{pod.Variable{Sources: token}, "q83vEjRWeJCrze8S", ""},
		{pod.Variable{Text: `"a" or "b"`}, "", ""},
		{pod.Variable{Sources: token}, "hunter22", ""},
		{pod.Variable{Sources: token}, "-----BEGIN\nhunter22\n-----END\n", ""},
		{pod.Variable{Text: "${level} $(date)"}, "", ""},
		{pod.Variable{}, "", ""},
	} {
		b := newBox(0)
		b.Setup.Env = map[string]pod.Variable{"T": c.variable, "HOST": {Text: "db"}}
		b.Values = func() map[string]string { return map[string]string{"T": c.value} }

		got := ""
		for _, f := range new(Mistakes).Check([]Container{b.Container}) {
			got += f.String()
		}
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) || strings.Contains(got, "hunter22") {
			t.Errorf("%+v, %q: got %s", c.variable, c.value, got)
		}
	}
}

func TestMountThatHidesFilesOfTheImage(t *testing.T) {
	b := newBox(0)
	b.Values = func() map[string]string { return nil }
	b.Inside = fakeInside{hidden: map[string][]string{"/www": {"index.html", "logo.png"}, "/run": {"lock"}, "/data": {"seed"}}}
	b.Setup.Mounts = []pod.Mount{
		{Field: "mounts.web", Path: "/www", Type: pod.MountValues}, {Path: "/conf", Type: pod.MountValues},
		{Path: "/run", Type: pod.MountTmpfs}, {Path: "/data"},
	}
	reads(t, new(Mistakes).Check([]Container{b.Container}),
		`notice: pod/web-0: container app has a mount at "/www" that hides files of its image: "index.html" and other files. `+
			"If the program needs them, mount single files with mounts.web.file, or choose another path, with `peer edit deployment/web`.")
}
