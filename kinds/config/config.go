package config

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// Kind returns the kind Config. It has no steps, since its objects only hold data.
func Kind() lifecycle.Kind {
	return lifecycle.Kind{
		Table:     table,
		Targets:   []lifecycle.Target{{Name: api.TargetReady, Goal: true, Doc: "The values and files can be read."}},
		Explainer: lifecycle.Explainer{Codes: []finding.Doc{unfinishedDoc}, Findings: findings, Affects: closedByTakeover},
	}
}

// Inventory is the name of the config in which a Compose project lists its objects.
const Inventory = "compose-objects"

// InventoryObjects is its field that lists them, each as KIND/NAME.
const InventoryObjects = "spec.values.objects"

// InventoryProxy is its field with the value of PROXY_PROJECT that its sites depend on.
const InventoryProxy = "spec.values.proxy"

// InventoryVariables is its field that describes the variables of the last apply, for a later one that lacks them.
const InventoryVariables = "spec.values.variables"

// InventorySources is its field that says where these variables came from.
const InventorySources = "spec.values.sources"

// Key returns the key of a config.
func Key(namespace, name string) api.Key {
	return api.Key{Kind: table.Name, Namespace: namespace, Name: name}
}

// Entries returns the values and files of a spec, by name.
func Entries(f api.Fields) map[string]string {
	all := f.Map("spec.values")
	maps.Copy(all, f.Map("spec.files"))
	return all
}

// Version identifies the content of a value or file.
func Version(content string) string { return fmt.Sprintf("%.8x", sha256.Sum256([]byte(content))) }

var table = api.Table{
	Name: "Config", Plural: "configs", Namespaced: true, HoldsValues: true, Aliases: []string{"configmap", "cm"},
	Doc: "A Config holds values and files under one name, with their history. Containers of its namespace mount them, or name them in " +
		"their environment, as in ${config/app:level}. It holds at most 64Ki. With more than about a hundred values, it does not go " +
		"back after a failed rollout.",
	Fields: []api.Field{
		{Path: "spec.values.*", Type: api.TypeString, Doc: "One value."},
		{Path: "spec.files.*", Type: api.TypeString, Doc: "The content of one file."},

		{Path: "lifecycle.target", Type: api.TypeString, Default: `"ready"`, Enum: []string{api.TargetReady},
			Doc: "The config's target."},
	},
	Groups: []api.Group{
		{Path: "spec", Doc: "The desired state, which people write."},
		{Path: "spec.values", Doc: "Single values, by name. In the config registries, HTTPS_PROXY, HTTP_PROXY and NO_PROXY replace the " +
			"peer's variables for pulls; pods don't get them."},
		{Path: "spec.values.*", Key: api.KeyEnv},
		{Path: "spec.files", Doc: "Files, by name. A name such as conf.d/app.conf makes a subdirectory. In the config registries, " +
			"HOST/url replaces https://HOST, and HOST/mirrors lists addresses that are tried first, in order. The path of an address is " +
			"a prefix of the repositories, or with /v2 in it the base of the API. HOST/ca.crt adds root certificates for one host, and " +
			"ca.crt for all. HOST includes the port if the image's name has one. A loopback address gets plain HTTP and no proxy. " +
			"Client certificates are not supported, and verification can't be turned off."},
		{Path: "spec.files.*", Key: pathKey},
		{Path: "lifecycle", Doc: "The point of its lifecycle that the config should reach."},
	},
	Rules: func(_ *api.Catalog, f api.Fields, add api.Report) {
		for _, name := range f.Keys("spec.files") {
			if f.Has(api.Child("spec.values", name)) {
				add(api.Child("spec.files", name), "%q is also the name of a value; rename one of them", name)
			}
		}
	},
}

// FileKey checks the names of files. They are in one directory.
var FileKey = api.KeyRule{Name: "file name", Check: func(key string) error {
	if key == "" || key == "." || key == ".." || len(key) > 255 || strings.ContainsAny(key, "/\x00") {
		return fmt.Errorf("%q is not the name of a file: it must not be empty, longer than 255 bytes, or contain a slash", key)
	}
	return nil
}}

// pathKey checks the names of files that may be in subdirectories.
var pathKey = api.KeyRule{Name: FileKey.Name, Check: func(key string) (err error) {
	for part := range strings.SplitSeq(key, "/") {
		err = cmp.Or(err, FileKey.Check(part))
	}
	return err
}}
