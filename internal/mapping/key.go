package mapping

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
)

// A row's key and a looked-up value travel as text: from a trigger to the relay, and into the ledger. Equal values must have the same text.

// families has the types whose values are equal exactly if their texts are. They are looked up only within their family.
var (
	families = map[string]string{
		"smallint": "integer", "integer": "integer", "bigint": "integer", "text": "text", "character varying": "text",
		"uuid": "uuid", "boolean": "boolean", "date": "date",
	}
	familiesByOID = map[uint32]string{
		pgtype.Int2OID: "integer", pgtype.Int4OID: "integer", pgtype.Int8OID: "integer", pgtype.TextOID: "text", pgtype.VarcharOID: "text",
		pgtype.UUIDOID: "uuid", pgtype.BoolOID: "boolean", pgtype.DateOID: "date",
	}
	otherKeyTypes = []string{"bpchar", "numeric", "timestamp with time zone", "timestamp without time zone"}
	// keyCharacters finds most keys of another type without a query for each.
	keyCharacters = map[string]string{"integer": "-0123456789", "uuid": "-0123456789abcdef"}
)

func (c *column) family() string {
	if c.IsEnum {
		return "text"
	}
	return families[c.Type]
}

// isOfExtension is true of the types whose operators are outside the search path.
func (c *column) isOfExtension() bool { return c.Storage.Type == "citext" || c.Storage.Type == "ltree" }

func (c *column) isPadded() bool { return c.Storage.Type == "bpchar" }

func (c *column) operator(name string) string {
	if !c.isOfExtension() {
		return " " + name + " "
	}
	return " OPERATOR(" + pgx.Identifier{c.Storage.Schema}.Sanitize() + "." + name + ") "
}

// cast converts a value to the column's type, without its length.
func (c *column) cast(value string) string {
	switch {
	case c.isOfExtension():
		return value + "::text::" + pgx.Identifier{c.Storage.Schema, c.Storage.Type}.Sanitize()
	case c.isPadded():
		return value + "::bpchar"
	}
	return value + "::" + c.Type
}

// A Folding gives the same text to the values that a comparison takes for equal. The names are stored.
type Folding string

const (
	noFolding Folding = ""
	// foldCitext uses the database's collation, as citext does. foldLower is followed by the column's, which lower uses. A session's
	// trigger would keep an earlier one unless it is spelled out.
	foldCitext  Folding = "citext"
	foldLower   Folding = "lower "
	foldPadding Folding = "padding"
)

// textSQL uses concat, which unlike a cast cannot run a function that the application has defined.
func (f Folding) textSQL(value string) string {
	text := "concat(" + value + ")"
	switch {
	case f == foldCitext:
		return "lower(" + text + ` COLLATE "default")`
	case f.isLower():
		return "lower(" + text + " COLLATE " + strings.TrimPrefix(string(f), string(foldLower)) + ")"
	case f == foldPadding:
		return "rtrim(" + text + ")"
	}
	return text
}

func (f Folding) isLower() bool { return strings.HasPrefix(string(f), string(foldLower)) }

// A keyColumn identifies a row, or is compared by a lookup.
type keyColumn struct {
	*column
	folding Folding
}

func (c keyColumn) in(row string) string { return row + "." + pgx.Identifier{c.Name}.Sanitize() }

// newKeyColumn records the folding in a new file. In an installed one, it must be the one that the triggers use. lookup is empty for the
// table's own key.
func (s *Source) newKeyColumn(lookup, name string, c *column, folding Folding) (keyColumn, error) {
	if c.IsVirtual {
		return keyColumn{}, virtualKeyError(lookup, name)
	}
	id := lookup + "." + name
	if folding.isLower() { // a lookup can compare the column itself too
		id = "lower(" + id + ")"
	}
	if s.isNew && folding != noFolding {
		if s.Foldings == nil {
			s.Foldings = map[string]Folding{}
		}
		s.Foldings[id] = folding
	}
	if s.Foldings[id] != folding {
		return keyColumn{}, fmt.Errorf("the type or collation of %s has changed, so its values compare differently", name)
	}
	return keyColumn{c, folding}, nil
}

// bindKey follows the binding of the rules, which decide the key of a table without a unique one.
func (s *Source) bindKey() error {
	w := s.Watches[0]
	if len(s.Key) == 0 {
		if err := s.chooseKey(); err != nil {
			return err
		}
	}
	key := expression{}
	for _, name := range s.Key {
		c, err := w.Relation.find(name)
		if err != nil {
			return err
		}
		if c.family() == "" && !c.isOfExtension() && !slices.Contains(otherKeyTypes, c.Type) {
			return fmt.Errorf("%s.%s (%s) cannot be in a key: under key, name columns with numbers, UUIDs, text or times", s.Name, name, c.Type)
		}
		s.NullableKey = s.NullableKey || s.isNew && c.IsNullable
		if c.IsNullable && !s.NullableKey {
			return fmt.Errorf("%s.%s is in the key, and was NOT NULL when the mapping was installed", s.Name, name)
		}
		folding := noFolding
		if c.Storage.Type == "citext" {
			folding = foldCitext
		}
		bound, err := s.newKeyColumn("", name, c, folding)
		if err != nil {
			return err
		}
		w.key = append(w.key, bound)
		key.reads = append(key.reads, reference{c, w})
	}
	w.allowsNull = s.NullableKey
	key.sql = w.keySQL(w.alias, !isUTC(s.mapping.Times.Zone))
	s.outputs[keyAt] = key
	s.watch(key, true)
	return nil
}

// keyAt is the position of the key in the query.
const keyAt = 0

// chooseKey prefers a unique key. Without one, the rows that agree in the identifiers that the rules read count as one row.
func (s *Source) chooseKey() error {
	w := s.Watches[0]
	if len(w.Relation.Keys) > 0 {
		s.Key = w.Relation.Keys[0]
		return nil
	}
	read := w.AccessColumns
	if !s.AffectsAccess() {
		read = w.Columns
	}
	byPosition := func(a, b *column) int { return cmp.Compare(a.Position, b.Position) } // which a join table's index usually follows
	for _, c := range slices.SortedFunc(maps.Values(w.Relation.Columns), byPosition) {
		isIdentifier := c.isOfExtension() || c.isPadded() || slices.Contains([]string{"integer", "uuid", "text"}, families[c.Type]) && !c.IsLoose
		if isIdentifier && !c.IsVirtual && read.Has(c.Name) {
			s.Key = append(s.Key, c.Name)
		}
	}
	if len(s.Key) == 0 {
		return fmt.Errorf("table %s has no unique key, and its rules read no integer, UUID or text: under key, name columns that identify its rows", s.Name)
	}
	s.warn("%s has no unique key, so the columns that its rules read identify its rows: to change those rules without a load, add key: [%s]",
		s.Name, strings.Join(s.Key, ", "))
	return nil
}

// A comparison is one equality of a lookup.
type comparison struct {
	column keyColumn
	value  expression
	// sql joins the table. probe is the text of the value, which is that of the column in each row that matches.
	sql, probe string
}

func (s *Source) compare(w *Watch, q equality) (*comparison, error) {
	c, err := w.Relation.find(q.column)
	if err != nil {
		return nil, err
	}
	isCast := !q.isLowercased && (c.isOfExtension() || c.isPadded())
	value, err := s.compileValue(q.value, isCast)
	if err != nil {
		return nil, err
	}
	folding, isComparable := foldingOf(c, q)
	if !isComparable || slices.ContainsFunc(value.reads, func(r reference) bool { return r.IsLoose && r.Storage.Type != "citext" }) {
		return nil, fmt.Errorf("%s.%s (%s) cannot be looked up: compare integers, UUIDs, dates, enums, ltree, or text with a deterministic collation",
			w.Relation.Name, c.Name, c.Type)
	}
	bound, err := s.newKeyColumn(w.Lookup, q.column, c, folding)
	if err != nil {
		return nil, err
	}
	left := bound.in(w.alias)
	switch {
	case q.isLowercased:
		return &comparison{bound, value, "lower(" + left + "::text) = " + value.sql, noFolding.textSQL(value.sql)}, nil
	case isCast:
		return &comparison{bound, value, left + c.operator("=") + c.cast(value.sql), folding.textSQL(c.cast(value.sql))}, nil
	}
	return &comparison{bound, value, left + " = " + value.sql, noFolding.textSQL(value.sql)}, nil
}

// compileValue is compile for what a lookup searches for. isCast means that the join casts it to the type of its column.
func (s *Source) compileValue(text string, isCast bool) (expression, error) {
	value, err := s.compile(text)
	switch {
	case err != nil && isCast: // a citext column can stand alone there
		return s.compile(text + "::text")
	case err == nil && !isCast && value.isColumn() && value.reads[0].isPadded(): // beside varchar, trailing spaces would count on neither side
		return s.compile(text + "::text")
	}
	return value, err
}

func foldingOf(c *column, q equality) (_ Folding, isComparable bool) {
	switch {
	case c.Storage.Locale != "":
		return noFolding, false
	case q.isLowercased:
		return foldLower + Folding(c.Storage.Collation), families[c.Type] == "text" || c.Storage.Type == "citext"
	case c.Storage.Type == "citext":
		return foldCitext, true
	case c.isPadded():
		return foldPadding, true
	}
	return noFolding, c.family() != "" || c.isOfExtension()
}

// checkLookupTypes leaves those to PostgreSQL that the join casts.
func (r *result) checkLookupTypes() error {
	for _, w := range r.Watches[1:] {
		for i, at := range w.values {
			c := w.key[i]
			want := c.family()
			if c.folding.isLower() {
				want = "text"
			}
			if want != "" && !c.IsEnum && familiesByOID[r.fields[at].DataTypeOID] != want {
				return fmt.Errorf("lookup %s compares %s (%s) with a value of the type %s: add a cast", w.Lookup, c.Name, c.Type, r.typeAt(at))
			}
		}
	}
	return nil
}

// isIndexed reports whether an index can find its rows.
func (w *Watch) isIndexed() bool {
	return slices.ContainsFunc(w.key, func(c keyColumn) bool {
		if c.folding.isLower() {
			return slices.Contains(w.Relation.IndexedLowercase, c.Name)
		}
		return slices.Contains(w.Relation.Indexed, c.Name)
	})
}

// indexTerm is what an index for the column would have.
func (c keyColumn) indexTerm() string {
	if c.folding.isLower() {
		return "lower(" + c.Name + ")"
	}
	return c.Name
}

// keySQL returns a JSON array of some texts.
func keySQL(texts []string) string { return "to_json(ARRAY[" + strings.Join(texts, ", ") + "])::text" }

// KeySQL returns an expression for the key of a row, or for the value by which it is looked up.
func (w *Watch) KeySQL(row string) string { return w.keySQL(row, false) }

// keySQL returns the same texts in a session with another zone than UTC, if isZoned.
func (w *Watch) keySQL(row string, isZoned bool) string {
	var texts []string
	for _, c := range w.key {
		text := c.folding.textSQL(c.in(row))
		if isZoned && c.Storage.Type == "timestamptz" {
			text = utcTextSQL(c.in(row))
		}
		if w.allowsNull { // concat alone would take NULL for the empty string
			text = "CASE WHEN " + c.in(row) + " IS NOT NULL THEN " + text + " END"
		}
		texts = append(texts, text)
	}
	return keySQL(texts)
}

// parseKey returns nil if no row can have the key, as after a change of its type.
func (s *Source) parseKey(key string) (values []*string) {
	w := s.Watches[0]
	if inner, ok := strings.CutPrefix(key, `["`); ok && strings.HasSuffix(key, `"]`) && strings.Count(key, `"`) == 2 && !strings.Contains(key, `\`) { // as most are
		values = []*string{new(strings.TrimSuffix(inner, `"]`))}
	} else if json.Unmarshal([]byte(key), &values) != nil {
		return nil
	}
	if len(values) != len(w.key) {
		return nil
	}
	for i, c := range w.key {
		if values[i] == nil && !w.allowsNull || values[i] != nil && !c.mayHave(*values[i]) {
			return nil
		}
	}
	return values
}

func (c *column) mayHave(text string) bool {
	valid := keyCharacters[c.family()]
	return (valid == "" || strings.Trim(text, valid) == "") && (c.Type != "uuid" || len(text) == 36)
}
