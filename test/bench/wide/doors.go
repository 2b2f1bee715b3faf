package wide

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
)

// perform runs the line of a probe once, and returns the caller's part of its cost.
func (st *stage) perform(ctx context.Context, line string) (c cost, err error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()

	door, rest, _ := strings.Cut(line, " ")
	call := map[string]func(context.Context, string, []byte) error{"api": st.callAPI, "POST": st.post, "GET": st.readSocket}[door]
	if call == nil {
		return st.shell(ctx, line)
	}

	name, argument, _ := strings.Cut(rest, " ")
	request := []byte(argument)
	if file, ok := strings.CutPrefix(argument, "@"); ok {
		request, err = os.ReadFile(filepath.Join(st.dir, file))
		if err != nil {
			return c, err
		}
	}

	began, before := time.Now(), cpuTime(os.Getpid())
	err = call(ctx, name, request)
	return cost{wall: time.Since(began), caller: cpuTime(os.Getpid()) - before}, err
}

// reports lists the exit codes of commands that have done their job: a plan with changes or losses, and a status with problems.
var reports = []int{2, 3, 4}

// shell runs a command line, and discards its output. GNU time reports the memory, since the kernel would count ours for a child.
func (st *stage) shell(ctx context.Context, line string) (cost, error) {
	peakFile := filepath.Join(st.dir, "peak")
	var complaints bytes.Buffer
	cmd := st.command(ctx, "time", "--quiet", "--format=%M", "--output="+peakFile, "sh", "-c", line)
	cmd.Stdout, cmd.Stderr = io.Discard, &complaints
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }

	began := time.Now()
	err := cmd.Run()
	wall := time.Since(began)
	if err != nil && !slices.Contains(reports, cmd.ProcessState.ExitCode()) {
		return cost{}, fmt.Errorf("%w: %s", err, ending(complaints.Bytes()))
	}

	peak, err := os.ReadFile(peakFile)
	if err != nil {
		return cost{}, err
	}
	kibibytes, err := strconv.ParseUint(string(bytes.TrimSpace(peak)), 10, 64)
	return cost{wall: wall, caller: cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(), memory: kibibytes << 10}, err
}

// callAPI calls a method of the Go client with a request in JSON. It reads a stream to its end.
func (st *stage) callAPI(ctx context.Context, name string, request []byte) error {
	method := reflect.ValueOf(st.lab.Client(1)).MethodByName(name)
	message := reflect.New(method.Type().In(1).Elem())
	if err := protojson.Unmarshal(request, message.Interface().(proto.Message)); err != nil {
		return err
	}

	results := method.Call([]reflect.Value{reflect.ValueOf(ctx), message})
	if err, failed := reflect.TypeAssert[error](results[1]); failed {
		return err
	}
	stream, streams := reflect.TypeAssert[interface {
		Receive() bool
		Err() error
	}](results[0])
	if !streams {
		return nil
	}
	for stream.Receive() {
	}
	return stream.Err()
}

func (st *stage) token() string { return strings.TrimPrefix(st.link.Fragment, "token=") }

// post makes a call as the dashboard's page does.
func (st *stage) post(ctx context.Context, path string, request []byte) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+st.link.Host+path, bytes.NewReader(request))
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+st.token())
	answer, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer answer.Body.Close()

	if answer.StatusCode != http.StatusOK {
		reason, _ := io.ReadAll(answer.Body) // the status says enough without it
		return fmt.Errorf("%s: %s", answer.Status, ending(reason))
	}
	_, err = io.Copy(io.Discard, answer.Body)
	return err
}

// readSocket reads a stream as the dashboard's page does: to its end, or to the first overview that is complete.
func (st *stage) readSocket(ctx context.Context, path string, request []byte) error {
	options := &websocket.DialOptions{Subprotocols: []string{"starling", "token." + st.token()}}
	conn, _, err := websocket.Dial(ctx, "ws://"+st.link.Host+path, options)
	if err != nil {
		return err
	}
	defer conn.CloseNow()
	conn.SetReadLimit(-1)

	err = conn.Write(ctx, websocket.MessageText, request)
	for err == nil {
		var message []byte
		_, message, err = conn.Read(ctx)
		switch {
		case bytes.HasPrefix(message, []byte(`{"end":true,"error"`)):
			return errors.New(ending(message))
		case bytes.HasPrefix(message, []byte(`{"end":true`)), bytes.Contains(message, []byte(`"partial":false`)):
			return nil
		}
	}
	return err
}
