// Package policy reads, writes and tests policy files, compares them with a project, and applies the differences.
package policy

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/planner"
)

// A file says what a project has. What it names becomes exactly what it says. What it does not name stays, unless the file owns
// it, and somebody asks for that to be deleted.
type file struct {
	path    string
	digest  string // of its text
	project name   // empty if the file is for any project

	ownsPermissions, ownsRoles, ownsGroups bool
	ownsResources                          []string        // with all below them; sorted
	ownsExactly                            map[string]bool // resources or patterns, without what is below them
	ownsGrantsOf                           []name          // reserved permissions, whose direct grants are compared even if the file has none
	elsewhere                              elsewhere

	permissions []permission
	roles       []role
	groups      []group
	grants      []grant // those of everyone have its name in the state
	closed      []name
	// hasClosed is whether the file says which resources are closed. Otherwise others do.
	hasClosed bool
	// hasScopes is whether the file says which roles and groups the scopes that it owns have. Otherwise others do.
	hasScopes bool
	stops     []stop
	// hasStops is whether the file says which stops the resources that it owns have. Otherwise others do.
	hasStops bool
	tests    []test
	doubts   []doubt

	links        []linked
	displayNames []displayName
	// hasLinks and hasDisplayNames are whether the file has these sections. Otherwise --prune leaves them to others.
	hasLinks, hasDisplayNames bool

	principalNames    []displayName
	hasPrincipalNames bool

	types resourceTypes
}

// resourceTypes is what a file says about the types of a project.
type resourceTypes struct {
	// isDeclared is whether the file says which types the project has. Otherwise it keeps its own.
	isDeclared bool
	// own has exactly the types and request values that the file declares.
	own   fsm.TypeDeclarations
	parts []typePart
	// schema also has those of the files that were read with this one. It is nil if they refer to a type that only a project has.
	schema         *fsm.Schema
	enforced       *bool  // nil leaves the mode as it is, unless these are the project's first types
	permissions    []name // those that the types list
	at, enforcedAt place
	// defersEnforcement is set if the caller decides whether a project's first types are enforced.
	defersEnforcement bool
}

func (t resourceTypes) enforces() bool { return t.enforced != nil && *t.enforced }

func (t resourceTypes) onlyReports() bool { return t.enforced != nil && !*t.enforced }

func (t resourceTypes) hasOwn() bool { return len(t.own.Types) > 0 }

func newFile(path string) *file { return &file{path: path, ownsExactly: map[string]bool{}} }

// A name is a text of the file that errors can point at.
type name struct {
	text string
	at   place
}

// A place is where something stands in the file.
type place struct{ line, column int }

type permission struct {
	name
	description string
	sensitive   bool
	requires    []requirement
	reserved    bool
	// hasRequires and hasReserved are whether the file has these keys. Otherwise the permission keeps what it has.
	hasRequires, hasReserved bool
}

// A requirement names the required permission, or has the text of conditions or alternatives.
type requirement struct {
	name
	on string // a canonical pattern, or empty for the same resource
}

// A stop denies a principal, or everyone, some permissions on and below a resource. Without any, it denies all.
type stop struct {
	principal, resource name
	permissions         []name
}

type role struct {
	name                  // the full name
	scope                 string
	description           string
	permissions, includes []name
	conditions            []name // as nodes store them
	tenantGrantable       bool
}

type group struct {
	name        // the full name, with group: in front
	scope       string
	description string
	members     []member
	// hasMembers is whether the file says who the members are. Otherwise others do.
	hasMembers bool
	// isBare is whether nothing follows the name. That is also what is left when the last member of a list is deleted.
	isBare bool
	// isEmptyMapping is whether {} follows the name, which leaves the members to others.
	isEmptyMapping bool
}

type member struct {
	name
	until time.Time // zero if it does not end
}

// A grant is all that a principal was granted itself on exactly one resource.
type grant struct {
	principal, resource name
	rights              []right
}

type right struct {
	name
	isRole bool
	until  time.Time // zero if it does not end
}

// linked is a resource with all of its parents.
type linked struct {
	name
	parents []parent
}

// A parent is the far end of a link, with the link's limits. One resource can be a parent several times, with different limits.
type parent struct {
	name
	holdersOf, upTo name      // empty if the link has no such limit
	until           time.Time // zero if it does not end
}

func (l linked) record(p parent) planner.Record {
	return planner.Record{Kind: planner.Link, Resource: l.text, Name: p.text, HoldersOf: p.holdersOf.text, UpTo: p.upTo.text}
}

type displayName struct {
	of   name // a resource or a principal
	text string
}

// addLink adds a link. Those of one child must be added together.
func (f *file) addLink(child name, p parent) {
	if n := len(f.links); n == 0 || f.links[n-1].text != child.text {
		f.links = append(f.links, linked{name: child})
	}
	last := &f.links[len(f.links)-1]
	last.parents = append(last.parents, p)
}

// described returns the resources whose parents or display name the file declares.
func (f *file) described() []name {
	return append(mapped(f.links, func(l linked) name { return l.name }), mapped(f.displayNames, func(d displayName) name { return d.of })...)
}

// granted returns the resource of each grant.
func (f *file) granted() []name { return mapped(f.grants, func(g grant) name { return g.resource }) }

// addGrant adds a grant. Those of one principal on one resource must be added together.
func (f *file) addGrant(g grant) {
	if n := len(f.grants); n > 0 && f.grants[n-1].compare(g) == 0 {
		f.grants[n-1].rights = append(f.grants[n-1].rights, g.rights...)
	} else {
		f.grants = append(f.grants, grant{g.principal, g.resource, slices.Clip(g.rights)})
	}
}

// compare sorts by resource, and then by principal.
func (g grant) compare(other grant) int {
	return cmp.Or(strings.Compare(g.resource.text, other.resource.text), strings.Compare(g.principal.text, other.principal.text))
}

// A test is a group of questions with their answers, and with grants, stops and links that only they see.
type test struct {
	given     []grant
	stops     []stop
	links     []linked
	questions []questions
}

// questions stands for a question about each combination of its names. They can be far more than the file is long, so they are never stored.
type questions struct {
	at               place
	who, may, mayNot []name
	holders          *holders // in place of who
	on               []target
	actor            name
	values           map[string]string
	parents          []fsm.Link
}

// oneQuestion returns questions that stand for one.
func oneQuestion(at place, principal, permission, resource string, isAllowed bool) questions {
	names, on := []name{{principal, at}, {permission, at}}, []target{{name: name{resource, at}}}
	if isAllowed {
		return questions{at: at, who: names[:1], may: names[1:2], on: on}
	}
	return questions{at: at, who: names[:1], mayNot: names[1:2], on: on}
}

// subjects returns the principals that each have questions of their own. All holders share one.
func (q questions) subjects() []name {
	if q.holders != nil {
		return []name{{}}
	}
	return q.who
}

// about returns what the questions about one resource have in common.
func (q questions) about(on target) question {
	one := question{at: q.at, resource: on.name, actor: q.actor, values: q.values, parents: q.parents, holders: q.holders}
	if on.row != nil {
		one.values, one.parents = map[string]string{}, slices.Concat(on.row.Parents, q.parents)
		maps.Copy(one.values, on.row.Values)
		maps.Copy(one.values, q.values)
	}
	return one
}

// each yields the questions of a test one by one.
func (t test) each(yield func(question) bool) {
	for _, q := range t.questions {
		permissions := slices.Concat(q.may, q.mayNot)
		for _, principal := range q.subjects() {
			for _, on := range q.on {
				one := q.about(on)
				for i, permission := range permissions {
					if one.principal, one.permission, one.isAllowed = principal, permission, i < len(q.may); !yield(one) {
						return
					}
				}
			}
		}
	}
}

// A question asks whether a principal has a permission on a resource.
type question struct {
	at                              place
	principal, permission, resource name
	isAllowed                       bool // the answer that it should have
	actor                           name // who acts for the principal, if somebody does
	values                          map[string]string
	parents                         []fsm.Link // of the request; without a child, those of the resource
	holders                         *holders   // set if it asks exactly who has the permission
}

// isOver reports whether something has ended. The file may go on to say it: nobody has to remove it on that day.
func isOver(until, now time.Time) bool { return !until.IsZero() && !until.After(now) }
