package compose

import (
	"cmp"
	"maps"
	"net"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/secret"
)

// driver holds the driver_opts of a volume of Docker's local driver, which are the arguments of mount(2).
type driver struct {
	fsType, device string
	options        []string
}

// takeDriver takes the local driver and its arguments. It returns the zero value for other drivers.
func takeDriver(v *types.VolumeConfig) driver {
	if !accept(&v.Driver, "", "local") {
		return driver{}
	}

	v.DriverOpts = maps.Clone(v.DriverOpts)
	takeOption := func(name string) string {
		defer delete(v.DriverOpts, name)
		return v.DriverOpts[name]
	}

	d := driver{fsType: takeOption("type"), device: takeOption("device")}
	const comma = "\x00" // two commas stand for one within a value, such as a password
	for o := range strings.SplitSeq(strings.ReplaceAll(takeOption("o"), ",,", comma), ",") {
		if o = strings.ReplaceAll(strings.TrimSpace(o), comma, ","); o != "" {
			d.options = append(d.options, o)
		}
	}
	return d
}

// withoutIdleOptions removes the arguments of mount(2) if they have neither a type nor a device, as with variables that are not set.
// Docker mounts nothing then, and the volume is an ordinary one.
func withoutIdleOptions(v types.VolumeConfig) types.VolumeConfig {
	if v.DriverOpts["type"] == "" && v.DriverOpts["device"] == "" {
		v.DriverOpts = maps.Clone(v.DriverOpts)
		maps.DeleteFunc(v.DriverOpts, func(name, value string) bool { return name == "o" || value == "" })
	}
	return v
}

func (d driver) binds() bool {
	return path.IsAbs(d.device) && (slices.Contains(d.options, "bind") || slices.Contains(d.options, "rbind"))
}

// protocol returns that of a share, or "".
func (d driver) protocol() string {
	return map[string]string{"nfs": host.NFS, "nfs4": host.NFS, "cifs": host.SMB, "smb3": host.SMB}[d.fsType]
}

// take removes the options with one of the names, and returns the last value.
func (d *driver) take(names ...string) (value string) {
	d.options = slices.DeleteFunc(d.options, func(o string) bool {
		name, v, _ := strings.Cut(o, "=")
		if slices.Contains(names, name) {
			value = v
		}
		return slices.Contains(names, name)
	})
	return value
}

// smbOptions holds the names of the usual options of SMB.
var smbOptions = strings.Fields(`user username domain dom workgroup guest sec vers addr ip port uid gid file_mode dir_mode iocharset cache
	actimeo rsize wsize rw ro soft hard perm noperm nobrl nolock unix nounix serverino noserverino mfsymlinks seal sign forceuid forcegid
	noforceuid noforcegid acl noacl cifsacl mapchars mapposix nocase noatime nodiratime relatime exec noexec nosuid nodev auto noauto nofail
	_netdev defaults`)

// passwordHasComma reports whether the option after a password seems to be the rest of that.
func (d driver) passwordHasComma() bool {
	i := slices.IndexFunc(d.options, func(o string) bool { return strings.HasPrefix(o, "password=") || strings.HasPrefix(o, "pass=") })
	if i < 0 || i+1 == len(d.options) {
		return false
	}
	name, _, _ := strings.Cut(d.options[i+1], "=")
	return !slices.Contains(smbOptions, name)
}

// takeURL returns the URL of the share. An address among the options replaces the device's server.
func (d *driver) takeURL() string {
	var server, dir string
	if d.protocol() == host.SMB {
		server, dir, _ = strings.Cut(strings.TrimLeft(strings.ReplaceAll(d.device, `\`, "/"), "/"), "/")
	} else if before, after, hasServer := strings.Cut(d.device, ":/"); hasServer {
		server, dir = before, after
	} else {
		dir = strings.TrimPrefix(d.device, ":")
	}

	server = strings.Trim(cmp.Or(d.take("addr", "ip"), server), "[]")
	u := url.URL{Scheme: d.protocol(), Host: strings.TrimSuffix(net.JoinHostPort(server, ""), ":"), Path: path.Join("/", dir)}
	return u.String()
}

// mountShare converts the volume with a name to a share. Its credentials go into a secret.
func mountShare(s *service, at, name string, d driver) {
	s.out[at+"share"] = api.Str(d.takeURL())
	s.note("volumes.%s is a share, which each pod's machine mounts; unlike in Docker, it never gets the files of an image", name)

	if d.passwordHasComma() { // the rest of it must not get into the spec
		s.refuse("volumes", "an unknown option follows the password of %s; write a comma in a password twice, or else put password= last", name)
		return
	}

	user, password := d.take("username", "user"), d.take("password", "pass")
	switch key := secret.Key(s.Namespace, nameOf(name+"-credentials")); {
	case d.take("credentials", "cred") != "":
		s.refuse("volumes", "%s names a file with credentials; write username= and password= instead, which go into a secret", name)
	case reference.MatchString(user + password):
		s.refuse("volumes", "the password of %s is not set, and the server would not know a generated one; set it in .env", name)
	case password != "" && user == "":
		s.refuse("volumes", "%s has a password without a user; add username=", name)
	case password != "":
		values := s.object(key, "volumes."+name)
		values[api.Child(secret.Values, pod.ShareUser)], values[api.Child(secret.Values, pod.SharePassword)] = api.Str(user), api.Str(password)
		s.out[at+"credentials"] = api.Str(key.Name)
	case user != "" && user != "guest":
		s.refuse("volumes", "%s has a user without a password; add password=, or leave out both to be a guest", name)
	}

	d.take("guest")
	if len(d.options) > 0 {
		s.out[at+"options"] = api.List(d.options...)
	}
}
