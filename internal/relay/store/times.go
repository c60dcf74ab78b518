package store

import (
	"context"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/remit-io/remit/internal/mapping"
)

// serverTimesSQL reads the server's settings from its files and its command line. That needs a superuser.
const serverTimesSQL = `
	SELECT coalesce(json_agg(json_build_object('Name', name, 'Value', value)), '[]')
	FROM (
		SELECT DISTINCT ON (name) name, value
		FROM (
			SELECT lower(name COLLATE "C"), setting, seqno FROM pg_file_settings
			UNION ALL
			SELECT lower(found[1] COLLATE "C"), found[2], NULL
			FROM regexp_matches(pg_read_file('postmaster.opts', 0, 65536, true), '"(?:-c|--)?(timezone|datestyle)=([^"]*)"', 'gi') found
		) given (name, value, position)
		WHERE name IN ('timezone', 'datestyle')
		ORDER BY name, position DESC NULLS FIRST) effective`

// readTimes returns the zones and date orders with which the database's sessions can start.
func (d *Database) readTimes(ctx context.Context, m *mapping.Mapping) (times mapping.DatabaseTimes, _ error) {
	if err := d.query(ctx, into(&times), m.DatabaseTimesSQL()); err != nil {
		return times, err
	}
	if slices.ContainsFunc(times.Session, func(s mapping.TimeSetting) bool { return s.Source == "client" }) {
		plain, err := d.readTimesWithoutOptions(ctx, m)
		if err != nil {
			return times, d.explain(err)
		}
		times.Session = append(plain.Session, times.Session...)
	}
	if !slices.ContainsFunc(times.Overrides, func(o mapping.TimeOverride) bool { return o.IsOwn }) {
		return times, nil
	}
	const isSuperuser = `SELECT current_setting('is_superuser')::boolean`
	if err := d.query(ctx, into(&times.HasServer), isSuperuser); err != nil || !times.HasServer {
		return times, err
	}
	err := d.query(ctx, into(&times.Server), serverTimesSQL)
	return times, err
}

var timeOption = regexp.MustCompile(`(?i)(^|\s)(-c\s*|--)(timezone|datestyle)=(\\.|\S)*`)

// readTimesWithoutOptions connects again, because a setting in the URL or the environment hides the server's.
func (d *Database) readTimesWithoutOptions(ctx context.Context, m *mapping.Mapping) (times mapping.DatabaseTimes, _ error) {
	ctx, cancel := context.WithTimeout(ctx, QueryTimeout)
	defer cancel()
	config := d.pool.Config().ConnConfig // a copy
	maps.DeleteFunc(config.RuntimeParams, func(name, _ string) bool {
		return strings.EqualFold(name, "timezone") || strings.EqualFold(name, "datestyle")
	})
	if options, hasAny := config.RuntimeParams["options"]; hasAny {
		config.RuntimeParams["options"] = timeOption.ReplaceAllString(options, "")
	}
	conn, err := pgx.ConnectConfig(ctx, config)
	if err != nil {
		return times, err
	}
	defer conn.Close(ctx)
	err = conn.QueryRow(ctx, m.DatabaseTimesSQL()).Scan(&times)
	return times, err
}
