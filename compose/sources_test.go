package compose

import (
	"cmp"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/compose/internal/computer"
)

// mountedFrom converts a service with some mounts. For Windows, it changes what that system changes: the paths that the loader
// resolves get a drive and backslashes, and all files the mode 0666. Here, C: is a directory.
func mountedFrom(t *testing.T, windows bool, mounts string) (*conversion, error) {
	top := t.TempDir()
	t.Chdir(top)
	for name, content := range map[string]string{
		"compose.yaml": "services: {a: {image: a, volumes: [" + mounts + "]}}", "conf/a": "1", "conf/bin/run": "#!/bin/sh", "site/a": "2",
	} {
		name = "C:/p/" + name
		file, dir := fs.FileMode(0o644), fs.FileMode(0o755)
		if windows {
			file, dir = 0o666, 0o777
		} else if strings.HasSuffix(name, "run") {
			file = 0o755
		}
		parent := filepath.Dir(name)
		err := cmp.Or(os.MkdirAll(parent, dir), os.WriteFile(name, []byte(content), file), os.Chmod(name, file), os.Chmod(parent, dir))
		if err != nil {
			t.Fatal(err)
		}
	}

	p := newConversion(computer.Local())
	p.vars = newVariables(p.Project, "")
	if err := p.load(t.Context(), Options{Files: []string{"C:/p/compose.yaml"}, Environment: []string{"PWD=" + top + "/C:/p"}}); err != nil {
		t.Fatal(err)
	}

	rewrite := func(name *string) {
		if rest, resolved := strings.CutPrefix(*name, top+"/"); resolved && windows {
			*name = strings.ReplaceAll(rest, "/", `\`)
		}
	}
	rewrite(&p.source.WorkingDir)
	for i := range p.source.Services["a"].Volumes {
		rewrite(&p.source.Services["a"].Volumes[i].Source)
	}
	return p, p.convert(nil)
}

func TestWindowsGivesTheSameObjects(t *testing.T) {
	const mounts = `./conf:/conf, ./conf/bin:/bin2:ro, '.\site:/site:ro', ../data/db:/db,
  {type: bind, source: $PWD/site/a, target: /a, read_only: true},
  /srv/media/:/media, /etc/localtime:/etc/localtime:ro`
	linux, err := mountedFrom(t, false, mounts)
	windows, other := mountedFrom(t, true, mounts)
	if err != nil || other != nil {
		t.Fatal(err, other)
	}

	if !maps.EqualFunc(linux.Objects, windows.Objects, maps.Equal) {
		t.Errorf("Linux gives\n%v\nand Windows\n%v", linux.Objects, windows.Objects)
	}
	said := func(p *conversion) string { return strings.Join(unique(append(p.Notes, p.Omitted...)), "\n") }
	if said(linux) != said(windows) {
		t.Errorf("Linux says\n%s\nand Windows\n%s", said(linux), said(windows))
	}

	f := windows.Objects[api.Key{Kind: "Deployment", Namespace: "p", Name: "a"}].Sub(app + "mounts")
	if f.String("media.machine") != "/srv/media" || f.String("etc-localtime.machine") != "/etc/localtime" || !f.Has("site.secret") {
		t.Errorf("the mounts are %v", f)
	}
}

func TestNoMachineHasAPathOfWindows(t *testing.T) {
	for _, windows := range []bool{false, true} {
		if _, err := mountedFrom(t, windows, `'D:\films:/a'`); err == nil || !strings.Contains(err.Error(), "a path of Windows") {
			t.Errorf("from Windows: %v: %v", windows, err)
		}
	}
	for _, mount := range []string{`'D:/films:/a'`, `'\\nas\films\new:/a'`} {
		if p, err := mountedFrom(t, false, mount); err != nil || !strings.Contains(strings.Join(p.Omitted, ""), "a path of Windows") {
			t.Errorf("%s: %v, %v", mount, p.Omitted, err)
		}
	}
}

func TestAVolumeWithEmptyOptionsIsAnOrdinaryOne(t *testing.T) {
	for _, options := range []string{`type: "${T:-}", o: "${O:-}", device: "${D:-}"`, `type: "", o: "addr=,rw", device: ""`} {
		converts(t, "a: {image: a, volumes: [data:/d]}}\nvolumes: {data: {driver: local, driver_opts: {"+options+"}}",
			map[string]string{"Volume/data spec.type": `"directory"`})
	}
}
