package web

import (
	"context"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"starling.dev/starling/client"
)

// echo is a program that prints its arguments and its input.
type echo struct{ Program }

func (echo) Run(_ context.Context, args []string, in io.Reader, out io.Writer) int {
	input, _ := io.ReadAll(in)
	_, _ = io.WriteString(out, strings.Join(args, " ")+string(input))
	return 3
}

func newServer(t *testing.T) *Server {
	return New(Config{Peer: client.New(filepath.Join(t.TempDir(), "none")), Program: echo{}, Author: "ada"})
}

func ask(t *testing.T, s *Server, method, url string, header map[string]string) *httptest.ResponseRecorder {
	r := httptest.NewRequestWithContext(t.Context(), method, url, strings.NewReader("{}"))
	for name, value := range header {
		r.Header.Set(name, value)
	}
	w := httptest.NewRecorder()
	s.handler(t.Context()).ServeHTTP(w, r)
	return w
}

func TestOnlyItsOwnPageWithTheTokenIsAnswered(t *testing.T) {
	s := newServer(t)
	token := bearer + s.token
	for name, c := range map[string]struct {
		host, origin, authorization string
		want                        int
	}{
		"its page":                  {"127.0.0.1:8001", "http://127.0.0.1:8001", token, http.StatusOK},
		"through a tunnel":          {"localhost:9", "http://localhost:9", token, http.StatusOK},
		"no token":                  {"127.0.0.1:8001", "", "", http.StatusUnauthorized},
		"an empty token":            {"127.0.0.1:8001", "", bearer, http.StatusUnauthorized},
		"another server's token":    {"127.0.0.1:8001", "", bearer + newServer(t).token, http.StatusUnauthorized},
		"a name for the loopback":   {"localhost.example.com:8001", "http://localhost.example.com:8001", token, http.StatusForbidden},
		"another page":              {"127.0.0.1:8001", "https://example.com", token, http.StatusForbidden},
		"a page at another port":    {"127.0.0.1:8001", "http://127.0.0.1:3000", token, http.StatusForbidden},
		"a page without any origin": {"127.0.0.1:8001", "null", token, http.StatusForbidden},
	} {
		w := ask(t, s, http.MethodPost, "http://"+c.host+"/api/session", map[string]string{"Origin": c.origin, "Authorization": c.authorization})
		if w.Code != c.want || strings.Contains(w.Body.String(), "ada") != (c.want == http.StatusOK) {
			t.Errorf("%s: %d %s", name, w.Code, w.Body)
		}
	}
}

func TestEachFileHasATypeAndEachLibraryALicence(t *testing.T) {
	s := newServer(t)
	err := fs.WalkDir(embedded, "assets", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}

		w := ask(t, s, http.MethodGet, "http://localhost"+strings.TrimPrefix(name, "assets"), nil)
		if w.Code != http.StatusOK || w.Header().Get("Content-Type") == "" || w.Header().Get("Content-Security-Policy") == "" {
			t.Errorf("%s: %d %v", name, w.Code, w.Header())
		}
		if strings.Contains(name, "third_party") {
			_, err = fs.Stat(embedded, path.Dir(name)+"/LICENSE.txt")
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
}

// exchange sends a request to a stream, and returns all messages.
func exchange(t *testing.T, s *Server, stream, token, request string) (messages string, err error) {
	server := httptest.NewServer(s.handler(t.Context()))
	defer server.Close()
	conn, _, err := websocket.Dial(t.Context(), server.URL+"/api/"+stream, &websocket.DialOptions{
		Subprotocols: []string{socketName, tokenProtocol + token},
	})
	if err != nil {
		return "", err
	}
	defer conn.CloseNow()

	for err = conn.Write(t.Context(), websocket.MessageText, []byte(request)); err == nil; {
		var message []byte
		_, message, err = conn.Read(t.Context())
		messages += string(message)
	}
	return messages, nil
}

func TestButtonsRunOnlyTheirCommands(t *testing.T) {
	s := newServer(t)
	if _, err := exchange(t, s, "run", "wrong", `{"args": ["restart", "web"]}`); err == nil {
		t.Error("a stream was opened without the token")
	}

	const refused = "the dashboard does not run"
	for args, want := range map[string]string{
		`"rollback", "web", "--to", "1"`: `{"text":"rollback web --to 1!"}{"text":"","exit":3}{"end":true}`,
		``:                               refused,
		`"cp", "web:/a", "/b"`:           refused,
		`"secret", "import", "a", "/b"`:  refused,
		`"delete", "-f", "/b"`:           refused,
		`"restart", "web", "--on=ssh://elsewhere"`: refused,
		`"machine"`: refused,
	} {
		if got, err := exchange(t, s, "run", s.token, `{"input": "!", "args": [`+args+`]}`); err != nil || !strings.Contains(got, want) {
			t.Errorf("%s: %s, %v", args, got, err)
		}
	}
}
