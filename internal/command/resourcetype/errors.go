package resourcetype

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	usagev1 "github.com/remit-io/remit/proto/usage/v1"
)

const (
	// maxExamples is how many records of a group are shown without --all, and maxGroups how many groups.
	maxExamples, maxGroups = 3, 100
	// recently is for how long a node's start is worth a note: it has not yet seen the requests of a daily job.
	recently = 24 * time.Hour
	// maxClockSkew is how far --since can be ahead of this machine's clock, if it comes from a node's.
	maxClockSkew = time.Minute
)

const sinceUsage = "ignore the requests that last failed to fit before this time, such as 2h or 2026-12-01"

func newErrorsCommand(c *api.Connection) *cobra.Command {
	var (
		fresh api.Freshness
		since cli.Moment
		all   bool
	)
	cmd := &cobra.Command{
		Use:        "errors",
		SuggestFor: []string{"check", "validate"},
		Short:      "List the requests and stored data that do not fit the resource types",
		Long: `Lists the requests and the stored records that do not fit the resource types. Errors that probably
have one cause are grouped, with a count and examples.

Requests are counted since the types last changed. After you have fixed an application, use --since
to ignore its earlier requests.

The exit code is 0 if everything fits and 1 if there are errors. It is 2 if the result is unknown,
because the project has no types, or a node did not respond or vanished during the period.`,
		Example: `  remit type errors
  remit type errors --since 2h
  remit type errors --all -o json`,
		Args: cli.ExactArgs(),
		RunE: withTypes(c, &fresh, func(cmd *cobra.Command, types api.Types, _ []string) error {
			if types.Schema == nil {
				return noTypes(c)
			}
			f, err := find(cmd.Context(), c, types, since.Time, all)
			if err != nil {
				return err
			}
			f.noteGaps(cmd)
			write := f.writeText
			if c.Output == cli.AsJSON {
				write = f.writeJSON
			}
			switch err := write(cmd.OutOrStdout()); {
			case err != nil:
				return err
			case !f.isEmpty():
				return cli.ErrDiffers
			case len(f.requests.GetMissingNodes()) > 0:
				return &cli.Failure{Message: "no type errors were found, but the requests of some nodes are missing", Hint: api.GapHint(f.requests)}
			}
			cmd.PrintErrln("All requests and stored records fit the resource types.")
			return nil
		}),
	}
	cmd.Flags().BoolVar(&all, "all", false, "list every stored record that does not fit, instead of a few examples")
	cmd.Flags().Var(&since, "since", sinceUsage)
	fresh.AddFlags(cmd)
	return cmd
}

// findings are what does not fit the types of a project.
type findings struct {
	requests *usagev1.GetTypeErrorsResponse
	stored   int            // the number of records
	groups   []*recordGroup // the largest first; their counts can add up to less
}

// A recordGroup has the stored records of one kind that probably have one cause.
type recordGroup struct {
	count    int
	examples []*accessv1.StoredTypeError
}

func (f *findings) isEmpty() bool { return f.requests.GetCount() == 0 && f.stored == 0 }

// find reads the errors of requests, without the groups that ended before since, and then all stored ones.
func find(ctx context.Context, c *api.Connection, types api.Types, since *timestamppb.Timestamp, all bool) (*findings, error) {
	if since != nil && time.Until(since.AsTime()) > maxClockSkew {
		return nil, cli.Usagef("--since %s is in the future, which would ignore all requests: use an earlier time, or wait", cli.Instant(since))
	}
	requests, err := usagev1.NewUsageServiceClient(c.Node()).GetTypeErrors(ctx, &usagev1.GetTypeErrorsRequest{ProjectName: c.Project, Since: since})
	if err != nil {
		return nil, err
	}
	requests.Groups = slices.DeleteFunc(requests.Groups, func(g *usagev1.TypeErrorGroup) bool {
		isEarlier := since != nil && g.GetLastTime().AsTime().Before(since.AsTime())
		if isEarlier {
			requests.Count -= g.GetCount()
		}
		return isEarlier
	})
	requests.Rejected = min(requests.Rejected, requests.Count)
	f, byCause := &findings{requests: requests}, map[string]*recordGroup{}
	reset := func() { f.stored, f.groups, byCause = 0, nil, map[string]*recordGroup{} }
	_, err = (&api.Paging{Limit: math.MaxInt}).EachKept(reset, func(page *paginationv1.PaginationRequest) (int, *paginationv1.PaginationResponse, error) {
		response, err := c.Access().ListStoredTypeErrors(ctx, &accessv1.ListStoredTypeErrorsRequest{
			ProjectName: c.Project, Pagination: page, Consistency: permissionsv1.Consistency_AT_LEAST_AS_FRESH, Token: types.Response.GetToken(),
		})
		for _, e := range response.GetErrors() {
			cause := causeOf(types.Schema, e)
			if f.stored++; byCause[cause] == nil && (all || len(f.groups) < maxGroups) {
				byCause[cause] = &recordGroup{}
				f.groups = append(f.groups, byCause[cause])
			}
			if g := byCause[cause]; g != nil {
				if g.count++; all || g.count <= maxExamples {
					g.examples = append(g.examples, e)
				}
			}
		}
		return 0, response.GetPagination(), err
	})
	slices.SortStableFunc(f.groups, func(a, b *recordGroup) int { return cmp.Compare(b.count, a.count) })
	return f, err
}

var errorKinds = map[accessv1.TypeErrorKind]fsm.TypeErrorKind{
	accessv1.TypeErrorKind_WRONG_PATH: fsm.WrongPath, accessv1.TypeErrorKind_WRONG_LINK: fsm.WrongLink,
}

func causeOf(s *fsm.Schema, stored *accessv1.StoredTypeError) string {
	e := stored.GetError()
	return stored.GetRecordType().String() + " " +
		s.Cause(&fsm.TypeError{Kind: errorKinds[e.GetKind()], URI: e.GetResourceUri(), Parent: e.GetParentUri(), Name: e.GetValueName()})
}

// noteGaps says which requests were not counted.
func (f *findings) noteGaps(cmd *cobra.Command) {
	api.WarnOfMissingNodes(cmd, f.requests, "requests", "did not respond")
	if started := f.requests.GetNodesStarted(); time.Since(started.AsTime()) < recently {
		cmd.PrintErrf("note: a node started at %s: its earlier requests are missing\n", cli.Instant(started))
	}
}

func (f *findings) writeText(w io.Writer) error {
	_, err := io.WriteString(w, strings.Join(append(append(f.requestLines(), f.storedLines()...), ""), "\n"))
	return err
}

func (f *findings) requestLines() (lines []string) {
	left := f.requests.GetCount()
	if left == 0 {
		return nil
	}
	lines = []string{cli.Count(int(left), "request") + " did not fit:"}
	if rejected := f.requests.GetRejected(); rejected > 0 {
		lines[0] = fmt.Sprintf("%s did not fit (%d rejected):", cli.Count(int(left), "request"), rejected)
	}
	for _, g := range f.requests.GetGroups() {
		left -= g.GetCount()
		lines = append(lines, fmt.Sprintf("  %s, such as %s, last at %s", cli.Count(int(g.GetCount()), "request"), g.GetCall(), cli.Instant(g.GetLastTime())),
			"    "+messageOf(g.GetExample()))
	}
	if left > 0 {
		lines = append(lines, fmt.Sprintf("  … and %d with other errors", left))
	}
	return lines
}

func (f *findings) storedLines() (lines []string) {
	left := f.stored
	if left == 0 {
		return nil
	}
	lines = []string{cli.Count(left, "stored record") + " did not fit:"}
	for _, g := range f.groups {
		left -= g.count
		lines = append(lines, fmt.Sprintf("  %s: %s", cli.Count(g.count, recordNoun(g.examples[0].GetRecordType())), messageOf(g.examples[0].GetError())))
		for _, e := range g.examples {
			lines = append(lines, "    "+describeRecord(e))
		}
		if more := g.count - len(g.examples); more > 0 {
			lines = append(lines, fmt.Sprintf("    … and %d more: remit type errors --all lists them", more))
		}
	}
	if left > 0 {
		lines = append(lines, fmt.Sprintf("  … and %d with other errors: remit type errors --all lists them", left))
	}
	return lines
}

func messageOf(e *accessv1.TypeError) string { return cli.Printable(cli.InShellWords(e.GetMessage())) }

func recordNoun(kind historyv1.RecordType) string {
	switch kind {
	case historyv1.RecordType_RESOURCE:
		return "closed resource"
	case historyv1.RecordType_RESOURCE_STOP:
		return "stop"
	}
	return strings.ReplaceAll(strings.ToLower(kind.String()), "_", " ")
}

// describeRecord identifies a record among those of its kind.
func describeRecord(stored *accessv1.StoredTypeError) string {
	e, name := stored.GetError(), cli.Principal(&accessv1.Holder{PrincipalId: stored.GetName(), Everyone: stored.GetEveryone()}, cli.Name)
	switch kind := stored.GetRecordType(); {
	case e.GetCondition() != "":
		return name + " if " + cli.ShellWord(e.GetCondition())
	case kind == historyv1.RecordType_ROLE || kind == historyv1.RecordType_GROUP: // whose name has the scope
		return name
	case e.GetParentUri() != "":
		return cli.Name(e.GetResourceUri()) + " to " + cli.Name(e.GetParentUri())
	case api.IsLinkType(kind):
		return "from or to " + cli.Name(e.GetResourceUri())
	case stored.GetName() != "" || stored.GetEveryone():
		return name + " on " + cli.Name(e.GetResourceUri())
	}
	return cli.Name(e.GetResourceUri())
}

// apiJSON embeds a message in other JSON as the CLI prints it by itself.
type apiJSON struct{ proto.Message }

func (m apiJSON) MarshalJSON() ([]byte, error) {
	var text bytes.Buffer
	err := cli.WriteJSON(&text, m.Message)
	return text.Bytes(), err
}

func (f *findings) writeJSON(w io.Writer) error {
	type group struct {
		Count    int              `json:"count"`
		Examples []json.Marshaler `json:"examples"`
	}
	groups := make([]group, len(f.groups))
	for i, g := range f.groups {
		groups[i] = group{g.count, cli.Map(g.examples, func(e *accessv1.StoredTypeError) json.Marshaler { return apiJSON{e} })}
	}
	return cli.WriteIndented(w, map[string]any{"requests": apiJSON{f.requests}, "stored": map[string]any{"count": f.stored, "groups": groups}})
}
