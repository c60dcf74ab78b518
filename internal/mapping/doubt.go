package mapping

import (
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/remit-io/remit/fsm"
)

// A doubt is a way in which one row or user may get two names, so that a restriction of one misses the other.
type doubt struct {
	// topic is the same for doubts that need only one warning.
	topic           string
	problem, remedy string
	// evidence is an SQL condition. If it is set, the doubt is reported only if a row meets it.
	evidence string
	// cause is that of its Finding.
	cause string
	reach reach
}

// A reach says in which rules a doubt lets a name escape a restriction.
type reach int

const (
	// unknownReach is for a doubt that the resource types may dispel.
	unknownReach reach = iota
	// restrictingRule is for a name that checks do not use. Access under such a name gives nothing.
	restrictingRule
	// anyRule is for two names that checks can both use, so that access under one escapes a restriction of the other.
	anyRule
)

// classified sets the cause and the reach of doubts.
func classified(cause string, r reach, doubts ...doubt) []doubt {
	for i := range doubts {
		doubts[i].cause = cause
		doubts[i].reach = r
	}
	return doubts
}

// These regular expressions are for PostgreSQL.
const (
	needsEscape   = `[%/*]`
	strayPercent  = `%(?!25|2F|2A)`
	uppercaseUUID = `^(?=.*[A-F])[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}$`
	leadingZero   = `^0[0-9]+$`
)

// A strictKind is a type that has one text for each value, although PostgreSQL parses several.
type strictKind struct {
	spelling      spelling
	noun, variant string
	// sqlType is empty if a mapping cannot insert a column of that type without the cast.
	sqlType, cast       string
	canonical, parsable string
}

var strictKinds = map[fsm.ColumnKind]strictKind{
	fsm.ColumnInt: {
		spelling: integerText, noun: "an integer", sqlType: "bigint", cast: "::bigint", variant: "with leading zeros",
		canonical: `^(0|-?[1-9][0-9]*)$`, parsable: `^ *[-+]?[0-9]+([.]0*)? *$`,
	},
	fsm.ColumnUUID: {
		spelling: uuidText, noun: "a UUID", sqlType: "uuid", cast: "::uuid", variant: "in uppercase or without hyphens",
		canonical: `^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`, parsable: `^[{]?([0-9a-fA-F]{4}-?){8}[}]?$`,
	},
	fsm.ColumnBool: {noun: "true or false", cast: "::boolean::text", variant: "as t or 1", canonical: `^(true|false)$`},
}

// textSQL returns the text of a value as the mapping reads it. Unlike a cast, it keeps the padding of char(n).
func textSQL(value string) string { return `(concat(` + value + `) COLLATE "C")` }

func (u use) matches(pattern string) string { return textSQL(u.value.sql) + " ~ " + Literal(pattern) }

func (u use) String() string { return "{" + u.part.name + "} of " + u.source.Name }

func (u use) isFree() bool {
	return slices.ContainsFunc(u.inputs, func(in input) bool { return in.result.isFree() })
}

// is reports whether all its inputs have a spelling.
func (u use) is(s spelling) bool {
	return len(u.inputs) > 0 && !slices.ContainsFunc(u.inputs, func(in input) bool { return in.result != s })
}

func (u use) isStrictColumn() bool {
	return u.value.isColumn() && (u.is(integerText) || u.is(uuidText))
}

// let words a remedy in the mapping. Its expression has the placeholder's name between two texts.
func (u use) let(before, after string) string {
	name := strings.ReplaceAll(u.part.name, ".", "_") + "_key"
	if u.source.implied[u.part.name] != nil {
		return fmt.Sprintf("name its elements x under each, add let: {%s: %q} and write {%[1]s}", name, before+"x"+after)
	}
	return fmt.Sprintf("add let: {%s: %q} and write {%[1]s}", name, before+u.part.name+after)
}

// migration words a remedy in the database. A path needs that, because the SDKs build it from what is stored.
func (in input) migration() string {
	name := pgx.Identifier{in.Name}.Sanitize()
	alter := "ALTER TABLE " + in.of.Relation.SQL()
	if in.Storage.Element != "" && in.spelling() == collated {
		return fmt.Sprintf(`give equal values one spelling in all tables, and run %s ALTER %s TYPE text[] COLLATE "default"`, alter, name)
	}
	if in.Storage.Element == "citext" {
		return fmt.Sprintf("store its elements in lowercase, and run %s ALTER %s TYPE text[]", alter, name)
	}
	switch in.spelling() {
	case collated:
		return fmt.Sprintf(`give equal values one spelling in all tables, and run %s ALTER %s TYPE text COLLATE "default"`, alter, name)
	case padded:
		return fmt.Sprintf("run %s ALTER %s TYPE text", alter, name)
	case scaled:
		return fmt.Sprintf("change it to bigint if its values are whole, or else run %s ALTER %s TYPE text USING trim_scale(%[2]s)", alter, name)
	}
	return fmt.Sprintf("store it in lowercase, and run %s ADD CHECK (%s::text = lower(%[2]s::text))", alter, name)
}

func (in input) retype(sqlType string) string {
	return fmt.Sprintf("run ALTER TABLE %s ALTER %s TYPE %s USING %[2]s::%[3]s", in.of.Relation.SQL(), pgx.Identifier{in.Name}.Sanitize(), sqlType)
}

// doubts returns all that concern a use, the most specific first. The conflicts are nil if the resource types are unknown.
func (u use) doubts(all []use, conflicts []Declaration) (doubts []doubt) {
	peers := u.peers(all)
	for _, in := range u.inputs {
		doubts = append(doubts, classified("equal values", anyRule, u.doubtsAbout(in, peers)...)...)
	}
	for _, d := range conflicts {
		if d.isAbout(u) {
			doubts = append(doubts, classified("resource type", restrictingRule, u.doubtsUnder(d)...)...)
		}
	}
	// Text that refers to rows of several tables is common, and a grant that misses gives nothing.
	mayBeText := slices.ContainsFunc(peers, func(peer use) bool { return peer.isFree() && !peer.rule.restricts() })
	for _, peer := range peers {
		doubts = append(doubts, classified("text beside a stricter type", anyRule, u.doubtsBeside(peer, mayBeText)...)...)
		doubts = append(doubts, u.doubtsOfCase(peer)...)
	}
	if conflicts == nil {
		doubts = append(doubts, u.doubtsWithoutTypes()...)
	}
	return doubts
}

// doubtsAbout finds a column in which equal values can have different texts.
func (u use) doubtsAbout(in input, peers []use) []doubt {
	d := doubt{topic: in.String(), remedy: in.migration()}
	var inMapping string // the remedy outside of paths, if there is one
	switch {
	case in.result == caseless:
		d.problem = "is citext, so Anna and anna are equal in PostgreSQL"
		inMapping = u.let("lower(", "::text)") + ", and use lowercase in the other rules and in checks"
	case in.result == collated:
		d.problem = "has a nondeterministic collation, so different texts are equal in PostgreSQL"
	case in.spelling() == collated && in.result == anyText:
		d.problem = "has a nondeterministic collation, so the Unicode forms of a text are equal in PostgreSQL"
		d.evidence = textSQL(u.value.sql) + " IS NOT NFKC NORMALIZED"
	case in.result == padded:
		d.problem = "is " + in.Storage.Declared + ", so a value with and without its padding is equal in PostgreSQL"
		inMapping = u.let("", "::text") + ", and omit the padding in checks"
		if !u.rule.restricts() || !u.value.isColumn() || !hasOtherType(peers, in) { // IDs often fill such a column
			d.evidence = u.matches(` $`)
		}
	case in.result == scaled:
		d.problem = "is numeric, so 7.00 and 7 are equal in PostgreSQL"
		inMapping = u.let("trim_scale(", ")") + ", and omit trailing zeros in checks"
	case in.result == formatted && (u.part.isSegment || u.isUser()):
		d.problem = fmt.Sprintf("%s is %s, which drivers format in different ways, so checks may not match %s", in, in.Storage.Declared, u.template.text)
		d.remedy = "use an integer, UUID, date or text column instead"
		return []doubt{d}
	default:
		return nil
	}
	if inMapping != "" && !u.part.isSegment {
		d.remedy = inMapping
	}
	d.problem = fmt.Sprintf("%s %s, but not in %s", in, d.problem, u.template.text)
	return []doubt{d}
}

func hasOtherType(peers []use, in input) bool {
	return slices.ContainsFunc(peers, func(peer use) bool {
		return slices.ContainsFunc(peer.inputs, func(other input) bool { return other.Storage.Declared != in.Storage.Declared })
	})
}

// doubtsUnder compares a segment with what the SDKs write for a resource type.
func (u use) doubtsUnder(d Declaration) (all []doubt) {
	columns := strings.Join(d.Columns, ", ")
	if kind, isStrict := strictKinds[d.Kind]; isStrict {
		return u.doubtsAs(kind, columns)
	}
	_, example, _ := strings.Cut(d.Columns[0], ".")
	switch {
	case u.isStrictColumn():
	case d.Kind == fsm.ColumnText && !u.part.isPath:
		unescaped := doubt{
			topic:   "escaping " + columns,
			problem: fmt.Sprintf("the mapping escapes %%, / and * in %s, but %s is not escaped in the resource types, so checks name another path", u, columns),
			remedy:  fmt.Sprintf("write {%s:escaped} in the policy file, apply it, and run remit generate", example),
		}
		if !u.isFree() {
			unescaped.evidence = u.matches(needsEscape)
		}
		all = append(all, unescaped)
	case d.Kind == fsm.ColumnEscaped && u.part.isPath:
		all = append(all, doubt{
			topic:    "escaping " + u.String(),
			problem:  fmt.Sprintf("the resource types escape %% in %s, but the mapping inserts %s as a path", columns, u),
			remedy:   fmt.Sprintf("write {%s} without :path, or store escaped paths", u.part.name),
			evidence: u.matches(strayPercent),
		})
	}
	return append(all, u.doubtsIfRespelled(d)...)
}

// doubtsIfRespelled finds an expression that normalizes a column which the SDKs take as it is stored.
func (u use) doubtsIfRespelled(d Declaration) []doubt {
	if u.value.isColumn() || len(u.inputs) != 1 {
		return nil
	}
	in := u.inputs[0]
	isDeclared := slices.ContainsFunc(d.Columns, func(c string) bool { return strings.HasSuffix(c, "."+in.Name) })
	if !isDeclared {
		return nil
	}
	remedy := "write {" + in.Name + "} in the mapping, or store what the expression yields"
	if slices.Contains([]spelling{caseless, collated, padded, scaled}, in.spelling()) {
		remedy = "write {" + in.Name + "} in the mapping, and " + in.migration()
	}
	evidence := textSQL(u.value.sql) + " <> " + textSQL(in.sql())
	if in.spelling() == caseless || in.spelling() == collated { // which exist to store any case
		evidence = ""
	}
	return []doubt{{
		topic:    in.String(),
		problem:  fmt.Sprintf("%s differs from %s, which the resource types take as it is stored in %s", u, in, strings.Join(d.Columns, ", ")),
		remedy:   remedy,
		evidence: evidence,
	}}
}

// doubtsAs finds text where the resource types have a stricter kind.
func (u use) doubtsAs(kind strictKind, columns string) []doubt {
	if u.isStrictColumn() && u.is(kind.spelling) || u.is(scaled) { // which has a warning of its own
		return nil
	}
	if u.isFree() {
		return []doubt{u.textFor(kind, "the resource types have "+kind.noun+" in "+columns)}
	}
	return []doubt{{
		topic:    u.String(),
		problem:  fmt.Sprintf("%s is not %s, which the resource types have in %s", u, kind.noun, columns),
		remedy:   "use the same column and type in the mapping and the policy file",
		evidence: "NOT " + u.matches(kind.canonical),
	}}
}

func (u use) textFor(kind strictKind, expectation string) doubt {
	remedy := u.let("", kind.cast)
	if u.rule.If != "" {
		remedy = u.let("case when ("+u.rule.If+") is not false then ", kind.cast+" end") + ", which casts only the rows of this rule"
	}
	if u.part.isSegment && u.value.isColumn() && kind.sqlType != "" {
		// The SDKs build paths from what is stored, and a trigger cannot tell a tenant from an expression.
		migration := u.inputs[0].retype(kind.sqlType)
		if strings.Contains(u.source.Tenant, "{"+u.part.name+"}") {
			remedy = migration
		} else {
			remedy = migration + "; or, if the column must stay text, store each value in one spelling, " + remedy
		}
	}
	return doubt{
		topic:   u.String(),
		problem: fmt.Sprintf("%s is text, but %s, so a value that is written %s gets another name", u, expectation, kind.variant),
		remedy:  remedy,
	}
}

// doubtsBeside compares text with another rule's integer or UUID for the same things.
func (u use) doubtsBeside(peer use, needsEvidence bool) (all []doubt) {
	if !u.isFree() {
		return nil
	}
	for _, kind := range []strictKind{strictKinds[fsm.ColumnInt], strictKinds[fsm.ColumnUUID]} {
		if !peer.is(kind.spelling) {
			continue
		}
		d := u.textFor(kind, peer.String()+" is "+kind.noun)
		if needsEvidence {
			d.evidence = u.matches(kind.parsable) + " AND NOT " + u.matches(kind.canonical)
		}
		all = append(all, d)
	}
	return all
}

// doubtsOfCase finds users whom a stop misses because of their case.
func (u use) doubtsOfCase(peer use) (all []doubt) {
	canBeStopped := u.isUser() && (u.rule.restricts() || peer.rule.restricts())
	if !canBeStopped || !u.is(anyText) {
		return nil
	}
	if fold := peer.fold(); fold != "" && fold != u.fold() {
		all = classified("case", anyRule, u.doubtBesideFolded(peer))
	}
	if u.fold() == "" {
		d := u.textFor(strictKinds[fsm.ColumnUUID], "the SDKs write UUIDs in lowercase")
		d.evidence = u.matches(uppercaseUUID)
		all = append(all, classified("uppercase UUID", restrictingRule, d)...)
	}
	return all
}

// doubtBesideFolded needs no row if the peer's expression folds free text, because that says that the rows can have any case.
func (u use) doubtBesideFolded(peer use) doubt {
	fold := peer.fold()
	d := doubt{
		topic:   u.String(),
		problem: fmt.Sprintf("%s is in %scase, but %s is not known to be, so a stop can miss a user", peer, fold, u),
		remedy:  u.let(fold+"(", "::text)") + ", and use " + fold + "case in checks",
	}
	if fold == "lower" && u.value.isColumn() {
		d.remedy += "; or " + u.inputs[0].migration()
	}
	if peer.value.isColumn() || !peer.isFree() {
		text := "(" + u.value.sql + `::text COLLATE "default")`
		d.evidence = text + " <> " + fold + text
	}
	return d
}

// fold is the one that all its inputs have.
func (u use) fold() string {
	if len(u.inputs) == 0 || slices.ContainsFunc(u.inputs, func(in input) bool { return in.fold != u.inputs[0].fold }) {
		return ""
	}
	return u.inputs[0].fold
}

// doubtsWithoutTypes finds the values whose path depends on the resource types.
func (u use) doubtsWithoutTypes() []doubt {
	if !u.part.isSegment || u.part.isPath || u.isStrictColumn() {
		return nil
	}
	const verify = "; remit sync validate --policy verifies that, and so does a running relay"
	return []doubt{{
		topic:    "escaping " + u.String(),
		problem:  fmt.Sprintf("the mapping escapes %%, / and * in %s, but the resource types are unknown", u),
		remedy:   fmt.Sprintf("declare it as {%s:escaped} there%s", u.part.name, verify),
		evidence: u.matches(needsEscape),
	}, {
		topic:    u.String(),
		problem:  fmt.Sprintf("%s is text that the SDKs would write differently as an int or a uuid, but the resource types are unknown", u),
		remedy:   "declare it as escaped there, or cast it with ::bigint or ::uuid under let" + verify,
		evidence: u.matches(leadingZero) + " OR " + u.matches(uppercaseUUID),
	}}
}
