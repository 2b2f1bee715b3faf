package updater

import (
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/project/update"
)

// podWith returns a spec with containers of the form NAME=IMAGE. Those whose names begin with init have that role.
func podWith(containers string) api.Fields {
	spec := api.Fields{}
	for text := range strings.FieldsSeq(containers) {
		name, image, _ := strings.Cut(text, "=")
		spec["spec.containers."+name+".image"] = api.Str(image)
		if strings.HasPrefix(name, "init") {
			spec["spec.containers."+name+".role"] = api.Str(host.RoleInit)
		}
	}
	return spec
}

func TestAnInitContainerIsUpdatedWithTheProgramOfItsTag(t *testing.T) {
	for _, c := range []struct{ containers, named, want string }{
		{"app=a init=a init2=b vpn=v", "app", "app init"},
		{"app=a init=a vpn=v", "vpn", "vpn"},
		{"app=a guest=a init=a", "guest", "guest"},
		{"app=a init=a", "init", "init"},
		{"init=a web=a worker=a", "worker", "init worker"},
	} {
		s := &subject{fields: podWith(c.containers)}
		s.addContainers(nil)
		if err := s.limitTo([]string{c.named}); err != nil {
			t.Fatal(err)
		}

		var got []string
		for _, container := range s.containers {
			got = append(got, container.name)
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("in %s, an update of %s changes %v, want %s", c.containers, c.named, got, c.want)
		}
	}
}

func TestAnInitContainerKeepsItsImageWithTheProgramOfItsTag(t *testing.T) {
	for _, c := range []struct{ containers, except, want string }{
		{"app=a init=a init2=b vpn=v", "app", "init2 vpn"},
		{"app=a guest=a init=a", "guest", "app init"},
		{"app=a guest=a init=a", "app", "guest"},
		{"app=a init=a", "init", "app"},
		{"init=a web=a worker=a", "web", "init worker"},
	} {
		spec := podWith(c.containers)
		spec[update.FieldExcept] = api.List(c.except)

		var got []string
		for _, name := range spec.Keys("spec.containers") {
			if update.Follows(spec, name) {
				got = append(got, name)
			}
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("in %s without %s, the schedule changes %v, want %s", c.containers, c.except, got, c.want)
		}
	}
}
