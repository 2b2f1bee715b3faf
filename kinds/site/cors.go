package site

import (
	"starling.dev/starling/api"
	"starling.dev/starling/kinds/site/routing"
)

func corsFields(at string) []api.Field {
	return []api.Field{
		{Path: at + ".origins", Type: api.TypeStrings,
			Doc: `The origins of the pages, as in ["https://app.example.com"]. "*" admits all, but without credentials.`},
		{Path: at + ".methods", Type: api.TypeStrings, Doc: "The methods that the pages may use beside GET, HEAD and POST."},
		{Path: at + ".headers", Type: api.TypeStrings, Doc: "Further headers that the pages may send, as in [Authorization]."},
		{Path: at + ".expose", Type: api.TypeStrings, Doc: "Further headers of responses that the pages may read."},
		{Path: at + ".credentials", Type: api.TypeBool, Doc: "Whether the requests may carry the visitor's cookies and passwords."},
		{Path: at + ".maxAge", Type: api.TypeDuration, Doc: "How long a browser may remember the answer to a preflight."},
	}
}

func corsRules(f api.Fields, at string, add api.Report) {
	if len(f.Keys(at)) > 0 && len(f.Strings(at+".origins")) == 0 {
		add(at+".origins", `name the origins that may read the responses, as in ["https://app.example.com"]`)
	}
	listRule(f, at+".origins", routing.IsOrigin, `an origin; write "*", or a scheme and a host, as in https://app.example.com`, add)
	listRule(f, at+".methods", routing.IsToken, "one method, such as PUT", add)
	listRule(f, at+".headers", routing.IsToken, "the name of one header", add)
	listRule(f, at+".expose", routing.IsToken, "the name of one header", add)
}

// corsOf returns the settings that a route has or inherits, or nil.
func corsOf(f api.Fields, r Route) *routing.CORS {
	for _, at := range []string{r.At + ".cors", "spec.cors"} {
		var origins []string
		for _, origin := range f.Strings(at + ".origins") {
			origins = append(origins, spellURL(origin))
		}

		if f.Has(at + ".origins") {
			return &routing.CORS{
				Origins: origins, Methods: f.Strings(at + ".methods"), Headers: f.Strings(at + ".headers"),
				Expose: f.Strings(at + ".expose"), Credentials: f.Bool(at + ".credentials"), MaxAge: f.Duration(at + ".maxAge"),
			}
		}
	}
	return nil
}
