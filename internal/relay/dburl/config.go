package dburl

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// PoolConfig returns a new one each time. It reads the certificate files, and takes what the URL lacks from libpq's variables and files.
// It has no search path: PgBouncer rejects that, and a mapping names its schemas.
func (u *URL) PoolConfig() (*pgxpool.Config, error) {
	settings := maps.Clone(u.settings)
	if err := translatePrismaCA(settings); err != nil {
		return nil, fmt.Errorf("invalid database URL: %w", err)
	}
	for _, name := range slices.Concat(tlsParameters, pathParameters) {
		delete(settings, name)
	}
	if options, hasAny := settings["options"]; hasAny {
		settings["options"], _ = cutSearchPath(options)
	}
	config, err := pgxpool.ParseConfig(joinKeywords(settings))
	if err != nil {
		return nil, fmt.Errorf("invalid database URL: %s", explain(err, settings))
	}
	if config.ConnConfig.RuntimeParams["options"] == "" {
		delete(config.ConnConfig.RuntimeParams, "options")
	}
	u.limitVersions(&config.ConnConfig.Config)
	return config, nil
}

// explain words an error of pgx, which quotes all settings, and hides the password only as well as it can.
func explain(err error, settings map[string]string) string {
	if unreadable, isOne := errors.AsType[*fs.PathError](err); isOne {
		for _, name := range []string{"sslrootcert", "sslcert", "sslkey"} {
			if filepath.Base(settings[name]) == filepath.Base(unreadable.Path) {
				return fmt.Sprintf("cannot read the file in %s: %v", name, unreadable)
			}
		}
	}
	original, isOne := errors.AsType[*pgconn.ParseConfigError](err)
	if !isOne {
		return "a parameter has an invalid value"
	}
	bare := *original
	bare.ConnString = ""
	return strings.TrimPrefix(bare.Error(), "cannot parse ``: ") + ": correct that parameter, or its PG variable"
}
