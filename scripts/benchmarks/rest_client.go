package main

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// A restClient sends prepared checks over HTTP/1.1. It shares the machine with the server, and net/http's client would take more CPU
// than the server does.
type restClient struct {
	addr     string
	requests [][]byte
	conns    [restConnections]net.Conn // kept from round to round
}

func newRESTClient(addr, key string, bodies [][]byte) *restClient {
	c := &restClient{addr: addr}
	for _, body := range bodies {
		c.requests = append(c.requests, fmt.Appendf(nil, "POST /permissions-service/v1/permissions/check HTTP/1.1\r\nHost: %s\r\n"+
			"Authorization: Bearer %s\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s", addr, key, len(body), body))
	}
	return c
}

func (c *restClient) close() {
	for _, conn := range c.conns {
		if conn != nil {
			_ = conn.Close()
		}
	}
}

// drive makes so many checks. All must pass.
func (c *restClient) drive(ctx context.Context, calls int) error {
	var sent atomic.Int64
	return harness.Each(ctx, restConnections, restConnections, func(ctx context.Context, i int) (err error) {
		if c.conns[i] == nil {
			if c.conns[i], err = net.Dial("tcp", c.addr); err != nil {
				return err
			}
		}
		conn, buffer := c.conns[i], make([]byte, 4096)
		defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
		err = conn.SetDeadline(time.Now().Add(5 * time.Minute))
		// Every connection makes a call, or the server would close it as silent.
		for n := i; err == nil && n < calls; n = restConnections - 1 + int(sent.Add(1)) {
			err = passes(conn, c.requests[n%len(c.requests)], buffer)
		}
		return err
	})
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
