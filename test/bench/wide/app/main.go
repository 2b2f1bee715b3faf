// App is the program in the containers of the wide benchmark. `app FROM TO` copies a file, where - is the standard input or output.
// Without arguments, it serves the directory /data on port 8080.
package main

import (
	"io"
	"log"
	"net/http"
	"os"
)

func main() {
	if len(os.Args) != 3 {
		log.Fatal(http.ListenAndServe(":8080", http.FileServer(http.Dir("/data"))))
	}

	from, to := open(os.Args[1], os.O_RDONLY, os.Stdin), open(os.Args[2], os.O_WRONLY, os.Stdout)
	if _, err := io.Copy(to, from); err != nil {
		log.Fatal(err)
	}
}

func open(name string, mode int, standard *os.File) *os.File {
	if name == "-" {
		return standard
	}

	f, err := os.OpenFile(name, mode, 0)
	if err != nil {
		log.Fatal(err)
	}
	return f
}
