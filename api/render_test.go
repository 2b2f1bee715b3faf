package api_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/allow"
	"starling.dev/starling/kinds/pod"
)

// drawValue draws a canonical value from all that a field's type allows.
func drawValue(t *rapid.T, f api.Field) string {
	switch strings.TrimPrefix(f.Path, "spec.containers.*.") {
	case "security.add", "security.drop":
		return api.List("NET_ADMIN")
	case "devices":
		return api.List("/dev/kvm", "/dev/sdb:/dev/disk:r")
	case "cdi":
		return api.List("nvidia.com/gpu=0:1", "gpu:2")
	case "spec.host":
		return api.List("pid")
	case "spec.network.nameservers", "spec.publicAddresses":
		return api.List("192.0.2.53")
	case "spec.metrics.allow":
		return api.List("192.0.2.0/24", "namespace/ops")
	case "spec.network.portRanges":
		return api.List("10000-10002", "30000-30001:2000-2001")
	case "spec.protocols":
		return api.List("10001/udp", "10000-10002/tcp")
	case "imagePort":
		return api.Str("from-the-image")
	case "spec.hostname":
		return api.Str("mail.example.com")
	case "spec.local.names", "spec.local.podPrefixes", "spec.local.domains":
		return api.List("mx.example.com", "shop_web_")
	case "spec.local.links", "spec.admit":
		return api.List("shop")
	case "spec.machineNames": // it needs the network of the machine
		return api.Bool(false)
	case "spec.extraHosts.*":
		return api.List("machine", "::1")
	}
	switch f.Type {
	case api.TypeInt:
		return api.Int(rapid.Int64Min(0).Draw(t, "int"))
	case api.TypePort:
		return api.Int(rapid.IntRange(1, 65535).Draw(t, "port"))
	case api.TypeBool:
		return api.Bool(rapid.Bool().Draw(t, "bool"))
	case api.TypeCPU:
		return api.CPU(rapid.Int64Range(10, 1<<40).Draw(t, "cpu"))
	case api.TypeBytes:
		return api.Bytes(rapid.Int64Range(4<<20, 1<<50).Draw(t, "bytes"))
	case api.TypeTime:
		return api.Time(time.Unix(rapid.Int64Range(0, 1<<32).Draw(t, "time"), 0))
	case api.TypeDuration:
		return api.Duration(1e6 * drawMillis(t))
	case api.TypeStrings:
		if f.Path == "spec.dependsOn" || f.Path == "spec.bindsTo" {
			return api.List(rapid.SliceOfN(rapid.SampledFrom([]string{"pod/db", "machine/m1", "service/shop/cache"}), 1, 3).Draw(t, "keys")...)
		}
		return api.List(rapid.SliceOfN(drawText(), 1, 8).Draw(t, "list")...)
	}
	if len(f.Enum) > 0 {
		return api.Str(rapid.SampledFrom(f.Enum).Draw(t, "enum"))
	}
	switch f.Path {
	case "spec.containers.*.image":
		return api.Str(rapid.StringMatching(`[a-z]{1,5}(\.[a-z]{1,3}(:[0-9]{1,4})?/[a-z]{1,9})?(:[A-Za-z0-9_][A-Za-z0-9_.-]{0,9})?`).Draw(t, "image"))
	case "spec.containers.*.workdir":
		return api.Str("/" + rapid.StringMatching(`[a-z0-9 :#'"-]{0,9}`).Draw(t, "workdir"))
	case "spec.containers.*.user":
		return api.Str(rapid.StringMatching(`[0-9]{1,5}|true|null|app(:[0-9]{1,3})?`).Draw(t, "user"))
	case "spec.stop.signal", "spec.containers.*.onChange":
		return api.Str(rapid.SampledFrom([]string{"SIGINT", "SIGTERM"}).Draw(t, "signal"))
	case "spec.address":
		return api.Str(rapid.SampledFrom([]string{"192.0.2.7", "2001:db8::7", "fe80::1%eth0"}).Draw(t, "address"))
	}
	return api.Str(drawText().Draw(t, "text"))
}

func drawMillis(t *rapid.T) time.Duration {
	return time.Duration(rapid.Int64Range(1000, 24*3600*1000).Draw(t, "millis"))
}

// drawText draws text that YAML parsers often misread, and any other text without NUL.
func drawText() *rapid.Generator[string] {
	return rapid.OneOf(
		rapid.SampledFrom([]string{
			"", " ", "~", "null", "yes", "No", "off", "0x10", "010", "1e3", ".5", "-.inf", ".nan", "1_000", "12:30:45",
			"- a", "-", "--", "---", "...", "? a", ": a", "a: b", "a:", "#", "a #b", "&a", "*a", "!a", "%a", "@a", "`a", "|", ">",
			"{}", "[]", "a, b", "'", "\"", "\\", "\n", "a\n", "a\n\n", "\na", " a\nb", "a\nb ", "a\n b\n", "a\r\nb", "\t", "\u2028",
			"\u0085", "\ufeff", "=", "<<", "é", "😀", "--e5", "/", "x-", "2001:db8::1", "one\ntwo\nthree", "# a\n- b\n",
		}),
		rapid.StringMatching(`[ -~\n]{0,20}`),
		rapid.Map(rapid.String(), func(s string) string { return strings.ReplaceAll(s, "\x00", "") }),
	)
}

// drawFields draws a valid object of a kind.
func drawFields(t *rapid.T, k api.Table) api.Fields {
	if k.Name == "Kind" {
		return drawKind(t)
	}
	f := api.Fields{}
	names := func(what string) []string {
		return rapid.SliceOfNDistinct(rapid.StringMatching(`[a-z0-9]([a-z0-9-]{0,5}[a-z0-9])?`), 1, 3, rapid.ID).Draw(t, what)
	}
	var fill func(n *api.Node, path string)
	fill = func(n *api.Node, path string) {
		switch {
		case n.Field != nil:
			if n.Field.Owner == api.People && (n.Field.Required || rapid.Bool().Draw(t, path)) {
				f[path] = drawValue(t, *n.Field)
			}
		case n.Name == "mounts": // a mount needs an existing volume and its own path
		case n.Path == "spec.volumes.*", n.Path == "spec" && k.Name == "Volume": // most fields need others
			f[path+".size"] = drawValue(t, api.Field{Type: api.TypeBytes})
		case n.Path == "spec.containers.*.resources.reserve": // a reservation needs a higher limit
		case n.Name == "postStart", n.Name == "preStop": // their size has a limit
			f[path+".a.command"], f[path+".a.env.A"] = api.List("run"), api.Str(drawText().Draw(t, "variable"))
		case n.Name == "ulimits":
			f[path+".nofile"] = api.Str("10:20")
		case n.Name == "sysctls":
			f[api.Child(path, "net.core.somaxconn")] = api.Str("1024")
		case n.Name == "probes": // a probe has exactly one method
		case n.Name == "hostPorts", n.Name == "loopbackPorts": // a host port needs an existing port
		case strings.HasSuffix(n.Path, ".network.interfaces"), strings.HasSuffix(n.Path, ".network.routes"): // a route needs an interface
		default:
			for _, c := range n.Children {
				if c.Name != "*" {
					fill(c, api.Child(path, c.Name))
					continue
				}
				for _, key := range names(path) {
					fill(c, api.Child(path, drawKey(t, c, key)))
				}
			}
		}
	}
	fill(builtin.Root(k.Name), "")
	return obeyRules(t, k, f)
}

// fitProtocols removes the protocols of a spec without the range that they name.
func fitProtocols(f api.Fields) {
	if !f.Has("spec.network.portRanges") {
		delete(f, "spec.protocols")
	}
}

// obeyRules changes the drawn fields so that they obey the rules of their kind.
func obeyRules(t *rapid.T, k api.Table, f api.Fields) api.Fields {
	for _, container := range f.Keys("spec.updated") {
		f[api.Child("spec.updated", container)] = `"a:1@sha256:1"`
	}
	defer fitProtocols(f)
	switch k.Name {
	case "Pod":
		fitTogether(t, f, "spec")
	case "Job":
		f["spec.restart"] = `"never"` // as its pods have it
		defer delete(f, "spec.restart")
		for _, name := range []string{"schedule", "timeZone", "completions", "parallel", "retries"} {
			delete(f, "spec."+name)
		}
		fitTogether(t, f, "spec")
	case "MaintenanceMode":
		f["spec.admit"], f["spec.except"] = api.List("192.0.2.7"), api.List("admin")
	case "Alert":
		clear(f) // nearly every field has a form of its own
		f["spec.ntfy"], f["spec.for"] = api.Str("${secret/alerts:url}"), api.Duration(1e6*drawMillis(t))
		f["lifecycle.silences.x.until"], f["lifecycle.silences.x.note"] = api.Str("2030-01-01T00:00:00Z"), api.Str(drawText().Draw(t, "note"))
	case "Config":
		for _, name := range f.Keys("spec.values") {
			delete(f, api.Child("spec.files", name))
		}
	case "Secret":
		for _, name := range f.Keys("spec.generate") {
			f[api.Child("spec.generate", name)] = "32"
		}
	case "Step":
		f["spec.kind"], f["spec.loop"], f["spec.step"] = api.Str("Pod"), api.Str("audit"), api.Str("check")
		f["spec.outputs"], f["spec.claims"] = api.List("status.loops.audit"), api.List("nftables:table/audit")
		f["spec.entries"], f["spec.by"], f["spec.notBy"] = api.Int(rapid.IntRange(2, 600).Draw(t, "entries")), api.List("user:*", "loop:deployment"), api.List("user:bob")
		delete(f, "spec.where")
	case "Deployment":
		fitDeployment(t, f)
	case "Service":
		f["spec.select.app"] = api.Str("web")
		if f.Has("spec.pool") {
			f["spec.pool"] = api.Str("lan")
		}
		if f.Bool("spec.alias") {
			f["spec.address"] = "true"
		}
		if f.Bool("spec.address") || f.Has("spec.pool") {
			delete(f, "spec.unready")
		}
		spreadPorts(f, "spec.ports.*.port")
	case "Site":
		fitSite(t, f)
	case "Namespace":
		f["spec.quota.pods"], f["spec.defaults.cpu"], f["spec.defaults.memory"] = api.Int(3), api.CPU(250), api.Bytes(64<<20)
		f["spec.quota.cpu"], f["spec.quota.memory"] = api.CPU(2000), api.Bytes(1<<30)
	case "Pool":
		f["spec.prefixes"] = api.List("192.0.2.16/28", "2001:db8::10/124")
	case "Allow":
		spreadPorts(f, "spec.ports.*.port")
		for _, name := range f.Keys("spec.ports") {
			if at := api.Child("spec.ports", name); f.Has(at + ".lastPort") {
				f[at+".lastPort"] = api.Int(max(f.Int(at+".port"), f.Int(at+".lastPort")))
			}
		}
		for _, path := range []string{"spec.from.namespace", "spec.to.namespace"} {
			f[path] = api.Str(rapid.SampledFrom([]string{"shop", allow.AnyNamespace}).Draw(t, path))
		}
		fitOutside(f)
	}
	return f
}

// fitOutside makes an Allow lead either to pods or to the outside.
func fitOutside(f api.Fields) {
	if !f.Has("spec.to.outside") {
		delete(f, "spec.to.except")
		return
	}

	for path := range f {
		if api.Below(path, "spec.to") || path == "spec.from.namespace" {
			delete(f, path)
		}
	}
	f["spec.to.outside"], f["spec.to.except"] = api.List("0.0.0.0/0", "::/0"), api.List("192.0.2.7")
}

// fitTogether makes the fields that were drawn for a pod's spec, or for a template, consistent.
func fitTogether(t *rapid.T, f api.Fields, spec string) {
	mountAll(f, spec)
	if f.Has(spec + ".maxRestarts") {
		f[spec+".restart"], f[spec+".maxRestarts"] = api.Str("on-failure"), "5"
	}
	if f.String(spec+".onLoss") == "replace" {
		delete(f, spec+".onLoss")
	}
	if f.Has(spec + ".whenStarted") {
		f[spec+".dependsOn"], f[spec+".whenStarted"] = api.List("pod/db", "pod/cache"), api.List("pod/db")
	}
	connectAll(t, f, spec+".network")
	fitSleep(f, spec)
	if f.Has(spec+".network.ipv4") || f.Has(spec+".network.ipv4Names") {
		delete(f, spec+".network.alias")
	}
	spreadPorts(f, spec+".containers.*.ports.*")
	host := int64(1000)
	for _, c := range f.Keys(spec + ".containers") {
		at := api.Child(spec+".containers", c)
		if c == f.Keys(spec + ".containers")[0] || f.String(at+".role") == "init" { // it may get probes
			delete(f, at+".role")
		}
		if len(f.Keys(at+".ports")) > 0 {
			delete(f, at+".security.noNetwork")
		}
		if processes := at + ".resources.processes"; f.Has(processes) {
			f[processes] = api.Int(rapid.IntRange(1, 4<<20).Draw(t, processes))
		}
		for _, name := range f.Keys(at + ".ports") {
			if rapid.Bool().Draw(t, "host port of "+name) {
				host++
				f[api.Child(at+".hostPorts", name)] = api.Int(host)
			}
		}
	}
	for _, c := range f.Keys(spec + ".containers") {
		for _, name := range []string{pod.ProbeStartup, pod.ProbeReadiness, pod.ProbeLiveness} {
			probe := api.Child(spec+".containers", c) + ".probes." + name
			if name != pod.ProbeReadiness && f.String(spec+".restart") == "never" {
				continue
			}
			switch rapid.IntRange(0, 4).Draw(t, probe) {
			case 0:
				f[probe+".http"] = api.Str(":8080/ready")
				f[probe+".failures"] = api.Int(rapid.IntRange(1, 9).Draw(t, "failures"))
			case 1:
				f[probe+".exec"] = api.List("true")
				f[probe+".period"] = api.Duration(1e6 * drawMillis(t))
			case 2:
				f[probe+".tcp"] = "80"
			case 3:
				f[probe+".grpc"] = "80"
			}
		}
	}
}

// fitSleep leaves spec.sleep only to a pod that can sleep, and gives it a time within the limits.
func fitSleep(f api.Fields, spec string) {
	if !f.Has(spec + ".sleep") {
		return
	}

	f[spec+".sleep"] = api.Duration(15 * 60e9)
	if f.Has(spec+".runtime") || f.Has(spec+".host") || f.Has(spec+".onLoss") || len(f.Keys(spec+".network.interfaces")) > 0 {
		delete(f, spec+".sleep")
	}
}

func drawKey(t *rapid.T, n *api.Node, name string) string {
	switch n.Group.Key.Name {
	case api.KeyEnv.Name:
		return name + rapid.SampledFrom([]string{"", ".x", `"`, ":", "*", "#", "é", "-", "\\"}).Draw(t, "key")
	case api.KeyLabel.Name:
		return rapid.SampledFrom([]string{"", "example.com/"}).Draw(t, "key") + name
	}
	return name
}

func mountAll(f api.Fields, spec string) {
	for _, c := range f.Keys(spec + ".containers") {
		for i, v := range f.Keys(spec + ".volumes") {
			f[spec+"."+api.Join("containers", c, "mounts", v, "path")] = api.Str(fmt.Sprintf("/v%d", i))
		}
	}
}

// connectAll draws additional interfaces, each with a route.
func connectAll(t *rapid.T, f api.Fields, network string) {
	for i, name := range rapid.SliceOfNDistinct(rapid.StringMatching(`[a-z]{3}`), 0, 2, rapid.ID).Draw(t, network) {
		at := api.Child(network+".interfaces", name)
		f[at+".attach"], f[at+".addresses"] = api.Str("br0"), api.List(fmt.Sprintf("192.0.2.%d/24", i+1), fmt.Sprintf("2001:db8:%d::1/64", i))
		f[at+".mtu"] = api.Int(rapid.IntRange(1280, 65535).Draw(t, "mtu"))
		route := api.Child(network+".routes", name)
		f[route+".interface"], f[route+".to"] = api.Str(name), api.Str(fmt.Sprintf("2001:db8:9:%d::/64", i))
		if rapid.Bool().Draw(t, "via") {
			f[route+".via"] = api.Str(fmt.Sprintf("2001:db8:%d::2", i))
		}
	}
}

func spreadPorts(f api.Fields, pattern string) {
	next := 1
	for _, path := range f.Paths() {
		if api.Match(pattern, path) {
			f[path] = api.Int(next)
			next++
		}
	}
}

func TestRenderParses(t *testing.T) {
	for _, k := range builtin.Kinds() {
		t.Run(k.Name, rapid.MakeCheck(func(t *rapid.T) {
			key := api.Key{Kind: k.Name, Name: "x"}
			if k.Namespaced {
				key.Namespace = rapid.SampledFrom([]string{"default", "shop", "true", "7"}).Draw(t, "namespace")
			}
			fields := drawFields(t, k)
			if problems := builtin.Validate(k.Name, fields); len(problems) > 0 {
				t.Fatalf("drew an invalid object: %v", problems)
			}
			with := fields.Clone()
			with["status.ready"] = "true"
			text := builtin.Render(key, with)
			specs, err := builtin.ParseYAML("x.yaml", text)
			if err != nil {
				t.Fatalf("%v\n%s", err, text)
			}
			if len(specs) != 1 || specs[0].Key != key || len(api.Diff(fields, specs[0].Fields)) > 0 {
				t.Fatalf("read back %+v\ndifference %q\nof\n%s", specs[0].Key, api.Diff(fields, specs[0].Fields), text)
			}
		}))
	}
}

func TestTreeRoundTrip(t *testing.T) {
	for _, k := range builtin.Kinds() {
		t.Run(k.Name, rapid.MakeCheck(func(t *rapid.T) {
			fields := drawFields(t, k)
			tree := api.ToTree(fields)
			tree["kind"], tree["name"] = k.Name, "x"
			data, err := json.Marshal(tree)
			if err != nil {
				t.Fatal(err)
			}
			specs, err := builtin.ParseYAML("x.json", data)
			if err != nil || len(api.Diff(fields, specs[0].Fields)) > 0 {
				t.Fatalf("%v\n%s", err, data)
			}
		}))
	}
}
