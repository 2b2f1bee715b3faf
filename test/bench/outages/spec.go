package outages

import (
	"context"
	_ "embed"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"text/template"
	"time"

	"starling.dev/starling/feature/containers/testimage"
)

//go:embed shop.yaml.tmpl
var specTemplate string

// spec holds the values for the template of the shop's objects.
type spec struct {
	Apps     map[string]*application
	Versions map[string]int // by deployment; a change rolls it out
	AtHome   bool           // no pod runs on the rented machines
	Copied   bool           // the volume has a copy
	Postgres string         // the directory of its programs
	System   []string       // the paths of this computer that they need
}

// application is a deployment of the program in the folder app.
type application struct {
	Replicas int
	Public   bool          // it has a site
	Machine  int           // that all its pods need, or 0
	Start    time.Duration // until it opens its port
	Volume   string        // the name of its volume, or ""
}

func newSpec(layout Layout) (spec, error) {
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb") // the pattern is valid
	if len(found) == 0 {
		return spec{}, errors.New("PostgreSQL is missing; run scripts/packages test")
	}

	s := spec{
		Apps:     map[string]*application{"app": {Replicas: 3, Public: true}, "solo": {Replicas: 1, Public: true}, "backend": {Replicas: 3}},
		Versions: map[string]int{}, AtHome: layout == Places, Postgres: filepath.Dir(found[len(found)-1]),
	}
	for _, path := range []string{"/usr", "/bin", "/lib", "/lib64", "/etc/passwd"} {
		if _, err := os.Stat(path); err == nil {
			s.System = append(s.System, path)
		}
	}
	return s, nil
}

func (s spec) render() (string, error) {
	var text strings.Builder
	err := template.Must(template.New("shop").Parse(specTemplate)).Execute(&text, s)
	return text.String(), err
}

// buildImage writes the archive of the shop's image into a directory, and returns its path.
func buildImage(ctx context.Context, dir string) (string, error) {
	program := filepath.Join(dir, "app")
	if err := testimage.Compile(ctx, ".", "starling.dev/starling/test/bench/outages/app", program); err != nil {
		return "", err
	}

	archive, err := os.Create(program + ".tar")
	if err != nil {
		return "", err
	}
	err = testimage.Build(ctx, archive, testimage.Options{Ref: "localhost/shop:1", Binary: program})
	return archive.Name(), errors.Join(err, archive.Close())
}
