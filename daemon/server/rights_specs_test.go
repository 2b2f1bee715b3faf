package server_test

import (
	"testing"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/secret"
)

func TestNoNewSpecGetsTheSecretOfAPrivilegedPod(t *testing.T) {
	const (
		reason   = "the privileged pod/shop/files uses secret/shop/smb"
		variable = "env: {P: '${secret/smb:password}'}"
		backup   = "type: directory, backup: {to: 's3://store.example/b', secret: smb}"
	)
	m := newMachine(t)
	bob := m.operator("shop")
	bob.apply(workload("Deployment shop/older", variable))
	m.admin.apply(workload("Pod shop/files", "mounts: {s: {path: /s, share: 'smb://files.example/s', credentials: smb}}"))
	bob.mayNot(m.request(workload("Job shop/early", variable)), reason) // the secret does not exist yet

	m.admin.apply(object("Secret shop/smb", "values: {username: u, password: p}"), object("Secret shop/own", "values: {password: p}"))
	_, err := bob.Reveal(t.Context(), &apiv1.RevealRequest{Key: keyTo(secret.Key("shop", "smb")), Name: "password"})
	denied(t, "reveal", err, reason)

	bob.apply(workload("Pod shop/plain", "env: {P: '${secret/own:password}'}"))
	for _, spec := range []string{
		workload("Job shop/print", variable),
		workload("Pod shop/plain", variable),
		workload("Deployment shop/print", "mounts: {s: {path: /s, secret: smb}}"),
		workload("Pod shop/saves", "mounts: {v: {path: /v}}", "volumes: {v: {"+backup+"}}"),
		object("Volume shop/saves", backup),
		object("Site shop/s", "to: 'web:80', auth: {basic: smb}"),
	} {
		bob.mayNot(m.request(spec), reason)
	}

	bob.apply(workload("Deployment shop/older", variable, "replicas: 2"))
	m.operator("bank").apply(workload("Job bank/print", variable))
}

func TestAPodWithTheLoginsOfTheClusterIsPrivileged(t *testing.T) {
	const mounts = "mounts: {c: {path: /c, config: scripts}, v: {path: /v, volume: state}}"
	for _, kind := range []string{"Pod", "Deployment"} {
		for _, name := range []string{"registries", "log-shipping"} {
			m := newMachine(t)
			bob, logins := m.operator("default"), "env: {P: '${secret/"+name+":a}'}, "
			bob.apply(object("Config default/scripts", "values: {a: b}"), object("Volume default/state", "type: directory"))
			m.admin.apply(workload(kind+" default/agent", logins+mounts))

			bob.mayNot(m.request(object("Config default/scripts", "values: {a: c}")), "uses config/scripts")
			bob.mayNot(m.request(workload("Pod default/p", "mounts: {v: {path: /v, volume: state}}")), "uses volume/state")
			bob.mayNot(m.request(workload(kind+" default/agent", "args: [x]")), "secret/"+name)
			backup := "volumes: {v: {type: directory, backup: {to: 's3://store.example/b', secret: " + name + "}}}"
			bob.mayNot(m.request(workload(kind+" default/saves", "mounts: {v: {path: /v}}", backup)), "uses secret/"+name)
			bob.apply(object("Config default/other", "values: {a: c}"))

			if kind == "Deployment" { // it can return to its first revision
				m.admin.apply(workload("Deployment default/agent", "args: [x]", "replicas: 0"))
				bob.mayNot(m.request(object("Config default/scripts", "values: {a: c}")), "uses config/scripts")
			}

			shop := m.operator("shop") // there, the name means nothing
			shop.apply(workload(kind+" shop/agent", logins+"mounts: {c: {path: /c, config: scripts}}"))
			shop.apply(object("Config shop/scripts", "values: {a: c}"))
		}
	}
}

func TestOptionsOfASiteThatReachFurtherTakePrivilegeOnce(t *testing.T) {
	site := func(to, option string) string {
		return object("Site shop/s", "hosts: [shop.example], to: '"+to+":80', "+option)
	}
	m := newMachine(t)
	bob := m.operator("shop")
	bob.apply(site("web", "auth: {forward: 'login.shop:80/check'}, tls: {secret: pem, default: false}"))

	for _, c := range []struct{ option, reason string }{
		{"tls: {secret: pem, default: true}", "tls.default"},
		{"auth: {forward: 'login.bank:80/check'}", "sends requests to namespace bank"},
		{"routes: {a: {path: /a, to: 'web:80', auth: {forward: 'login.bank:80/check'}}}", "sends requests to namespace bank"},
		{"tls: {acme: {email: a@shop.example, directory: 'https://ca.example/d', trust: /etc/ca.pem}}", "reads the file /etc/ca.pem"},
	} {
		bob.mayNot(m.request(site("web", c.option)), c.reason)
		m.admin.apply(site("web", c.option))
		bob.apply(site("other", c.option))
	}
}

func TestSkippingStepsTakesPrivilege(t *testing.T) {
	m := newMachine(t)
	bob := m.operator("shop")
	bob.apply(workload("Pod shop/web", "args: [x]"))

	key := &apiv1.Key{Kind: "Pod", Namespace: "shop", Name: "web"}
	for _, edit := range []*apiv1.Edit{
		{Kind: apiv1.EditKind_EDIT_KIND_SWITCH, Key: key, SwitchTo: &apiv1.SwitchTo{Target: "stopped", Skip: []string{"network"}}},
		{Kind: apiv1.EditKind_EDIT_KIND_PATCH, Key: key, Fields: map[string]string{"lifecycle.skip": `["network"]`}},
	} {
		bob.mayNot(&apiv1.ApplyRequest{Edits: []*apiv1.Edit{edit}}, "pod/shop/web would skip steps")
	}
}
