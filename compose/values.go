package compose

import (
	"cmp"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/secret"
)

// This file converts the configs and secrets of a service.

// takeUse takes the keys with which a service mounts a config or secret.
func takeUse(c *types.FileReferenceConfig) types.FileReferenceConfig {
	return types.FileReferenceConfig{
		Source: take(&c.Source), Target: take(&c.Target), UID: take(&c.UID), GID: take(&c.GID), Mode: take(&c.Mode),
	}
}

// mountValue converts one of a service's configs or secrets.
func (s *service) mountValue(keyOf func(namespace, name string) api.Key, dir string, use types.FileReferenceConfig, d types.FileObjectConfig) {
	key, target := keyOf(s.Namespace, nameOf(use.Source)), cmp.Or(use.Target, use.Source)
	if !path.IsAbs(target) {
		target = path.Join(dir, target)
	}
	field, f := strings.ToLower(key.Kind)+"s."+use.Source, files{single: "value"}
	name, file, variable, content := take(&d.Name), take(&d.File), take(&d.Environment), take(&d.Content)

	switch {
	case bool(take(&d.External)):
		key.Name = nameOf(name)
	case file != "" && s.computer.IsPasted():
		s.refuseUnpasted(field, file)
	case file != "":
		var err error
		if f, err = s.read(file); err != nil || f.missing {
			s.refuse(field, "read %s: %v", file, cmp.Or(err, fs.ErrNotExist))
		}
	case variable != "" && (secret.Is(key) || confidential(variable)):
		key, f.single = secret.Key(s.Namespace, variablesSecret), s.storeMounted(field, variable, content)
		if f.single == "" {
			return
		}
	case variable != "":
		text, isSet := s.vars.lookUpResolved(variable, content)
		if !isSet {
			s.note("%s is not set, and so is empty; set it in .env", variable)
		}
		f.content = map[string]string{f.single: s.contentOf(field, text)}
	default:
		f.content = map[string]string{f.single: s.contentOf(field, content)}
	}

	if use.Mode != nil && *use.Mode&0o111 != 0 {
		f.executable = []string{f.single}
	}
	if use.UID+use.GID != "" || use.Mode != nil {
		s.own(field, use, &f)
	}
	s.mountFiles(s.mount(target, false), key, field, f)
	s.rest(field, d)
}

// storeMounted stores a variable that a service mounts from the project's secret, and returns its name there. resolved is the value
// that the loader has found. The name is "" for an empty variable, for which Docker writes no file.
func (s *service) storeMounted(field, variable, resolved string) string {
	value, isSet := s.vars.lookUpResolved(variable, resolved)
	_, isOuter := s.vars.outer[variable]
	name := s.vars.storedName(variable, value)
	isStored := slices.Contains(s.vars.stored.names, name)

	switch {
	case resolved == "" && !isOuter && s.vars.stored.isAmbiguous(variable):
		s.refuse(field, "%s has its own value in each included project; the apply needs their .env files", variable)
	case value == referenceTo(variable):
	case value == "" && isSet && !isStored:
		return ""
	case value == "" && !isStored && !generatedName().MatchString(variable):
		s.refuse(field, "%s is not set; set it in .env", variable)
	case resolved != "" && !isOuter && s.vars.stored.hasGeneratedOther(name, value):
		s.refuse(field, "%s differs from the generated value that is deployed, which a database may need; give the included project's .env "+
			"the value of `peer secret reveal %s/%s %s`, or set the new one in the shell", variable, s.Namespace, variablesSecret, name)
	default:
		s.store(name, s.vars.reveal(value))
	}
	return name
}

// contentOf returns the text of a config with its stored credentials. A generated one is not known yet.
func (s *service) contentOf(field, text string) string {
	text = s.vars.reveal(text)
	if missing := referredTo(text); len(missing) > 0 {
		s.refuse(field, "%s is not set, and a file can't get a generated value; set it in .env", missing[0])
	}
	return text
}

// own gives a config or secret the mode and owner that a service asks for.
func (s *service) own(field string, use types.FileReferenceConfig, f *files) {
	if f.single == "" {
		s.refuse(field, "a directory has no uid, gid or mode; set them on its files")
		return
	}

	a := cmp.Or(f.attributes[f.single], host.Attributes{Mode: 0o444})
	if use.Mode != nil {
		a.Mode = fs.FileMode(*use.Mode).Perm()
	}

	uid, badUser := strconv.ParseUint(cmp.Or(use.UID, strconv.Itoa(a.UID)), 10, 31)
	gid, badGroup := strconv.ParseUint(cmp.Or(use.GID, strconv.Itoa(a.GID)), 10, 31)
	if badUser != nil || badGroup != nil {
		s.refuse(field, "write uid and gid as numbers")
	}

	a.UID, a.GID = int(uid), int(gid)
	f.attributes = map[string]host.Attributes{f.single: a}
	if a.Mode&0o100 == 0 {
		f.executable = nil
	}
}
