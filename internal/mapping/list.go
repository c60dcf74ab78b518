package mapping

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgtype"
)

// A list is joined to its row like a lookup, so the query has a result for each element. pass.go keeps that cheap.

const (
	// MaxListElements bounds one list of one row.
	MaxListElements = 10_000
	maxLists        = 32
	maskBits        = 64
	// These replace the kind of a list whose elements are not read.
	tooLong, tooCostly = "long", "costly"
)

// errList marks the error of a list whose elements are unknown.
var errList = errors.New("the list")

// A listSet has a bit for each of a source's lists.
type listSet uint32

func (set listSet) overlaps(other listSet) bool { return set&other != 0 }

// A list is a List that is bound to a source.
type list struct {
	List
	bit   listSet
	alias string
	// of is the array, JSON or mask. key and value are those of an element.
	of, key, value expression
	// These are positions in the query: a NULL of the type of of, its kind as jsonb_typeof names it, and an element's kind.
	typeAt, kindAt, elementKindAt int
}

// elementTypes has the arrays whose elements keep their type. All others have text.
var elementTypes = map[string]string{
	"smallint[]": "smallint", "integer[]": "integer", "bigint[]": "bigint", "uuid[]": "uuid", "date[]": "date",
}

// resolveElement returns what a name such as tag or tag.key stands for. A list is bound at its first use, because it can read a lookup,
// and a later lookup can read it. In its own definition, its name is that of a column.
func (s *Source) resolveElement(name string) (_ expression, isElement bool, _ error) {
	listName, field, _ := strings.Cut(name, ".")
	i := slices.IndexFunc(s.Each, func(d List) bool { return d.Name == listName })
	if i < 0 || s.isBinding[listName] {
		return expression{}, false, nil
	}
	l, err := s.bindList(s.Each[i])
	switch {
	case err != nil:
		return expression{}, true, err
	case field == "key":
		return l.key, true, nil
	case field == "value" || field == "":
		return l.value, true, nil
	}
	return expression{}, true, fmt.Errorf("an element of %s has only key and value: to read a field of an object, write %[1]s::jsonb ->> '%s' under let", listName, field)
}

func (s *Source) bindList(d List) (*list, error) {
	if i := slices.IndexFunc(s.lists, func(l *list) bool { return l.Name == d.Name }); i >= 0 {
		return s.lists[i], nil
	}
	s.isBinding[d.Name] = true
	of, err := s.compile(d.SQL)
	delete(s.isBinding, d.Name)
	if err != nil {
		return nil, fmt.Errorf("each %s: %w", d.Name, err)
	}
	return s.addList(d, of)
}

func (s *Source) addList(d List, of expression) (*list, error) {
	if len(s.lists) == maxLists {
		return nil, fmt.Errorf("table %s has more than %d lists: remove some", s.Name, maxLists)
	}
	l := &list{List: d, bit: 1 << len(s.lists), alias: fmt.Sprint("e", len(s.lists)+1), of: of}
	field := func(sql string) expression {
		return expression{sql: sql, reads: of.reads, mayBeNull: of.mayBeNull, lists: of.lists | l.bit, time: plainValueOf(of.time), needs: of.needs}
	}
	l.key = field(l.alias + ".key")
	l.value = field(l.alias + ".value")
	if of.time.kind > plainKind {
		l.value.time = of.time.asText()
	}
	if of.isColumn() && elementTypes[of.reads[0].Type] != "" {
		l.value.time = of.time
		l.value.sql = "(" + l.value.sql + "::" + elementTypes[of.reads[0].Type] + ")"
	}
	l.typeAt = s.output(field("CASE WHEN false THEN "+of.sql+" END"), false)
	l.kindAt = s.output(field(l.alias+"_size.kind"), false)
	l.elementKindAt = s.output(field("CASE WHEN "+l.alias+".value::text = '' THEN 'null' ELSE "+l.alias+".kind END"), false)
	s.lists = append(s.lists, l)
	s.join(of.lists, l.wholeSQL())
	return l, nil
}

// wholeSQL evaluates the list, and only in the passes that use it.
func (l *list) wholeSQL() string {
	whole := "to_jsonb(" + l.of.sql + ")"
	kind := "jsonb_typeof(list)"
	length := "CASE jsonb_typeof(list) WHEN 'array' THEN jsonb_array_length(list) WHEN 'object' THEN (SELECT count(*) FROM jsonb_object_keys(list)) END"
	switch {
	case l.IsMask:
		whole = l.of.sql + "::bigint"
		kind = "CASE WHEN list IS NOT NULL THEN 'array' END"
		length = fmt.Sprint(cmp.Or(len(l.Bits), maskBits))
	case l.of.isArray: // unnest flattens further dimensions, as ANY does
		whole = "CASE WHEN " + l.of.sql + " IS NOT NULL THEN to_jsonb(ARRAY(SELECT unnest(" + l.of.sql + "))) END"
	}
	return fmt.Sprintf(`
		LEFT JOIN LATERAL (
			SELECT list, %s AS kind, %s AS length
			FROM (SELECT %s AS list WHERE pass.lists & %d <> 0 OFFSET 0) v
			OFFSET 0) %s_all ON true`, kind, length, whole, l.bit, l.alias)
}

// elementsSQL joins the elements, unless they are too many. It takes how often the lists before it repeat it, and the bytes for each element.
func (l *list) elementsSQL(repetitions, bytes string) string {
	return fmt.Sprintf(`
		CROSS JOIN LATERAL (
			SELECT least(n, %[5]d) AS repetitions, CASE
				WHEN %[1]s_all.length > %[4]d THEN '`+tooLong+`'
				WHEN %[1]s_all.length > 1 AND bytes > %[6]d AND n::numeric * bytes > %[5]d THEN '`+tooCostly+`'
				ELSE %[1]s_all.kind END AS kind
			FROM (SELECT %[2]s * greatest(%[1]s_all.length, 1)::bigint, %[7]s OFFSET 0) work (n, bytes)
			OFFSET 0) %[1]s_size
		LEFT JOIN LATERAL (%[3]s) %[1]s (key, value, kind) ON true`,
		l.alias, repetitions, l.unnestSQL(l.alias+"_all.list", l.alias+"_size.kind"), MaxListElements, maxListWork, freeElementWork, bytes)
}

func (l *list) unnestSQL(whole, kind string) string {
	if !l.IsMask {
		elements := fmt.Sprintf(`
			SELECT n::text, element #>> '{}', jsonb_typeof(element)
			FROM jsonb_array_elements(CASE %[2]s WHEN 'array' THEN %[1]s END) WITH ORDINALITY a (element, n)
			UNION ALL
			SELECT name, element #>> '{}', jsonb_typeof(element)
			FROM jsonb_each(CASE %[2]s WHEN 'object' THEN %[1]s END) o (name, element)`, whole, kind)
		// The condition is always true, but makes the planner expect one element. It would otherwise multiply by 200 for each list, and
		// spend seconds on JIT compilation in a fixture, which cannot turn that off.
		return "SELECT * FROM (" + elements + " OFFSET 0) e (key, value, kind) WHERE length(kind) = octet_length(kind)"
	}
	isSet := " WHERE " + kind + " = 'array' AND " + whole + " & mask = mask"
	if len(l.Bits) == 0 {
		return fmt.Sprintf("SELECT n, mask, 'number'::text FROM (SELECT n, 1::bigint << n FROM generate_series(0, %d) n) b (n, mask)", maskBits-1) + isSet
	}
	var rows []string
	for _, b := range l.Bits {
		rows = append(rows, fmt.Sprintf("('%d'::bigint, %s)", int64(b.Mask), Literal(b.Name))) // bigint has the highest bit as its sign
	}
	return "SELECT mask, name, 'string'::text FROM (VALUES " + strings.Join(rows, ", ") + ") b (mask, name)" + isSet
}

// bindImpliedLists makes a placeholder stand for the elements of its array. The first one in a role's list needs no join for that.
func (s *Source) bindImpliedLists() error {
	for _, r := range s.rules {
		for _, t := range slices.Concat(r.templates[:]...) {
			for i, p := range t.parts {
				e, err := s.resolve(p.name)
				if err != nil || !e.isArray || t.slot.isList() && i == 0 || s.implied[p.name] != nil { // bindRule reports the error
					continue
				}
				if s.implied[p.name], err = s.addList(List{Definition: Definition{Name: "{" + p.name + "}"}}, e); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// listsIn returns those that some templates use.
func (s *Source) listsIn(templates ...*template) (set listSet) {
	for _, t := range templates {
		for _, p := range t.parts {
			set |= s.outputs[s.placeholders[p.name]].lists
		}
	}
	return set
}

// checkLists fails if the elements of a list that a rule uses are unknown.
func (r *result) checkLists(rule *rule) error {
	for _, l := range r.lists {
		if !r.listsOf[rule].overlaps(l.bit) {
			continue
		}
		switch kind := string(r.values[l.kindAt]); kind {
		case "string", "number", "boolean":
			return fmt.Errorf("%w %s is a JSON %s: expected an array or an object", errList, l.Name, kind)
		case tooLong:
			return fmt.Errorf("%w %s has more than %d elements: move them into a table", errList, l.Name, MaxListElements)
		case tooCostly:
			return fmt.Errorf("%w %s is too long for the values that are read for each element, which come to more than %d MiB: "+
				"keep large values out of the expressions that use it", errList, l.Name, maxListWork>>20)
		}
	}
	return nil
}

// checkElements fails if a rule that applies would take a nested array or object for a name.
func (r *result) checkElements(rule *rule) error {
	for _, l := range r.lists {
		kind := string(r.values[l.elementKindAt])
		if kind != "array" && kind != "object" {
			continue
		}
		isValue := func(e expression) bool { return e.sql == l.value.sql }
		if position := slices.IndexFunc(r.outputs, isValue); position >= 0 && r.uses(rule, position) {
			return fmt.Errorf("%w %s has a JSON %s as an element: name its parts under each or let, with %[2]s::jsonb", errList, l.Name, kind)
		}
	}
	return nil
}

// lacksElement reports whether one of some lists is empty. An element without text counts as none, except in a restriction, where it
// makes the row bad. A list that is NULL is not empty: its element is NULL.
func (r *result) lacksElement(set listSet, restricts bool) bool {
	return slices.ContainsFunc(r.lists, func(l *list) bool {
		kind := string(r.values[l.kindAt])
		if !set.overlaps(l.bit) || kind != "array" && kind != "object" {
			return false
		}
		return r.values[l.elementKindAt] == nil || !restricts && string(r.values[l.elementKindAt]) == "null"
	})
}

func (r *result) checkListTypes() error {
	for _, l := range r.lists {
		oid := r.fields[l.typeAt].DataTypeOID
		name := r.typeAt(l.typeAt)
		switch {
		case l.IsMask || name[0] == '_' || oid == pgtype.JSONOID || oid == pgtype.JSONBOID:
		case familiesByOID[oid] == "integer":
			return at(l.line, fmt.Errorf("each %s has the type %s: for a bit mask, write {bits: %s}", l.Name, name, l.SQL))
		default:
			return at(l.line, fmt.Errorf("each %s has the type %s: expected an array or JSON, as from string_to_array(%[3]s, ',') or %[3]s::jsonb", l.Name, name, l.SQL))
		}
	}
	return nil
}
