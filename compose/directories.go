package compose

import (
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/site"
)

// siteRoute names a route by the path of its fields.
type siteRoute struct {
	site api.Key
	at   string
}

// directories says for routes whether the paths of all their routers end in a slash.
type directories map[siteRoute]bool

// narrow keeps the route for /files/ from getting /files, if a shorter route guards that.
func (d directories) narrow(objects map[api.Key]api.Fields) {
	for route, isDirectory := range d {
		fields := objects[route.site]
		path := fields.String(route.at + ".path")
		guards := func(other site.Route) bool {
			return other.At != route.at && strings.HasPrefix(path, other.Path) && site.Options(route.site, fields, other).Guarded()
		}

		if isDirectory && slices.ContainsFunc(site.Routes(fields), guards) {
			fields[route.at+".path"], fields[route.at+".partial"] = api.Str(path+"/"), "true"
		}
	}
}
