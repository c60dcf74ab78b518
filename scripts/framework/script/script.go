// Package script has what the command lines of the scripts share.
package script

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
)

// Main runs a script with a context that signals cancel, and exits with status 1 if it fails.
func Main(name string, run func(ctx context.Context) error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	if err := run(ctx); err != nil {
		if ctx.Err() != nil {
			err = errors.New("interrupted")
		}
		fmt.Fprintf(os.Stderr, "%s: %v\n", name, err)
		os.Exit(1)
	}
}

// Names returns the names of the parts of a script, separated by commas.
func Names[T any](parts []T, name func(T) string) string {
	var names []string
	for _, part := range parts {
		names = append(names, name(part))
	}
	return strings.Join(slices.Compact(names), ",")
}

// Choose returns the parts that a list with commas names, in their own order. An empty list or "all" names all. Errors call a
// part a kind.
func Choose[T any](kind, list string, parts []T, name func(T) string) ([]T, error) {
	if list == "" || list == "all" {
		return parts, nil
	}
	wanted := strings.Split(list, ",")
	for _, one := range wanted {
		if !slices.ContainsFunc(parts, func(part T) bool { return name(part) == one }) {
			return nil, fmt.Errorf("there is no %s %q: use some of %s", kind, one, Names(parts, name))
		}
	}
	return slices.DeleteFunc(slices.Clone(parts), func(part T) bool { return !slices.Contains(wanted, name(part)) }), nil
}

// Counts lists counters by name, for a report.
func Counts[Name ~string](all map[Name]int) string {
	var each []string
	for _, name := range slices.Sorted(maps.Keys(all)) {
		each = append(each, fmt.Sprintf("%s %d", name, all[name]))
	}
	return strings.Join(each, ", ")
}
