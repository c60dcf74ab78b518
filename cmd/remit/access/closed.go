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

// exceptCell names the closed resources in which a row about a resource does not count.
func exceptCell(c *api.Connection, uri string, closed []string) string {
	names := cli.Map(leftOut(uri, closed), c.Shown)
	if len(names) > shownClosed {
		return cli.CellList(names[:shownClosed]) + ", …"
	}
	return cli.CellList(names)
}
