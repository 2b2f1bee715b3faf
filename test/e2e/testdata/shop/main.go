// Shop stands in for the programs of examples/shop.yaml: the shop, its report and the agent.
package main

import (
	"flag"
	"log"
	"net/http"
	"net/url"
	"os"
	"os/exec"
)

func main() {
	root := flag.String("path.rootfs", "", "serve this `directory`")
	switch flag.Parse(); {
	case flag.Arg(0) == "report":
		answer, err := http.Get("http://app:8080/sales")
		if err != nil {
			log.Fatal(err)
		}
		answer.Write(os.Stdout)
	case *root != "":
		log.Fatal(http.ListenAndServe(":9100", http.FileServer(http.Dir(*root))))
	default:
		http.Handle("/health", query("select 1"))
		http.Handle("/buy", query("create table if not exists sales (); insert into sales default values"))
		http.Handle("/sales", query("select count(*) || ' sold' from sales"))
		log.Fatal(http.ListenAndServe(":8080", nil))
	}
}

func query(sql string) http.HandlerFunc {
	db, err := url.Parse(os.Getenv("DATABASE_URL"))
	if err != nil {
		log.Fatal(err)
	}
	password, _ := db.User.Password()
	return func(w http.ResponseWriter, _ *http.Request) {
		psql := exec.Command("psql", "-h", db.Host, "-U", db.User.Username(), "-d", db.Path[1:], "-Atc", sql)
		psql.Env = append(os.Environ(), "PGPASSWORD="+password)
		out, err := psql.CombinedOutput()
		if err != nil {
			log.Printf("%v: %s", err, out)
			w.WriteHeader(http.StatusInternalServerError)
		}
		w.Write(out)
	}
}
