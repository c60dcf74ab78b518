package dbsync

import (
	"context"

	"github.com/jackc/pgx/v5/pgxpool"
)

// installedSchemaWarnings say if the URL selects other tables than the installed mapping reads. That must not stop a relay, which
// follows the installed tables whatever its URL says, and whose revocations are needed.
func (e *endpoints) installedSchemaWarnings(ctx context.Context, pool *pgxpool.Pool) []string {
	paths := e.parsedURL.SearchPaths()
	if len(paths) == 0 {
		return nil
	}
	tables := e.tables(pool)
	m, err := tables.Installed(ctx)
	if err != nil {
		return nil // the command reads it too, and reports that
	}
	if err := tables.CheckSearchPaths(ctx, m, paths); err != nil {
		return []string{"the installed mapping decides which tables are followed: " + err.Error()}
	}
	return nil
}
