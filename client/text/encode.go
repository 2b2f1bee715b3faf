package text

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/internal/lazy"
	"starling.dev/starling/internal/textfile"
	"starling.dev/starling/kinds"
)

// ObjectYAML returns an object as YAML that can be edited and applied. Fields that loops wrote are comments.
func ObjectYAML(o *apiv1.Object) string {
	all := api.Fields(o.GetFields()).Clone()
	maps.Copy(all, o.GetStatus())
	head := "# revision " + o.GetRev()
	for _, part := range []string{o.GetVerdict(), o.GetPhase()} {
		if part != "" {
			head += ", " + part
		}
	}
	return head + "\n" + string(kinds.Catalog().Render(client.KeyOf(o.GetKey()), all))
}

// ObjectsYAML returns objects as YAML documents that can be applied together. Objects that loops created are
// comments, because another cluster's loops create their own.
func ObjectsYAML(list []*apiv1.Object) string {
	docs := make([]string, len(list))
	for i, o := range list {
		docs[i] = ObjectYAML(o)
		if strings.HasPrefix(o.GetCreator(), api.LoopAuthor) {
			docs[i] = "# " + strings.ReplaceAll(strings.TrimSuffix(docs[i], "\n"), "\n", "\n# ") + "\n"
		}
	}
	return strings.Join(docs, "---\n")
}

// ObjectsJSON returns objects as a JSON list, with nested fields.
func ObjectsJSON(list []*apiv1.Object) (string, error) {
	trees := make([]map[string]any, len(list))
	for i, o := range list {
		trees[i] = objectTree(o)
	}
	return marshal(trees)
}

// ObjectJSON returns one object as JSON.
func ObjectJSON(o *apiv1.Object) (string, error) { return marshal(objectTree(o)) }

// objectTree returns an object as programs read it: spec, lifecycle and status, and beside them the object's
// other members, except empty ones.
func objectTree(o *apiv1.Object) map[string]any {
	all := api.Fields(o.GetFields()).Clone()
	maps.Copy(all, o.GetStatus())
	tree := api.ToTree(all)
	put := func(name, value string) {
		if value != "" {
			tree[name] = value
		}
	}
	put("kind", o.GetKey().GetKind())
	put("namespace", o.GetKey().GetNamespace())
	put("name", o.GetKey().GetName())
	put("id", o.GetId())
	put("rev", o.GetRev())
	put("verdict", o.GetVerdict())
	put("phase", o.GetPhase())
	put("creator", o.GetCreator())
	if ms := o.GetCreatedMs(); ms != 0 {
		put("created", time.UnixMilli(ms).UTC().Format(time.RFC3339))
	}
	if o.GetDeleting() {
		tree["deleting"] = true
	}
	if len(o.GetConflicts()) > 0 {
		conflicts := map[string][]string{}
		for _, c := range o.GetConflicts() {
			conflicts[c.GetPath()] = c.GetSides()
		}
		tree["conflicts"] = conflicts
	}
	return tree
}

func marshal(v any) (string, error) {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	if err := enc.Encode(v); err != nil {
		return "", fmt.Errorf("write JSON: %w", err)
	}
	return textfile.Escape(b.String()), nil
}

// MessageJSON returns an answer as JSON, in the standard mapping of protocol buffers. It normalizes the spaces,
// which that mapping varies on purpose. A status contains objects in the form of `peer get`, so that programs
// need to know only one form.
func MessageJSON(m proto.Message) (string, error) {
	if st, ok := m.(*apiv1.StatusResponse); ok {
		return statusJSON(st)
	}
	raw, err := protojson.Marshal(m)
	if err != nil {
		return "", fmt.Errorf("write JSON: %w", err)
	}
	var b bytes.Buffer
	if err := json.Indent(&b, raw, "", "  "); err != nil {
		return "", fmt.Errorf("write JSON: %w", err)
	}
	return textfile.Escape(b.String()) + "\n", nil
}

// MessageLine is like MessageJSON, but returns a single line.
func MessageLine(m proto.Message) (string, error) {
	text, err := MessageJSON(m)
	if err != nil {
		return "", err
	}
	var b bytes.Buffer
	if err := json.Compact(&b, []byte(text)); err != nil {
		return "", fmt.Errorf("write JSON: %w", err)
	}
	return b.String() + "\n", nil
}

func statusJSON(m *apiv1.StatusResponse) (string, error) {
	rest := proto.CloneOf(m)
	rest.Objects = nil
	out, err := messageTree(rest)
	if err != nil {
		return "", err
	}
	states := []map[string]any{}
	for _, o := range m.GetObjects() {
		state := proto.CloneOf(o)
		state.Object = nil
		tree, err := messageTree(state)
		if err != nil {
			return "", err
		}
		tree["object"] = objectTree(o.GetObject())
		states = append(states, tree)
	}
	out["objects"] = states
	return marshal(out)
}

func messageTree(m proto.Message) (map[string]any, error) {
	raw, err := protojson.Marshal(m)
	tree := map[string]any{}
	if err == nil {
		err = json.Unmarshal(raw, &tree)
	}
	if err != nil {
		return nil, fmt.Errorf("write JSON: %w", err)
	}
	return tree, nil
}

// MessageYAML is like MessageJSON, but returns YAML.
func MessageYAML(m proto.Message) (string, error) {
	text, err := MessageJSON(m)
	if err != nil {
		return "", err
	}

	var tree yaml.Node
	if err := yaml.Unmarshal([]byte(text), &tree); err != nil {
		return "", fmt.Errorf("write YAML: %w", err)
	}
	unquote(&tree)

	out, err := yaml.Dump(&tree, yaml.WithIndent(2), yaml.WithCompactSeqIndent(), yaml.WithLineWidth(-1))
	if err != nil {
		return "", fmt.Errorf("write YAML: %w", err)
	}
	return textfile.Escape(string(out)), nil
}

var (
	// ordinary matches text that needs no quotes, unless it is special.
	ordinary = regexp.MustCompile(`^-{0,2}[\w/]([ :]*[\w./@+=,()-])*$`)
	// special matches what some version of YAML reads as a truth value, null, a number, a time or a map.
	special = lazy.Regexp(`^(?i:true|false|null|yes|no|on|off|y|n|-?(0[xob]\w*|[\d_:]*\.?[\d_]*(e[-+]?\d+)?)|\d+-\d+-\d.*)$|: `)
)

// unquote removes the brackets of JSON, and the quotes that no YAML parser needs.
func unquote(n *yaml.Node) {
	if n.Kind != yaml.ScalarNode || (ordinary.MatchString(n.Value) && !special().MatchString(n.Value)) {
		n.Style = 0
	}
	for _, child := range n.Content {
		unquote(child)
	}
}
