package site

import (
	"fmt"
	"maps"
	"mime"
	"path"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/site/routing"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

const (
	groupErrorPage  = "spec.errorPage"
	fieldPageConfig = groupErrorPage + ".config"
	fieldPageFile   = groupErrorPage + ".file"
)

var errorPageFields = []api.Field{
	{Path: fieldPageConfig, Type: api.TypeString,
		Doc: "A config of the same namespace that has the page."},
	{Path: fieldPageFile, Type: api.TypeString, Computed: "the config's only one",
		Doc: "The file or value of the config that is the page. Its extension gives the content type."},
}

var errorPageGroup = api.Group{
	Path: groupErrorPage,
	Doc: "The body of the site's own 502, 503 and 504, and of its maintenance. The responses of pods stay as they are. The page " +
		"should contain its styles and images, since requests for those would fail too.",
}

const errorPageMissing = "ErrorPageMissing"

var errorPageDoc = finding.Doc{Code: errorPageMissing, Means: "The config or the file of a site's errorPage does not exist."}

// PageSource says where a site's error page is.
type PageSource struct {
	// Config has no name if the site has no error page.
	Config api.Key
	file   string
}

// ErrorPageOf returns the source of a site's error page.
func ErrorPageOf(namespace string, f api.Fields) PageSource {
	return PageSource{config.Key(namespace, f.String(fieldPageConfig)), f.String(fieldPageFile)}
}

// Page returns the page from the fields of the config, or nil if they lack it.
func (s PageSource) Page(spec api.Fields) *routing.Page {
	entries, name := config.Entries(spec), s.file
	if name == "" && len(entries) == 1 {
		name = slices.Collect(maps.Keys(entries))[0]
	}

	content, exists := entries[name]
	if !exists {
		return nil
	}
	return &routing.Page{Type: mime.TypeByExtension(path.Ext(name)), Content: content}
}

func errorPageRules(f api.Fields, add api.Report) {
	if err := api.CheckName(f.String(fieldPageConfig)); f.Has(fieldPageConfig) && err != nil {
		add(fieldPageConfig, "%v", err)
	}
	if f.Has(fieldPageFile) && !f.Has(fieldPageConfig) {
		add(fieldPageConfig, "name the config that has the file %s", f.String(fieldPageFile))
	}
}

// missingErrorPage reports an error page that can't be served. Visitors then get the site's plain text.
func missingErrorPage(s *lifecycle.Scene, o *lifecycle.Object) []finding.Finding {
	source := ErrorPageOf(o.Key.Namespace, o.Fields)
	if source.Config.Name == "" {
		return nil
	}

	var reason string
	switch found, exists := s.Cluster.Object(source.Config); {
	case !exists || found.Deleted:
		reason = "does not exist"
	case source.Page(found.Fields) != nil:
		return nil
	case source.file != "":
		reason = "has no file " + source.file
	default:
		reason = fmt.Sprintf("has %d files, and errorPage.file names none", len(config.Entries(found.Fields)))
	}
	return []finding.Finding{{
		Code: errorPageMissing, Severity: finding.Warning,
		Sentence: fmt.Sprintf("%s lacks its error page: %s %s", o.Key, source.Config, reason),
		Remedy:   finding.Run("Add the page to the config, or correct spec.errorPage with %s.", "peer edit "+o.Key.String()),
	}}
}
