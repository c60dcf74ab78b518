package rpc

import (
	"strings"

	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/lookalike"
)

// One call looks so far for URIs that look alike, and names so many at most.
const (
	lookAlikeSteps = 1 << 18
	maxLookAlikes  = 10
)

// alikeSteps is the cost of finding the next name in an index, and comparing its beginning.
const alikeSteps = 24

// SpendOnAlike pays for a name that lookalike.Sorted.Alike has read.
func (w *Work) SpendOnAlike(name string) bool { return w.Spend(alikeSteps + len(name)/16) }

// LookAlikes returns the URIs that can be taken for the beginning of the given one, from
// the first segment on at which nobody holds anything. It names none that the caller may
// not ask about.
func LookAlikes(v convert.View, w *Work, c *Call, uri string) (found []string) {
	parent := ""
	for segment := range strings.SplitSeq(strings.TrimPrefix(uri, "/"), "/") {
		if v.Project.IsUsed(parent + "/" + segment) {
			parent += "/" + segment
			continue
		}
		goesOn := func(string) bool { return w.Used() < lookAlikeSteps }
		for _, child := range lookalike.Sorted(v.Project.Resources).AlikeChildren(parent, segment, goesOn) {
			if len(found) < maxLookAlikes && c.MayAskAbout(v.Project.Name, child) {
				found = append(found, child)
			}
		}
		break
	}
	return found
}

// AsGranted returns the path of a resource as the grants have it, if they have one that looks like it.
func AsGranted(v convert.View, w *Work, c *Call, uri string) string {
	if canonical, err := index.ParsePattern(uri); err != nil || canonical != uri {
		return uri
	}
	for !v.Project.IsUsed(uri) {
		alike := LookAlikes(v, w, c, uri)
		if len(alike) == 0 {
			break
		}
		rest := uri
		for range strings.Count(alike[0], "/") {
			_, rest, _ = strings.Cut(rest[1:], "/")
			rest = "/" + rest
		}
		uri = strings.TrimSuffix(alike[0]+rest, "/")
	}
	return uri
}
