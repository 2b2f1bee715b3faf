package dns01

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
)

// Webhook is a [Provider] that posts each record to URL/present and URL/cleanup, as the provider httpreq of lego does in its
// default mode.
type Webhook struct {
	URL                string
	Username, Password string // for basic authentication; optional
}

// Add implements [Provider].
func (w Webhook) Add(ctx context.Context, r Record) error { return w.post(ctx, "present", r) }

// Remove implements [Provider].
func (w Webhook) Remove(ctx context.Context, r Record) error { return w.post(ctx, "cleanup", r) }

// post follows no redirect, since only the URL was approved. Its error quotes nothing of the answer, which may repeat the password.
func (w Webhook) post(ctx context.Context, action string, r Record) error {
	target, err := url.JoinPath(w.URL, action)
	if err != nil {
		return err
	}
	body, _ := json.Marshal(map[string]string{"fqdn": r.Name, "value": r.Value}) // strings always encode
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, target, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")
	if w.Username != "" {
		request.SetBasicAuth(w.Username, w.Password)
	}

	client := http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	answer, err := client.Do(request)
	if err != nil {
		return err
	}
	defer answer.Body.Close()

	if answer.StatusCode/100 != 2 {
		return fmt.Errorf("%s answers %d %s", target, answer.StatusCode, http.StatusText(answer.StatusCode))
	}
	return nil
}
