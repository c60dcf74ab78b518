package checkflags

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// RowText explains --row.
const RowText = `

--row gives a column of the resource's row, from which its resource type derives the parents and
values. The columns of the path come from --on. An empty value, as in team_id=, is NULL. Until all
columns are given, the output says what the result depends on.`

// A Row is the value of --row. An empty text is NULL.
type Row struct {
	columns Values
	types   *api.Types // once they are read
}

// AddFlag adds --row.
func (r *Row) AddFlag(c *api.Connection, cmd *cobra.Command) {
	if !c.Admin {
		cmd.Flags().Var(r, "row", "`column` of the resource's row, such as team_id=4, or team_id= for NULL; can be repeated")
	}
}

func (r *Row) String() string { return "" }

// Type is that of the flags of pflag that can be repeated.
func (r *Row) Type() string { return "stringArray" }

func (r *Row) Set(text string) error {
	if name, _, found := strings.Cut(text, "="); !found || !fsm.IsValueName(name) {
		return errors.New("expected COLUMN=VALUE, such as team_id=4, or COLUMN= for NULL")
	}
	return r.columns.Set(text)
}

// IsGiven reports whether it has any column.
func (r *Row) IsGiven() bool { return len(r.columns) > 0 }

// IsNull reports whether a column is given as NULL.
func (r *Row) IsNull(column string) bool {
	value, isGiven := r.columns[column]
	return isGiven && value == ""
}

// Peek returns the project's types, as far as the key may read them.
func (r *Row) Peek(c *api.Connection, cmd *cobra.Command) api.Types {
	if r.types == nil {
		r.types = new(c.PeekAtTypes(cmd.Context()))
	}
	return *r.types
}

// Bind adds the parents and values that the row gives a resource to those of a request.
func (r *Row) Bind(c *api.Connection, cmd *cobra.Command, fresh api.Freshness, resource string, links *Parents, sent *Values) error {
	if !r.IsGiven() {
		return nil
	}
	uri, err := index.ParseURI(resource)
	if err != nil {
		return err
	}
	types, err := c.ReadTypes(cmd.Context(), fresh)
	if err != nil {
		return api.ExplainLook(err, "--row reads the resource types, which requires permission.list; --parent and --value do not")
	}
	r.types = &types
	t := types.TypeOf(uri)
	if t == nil {
		why := cmp.Or(types.Misfit(types.CheckPath(uri)), cli.Name(uri)+" has no resource type")
		return &cli.Failure{Message: "--row: " + why, Hint: "use --parent and --value for a resource without a type"}
	}
	for _, v := range types.RequestValues() {
		if _, isGiven := r.columns[v.Name]; isGiven && !hasColumn(t, v.Name) {
			return cli.Usagef("--row: %s comes from the request, not from the row: use --value %[1]s=...", v.Name)
		}
	}
	bound, err := r.boundTo(t, uri)
	if err != nil {
		return cli.Usagef("--row: %v", err)
	}
	r.noteInvalidSegments(cmd, t)
	for _, link := range bound.Parents {
		*links = append(*links, &permissionsv1.Link{ResourceUri: link.Child, ParentUri: link.Parent})
	}
	for _, v := range t.RowValues {
		_, isSent := (*sent)[v.Name]
		if value, isBound := bound.Values[v.Name]; isSent && (r.IsNull(v.Column) || isBound && value != (*sent)[v.Name]) {
			return cli.Usagef("--value %s contradicts the column %s: omit one of them", v.Name, v.Column)
		} else if isBound && !isSent {
			_ = sent.Set(v.Name + "=" + value) // the name is valid and new
		}
	}
	return nil
}

func hasColumn(t *fsm.ResourceType, name string) bool {
	return slices.ContainsFunc(t.Columns, func(c fsm.Column) bool { return c.Name == name })
}

func (r *Row) boundTo(t *fsm.ResourceType, uri string) (fsm.BoundRow, error) {
	all := t.RowOf(uri)
	for _, name := range slices.Sorted(maps.Keys(r.columns)) {
		value := r.columns[name]
		if inPath, ok := all[name]; ok && inPath != value {
			return fsm.BoundRow{}, fmt.Errorf("the column %s is %s in the path %s: omit it", name, cli.Name(inPath), cli.Name(uri))
		}
		if value != "" || !hasColumn(t, name) { // Bind rejects an unknown column, with a suggestion
			all[name] = value
		}
	}
	bound, err := t.Bind(all)
	if err != nil && slices.ContainsFunc(slices.Collect(maps.Values(r.columns)), func(v string) bool { return strings.EqualFold(v, "null") }) {
		err = fmt.Errorf("%w; for NULL, leave the value empty", err)
	}
	return bound, err
}

// noteInvalidSegments says which parents the row lacks although their column is given, as for a whole path in place of an ID.
func (r *Row) noteInvalidSegments(cmd *cobra.Command, t *fsm.ResourceType) {
	for _, e := range t.Edges {
		for _, p := range e.Parent {
			value, segment := r.columns[p.Column], fsm.ResourceType{Resource: fsm.Template{p}, Columns: t.Columns}
			if _, err := segment.Bind(fsm.Row{p.Column: value}); value != "" && err != nil {
				cmd.PrintErrf("note: the row has no %s, because the column %s is %s, which is not a valid path segment.\n",
					cli.Name(e.ParentName()), p.Column, cli.Name(value))
			}
		}
	}
}

// ColumnOf returns the column from which a resource's type takes a value. It is empty if there is none, or the types were not read.
func (r *Row) ColumnOf(uri, value string) string {
	if t := r.TypeOf(uri); t != nil {
		for _, v := range t.RowValues {
			if v.Name == value {
				return v.Column
			}
		}
	}
	return ""
}

// HasNullValue reports whether the row settles that a resource lacks one of its values.
func (r *Row) HasNullValue(uri string) bool {
	t := r.TypeOf(uri)
	return t != nil && slices.ContainsFunc(t.RowValues, func(v fsm.TypeValue) bool { return r.IsNull(v.Column) })
}

// TypeOf returns nil if a resource has no type, or the types were not read.
func (r *Row) TypeOf(resource string) *fsm.ResourceType {
	uri, err := index.ParseURI(resource)
	if err != nil || r.types == nil {
		return nil
	}
	return r.types.TypeOf(uri)
}
