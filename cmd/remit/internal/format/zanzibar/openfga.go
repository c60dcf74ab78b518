package zanzibar

import (
	"strings"
)

// The maker of OpenFGA has a parser in Go. It would make the program 5 MB larger, so this is one for the small language that models are
// written in.

var openFGA = language{signs: signs, comment: func(text string, begins bool) int {
	if !begins || text[0] != '#' { // as in team#member
		return 0
	}
	return lineLength(text)
}}

func lineLength(text string) int {
	line, _, _ := strings.Cut(text, newline)
	return len(line)
}

// readOpenFGA reads a model in the language of OpenFGA.
func readOpenFGA(at place, text string) *model {
	t, m := openFGA.scan(at, text), newModel(at)
	t.skipLines()
	if t.peek() == "module" {
		t.at().failf("this is a module, not a complete model: specify the fga.mod file that lists it")
	}
	t.expect("model")
	t.skipLines()
	t.expect("schema")
	if at, version := t.at(), t.next(); version == "1.0" || !strings.HasPrefix(version, "1.") {
		at.failf("unsupported model schema version %s: expected 1.1 or later", shown(version))
	}
	m.readDeclarations(t, false)
	return m
}

// readDeclarations reads the types and conditions of a model or a module.
func (m *model) readDeclarations(t *tokens, isModule bool) {
	for t.skipLines(); t.peek() != ""; t.skipLines() {
		switch {
		case t.take("type"):
			m.add(t.at(), t.name("a type name")).readRelations(t)
		case t.take("condition"):
			m.readCondition(t)
		case isModule && t.take("extend"):
			t.expect("type")
			if e := (extension{t.at(), newType(t.name("a type name"))}); e.readRelations(t) {
				m.extensions = append(m.extensions, e)
			}
		case t.peek() == "extend":
			t.at().failf("only a module can extend a type: specify the fga.mod file that lists the modules")
		default:
			t.failExpected("a type or a condition")
		}
	}
}

func (t *tokens) skipLines() {
	for t.take(newline) {
	}
}

// readRelations reads the relations of a type, and reports whether it has that section.
func (typ *objectType) readRelations(t *tokens) bool {
	t.skipLines()
	if !t.take("relations") {
		return false
	}
	for t.skipLines(); t.take("define"); t.skipLines() {
		r := typ.add(&relation{at: t.at(), name: t.name("a relation name")})
		t.expect(":")
		r.readRewrite(t, 0)
		if end := t.peek(); end != newline && end != "" {
			t.failExpected("the end of the line")
		}
	}
	return true
}

// maxDepth is how deep parentheses can be in each other.
const maxDepth = 50

// readRewrite reads what gives a relation: parts with or between them. Where others stand between them, the relation does not fit.
func (r *relation) readRewrite(t *tokens, depth int) {
	if depth > maxDepth {
		t.at().failf("parentheses are nested too deeply")
	}
	for {
		switch {
		case t.take("["):
			r.readSubjects(t)
		case t.take("("):
			r.readRewrite(t, depth+1)
			t.expect(")")
		default:
			r.readSource(t)
		}
		switch {
		case t.take("or"):
		case t.take("and"):
			r.cannot("it uses an intersection (and)")
		case t.take("but"):
			r.cannot("it uses an exclusion (but not)")
			t.expect("not")
		default:
			return
		}
	}
}

// readSource reads another relation that gives this one, such as: viewer from parent.
func (r *relation) readSource(t *tokens) {
	r.checkParts()
	if name := t.name("a relation name"); t.take("from") {
		r.through = append(r.through, arrow{name, t.name("a relation name")})
	} else {
		r.same = append(r.same, name)
	}
}

// readSubjects reads who can have a relation directly, up to the closing bracket.
func (r *relation) readSubjects(t *tokens) {
	for more := true; more; more = t.take(",") {
		t.skipLines()
		s := subjectType{typ: t.name("a type name")}
		switch {
		case t.take("#"):
			s.relation = t.name("a relation name")
		case t.take(":"):
			s.everybody = true
			t.expect("*")
		}
		if t.take("with") {
			s.condition = t.name("a condition name")
		}
		r.checkParts()
		r.direct = append(r.direct, s)
		t.skipLines()
	}
	t.expect("]")
}

func (m *model) readCondition(t *tokens) {
	at, name := t.at(), t.name("a condition name")
	if m.conditions[name] != nil {
		at.failf("the condition %s is defined twice", excerpt(name))
	}
	types := t.parameters()
	inside, text := t.block()
	m.conditions[name] = parseExpression(types, text)
	m.noteCondition(name, inside)
}

// parameters takes those of a condition, as in (a: int, b: list<string>), and returns their types. SpiceDB has no colons.
func (t *tokens) parameters() map[string]string {
	types, name := map[string]string{}, ""
	for t.peek() != "{" && t.peek() != "" {
		switch word := t.next(); {
		case word == ",":
			name = ""
		case strings.Contains("():"+newline, word) || len(types) > maxParameters:
		case name == "":
			name = word
		default:
			types[name] = excerpt(types[name] + word)
		}
	}
	return types
}
