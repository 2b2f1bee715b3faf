package main

import (
	"fmt"
	"go/format"
	"path/filepath"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds"
)

// accessorsDir is the package with the typed accessors of the kinds' fields.
const accessorsDir = "kinds/fields"

// listAccessors returns the generated files by path, one for each kind that decisions read.
func listAccessors(root string) (map[string][]byte, error) {
	files := map[string][]byte{}
	for _, name := range []string{"Deployment", "Job", "Machine", "Pod", "Volume"} {
		table, _ := kinds.Catalog().KindByName(name)
		file := filepath.Join(root, accessorsDir, strings.ToLower(name)+"_gen.go")

		var err error
		files[file], err = format.Source([]byte(generatedHead + accessorsOf(table)))
		if err != nil {
			return nil, fmt.Errorf("format %s: %w", file, err)
		}
	}
	return files, nil
}

// pathNode is a segment of the paths in a table. It is a field if it has a type, and otherwise a group.
type pathNode struct {
	segment  string
	typ      api.Type
	children []*pathNode
}

func (n *pathNode) add(segments []string, typ api.Type) {
	if len(segments) == 0 {
		n.typ = typ
		return
	}

	i := slices.IndexFunc(n.children, func(c *pathNode) bool { return c.segment == segments[0] })
	if i < 0 {
		i, n.children = len(n.children), append(n.children, &pathNode{segment: segments[0]})
	}
	n.children[i].add(segments[1:], typ)
}

// entry returns the node of a map's entries, or nil if the node is no map.
func (n *pathNode) entry() *pathNode {
	if len(n.children) == 1 && n.children[0].segment == "*" {
		return n.children[0]
	}
	return nil
}

// accessorsOf returns the source of a kind's accessors. Those of its children serve for the part of its spec that they get.
func accessorsOf(table api.Table) string {
	tree := &pathNode{}
	for _, f := range table.Fields {
		_, isInherited := kinds.Catalog().FieldOf(table.Children, f.Path)
		if !isInherited || !api.Below(f.Path, "spec") {
			tree.add(strings.Split(f.Path, "."), f.Type)
		}
	}

	g := &accessors{}
	for _, top := range tree.children {
		g.group(table.Name+goName(top.segment), top.segment, top)
	}
	if table.Children != "" {
		g.printf("\nfunc (v %sSpec) %s() %[2]sSpec { return %[2]sSpec(v) }\n", table.Name, table.Children)
	}
	return "package fields\n\nimport (\n\"time\"\n\n\"starling.dev/starling/api\"\n)\n" + g.source.String()
}

// accessors collects the source of one file.
type accessors struct{ source strings.Builder }

func (g *accessors) printf(format string, args ...any) { fmt.Fprintf(&g.source, format, args...) }

// group writes the type of a group, and those of the groups in it. Outside of maps, all paths are constants.
func (g *accessors) group(typ, path string, n *pathNode) {
	inMap := strings.Contains(path, "*")
	g.printf("\n// %s reads %s.\n", typ, path)
	if inMap {
		g.printf("type %s struct {\nflat api.Fields\nat string\n}\n\n", typ)
		g.printf("func new%s(flat api.Fields, at string) %[1]s { return %[1]s{flat, at} }\n\n", typ)
	} else {
		g.printf("type %s api.Fields\n\nfunc (%[1]s) Root() string { return %q }\n\n", typ, path)
	}

	for _, c := range n.children {
		name, flat, at := goName(c.segment), "api.Fields(v)", fmt.Sprintf("%q", path+"."+c.segment)
		if inMap {
			flat, at = "v.flat", fmt.Sprintf("v.at + %q", "."+c.segment)
		}

		result, value := valueOf(typ+name, c, flat, at)
		if !inMap && c.typ == "" && c.entry() == nil {
			value = result + "(v)"
		}
		g.printf("func (v %s) %s() %s { return %s }\n", typ, name, result, value)
		if c.typ != "" {
			g.printf("func (v %s) Has%s() bool { return %s.Has(%s) }\n", typ, name, flat, at)
		}
	}

	for _, c := range n.children {
		g.groupsIn(typ+goName(c.segment), path+"."+c.segment, c)
	}
}

// groupsIn writes the type of a group, or that of a map's entries if they are groups.
func (g *accessors) groupsIn(typ, path string, n *pathNode) {
	if entry := n.entry(); entry != nil {
		g.groupsIn(entryName(typ), path+".*", entry)
	} else if n.typ == "" {
		g.group(typ, path, n)
	}
}

// valueOf returns the Go type of a node, and the expression that reads it from flat fields at a path. typ is its name if it is a group.
func valueOf(typ string, n *pathNode, flat, at string) (result, value string) {
	result, reader := readerOf(typ, n)
	if entry := n.entry(); entry != nil {
		_, reader = readerOf(entryName(typ), entry)
		return result, fmt.Sprintf("%s{%s, %s, %s}", result, flat, at, reader)
	}
	if method, ok := strings.CutPrefix(reader, "api.Fields."); ok {
		return result, fmt.Sprintf("%s.%s(%s)", flat, method, at)
	}
	return result, fmt.Sprintf("%s(%s, %s)", reader, flat, at)
}

// readerOf returns the Go type of a node, and a function that reads it from flat fields at a path.
func readerOf(typ string, n *pathNode) (result, reader string) {
	if entry := n.entry(); entry != nil {
		result, reader = readerOf(entryName(typ), entry)
		result = "Map[" + result + "]"
		return result, fmt.Sprintf("func(flat api.Fields, at string) %s { return %[1]s{flat, at, %s} }", result, reader)
	}

	switch n.typ {
	case "":
		return typ, "new" + typ
	case api.TypeString:
		return "string", "api.Fields.String"
	case api.TypeInt, api.TypePort:
		return "int64", "api.Fields.Int"
	case api.TypeBool:
		return "bool", "api.Fields.Bool"
	case api.TypeStrings:
		return "[]string", "api.Fields.Strings"
	case api.TypeCPU:
		return "int64", "api.Fields.CPU"
	case api.TypeBytes:
		return "int64", "api.Fields.Bytes"
	case api.TypeDuration:
		return "time.Duration", "api.Fields.Duration"
	case api.TypeTime:
		return "time.Time", "api.Fields.Time"
	}
	panic(fmt.Sprintf("no accessor reads the type %q", n.typ)) // only custom kinds have values of any type
}

// entryName returns the name of the type of a map's entries.
func entryName(name string) string {
	if singular, ok := strings.CutSuffix(name, "s"); ok {
		return singular
	}
	return name + "Entry"
}

// goName returns the exported name for a segment.
func goName(segment string) string {
	if slices.Contains([]string{"cdi", "cpu", "grpc", "http", "id", "lan", "mtu", "os", "pid", "tcp"}, segment) {
		return strings.ToUpper(segment)
	}
	if rest, ok := strings.CutPrefix(segment, "ipv"); ok {
		return "IPv" + rest
	}
	return strings.ToUpper(segment[:1]) + segment[1:]
}
