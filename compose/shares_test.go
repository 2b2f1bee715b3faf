package compose

import (
	"strings"
	"testing"
)

func withDriver(options string) string {
	return "a: {image: a, volumes: ['nas:/nas']}}\nvolumes: {nas: {driver_opts: {" + options + "}}"
}

func TestDriverOptionsBecomeShares(t *testing.T) {
	const mount = "Deployment/a spec.containers.app.mounts.nas."
	for options, want := range map[string]map[string]string{
		`type: nfs, o: "addr=192.0.2.1,rw,nfsvers=4", device: ":/srv/v"`: {
			mount + "share": `"nfs://192.0.2.1/srv/v"`, mount + "options": `["rw","nfsvers=4"]`, mount + "volume": "",
		},
		`type: nfs4, device: "[2001:db8::1]:/"`: {mount + "share": `"nfs://[2001:db8::1]/"`, mount + "options": ""},
		`type: cifs, o: "username=ada,password=a,,b=c,uid=33", device: "//nas/my media"`: {
			mount + "share": `"smb://nas/my%20media"`, mount + "options": `["uid=33"]`, mount + "credentials": `"nas-credentials"`,
			"Secret/nas-credentials spec.values.password": `"a,b=c"`,
		},
		`type: none, o: "bind,ro", device: /srv`: {mount + "machine": `"/srv"`, mount + "readonly": "true"},
	} {
		converts(t, withDriver(options), want)
	}
}

func TestDriverOptionsWithoutACounterpartAreRefused(t *testing.T) {
	for options, want := range map[string]string{
		`type: cifs, o: "credentials=/root/.smb", device: //nas/v`: "a file with credentials",
		`type: cifs, o: "user=a,password=b,c==", device: //nas/v`:  "a comma in a password",
		`type: cifs, o: "password=b,rw", device: //nas/v`:          "a password without a user",
		`type: nfs, device: ":/srv"`:                               "write nfs://HOST/PATH",
		`type: ext4, device: /dev/sdb`:                             "has no counterpart",
	} {
		if _, err := read(t, withDriver(options), Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", options, err, want)
		}
	}
}
