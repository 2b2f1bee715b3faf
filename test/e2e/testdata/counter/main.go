// Counter answers each HTTP request with the number of requests so far, which it keeps in the Redis at $REDIS. Like most
// programs, it keeps its connection to the database open. It tries nothing twice.
package main

import (
	"bufio"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"sync"
)

func main() {
	var mu sync.Mutex
	connect := sync.OnceValues(func() (net.Conn, error) { return net.Dial("tcp", os.Getenv("REDIS")) })
	http.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		redis, err := connect()
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}

		fmt.Fprint(redis, "incr visits\r\n")
		answer, _ := bufio.NewReader(redis).ReadString('\n')
		fmt.Fprint(w, "visit ", answer)
	})

	log.Print("counter has started")
	log.Fatal(http.ListenAndServe(":8080", nil))
}
