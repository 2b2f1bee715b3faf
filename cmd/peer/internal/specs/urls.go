package specs

import (
	"context"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/command"
)

// urlsTimeout bounds the questions about URLs. The change is written by then, and must not fail or hang for them.
const urlsTimeout = 2 * time.Second

// printURLs says where the edited objects are reached, and where not. It names each URL once, if possible with its app.
func printURLs(ctx context.Context, c *command.Parts, edits []*apiv1.Edit) {
	defer command.PrintClosedPorts(ctx, c, edits)

	ctx, cancel := context.WithTimeout(ctx, urlsTimeout)
	defer cancel()

	edited := map[api.Key]bool{}
	for _, e := range edits {
		edited[client.KeyOf(e.GetKey())] = e.GetKind() != apiv1.EditKind_EDIT_KIND_DELETE
	}

	var told []string
	for _, req := range urlRequests(edits) {
		got, _ := c.Conn.Peer().Get(ctx, req) // after an error, and from an older peer, there are no URLs
		for _, o := range got.GetObjects() {
			urls := slices.DeleteFunc(o.GetUrls(), func(url string) bool { return slices.Contains(told, url) })
			if key := client.KeyOf(o.GetKey()); edited[key] && len(urls) > 0 {
				c.Term.Say("%s is at %s", key, strings.Join(urls, " and "))
				told = append(told, urls...)
			}
		}
	}
	if note := c.Conn.URLNote(); note != "" && len(told) > 0 {
		c.Term.Say("%s", note)
	}
}

// urlRequests returns a request for each kind and namespace in which the edited objects can have URLs, the apps first.
func urlRequests(edits []*apiv1.Edit) (list []*apiv1.GetRequest) {
	for _, kind := range []string{"Deployment", "Pod", "Site", "Service"} {
		byNamespace := map[string]*apiv1.GetRequest{}
		for _, e := range edits {
			key := client.KeyOf(e.GetKey())
			if key.Kind != kind {
				continue
			}
			if req, ok := byNamespace[key.Namespace]; ok {
				req.Name = "" // one list for several objects
				continue
			}

			req := &apiv1.GetRequest{Kind: kind, Namespace: key.Namespace, Name: key.Name, Urls: true, Paths: []string{"spec.parent"}}
			byNamespace[key.Namespace], list = req, append(list, req)
		}
	}
	return list
}
