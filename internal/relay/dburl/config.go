package dburl

import (
	"errors"
	"fmt"
	"maps"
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
		return nil, fmt.Errorf("invalid database URL: %s: correct that parameter, or its PG variable", withoutSettings(err))
	}
	if config.ConnConfig.RuntimeParams["options"] == "" {
		delete(config.ConnConfig.RuntimeParams, "options")
	}
	u.limitVersions(&config.ConnConfig.Config)
	return config, nil
}

// withoutSettings words an error of pgx, which quotes all settings, and hides the password only as well as it can.
func withoutSettings(err error) string {
	original, isOne := errors.AsType[*pgconn.ParseConfigError](err)
	if !isOne {
		return "a parameter has an invalid value"
	}
	bare := *original
	bare.ConnString = ""
	return strings.TrimPrefix(bare.Error(), "cannot parse ``: ")
}
