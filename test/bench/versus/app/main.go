// Command app is the application that the orchestrators start and roll. Its argument names its revision. Each answer has the
// revision, and the time at which the port opened, in nanoseconds since 1970. That time also tells the replicas apart.
// The program finishes its requests when it is asked to stop.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"net"
	"net/http"
	"os/signal"
	"syscall"
	"time"
)

func main() {
	start := flag.Duration("start", 0, "how long it takes to open the port")
	flag.Parse()
	time.Sleep(*start)

	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()

	answer := fmt.Sprintln(flag.Arg(0), time.Now().UnixNano())
	listener, err := net.Listen("tcp", ":8080")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Print("listening: ", answer)

	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, answer) })}
	go func() {
		log.Print(server.Serve(listener))
		stop()
	}()

	<-ctx.Done()
	if err := server.Shutdown(context.Background()); err != nil {
		log.Print(err)
	}
}
