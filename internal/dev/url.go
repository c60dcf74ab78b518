package dev

import (
	"bytes"
	"context"
	"io"
	"os"
	"path/filepath"
	"regexp"

	"github.com/remit-io/remit/cluster/fileutil"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/relay/dburl"
	"github.com/remit-io/remit/internal/relay/store"
)

const urlVariable = "DATABASE_URL"

// applicationName tells this process's sessions from a migration's.
const applicationName = "remit dev"

// findURL returns the application's own URL, and where that is from. Unless a flag or the environment has it, it is in the files in which
// frameworks look for it.
func findURL(ctx context.Context, flag, dir string) (found, source string) {
	if flag != "" {
		return flag, "--database"
	}
	if found := cli.Getenv(ctx, urlVariable); found != "" {
		return found, urlVariable + " in the environment"
	}
	for _, name := range []string{".env.local", ".env"} {
		path := filepath.Join(dir, name)
		content, _ := os.ReadFile(path)                                     // the caller says that no URL was found
		text, _ := io.ReadAll(fileutil.NewReader(bytes.NewReader(content))) // PowerShell writes UTF-16
		if found := urlInEnvFile(string(text)); found != "" {
			return found, urlVariable + " in " + cli.Name(path)
		}
	}
	return "", ""
}

var assignment = regexp.MustCompile(`(?m)^\x{feff}?[ \t]*(?:export[ \t]+)?` + urlVariable + `[ \t]*=[ \t]*("[^"\n]*"|'[^'\n]*'|\S*)`)

func urlInEnvFile(text string) (found string) {
	for _, match := range assignment.FindAllStringSubmatch(text, -1) {
		found = cli.Unquoted(match[1])
	}
	return found
}

// newWatcher rejects a URL that is missing, is invalid, or contradicts the mapping. It does not connect yet.
func (s *session) newWatcher(ctx context.Context) (*watcher, error) {
	text, source := findURL(ctx, s.options.DatabaseURL, s.options.Dir)
	if text == "" {
		return nil, rejection{&cli.Failure{
			Message: cli.Name(s.current.Mapping) + " needs a PostgreSQL URL",
			Hint:    "set " + urlVariable + " in the environment or in .env; remit dev ignores REMIT_DATABASE, which may name production",
		}}
	}
	url, err := dburl.Parse(text)
	if err != nil {
		return nil, invalidURL(err, source)
	}
	resolved, err := url.Resolved()
	if err != nil {
		return nil, invalidURL(err, source)
	}
	m, err := s.current.ParseMapping()
	if err != nil {
		return nil, err
	}
	if err := store.CheckDeclaredSchemas(m, url.SearchPaths()); err != nil {
		return nil, rejection{&cli.Failure{Message: cli.Printable(err.Error()), Hint: "the URL is from " + source}}
	}
	return &watcher{url: url, resolvedURL: resolved, urlSource: source, state: s.state, own: s.own, consent: &s.options.Consent}, nil
}

func invalidURL(err error, source string) error {
	return rejection{&cli.Failure{Message: err.Error(), Hint: "correct " + source + ", and start remit dev again"}}
}
