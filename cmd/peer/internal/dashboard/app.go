package dashboard

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/web"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/secret"
)

// The fields that the form fills.
const (
	imageField  = "spec.containers.app.image"
	portsField  = "spec.containers.app.ports"
	envField    = "spec.containers.app.env"
	volumeField = "spec.containers.app.mounts.data"
	hostsField  = "spec.hosts"
	emailField  = "spec.tls.acme.email"

	defaultsField = "spec.containers.app.defaults"
)

// formLabels holds the form's words for them.
var formLabels = map[string]string{
	imageField: "Image", portsField: "Port", envField: "Variables", volumeField: "Volume", hostsField: "Host name", emailField: "Email",
}

// translateApp returns the edits that create a deployment, its site, and a secret for its passwords. They fail if one of these exists.
func translateApp(app web.App) (web.Translation, error) {
	t := web.Translation{Locate: inFormWords}
	create := func(kind, name string, fields api.Fields) {
		key := &apiv1.Key{Kind: kind, Namespace: cmp.Or(app.Project, api.DefaultNamespace), Name: name}
		t.Edits = append(t.Edits, &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_APPLY, Key: key, Fields: fields, MustNotExist: true})
	}

	deployment, err := deploymentOf(app)
	if err != nil {
		return t, err
	}
	deployment[defaultsField] = api.Str(pod.DefaultsDocker)

	variables, err := parseVariables(app.Variables)
	if err != nil {
		return t, err
	}
	for name, value := range variables {
		deployment[api.Child(envField, name)] = api.Str(value)
	}
	t.Notes = literalNotes(variables)

	passwords := movePasswords(deployment, secretOf(app))
	if names := passwords.Keys(secret.Values); len(names) > 0 {
		t.Notes = append(t.Notes, fmt.Sprintf("the secret %s keeps the values that look like passwords: %s",
			secretOf(app), strings.Join(names, ", ")))
	}

	create("Deployment", app.Name, deployment)
	if app.Host != "" {
		create("Site", app.Name, siteOf(app))
	}
	if len(passwords) > 0 {
		create("Secret", secretOf(app), passwords)
	}
	return t, nil
}

// secretOf returns the name of the secret with an app's passwords.
func secretOf(app web.App) string { return app.Name + "-variables" }

func deploymentOf(app web.App) (api.Fields, error) {
	f := api.Fields{imageField: api.Str(app.Image)}
	switch {
	case app.Host != "" && app.Port == 0:
		return nil, errors.New("a host name needs a port; enter the one that the app listens on")
	case app.Host != "":
		f[portsField+".http"] = api.Int(app.Port)
	case app.Port != 0:
		f[portsField+".main"] = api.Int(app.Port)
	}

	if strings.Contains(app.Volume, ":") {
		return nil, errors.New("the volume needs no source; enter only the path in the container, such as /data")
	}
	if app.Volume != "" {
		f["spec.volumes.data.type"] = api.Str("directory")
		f[volumeField+".path"] = api.Str(path.Clean(app.Volume))
	}
	return f, nil
}

func siteOf(app web.App) api.Fields {
	f := api.Fields{"spec.to": api.Str(app.Name + ":http")}
	if app.Host != "*" {
		f[hostsField] = api.List(strings.ToLower(app.Host))
	}
	if app.Email != "" {
		f[emailField] = api.Str(app.Email)
	}
	return f
}

// inFormWords replaces the paths in a peer's error with the labels of the form.
func inFormWords(err error) error {
	said, ok := errors.AsType[*api.Error](client.AsError(err))
	if !ok {
		return err
	}
	for i, problem := range said.Problems {
		for field, label := range formLabels {
			if strings.HasPrefix(problem.Path, field) {
				said.Problems[i].Path = label
			}
		}
	}
	return said
}
