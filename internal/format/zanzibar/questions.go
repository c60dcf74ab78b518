package zanzibar

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/remit-io/remit/server/lazyregexp"
)

// A question of a store, with the answer that it expects.
type question struct {
	at place
	subject
	relation  string
	object    object
	isAllowed bool
	values    map[string]string
}

// A list is all who have a relation to an object or, with isOfObjects, all objects that somebody has it to.
type list struct {
	at          place
	relation    string
	subjects    []subject
	objects     []object
	isOfObjects bool
	ofType      string // of those that the list names, if it is about one
	group       string // the relation of those subjects, as in team#member
	values      map[string]string
}

func (s *Store) readQuestions(file string, root *yaml.Node) {
	expect(file, root, yaml.SequenceNode, "tests")
	expect(file, root, yaml.MappingNode, "assertions", "validation")
	for _, test := range items(child(root, "tests")) {
		expect(file, test, yaml.SequenceNode, "check", "list_objects", "list_users")
		s.noteUnused(file, test, "name", "description", "tuples", "tuple_file", "tuple_files", "check", "list_objects", "list_users")
		checks, objects, users := items(child(test, "check")), items(child(test, "list_objects")), items(child(test, "list_users"))
		if child(test, "tuples", "tuple_file", "tuple_files") != nil { // which the others may not see
			s.unasked += len(checks) + len(objects) + len(users)
			continue
		}
		for _, n := range checks {
			s.readCheck(file, n)
		}
		for _, n := range slices.Concat(objects, users) {
			s.readListing(file, n)
		}
	}
	assertions := child(root, "assertions")
	expect(file, assertions, yaml.SequenceNode, "assertTrue", "assertFalse", "assertCaveated")
	s.noteUnused(file, assertions, "assertTrue", "assertFalse", "assertCaveated")
	s.unasked += len(items(child(assertions, "assertCaveated")))
	for _, key := range []string{"assertTrue", "assertFalse"} {
		for _, n := range items(child(assertions, key)) {
			if t, values, ok := s.parseAssertion(textOf(n)); ok {
				s.questions = append(s.questions, question{at(file, n), t.subject, t.relation, t.object, key == "assertTrue", values})
			} else {
				s.unasked++
			}
		}
	}
	for key, holders := range entries(child(root, "validation")) {
		t, ok := s.parseRelationship(key.Value + "@any:one")
		if !ok {
			at(file, key).failf("expected a key such as document:1#view, but found %s", excerpt(key.Value))
		}
		l := list{at: at(file, key), relation: t.relation, objects: []object{t.object}}
		for _, n := range items(holders) {
			if who, ok := parseSubject(holder.ReplaceAllString(textOf(n), "$1")); ok {
				l.subjects = append(l.subjects, who)
			} else {
				s.unasked++
			}
		}
		s.lists = append(s.lists, l)
	}
}

// parseAssertion reads one of SpiceDB, such as: document:1#view@user:anna with {"amount": 5}.
func (s *Store) parseAssertion(text string) (t tuple, values map[string]string, ok bool) {
	text, with, hasContext := strings.Cut(text, " with ")
	if t, ok = s.parseRelationship(text); !ok || !hasContext || len(with) > maxLine {
		return t, nil, ok && !hasContext
	}
	context, rest, isValid := parseContext(with)
	values, ok = valuesOf(context)
	return t, values, ok && isValid && strings.TrimSpace(rest) == ""
}

// holder is how SpiceDB writes who has a permission, and why: [user:anna] is <document:1#viewer>.
var holder = lazyregexp.New(`^\[([^\[\]]*)\]( is .*)?$`)

// truth has the booleans of YAML as fga reads them, in lower case.
var truth = map[string]bool{"true": true, "yes": true, "y": true, "on": true, "false": false, "no": false, "n": false, "off": false, "": false}

func (s *Store) readCheck(file string, n *yaml.Node) {
	expect(file, n, yaml.SequenceNode, "users", "objects")
	expect(file, n, yaml.MappingNode, "assertions")
	users, things := listAndOne(n, "users", "user"), listAndOne(n, "objects", "object")
	s.noteUnused(file, n, "name", "description", "user", "users", "object", "objects", "context", "assertions")
	values, canAsk := valuesOf(child(n, "context"))
	canAsk = canAsk && child(n, "contextual_tuples") == nil && len(users) > 0 && len(things) > 0
	for relation, answer := range entries(child(n, "assertions")) {
		if !canAsk {
			s.unasked++
			continue
		}
		isAllowed, ok := truth[strings.ToLower(textOf(answer))]
		if !ok {
			at(file, answer).failf("the assertion for %s must be true or false", excerpt(relation.Value))
		}
		for _, user := range users {
			for _, thing := range things {
				who, okSubject := parseSubject(textOf(user))
				o, okObject := parseObject(textOf(thing))
				if !okSubject || !okObject {
					at(file, n).failf("a check needs user and object, such as user:anna and document:1")
				}
				s.questions = append(s.questions, question{at(file, relation), who, relation.Value, o, isAllowed, values})
				if len(s.questions) > maxQuestions {
					at(file, n).failf("there are more than %d assertions", maxQuestions)
				}
			}
		}
	}
}

// listAndOne returns the items under one key, followed by the value under another.
func listAndOne(n *yaml.Node, plural, singular string) []*yaml.Node {
	all := slices.Clip(items(child(n, plural)))
	if one := child(n, singular); one != nil {
		return append(all, one)
	}
	return all
}

// maxQuestions is how many questions a store can have. Lists stand for as many as they could name.
const maxQuestions = 100_000

// readListing reads a list of the objects that a user has a relation to, or of the users who have one to an object.
func (s *Store) readListing(file string, n *yaml.Node) {
	expect(file, n, yaml.MappingNode, "assertions")
	s.noteUnused(file, n, "name", "description", "user", "type", "object", "user_filter", "context", "assertions")
	values, canAsk := valuesOf(child(n, "context"))
	canAsk = canAsk && child(n, "contextual_tuples") == nil
	user, isOfObjects := parseSubject(textOf(child(n, "user")))
	o, isOfUsers := parseObject(textOf(child(n, "object")))
	ofType, group := textOf(child(n, "type")), ""
	if filters := items(child(n, "user_filter")); len(filters) != 1 {
		isOfUsers = false
	} else if !isOfObjects {
		ofType, group = textOf(child(filters[0], "type")), textOf(child(filters[0], "relation"))
	}
	for relation, answer := range entries(child(n, "assertions")) {
		l := list{at: at(file, relation), relation: relation.Value, isOfObjects: isOfObjects, ofType: ofType, group: group, values: values}
		switch {
		case !canAsk:
			s.unasked++
			continue
		case isOfObjects:
			l.subjects = []subject{user}
			for _, item := range items(answer) {
				o, _ := parseObject(textOf(item))
				l.objects = append(l.objects, o)
			}
		case isOfUsers:
			l.objects = []object{o}
			for _, item := range items(child(answer, "users")) {
				who, _ := parseSubject(textOf(item))
				l.subjects = append(l.subjects, who)
			}
		default:
			at(file, n).failf("a list needs a user with a type, or an object with one user_filter")
		}
		s.lists = append(s.lists, l)
	}
}

// maxListed is how many questions all lists together are expanded to. The rest count as not asked.
const maxListed = 20 * maxQuestions

// complete asks whether others than those of a list have the relation, too: they do not.
func (t *translator) complete(l list, ask func(question)) {
	named := map[subject]bool{}
	if l.isOfObjects {
		for _, o := range l.objects {
			named[subject{object: o}] = true
		}
	} else {
		for _, who := range l.subjects {
			named[who] = true
			if who.id == everybody {
				return
			}
		}
	}
	candidates := t.candidatesOf(l)
	if t.listed > maxListed {
		t.Unasked += max(0, len(candidates)-len(named))
		return
	}
	t.listed += len(candidates)
	for _, other := range candidates {
		switch {
		case named[other]:
		case l.isOfObjects:
			ask(question{l.at, l.subjects[0], l.relation, other.object, false, l.values})
		default:
			ask(question{l.at, other, l.relation, l.objects[0], false, l.values})
		}
	}
}

// A listKind is what a list can name: objects or subjects of a type. Without a type, it is everybody who has something.
type listKind struct {
	isOfObjects   bool
	ofType, group string
}

// candidatesOf returns all in the tuples that a list could name, each once.
func (t *translator) candidatesOf(l list) []subject {
	if t.candidates == nil {
		t.candidates = map[listKind][]subject{}
		add := func(kind listKind, who subject) { t.candidates[kind] = append(t.candidates[kind], who) }
		for n, i := range t.sorted {
			if o := t.tuples[i].object; n == 0 || o != t.tuples[t.sorted[n-1]].object {
				add(listKind{true, o.typ, ""}, subject{object: o})
			}
		}
		holds := map[subject]bool{} // of all that were seen
		for i := range t.tuples {
			who := t.tuples[i].subject
			if who.id == everybody {
				continue
			}
			held, seen := holds[who]
			if !seen {
				add(listKind{false, who.typ, who.relation}, who)
			}
			if holds[who] = held || who.relation == "" && t.uses[i]&asRight != 0; holds[who] && !held {
				add(listKind{}, who)
			}
		}
	}
	return t.candidates[listKind{l.isOfObjects, l.ofType, l.group}]
}
