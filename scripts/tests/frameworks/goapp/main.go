// Goapp has the Go applications for the scenarios. Its argument is http or grpc.
package main

import (
	"flag"
	"log"
	"net/http"
	"os"
	"time"

	"github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/scripts/tests/frameworks/goapp/types"
)

const (
	poolSize        = 3
	transactionTime = 20 * time.Millisecond
	pageQuery       = "SELECT workspace_id, id FROM pages WHERE workspace_id = $1 AND id = $2"
)

type page struct{ workspaceID, id int64 }

func (p page) GetWorkspaceID() int64 { return p.workspaceID }
func (p page) GetID() int64          { return p.id }

var pages = types.PageType[page]()

func subjectOf(user string) remit.Subject {
	if user == "" {
		return remit.Subject{}
	}
	return remit.Principal("user:" + user)
}

func unlessNoMapping(db remit.Database) remit.Database {
	if os.Getenv("NO_MAPPING") == "1" {
		return remit.NoMapping()
	}
	return db
}

func main() {
	flag.Parse()
	applications := map[string]func(*remit.Client) (http.Handler, error){"http": httpApplication, "grpc": grpcApplication}
	application := applications[flag.Arg(0)]
	if application == nil {
		log.Fatalf("invalid argument %q: expected http or grpc", flag.Arg(0))
	}
	client, err := remit.New(remit.Config{})
	if err != nil {
		log.Fatal(err)
	}
	handler, err := application(client)
	if err != nil {
		log.Fatal(err)
	}
	server := http.Server{Addr: "127.0.0.1:" + os.Getenv("PORT"), Handler: handler, ReadHeaderTimeout: time.Minute}
	log.Fatal(server.ListenAndServe())
}
