package transfer

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/remit-io/remit/cmd/remit/access"
	"github.com/remit-io/remit/cmd/remit/cli"
	"github.com/remit-io/remit/cmd/remit/table"
	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/server/moment"
)

// An entry is what a row means: a grant of a role, of a permission or of both or, without a resource, a membership.
type entry struct {
	line                                         int
	principal, role, permission, resource, group string
	toGroup                                      bool      // whether the principal comes from the column of the groups
	revoked                                      bool      // whether it is to end: at once, or at the time until
	until                                        time.Time // zero if it does not end
	stored                                       time.Time // the expiry that the grant has now, as far as that is known
}

// A reader turns rows into entries.
type reader struct {
	places map[field]int
	dates  string
	now    time.Time
	names  *names
	ends   map[string]end
	// replaces says that the file is the whole truth, so that a row with any past expiry is a grant that has expired.
	replaces bool
}

type end struct {
	time time.Time
	err  error
}

// errPassed is the error of an expiry in the past.
var errPassed = errors.New("has passed")

// hasExpired reports whether a row has expired since the file was written, and is left out. In a file that only adds, that holds for a
// timestamp as exports write it. A past day there is more likely a typing mistake, and rejected.
func (r *reader) hasExpired(row table.Row) bool {
	place, ok := r.places[until]
	if !ok || row.Problem != "" || row.Cells[place] == "" || !errors.Is(r.checkEnd(row.Cells[place])(&entry{}), errPassed) {
		return false
	}
	_, err := time.Parse(time.RFC3339Nano, row.Cells[place])
	return r.replaces || err == nil
}

// Errors of a spreadsheet stand where a formula failed, and a column that is too narrow shows ####. Excel shortens long numbers.
var (
	spreadsheetError = regexp.MustCompile(`^#(N/?[AVD]|[\p{Lu}/0!?]+[!?]|#+)$`)
	shortenedNumber  = regexp.MustCompile(`^\d([.,]\d+)?E\+\d\d+$`)
)

// readAll returns what a row means, or all causes why it means nothing. One cell may have several roles, permissions or groups.
func (r *reader) readAll(row table.Row) ([]entry, []string) {
	var names []string
	at := 0
	for _, f := range []field{role, permission, group} {
		place, ok := r.places[f]
		if !ok || row.Problem != "" {
			continue
		}
		if all := r.names.several(row.Cells[place], f); len(all) > 0 && len(names) > 0 {
			names = nil // each with each would be very many
			break
		} else if len(all) > 0 {
			names, at = all, place
		}
	}
	if len(names) == 0 {
		e, causes := r.read(row)
		return []entry{e}, causes
	}
	entries := make([]entry, len(names))
	var causes []string
	row.Cells = slices.Clone(row.Cells) // which --rejected keeps as it is
	for i, name := range names {
		row.Cells[at] = name
		e, wrong := r.read(row)
		for _, cause := range wrong {
			if !slices.Contains(causes, cause) {
				causes = append(causes, cause)
			}
		}
		entries[i] = e
	}
	return entries, causes
}

// read returns what a row with one of each means.
func (r *reader) read(row table.Row) (entry, []string) {
	if row.Problem != "" {
		return entry{}, []string{row.Problem}
	}
	value := func(f field) string {
		if place, ok := r.places[f]; ok {
			return row.Cells[place]
		}
		return ""
	}
	var causes []string
	for _, f := range fields {
		switch text := value(f); {
		case strings.HasPrefix(text, "#") && spreadsheetError.MatchString(text):
			causes = append(causes, fmt.Sprintf("the %s is an error of the spreadsheet: %s", f, text))
		case strings.Contains(text, "E+") && shortenedNumber.MatchString(text):
			causes = append(causes, fmt.Sprintf("the %s is a number that the spreadsheet has shortened: %s; give the column the format of a text", f, text))
		}
	}
	if len(causes) > 0 {
		return entry{}, causes
	}
	e := entry{
		line: row.Line, principal: value(principal), role: value(role), permission: value(permission), resource: value(resource), group: value(group),
	}
	if cause := e.meanEveryone(value(everyone)); cause != "" {
		return entry{}, []string{cause}
	}
	if cause := e.settle(); cause != "" {
		causes = append(causes, cause)
	}
	for _, check := range []func(*entry) error{checkPrincipal, checkResource, r.checkNames, r.checkEnd(value(until))} {
		if err := check(&e); err != nil {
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
			return "it names everyone, and " + cli.Name(cmp.Or(e.principal, e.group)) + ": leave one of them out"
		}
		e.principal = fsm.Everyone
	default:
		return "whether everyone has it is true or false, and not " + cli.Name(text)
	}
	return ""
}

// settle says what is missing for a grant or a membership. A grant to a group may name it as such.
func (e *entry) settle() (cause string) {
	isGrant := e.resource+e.role+e.permission != ""
	switch {
	case isGrant && e.principal != "" && e.group != "":
		return "it names a principal, a group and a grant: a row is a grant or a membership"
	case isGrant && e.group != "":
		e.principal, e.group, e.toGroup = access.GroupName(e.group), "", true
	}
	switch {
	case e.principal == "":
		return "the principal is missing"
	case !isGrant && e.group == "":
		return "the role and the resource, or the group, are missing"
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
		e.group = access.GroupName(e.group)
	}
	toGroup := ""
	if e.toGroup {
		if provider, _ := r.names.providerOf(e.principal); provider == "" { // find reports an error
			toGroup = e.principal
		}
	}
	return errors.Join(r.names.find(&e.role, role), r.names.find(&e.permission, permission), r.names.find(&e.group, group), r.names.find(&toGroup, group))
}

func (r *reader) checkEnd(text string) func(*entry) error {
	return func(e *entry) error {
		if text == "" {
			return nil
		}
		known, ok := r.ends[text]
		if !ok {
			known.time, known.err = r.end(text)
			r.ends[text] = known
		}
		e.until = known.time
		return known.err
	}
}

// end reads when the access ends. A length of time would mean something else each time that the file is imported.
func (r *reader) end(text string) (time.Time, error) {
	if moment.IsAge(text) {
		return time.Time{}, fmt.Errorf("the end is no day: %s; write one such as 2027-01-05", cli.Name(text))
	}
	day, err := table.Date(text, r.dates)
	if err != nil {
		return time.Time{}, withFlag(err)
	}
	at, err := moment.ParseEnd(day, r.now, time.Local)
	switch {
	case errors.Is(err, moment.ErrPassed):
		return time.Time{}, fmt.Errorf("the end %s %w", cli.Name(text), errPassed)
	case err != nil:
		return time.Time{}, fmt.Errorf("the end %s %w: write a day such as 2027-01-05, or nothing if there is no end", cli.Name(text), err)
	}
	return at, nil
}

// withFlag adds to an error about a file the flag that settles it.
func withFlag(err error) error {
	unclear := (*table.Error)(nil)
	if !errors.As(err, &unclear) || unclear.Option == "" {
		return err
	}
	return fmt.Errorf("%s: choose with --%s", strings.TrimSuffix(unclear.Message, "."), unclear.Option)
}
