package compose

import (
	"maps"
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

// sharpen gives a route exactly the paths of its routers, where a shorter route could otherwise be a way around a guard or a login.
// The route for /files/ then does not get /files, and that for /admin gets /admin.php.
func (d directories) sharpen(objects map[api.Key]api.Fields) {
	for _, route := range slices.SortedFunc(maps.Keys(d), func(a, b siteRoute) int { return strings.Compare(a.at, b.at) }) {
		fields, isDirectory := objects[route.site], d[route]
		path := fields.String(route.at + ".path")
		differs := func(other site.Route) bool {
			guards := isDirectory && site.Options(route.site, fields, other).Guarded()
			return other.At != route.at && strings.HasPrefix(path, other.Path) && (guards || fields[other.At+".to"] != fields[route.at+".to"])
		}
		if !slices.ContainsFunc(site.Routes(fields), differs) {
			continue
		}

		fields[route.at+".partial"] = "true"
		if isDirectory {
			fields[route.at+".path"] = api.Str(path + "/")
		}
	}
}
