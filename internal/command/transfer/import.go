// Package transfer brings grants and memberships from files.
package transfer

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/text/encoding"
	"google.golang.org/grpc"

	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/format/table"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/relay/owners"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// clients are those of the services that an import calls.
type clients struct {
	node grpc.ClientConnInterface
	accessv1.AccessServiceClient
	changes changesv1.ChangesServiceClient
	history historyv1.HistoryServiceClient
}

func newClients(conn grpc.ClientConnInterface) clients {
	return clients{conn, accessv1.NewAccessServiceClient(conn), changesv1.NewChangesServiceClient(conn), historyv1.NewHistoryServiceClient(conn)}
}

// options are the flags of an import.
type options struct {
	model    string
	out      string
	columns  columns
	file     table.Options
	encoding encoding.Encoding // that file.Encoding names, or nil
	dates    string
	split    string
	rejected string
	below    cli.Resource
	skipBad  bool
	noLinks  bool
	dryRun   bool
	exitCode bool
	confirm  cli.Confirmation
}

// NewImportCommand returns the command that brings grants and memberships from a file.
func NewImportCommand(c *api.Connection) *cobra.Command {
	o := &options{confirm: cli.Confirmation{Verb: "revoke"}}
	addresses := ""
	cmd := &cobra.Command{
		Use:   "import FILE",
		Short: "Import grants, memberships and links from a table, OpenFGA or SpiceDB",
		Long: `Imports a table from a spreadsheet, database or script, in CSV, TSV, JSON Lines or XLSX format. Each
row is a grant or a membership:

  principal, role or permission, resource    a grant
  principal, group                           a membership
  principal, stopped_on, permission or none  a stop on a resource, which is placed before any grant

A row can have true in a column named everyone instead of a principal. That grant applies to
everyone, including anonymous users.

A cell can contain several roles, such as "editor, viewer". Columns can be in any order, and extra
columns are allowed. Common headers such as user_id or "Valid until" are recognised, and --column
maps any others. An expiry column, such as until, is optional. If the table has no resource column,
--resource sets one resource for all rows, or builds it from other columns. --group, --role and
--permission work the same way.

Refer to scoped roles and groups by their full names, such as reviewer@/ws/1. A row that uses one
outside its scope is invalid.

Only rows that grant access now are imported. Rows that are disabled or start in the future are
skipped with a note. Deny rules are rejected, and so are rows in which an unused column appears to
hold an expiry or a status. --ignore-column turns off that check for a column.

With --create-roles, the table defines roles, either as a role,permission list or as a matrix with
an x in its cells. Missing roles and permissions are created, and existing roles are never changed.

With --links, each row has a resource with its parent, its display name, or both. A table with only
these columns needs no flag. Existing parents are kept, unless you use --replace-below, which then
replaces links and display names instead of grants. A table with the columns principal and
display_name sets the display names of principals.

A link that has limits or expires has its parent in the column limited_parent instead, and at least
one of holders_of, up_to and until. Such a table cannot have unknown columns. If a resource has a
link to the same parent with other limits, list that link too, or replace it with --replace-below.

A row that does not fit the project's resource types gets a warning or, if they are enforced, is invalid.
So is a row whose record a mapping owns: --skip-bad imports the others.

The whole file is validated first, and nothing changes if any row is invalid. The output lists up to
1,000 distinct errors, and --rejected writes all invalid rows to a file. Existing grants are kept.
If an import is interrupted, run the same command again to resume it.

--replace-below makes the file the source of truth for a resource and everything below it: grants
there that are not in the file are revoked. Memberships, and grants elsewhere, are only added.
Expired rows are skipped. Stops are replaced only if the table has at least one, and only those that
its columns can express: lifting a stop of everyone takes an everyone column. The direct grants of a
reserved permission are replaced only if the table has one of them. Records that a mapping owns are kept.

If the import is too large to undo, the command warns you before it changes anything.

FILE can also be an OpenFGA or SpiceDB store, or just its tuples if you pass the model with --model.
The import then also creates permissions, roles and groups, and reports anything that it cannot
translate, with the reason. --out writes the result as a policy file that you can review and keep in
Git, and does not need a node.

If FILE is -, the data is read from standard input.`,
		Example: `  remit import people.csv --dry-run
  remit import people.xlsx --column principal=Login --rejected wrong.xlsx
  remit import members.csv --resource '/projects/{project}'
  remit import matrix.xlsx --create-roles
  remit import folders.csv --resource '/folder/{id}' --parent '/folder/{parent_id}'
  remit import workspace.csv --replace-below /workspace
  remit import store.fga.yaml
  remit import relationships.txt --model schema.zed`,
		Args: cli.ExactArgs("FILE"),
		PreRunE: func(cmd *cobra.Command, _ []string) error {
			addresses = c.Addr // before one of them is chosen
			return o.check(cmd)
		},
	}
	dialled := api.Dialled(c, newClients, api.OfProject(c, func(cmd *cobra.Command, client clients, args []string) error {
		return o.run(c, cmd, client, addresses, args[0])
	}))
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if o.out != "" {
			return o.writeDefinitions(cmd, args[0])
		}
		return dialled(cmd, args)
	}
	c.AddFlags(cmd)
	c.AddReasonFlags(cmd)
	cmd.Flags().StringVar(&o.model, "model", "", "`file` with the OpenFGA model or SpiceDB schema, if FILE does not include it")
	cmd.Flags().StringVar(&o.out, "out", "", "convert an OpenFGA or SpiceDB store to this policy `file` instead of importing it")
	cmd.Flags().BoolVar(&o.noLinks, "no-links", false, "translate an OpenFGA or SpiceDB store with groups instead of links")
	cmd.Flags().StringVar(&o.file.Encoding, "encoding", "", "`name` of the files' encoding, such as windows-1252; the default is UTF-8")
	o.addTableFlags(cmd.Flags())
	cmd.Flags().StringVar(&o.rejected, "rejected", "", "write invalid rows, each with its error, to this `file`")
	cmd.Flags().BoolVar(&o.skipBad, "skip-bad", false, "skip invalid rows and import the rest")
	cmd.Flags().Var(&o.below, "replace-below", "revoke grants on this resource and below it that are not in the file")
	cmd.Flags().BoolVar(&o.dryRun, "dry-run", false, "show who would gain or lose access, without changing anything")
	cli.AddDetailsFlag(cmd)
	cmd.Flags().BoolVar(&o.exitCode, "exit-code", false, "with --dry-run, exit with code 1 if anyone would gain or lose access, or if the grants under --replace-below differ from the file")
	o.confirm.AddFlag(cmd)
	cli.MarkFiles(cmd.Flags(), "rejected", "model", "out")
	return cmd
}

// addTableFlags adds the flags that say how to read a table.
func (o *options) addTableFlags(flags *pflag.FlagSet) {
	flags.Var(&o.columns, "column", "map a field to a column with a non-standard header, such as principal=Login; can be repeated")
	flags.StringArrayVar(&o.columns.ignored, "ignore-column", nil, "`name` of a column to ignore; can be repeated")
	flags.Var(templateFlag{&o.columns, resource}, "resource", "resource for all rows, such as /app, or a template of columns, such as '/projects/{project}'")
	flags.Var(templateFlag{&o.columns, group}, "group", "group for all rows, or a template of columns")
	flags.Var(templateFlag{&o.columns, role}, "role", "role for all rows, or a template of columns")
	flags.Var(templateFlag{&o.columns, permission}, "permission", "permission for all rows, or a template of columns, such as '{object}.{action}'")
	flags.BoolVar(&o.columns.ofRoles, "create-roles", false, "create roles from a role matrix or a role,permission list; existing roles are never changed")
	flags.BoolVar(&o.columns.ofLinks, "links", false, "import links and display names from the columns resource, parent and display_name")
	flags.Var(templateFlag{&o.columns, parent}, "parent", "parent for all rows, or a template of columns, such as '/folder/{parent_id}'; implies --links")
	flags.StringVar(&o.split, "split", "", "`character` that separates multiple names in a cell, or lines, or none")
	flags.StringVar(&o.file.Separator, "separator", "", "`character` that separates the fields in a line")
	flags.StringVar(&o.file.Sheet, "sheet", "", "`name` of the worksheet to read from an XLSX file")
	flags.StringVar(&o.dates, "dates", "", "field `order` of dates such as 01/02/2027: dmy, mdy or ymd")
}

// check refuses flags that contradict each other.
func (o *options) check(cmd *cobra.Command) (err error) {
	if o.encoding, err = table.LookUpEncoding(o.file.Encoding); err != nil {
		return cli.Usagef("--encoding: %s", cli.Printable(err.Error()))
	}
	if o.dates != "" && !slices.Contains(table.Orders, o.dates) {
		return cli.Usagef("--dates %s: must be %s", cli.ShellWord(o.dates), strings.Join(table.Orders, ", "))
	}
	if cmd.Flags().Changed("split") && o.split != noSplit && utf8.RuneCountInString(o.separator()) != 1 {
		return cli.Usagef("--split %s: must be one character, such as a comma, or %s or %s", cli.ShellWord(o.split), lineSplit, noSplit)
	}
	for _, flag := range []string{"replace-below", "model", "out", "resource", "group"} {
		if o.columns.ofRoles && cmd.Flags().Changed(flag) {
			return cli.Usagef("--create-roles cannot be combined with --%s: a table of roles contains no grants", flag)
		}
	}
	if err := o.checkLinkFlags(cmd); err != nil {
		return err
	}
	if o.exitCode && !o.dryRun {
		return cli.Usagef("--exit-code requires --dry-run")
	}
	if !cmd.Flags().Changed("replace-below") {
		return nil
	}
	if o.out != "" {
		return cli.Usagef("--replace-below cannot be combined with --out, which changes nothing")
	}
	if o.skipBad {
		return cli.Usagef("--replace-below cannot be combined with --skip-bad: the access in the invalid rows would be revoked")
	}
	path, err := index.ParseURI(string(o.below))
	if err != nil {
		return cli.Usagef("--replace-below: %v", err)
	}
	o.below = cli.Resource(path)
	return nil
}

func (o *options) run(c *api.Connection, cmd *cobra.Command, client clients, addresses, path string) error {
	content, err := read(cmd, path)
	if err != nil {
		return err
	}
	source := &source{noun: "row", place: "line", names: newNames(cmd.Context(), c, client)}
	w := &writer{c: c, addresses: addresses, client: client.changes, bar: &bar{cmd: cmd}}
	source.owners, err = owners.ReadIfAllowed(cmd, c)
	if err != nil {
		return err
	}
	if o.columns.ofRoles {
		return o.createRoles(c, cmd, client, path, content, source, w)
	}
	source.types = c.PeekAtTypes(cmd.Context())
	if o.isStore(content) {
		err = o.readStore(c, cmd, client, path, string(content), source)
	} else {
		err = o.readTable(c, cmd, client, path, content, source)
	}
	if err != nil {
		return err
	}
	entries := source.entries
	now, about := time.Now(), string(o.below)+source.model+o.columns.given() // which say what the content means
	operations := []string{operationOf(content, c.Project, about, now), operationOf(content, c.Project, about, now.AddDate(0, 0, -1))}
	if err := source.warnOfUnscoped(cmd); err != nil {
		return err
	}
	noteKept(cmd, source.links.compare())
	tell(cmd, "warning: ", lookAlikes(cmd.Context(), c, client, source.place, entries, &source.links, source.definitions...)...)
	w.operation, w.place = operations[0], source.place
	var grants []*planner.Difference
	if o.below != "" && !o.columns.ofLinks {
		if grants, entries, err = o.replace(c, cmd, client, source); err != nil {
			return err
		}
	}
	if err := o.reviewLinks(cmd, source); err != nil {
		return err
	}
	entries = source.inOrder(grants, entries)
	if err := source.reviewMisfits(cmd, entries); err != nil {
		return err
	}
	if err := source.reviewMapped(cmd, entries); err != nil {
		return err
	}
	canUndo, err := o.checkUndoSize(c, cmd, source.definitions, entries)
	if err != nil {
		return err
	}
	if !cmd.Flags().Changed("timeout") { // for thousands of changes at once
		c.Timeout = max(c.Timeout, time.Minute)
	}
	if o.dryRun {
		named := principalNameLines(entries)
		differs, err := w.try(cmd, source.definitions, entries)
		if c.Output != cli.AsJSON && err == nil && !differs {
			tellMemberships(cmd, entries)
		}
		stored := slices.Concat(grantLines(grants), stopLines(grants), source.links.lines(), named)
		if err == nil && c.Output != cli.AsJSON {
			err = cli.WriteLines(cmd, stored)
		} else if err == nil && !differs && len(stored) > 0 { // the JSON has only the effect
			cmd.PrintErrln(strings.Join(stored, "\n"))
		}
		if err == nil && (differs || len(stored) > 0) && o.exitCode {
			return cli.ErrDenied
		}
		return err
	}
	first, last := source.definitions, [][]*changesv1.Change(nil)
	if len(source.widenings) > 0 && slices.ContainsFunc(entries, func(e entry) bool { return e.revoked }) {
		first, last = source.narrowed, source.widenings
	}
	if err := w.define(cmd, first); err != nil {
		return err
	}
	if o.below == "" { // otherwise, what is done is not among them
		left, operation := resume(cmd.Context(), c, client.history, operations, entries)
		if len(left) < len(entries) {
			cmd.PrintErrf("resuming an earlier run: %d of %d %ss remain\n", len(left), len(entries), source.noun)
		}
		entries, w.operation = left, operation
	}
	for _, line := range fateOfStops(grants, planner.Start, "will be lifted") { // first, since an import that fails may have lifted some
		cmd.PrintErrln(line)
	}
	if err := w.write(cmd, entries); err != nil {
		return err
	}
	if err := w.define(cmd, last); err != nil {
		return err
	}
	if canUndo {
		defer api.HintAtUndo(c, cmd, w.tokens...)
	}
	return o.report(c, cmd, w, source)
}

// A source is what a file comes to.
type source struct {
	entries     []entry
	stopColumns *planner.StopColumns // nil unless the table has a column for stops
	mappedStops []planner.Record     // those below --replace-below that a mapping has placed
	links       linkPlan
	names       *names
	types       api.Types
	owners      owners.Owners
	definitions [][]*changesv1.Change // of what the entries need, by call
	// narrowed and widenings are the definitions in two parts, for before and after revocations.
	narrowed, widenings [][]*changesv1.Change
	model               string // of a store, as far as it matters for the entries
	rows, bad           int
	expired             int    // rows that are left out since their expiry has passed
	inactive            int    // rows that are left out since they are disabled, or start later
	noun, place         string // what a row is called, and what says where it is
}

// read reads the file, or standard input.
func read(cmd *cobra.Command, path string) ([]byte, error) {
	if path == "-" {
		return cli.Await(cmd, "", func() ([]byte, error) { return table.Load(cmd.InOrStdin()) })
	}
	return cli.Await(cmd, cli.PipeNotice(path, "writes to", cli.Name(path)), func() ([]byte, error) {
		file, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		defer file.Close()
		return table.Load(file)
	})
}

// keepSource fails if a flag names a file that the import reads.
func keepSource(flag, path string, sources ...string) error {
	target, err := filepath.Abs(path)
	for _, source := range sources {
		if same, _ := filepath.Abs(source); err == nil && source != "" && same == target {
			return cli.Usagef("--%s %s would overwrite the file being imported", flag, cli.ShellWord(path))
		}
	}
	return nil
}

// operationOf names the import, so that its history is one, and one undo takes it back. A run that goes on where another one stopped has
// the same name. The day is in it for those who import the same file each night: they undo one night, and not all.
func operationOf(content []byte, project, below string, now time.Time) string {
	sum := sha256.New()
	fmt.Fprintf(sum, "%q %q %s ", project, below, now.UTC().Format(time.DateOnly))
	sum.Write(content)
	return "import " + hex.EncodeToString(sum.Sum(nil)[:8])
}
