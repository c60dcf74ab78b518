package store

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/remit-io/remit/internal/relay/dburl"
)

const (
	// minConnections leaves three for the relay while two scrapes read its status.
	minConnections = 5
	// maxConnectionAge makes connections follow an address that has moved to another server.
	maxConnectionAge = 30 * time.Second
)

// PoolOptions say which connections a pool accepts.
type PoolOptions struct {
	// Writable rejects connections to a standby.
	Writable bool
	// Admit is optional. It can reject each new connection.
	Admit func(context.Context, *pgx.Conn) error
	// ApplicationName is optional. It overrides the URL's.
	ApplicationName string
}

// OpenPool does not connect yet. Its error never contains the password.
func OpenPool(ctx context.Context, url *dburl.URL, options PoolOptions) (*pgxpool.Pool, error) {
	config, err := url.PoolConfig()
	if err != nil {
		return nil, err
	}
	config.MaxConns = max(config.MaxConns, minConnections)
	config.MaxConnLifetime = min(config.MaxConnLifetime, maxConnectionAge)
	config.AfterConnect = options.Admit
	conn := config.ConnConfig
	delete(conn.RuntimeParams, "search_path") // of a service file
	if conn.ConnectTimeout == 0 {
		conn.ConnectTimeout = 10 * time.Second
	}
	if options.Writable && conn.ValidateConnect == nil {
		conn.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsReadWrite
	}
	// A statement is parsed within its transaction, and no plan made for an empty table is reused for a backlog.
	conn.DefaultQueryExecMode = pgx.QueryExecModeExec
	conn.RuntimeParams["client_encoding"] = "UTF8"
	conn.RuntimeParams["application_name"] = cmp.Or(options.ApplicationName, conn.RuntimeParams["application_name"], "remit sync")
	return pgxpool.NewWithConfig(ctx, config)
}

// ValidateSchema fails unless a text is empty, or can be the name of the schema that has the tables.
func ValidateSchema(name string) error {
	const maxIdentifier = 63
	if len(name) > maxIdentifier || strings.ContainsAny(name, "$\\\x00") {
		return fmt.Errorf("invalid schema name %q: expected up to %d bytes, without $ or backslashes", name, maxIdentifier)
	}
	return nil
}
