// Package dburl reads a database URL as libpq, Prisma, SQLAlchemy, Django, Rails and JDBC write it.
//
// A URL is a secret, and in a malformed one any part can belong to the password. So Parse rejects what could put a password into the
// host, the user or the database, which connection errors name, and its own errors have the names of parameters but not their values.
package dburl

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/server/lazyregexp"
)

// A URL says how to connect. It does not change after Parse.
type URL struct {
	// settings has the parameters that have an effect, by their lowercase names in libpq or, if that lacks them, in the framework.
	settings map[string]string
}

// A parameter is a part of a URL, or of a string of keywords, after decoding.
type parameter struct {
	name, value string
	// isInAddress means that it stands before the query.
	isInAddress bool
}

var (
	placeholder     = lazyregexp.New(`\$\{[A-Za-z_]\w*(:?-[^}]*)?\}`)
	startOfKeywords = lazyregexp.New(`^[\w.]+\s*=`)
)

// Parse also accepts libpq's keywords, as in "host=db dbname=app". It reads no file and no environment variable.
func Parse(text string) (*URL, error) {
	u, err := parse(cli.Unquoted(strings.TrimSpace(strings.TrimPrefix(text, "\ufeff"))))
	if err != nil {
		return nil, fmt.Errorf("invalid database URL: %w", err)
	}
	return u, nil
}

func parse(text string) (*URL, error) {
	if placeholder.MatchString(text) {
		return nil, errors.New("it has a variable, ${…}, which remit does not expand: write its value")
	}
	split := splitURL
	if startOfKeywords.MatchString(text) {
		split = splitKeywords
	}
	parameters, err := split(text)
	if err != nil {
		return nil, err
	}
	u := &URL{settings: map[string]string{}}
	if err := u.setAll(parameters); err != nil {
		return nil, err
	}
	if err := u.validateAddress(); err != nil {
		return nil, err
	}
	if err := u.resolveTLS(); err != nil {
		return nil, err
	}
	return u, nil
}

// String keeps the password out of a log that gets a URL by mistake.
func (u *URL) String() string { return "(database URL)" }

// Resolved returns a text for Parse that leads to the same database whatever PGHOST, PGPORT, PGUSER and PGDATABASE are. It has the
// password, if the URL has one.
func (u *URL) Resolved() (string, error) {
	config, err := u.PoolConfig()
	if err != nil {
		return "", err
	}
	conn := config.ConnConfig
	settings := map[string]string{"host": conn.Host, "port": fmt.Sprint(conn.Port), "user": conn.User, "dbname": cmp.Or(conn.Database, conn.User)}
	maps.Copy(settings, u.settings)
	return joinKeywords(settings), nil
}

// keywordEscaper also escapes a brace, so that a value cannot pass for a placeholder.
var keywordEscaper = strings.NewReplacer(`\`, `\\`, `'`, `\'`, `{`, `\{`)

func joinKeywords(settings map[string]string) string {
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		pairs = append(pairs, name+"='"+keywordEscaper.Replace(settings[name])+"'")
	}
	return strings.Join(pairs, " ")
}
