package inspect

import (
	"context"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/client/text"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/selector"
)

// withProjects adds to a list of Namespace objects an entry for each namespace that only exists because it has objects.
func withProjects(ctx context.Context, p *client.Client, declared []*apiv1.Object) ([]*apiv1.Object, error) {
	got, err := p.Get(ctx, &apiv1.GetRequest{Paths: []string{command.TargetField}}) // any one path keeps the answer small
	if err != nil {
		return nil, err
	}

	byName := map[string]*apiv1.Object{}
	for _, o := range got.GetObjects() {
		name := o.GetKey().GetNamespace()
		if name != "" && (byName[name] == nil || o.GetCreatedMs() < byName[name].GetCreatedMs()) {
			key := &apiv1.Key{Kind: selector.NamespaceKind, Name: name}
			byName[name] = &apiv1.Object{Key: key, Phase: "in use", CreatedMs: o.GetCreatedMs(), Creator: o.GetCreator()}
		}
	}
	for _, o := range declared {
		byName[o.GetKey().GetName()] = o
	}

	return slices.SortedFunc(maps.Values(byName), func(a, b *apiv1.Object) int {
		return strings.Compare(a.GetKey().GetName(), b.GetKey().GetName())
	}), nil
}

// qualifiedYAML returns objects as YAML that names the namespace "default" too. Under another default namespace, a document
// without it would be applied to another object.
func qualifiedYAML(list []*apiv1.Object, one bool) string {
	var documents []string
	for _, o := range list {
		document := text.ObjectsYAML([]*apiv1.Object{o})
		if one {
			document = text.ObjectYAML(o)
		}
		if o.GetKey().GetNamespace() == api.DefaultNamespace {
			document = strings.Replace(document, "\nname: ", "\nnamespace: "+api.DefaultNamespace+"\nname: ", 1)
		}
		documents = append(documents, document)
	}
	return strings.Join(documents, "---\n")
}

// narrowCounterpart limits a list to one namespace if another tool's word has named its kind, since scripts rely on
// that. It says if other namespaces have more.
func narrowCounterpart(ctx context.Context, c *command.Parts, req *apiv1.GetRequest, word string) {
	if req.GetNamespace() != "" || !kinds.Catalog().Table(req.GetKind()).Namespaced {
		return
	}
	if _, isOurs := c.Keys.Kind(ctx, word); isOurs {
		return
	}

	req.Namespace = c.Keys.NamespaceOfNames()
	all, _ := c.Conn.Peer().Get(ctx, &apiv1.GetRequest{Kind: req.GetKind(), Paths: []string{command.TargetField}}) // only for the note
	if slices.ContainsFunc(all.GetObjects(), command.Outside[*apiv1.Object](req.GetNamespace())) {
		c.Term.Say("note: other namespaces than %s have more; `peer get %s -A` lists all", req.GetNamespace(), word)
	}
}
