package api

import (
	"crypto/tls"

	"google.golang.org/grpc"

	"github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/internal/cli"
)

// WithFailover returns an SDK client for all addresses, for a command that outlives a node. It needs an API key, because a sign-in expires.
func (c *Connection) WithFailover(options ...grpc.DialOption) (*remit.Client, error) {
	nodes, err := Addresses(c.Addr)
	if err != nil {
		return nil, err
	}
	if c.Key == "" {
		return nil, cli.Usagef("this command needs an API key: set REMIT_KEY or REMIT_KEY_FILE")
	}
	if c.Timeout <= 0 {
		return nil, cli.Usagef("--timeout %s: must be greater than 0", c.Timeout)
	}
	if err := c.MaySend("key", nodes...); err != nil {
		return nil, err
	}
	transport, err := c.transport()
	if err != nil {
		return nil, err
	}
	if c.allowsStale {
		options = append(options, grpc.WithChainUnaryInterceptor(interceptAllowingStale))
	}
	config := remit.Config{Addresses: nodes, Key: cli.Unquoted(c.Key), Project: c.Project, Insecure: true, Timeout: c.Timeout, DialOptions: options}
	if c.encrypted() {
		// The dial option takes precedence. TLS only keeps the SDK from reading REMIT_TLS_CA, which a flag may have overridden.
		config.TLS, config.DialOptions = &tls.Config{}, append(options, grpc.WithTransportCredentials(transport))
	}
	return remit.New(config)
}
