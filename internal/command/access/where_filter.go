package access

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index/sqlfilter"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/checkflags"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

const listFilterText = `

With --resource, it prints a filter that selects the rows of your table on which the principal has
PERMISSION. --resource, --parent and --column are then templates, in which {column} or {column:type}
stands for a column's value. The types are text (the default), escaped, int, uuid, bool, decimal and
path. Declare int and uuid columns, so that PostgreSQL can use their indexes. The filter is an
expression tree or, with --sql, a condition followed by its parameters. With --store, it is JSON for
OpenSearch or Qdrant, in which --field gives a column the name that it has in the index.

--type takes these templates from a resource type. A --value replaces the column of that value.

A filter names every linked resource that the principal can access. To keep it small in a large tenant,
--fixed limits it to the rows in which a column has one value, such as those of one folder.`

// listFilter has the flags with which where describes a table.
type listFilter struct {
	typeName string
	resource string
	columns  checkflags.Values
	fixed    columnValues
	dialect  sqlDialect
	store    string
	fields   columnValues
}

func (f *listFilter) addFlags(cmd *cobra.Command, links *checkflags.Parents) {
	cmd.Flags().StringVar(&f.resource, "resource", "", "print a filter for a table whose rows have this resource `template`, such as '/doc/{id:int}'")
	cmd.Flags().StringVar(&f.typeName, "type", "", "print a filter for the table of the resource type with this `name`")
	cmd.Flags().Var(valueTemplates{&f.columns}, "column", "condition `value` that comes from the row, such as 'author=user:{author_id}'; can be repeated")
	f.fixed.syntax = "COLUMN=VALUE, such as folder_id=3"
	cmd.Flags().Var(&f.fixed, "fixed", "select only the rows in which a `column` has a value, such as folder_id=3; can be repeated")
	cmd.Flags().Var(&f.dialect, "sql", "print the filter in this SQL `dialect`: postgres, mysql or sqlite")
	cmd.Flags().StringVar(&f.store, "store", "", "print the filter as JSON for this `store`: opensearch or qdrant")
	f.fields.syntax = "COLUMN=FIELD, such as id=metadata.page_id"
	cmd.Flags().Var(&f.fields, "field", "`name` of a column in the index of --store, such as id=metadata.page_id; can be repeated")
	parent := cmd.Flag("parent")
	parent.Value = parentTemplates{links}
	parent.Usage = "`link` for this request only, as CHILD=PARENT, or with --resource as [CHILD=]TEMPLATE; can be repeated"
}

// isWanted reports whether the command line asks for a filter, and rejects flags that would have no effect.
func (f *listFilter) isWanted(cmd *cobra.Command, permission string) (bool, error) {
	isSet, flag := cmd.Flags().Changed, "--resource"
	if isSet("type") {
		flag = "--type"
	}
	switch {
	case !slices.ContainsFunc([]string{"type", "resource", "column", "fixed", "sql", "store", "field"}, isSet):
		return false, nil
	case isSet("store") && isSet("sql"):
		return false, cli.Usagef("--store cannot be combined with --sql: choose one form of the filter")
	case isSet("field") && !isSet("store"):
		return false, cli.Usagef("--field requires --store, such as --store qdrant")
	case isSet("type") && (isSet("resource") || isSet("column")):
		return false, cli.Usagef("--type cannot be combined with --resource or --column: it supplies their templates")
	case isSet("type") && f.typeName == "":
		return false, cli.Usagef("--type must not be empty")
	case f.resource+f.typeName == "":
		return false, cli.Usagef("a filter requires --resource with a template, such as '/doc/{id:int}', or --type")
	case permission == "":
		return false, cli.Usagef("%s requires a PERMISSION, such as document.read", flag)
	case isSet("limit") || isSet("cursor"):
		return false, cli.Usagef("--limit and --cursor cannot be combined with %s: a filter is always complete", flag)
	}
	return true, nil
}

// takeType takes the templates from the type that --type names, if any.
func (f *listFilter) takeType(c *api.Connection, cmd *cobra.Command, fresh api.Freshness, asked *question) error {
	if f.typeName == "" {
		return nil
	}
	types, err := c.ReadTypes(cmd.Context(), fresh)
	if err != nil {
		return api.ExplainLook(err, "--type reads the resource types, which requires permission.list; --resource does not")
	}
	t, err := types.Find(c, f.typeName)
	if err != nil {
		return err
	}
	f.resource, f.columns = t.Path, maps.Clone(t.Values)
	for name := range asked.Values {
		delete(f.columns, name)
	}
	for _, p := range t.Parents {
		asked.Parents = append(asked.Parents, &permissionsv1.Link{ResourceUri: p.Child, ParentUri: p.Parent})
	}
	return nil
}

var templateColumn = regexp.MustCompile(`\{[\w.]+(:\w+)?\}`)

// warn points out descriptions that are valid, but probably select other rows than the user means.
func (f *listFilter) warn(cmd *cobra.Command, constants checkflags.Values) {
	switch {
	case !templateColumn.MatchString(f.resource):
		cmd.PrintErrf("warning: --resource %s has no {column}, so all rows have this same resource: did you mean a template, such as '/doc/{id:int}'?\n",
			cli.Name(f.resource))
	case strings.Contains(f.resource, "/${"):
		cmd.PrintErrf("warning: the $ in --resource %s is literal text: write a column as {id}, not ${id}\n", cli.Name(f.resource))
	}
	for _, name := range slices.Sorted(maps.Keys(constants)) {
		if templateColumn.MatchString(constants[name]) {
			cmd.PrintErrf("warning: --value %s is literal text: to take the value from the row, use --column\n", cli.Name(name+"="+constants[name]))
		}
	}
}

// searchIndex returns nil without --store.
func (f *listFilter) searchIndex(cmd *cobra.Command) *accessv1.SearchIndex {
	if !cmd.Flags().Changed("store") {
		return nil
	}
	return &accessv1.SearchIndex{Store: f.store, Fields: f.fields.Values}
}

func (f *listFilter) print(c *api.Connection, cmd *cobra.Command, response *accessv1.GetListFilterResponse) error {
	if f.searchIndex(cmd) != nil {
		if response.SearchFilter == nil {
			return api.ErrOlderNode
		}
		return c.Print(cmd, response, func() error { return cli.WriteLines(cmd, []string{escapeControls(response.GetSearchFilter())}) })
	}
	if len(f.fixed.Values) > 0 && response.GetCandidates() == nil { // the node has ignored --fixed, so the filter selects too many rows
		return api.ErrOlderNode
	}
	if f.dialect == "" {
		return c.Print(cmd, response, func() error { return cli.WriteLines(cmd, treeLines(response.GetFilter(), "")) })
	}
	where, args, err := sqlRenderers[f.dialect](sqlfilter.Filter{Tree: response.GetFilter()})
	if err != nil {
		return err
	}
	if c.Output == cli.AsJSON {
		return cli.WriteIndented(cmd.OutOrStdout(), map[string]any{"sql": where, "parameters": append([]any{}, args...), "token": response.GetToken()})
	}
	lines, sign := []string{where}, "?"
	if f.dialect == "postgres" {
		sign = "$"
	}
	for i, arg := range args {
		if text, ok := arg.(string); ok {
			arg = cli.Name(text)
		}
		lines = append(lines, fmt.Sprintf("-- %s%d = %v", sign, i+1, arg))
	}
	return cli.WriteLines(cmd, lines)
}

// escapeControls escapes the control characters that JSON allows in a string, which a terminal would interpret.
func escapeControls(json string) string {
	var escaped strings.Builder
	for _, r := range json {
		if unicode.IsControl(r) {
			fmt.Fprintf(&escaped, `\u%04x`, r)
		} else {
			escaped.WriteRune(r)
		}
	}
	return escaped.String()
}

// treeLines has a line for each node, with operands indented below their operator.
func treeLines(e *accessv1.Expression, indent string) []string {
	var left, right []string
	for _, column := range e.GetColumns() {
		left = append(left, cli.Name(column.GetName()))
	}
	if len(left) > 0 {
		for values := range slices.Chunk(slices.Clone(e.Values), len(left)) {
			for i, value := range values {
				if values[i] = cli.Name(value); e.Columns[i].GetType() == accessv1.ColumnType_TEXT {
					values[i] = strconv.Quote(value)
				}
			}
			right = append(right, tuple(values))
		}
		if len(right) == 0 {
			left, right = left[:1], left[1:]
		}
	}
	lines := []string{indent + strings.TrimSpace(fmt.Sprintf("%s %v %s", tuple(left), e.GetOperator(), strings.Join(right, ", ")))}
	for _, operand := range e.GetOperands() {
		lines = append(lines, treeLines(operand, indent+"  ")...)
	}
	return lines
}

func tuple(items []string) string {
	if len(items) > 1 {
		return "(" + strings.Join(items, ", ") + ")"
	}
	return strings.Join(items, "")
}

// sqlDialect is the value of --sql.
type sqlDialect string

var sqlRenderers = map[sqlDialect]func(sqlfilter.Filter) (string, []any, error){
	"postgres": func(f sqlfilter.Filter) (string, []any, error) { return f.Postgres("$1") },
	"mysql":    sqlfilter.Filter.MySQL,
	"sqlite":   func(f sqlfilter.Filter) (string, []any, error) { return f.SQLite("?") },
}

func (d *sqlDialect) String() string { return string(*d) }

func (d *sqlDialect) Type() string { return "dialect" }

func (d *sqlDialect) Set(name string) error {
	if sqlRenderers[sqlDialect(name)] == nil {
		return errors.New("expected postgres, mysql (also for MariaDB) or sqlite")
	}
	*d = sqlDialect(name)
	return nil
}

// valueTemplates is the value of --column.
type valueTemplates struct{ *checkflags.Values }

func (v valueTemplates) Set(text string) error {
	if _, template, _ := strings.Cut(text, "="); !strings.Contains(template, "{") {
		return errors.New("expected NAME=TEMPLATE with a {column}, such as 'author=user:{author_id}'; for a constant, use --value")
	}
	return v.Values.Set(text)
}

// columnValues is the value of --fixed or --field.
type columnValues struct {
	checkflags.Values
	syntax string
}

func (f *columnValues) Set(text string) error {
	if name, _, found := strings.Cut(text, "="); !found || !fsm.IsValueName(name) {
		return errors.New("expected " + f.syntax)
	}
	return f.Values.Set(text)
}

// parentTemplates also accepts a path column at either end of a link. Every other template is a valid path.
type parentTemplates struct{ *checkflags.Parents }

func (p parentTemplates) Set(text string) error {
	at := strings.Index(text, "=/")
	switch {
	case at < 0 && strings.HasSuffix(text, ":path}"):
		at = strings.LastIndex(text, "={")
	case !strings.HasPrefix(text, "{"):
		return p.Parents.Set(text)
	}
	*p.Parents = append(*p.Parents, &permissionsv1.Link{ResourceUri: text[:max(at, 0)], ParentUri: text[at+1:]})
	return nil
}
