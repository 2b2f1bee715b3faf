package server

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/feature/auth"
)

// The servers have no core, so a call that passed the gate would not get this answer.
func TestTheGateStandsBeforeEveryCall(t *testing.T) {
	for caller, s := range map[auth.Callers]*Server{auth.Person: {}, auth.Manager: {forMachines: true}} {
		host := httptest.NewUnstartedServer(s.Handler())
		host.EnableHTTP2 = true
		host.StartTLS()
		defer host.Close()

		refused := 0
		methods := apiv1.File_starling_proto.Services().ByName("Starling").Methods()
		for i := range methods.Len() {
			m := methods.Get(i)
			procedure := "/" + apiv1connect.StarlingName + "/" + string(m.Name())
			if auth.Check(caller, procedure) == nil {
				continue
			}

			refused++
			answer := post(t, host.Client(), host.URL+procedure, m.IsStreamingClient() || m.IsStreamingServer())
			if !strings.Contains(answer, "permission_denied") {
				t.Errorf("caller %d, %s: %q", caller, m.Name(), answer)
			}
		}
		if refused == 0 {
			t.Errorf("caller %d may make every call", caller)
		}
	}
}

// post sends an empty message in the Connect protocol, and returns the answer's body.
func post(t *testing.T, c *http.Client, url string, stream bool) string {
	t.Helper()
	contentType, body := "application/proto", []byte{}
	if stream {
		contentType, body = "application/connect+proto", make([]byte, 5) // an envelope without content
	}

	res, err := c.Post(url, contentType, bytes.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	answer, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(answer)
}
