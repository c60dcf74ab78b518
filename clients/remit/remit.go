// Package remit is the Go SDK for the remit authorization service.
//
//	client, err := remit.New(remit.Config{}) // from REMIT_ADDR and REMIT_KEY
//	…
//	allowed, err := client.Check(ctx, remit.Principal("anna"), "document.read", "/documents/7")
//
// A client fails over to another node if one hangs or fails, retries writes idempotently, and reads its own
// writes on any node. Packages remithttp and remitgrpc provide middleware, and remittest provides an in-memory
// fake and a real node for tests.
package remit

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
	"unicode"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"

	"github.com/remit-io/remit/clients/remit/internal/fixture"
	"github.com/remit-io/remit/clients/remit/internal/token"
	"github.com/remit-io/remit/clients/remit/remittls"
)

// Config configures a client. Unset fields are read from the same environment variables that the CLI uses.
type Config struct {
	// Addresses lists the gRPC addresses of the nodes, as host:port. A host name expands to all of its IP
	// addresses. The default is the comma-separated list in REMIT_ADDR, or else 127.0.0.1:7601.
	Addresses []string
	// Key is the API key. The default is REMIT_KEY.
	Key string
	// Project is the project name, which is optional with a project key. The default is REMIT_PROJECT.
	Project string
	// TLS configures encryption. If it is nil, REMIT_TLS_CA names the CA file for the nodes' certificates,
	// which is read again for each new connection, and REMIT_TLS=true uses the system's CAs.
	TLS *tls.Config
	// Insecure allows sending the key to remote hosts without TLS. REMIT_INSECURE=true has the same effect.
	Insecure bool
	// Timeout limits the duration of a call, including retries, unless its context ends sooner. The default
	// is 10 seconds.
	Timeout time.Duration
	// FailFastAfter makes checks and list filters fail at once after all nodes have been unavailable for this long,
	// until one responds to a probe. By default, only those of an [Authorization] do, after 5 seconds.
	FailFastAfter time.Duration

	// CacheMaxAge enables the decision cache and bounds the staleness of cached decisions. It must be at
	// least 100 ms. Changes invalidate the cache.
	CacheMaxAge time.Duration
	// CacheMaxEntries is the maximum number of cached decisions. The default is 10,000.
	CacheMaxEntries int

	// LocalReplica keeps a copy of the project in this process, and evaluates Check, CheckMany and Filter on
	// it, with the same staleness bound and revision tokens as a node. When it cannot, they go to a node. The
	// API key needs the admin role viewer. It replaces the decision cache.
	LocalReplica bool

	// Shadow makes a check with [Expected] return that decision. It then takes at most half a second, and
	// logs an error instead of returning it.
	Shadow bool

	// DialOptions are added to the options of each connection, for example for tracing.
	DialOptions []grpc.DialOption
	// Conn, if set, is used for all calls instead of connecting to Addresses. No environment variables are
	// read, and the caller is responsible for closing it.
	Conn grpc.ClientConnInterface
}

// A Client calls remit. It is safe for concurrent use, so create one and share it across your application.
type Client struct {
	project string
	timeout time.Duration
	headers metadata.MD
	nodes   *nodes
	newest  atomic.Pointer[token.Token] // of own writes, and of fully consistent answers
	cache   *cache                      // nil if there is none
	replica any                         // likewise; see replicaOf
	shadow  *shadow                     // likewise
	fixture fixture.Follower            // likewise

	outage     outage
	failsFast  bool // also outside an authorization
	agreements agreements

	stalenessWarnings, mappingReports logLimit

	life  context.Context
	close context.CancelFunc
}

// New returns a client. It connects on the first call, so remit does not have to be running yet.
func New(config Config) (*Client, error) {
	var encryption credentials.TransportCredentials
	if config.Conn == nil {
		err := config.complete()
		if err == nil {
			encryption, err = config.encryption()
		}
		if err != nil {
			return nil, fmt.Errorf("remit: %w", err)
		}
	}
	if config.Timeout < 0 || config.CacheMaxEntries < 0 || config.CacheMaxAge != 0 && config.CacheMaxAge < minCacheAge {
		return nil, fmt.Errorf("remit: invalid Timeout (%v), CacheMaxEntries (%d) or CacheMaxAge (%v): "+
			"none may be negative, and CacheMaxAge must be 0 or at least %v",
			config.Timeout, config.CacheMaxEntries, config.CacheMaxAge, minCacheAge)
	}
	if config.FailFastAfter < 0 {
		return nil, fmt.Errorf("remit: invalid FailFastAfter %v: expected a positive duration, or 0", config.FailFastAfter)
	}
	nodes, err := newNodes(config, encryption)
	if err != nil {
		return nil, fmt.Errorf("remit: %w", err)
	}
	c := &Client{
		project: config.Project, timeout: cmp.Or(config.Timeout, 10*time.Second), nodes: nodes,
		// With a token alone, a node that is cut off would answer for ever.
		headers: metadata.Pairs("authorization", "Bearer "+config.Key, "remit-bounded-staleness", "true"),
	}
	c.outage.threshold = cmp.Or(config.FailFastAfter, defaultFailFastAfter)
	c.outage.down = map[string]bool{}
	c.failsFast = config.FailFastAfter > 0
	c.life, c.close = context.WithCancel(context.Background())
	if c.fixture, _ = config.Conn.(fixture.Follower); config.Shadow {
		c.shadow = new(shadow)
	}
	if config.LocalReplica {
		c.replica = startReplica(c)
	} else if config.CacheMaxAge > 0 {
		c.cache = &cache{client: c, maxAge: config.CacheMaxAge, maxEntries: cmp.Or(config.CacheMaxEntries, 10_000)}
	}
	return c, nil
}

// Close closes the connections. Subsequent calls fail. A local replica first reports which grants it has
// used, and Close returns an error if that fails. Call it before the process ends, or the last comparisons of
// shadow mode may not be counted.
func (c *Client) Close() error {
	c.sendAgreements()
	err := replicaOf(c).close()
	c.close()
	c.nodes.close()
	return asError(err)
}

// complete adds what the environment says.
func (c *Config) complete() error {
	if len(c.Addresses) == 0 {
		c.Addresses = strings.Split(cmp.Or(os.Getenv("REMIT_ADDR"), "127.0.0.1:7601"), ",")
	}
	c.Project = cmp.Or(c.Project, os.Getenv("REMIT_PROJECT"))
	c.Key = strings.TrimSpace(cmp.Or(c.Key, os.Getenv("REMIT_KEY"))) // it may come from a file that ends with a line break
	if c.Key == "" {
		return errors.New("missing API key: set REMIT_KEY or Config.Key")
	}
	if !isPrintable(c.Key) {
		return errors.New("the API key contains invalid characters: copy it again")
	}
	insecure, wrong := isSet("REMIT_INSECURE")
	c.Insecure = c.Insecure || insecure
	return wrong
}

// encryption returns nil without TLS.
func (c *Config) encryption() (credentials.TransportCredentials, error) {
	encrypted, err := isSet("REMIT_TLS")
	file := os.Getenv("REMIT_TLS_CA")
	switch {
	case err != nil || c.TLS == nil && file == "" && !encrypted:
		return nil, err
	case c.TLS != nil || file == "":
		return credentials.NewTLS(cmp.Or(c.TLS, &tls.Config{})), nil
	}
	encryption, err := remittls.Credentials(file, os.ReadFile)
	if errors.Is(err, remittls.ErrNoCertificate) {
		return nil, fmt.Errorf("REMIT_TLS_CA: %s contains no PEM certificate: use the cluster's ca.pem", file)
	} else if err != nil {
		return nil, fmt.Errorf("REMIT_TLS_CA: %w", err)
	}
	return encryption, nil
}

// isPrintable reports whether a header can carry a text.
func isPrintable(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r >= unicode.MaxASCII })
}

func isSet(variable string) (bool, error) {
	set, err := strconv.ParseBool(cmp.Or(os.Getenv(variable), "false"))
	if err != nil {
		return false, fmt.Errorf("invalid %s %q: expected true or false", variable, os.Getenv(variable))
	}
	return set, nil
}
