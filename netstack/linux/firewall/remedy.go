package firewall

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/google/nftables"

	"starling.dev/starling/netstack"
)

// remedy is what opens a firewall.
type remedy struct {
	commands []string // for a shell
	// manual is the step by hand that makes the commands last through a reboot; empty if none is needed.
	manual string
}

// run adds a command, unless the remedy has it.
func (r *remedy) run(format string, args ...any) {
	r.commands = appendNew(r.commands, fmt.Sprintf(format, args...))
}

func appendNew(list []string, s string) []string {
	if slices.Contains(list, s) {
		return list
	}
	return append(list, s)
}

// remedy returns the commands that accept the dropped packets, for the program that manages the table.
func (s ruleset) remedy(list []blocked) (r remedy) {
	switch {
	case s.ufwIPv4 != nil:
		r.ufwIPv6(*s.ufwIPv4, list)
	case s.table.Name == "firewalld":
		r.firewalld(s, list)
	case s.table.Name != "filter" || s.table.Family == nftables.TableFamilyINet || s.chains[strings.ToUpper(list[0].base)] == nil:
		r.nftables(s.name(), list)
	default:
		r.xtables(s, list)
	}
	return r
}

// xtables handles a table of iptables, which ufw, Docker and a person may share.
func (r *remedy) xtables(s ruleset, list []blocked) {
	ufw := "ufw"
	if s.table.Family == nftables.TableFamilyIPv6 {
		ufw = "ufw6"
	}
	var docker, plain []blocked
	for _, b := range list {
		isLast := b.chain == b.base // ufw's rules came before
		switch {
		case s.chains[ufw+"-user-input"] != nil && b.hasUFWCommand() && (isLast || strings.HasPrefix(b.chain, ufw)):
			r.ufw(b)
		case s.chains["DOCKER-USER"] != nil && b.forward:
			docker = append(docker, b)
		default:
			plain = append(plain, b)
		}
	}
	r.docker(s.tool(), docker)
	r.iptables(s, plain)
}

// iptables returns the usual name of the program for the table's family.
func (s ruleset) iptables() string {
	if s.table.Family == nftables.TableFamilyIPv6 {
		return "ip6tables"
	}
	return "iptables"
}

// tool returns the program that changes a table of iptables. The usual name leads to one of two variants, each with its own tables.
func (s ruleset) tool() string {
	path, _ := exec.LookPath(s.iptables())
	path, _ = filepath.EvalSymlinks(path) // a missing program counts as the variant for nftables
	switch isLegacy := strings.Contains(filepath.Base(path), "legacy"); {
	case s.isLegacy == isLegacy:
		return s.iptables()
	case s.isLegacy:
		return s.iptables() + "-legacy"
	}
	return s.iptables() + "-nft"
}

// hasUFWCommand is false for the packets that ufw's built-in rules accept.
func (o opening) hasUFWCommand() bool { return o.protocolName != "ipv6-icmp" && !o.established }

// ufwDefaults holds ufw's settings.
const ufwDefaults = "/etc/default/ufw"

// ufwIPv6 makes ufw manage IPv6, and opens what its defaults will then drop. Rules of ip6tables would last only until
// ufw reloads.
func (r *remedy) ufwIPv6(four ruleset, list []blocked) {
	r.run("sed -i 's/^IPV6=.*/IPV6=yes/' %s", ufwDefaults)
	r.run("ufw reload")
	for _, b := range list {
		if b.hasUFWCommand() && four.dropsByPolicy(b.base) {
			r.ufw(b)
		}
	}
}

// ufw stores its rules itself, for both families.
func (r *remedy) ufw(b blocked) {
	route, match := "", b.ports(":")+"/"+b.protocolName
	switch {
	case b.output && b.to.IsValid():
		match = "out to " + b.to.String()
	case b.output && b.last != 0:
		match = fmt.Sprintf("out on %s to any port %s proto %s", b.outName, b.ports(":"), b.protocolName)
	case b.output && b.outName != "":
		match = "out on " + b.outName
	case b.output:
		match = "out " + match
	case b.to.IsValid():
		route, match = "route ", "to "+b.to.String()
	case b.forward && b.inName != "":
		route, match = "route ", "in on "+b.inName
	case b.forward:
		route, match = "route ", "out on "+b.outName
	case b.inName != "":
		match = fmt.Sprintf("in on %s to any port %s proto %s", b.inName, b.ports(":"), b.protocolName)
	}
	if strings.Contains(b.chain, "-user-") {
		// A person's rule denies it. Prepending beats a wider rule, and the next command replaces an equal one.
		r.run("ufw %sprepend allow %s", route, match)
	}
	r.run("ufw %sallow %s", route, match)
}

// dockerUnit extends Docker's service.
const dockerUnit = "/etc/systemd/system/docker.service.d"

// docker adds rules to the chain that Docker leaves to its users. Nothing stores that chain, so Docker's service adds
// them again whenever it starts.
func (r *remedy) docker(tool string, list []blocked) {
	if len(list) == 0 {
		return
	}
	var matches []string
	for _, b := range list {
		r.run("%s -I DOCKER-USER %s -j ACCEPT", tool, b.forIPTables())
		matches = appendNew(matches, "'"+b.forIPTables()+"'")
	}
	line := fmt.Sprintf(`ExecStartPost=-sh -c "%[1]s -C $$0 || %[1]s -I $$0" "DOCKER-USER %%s -j ACCEPT"`, tool)
	r.run("mkdir -p %s", dockerUnit)
	r.run(`printf '[Service]\n%s\n' %s >>%s/starling.conf`, line, strings.Join(matches, " "), dockerUnit)
}

func (r *remedy) iptables(s ruleset, list []blocked) {
	if len(list) == 0 {
		return
	}
	tool := s.tool()
	for _, b := range list {
		r.run("%s -I %s %s -j ACCEPT", tool, b.base, b.forIPTables())
	}
	if _, err := exec.LookPath("netfilter-persistent"); err == nil && tool == s.iptables() { // it saves no other variant
		r.run("netfilter-persistent save")
		return
	}
	r.manual = "add these rules to whatever sets up " + tool + " at boot"
}

// nftablesFile is what Debian's nftables.service loads at boot.
const nftablesFile = "/etc/nftables.conf"

// nftables inserts rules into a table, such as "inet filter", and appends the same to the file that defines it.
func (r *remedy) nftables(table string, list []blocked) {
	// The file is loaded as a whole or not at all. These lines can't fail, even after a person has removed the table.
	lines := []string{"'add table " + table + "'"}
	for _, b := range list {
		rule := fmt.Sprintf("'insert rule %s %s %s accept'", table, b.base, b.forNFTables())
		r.run("nft %s", rule)
		lines = appendNew(appendNew(lines, fmt.Sprintf("'add chain %s %s'", table, b.base)), rule)
	}
	text, _ := os.ReadFile(nftablesFile) // without the file, something else defines the table
	if regexp.MustCompile(`(?m)^\s*(add )?table ` + regexp.QuoteMeta(table) + `(\s|$)`).Match(text) {
		r.run(`printf '\n%%s' %s '' >>%s`, strings.Join(lines, " "), nftablesFile)
		return
	}
	r.manual = "add these rules to the file that defines table " + table
}

// zone is firewalld's zone for our links, and the prefix of the policies that forward to and from it.
const zone = "starling"

// firewalldIsSaved fails if a reload would change firewalld's settings, which could close the port of a person's own login.
// It ignores the order of entries, and the interfaces, which a reload keeps.
const firewalldIsSaved = `settings() { for what in --list-all-zones --list-all-policies '--direct --get-all-rules'; ` +
	`do firewall-cmd $1 $what; done | sed '/interfaces:/d; s/ (.*)$//' | tr -s ' ' '\n' | sort; } && ` +
	`{ [ "$(settings)" = "$(settings --permanent)" ] || { echo "firewalld has to reload, but its runtime and permanent settings differ;" ` +
	`"keep the former with 'firewall-cmd --runtime-to-permanent', or drop them with 'firewall-cmd --reload', and try again" >&2; false; }; }`

// firewalld gives our links a zone of their own. The zone "trusted" would open all ports of the machine to pods.
// The commands reload firewalld if they set up the zone or policies. Ports alone need no reload.
func (r *remedy) firewalld(s ruleset, list []blocked) {
	const change, accept = "firewall-cmd --permanent", "--set-target=ACCEPT"
	create := func(kind, name string) {
		r.run("{ %[1]s --info-%[2]s=%[3]s >/dev/null 2>&1 || %[1]s --new-%[2]s=%[3]s; }", change, kind, name)
	}
	policy := func(name, from, to string, settings ...string) {
		create("policy", name)
		for _, setting := range settings {
			r.run("%s --policy=%s %s", change, name, setting)
		}
		r.run("%s --policy=%s --add-ingress-zone=%s", change, name, from)
		r.run("%s --policy=%s --add-egress-zone=%s", change, name, to)
	}

	options := map[string][]string{} // by zone; "" is the default one
	var sent []string                // options of the policy for the machine's own packets
	for _, b := range list {
		if b.output {
			sent = appendNew(sent, b.forFirewalld())
			continue
		}
		in, named := strings.CutPrefix(b.chain, "filter_IN_")
		if b.forward || b.in == somePod {
			in = zone
		} else if !named || strings.HasPrefix(in, "policy_") {
			in = ""
		}
		in = zoneSuffix.ReplaceAllString(in, "")
		options[in] = appendNew(options[in], b.forFirewalld())
	}

	forwards := slices.ContainsFunc(list, func(b blocked) bool { return b.forward })
	needsZone := forwards || len(sent) > 0 || (options[zone] != nil && s.chains["filter_IN_"+zone] == nil)
	if needsZone {
		r.run("%s", firewalldIsSaved)
		create("zone", zone)
		for _, link := range []string{anyPod, netstack.TranslatorLink} {
			r.run("%s --zone=%s --change-interface=%s", change, zone, link)
		}
		policy(zone+"-out", zone, "ANY", accept)
		policy(zone+"-in", "ANY", zone, accept)
	}
	if len(sent) > 0 {
		const first = "--set-priority=-32768" // before the policy that drops them
		policy(zone+"-pods", "HOST", zone, first, accept)
		policy(zone+"-host", "HOST", "ANY", append(slices.DeleteFunc(sent, func(s string) bool { return s == "" }), first)...)
	}
	for _, in := range slices.Sorted(maps.Keys(options)) {
		for _, args := range zoneArguments(in, options[in]) {
			r.run("%s %s", change, args)
			if !needsZone {
				r.run("firewall-cmd %s", args)
			}
		}
	}
	if needsZone {
		r.run("firewall-cmd --reload")
	}
}

// zoneArguments returns the arguments of the commands that give a zone some options. firewall-cmd takes one kind of option at a time.
func zoneArguments(in string, options []string) (list []string) {
	byKind := map[string][]string{}
	for _, option := range options {
		kind, _, _ := strings.Cut(option, "=")
		byKind[kind] = append(byKind[kind], option)
	}

	for _, kind := range slices.Sorted(maps.Keys(byKind)) {
		args := strings.Join(byKind[kind], " ")
		if in != "" {
			args = "--zone=" + in + " " + args
		}
		list = append(list, args)
	}
	return list
}

// zoneSuffix ends the names of the chains into which firewalld divides a zone's rules.
var zoneSuffix = regexp.MustCompile(`_(pre|deny|post)$`)

// forFirewalld returns the options for a zone or a policy, or "" if the policies for our links accept the packets.
func (o opening) forFirewalld() string {
	switch {
	case o.output && o.to.IsValid():
		return fmt.Sprintf("--add-rich-rule='rule family=ipv6 destination address=%s accept'", o.to)
	case o.output && o.protocolName == "":
		return ""
	case o.forward || o.inName == anyPod: // policies accept forwarded traffic, but pods that move to a new zone need DNS there
		return "--add-port=53/udp --add-port=53/tcp"
	case o.inName == netstack.TunnelLink || o.outName == netstack.TunnelLink:
		// The tunnel shares its zone with the uplinks, so this keeps the ports closed at public addresses.
		return fmt.Sprintf("--add-rich-rule='rule family=ipv6 destination address=fd00::/8 port port=%s protocol=tcp accept'", o.ports("-"))
	case o.number == 0:
		return "--add-protocol=" + o.protocolName
	}
	return fmt.Sprintf("--add-port=%s/%s", o.ports("-"), o.protocolName)
}

func (o opening) forIPTables() string {
	if o.established {
		return "-m conntrack --ctstate ESTABLISHED,RELATED"
	}
	return o.format("-i %s", "-o %s", "-d %s", "-p %s", "--dport %s", ":")
}

func (o opening) forNFTables() string {
	if o.established {
		return "ct state established,related"
	}
	protocol := "%s"
	if o.number == 0 {
		protocol = "meta l4proto %s"
	}
	if o.number == 0 && o.protocolName != "" { // nft looks its name up in /etc/protocols, which a minimal system lacks
		o.protocolName = fmt.Sprint(protocols[o.protocolName])
	}
	return strings.ReplaceAll(o.format(`iifname "%s"`, `oifname "%s"`, "ip6 daddr %s", protocol, "dport %s", "-"), "+", "*")
}

// format prints the fields that are set, each in its own format.
func (o opening) format(in, out, to, protocol, port, separator string) string {
	var words []string
	add := func(isSet bool, format string, value any) {
		if isSet {
			words = append(words, fmt.Sprintf(format, value))
		}
	}
	add(o.inName != "", in, o.inName)
	add(o.outName != "", out, o.outName)
	add(o.to.IsValid(), to, o.to)
	add(o.protocolName != "", protocol, o.protocolName)
	add(o.number != 0, port, o.ports(separator))
	return strings.Join(words, " ")
}

// ports prints the port, or both ends of the range with a separator.
func (o opening) ports(separator string) string {
	if o.last == 0 {
		return fmt.Sprint(o.number)
	}
	return fmt.Sprint(o.number, separator, o.last)
}
