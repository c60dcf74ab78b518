package databases

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/index/sqlfilter"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// sharedProjects is how many projects are tested by default, and with the other SDKs unless REMIT_TEST_PROJECTS is set.
const sharedProjects = 300

// TestProjects verifies, for random projects, that each database selects exactly the rows that the node's checks allow.
func TestProjects(t *testing.T) {
	const workers = 4
	defer debug.SetGCPercent(debug.SetGCPercent(1000)) // the heap is small, and CPU time limits the number of projects
	count := testsize.Of(sharedProjects, 3000)
	count, first := setting(t, "REMIT_TEST_PROJECTS", count), setting(t, "REMIT_TEST_SEED", 0)
	databases, node := startDatabases(t), startRemit(t, "GOGC=400", "GOMAXPROCS=1")
	for _, d := range databases {
		createTable(t, d)
	}
	drivers := [][]database{databases, withLibPQ(t, databases)}
	rare := rareCases()
	for _, c := range rare {
		if err := c.verify(databases...); err != nil {
			t.Errorf("%s: %v", c.name, err)
		}
	}
	for _, d := range databases {
		requireOwnConditionIsHarmless(t, d)
	}
	slots := make(chan *slot, workers)
	for i := range workers {
		slots <- newSlot(node, fmt.Sprint("slot", i))
	}
	shared, seen := make([]filterCase, setting(t, "REMIT_TEST_PROJECTS", sharedProjects)), coverage{counts: map[string]int{}}
	must(t, harness.Each(t.Context(), workers, count, func(ctx context.Context, i int) error {
		seed, s := first+i, <-slots
		defer func() { slots <- s }()
		p := drawProject(seed)
		c, err := s.evaluate(ctx, p)
		if err == nil {
			seen.add(p, c)
			c.name = fmt.Sprint("seed ", seed)
			pad(c.tree, seed)
			err = c.verify(drivers[p.IntN(2)]...)
		}
		if err != nil {
			return fmt.Errorf("seed %d: %w\nrequest: %v\nproject: %v", seed, err, p.request, p.build)
		}
		if i < len(shared) {
			shared[i] = c
		}
		return nil
	}))
	if t.Logf("%d projects: %v", count, seen.counts); count >= sharedProjects {
		seen.require(t, count)
	}
	runSDKs(t, node, databases, append(shared, rare...), verifyPages(t, node, databases, first), verifyColumnTypes(t, node, databases))
}

// rareCases returns lookups of text that too few random projects have.
func rareCases() (all []filterCase) {
	for _, lookup := range [][]string{
		{"folder_id", "7f3a"}, {"id", "shared"}, {"workspace_id", "6.6x"}, // MySQL reads a number from each
		{"label", "ß", "日本"}, {"label", "a", "😀", "ä", "日本"}, {"uid", uuids[0], "日"}, // the column's character set lacks a character
	} {
		column, values := lookup[0], lookup[1:]
		c := filterCase{name: fmt.Sprint(column, " in ", values), tree: textList(accessv1.Operator_IN, column, values...), allowed: []int{}}
		for pk, row := range tableRows {
			if slices.Contains(values, row[column]) {
				c.allowed = append(c.allowed, pk)
			}
		}
		all = append(all, c)
	}
	return all
}

func textList(operator accessv1.Operator, column string, values ...string) *accessv1.Expression {
	return &accessv1.Expression{Operator: operator, Columns: []*accessv1.Column{{Name: column, Type: accessv1.ColumnType_TEXT}}, Values: values}
}

// requireOwnConditionIsHarmless verifies that a filter still excludes a row if the application looks it up by a malformed ID.
func requireOwnConditionIsHarmless(t *testing.T, d database) {
	if d.dialect != "mysql" { // the others do not read a number from such text
		return
	}
	where, args, err := d.render(sqlfilter.Filter{Tree: textList(accessv1.Operator_NOT_IN, "id", "7")})
	must(t, err)
	for _, id := range []string{"7f3a", "6.6x"} {
		if keys, err := d.keys("SELECT pk FROM docs WHERE id = ? AND "+where, append([]any{id}, args...)); len(keys) > 0 || err != nil {
			t.Errorf("%s: the ID %s selects the excluded rows %v: %v", d.name, id, keys, err)
		}
	}
}

func setting(t *testing.T, name string, otherwise int) int {
	t.Helper()
	n, err := strconv.Atoi(cmp.Or(os.Getenv(name), strconv.Itoa(otherwise)))
	if err != nil || n < 0 {
		t.Fatalf("invalid %s %q: expected a whole number", name, os.Getenv(name))
	}
	return n
}

// A slot is a project on the node that holds one random project after another.
type slot struct {
	harness.Client
	clear []*changesv1.Change
}

func newSlot(r remit, name string) *slot {
	s := &slot{Client: r.node.In(name)}
	must(r.t, s.CreateProject(r.t.Context()))
	changes := []object{
		{"create_permission": object{"name": "read"}}, {"create_group": object{"name": "group:stored"}}, {"create_group": object{"name": "group:sent"}},
	}
	for _, name := range requirable {
		changes = append(changes, object{"create_permission": object{"name": name}})
	}
	changes = append(changes, object{"create_role": object{"name": requiredRole, "permissions": requirable}})
	for _, role := range roles {
		definition := object{"name": role[0], "permissions": []string{"read"}}
		if len(role) > 1 {
			definition = object{"name": role[0], "included_roles": object{"roles": role[1:]}}
		}
		changes = append(changes, object{"create_role": definition})
	}
	r.post("/changes-service/v1/changes", object{"project_name": name, "changes": changes}, nil)
	return s
}

// A filterCase is a filter, and the primary keys that it must select.
type filterCase struct {
	name    string
	tree    *accessv1.Expression
	allowed []int
	denied  int // how many checks were
}

// evaluate stores a project, gets its filter, and checks each row.
func (s *slot) evaluate(ctx context.Context, p *project) (c filterCase, err error) {
	if _, err := changesv1.NewChangesServiceClient(s).Apply(ctx, &changesv1.ApplyRequest{ProjectName: s.Project, Changes: append(s.clear, p.build...)}); err != nil {
		return c, err
	}
	s.clear, p.request.ProjectName = p.clear, s.Project
	access := accessv1.NewAccessServiceClient(s)
	filter, err := access.GetListFilter(ctx, p.request)
	if err != nil {
		return c, err
	}
	batch, keys := &accessv1.BatchCheckRequest{ProjectName: s.Project}, []int{}
	for pk, row := range tableRows {
		if check := row.check(p.request); check != nil {
			batch.Checks, keys = append(batch.Checks, check), append(keys, pk)
		}
	}
	checked, err := access.BatchCheck(ctx, batch)
	c.tree, c.allowed = filter.Filter, []int{}
	for i, result := range checked.GetResults() {
		switch {
		case result.Error != nil:
			return c, fmt.Errorf("%v: %v", batch.Checks[i], result.Error)
		case result.Allowed:
			c.allowed = append(c.allowed, keys[i])
		default:
			c.denied++
		}
	}
	return c, err
}

// check returns the row's check, or nil if the row has no resource in the requested subtree.
func (r tableRow) check(request *accessv1.GetListFilterRequest) *accessv1.Question {
	uri, ok := r.fill(request.ResourceTemplate)
	if !ok || !index.Covers(cmp.Or(request.Below, "/"), uri) {
		return nil
	}
	q := &accessv1.Question{
		PrincipalId: request.PrincipalId, Everyone: request.Everyone, Acting: request.Acting, Groups: request.Groups, Permission: request.Permission,
		ResourceUri: uri, Values: map[string]string{},
	}
	maps.Copy(q.Values, request.Values)
	for name, template := range request.ValueTemplates {
		if value, ok := r.fill(template); ok {
			q.Values[name] = value
		}
	}
	for _, link := range request.ParentTemplates {
		child, hasChild := r.fill(cmp.Or(link.ResourceUri, request.ResourceTemplate))
		if parent, ok := r.fill(link.ParentUri); ok && hasChild {
			q.Parents = append(q.Parents, &permissionsv1.Link{ResourceUri: child, ParentUri: parent})
		}
	}
	return q
}

func (c filterCase) verify(databases ...database) error {
	for _, d := range databases {
		where, args, err := d.render(sqlfilter.Filter{Tree: c.tree})
		if err != nil {
			return err
		}
		selected, err := d.keys("SELECT pk FROM docs WHERE "+where, args)
		if slices.Sort(selected); err == nil && !slices.Equal(selected, c.allowed) {
			err = fmt.Errorf("selected %v, but checks allow %v", selected, c.allowed)
			for pk, row := range tableRows {
				if slices.Contains(selected, pk) != slices.Contains(c.allowed, pk) {
					err = fmt.Errorf("%w; see %q", err, row)
					break
				}
			}
		}
		if err != nil {
			return fmt.Errorf("%s: %w\n%.3000s\n%.1000s", d.name, err, where, fmt.Sprintf("%#v", args))
		}
	}
	return nil
}

func walk(e *accessv1.Expression, visit func(*accessv1.Expression)) {
	visit(e)
	for _, operand := range e.Operands {
		walk(operand, visit)
	}
}

// pad adds values that no row has to the lists of some trees, because long lists get other SQL.
func pad(tree *accessv1.Expression, seed int) {
	var first, others int
	switch {
	case seed%2000 == 1 || seed < sharedProjects && seed%100 == 1: // more than any database has parameters
		first, others = 66_000, 12
	case seed%50 == 2:
		first, others = 1100, 60
	case seed%10 == 3:
		first, others = 60, 12
	}
	padLists(tree, first, others)
}

func padLists(tree *accessv1.Expression, count, others int) {
	walk(tree, func(e *accessv1.Expression) {
		operator := strings.TrimPrefix(e.Operator.String(), "NOT_")
		if operator != "IN" && operator != "UNDER" || e.Columns[0].Type == accessv1.ColumnType_BOOL {
			return
		}
		for i := range count / len(e.Columns) {
			value := strconv.Itoa(1000 + i)
			if operator == "UNDER" {
				value = strings.Repeat("/a", i%3) + "/" + value
			} else if e.Columns[0].Type == accessv1.ColumnType_UUID {
				value = fmt.Sprintf("11111111-0000-4000-8000-%012d", i)
			}
			e.Values = append(append(e.Values, value), e.Values[1:len(e.Columns)]...)
		}
		count = others
	})
}

// coverage counts what the cases exercise.
type coverage struct {
	sync.Mutex
	counts map[string]int
}

func (s *coverage) add(p *project, c filterCase) {
	s.Lock()
	defer s.Unlock()
	if len(c.allowed) == 0 || c.denied == 0 {
		return
	}
	s.counts["both results"]++
	if p.hasRequirements {
		s.counts["requirements"]++
	}
	if p.hasAlternatives {
		s.counts["alternatives"]++
	}
	if p.hasStops {
		s.counts["stops"]++
	}
	walk(c.tree, func(e *accessv1.Expression) {
		s.counts[e.Operator.String()]++
		if len(e.Columns) > 1 && len(e.Values) > 0 {
			s.counts[e.Operator.String()+" tuples"]++
		}
		for _, c := range e.Columns {
			s.counts[c.Type.String()]++
		}
	})
}

func (s *coverage) require(t *testing.T, projects int) {
	t.Helper()
	if n := s.counts["both results"]; n < projects*2/3 {
		t.Errorf("only %d of %d projects allow some rows and deny others", n, projects)
	}
	if n := min(s.counts["requirements"], s.counts["stops"]); n < projects/4 {
		t.Errorf("of %d projects, only %d such have requirements, or stops on resources", projects, n)
	}
	for _, name := range slices.Concat(slices.Collect(maps.Keys(accessv1.Operator_value)), slices.Collect(maps.Keys(accessv1.ColumnType_value)),
		[]string{"IN tuples", "NOT_IN tuples", "alternatives"}) {
		if s.counts[name] == 0 && name != "ALWAYS" && name != "NEVER" && !strings.HasSuffix(name, "UNSPECIFIED") {
			t.Errorf("no such project has %s in its filter", name)
		}
	}
}
