package databases

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	sdk "github.com/remit-io/remit/clients/remit"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// A pageCase is a list to read page by page, by descending primary key. Its project stays on the node, for all SDKs.
type pageCase struct {
	name    string
	request *accessv1.GetListFilterRequest
	size    int
	allowed []int // by checks, in that order
}

// verifyPages draws lists, and compares the pages of the Go SDK with checks. Small caps make the helper scan and escalate.
func verifyPages(t *testing.T, node remit, databases []database, firstSeed int) (all []pageCase) {
	strategies := map[string]int{}
	for i := range testsize.Of(30, 90) {
		c := drawPageCase(t, node, firstSeed+i)
		client, err := sdk.New(sdk.Config{Addresses: []string{node.node.GRPC}, Key: node.node.Key, Project: c.request.ProjectName})
		must(t, err)
		d := databases[i%len(databases)]
		if got, err := c.read(t.Context(), client, d, strategies); err != nil || !slices.Equal(got, c.allowed) {
			t.Errorf("%s, %s: the pages have %v, but checks allow %v: %v\nrequest: %v", c.name, d.name, got, c.allowed, err, c.request)
		}
		client.Close()
		all = append(all, c)
	}
	if t.Logf("pages: %v", strategies); min(strategies["filter"], strategies["checks"], strategies["checks, then a filter"]) < 3 {
		t.Errorf("too few pages use one of the three strategies: %v", strategies)
	}
	return all
}

func drawPageCase(t *testing.T, node remit, seed int) pageCase {
	p := drawProject(seed)
	checked, err := newSlot(node, fmt.Sprint("pages", seed)).evaluate(t.Context(), p)
	must(t, err)
	c := pageCase{name: fmt.Sprint("pages of seed ", seed), request: p.request, size: 2 + p.IntN(12), allowed: checked.allowed}
	slices.Reverse(c.allowed)
	c.request.MaxValues = []int32{0, 1, 1, 16, 64, 128}[p.IntN(6)]
	if len(c.allowed) == 0 || p.oneIn(2) {
		return c
	}
	row := tableRows[c.allowed[p.IntN(len(c.allowed))]]
	lacksParent := slices.ContainsFunc(p.templates, func(template string) bool {
		_, ok := row.fill(template)
		return !ok
	})
	_, placeholder, _ := strings.Cut(p.pick(p.templates...), "{")
	column := placeholder[:strings.IndexAny(placeholder, ":}")]
	if value := row[column]; !lacksParent && !strings.HasSuffix(column, "path") {
		c.request.FixedColumns = map[string]string{column: value}
		c.allowed = slices.DeleteFunc(c.allowed, func(pk int) bool {
			other, ok := tableRows[pk][column]
			return !ok || other != value
		})
	}
	return c
}

// read returns the keys of all pages, and counts how those were filled.
func (c pageCase) read(ctx context.Context, client *sdk.Client, d database, strategies map[string]int) (keys []int, _ error) {
	r := c.request
	who := sdk.Subject{Principal: r.PrincipalId, Everyone: r.Everyone, Groups: r.Groups}
	if r.Acting != nil {
		who.Principal, who.Everyone, who.Actor = r.Acting.PrincipalId, r.Acting.Everyone, r.Acting.ActorId
	}
	table := sdk.Table{Resource: r.ResourceTemplate, Values: r.ValueTemplates}
	for _, link := range r.ParentTemplates {
		table.Links = append(table.Links, sdk.Link{Resource: link.ResourceUri, Parent: link.ParentUri})
	}
	options := []sdk.QuestionOption{sdk.Below(r.Below), sdk.Values(r.Values), sdk.MaxValues(int(r.MaxValues))}
	for column, value := range r.FixedColumns {
		options = append(options, sdk.Fixed(column, value))
	}
	var strategy string
	var candidates *accessv1.Expression
	page := sdk.Page[object]{Size: c.size, Query: func(ctx context.Context, filter sdk.ListFilter, after *object, limit int) ([]object, error) {
		switch {
		case strategy == "" && limit == c.size:
			strategy = "filter"
		case strategy == "":
			strategy, candidates = "checks", filter.Tree
		case !proto.Equal(candidates, filter.Tree):
			strategy = "checks, then a filter"
		}
		return d.rowsAfter(ctx, filter, after, limit)
	}}
	for {
		strategy = ""
		rows, err := sdk.ListPage(ctx, client, who, r.Permission, table, func(row object) map[string]any { return row }, page, options...)
		for _, row := range rows {
			keys = append(keys, int(row["pk"].(int64)))
		}
		if strategies[strategy]++; len(rows) != c.size {
			return keys, err
		}
		page.After = &rows[len(rows)-1]
	}
}

func (d database) rowsAfter(ctx context.Context, filter sdk.ListFilter, after *object, limit int) ([]object, error) {
	where, args, err := d.render(filter.Filter)
	if err != nil {
		return nil, err
	}
	if after != nil {
		where += fmt.Sprint(" AND pk < ", (*after)["pk"])
	}
	return d.rows(ctx, fmt.Sprintf("SELECT * FROM docs WHERE %s ORDER BY pk DESC LIMIT %d", where, limit), args...)
}

// rows returns the values as the driver has them.
func (d database) rows(ctx context.Context, query string, args ...any) (all []object, _ error) {
	rows, err := d.QueryContext(ctx, query, args...)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	names, err := rows.Columns()
	if err != nil {
		return nil, err
	}
	for rows.Next() {
		cells, row := make([]any, len(names)), object{}
		for i := range cells {
			cells[i] = new(any)
		}
		if err := rows.Scan(cells...); err != nil {
			return nil, err
		}
		for i, name := range names {
			row[name] = *cells[i].(*any)
		}
		all = append(all, row)
	}
	return all, rows.Err()
}

func (c pageCase) encode(t *testing.T) object {
	request, err := protojson.MarshalOptions{UseProtoNames: true, EmitUnpopulated: true}.Marshal(c.request)
	must(t, err)
	return object{"name": c.name, "table": "docs", "request": json.RawMessage(request), "size": c.size, "allowed": c.allowed}
}
