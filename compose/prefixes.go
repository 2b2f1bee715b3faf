package compose

import (
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/site"
)

// prefixRoute names the route for a router's PathPrefix, by the path of its fields.
type prefixRoute struct {
	site api.Key
	at   string
}

// settle lets the route match whole segments, as is usual in a site. It matches as Traefik does where that could be a way around a
// guard or a login. The route for /files/ then does not get /files, and that for /admin gets /admin.php.
func (r prefixRoute) settle(fields api.Fields) {
	path := fields.String(r.at + ".path")
	name, isDirectory := strings.CutSuffix(path, "/")
	competes := func(other site.Route) bool {
		if fields.Bool(other.At + ".exact") {
			return false
		}
		keepsName := isDirectory && (other.Path == name || site.Options(r.site, fields, other).Guarded())
		return other.At != r.at && strings.HasPrefix(path, other.Path) && (keepsName || fields[other.At+".to"] != fields[r.at+".to"])
	}

	if slices.ContainsFunc(site.Routes(fields), competes) {
		fields[r.at+".partial"] = "true"
	} else {
		fields[r.at+".path"] = api.Str(name)
	}
}
