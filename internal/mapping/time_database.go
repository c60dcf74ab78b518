package mapping

import (
	"fmt"
	"slices"
	"strings"

	"github.com/remit-io/remit/server/lazyregexp"
)

// This file decides whether a database leaves the meaning of a time open. It does unless every setting that remit can see is UTC and MDY.
// No setting says what the application stores, so none is ever used to read a time.

// These are the names of PostgreSQL's settings, in lowercase.
const zoneSetting, styleSetting = "timezone", "datestyle"

// DatabaseTimes are the settings TimeZone and DateStyle with which a database's sessions can start.
type DatabaseTimes struct {
	// Overrides are those of ALTER DATABASE and ALTER ROLE.
	Overrides []TimeOverride
	// Session has what the reading session has started with.
	Session []TimeSetting
	// Server has the server's own, which an override hides from a session. Only a superuser can read them.
	Server    []TimeSetting
	HasServer bool
	// LogZone is log_timezone, which initdb sets to the same zone, and nothing overrides.
	LogZone string
	// Writers are the other users who can write to a mapped table, except for superusers.
	Writers []string
}

// A TimeSetting is one value of TimeZone or DateStyle.
type TimeSetting struct {
	Name, Value string
	// Source is that in pg_settings.
	Source string
}

// WithoutClient is for a test's session, whose driver may have sent the zone of a developer's machine.
func (d DatabaseTimes) WithoutClient() DatabaseTimes {
	isOfClient := func(s TimeSetting) bool { return s.Source == "client" || s.Source == "session" }
	d.Session = slices.DeleteFunc(slices.Clone(d.Session), isOfClient)
	return d
}

// A TimeOverride applies to one role, or to all if Role is empty.
type TimeOverride struct {
	TimeSetting
	Role string
	// IsOwn means that it applies to the reading session.
	IsOwn bool
}

// DatabaseTimesSQL returns a query for DatabaseTimes as JSON, without Server. Any user can run it.
func (m *Mapping) DatabaseTimesSQL() string {
	tables := []string{"('', '')"}
	for _, t := range m.Tables {
		for _, written := range t.Reads() {
			schema, name := m.Qualify(written)
			tables = append(tables, "("+Literal(schema)+", "+Literal(name)+")")
		}
	}
	return `
		SELECT json_build_object(
			'Overrides', (
				SELECT json_agg(json_build_object('Name', name, 'Value', substr(entry, length(name) + 2), 'Role', rolname,
					'IsOwn', setrole = 0 OR rolname = session_user) ORDER BY setrole, setdatabase)
				FROM pg_db_role_setting
				CROSS JOIN unnest(setconfig) entry
				CROSS JOIN lower(split_part(entry, '=', 1) COLLATE "C") name
				JOIN pg_database d ON datname = current_database() AND setdatabase IN (0, d.oid)
				LEFT JOIN pg_roles r ON r.oid = setrole
				WHERE name IN ('timezone', 'datestyle') AND (setrole = 0 OR rolcanlogin AND has_database_privilege(r.oid, d.oid, 'CONNECT'))),
			'Session', (
				SELECT json_agg(json_build_object('Name', lower(name COLLATE "C"), 'Value', reset_val, 'Source', source))
				FROM pg_settings
				WHERE name IN ('TimeZone', 'DateStyle')),
			'LogZone', current_setting('log_timezone'),
			'Writers', ARRAY(
				SELECT DISTINCT rolname
				FROM pg_roles r, pg_class c
				JOIN pg_namespace s ON s.oid = c.relnamespace
				WHERE (s.nspname, c.relname) IN (` + strings.Join(tables, ", ") + `)
					AND rolcanlogin AND NOT rolsuper AND rolname <> session_user AND has_any_column_privilege(r.oid, c.oid, 'INSERT, UPDATE')
				ORDER BY rolname))`
}

var (
	explicitOrder = lazyregexp.New(`DMY|MDY|YMD|NONEURO|EURO|\bUS\b`)
	orderSynonyms = map[string]string{"EURO": "DMY", "NONEURO": "MDY", "US": "MDY"}
)

// meaning returns the zone or the order. It is empty for a DateStyle that sets only the output format.
func (s TimeSetting) meaning() string {
	if s.Name == zoneSetting {
		return s.Value
	}
	style := strings.ToUpper(s.Value)
	order := explicitOrder.FindString(style)
	switch {
	case orderSynonyms[order] != "":
		return orderSynonyms[order]
	case order == "" && strings.Contains(style, "GERMAN"):
		return "DMY"
	}
	return order
}

func (s TimeSetting) isDefault() bool {
	if s.Name == zoneSetting {
		return isUTC(s.Value)
	}
	return s.meaning() == "" || s.meaning() == defaultDateOrder
}

// An ambiguity says why a file must state a zone or an order.
type ambiguity struct {
	reason string
	// candidate is what the database has, if that is known.
	candidate string
}

// ambiguityOf returns nil if a setting has its default everywhere.
func (d DatabaseTimes) ambiguityOf(name string) *ambiguity {
	spelled := map[string]string{zoneSetting: "TimeZone", styleSetting: "DateStyle"}[name]
	var found *ambiguity
	consider := func(owner string, s TimeSetting) {
		if found == nil && s.Name == name && !s.isDefault() {
			found = &ambiguity{fmt.Sprintf("%s has %s %q", owner, spelled, s.Value), s.meaning()}
		}
	}
	isHidden := false
	unknown := slices.Clone(d.Writers)
	for _, o := range d.Overrides {
		if o.Name != name || o.meaning() == "" {
			continue
		}
		isHidden = isHidden || o.IsOwn
		unknown = slices.DeleteFunc(unknown, func(role string) bool { return o.Role == "" || o.Role == role })
		if o.Role == "" {
			consider("the database", o.TimeSetting)
		} else {
			consider(fmt.Sprintf("the database user %q", o.Role), o.TimeSetting)
		}
	}
	for _, s := range d.Session {
		if s.Source == "client" {
			consider("the connection (its URL, or PGTZ)", s)
		} else {
			consider("the server", s)
		}
	}
	if found != nil || !isHidden {
		return found
	}
	for _, s := range d.Server {
		consider("the server", s)
	}
	switch {
	case d.HasServer:
	case name == zoneSetting && !isUTC(d.LogZone):
		return &ambiguity{fmt.Sprintf("the server has log_timezone %q, while an override hides its TimeZone", d.LogZone), d.LogZone}
	case len(unknown) > 0:
		return &ambiguity{reason: fmt.Sprintf("this user's own %s hides the server's, which the database user %q gets", spelled, unknown[0])}
	}
	return found
}
