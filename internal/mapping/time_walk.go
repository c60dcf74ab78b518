package mapping

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/remit-io/remit/server/lazyregexp"
)

const atTimeZone = "at time zone"

// A term is a token of a compiled expression, or all that a name stands for.
type term struct {
	sql string
	// word is a keyword, function, operator or number in lowercase. It is empty for a name or a string, which has a value.
	word  string
	value timeValue
}

// A timeWalk parses an expression, to find the types of its parts. It passes over what is invalid, which PostgreSQL then reports.
type timeWalk struct {
	terms []term
	at    int
	needs timeNeeds
	// zones are the constants after AT TIME ZONE.
	zones []string
	err   error
}

// These are the precedences of PostgreSQL's operators.
const (
	noOperator = iota
	logicLevel
	isLevel
	comparisonLevel
	betweenLevel
	otherLevel
	sumLevel
	productLevel
	zoneLevel
	signLevel
)

var (
	levels = map[string]int{
		"or": logicLevel, "and": logicLevel, "is": isLevel,
		"=": comparisonLevel, "<": comparisonLevel, ">": comparisonLevel, "<=": comparisonLevel, ">=": comparisonLevel,
		"<>": comparisonLevel, "!=": comparisonLevel,
		"not": betweenLevel, "between": betweenLevel, "in": betweenLevel, "like": betweenLevel, "ilike": betweenLevel,
		"+": sumLevel, "-": sumLevel, "*": productLevel, "/": productLevel, "%": productLevel, "^": productLevel, atTimeZone: zoneLevel,
	}
	otherOperator = lazyregexp.New(`^[-+*/<>=~!@#%^&|?]+$`)
	// formatWithZone matches a format of to_timestamp that reads an offset.
	formatWithZone = lazyregexp.New(`TZ|OF|tz|of`)
	endsOperand    = words(") ] , when then else end from")
)

func levelOf(word string) int {
	if levels[word] == noOperator && otherOperator.MatchString(word) {
		return otherLevel
	}
	return levels[word]
}

func (w *timeWalk) sql() string {
	texts := make([]string, len(w.terms))
	for i, t := range w.terms {
		texts[i] = t.sql
	}
	return strings.Join(texts, " ")
}

// peek returns the next word. It is a closing parenthesis at the end.
func (w *timeWalk) peek() string {
	if w.at == len(w.terms) {
		return ")"
	}
	return w.terms[w.at].word
}

func (w *timeWalk) accept(word string) bool {
	if w.at == len(w.terms) || w.peek() != word {
		return false
	}
	w.at++
	return true
}

// whole also visits what follows a term that it does not know.
func (w *timeWalk) whole() timeValue {
	v := w.expression(noOperator)
	for w.at < len(w.terms) {
		w.at++
		v = w.needs.unify(v, w.expression(noOperator))
	}
	return v
}

// expression reads the operators that bind more tightly than a level.
func (w *timeWalk) expression(level int) timeValue {
	v := w.operand()
	for levelOf(w.peek()) > level {
		operator := w.peek()
		w.at++
		v = w.apply(v, operator)
	}
	return v
}

// apply reads what follows an operator.
func (w *timeWalk) apply(left timeValue, operator string) timeValue {
	switch operator {
	case "not": // the operator follows
		return left
	case atTimeZone:
		return w.applyZone(left)
	case "is":
		w.accept("not")
		if w.accept("distinct") {
			w.accept("from")
		}
	case "between":
		w.needs.unify(left, w.expression(betweenLevel))
		w.accept("and")
	}
	right := w.expression(levelOf(operator))
	areTimes := left.kind > plainKind && right.kind > plainKind
	switch level := levelOf(operator); {
	case level == sumLevel:
		return w.needs.add(left, operator, right)
	case level == productLevel && left.kind > plainKind:
		return left
	case level == productLevel && right.kind > plainKind:
		return right
	case operator == "||" && areTimes: // arrays
		return w.needs.unify(left, right)
	case operator == "||":
		return w.needs.concatenate(left, right)
	}
	w.needs.unify(left, right)
	return plainValueOf(left, right)
}

// applyZone also makes a row's zone fail if it is an offset as text, or NULL. The result would be NULL, which as an expiry means never.
func (w *timeWalk) applyZone(v timeValue) timeValue {
	start := w.at
	zone := w.expression(zoneLevel)
	if w.at > start && (zone.kind != constantKind || w.at > start+1) {
		before := "regexp_replace(coalesce(("
		after := `)::text, 'NULL') COLLATE "C", ` + Literal(textOffset.String()) + ", 'an offset instead of a name')"
		if zone.kind == intervalKind {
			before, after = "coalesce((", "), interval '1 month')"
		}
		w.terms[start].sql = before + w.terms[start].sql
		w.terms[w.at-1].sql += after
	}
	if i := slices.IndexFunc(zone.literals, textOffset.MatchString); i >= 0 && zone.kind != intervalKind {
		w.err = cmp.Or(w.err, fmt.Errorf("PostgreSQL reads the zone %q with the opposite sign of ISO 8601: "+
			"write a name such as 'Asia/Tokyo', or an interval such as interval '+09:00' for nine hours east of Greenwich", zone.literals[i]))
	}
	w.zones = withLiterals(w.zones, zone.literals)
	switch v.kind {
	case timestampKind:
		return timeValue{kind: timestamptzKind, column: v.column}
	case timestamptzKind:
		result := timeValue{kind: timestampKind, column: v.column, localTo: anyZone}
		if zone.kind == constantKind && len(zone.literals) == 1 {
			result.localTo = zone.literals[0]
		}
		return result
	case dateKind: // PostgreSQL would convert from the session's zone to that one
		w.err = cmp.Or(w.err, fmt.Errorf("AT TIME ZONE needs a timestamp, but %s is a date: "+
			"for the end of that day, write (DATE + 1)::timestamp AT TIME ZONE ZONE", v))
	default:
		w.err = cmp.Or(w.err, fmt.Errorf("AT TIME ZONE needs a timestamp, but %s is none: "+
			"cast it with ::timestamp, and put a sum in parentheses", v))
	}
	return v
}

// operand includes its casts and subscripts.
func (w *timeWalk) operand() timeValue {
	v := w.primary()
	for {
		typeName, isCast := strings.CutPrefix(w.peek(), "::")
		switch {
		case isCast:
			w.at++
			v = w.needs.convert(v, kindOfType(typeName))
		case w.accept("["), w.accept("("): // a subscript, or the length of a type
			w.list()
		default:
			return v
		}
	}
}

func (w *timeWalk) primary() timeValue {
	if endsOperand[w.peek()] {
		return timeValue{}
	}
	t := w.terms[w.at]
	w.at++
	switch {
	case t.word == "":
		return t.value
	case t.word == "(" || t.word == "[":
		return w.group()
	case t.word == "any" || t.word == "all" || t.word == "array":
		return w.primary()
	case t.word == "case":
		return w.branches()
	case t.word == "not":
		return plainValueOf(w.expression(logicLevel))
	case otherOperator.MatchString(t.word):
		return w.expression(signLevel)
	case castTypes[t.word]:
		return w.needs.convert(w.primary(), kindOfType(t.word))
	case w.accept("("):
		return w.call(t.word, w.list())
	}
	return timeValue{isZero: t.word == "0"}
}

// group reads an expression in parentheses, a row, or the elements of an array.
func (w *timeWalk) group() timeValue {
	values := w.list()
	if len(values) == 1 {
		return values[0]
	}
	if slices.ContainsFunc(values, func(v timeValue) bool { return v.kind > plainKind }) { // the other fields of a row are not converted
		values = slices.DeleteFunc(values, func(v timeValue) bool { return v.kind == plainKind })
	}
	return w.needs.unify(values...)
}

// list reads expressions up to a closing bracket. It returns at least one.
func (w *timeWalk) list() []timeValue {
	values := []timeValue{w.expression(noOperator)}
	for w.accept(",") || w.accept("from") {
		values = append(values, w.expression(noOperator))
	}
	if !w.accept(")") {
		w.accept("]")
	}
	return values
}

// branches reads the rest of a case.
func (w *timeWalk) branches() timeValue {
	subject := w.expression(noOperator)
	var results []timeValue
	for w.accept("when") {
		w.needs.unify(subject, w.expression(noOperator))
		w.accept("then")
		results = append(results, w.expression(noOperator))
	}
	if w.accept("else") {
		results = append(results, w.expression(noOperator))
	}
	w.accept("end")
	return w.needs.unify(results...)
}

func (w *timeWalk) call(function string, args []timeValue) timeValue {
	first := args[0]
	switch function {
	case "coalesce", "greatest", "least", "array_remove":
		return w.needs.unify(args...)
	case "nullif":
		if common := w.needs.unify(args...); first.kind == constantKind && common.kind > plainKind {
			return common
		}
		return first
	case "array_position":
		w.needs.unify(args[:min(len(args), 2)]...)
	case "concat", "concat_ws", "array_to_string":
		return w.needs.concatenate(args...)
	case "lower", "upper":
		if first.kind > plainKind { // a bound of a range
			return first
		}
	case "make_interval":
		const firstHours = 4
		isNonzero := func(v timeValue) bool { return !v.isZero }
		return timeValue{kind: intervalKind, hasDays: slices.ContainsFunc(args[:min(len(args), firstHours)], isNonzero)}
	case "to_timestamp":
		return w.toTimestamp(args)
	}
	return plainValueOf(args...)
}

func (w *timeWalk) toTimestamp(args []timeValue) timeValue {
	result := timeValue{kind: timestamptzKind, column: args[0].column}
	if len(args) == 1 { // seconds since 1970
		return result
	}
	format := args[1]
	readsZone := format.kind == constantKind && len(format.literals) == 1 && formatWithZone.MatchString(format.literals[0])
	if !readsZone {
		result.need = w.needs.addZone("reads %s with a format that has no offset", args[0])
	}
	return result
}
