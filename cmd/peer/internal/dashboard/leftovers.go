package dashboard

import (
	"context"
	"fmt"
	"slices"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/web"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/kinds/volume"
)

// existing holds the specs of the objects that a new app may meet in its namespace.
type existing map[api.Key]api.Fields

func readExisting(ctx context.Context, peer *client.Client, namespace string) (existing, error) {
	all := existing{}
	for _, kind := range []string{"Site", "Service", "Secret", "Volume"} {
		got, err := peer.Get(ctx, &apiv1.GetRequest{Kind: kind, Namespace: namespace})
		if err != nil {
			return nil, err
		}
		for _, o := range got.GetObjects() {
			if !o.GetDeleting() {
				all[client.KeyOf(o.GetKey())] = o.GetFields()
			}
		}
	}
	return all, nil
}

// reuseLeftovers lets the result of [translateApp] use the site, secret and volumes of a deleted app with its name.
// It changes only the fields that the form has, so a site keeps its guards, and a secret its other values.
func (e existing) reuseLeftovers(t *web.Translation) {
	app := client.KeyOf(t.Edits[0].GetKey())
	note := func(format string, args ...any) { t.Notes = append(t.Notes, fmt.Sprintf(format, args...)) }

	siteKey, hasSite := e.siteOnlyFor(app)
	if hasSite {
		note("%s exists, and leads to this app; it keeps the settings that the plan does not change", siteKey)
	}
	for _, edit := range t.Edits[1:] {
		key := client.KeyOf(edit.GetKey())
		_, exists := e[key]
		switch {
		case key == siteKey && hasSite:
			if !api.Fields(edit.GetFields()).Has(hostsField) { // with a host name, it keeps HTTPS
				edit.Unset = []string{hostsField, emailField}
			}
		case secret.Is(key) && exists:
			note("%s exists; these values replace those with the same names, for every app that uses them", key)
		default:
			continue
		}
		edit.Kind, edit.MustNotExist = apiv1.EditKind_EDIT_KIND_PATCH, false
	}

	data := volume.Key(app.Namespace, app.Name+"-0-data")
	if e[data].Has(volume.FieldOwner) && api.Fields(t.Edits[0].GetFields()).Has(volumeField+".path") {
		note("the app continues with the data in %s, where a database keeps its old password; to begin empty, choose another name", data)
	}
}

// siteOnlyFor returns the key of the site with an app's name, and whether it exists and serves nothing else.
func (e existing) siteOnlyFor(app api.Key) (api.Key, bool) {
	key, service := app, app
	key.Kind, service.Kind = "Site", "Service"
	_, hasService := e[service] // it may select the pods of other apps

	routes := site.Routes(e[key])
	elsewhere := func(r site.Route) bool { return r.Weights[app.Name] != 100 }
	return key, len(routes) > 0 && !hasService && !slices.ContainsFunc(routes, elsewhere)
}
