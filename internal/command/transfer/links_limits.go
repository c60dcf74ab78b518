package transfer

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/format/table"
	"github.com/remit-io/remit/server/lazyregexp"
)

// A link that has limits or expires has its parent in a column of its own. A reader that does not know limits then finds no parent in the
// row, instead of a link that passes on everything.

// isLimitKey reports whether a key of a JSON object is that of a limit or expiry. Unlike an empty cell, one without a value is a mistake.
func (c *columns) isLimitKey(key string) bool {
	isKey := func(name string) bool { return name != "" && strings.EqualFold(name, key) }
	if !c.ofLinks || slices.ContainsFunc(c.ignored, isKey) {
		return false
	}
	// The other names of an expiry, such as expires_at, are also those of an application's own columns.
	if isKey(string(until)) || isKey(c.named[until]) {
		return true
	}
	return slices.ContainsFunc([]field{holdersOf, upTo}, func(f field) bool {
		return slices.Contains(usual[f], plain(key)) || isKey(c.named[f])
	})
}

// limitName matches the names that people give to the column of a limit, in their plain form.
var limitName = lazyregexp.New(`^(holders?o?f?|upto+|(max|maximum)?role|limits?|pass)$`)

// checkLimitColumns rejects a table of links in which a limit could go unnoticed.
func (l *layout) checkLimitColumns() error {
	for _, f := range []field{holdersOf, upTo, until} {
		if l.has(f) && !l.has(limitedParent) {
			name := l.header[l.places[f][0]]
			return &cli.Failure{
				Message: fmt.Sprintf("the column %s limits links, but the table has no column %s", cli.Name(name), limitedParent),
				Hint:    "put the parents of links that have limits or expire into a column limited_parent, and the others into parent",
			}
		}
	}
	for _, place := range l.others {
		name := l.header[place]
		if l.has(limitedParent) || l.has(parent) && limitName.MatchString(plain(name)) {
			return &cli.Failure{
				Message: fmt.Sprintf("the unknown column %s could be a limit of the links", quoted(name)),
				Hint:    "rename it to holders_of, up_to or until, map it with --column, or ignore it: " + ignoring(name),
			}
		}
	}
	return nil
}

// readTerms completes a row with its limits and its expiry, or returns why it is invalid.
func (r *reader) readTerms(row table.Row, read *linkRow) (causes []string) {
	limits := linkLimits{holdersOf: r.limit(row, holdersOf, &causes), upTo: r.limit(row, upTo, &causes)}
	expires := r.expiryOf(r.single(row, until, &causes))
	if expires.err != nil {
		causes = append(causes, expires.err.Error())
	}
	hasLimits := limits != linkLimits{}
	hasTerms := hasLimits || !expires.time.IsZero()
	switch {
	case len(causes) > 0:
		return causes
	case hasTerms && !read.isLimited:
		return []string{"it has a limit or an expiry, but no limited_parent: put its parent into that column"}
	case read.isLimited && !hasTerms:
		return []string{"a limited_parent needs holders_of, up_to or until: put the parent of a link without limits into the column parent"}
	}
	read.until = expires.time
	if !hasLimits {
		return nil
	}
	if err := errors.Join(r.names.find(&limits.holdersOf, permission), r.names.find(&limits.upTo, role)); err != nil {
		return strings.Split(err.Error(), "\n")
	}
	if r.names.checkScopes(entry{role: limits.upTo, resource: read.resource}) != nil {
		scope := api.ScopeInName(limits.upTo)
		return []string{fmt.Sprintf("role %s can limit only the links of resources on or below %s", quoted(limits.upTo), cli.Name(scope))}
	}
	read.limits = &limits
	return nil
}

// limit returns the name in the cell of a limit. Unlike in other columns, a word such as NULL does not stand for an empty cell.
func (r *reader) limit(row table.Row, f field, causes *[]string) string {
	if !r.has(f) {
		return ""
	}
	place := r.places[f][0]
	if why := row.Unreadable[place]; why != "" {
		*causes = append(*causes, fmt.Sprintf("the column %s %s", quoted(r.header[place]), why))
	} else if row.Lists[place] != nil {
		*causes = append(*causes, fmt.Sprintf("the column %s contains a list: use a single value", quoted(r.header[place])))
	}
	return row.Cells[place]
}
