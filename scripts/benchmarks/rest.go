package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"time"

	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
)

const (
	restConnections = 64 // each makes one call at a time
	// restWarmUp is in rounds. A server pays for page faults until it has used all of its room for garbage once.
	restWarmUp = 5
)

// measureREST compares REST checks with an empty net/http server that decodes and encodes the same JSON.
func measureREST(ctx context.Context, s settings) error {
	var rows []*row
	var checks []*permissionsv1.CheckPermissionRequest
	for _, binary := range s.binaries() {
		c, loaded, err := s.startLoaded(ctx, binary, "GOGC=")
		if err != nil {
			return err
		}
		defer c.stop()
		rows, checks = append(rows, s.throughputRow(binary, c, restLoad(c.leader, loaded))), loaded
	}
	c, err := s.startEcho(ctx, "rest", "GOGC=")
	if err != nil {
		return err
	}
	defer c.stop()
	empty := s.throughputRow("an empty net/http server", c, restLoad(c.leader, checks))
	rows[0].baseline = empty
	fmt.Printf("%d grants, and %d connections.\n\n", s.grants, restConnections)
	return compare(ctx, restWarmUp, s.rounds, append(comparedWithFirst(rows), empty))
}

// restLoad sends checks over HTTP/1.1. All must pass.
func restLoad(n *harness.Node, checks []*permissionsv1.CheckPermissionRequest) rawLoad {
	var requests [][]byte
	for _, check := range checks {
		body, _ := json.Marshal(jsonCheck{check.ProjectName, check.PrincipalId, check.ResourceUris, check.Permissions}) // strings cannot fail
		requests = append(requests, fmt.Appendf(nil, "POST /permissions-service/v1/permissions/check HTTP/1.1\r\nHost: %s\r\n"+
			"Authorization: Bearer %s\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s", n.HTTP, n.Key, len(body), body))
	}
	return rawLoad{n.HTTP, restConnections, 1, func(conn net.Conn, first int, until time.Time) (calls int, err error) {
		for buffer := make([]byte, 4096); err == nil && (calls == 0 || time.Now().Before(until)); calls++ {
			err = passes(conn, requests[(first+calls*restConnections)%len(requests)], buffer)
		}
		return calls, err
	}}
}

// passes sends one check, and reads the response up to the end of its line of JSON.
func passes(conn net.Conn, request, buffer []byte) error {
	if _, err := conn.Write(request); err != nil {
		return err
	}
	read := 0
	for read < len(buffer) && !bytes.HasSuffix(buffer[:read], []byte("}\n")) {
		n, err := conn.Read(buffer[read:])
		if read += n; err != nil {
			return fmt.Errorf("after %q: %w", buffer[:read], err)
		}
	}
	if !bytes.Contains(buffer[:read], []byte(`{"passed":true,`)) {
		return fmt.Errorf("a check did not pass: %q", buffer[:read])
	}
	return nil
}
