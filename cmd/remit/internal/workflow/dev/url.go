package dev

import (
	"cmp"
	"context"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/remit-io/remit/cmd/remit/internal/cli"
)

const urlVariable = "DATABASE_URL"

// applicationName tells this process's sessions from a migration's.
const applicationName = "remit dev"

// findURL returns the application's own URL: from the environment, or else from the files in which frameworks look for it.
func findURL(ctx context.Context, dir string) string {
	found := cli.Getenv(ctx, urlVariable)
	for _, name := range []string{".env.local", ".env"} {
		text, _ := os.ReadFile(filepath.Join(dir, name)) // the caller says that no URL was found
		found = cmp.Or(found, urlInEnvFile(string(text)))
	}
	return found
}

var assignment = regexp.MustCompile(`(?m)^\x{feff}?[ \t]*(?:export[ \t]+)?` + urlVariable + `[ \t]*=[ \t]*("[^"\n]*"|'[^'\n]*'|\S*)`)

func urlInEnvFile(text string) (found string) {
	for _, match := range assignment.FindAllStringSubmatch(text, -1) {
		found = cli.Unquoted(match[1])
	}
	return found
}

// prismaParameters are no settings of PostgreSQL, which would reject them.
var prismaParameters = []string{"schema", "connection_limit", "pool_timeout", "socket_timeout", "pgbouncer", "statement_cache_size", "sslaccept"}

var driverInScheme = regexp.MustCompile(`^(postgres(?:ql)?)\+\w+://`)

// plainURL removes what Prisma and SQLAlchemy add, and names the sessions.
func plainURL(text string) string {
	text = driverInScheme.ReplaceAllString(text, "$1://")
	if !strings.Contains(text, "://") {
		return text + " application_name='" + applicationName + "'"
	}
	address, query, _ := strings.Cut(text, "?")
	values, err := url.ParseQuery(query)
	if err != nil {
		return text
	}
	for _, name := range prismaParameters {
		values.Del(name)
	}
	values.Set("application_name", applicationName)
	return address + "?" + strings.ReplaceAll(values.Encode(), "+", "%20")
}
