// Command named answers each request at port 80 with its host name.
package main

import (
	"fmt"
	"log"
	"net/http"
	"os"
)

func main() {
	answer := func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, os.Getenv("HOSTNAME")) }
	log.Fatal(http.ListenAndServe(":80", http.HandlerFunc(answer)))
}
