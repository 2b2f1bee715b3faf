package secret

import (
	"starling.dev/starling/api"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/lifecycle"
)

// The groups of a secret's spec.
const (
	Values   = "spec.values"
	Generate = "spec.generate"
)

// Limits of the length of a generated value.
const (
	MinLength = 8
	MaxLength = 1024
)

// MaxValue is the maximum size of a value in bytes.
const MaxValue = 8 << 20

// Key returns the key of a secret.
func Key(namespace, name string) api.Key {
	return api.Key{Kind: table.Name, Namespace: namespace, Name: name}
}

// Is reports whether a key is that of a secret.
func Is(key api.Key) bool { return key.Kind == table.Name }

// Kind returns the kind Secret. It has no steps, since its objects only hold data.
func Kind() lifecycle.Kind {
	return lifecycle.Kind{
		Table:   table,
		Targets: []lifecycle.Target{{Name: api.TargetReady, Goal: true, Doc: "Containers can use the values."}},
	}
}

var table = api.Table{
	Name: "Secret", Plural: "secrets", Namespaced: true, HoldsValues: true, Sealed: true,
	Doc: "A Secret holds passwords, keys and certificates. Containers of its namespace mount them as files, or name them in their environment, as in ${secret/db:password}. " +
		"Its spec and its history show only references to the values. They are erased 24 hours after its deletion. " +
		"The pod's machine masks credentials of 8 bytes or more in its output, also in base64, hexadecimal, or escaped for a URL, " +
		"JSON or HTML, and most of their longer pieces. It misses hashes and other encodings. A status quotes no output if a revision " +
		"of a value is missing, or is a shorter credential.",
	Fields: []api.Field{
		{Path: Values + ".*", Type: api.TypeString,
			Doc: "One value. The peer replaces it with a reference. An apply removes the values that an earlier one has set and that the " +
				"file lacks, and keeps all others."},
		{Path: Generate + ".*", Type: api.TypeInt, Unit: "characters",
			Doc: "The length of a random value of letters and digits. It is generated once; `peer secret rotate` replaces it."},
		{Path: SetBy + ".*", Type: api.TypeString, Enum: []string{string(FromSpec), string(FromHtpasswd)}, Since: level.Privacy,
			Doc: "The kind of file that has set the value. The peer writes this, and removes the value when the next such file lacks it."},
		{Path: api.OneOffPath, Type: api.TypeString, Since: level.Privacy,
			Doc: "Marks a secret with the variables or files of one `peer compose run`, and names the machine that took that command. " +
				"The secret is erased when the command's pod is deleted."},

		{Path: "lifecycle.target", Type: api.TypeString, Default: `"ready"`, Enum: []string{api.TargetReady},
			Doc: "The secret's target."},
	},
	Groups: []api.Group{
		{Path: "spec", Doc: "The desired state, which people write."},
		{Path: Values, Doc: "The values, by name. Each has at most 8Mi, and about 1,000 fit. If both sides of a partition create the " +
			"secret, one side's values count, and the next apply adds the others as NAME.other."},
		{Path: Values + ".*", Key: config.FileKey},
		{Path: Generate, Doc: "The values that are generated if they are missing, by name."},
		{Path: Generate + ".*", Key: config.FileKey},
		{Path: SetBy, Doc: "The sources of the values that came from files, by name."},
		{Path: SetBy + ".*", Key: config.FileKey},
		{Path: "lifecycle", Doc: "The point of its lifecycle that the secret should reach."},
	},
	Moved: map[string]string{"spec.files": "write spec.values: a container can mount every value as a file"},
	Rules: func(_ *api.Catalog, f api.Fields, add api.Report) {
		for _, name := range f.Keys(Generate) {
			add.IntRange(f, api.Child(Generate, name), MinLength, MaxLength)
		}
	},
}
