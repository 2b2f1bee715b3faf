package compose

import (
	"cmp"
	"io/fs"
	"path/filepath"
	"unicode/utf8"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/config"
)

const errorPageExtension = "x-error-page"

func (s *service) errorPageKey() api.Key {
	return config.Key(s.Namespace, nameOf(s.in.Name+"-error-page"))
}

// convertErrorPage puts the file of x-error-page into a config.
func convertErrorPage(s *service) {
	given := s.in.Extensions[errorPageExtension]
	if given == nil {
		return
	}
	path, _ := given.(string)
	if path == "" {
		s.refuse(errorPageExtension, "write the path of a file, as in ./sorry.html")
		return
	}
	if s.computer.IsPasted() {
		s.refuseUnpasted(errorPageExtension, path)
		return
	}

	if !filepath.IsAbs(path) {
		path = filepath.Join(s.dir, path)
	}
	f, err := s.read(path)
	switch page := f.content[f.single]; {
	case err != nil || f.missing:
		s.refuse(errorPageExtension, "read %s: %v", given, cmp.Or(err, fs.ErrNotExist))
	case f.single == "" || f.private || !utf8.ValidString(page):
		s.refuse(errorPageExtension, "%s is no page that all visitors may see; name one text file", given)
	default:
		s.object(s.errorPageKey(), s.path)[api.Child("spec.files", "page"+filepath.Ext(path))] = api.Str(page)
	}
}

// giveErrorPage gives a site of the service its error page, if it has one.
func (s *service) giveErrorPage(site api.Fields) {
	if s.in.Extensions[errorPageExtension] != nil {
		site["spec.errorPage.config"] = api.Str(s.errorPageKey().Name)
	}
}
