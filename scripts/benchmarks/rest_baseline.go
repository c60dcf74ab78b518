package main

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"time"
)

// The kinds of HTTP echo.
const (
	bareEcho = "bare" // net/http's defaults
	fullEcho = "full" // with the timeouts and response headers of a node
)

type jsonCheck struct {
	Project     string   `json:"project_name"`
	Principal   string   `json:"principal_id"`
	Resources   []string `json:"resource_uris"`
	Permissions []string `json:"permissions"`
}

type jsonDecision struct {
	Passed  bool     `json:"passed"`
	Missing []string `json:"missing_permissions"`
	Token   string   `json:"token"`
}

// serveHTTPEcho decodes checks with encoding/json and lets them pass, until the context ends.
func serveHTTPEcho(ctx context.Context, kind string) error {
	headers := http.Header{"Content-Type": {"application/json"}}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := json.NewDecoder(r.Body).Decode(new(jsonCheck)); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		maps.Copy(w.Header(), headers)
		_ = json.NewEncoder(w).Encode(jsonDecision{true, []string{}, echoToken}) // the client notices
	})}
	if kind == fullEcho {
		server.ReadHeaderTimeout, server.ReadTimeout, server.WriteTimeout, server.IdleTimeout = 10*time.Second, time.Minute, 10*time.Second, 2*time.Hour
		maps.Copy(headers, http.Header{"Cache-Control": {"no-store"}, "Remit-Node": {echoToken[:36]}, "Remit-Revision": {"100000"}, "Remit-Token": {echoToken}})
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = server.Close() })
	fmt.Println(echoPrefix + listener.Addr().String())
	return server.Serve(listener)
}
