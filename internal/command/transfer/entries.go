package transfer

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/format/table"
	"github.com/remit-io/remit/server/lazyregexp"
)

// An entry is what a row means: a grant of a role, of a permission or of both or, without a resource, a membership.
type entry struct {
	line                                         int
	principal, role, permission, resource, group string
	toGroup                                      bool      // whether the principal comes from the column of the groups
	revoked                                      bool      // whether it is to end: at once, or at the time until
	joined                                       bool      // whether it belongs in the same call as the previous entry
	isStop                                       bool      // whether it is instead a stop on the resource: of the permission, or of all
	keepsLimits                                  bool      // whether a link must not lift the limits of another
	until                                        time.Time // zero if it does not end
	stored                                       time.Time // the expiry that the grant has now, as far as that is known
	// With one of these, it is instead a link or the display name of the resource or principal.
	parent, name string
	limits       *linkLimits // of a link
}

// A reader turns rows into entries.
type reader struct {
	*layout
	qualifiers []qualifier
	names      *names
	split      string // the flag
	// replaces says that the file is the whole truth, so that a row with any past expiry is a grant that has expired.
	replaces bool
	// maybeLists are the lines with a principal such as "Berg, Dora", which is taken as one name.
	maybeLists []int
	// kinds are the columns that say whether the principal is a group.
	kinds []int
	// unused are the names of the columns that say nothing about the access.
	unused []string

	dates     string // the flag
	suggested *proof // of an order of the dates
	expiries  map[string]expiry
	now       time.Time
	// Days, as 2027-01-05.
	yesterday, today, tomorrow, nearFuture string
}

// newReader returns a reader for the rows of a table, and what the user should be warned of.
func (o *options) newReader(t *table.Table, l *layout, known *names, now time.Time) (r *reader, warning string, err error) {
	day := func(years, days int) string { return now.AddDate(years, 0, days).Format(time.DateOnly) }
	r = &reader{
		layout: l, names: known, split: o.separator(), replaces: o.below != "", dates: o.dates, expiries: map[string]expiry{}, now: now,
		yesterday: day(0, -1), today: day(0, 0), tomorrow: day(0, 1), nearFuture: day(nearYears, 0),
	}
	r.qualifiers = r.qualifiersOf(t.Rows)
	warning, err = r.checkOrder(t)
	return r, warning, err
}

// An omission says why a row is left out, and which column says so.
type omission struct{ why, column string }

// screen returns why a row is left out, or else what its qualifiers have against it. A row that is left out need not be valid.
func (r *reader) screen(row table.Row) (leftOut omission, causes []string) {
	if row.Problem != "" {
		return omission{}, []string{row.Problem}
	}
	if r.mayBeStop(row) { // no other column can excuse it: a status such as "suspended" only confirms it
		return omission{}, nil
	}
	if r.hasExpired(row) {
		return omission{why: hasExpired}, nil
	}
	for _, q := range r.qualifiers {
		if why, cause := r.qualify(q, row); why != "" {
			return omission{why, q.name}, nil
		} else if cause != "" {
			causes = append(causes, cause)
		}
	}
	return omission{}, causes
}

// Errors of a spreadsheet stand where a formula failed, and a column that is too narrow shows ####. Excel shortens long numbers.
var (
	spreadsheetError = lazyregexp.New(`^#(N/?[AVD]|[\p{Lu}/0!?]+[!?]|#+)$`)
	shortenedNumber  = lazyregexp.New(`^\d([.,]\d+)?E\+\d\d+$`)
)

// noValue is what databases and people write into a cell that is empty. Words such as None or Nan can be names.
var noValue = []string{"NULL", `\N`, "N/A", "n/a", "-", "–", "—"}

// values returns what a row has for a field: the cell of each of its columns, the items of a JSON list, or what its template comes to.
func (r *reader) values(row table.Row, f field, split func(cell string) (items []string, cause string)) (all []string, causes []string) {
	cell := func(place int) string {
		switch text := row.Cells[place]; {
		case row.Unreadable[place] != "":
			causes = append(causes, fmt.Sprintf("the %s %s", f.noun(), row.Unreadable[place]))
		case f == displayName && r.isExport: // any text can be one
		case strings.HasPrefix(text, "#") && spreadsheetError.MatchString(text):
			causes = append(causes, fmt.Sprintf("the %s is a spreadsheet error: %s", f.noun(), shortened(text)))
		case strings.Contains(text, "E+") && shortenedNumber.MatchString(text):
			causes = append(causes, fmt.Sprintf("the %s is a number that the spreadsheet has truncated: %s; format the column as text", f.noun(), shortened(text)))
		case slices.Contains(noValue, text) && (!r.isExport || f == parent || f == limitedParent) && !r.names.exists(text, f):
			return ""
		}
		return row.Cells[place]
	}
	if t := r.templates[f]; t != nil {
		value, cause := t.fill(f, func(place int) string {
			if row.Lists[place] != nil {
				causes = append(causes, fmt.Sprintf("the column %s contains a list, but --%s needs a single value", cli.Name(r.header[place]), f))
			}
			return cell(place)
		})
		if cause != "" && len(causes) == 0 {
			causes = append(causes, cause)
		}
		return []string{value}, causes
	}
	for _, place := range r.places[f] {
		if text := cell(place); row.Lists[place] != nil {
			all = append(all, row.Lists[place]...)
		} else if text != "" {
			items, cause := split(text)
			if all == nil {
				all = slices.Clip(items)
			} else {
				all = append(all, items...)
			}
			if cause != "" {
				causes = append(causes, cause)
			}
		}
	}
	return all, causes
}

// noun is a field in a sentence.
func (f field) noun() string {
	if f == until {
		return "expiry"
	}
	return strings.ReplaceAll(string(f), "_", " ")
}

// readAll returns what a row means, or all causes why it means nothing. One of its cells may be a list.
func (r *reader) readAll(row table.Row) (entries []entry, causes []string) {
	if r.mayBeStop(row) {
		return r.readStop(row)
	}
	e := entry{line: row.Line}
	var expires, isEveryone string
	targets := [...]*string{&e.principal, &e.role, &e.permission, &e.resource, &e.group, &expires, &isEveryone} // in the order of fields
	var list []string
	listed := 0
	for i, f := range fields {
		if f == resource && r.templates[f] != nil && r.has(group) && e.role+e.permission == "" && (list == nil || fields[listed] == principal) {
			continue // a membership, among grants
		}
		all, wrong := r.values(row, f, func(cell string) ([]string, string) { return r.items(cell, f, row.Line) })
		switch causes = append(causes, wrong...); {
		case len(all) == 1:
			*targets[i] = all[0]
		case len(all) == 0:
		case f == until || f == everyone:
			causes = append(causes, fmt.Sprintf("the column %s contains a list: use a single value", cli.Name(r.header[r.places[f][0]])))
		case list != nil: // they could be pairs, or each with each
			causes = append(causes, fmt.Sprintf("it has multiple %ss and multiple %ss: write one row per %s", fields[listed], f, fields[listed]))
		default:
			list, listed = all, i
		}
	}
	if len(causes) > 0 {
		return nil, causes
	}
	if list == nil {
		list = []string{*targets[listed]}
	}
	for _, item := range list {
		*targets[listed] = item
		one, wrong := r.read(r.withKind(e, row), expires, isEveryone)
		for _, cause := range wrong {
			if len(causes) < maxPlaces && !slices.Contains(causes, cause) {
				causes = append(causes, cause)
			}
		}
		if len(entries) == 0 || one != entries[len(entries)-1] {
			entries = append(entries, one)
		}
	}
	return entries, causes
}

// withKind makes the principal a group if the row says that it is one.
func (r *reader) withKind(e entry, row table.Row) entry {
	if e.principal != "" && slices.ContainsFunc(r.kinds, func(place int) bool { return isOneOf(row.Cells[place], groupWords) }) {
		e.principal, e.toGroup = cli.GroupName(e.principal), true
	}
	return e
}

// read checks and completes an entry with one value for each field.
func (r *reader) read(e entry, expires, isEveryone string) (entry, []string) {
	if cause := e.meanEveryone(isEveryone); cause != "" {
		return entry{}, []string{cause}
	}
	var causes []string
	if cause := e.settle(); cause != "" {
		causes = append(causes, cause)
	}
	known := r.expiryOf(expires)
	e.until = known.time
	for _, err := range []error{checkPrincipal(&e), checkResource(&e), r.checkNames(&e), known.err} {
		if err != nil {
			causes = append(causes, strings.Split(err.Error(), "\n")...) // of several names
		}
	}
	return e, causes
}

// meanEveryone makes it a grant to everyone, who has the name of the state then, if the row says so.
func (e *entry) meanEveryone(text string) (cause string) {
	switch strings.ToLower(text) {
	case "", "false", "no", "0":
		if e.principal == fsm.Everyone {
			return fsm.ValidatePrincipal(e.principal, fsm.MaxLevel).Message
		}
	case "true", "yes", "1", "x":
		if e.principal+e.group != "" {
			return "it names both everyone and " + cli.Name(cmp.Or(e.principal, e.group)) + ": remove one of them"
		}
		e.principal = fsm.Everyone
	default:
		return "the everyone column must be true or false, not " + cli.Name(text)
	}
	return ""
}

// settle says what is missing for a grant or a membership. A grant to a group may name it as such.
func (e *entry) settle() (cause string) {
	isGrant := e.resource+e.role+e.permission != ""
	switch {
	case isGrant && e.principal != "" && e.group != "":
		return "it has a principal, a group and a grant, but a row must be either a grant or a membership: exclude a column with --ignore-column"
	case isGrant && e.group != "":
		e.principal, e.group, e.toGroup = cli.GroupName(e.group), "", true
	}
	switch {
	case e.principal == "":
		return "the principal is missing"
	case !isGrant && e.group == "":
		return "a role and resource, or a group, is required"
	case isGrant && e.resource == "":
		return "the resource is missing"
	case isGrant && e.role+e.permission == "":
		return "the role or permission is missing"
	}
	return ""
}

func checkPrincipal(e *entry) error {
	if e.principal == "" || e.principal == fsm.Everyone {
		return nil
	}
	if err := fsm.ValidatePrincipal(e.principal, fsm.MaxLevel); err != nil {
		return errors.New(err.Message)
	}
	return nil
}

func checkResource(e *entry) (err error) {
	if e.resource != "" {
		e.resource, err = index.ParsePattern(e.resource)
	}
	return err
}

// checkNames looks whether the role, the permission and the group exist.
func (r *reader) checkNames(e *entry) error {
	if e.group != "" {
		e.group = cli.GroupName(e.group)
	}
	toGroup := ""
	if e.toGroup || e.group != "" && fsm.IsGroup(e.principal) {
		if provider, _ := r.names.providerOf(e.principal); provider == "" { // find reports an error
			toGroup = e.principal
		}
	}
	if err := r.names.checkScopes(*e); err != nil { // first, since the key may not be allowed to read another scope
		return err
	}
	err := errors.Join(r.names.find(&e.role, role), r.names.find(&e.permission, permission), r.names.find(&e.group, group), r.names.find(&toGroup, group))
	if err != nil {
		return err
	}
	return r.names.checkScopes(*e) // again, since an id has become a name
}
