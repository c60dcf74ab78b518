package mapping

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgtype"
)

// A list is joined to its row like a lookup, so the query has a result for each element. Rules that use different lists get different
// results, called passes. Otherwise 300 viewers and 300 editors in two columns would multiply to 90,000.

const (
	// MaxListElements bounds one list of one row.
	MaxListElements = 10_000
	maxLists        = 32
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
	// These are positions in the query: a NULL of the type of of, its kind as jsonb_typeof names it, and an element's number and text.
	typeAt, kindAt, numberAt, textAt int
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
		return expression{sql: sql, reads: of.reads, mayBeNull: of.mayBeNull, lists: of.lists | l.bit}
	}
	l.key = field(l.alias + ".key")
	l.value = field(l.alias + ".value")
	l.textAt = s.output(l.value, false)
	if of.isColumn() && elementTypes[of.reads[0].Type] != "" {
		l.value.sql = "(" + l.value.sql + "::" + elementTypes[of.reads[0].Type] + ")"
	}
	kind := "jsonb_typeof(" + l.alias + "_all.list)"
	if l.IsMask {
		kind = "CASE WHEN " + l.alias + "_all.list IS NOT NULL THEN 'array' END"
	}
	l.typeAt = s.output(field("CASE WHEN false THEN "+of.sql+" END"), false)
	l.kindAt = s.output(field(kind), false)
	l.numberAt = s.output(field(l.alias+".n"), false)
	s.lists = append(s.lists, l)
	s.joins += l.joinSQL()
	return l, nil
}

// joinSQL evaluates the list once, and only in the passes that use it.
func (l *list) joinSQL() string {
	whole := "to_jsonb(" + l.of.sql + ")"
	if l.IsMask {
		whole = l.of.sql + "::bigint"
	}
	return fmt.Sprintf(`
		LEFT JOIN LATERAL (SELECT %[2]s AS list WHERE pass.lists & %[3]d <> 0 OFFSET 0) %[1]s_all ON true
		LEFT JOIN LATERAL (%[4]s) %[1]s (key, value, n) ON true`, l.alias, whole, l.bit, l.elementsSQL(l.alias+"_all.list"))
}

func (l *list) elementsSQL(whole string) string {
	if !l.IsMask {
		return fmt.Sprintf(`
			SELECT n::text, value, n FROM jsonb_array_elements_text(CASE jsonb_typeof(%[1]s) WHEN 'array' THEN %[1]s END) WITH ORDINALITY a (value, n)
			UNION ALL
			SELECT * FROM jsonb_each_text(CASE jsonb_typeof(%[1]s) WHEN 'object' THEN %[1]s END) WITH ORDINALITY
			LIMIT %[2]d`, whole, MaxListElements+1)
	}
	if len(l.Bits) == 0 {
		return "SELECT n, 1::bigint << n, 1 FROM generate_series(0, 63) n WHERE " + whole + " & (1::bigint << n) <> 0"
	}
	var rows []string
	for _, b := range l.Bits {
		rows = append(rows, fmt.Sprintf("('%d'::bigint, %s)", int64(b.Mask), Literal(b.Name))) //nolint:gosec // bigint has the highest bit as its sign
	}
	return "SELECT mask, name, 1 FROM (VALUES " + strings.Join(rows, ", ") + ") b (mask, name) WHERE " + whole + " & mask = mask"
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

// addPasses follows the binding of the rules.
func (s *Source) addPasses() {
	if len(s.lists) == 0 {
		return
	}
	var rows []string
	for _, r := range s.rules {
		row := fmt.Sprintf("(%d::bigint)", s.listsOf[r])
		if !slices.Contains(rows, row) {
			rows = append(rows, row)
		}
	}
	s.joins = " CROSS JOIN (VALUES " + strings.Join(rows, ", ") + ") pass (lists)" + s.joins
	s.passAt = s.output(expression{sql: "pass.lists"}, false)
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

// isInPass reports whether the result is one for a rule.
func (r *result) isInPass(rule *rule) bool {
	return len(r.lists) == 0 || string(r.values[r.passAt]) == strconv.FormatUint(uint64(r.listsOf[rule]), 10)
}

// checkLists fails if the elements of one of some lists are unknown.
func (r *result) checkLists(set listSet) error {
	for _, l := range r.lists {
		if !set.overlaps(l.bit) {
			continue
		}
		if kind := string(r.values[l.kindAt]); kind == "string" || kind == "number" || kind == "boolean" {
			return fmt.Errorf("%w %s is a JSON %s: expected an array or an object", errList, l.Name, kind)
		}
		if string(r.values[l.numberAt]) == tooManyElements {
			return fmt.Errorf("%w %s has more than %d elements: move them into a table", errList, l.Name, MaxListElements)
		}
	}
	return nil
}

var tooManyElements = fmt.Sprint(MaxListElements + 1)

// lacksElement reports whether one of some lists is empty. An element without text counts as none, except in a restriction, where it
// makes the row bad. A list that is NULL is not empty: its element is NULL.
func (r *result) lacksElement(set listSet, restricts bool) bool {
	return slices.ContainsFunc(r.lists, func(l *list) bool {
		kind := string(r.values[l.kindAt])
		if !set.overlaps(l.bit) || kind != "array" && kind != "object" {
			return false
		}
		return r.values[l.numberAt] == nil || !restricts && len(r.values[l.textAt]) == 0
	})
}

func (r *result) checkListTypes() error {
	for _, l := range r.lists {
		oid := r.fields[l.typeAt].DataTypeOID
		name := r.typeAt(l.typeAt)
		if !l.IsMask && name[0] != '_' && oid != pgtype.JSONOID && oid != pgtype.JSONBOID {
			return at(l.line, fmt.Errorf("each %s has the type %s: expected an array or JSON, as from string_to_array(%[3]s, ',') or %[3]s::jsonb", l.Name, name, l.SQL))
		}
	}
	return nil
}
