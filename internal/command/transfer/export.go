package transfer

import (
	"bufio"
	"cmp"
	"encoding/csv"
	"fmt"
	"io"
	"iter"
	"math"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/backup"
	"github.com/remit-io/remit/internal/backup/backupsource"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/format/table"
	"github.com/remit-io/remit/internal/policy"
	"github.com/remit-io/remit/server/lines"
	"github.com/remit-io/remit/server/rows"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
)

// The formats of an export.
const (
	asCSV       = "csv"
	asJSONLines = "jsonl"
	asYAML      = "yaml"
)

var formats = []string{asCSV, asJSONLines, asYAML}

// exportPage is how many grants a node returns at a time.
const exportPage = 1000

// NewExportCommand returns the command that writes all grants and memberships as a table.
func NewExportCommand(c *api.Connection) *cobra.Command {
	var (
		format, backup, organisation string
		on                           cli.Resource
		links, names                 bool
	)
	cmd := &cobra.Command{
		Use:   "export",
		Short: "Export a project's grants as CSV, JSON Lines or a policy file",
		Long: `Writes a project's grants, memberships and stops on resources to standard output, as of a single
revision, in a format that remit import can read. Each row has one role or permission.

--format yaml writes a policy file for remit apply, which also contains the permissions, roles and
groups. Use it to start managing a project in Git, or to recreate the project elsewhere. The tabular
formats have only the full names of scoped roles and groups, such as reviewer@/ws/1.

A policy file also contains links and display names. In the tabular formats, they are a separate
table, which --links writes, and the display names of principals are another (--principal-names).
If any link has limits or expires, the table of links also has the columns limited_parent,
holders_of, up_to and until. Only a policy file of the whole project contains resource types.

--backup reads from a snapshot file instead of a node (see remit snapshot save). Use it to recreate
a deleted project; to restore one tenant, use remit restore. Provisioned users and groups have the
names that they had at the time of the backup, which does not reflect later renames, deactivations
or deletions.

No format includes project-wide stops, stops above --on or deactivated users, and the tabular formats
also omit closed resources, conditions and requirements. A copy without these restrictions allows more
than the original, so a note on standard error lists what was omitted.

In CSV, values that a spreadsheet would interpret as formulas are prefixed with an apostrophe, which
remit import removes.`,
		Example: `  remit export > rights.csv
  remit export --on /workspace --format jsonl
  remit export --links > links.csv
  remit export --format yaml > policy.yaml
  remit export --backup last-night.snapshot --project acme --format yaml | remit apply -f - --project acme`,
		Args: cobra.NoArgs,
	}
	fromNode := api.Dialled(c, changesv1.NewChangesServiceClient, api.OfProject(c, func(cmd *cobra.Command, client changesv1.ChangesServiceClient, _ []string) error {
		if err := isPossible(format, c.Project); err != nil {
			return err
		}
		if on == "" {
			c.TenantFlag = "--on"
		}
		below := cmp.Or(string(on), "/")
		if canonical, err := index.ParseURI(below); err == nil { // otherwise, the node says what is wrong
			below = canonical
		}
		all := exported(cmd, client, &changesv1.ExportRequest{
			ProjectName: c.Project, ResourceUri: below, WithDefinitions: format == asYAML || names, AcceptRestrictions: true, NeededOnly: below != "/",
			LinksOnly: links, WithRules: true,
		})
		if names {
			return writePrincipalNames(cmd.OutOrStdout(), format, all)
		}
		var first []string // enough to tell whether the project names its principals
		err := write(cmd, format, below, links, all, func(principal string) {
			if len(first) < api.MaxDescribedPrincipals && !slices.Contains(first, principal) {
				first = append(first, principal)
			}
		})
		if err == nil && (format != asYAML || below != "/") {
			noteProjectWide(cmd, c.PeekAtTypes(cmd.Context()).Schema, len(c.PeekAtPrincipalNames(cmd.Context(), first...)) > 0)
		}
		return err
	}))
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		switch {
		case !slices.Contains(formats, format):
			return cli.Usagef("--format %s: must be %s, %s or %s", cli.ShellWord(format), asCSV, asJSONLines, asYAML)
		case links && format == asYAML:
			return cli.Usagef("--links cannot be combined with --format yaml, which always includes links")
		case names && (links || on != "" || format == asYAML):
			return cli.Usagef("--principal-names is a table of its own, for the whole project: omit --links, --on and --format yaml")
		case backup == "" && organisation != "":
			return cli.Usagef("--organisation requires --backup: otherwise, the key determines the organisation")
		case backup == "":
			return fromNode(cmd, args)
		}
		p, err := projectIn(backup, organisation, cmp.Or(c.Project, api.DefaultProject))
		if err = cmp.Or(err, isPossible(format, c.Project)); err != nil {
			return err
		}
		below, err := index.ParseURI(cmp.Or(string(on), "/"))
		if err != nil {
			return cli.Usagef("--on %s: %v", cli.ShellWord(string(on)), err)
		}
		if names {
			return writePrincipalNames(cmd.OutOrStdout(), format, saved(p, below, true, false))
		}
		return writeSaved(cmd, format, below, links, p)
	}
	c.AddFlags(cmd)
	cmd.Flags().StringVar(&format, "format", asCSV, "export format: csv, jsonl (one JSON object per line) or yaml (a policy file for remit apply)")
	cmd.Flags().Var(&on, "on", "export only grants on this resource and below it, and what is scoped there; yaml includes the roles and groups that they need")
	cmd.Flags().BoolVar(&links, "links", false, "export links and display names instead of grants and memberships")
	cmd.Flags().BoolVar(&names, "principal-names", false, "export the display names of principals instead of grants and memberships")
	cmd.Flags().StringVar(&backup, "backup", "", "read from this snapshot `file` instead of a node")
	cmd.Flags().StringVar(&organisation, "organisation", "", "with --backup, the organisation's `name` or ID, if several have a project with this name")
	cli.MarkFiles(cmd.Flags(), "backup")
	return cmd
}

// isPossible fails if a project cannot be written in a format.
func isPossible(format, project string) error {
	if format == asYAML && project == api.AdminProject {
		return &cli.Failure{Message: "a policy file cannot define the project " + project, Hint: "use --format csv to export its grants"}
	}
	return nil
}

// pages are what is exported.
type pages = iter.Seq2[*changesv1.ExportResponse, error]

// exported yields the pages that a node returns.
func exported(cmd *cobra.Command, client changesv1.ChangesServiceClient, request *changesv1.ExportRequest) pages {
	return func(yield func(*changesv1.ExportResponse, error) bool) {
		request.Pagination = &paginationv1.PaginationRequest{Limit: proto.Int32(exportPage)}
		for {
			page, err := client.Export(cmd.Context(), request)
			if err == nil && hasIgnoredOption(request, page) {
				err = api.ErrOlderNode
			}
			if !yield(page, err) || err != nil || page.GetPagination().GetNextCursor() == "" {
				return
			}
			request.Pagination.Cursor = proto.String(page.Pagination.NextCursor)
		}
	}
}

// hasIgnoredOption reports whether a page lacks what was asked for. The file would then allow more than the project, without a warning.
func hasIgnoredOption(request *changesv1.ExportRequest, page *changesv1.ExportResponse) bool {
	lacksDefinitions := (request.WithDefinitions || request.LinksOnly) && page.Definitions == nil
	lacksRestrictions := request.AcceptRestrictions && page.Restrictions == nil
	return lacksDefinitions || lacksRestrictions
}

// saved yields what a project of a backup has.
func saved(p *fsm.Project, below string, withDefinitions, linksOnly bool) pages {
	all, omitsLinks := rows.Of, rows.HasLinks(p, below)
	if withDefinitions {
		all, omitsLinks = rows.WithDefinitions, false
	} else if linksOnly {
		all, omitsLinks = rows.Links, false
	}
	return func(yield func(*changesv1.ExportResponse, error) bool) {
		newPage := func() *changesv1.ExportResponse {
			return &changesv1.ExportResponse{
				Definitions: &changesv1.Definitions{}, Restrictions: &changesv1.Restrictions{}, UsesScopes: new(p.UsesScopes()), OmitsLinks: &omitsLinks,
			}
		}
		page, selection := newPage(), &rows.Selection{LinksOnly: linksOnly, FromBackup: true}
		for e := range selection.WithRestrictions(all, withDefinitions)(p, below, "") {
			e.Restriction.AddTo(page.Restrictions)
			e.AddTo(page.Definitions)
			e.AddOmittedTo(page)
			page.Rows = append(page.Rows, e.Rows...)
			d := page.Definitions
			if len(page.Rows)+len(d.Links)+len(d.LimitedLinks)+len(d.DisplayNames)+len(d.PrincipalNames) >= exportPage {
				if !yield(page, nil) {
					return
				}
				page = newPage()
			}
		}
		yield(page, nil)
	}
}

// writeSaved writes what a project of a backup has. A grant follows a provisioned user through a rename, but a file only has the name.
func writeSaved(cmd *cobra.Command, format, below string, links bool, p *fsm.Project) error {
	provisioned, hasNames := "", false
	err := write(cmd, format, below, links, saved(p, below, format == asYAML, links), func(principal string) {
		if hasNames = hasNames || p.PrincipalName(principal) != ""; provisioned == "" && p.IsProvisioned(principal) {
			provisioned = principal
		}
	})
	if err == nil && (format != asYAML || below != "/") {
		noteProjectWide(cmd, p.Schema(), hasNames)
	}
	if err == nil && provisioned != "" {
		cmd.PrintErrf("note: provisioned users and groups, such as %s, are exported under their names at the time of the backup. Later renames, deactivations and "+
			"deletions are not reflected: check with --dry-run before you import or apply this, or a former name may regain access\n",
			cli.Name(provisioned))
	}
	return err
}

// noteProjectWide names what a project has that only its whole policy file contains.
func noteProjectWide(cmd *cobra.Command, types *fsm.Schema, hasNames bool) {
	if types != nil {
		cmd.PrintErrln("note: the file omits the project's resource types: --format yaml without --on includes them")
	}
	if hasNames {
		cmd.PrintErrln("note: the file omits the display names of principals: export them with --principal-names")
	}
}

// write writes what is exported in a format, and notes which restrictions that leaves out. It calls named with the principals in the file.
func write(cmd *cobra.Command, format, below string, links bool, all pages, named func(principal string)) (err error) {
	left := dropped{below: below}
	var notes []string
	out := bufio.NewWriter(cmd.OutOrStdout())
	switch {
	case links:
		err = writeLinks(out, format, left.of(all))
	case format == asYAML:
		notes, err = writePolicy(out, below, all, &left, named)
	default:
		left.named = named
		if err = writeRows(out, format, left.of(all)); left.scoped != "" {
			notes = append(notes, fmt.Sprintf("a table has only the names of scoped roles and groups, such as %s: create them with --scope in the copy, "+
				"or use --format yaml, which includes them", cli.Name(left.scoped)))
		}
	}
	if err != nil {
		return err
	}
	if left.padded != "" && format != asYAML {
		notes = append(notes, fmt.Sprintf("an import trims the whitespace around names such as %s, which can change access: --format yaml preserves it",
			cli.Name(left.padded)))
	}
	tell(cmd, "note: ", append(notes, left.notes(maxPlaces)...)...)
	return out.Flush()
}

// writePolicy writes a policy file. What it leaves out is in comments, for whoever applies it later.
func writePolicy(out io.Writer, below string, all pages, left *dropped, named func(principal string)) (notes []string, err error) {
	file := policy.NewExport(below)
	for page, err := range left.of(all) {
		if err != nil {
			return nil, err
		}
		file.Add(page)
	}
	if notes, err = file.Write(out); err != nil {
		return nil, err
	}
	for _, principal := range file.Principals() { // not those of all rows: a part of a project has only the groups that it needs
		named(principal)
	}
	if left.restrictions == nil {
		return notes, nil
	}
	comments := left.notes(math.MaxInt)
	for i, note := range comments {
		comments[i] = "\n# " + cli.Printable(note)
	}
	if len(comments) > 0 {
		_, err = fmt.Fprintln(out, strings.Join(comments, ""))
	}
	return notes, err
}

// projectIn returns a project of a backup.
func projectIn(path, organisation, name string) (*fsm.Project, error) {
	if err := backupsource.RequireFile(path); err != nil {
		return nil, err
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, &cli.Failure{Message: fmt.Sprintf("cannot read the backup: %v", err), Cause: err}
	}
	defer file.Close()
	state, err := fsm.ReadSnapshot(bufio.NewReader(file))
	if err != nil {
		message := fmt.Sprintf("%s cannot be read: %s", path, backup.Describe(err))
		return nil, &cli.Failure{Message: message, Hint: "run remit snapshot inspect for details", Cause: err}
	}
	var found []*fsm.Project
	var owners []string
	for o := range state.Organisations(fsm.ID{}) {
		if organisation != "" && organisation != o.Name && organisation != o.ID.String() {
			continue
		}
		if p, ok := o.Project(name); ok {
			found, owners = append(found, p), append(owners, o.Name+" ("+o.ID.String()+")")
		}
	}
	switch len(found) {
	case 0:
		return nil, &cli.Failure{Message: fmt.Sprintf("the backup has no project %s", cli.Name(name)), Hint: "choose another with --project; remit snapshot inspect shows the backup's contents"}
	case 1:
		return found[0], nil
	}
	return nil, &cli.Failure{Message: fmt.Sprintf("%d organisations have a project named %s: %s", len(found), cli.Name(name), strings.Join(owners, ", ")), Hint: "choose one with --organisation"}
}

// writeRows writes a table of stops, grants and memberships. It has columns for stops and for everyone only if there are such lines, which
// then come first: applications know the other columns.
func writeRows(w io.Writer, format string, all pages) error {
	if format == asJSONLines {
		return eachExported(all, lines.NewWriter(w).Write)
	}
	out, width := csv.NewWriter(w), 0
	begin := func(hasStops, hasEveryone bool) {
		if width == 0 {
			width = len(exportColumns) - one(!hasStops) - one(!hasStops && !hasEveryone)
			_ = out.Write(exportColumns[:width]) // the next write or the flush reports an error
		}
	}
	err := eachExported(all, func(row *changesv1.Row) (err error) {
		for _, l := range lines.Of(row) {
			begin(l.StoppedOn != nil, l.Everyone)
			cells := []string{table.Text(l.Principal), table.Text(l.Role), l.Permission, l.Resource, table.Text(l.Group), l.Until, "", l.GetStoppedOn()}
			if l.Everyone {
				cells[len(cells)-2] = "true"
			}
			err = cmp.Or(err, out.Write(cells[:width]))
		}
		return err
	})
	if err != nil {
		return err
	}
	begin(false, false)
	out.Flush()
	return out.Error()
}

// eachExported passes on the rows of all pages, until there is an error.
func eachExported(all pages, write func(*changesv1.Row) error) error {
	for page, err := range all {
		for i := 0; err == nil && i < len(page.Rows); i++ {
			err = write(page.Rows[i])
		}
		if err != nil {
			return err
		}
	}
	return nil
}
