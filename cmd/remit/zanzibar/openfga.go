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
	if end := strings.Index(text, newline); end >= 0 {
		return end
	}
	return len(text)
}

// readOpenFGA reads a model in the language of OpenFGA.
func readOpenFGA(at place, text string) (*model, error) {
	t, m := openFGA.scan(at, text), newModel(at)
	t.skipLines()
	if t.peek() == "module" {
		return nil, t.at().errorf("this is a module, not a complete model: specify the fga.mod file that lists it")
	}
	if err := t.expect("model"); err != nil {
		return nil, err
	}
	t.skipLines()
	if err := t.expect("schema"); err != nil {
		return nil, err
	}
	if at, version := t.at(), t.next(); version == "1.0" || !strings.HasPrefix(version, "1.") {
		return nil, at.errorf("unsupported model schema version %s: expected 1.1 or later", shown(version))
	}
	return m, m.readDeclarations(t, false)
}

// readDeclarations reads the types and conditions of a model or a module.
func (m *model) readDeclarations(t *tokens, isModule bool) error {
	for {
		t.skipLines()
		var err error
		switch at, next := t.at(), t.next(); {
		case next == "":
			return nil
		case next == "type":
			err = m.readType(t, false)
		case next == "condition":
			err = m.readCondition(t)
		case next == "extend" && isModule:
			if err = t.expect("type"); err == nil {
				err = m.readType(t, true)
			}
		case next == "extend":
			err = at.errorf("only a module can extend a type: specify the fga.mod file that lists the modules")
		default:
			err = at.errorf("expected a type or a condition, but found %s", shown(next))
		}
		if err != nil {
			return err
		}
	}
}

func (t *tokens) skipLines() {
	for t.take(newline) {
	}
}

func (m *model) readType(t *tokens, extends bool) error {
	at := t.at()
	name, err := t.name("a type name")
	if err != nil {
		return err
	}
	typ := newType(name)
	if !extends {
		if typ, err = m.add(at, name); err != nil {
			return err
		}
	}
	t.skipLines()
	if !t.take("relations") {
		return nil
	}
	if extends {
		m.extensions = append(m.extensions, extension{at, typ})
	}
	for t.skipLines(); t.take("define"); t.skipLines() {
		at := t.at()
		name, err := t.name("a relation name")
		if err != nil {
			return err
		}
		r, err := typ.add(at, name)
		if err == nil {
			err = t.expect(":")
		}
		if err == nil {
			err = r.readRewrite(t, 0)
		}
		if err != nil {
			return err
		}
		if end := t.peek(); end != newline && end != "" {
			return t.at().errorf("expected the end of the line, but found %s", shown(end))
		}
	}
	return nil
}

// maxDepth is how deep parentheses can be in each other.
const maxDepth = 50

// readRewrite reads what gives a relation: parts with or between them. Where others stand between them, the relation does not fit.
func (r *relation) readRewrite(t *tokens, depth int) error {
	if depth > maxDepth {
		return t.at().errorf("parentheses are nested too deeply")
	}
	for {
		var err error
		switch {
		case t.take("["):
			err = r.readSubjects(t)
		case t.take("("):
			if err = r.readRewrite(t, depth+1); err == nil {
				err = t.expect(")")
			}
		default:
			err = r.readSource(t)
		}
		if err != nil {
			return err
		}
		switch {
		case t.take("or"):
		case t.take("and"):
			r.cannot("it uses an intersection (and)")
		case t.take("but"):
			r.cannot("it uses an exclusion (but not)")
			if err := t.expect("not"); err != nil {
				return err
			}
		default:
			return nil
		}
	}
}

// readSource reads another relation that gives this one, such as: viewer from parent.
func (r *relation) readSource(t *tokens) error {
	if err := r.checkParts(); err != nil {
		return err
	}
	name, err := t.name("a relation name")
	if err != nil {
		return err
	}
	if !t.take("from") {
		r.same = append(r.same, name)
		return nil
	}
	link, err := t.name("a relation name")
	r.through = append(r.through, arrow{name, link})
	return err
}

// readSubjects reads who can have a relation directly, up to the closing bracket.
func (r *relation) readSubjects(t *tokens) error {
	for {
		t.skipLines()
		name, err := t.name("a type name")
		if err != nil {
			return err
		}
		s := subjectType{typ: name}
		switch {
		case t.take("#"):
			s.relation, err = t.name("a relation name")
		case t.take(":"):
			s.everybody = true
			err = t.expect("*")
		}
		if err == nil && t.take("with") {
			s.condition, err = t.name("a condition name")
		}
		if err == nil {
			err = r.checkParts()
		}
		if err != nil {
			return err
		}
		r.direct = append(r.direct, s)
		t.skipLines()
		if !t.take(",") {
			return t.expect("]")
		}
	}
}

func (m *model) readCondition(t *tokens) error {
	at := t.at()
	name, err := t.name("a condition name")
	if err != nil {
		return err
	}
	if m.conditions[name] != nil {
		return at.errorf("the condition %s is defined twice", excerpt(name))
	}
	types := t.parameters()
	inside, text, err := t.block()
	m.conditions[name] = parseExpression(types, text)
	m.noteCondition(name, inside)
	return err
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
