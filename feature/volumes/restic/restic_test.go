//go:build system

package restic

import (
	"bytes"
	"cmp"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/pem"
	"errors"
	mathrand "math/rand/v2"
	"net"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"
)

func s3(t *testing.T, secret map[string]string) string {
	backend := s3mem.New()
	must(t, backend.CreateBucket("shop"))
	server := httptest.NewServer(gofakes3.New(backend).Server())
	t.Cleanup(server.Close)
	secret["AWS_ACCESS_KEY_ID"], secret["AWS_SECRET_ACCESS_KEY"] = "id", "key"
	return "s3:" + server.URL + "/shop/default.db"
}

func sftp(t *testing.T, secret map[string]string) string {
	_, key, _ := ed25519.GenerateKey(nil)
	signer, _ := ssh.NewSignerFromKey(key)
	block, _ := ssh.MarshalPrivateKey(key, "")
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { l.Close() })
	cfg := &ssh.ServerConfig{PublicKeyCallback: func(_ ssh.ConnMetadata, k ssh.PublicKey) (*ssh.Permissions, error) {
		if !bytes.Equal(k.Marshal(), signer.PublicKey().Marshal()) {
			return nil, os.ErrPermission
		}
		return nil, nil
	}}
	cfg.AddHostKey(signer)
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			if client, channels, _, err := ssh.NewServerConn(conn, cfg); err == nil {
				session, requests, _ := (<-channels).Accept()
				cmd := exec.Command("/usr/lib/openssh/sftp-server")
				cmd.Stdin, cmd.Stdout = session, session
				_ = cmp.Or((<-requests).Reply(true, nil), cmd.Run())
				_, _ = session.SendRequest("exit-status", false, make([]byte, 4))
				_, _ = session.Close(), client.Wait()
			}
			conn.Close()
		}
	}()
	secret["ssh-key"], secret["known-hosts"] = string(pem.EncodeToMemory(block)), knownhosts.Line([]string{l.Addr().String()}, signer.PublicKey())
	return "sftp://backup@" + l.Addr().String() + "/" + t.TempDir() + "/default.db"
}

func TestRemoteTargets(t *testing.T) {
	for name, serve := range map[string]func(*testing.T, map[string]string) string{"s3": s3, "sftp": sftp} {
		t.Run(name, func(t *testing.T) {
			ctx, from, into := t.Context(), t.TempDir()+"/data", t.TempDir()
			r := Repository{Secret: map[string]string{Password: "open sesame"}, Cache: t.TempDir()}
			r.Name = serve(t, r.Secret)
			must(t, os.Mkdir(from, 0o700), os.WriteFile(from+"/rows", []byte("kept"), 0o600), r.Open(ctx, true))
			id, err := r.Backup(ctx, from, "m1", "id", false)
			must(t, err, r.Restore(ctx, id, into))
			if got, err := os.ReadFile(into + "/data/rows"); string(got) != "kept" {
				t.Errorf("restored %q, %v", got, err)
			}
			r.Secret[Password] = "another"
			if err := r.Open(ctx, true); !errors.Is(err, ErrWrongPassword) {
				t.Errorf("with another password: %v", err)
			}
			old, err := r.Unlock(ctx, false, slices.Values([]string{"open sesame"}))
			must(t, err)
			_, err = old.Rekey(ctx, nil)
			must(t, err, r.Open(ctx, false))
		})
	}
}

// A backup costs the chunks that have changed, and a check finds damage. STARLING_BULK sets the size in MiB.
func TestChangedPagesAndDamage(t *testing.T) {
	size, _ := strconv.Atoi(cmp.Or(os.Getenv("STARLING_BULK"), "64"))
	ctx, from, content := t.Context(), t.TempDir(), make([]byte, size<<20)
	r := Repository{Name: t.TempDir() + "/r", Secret: map[string]string{Password: "open sesame"}, Cache: t.TempDir()}
	must(t, r.Open(ctx, true))
	var packs []string
	save := func() (stored int64) {
		must(t, os.WriteFile(from+"/table", content, 0o600))
		_, err := r.Backup(ctx, from, "m1", "id", false)
		packs, _ = filepath.Glob(r.Name + "/data/*/*")
		for _, pack := range packs {
			info, _ := os.Stat(pack)
			stored += info.Size()
		}
		must(t, err)
		return stored
	}
	rand.Read(content)
	first := save()
	for range size / 32 {
		rand.Read(content[mathrand.IntN(size<<7)<<13:][:8<<10])
	}
	added := save() - first
	if t.Logf("%d changed pages in %d MiB cost %d MiB", size/32, size, added>>20); added < 8<<10 || added > first/2 {
		t.Fail()
	}
	pack, err := os.ReadFile(packs[0])
	pack[0]++
	if must(t, err, os.Remove(packs[0]), os.WriteFile(packs[0], pack, 0o600)); r.Check(ctx, 100) == nil {
		t.Error("the check missed the damage")
	}
}
