package databases

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	sdk "github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/index/sqlfilter"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

const (
	guidePages  = 60
	guideUsers  = 4
	guideRounds = 25
)

// A treeShape is a way to store a page's ancestors.
type treeShape struct {
	name, column, sqlType string
	write                 func(ids, positions []string) string
}

// treeShapes are in the order of the guide.
var treeShapes = []treeShape{
	{"ltree", "path", "ltree", func(ids, _ []string) string { return strings.Join(ids, ".") }},
	{"array", "ancestors", "int[]", func(ids, _ []string) string { return "{" + strings.Join(ids, ",") + "}" }},
	{"treebeard", "path", "text", func(_, positions []string) string { return strings.Join(positions, "") }},
}

const treePolicy = `
permissions:
  page.read: {requires: [{if: private = false}]}
roles:
  viewer: [page.read]
`

// treeRestrictions continue the guide's mapping.
const treeRestrictions = `
  closed:
    with: {page: pages.id = page_id}
    rules:
      - close: {on: "{page.resource:path}", safe_in_lists: true}
  stops:
    with: {page: pages.id = page_id}
    rules:
      - stop: {who: "user:{user_id}", on: "{page.resource:path}", safe_in_lists: true}
`

type userOnPage struct{ user, page int }

// A treeModel decides by walking up the parents, without any path.
type treeModel struct {
	parents         [guidePages]int // page 0 is the root
	closed, private [guidePages]bool
	shares, stops   map[userOnPage]bool
}

// lineOf returns a page and its ancestors, from the page upwards.
func (m *treeModel) lineOf(page int) []int {
	line := []int{page}
	for page != 0 {
		page = m.parents[page]
		line = append(line, page)
	}
	return line
}

func (m *treeModel) allows(user, page int) bool {
	line := m.lineOf(page)
	isStopped := slices.ContainsFunc(line, func(at int) bool { return m.stops[userOnPage{user, at}] })
	if isStopped || m.private[page] {
		return false
	}
	for _, at := range line {
		if m.shares[userOnPage{user, at}] {
			return true
		}
		if m.closed[at] {
			return false
		}
	}
	return false
}

// ancestorsOf orders siblings by their IDs, so that a move also shifts the positions of other pages.
func (m *treeModel) ancestorsOf(page int, shape treeShape) string {
	var ids, positions []string
	for _, at := range slices.Backward(m.lineOf(page)) {
		position := 1
		for sibling := 1; sibling < at; sibling++ {
			if m.parents[sibling] == m.parents[at] {
				position++
			}
		}
		ids = append(ids, strconv.Itoa(at))
		positions = append(positions, fmt.Sprintf("%04d", position))
	}
	return shape.write(ids, positions)
}

// TestMappingOfALargeTree follows the list guide's section on large trees. After each move, lists and checks must agree with a model.
func TestMappingOfALargeTree(t *testing.T) {
	t.Parallel()
	guide, err := os.ReadFile("../../../docs/guides/list-filtering.md")
	must(t, err)
	_, section, _ := strings.Cut(string(guide), "\n## Large trees\n")
	section, _, _ = strings.Cut(section, "\n## ")
	blocks := map[string][]string{}
	for _, block := range cookbookStep.FindAllStringSubmatch(section, -1) {
		blocks[block[1]] = append(blocks[block[1]], block[2])
	}
	if len(blocks["sql"]) != len(treeShapes) || len(blocks["yaml"]) != 1 {
		t.Fatalf("the guide has other examples: %q", blocks)
	}
	pg := newPostgres(t, memoryDir(t), "fsync=off")
	for i, shape := range treeShapes {
		t.Run(shape.name, func(t *testing.T) {
			g := &guideTree{
				mappingRig: newMappingRig(t, pg, startRemit(t).node),
				shape:      shape,
				random:     rand.New(rand.NewPCG(uint64(i), 1)),
				model:      treeModel{shares: map[userOnPage]bool{}, stops: map[userOnPage]bool{}},
			}
			g.follow(blocks["sql"][i], blocks["yaml"][0])
			if shape.name == "treebeard" { // a page whose parent is missing must not inherit from its grandparent
				g.exec(`INSERT INTO pages SELECT -1, path || 'ZZZZ0001', false FROM pages WHERE id = 0`)
				g.awaitValue("true", `SELECT resource IS NULL FROM pages WHERE id = -1`)
			}
		})
	}
}

type guideTree struct {
	*mappingRig
	shape  treeShape
	random *rand.Rand
	model  treeModel
}

func (g *guideTree) follow(migration, mapping string) {
	g.createTables()
	g.exec(migration)
	g.prints("applied", "apply --yes -f "+g.file(treePolicy))
	g.install(mapping + treeRestrictions)
	g.relay()
	client := g.client(sdk.Config{})
	allowed := 0
	for round := range guideRounds {
		g.changeAccess(round)
		g.move()
		g.awaitValue("false", `SELECT pending FROM remit_sync.freshness()`)
		for user := range guideUsers {
			allowed += g.compareWithModel(g.authorizer(client, user, patient), user)
		}
	}
	if decisions := guideRounds * guideUsers * guidePages; allowed < decisions/10 || allowed > decisions*9/10 {
		g.t.Errorf("%d of %d decisions allow: the test has too few of one kind", allowed, decisions)
	}
}

func (g *guideTree) createTables() {
	g.exec(fmt.Sprintf(`CREATE EXTENSION ltree;
		CREATE TABLE pages (id int PRIMARY KEY, %s %s NOT NULL, private boolean NOT NULL);
		CREATE TABLE shares (user_id int, page_id int, PRIMARY KEY (user_id, page_id));
		CREATE TABLE stops (user_id int, page_id int, PRIMARY KEY (user_id, page_id));
		CREATE TABLE closed (page_id int PRIMARY KEY)`, g.shape.column, g.shape.sqlType))
	for page := 1; page < guidePages; page++ {
		g.model.parents[page] = g.random.IntN(page)
		g.model.private[page] = g.random.IntN(10) == 0
	}
	for page := range guidePages {
		g.exec("INSERT INTO pages VALUES ($1, $2, $3)", page, g.model.ancestorsOf(page, g.shape), g.model.private[page])
	}
}

// changeAccess adds a share, and in some rounds a stop or a close. It prefers the first pages, which have the most descendants.
func (g *guideTree) changeAccess(round int) {
	draw := func() userOnPage {
		return userOnPage{g.random.IntN(guideUsers), g.random.IntN(1 + g.random.IntN(guidePages))}
	}
	share := draw()
	if round < guideUsers/2 {
		share = userOnPage{user: round, page: 0}
	}
	g.model.shares[share] = true
	g.exec("INSERT INTO shares VALUES ($1, $2) ON CONFLICT DO NOTHING", share.user, share.page)
	restricted := draw()
	switch round % 4 {
	case 1:
		g.model.closed[restricted.page] = true
		g.exec("INSERT INTO closed VALUES ($1) ON CONFLICT DO NOTHING", restricted.page)
	case 3:
		g.model.stops[restricted] = true
		g.exec("INSERT INTO stops VALUES ($1, $2) ON CONFLICT DO NOTHING", restricted.user, restricted.page)
	}
}

// move gives a page another parent, and rewrites the rows whose column has changed, one by one and in any order.
func (g *guideTree) move() {
	page := 1 + g.random.IntN(guidePages/2)
	parent := g.random.IntN(guidePages)
	for slices.Contains(g.model.lineOf(parent), page) {
		parent = g.random.IntN(guidePages)
	}
	g.model.parents[page] = parent
	tx := g.begin("SELECT")
	update := fmt.Sprintf("UPDATE pages SET %s = $2 WHERE id = $1 AND %[1]s <> $2", g.shape.column)
	for _, each := range g.random.Perm(guidePages) {
		_, err := tx.Exec(update, each, g.model.ancestorsOf(each, g.shape))
		must(g.t, err)
	}
	must(g.t, tx.Commit())
}

// compareWithModel returns how many pages the user can read.
func (g *guideTree) compareWithModel(access *sdk.Authorizer, user int) int {
	var want, checked []int
	for page := range guidePages {
		if g.model.allows(user, page) {
			want = append(want, page)
		}
		resource := g.value("SELECT resource FROM pages WHERE id = $1", page)
		values := sdk.Values(map[string]string{"private": strconv.FormatBool(g.model.private[page])})
		isAllowed, err := access.Check(g.t.Context(), "page.read", resource, values)
		must(g.t, err)
		if isAllowed {
			checked = append(checked, page)
		}
	}
	table := sdk.Table{Resource: "{resource:path}", Values: map[string]string{"private": "{private:bool}"}}
	filter, err := access.ListFilter(g.t.Context(), "page.read", table)
	must(g.t, err)
	where, args, err := filter.Postgres("$1")
	must(g.t, err)
	listed, err := database{DB: g.db}.keys("SELECT id FROM pages WHERE "+where+" ORDER BY id", args)
	must(g.t, err)
	if !slices.Equal(listed, want) || !slices.Equal(checked, want) {
		g.t.Fatalf("user %d:\nlisted  %v\nchecked %v\nwant    %v", user, listed, checked, want)
	}
	return len(want)
}

// TestFilterRanges compares PostgreSQL's search of ranges with the definition, for paths that sort next to the bounds.
func TestFilterRanges(t *testing.T) {
	t.Parallel()
	var resources []string
	neighbours := []string{"a", "a0", "a-", "a.", "a b", "A", "0", "aä"}
	for _, first := range neighbours {
		resources = append(resources, "/"+first)
		for _, second := range neighbours {
			resources = append(resources, "/"+first+"/"+second, "/"+first+"/"+second+"/a")
		}
	}
	d := startPostgres(t)
	execute(t, d.DB, `CREATE TABLE docs (id int, path text COLLATE "en-x-icu")`)
	for id, resource := range resources {
		execute(t, d.DB, "INSERT INTO docs VALUES ($1, $2)", id, resource)
	}
	execute(t, d.DB, "INSERT INTO docs VALUES (-1, NULL)")

	random := rand.New(rand.NewPCG(3, 4))
	ascii := slices.DeleteFunc(slices.Clone(resources), func(resource string) bool { return strings.Contains(resource, "ä") })
	for round := range 200 {
		var patterns []string
		for range 1 + round%40 {
			patterns = append(patterns, ascii[random.IntN(len(ascii))])
		}
		want := map[accessv1.Operator][]int{accessv1.Operator_UNDER: nil, accessv1.Operator_NOT_UNDER: nil}
		for id, resource := range resources {
			operator := accessv1.Operator_NOT_UNDER
			if slices.ContainsFunc(patterns, func(pattern string) bool { return index.Covers(pattern, resource) }) {
				operator = accessv1.Operator_UNDER
			}
			want[operator] = append(want[operator], id)
		}
		for operator, ids := range want {
			columns := []*accessv1.Column{{Name: "path", Type: accessv1.ColumnType_TEXT}}
			where, args, err := d.render(sqlfilter.Filter{Tree: &accessv1.Expression{Operator: operator, Columns: columns, Values: patterns}})
			must(t, err)
			got, err := d.keys("SELECT id FROM docs WHERE "+where+" ORDER BY id", args)
			must(t, err)
			if !slices.Equal(got, ids) || !strings.Contains(where, "width_bucket") {
				t.Fatalf("%v %q: %s selects %v, want %v", operator, patterns, where, got, ids)
			}
		}
	}
}
