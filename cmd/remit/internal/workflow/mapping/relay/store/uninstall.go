package store

import (
	"context"
	"fmt"
	"strings"
	"text/template"

	"github.com/jackc/pgx/v5"
)

// Uninstall drops the mapping's triggers, functions and tables.
func (d *Database) Uninstall(ctx context.Context) error {
	const attempts, deadlock = 10, "40P01"
	var sql strings.Builder
	uninstall := template.Must(template.ParseFS(templates, "sql/uninstall.sql.tmpl"))
	if err := uninstall.Execute(&sql, pgx.Identifier{d.schema}.Sanitize()); err != nil {
		return err
	}
	var err error
	for range attempts {
		// The application's reads queue behind a statement that waits to drop a trigger.
		_, err = d.pool.Exec(ctx, begin+"; SET LOCAL lock_timeout = '300ms';"+sql.String()+"COMMIT")
		if code(err) != lockTimeout && code(err) != deadlock {
			return d.explain(err)
		}
	}
	return fmt.Errorf("database: %w: another transaction is using a mapped table, so try again when it has ended", err)
}
