// Files serves the directory /data at port 8080.
package main

import (
	"log"
	"net/http"
)

func main() { log.Fatal(http.ListenAndServe(":8080", http.FileServer(http.Dir("/data")))) }
