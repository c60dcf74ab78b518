package policy

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/server/conditions"
	"github.com/remit-io/remit/server/lazyregexp"
	"github.com/remit-io/remit/server/lookalike"
	"github.com/remit-io/remit/server/moment"
)

// A reader turns YAML into a file, and collects what is wrong with it.
type reader struct {
	mistakes
	file *file
	// asked counts the questions that maps stand for.
	asked int
	// isPart is whether the file can refer to the types of other files. The rows of its tests are then bound later.
	isPart bool
}

// read reads the text of a file. If there are mistakes, the file has what is right.
func read(path string, text []byte) (*file, mistakes) {
	r := &reader{file: newFile(path)}
	return r.read(text)
}

// readPart is read for a file of a fileSet.
func readPart(path string, text []byte) (*file, mistakes) {
	r := &reader{file: newFile(path), isPart: true}
	return r.read(text)
}

func (r *reader) read(text []byte) (*file, mistakes) {
	f := r.file
	root := r.parse(text)
	if root == nil {
		return f, r.mistakes
	}
	r.root(root)
	f.meanEveryone()
	if len(r.mistakes) == 0 && !r.isPart {
		r.mistakes = f.bindRows()
	}
	for _, resource := range slices.Concat(f.closed, f.stopped(), f.described(), f.granted()) {
		if !r.isFull() && !f.owns(resource.text) { // advise the narrowest ownership, since --prune deletes what others have granted there
			r.add(resource.at, "the file does not own %s: add {exactly: %s} to owns. --prune then deletes other grants on it, but none below it",
				cli.Name(resource.text), scalar(resource.text))
		}
	}
	r.mistakes = append(r.mistakes, f.contradictions()...)
	if f.definesScoped() && !r.isFull() {
		r.mistakes = slices.Concat(r.mistakes, f.misplaced(), f.outsideScopes(), f.reservedInScopes(&project{}))
		r.doubtShortGroups()
	}
	if len(r.mistakes) > 0 {
		lines := map[int]bool{}
		for _, m := range r.mistakes {
			lines[m.at.line] = true
		}
		if hidden, ok := hiddenCharacter(text, func(line int) bool { return lines[line] }); ok {
			r.mistakes = slices.Insert(slices.DeleteFunc(r.mistakes, func(m mistake) bool { return m.at.line == hidden.at.line }), 0, hidden)
		}
	}
	return f, r.mistakes
}

func (r *reader) root(root *yaml.Node) {
	if isNothing(root) {
		r.add(place{}, "the file is empty: define the project's contents, such as permissions and roles")
	}
	f, types := r.file, &typesReader{reader: r}
	r.fields(root,
		field{"project", func(n *yaml.Node) { f.project, _ = r.text(n, "a project name") }},
		field{"owns", r.owns},
		field{"managed_elsewhere", r.managedElsewhere},
		field{"permissions", r.permissions},
		field{"roles", func(n *yaml.Node) { r.roles(n, "") }},
		field{"groups", func(n *yaml.Node) { r.groups(n, "") }},
		field{"scopes", r.scopes},
		field{"closed", r.closed},
		field{"stops", func(n *yaml.Node) { f.stops, f.hasStops = r.stops(n), true }},
		field{"links", r.links},
		field{"display_names", r.displayNames},
		field{"principal_names", r.principalNames},
		field{"grants", func(n *yaml.Node) { f.grants = append(f.grants, r.grants(n)...) }},
		field{"everyone", func(n *yaml.Node) { f.grants = append(f.grants, r.everyone(n)...) }},
		field{"types", types.types},
		field{"request_values", types.requestValues},
		field{"enforce_types", types.enforce},
		field{"tests", r.tests},
	)
	types.finish()
}

// The words by which a file owns all permissions, roles or groups of a project.
const allPermissions, allRoles, allGroups = "permissions", "roles", "groups"

func (r *reader) owns(n *yaml.Node) {
	var names []*yaml.Node
	r.doubtAlone(n)
	for _, item := range r.list(n) {
		if item.Kind == yaml.MappingNode {
			r.ownsPart(item)
		} else {
			names = append(names, item)
		}
	}
	for _, owned := range r.texts(&yaml.Node{Kind: yaml.SequenceNode, Content: names}, "a resource, permissions, roles or groups") {
		switch owned.text {
		case allPermissions:
			r.file.ownsPermissions = true
		case allRoles:
			r.file.ownsRoles = true
		case allGroups:
			r.file.ownsGroups = true
		default:
			if r.isFull() {
				return
			}
			if !strings.HasPrefix(owned.text, "/") {
				advice := didYouMean(owned.text, lookalike.NewIndex(slices.Values([]string{allPermissions, allRoles, allGroups})).Nearest(owned.text))
				if advice == "" {
					advice = ": expected a resource such as /workspace, or permissions, roles or groups. --prune deletes whatever the file owns but does not declare"
				}
				r.add(owned.at, "a file cannot own %s%s", cli.Name(owned.text), advice)
				continue
			}
			if r.canonical(&owned, index.ParseURI) {
				r.file.ownsResources = append(r.file.ownsResources, owned.text)
			}
		}
	}
	slices.Sort(r.file.ownsResources)
}

// ownsPart reads a resource that the file owns without what is below it, or a reserved permission whose grants it owns.
func (r *reader) ownsPart(n *yaml.Node) {
	if len(n.Content) == 0 {
		r.add(at(n), "missing key exactly: write {exactly: /workspace}")
	}
	r.fields(n, field{"exactly", func(n *yaml.Node) {
		for _, owned := range r.texts(n, "a resource") {
			if r.canonical(&owned, index.ParsePattern) {
				r.file.ownsExactly[owned.text] = true
			}
		}
	}}, field{"grants_of", func(n *yaml.Node) {
		r.file.ownsGrantsOf = append(r.file.ownsGrantsOf, r.texts(n, "a reserved permission")...)
	}})
}

// owns reports whether a canonical resource, maybe with wildcards, is the file's.
func (f *file) owns(resource string) bool {
	return f.ownsExactly[resource] || isAtOrBelow(resource, f.ownsResources)
}

// isAtOrBelow reports whether a resource, or one above it, is in a sorted list. A file can own as many resources as it has grants.
func isAtOrBelow(resource string, sorted []string) bool {
	for {
		if _, found := slices.BinarySearch(sorted, resource); found || len(resource) <= 1 {
			return found
		}
		resource = parentOf(resource)
	}
}

func (r *reader) permissions(n *yaml.Node) {
	r.entries(n, "permission names to descriptions", func(key name, value *yaml.Node) {
		p := permission{name: key}
		if value.Kind == yaml.MappingNode {
			r.fields(value,
				field{"description", func(n *yaml.Node) { r.description(n, &p.description) }},
				field{"sensitive", func(n *yaml.Node) { r.truth(n, &p.sensitive) }},
				field{"requires", func(n *yaml.Node) { r.requires(n, &p) }},
				field{"reserved", func(n *yaml.Node) { r.truth(n, &p.reserved); p.hasReserved = true }},
			)
		} else {
			r.description(value, &p.description)
		}
		r.file.permissions = append(r.file.permissions, p)
	})
}

func (r *reader) roles(n *yaml.Node, scope string) {
	r.entries(n, "role names to permissions", func(key name, value *yaml.Node) {
		full, ok := r.fullName(key, scope)
		if !ok {
			return
		}
		a := role{name: full, scope: scope}
		switch {
		case value.Kind == yaml.MappingNode:
			r.fields(value,
				field{"description", func(n *yaml.Node) { r.description(n, &a.description) }},
				field{"permissions", func(n *yaml.Node) { a.permissions = r.optionalTexts(n, "a permission name") }},
				field{"includes", func(n *yaml.Node) { a.includes = r.optionalTexts(n, "a role name") }},
				field{"if", func(n *yaml.Node) { a.conditions = r.conditions(n) }},
				field{"tenant_grantable", func(n *yaml.Node) { r.tenantGrantable(n, &a) }},
			)
		case value.Kind == yaml.ScalarNode && value.Value != "":
			r.add(at(value), "expected a list of permissions, such as [%s]", cli.Printable(value.Value))
		default:
			a.permissions = r.optionalTexts(value, "a permission name")
		}
		r.file.roles = append(r.file.roles, a)
	})
}

func (r *reader) tenantGrantable(n *yaml.Node, a *role) {
	r.truth(n, &a.tenantGrantable)
	if a.tenantGrantable && a.scope != "" {
		r.add(at(n), "a scoped role cannot be tenant_grantable: set that on the standard role that it includes")
	}
}

// conditions reads what a question has to meet for a role to count.
func (r *reader) conditions(n *yaml.Node) (all []name) {
	if isNothing(n) {
		return nil
	}
	seen := map[string]bool{}
	for _, item := range r.list(n) {
		text, ok := r.text(item, "a condition such as amount <= 500")
		if !ok {
			continue
		}
		comparisons, err := conditions.ParseStrictly(text.text)
		if !r.check(text.at, err) {
			continue
		}
		for _, c := range comparisons {
			one := name{c, text.at}
			if r.isFirst(seen, one) {
				all = append(all, one)
			}
		}
		if whole, err := fsm.ParseCondition(text.text); err == nil && len(comparisons) > 1 && len(r.file.doubts) < maxMistakes {
			r.file.doubts = append(r.file.doubts, doubt{about: whole.String(), changes: true, mistake: mistake{text.at, fmt.Sprintf(
				"the project stores this as one string comparison, which would be replaced by %d conditions: to keep it, write %s",
				len(comparisons), scalar(conditions.Format(whole.String())))}})
		}
	}
	return all
}

func (r *reader) groups(n *yaml.Node, scope string) {
	lines := map[string]int{}
	r.entries(n, "group names to members", func(key name, value *yaml.Node) {
		full, ok := r.fullName(name{cli.GroupName(key.text), key.at}, scope)
		if !ok || !r.isFirstKey(lines, full) {
			return
		}
		g := group{name: full, scope: scope, isBare: isNothing(value)}
		members := func(n *yaml.Node) {
			if isNothing(n) {
				r.add(at(n), "expected a list of members: write [] to remove all of them, or omit members and list the group under managed_elsewhere")
				return
			}
			g.hasMembers = true
			r.doubtAlone(n)
			seen := map[string]bool{}
			for _, item := range r.list(n) {
				m := member{}
				m.name, m.until = r.ending(item, "member", "a member name")
				if m.text != "" && r.isFirst(seen, m.name) {
					g.members = append(g.members, m)
				}
			}
		}
		switch {
		case value.Kind == yaml.MappingNode:
			g.isEmptyMapping = len(value.Content) == 0
			r.fields(value,
				field{"description", func(n *yaml.Node) { r.description(n, &g.description) }},
				field{"members", members},
			)
		case !isNothing(value):
			members(value)
		}
		r.file.groups = append(r.file.groups, g)
	})
}

// ending reads a name, or a map that also says until when.
func (r *reader) ending(n *yaml.Node, key, what string) (who name, until time.Time) {
	if n.Kind != yaml.MappingNode {
		who, _ = r.name(n, what)
		return who, until
	}
	before := len(r.mistakes)
	r.fields(n,
		field{key, func(n *yaml.Node) { who, _ = r.name(n, what) }},
		field{"until", func(n *yaml.Node) { until = r.until(n) }},
	)
	if who.text == "" && len(r.mistakes) == before {
		r.add(at(n), "%s is missing", key)
	}
	return who, until
}

// until reads when something ends. It is the same time on every machine, and on every day.
func (r *reader) until(n *yaml.Node) time.Time {
	text, ok := r.text(n, "a date such as 2027-01-05")
	if !ok || text.text == "~" || moment.IsNever(text.text) {
		return time.Time{}
	}
	end, err := moment.ParseEnd(text.text, time.Unix(0, 0), time.UTC)
	switch {
	case moment.IsAge(text.text):
		r.add(text.at, "%s is relative, and would restart each time the file is applied: use a date such as 2027-01-05", cli.Name(text.text))
	case err != nil && !errors.Is(err, moment.ErrPassed):
		r.add(text.at, "%s %v: use a date such as 2027-01-05, or a time such as 2027-01-05T17:00Z", cli.Name(text.text), err)
	}
	return end.Truncate(time.Millisecond) // as nodes store it
}

// closed reads which resources are closed. An empty list says that none is.
func (r *reader) closed(n *yaml.Node) {
	if isNothing(n) {
		r.add(at(n), "expected a list of closed resources: write [] for none, so that --prune opens all that the file owns, or omit closed")
		return
	}
	r.file.hasClosed = true
	r.doubtAlone(n)
	seen := map[string]bool{}
	for _, item := range r.list(n) {
		if closed, ok := r.name(item, "a resource"); ok && r.canonical(&closed, index.ParseURI) && r.isFirst(seen, closed) {
			r.file.closed = append(r.file.closed, closed)
		}
	}
}

// everyone reads what everyone was granted. It stands by itself, since a principal can have any name.
func (r *reader) everyone(n *yaml.Node) (all []grant) {
	r.resources(n, "resources to what everyone is granted", func(resource name, value *yaml.Node) {
		all = append(all, grant{name{fsm.Everyone, resource.at}, resource, r.rights(value)})
	})
	return all
}

func (r *reader) grants(n *yaml.Node) (all []grant) {
	r.resources(n, "resources to grants", func(resource name, value *yaml.Node) {
		r.entries(value, "principals to roles", func(principal name, value *yaml.Node) {
			if principal.text == fsm.Everyone {
				r.add(principal.at, "%v", fsm.ValidatePrincipal(principal.text, fsm.MaxLevel))
				return
			}
			all = append(all, grant{principal, resource, r.rights(value)})
		})
	})
	return all
}

// resources reads a map of resources, each of which stands there once.
func (r *reader) resources(n *yaml.Node, what string, each func(resource name, value *yaml.Node)) {
	lines := map[string]int{}
	r.entries(n, what, func(key name, value *yaml.Node) {
		if !r.canonical(&key, index.ParsePattern) || !r.isFirstKey(lines, key) {
			return
		}
		if isNothing(value) {
			r.add(key.at, "%s has no grants: add principals and their roles, or remove the line. Only --prune revokes existing grants there", cli.Name(key.text))
		}
		each(key, value)
	})
}

func (r *reader) rights(n *yaml.Node) (all []right) {
	seen := map[planner.Record]bool{}
	for _, item := range r.list(n) {
		given, ok := r.right(item)
		if key := (grant{}).record(given); ok && seen[key] {
			r.twice(given.name)
		} else if ok {
			seen[key] = true
			all = append(all, given)
		}
	}
	return all
}

// right reads the name of a role, or a map with a role or a permission.
func (r *reader) right(n *yaml.Node) (given right, ok bool) {
	if n.Kind != yaml.MappingNode {
		given.name, ok = r.text(n, "a role name")
		given.isRole = true
		return given, ok
	}
	before, named := len(r.mistakes), 0
	r.fields(n,
		field{"role", func(n *yaml.Node) { given.name, _ = r.text(n, "a role name"); given.isRole = true; named++ }},
		field{"permission", func(n *yaml.Node) { given.name, _ = r.text(n, "a permission name"); named++ }},
		field{"until", func(n *yaml.Node) { given.until = r.until(n) }},
	)
	if named != 1 && len(r.mistakes) == before {
		r.add(at(n), "expected either role or permission")
	}
	return given, named == 1 && len(r.mistakes) == before
}

// sentence is a question as people say it. A permission has no blanks, so it is clear where it begins and ends.
var sentence = lazyregexp.New(`^(.+?) may (not )?(\S+) on (/.*)$`)

const sentenceForm = "anna may document.read on /workspace, or: ben may not document.read on /workspace"

func (r *reader) tests(n *yaml.Node) {
	if isNothing(n) {
		return
	}
	shared := test{} // by all questions that have no grants of their own
	for _, item := range r.list(n) {
		if r.isFull() {
			break
		}
		if !isCase(item) {
			shared.questions = append(shared.questions, r.questions(item)...)
			continue
		}
		one := test{}
		r.fields(item,
			field{"given", func(n *yaml.Node) { one.given = append(one.given, r.grants(n)...) }},
			field{"everyone", func(n *yaml.Node) { one.given = append(one.given, r.everyone(n)...) }},
			field{"stops", func(n *yaml.Node) { one.stops = r.stops(n) }},
			field{"links", func(n *yaml.Node) { one.links = r.linked(n) }},
			field{"then", func(n *yaml.Node) {
				for _, item := range r.list(n) {
					one.questions = append(one.questions, r.questions(item)...)
				}
			}},
		)
		if len(one.questions) == 0 && r.isPlain(item) {
			r.add(at(item), "this test has no assertions: add them under then, such as: %s", sentenceForm)
		}
		r.file.tests = append(r.file.tests, one)
	}
	if len(shared.questions) > 0 {
		r.file.tests = append([]test{shared}, r.file.tests...)
	}
}

// isCase reports whether an item of the tests has grants of its own.
func isCase(n *yaml.Node) bool {
	for i := 0; n.Kind == yaml.MappingNode && i < len(n.Content); i += 2 {
		if n.Content[i].Value == "given" || n.Content[i].Value == "then" {
			return true
		}
	}
	return false
}

// How many questions one entry can stand for, and all of them. So many take minutes.
const maxQuestions, maxAllQuestions = 10_000, 100_000_000

// questions reads a sentence, or a map that asks about several names at once. It returns nothing if that has a mistake.
func (r *reader) questions(n *yaml.Node) []questions {
	if n.Kind != yaml.MappingNode {
		return r.sentence(n)
	}
	q := questions{at: at(n)}
	var except []name
	r.fields(n,
		field{"who", func(n *yaml.Node) { q.who = r.texts(n, "a principal name") }},
		field{"exactly", func(n *yaml.Node) { q.holders = &holders{listed: r.texts(n, "a principal name, or [] for nobody")} }},
		field{"except", func(n *yaml.Node) { except = r.texts(n, "a principal name") }},
		field{"may", func(n *yaml.Node) { q.may = r.texts(n, "a permission name") }},
		field{"may not", func(n *yaml.Node) { q.mayNot = r.texts(n, "a permission name") }},
		field{"on", func(n *yaml.Node) { q.on = r.targets(n) }},
		field{"as", func(n *yaml.Node) { q.actor, _ = r.text(n, "an actor name") }},
		field{"values", func(n *yaml.Node) {
			q.values = map[string]string{}
			r.entries(n, "names to values", func(key name, value *yaml.Node) {
				text, _ := r.text(value, "a value")
				q.values[key.text] = text.text
			})
		}},
		field{"parents", func(n *yaml.Node) { q.parents = r.requestParents(n) }},
	)
	count := len(q.subjects()) * (len(q.may) + len(q.mayNot)) * len(q.on)
	if r.isFull() {
		return nil
	}
	switch {
	case q.holders != nil && len(q.who)+len(q.mayNot) > 0:
		r.add(at(n), "exactly cannot be combined with who or may not: write {exactly: [anna], may: document.read, on: /workspace}")
		return nil
	case q.holders != nil:
		q.holders.except = except
	case len(except) > 0:
		r.add(at(n), "except needs exactly: write {exactly: everyone, except: [anna], may: document.read, on: /workspace}")
		return nil
	}
	if count == 0 || count > maxQuestions {
		r.add(at(n), "this test has %d assertions, but must have 1 to %d: specify who, may or may not, and on", count, maxQuestions)
		return nil
	}
	if r.asked += count; r.asked > maxAllQuestions && r.asked-count <= maxAllQuestions {
		r.add(at(n), "the tests up to here have more than %d assertions: list fewer principals, permissions or resources in each", maxAllQuestions)
	}
	return []questions{q}
}

func (r *reader) sentence(n *yaml.Node) []questions {
	text, ok := r.text(n, "an assertion such as: anna may document.read on /workspace")
	if !ok {
		return nil
	}
	part := sentence.FindStringSubmatch(text.text)
	if part == nil {
		r.add(text.at, "invalid assertion %s: expected a form such as: %s", cli.Name(text.text), sentenceForm)
		return nil
	}
	if strings.Contains(part[1]+" ", " may ") || strings.Contains(part[4], " may ") {
		r.add(text.at, "this assertion is ambiguous: write {who: …, may: …, on: …}")
		return nil
	}
	return []questions{oneQuestion(at(n), part[1], part[3], part[4], part[2] == "")}
}
