package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"
)

const (
	witnessDir = "/witness"
	dataDir    = "/data"
	rowsFile   = dataDir + "/rows"
	// closing is how long a program with data takes to stop, like a database.
	closing = 3 * time.Second
)

func main() {
	unready := flag.Bool("unready", false, "answer every request with an error")
	flag.Parse()

	run := func() error { return serve(os.Getenv("APP"), *unready) }
	if flag.NArg() > 0 {
		run = func() error { return reach(flag.Args()) }
	}
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

// reach checks that each name leads to the app of that name.
func reach(names []string) error {
	client := http.Client{Timeout: 10 * time.Second}
	for _, name := range names {
		answer, err := client.Get("http://" + name + ":8080/")
		if err != nil {
			return err
		}
		body, err := io.ReadAll(answer.Body)
		answer.Body.Close()
		if err != nil || string(body) != name {
			return fmt.Errorf("%s leads to %q: %v", name, body, err)
		}
	}
	return nil
}

// report tells the witness who runs here, and waits until it has taken note. The connection must stay open.
func report(app string) (net.Conn, error) {
	witness, err := net.Dial("unix", witnessDir+"/socket")
	if err != nil {
		return nil, err
	}

	host, _ := os.Hostname()
	fmt.Fprintln(witness, host, app, os.Getenv("VERSION"), os.Getenv("KEY"), os.Getenv("MOOD"))
	_, err = witness.Read(make([]byte, 1))
	return witness, err
}

func serve(app string, unready bool) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()

	if _, err := os.Stat(witnessDir); err == nil { // a fork gets no directory of the machine
		witness, err := report(app)
		if err != nil || app == "tick" {
			return err
		}
		defer witness.Close()
		go io.Copy(witness, witness) // the echo tells the witness that this process is not frozen
	}

	rows, err := openRows()
	if err != nil {
		return err
	}
	listener, err := net.Listen("tcp", ":8080")
	if err != nil {
		return err
	}

	go http.Serve(listener, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case unready:
			http.Error(w, "this revision is bad", http.StatusInternalServerError)
		case r.URL.Path == "/rows":
			http.ServeFile(w, r, rowsFile)
		case r.Method == http.MethodPost && add(rows, r.URL.Path[1:]) != nil:
			http.Error(w, "the row is not stored", http.StatusInternalServerError)
		default:
			fmt.Fprint(w, app)
		}
	}))

	<-ctx.Done()
	if rows != nil {
		time.Sleep(closing)
	}
	return nil
}

// openRows returns the file of rows, or nil in a container without a volume.
func openRows() (*os.File, error) {
	dir, err := os.Open(dataDir)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer dir.Close()

	rows, err := os.OpenFile(rowsFile, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	return rows, errors.Join(err, dir.Sync())
}

// add stores a row. The newline before it ends a row that a power cut has torn.
func add(rows *os.File, row string) error {
	if _, err := rows.WriteString("\n" + row + "\n"); err != nil {
		return err
	}
	return rows.Sync()
}
