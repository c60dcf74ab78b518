package transfer

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/cluster/fileutil"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/format/table"
)

// maxEntries bounds the memory that rows with lists take.
const maxEntries = 4_000_000

// readTable reads a table of grants and memberships, or one of links.
func (o *options) readTable(c *api.Connection, cmd *cobra.Command, client clients, path string, content []byte, s *source) error {
	t, l, err := o.open(cmd, content)
	if err != nil {
		return err
	}
	if o.columns.ofLinks && !l.has(resource) {
		return o.readPrincipalNames(c, cmd, path, t, l, s)
	}
	if o.columns.ofLinks {
		return o.readLinks(c, cmd, client, path, t, l, s)
	}
	s.entries, s.stopColumns = make([]entry, 0, len(t.Rows)), l.stopColumns()
	return o.eachRow(c, cmd, path, t, l, s, func(r *reader, row table.Row) ([]string, error) {
		all, causes := r.readAll(row)
		if len(causes) == 0 {
			causes = append(o.misfitCauses(s.types, all...), o.mappedCauses(s, all...)...)
		}
		if len(causes) > 0 {
			return causes, nil
		}
		if s.entries = append(s.entries, all...); len(s.entries) > maxEntries {
			return nil, fmt.Errorf("the table has more than %d grants and memberships: split it into several files", maxEntries)
		}
		return nil, nil
	})
}

// open reads a table, and finds what its columns have.
func (o *options) open(cmd *cobra.Command, content []byte) (*table.Table, *layout, error) {
	o.file.IsHeader, o.file.Score = o.columns.isHeader, o.columns.score
	o.file.NeedsValue = o.columns.isLimitKey
	t, err := table.Read(content, o.file)
	if unreadable, ok := errors.AsType[*table.Error](err); ok && unreadable.NoHeader && o.columns.hasOnlyLinks(unreadable.Header) {
		o.columns.ofLinks = true
		t, err = table.Read(content, o.file)
	}
	if err != nil {
		return nil, nil, o.explain(err)
	}
	tell(cmd, "note: ", t.Notes...)
	for _, name := range o.columns.ignored {
		if len(placesOf(t.Columns, name)) == 0 {
			cmd.PrintErrf("warning: %s: the table has no such column\n", ignoring(name))
		}
	}
	l, err := o.columns.choose(t)
	return t, l, err
}

// explain says which flag settles what is wrong with a file.
func (o *options) explain(err error) error {
	if errors.As(err, new(*fileutil.EncodingError)) {
		return explainEncoding(err)
	}
	unreadable, ok := errors.AsType[*table.Error](err)
	if !ok {
		return err
	}
	failure := &cli.Failure{Message: cli.Printable(unreadable.Message), Cause: err}
	switch {
	case unreadable.Option != "":
		failure.Hint = "choose with --" + unreadable.Option
	case !unreadable.NoHeader:
	case o.columns.whyNoHeader(unreadable.Header) != nil:
		return o.columns.whyNoHeader(unreadable.Header)
	case o.columns.ofLinks:
		failure.Hint = linksHint
	case o.columns.ofRoles:
		failure.Hint = rolesHint
	default:
		failure.Hint = "the table needs columns such as principal, role and resource, or principal and group\n" +
			"use --column to map columns with other names: --column principal=Login --column role=Function"
	}
	return failure
}

// explainEncoding says what to do about a file that is not text in its encoding.
func explainEncoding(err error) error {
	return &cli.Failure{
		Message: cli.Printable(err.Error()),
		Hint:    `save the file as UTF-8, which Excel calls "CSV UTF-8", or name its encoding with --encoding, such as windows-1252 or utf-16le`,
		Cause:   err,
	}
}

// eachRow passes on the rows that mean "grant this now". It reports the others, and those for which take returns causes.
func (o *options) eachRow(c *api.Connection, cmd *cobra.Command, path string, t *table.Table, l *layout, s *source,
	take func(r *reader, row table.Row) (causes []string, err error),
) error {
	r, warning, err := o.newReader(t, l, s.names, time.Now())
	if err != nil {
		return err
	}
	if c.Output != cli.AsJSON {
		r.tellColumns(cmd)
	}
	if warning != "" {
		cmd.PrintErrln("warning: " + warning)
	}
	tell(cmd, "warning: ", overruled(t, o.columns.ignored)...)
	var bad []rejected
	omitted := map[omission][]int{}
	for _, row := range t.Rows {
		leftOut, causes := r.screen(row)
		if leftOut.why != "" {
			omitted[leftOut] = append(omitted[leftOut], row.Line)
			continue
		}
		if len(causes) == 0 {
			if causes, err = take(r, row); err != nil {
				return err
			}
		}
		if s.names.failed != nil {
			return s.names.failed
		}
		if len(causes) > 0 {
			bad = append(bad, rejected{row, causes})
		}
	}
	for _, leftOut := range slices.SortedFunc(maps.Keys(omitted), func(a, b omission) int { return cmp.Compare(omitted[a][0], omitted[b][0]) }) {
		lines := omitted[leftOut]
		if cmd.PrintErrln(leftOut.note(t.Place(), lines)); leftOut.why == hasExpired {
			s.expired += len(lines)
		} else {
			s.inactive += len(lines)
		}
	}
	if lines := slices.Compact(r.maybeLists); len(lines) > 0 {
		cmd.PrintErrf("warning: %s: a cell that may be a list is read as one name: %s\n", places(t.Place(), lines), splitHint(","))
	}
	s.rows, s.bad, s.place = len(t.Rows), len(bad), t.Place()
	err = o.reportInvalid(cmd, path, t, bad, r.advice(t))
	if err == nil && slices.ContainsFunc(bad, func(b rejected) bool { return l.mayBeStop(b.row) }) {
		return &cli.Failure{Message: "nothing changed: --skip-bad never skips a stop, because the other rows would then allow more", Hint: "fix or delete that row"}
	}
	return err
}

// note names the rows that are left out.
func (o omission) note(place string, lines []int) string {
	switch where := places(place, lines); o.why {
	case hasExpired:
		return fmt.Sprintf("note: skipped %s: %s", cli.Count(len(lines), "expired row"), where)
	case startsLater:
		return fmt.Sprintf("note: skipped %s with a future date in the column %s: %s; import the file again after that date",
			cli.Count(len(lines), "row"), quoted(o.column), where)
	default:
		return fmt.Sprintf("note: skipped %s, based on the column %s: %s", cli.Count(len(lines), "inactive row"), quoted(o.column), where)
	}
}

// tellColumns names the columns that are not used, and those that are used although their names are unusual.
func (r *reader) tellColumns(cmd *cobra.Command) {
	var guessed []string
	for _, f := range allFields {
		if found := r.places[f]; len(found) > 0 && r.named[f] == "" && !slices.Contains(usual[f], plain(r.header[found[0]])) {
			guessed = append(guessed, fmt.Sprintf("%s as the %s", quoted(r.header[found[0]]), f.noun()))
		}
	}
	for _, place := range r.kinds {
		guessed = append(guessed, quoted(r.header[place])+" as the principal type")
	}
	if len(guessed) > 0 {
		cmd.PrintErrln("note: reading the column " + strings.Join(guessed, ", "))
	}
	if len(r.unused) > 0 {
		cmd.PrintErrln("note: unused columns: " + someNames(r.unused))
	}
}

// reportInvalid lists the invalid rows, and saves them if asked. Without --skip-bad, that is an error.
func (o *options) reportInvalid(cmd *cobra.Command, path string, t *table.Table, bad []rejected, advice []string) error {
	if len(bad) == 0 {
		return nil
	}
	tell(cmd, "", causes(t.Place(), bad)...)
	if o.rejected != "" {
		if err := keepSource("rejected", o.rejected, path); err != nil {
			return err
		}
		if err := save(o.rejected, t, bad); err != nil {
			return err
		}
	}
	if o.skipBad {
		return nil
	}
	failure := &cli.Failure{Message: fmt.Sprintf("nothing changed: %d of %s invalid", len(bad), rowsAre(len(t.Rows)))}
	if o.rejected == "" {
		failure.Hint = "--rejected FILE saves these rows so that you can fix them; "
	}
	if o.below == "" {
		failure.Hint += "--skip-bad imports the rest"
	}
	failure.Hint = strings.TrimSpace(strings.Join(append(advice, strings.TrimSuffix(failure.Hint, "; ")), "\n"))
	return failure
}

// advice returns what helps with many of the rows that are wrong.
func (r *reader) advice(t *table.Table) (hints []string) {
	if r.names.lacksOne {
		hints = append(hints, "create what is missing with remit role create, remit permission create or remit group create; --create-roles reads roles from a table")
	}
	if command := r.names.lacksScoped; command != "" {
		hints = append(hints, "a table has only the names of scoped roles and groups: create each with --scope, as in "+command+
			"; to bring a tenant back from a backup, or to move it, use remit restore --on")
	}
	if cell := r.names.unknownList; cell != "" {
		hints = append(hints, fmt.Sprintf("cells such as %s are read as lists; if that is one name, create it, or use --split %s", quoted(cell), noSplit))
	}
	for _, place := range r.places[resource] {
		if !slices.ContainsFunc(t.Rows, func(row table.Row) bool { return row.Problem == "" && strings.HasPrefix(row.Cells[place], "/") }) {
			name := r.header[place]
			hints = append(hints, fmt.Sprintf("the column %s is read as the resource, but contains no paths: --resource %s builds paths from it, and --column resource=NAME chooses another column",
				quoted(name), cli.ShellWord("/{"+name+"...}")))
		}
	}
	return hints
}

func rowsAre(n int) string {
	if n == 1 {
		return "1 row is"
	}
	return fmt.Sprintf("%d rows are", n)
}
