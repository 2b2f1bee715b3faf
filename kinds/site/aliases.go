package site

import (
	"starling.dev/starling/api"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/kinds/site/routing"
)

// FieldHeaderAliases says what a site does with request headers such as X_Api_Key.
const FieldHeaderAliases = "spec.headerAliases"

var headerAliasesField = api.Field{
	Path: FieldHeaderAliases, Type: api.TypeString, Since: level.Privacy, Enum: []string{routing.AliasesRemove, routing.AliasesRefuse},
	Doc: "What happens to a request header with other punctuation than hyphens in its name, such as X_Api_Key, which PHP and CGI " +
		"read as X-Api-Key: it is removed, or the request gets 400. By default, the site removes only the aliases of those headers " +
		"that it sets or removes itself.",
}
