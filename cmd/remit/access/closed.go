package access

import (
	"slices"
	"strings"

	"github.com/remit-io/remit/cmd/remit/api"
	"github.com/remit-io/remit/cmd/remit/cli"
	"github.com/remit-io/remit/index"
)

// shownClosed is how many closed resources a row names.
const shownClosed = 3

// leftOut returns the closed resources in which an element of a list does not count, up to one more than a row names. It leaves out those
// below others of them. The closed resources must be sorted.
func leftOut(uri string, closed []string) (all []string) {
	prefix, _, _ := strings.Cut(strings.TrimSuffix(uri, "/")+"/", "/"+index.Wildcard+"/") // only those below it can matter
	prefix = strings.TrimSuffix(prefix, "/") + "/"
	first, _ := slices.BinarySearch(closed, prefix)
	for _, c := range closed[first:] {
		if !strings.HasPrefix(c, prefix) {
			break
		}
		reaches := index.Covers(uri, c) || index.ReachesBelow(uri, c)
		isBelow := func(above string) bool { return index.Covers(above, c) }
		if reaches && !index.Covers(c, uri) && !slices.ContainsFunc(all, isBelow) {
			if all = append(all, c); len(all) > shownClosed {
				break
			}
		}
	}
	return all
}

// withExceptions adds a column to a list if some of its rows, which are about these resources, do not count in closed ones.
func withExceptions(c *api.Connection, l *api.List, uris, closed []string) {
	column, isNeeded := make([]string, len(uris)), false
	for i, uri := range uris {
		var names []string
		for _, out := range leftOut(uri, closed) {
			names = append(names, c.Shown(out))
		}
		isNeeded = isNeeded || len(names) > 0
		if column[i] = cli.CellList(names[:min(len(names), shownClosed)]); len(names) > shownClosed {
			column[i] += ", …"
		} else if len(names) == 0 {
			column[i] = cli.Cell("")
		}
	}
	if !isNeeded {
		return
	}
	at := slices.Index(l.Header, "RESOURCE") + 1
	l.Header = slices.Insert(slices.Clone(l.Header), at, "EXCEPT")
	for i := range l.Rows {
		l.Rows[i] = slices.Insert(l.Rows[i], at, column[i])
	}
}
