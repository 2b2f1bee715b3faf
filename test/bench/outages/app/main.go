package main

import (
	"context"
	"crypto/rand"
	"flag"
	"fmt"
	"log"
	"net/http"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// patience limits each call of the backend or the database.
const patience = 4 * time.Second

func main() {
	start := flag.Duration("start", 0, "how long it takes to open the port")
	flag.Parse()
	time.Sleep(*start)

	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()

	server := &http.Server{Addr: ":8080", Handler: routes()}
	go func() {
		log.Print(server.ListenAndServe())
		stop()
	}()

	<-ctx.Done()
	if err := server.Shutdown(context.Background()); err != nil {
		log.Print(err)
	}
}

func routes() http.Handler {
	mux, db := http.NewServeMux(), make(pool, idleConnections)
	handle := func(pattern string, answer func(*http.Request) ([]string, error)) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			lines, err := answer(r)
			if err != nil {
				http.Error(w, "app: "+err.Error(), http.StatusInternalServerError)
				return
			}
			fmt.Fprintln(w, strings.Join(lines, "\n"))
		})
	}

	handle("GET /ready", func(*http.Request) ([]string, error) { return nil, nil })
	instance := rand.Text()
	handle("/instance/{request}", func(*http.Request) ([]string, error) { return []string{instance}, nil })
	handle("GET /{$}", func(*http.Request) ([]string, error) { return nil, callBackend() })
	handle("GET /orders", func(*http.Request) ([]string, error) { return db.query("select id from orders") })
	handle("POST /orders/{id}", func(r *http.Request) ([]string, error) {
		id, err := strconv.ParseInt(r.PathValue("id"), 10, 64)
		if err != nil {
			return nil, err
		}
		return db.query(fmt.Sprintf("insert into orders values (%d)", id))
	})
	return mux
}

// callBackend looks the name up, and connects, for each call.
func callBackend() error {
	client := http.Client{Timeout: patience, Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Get("http://backend:8080/ready")
	if err != nil {
		return err
	}
	return resp.Body.Close()
}
