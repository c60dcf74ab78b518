package mapping

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/remit-io/remit/server/lazyregexp"
)

// This file has PostgreSQL's conversions between times, and which of them depend on the settings TimeZone and DateStyle. It decides only
// whether a file must state those. In doubt, it must.

// A timeKind is a type, as far as times are concerned. An array or a range has the kind of its elements. Where PostgreSQL needs a common
// type, it converts to the greater one.
type timeKind int

const (
	constantKind timeKind = iota // NULL, a number, or a literal that has no type yet
	plainKind                    // text, and whatever else is no time
	intervalKind
	timeOfDayKind
	dateKind
	timestampKind
	timestamptzKind
)

var timeKinds = map[string]timeKind{
	"interval": intervalKind, "time": timeOfDayKind, "timetz": timeOfDayKind,
	"date": dateKind, "timestamp": timestampKind, "timestamptz": timestamptzKind,
	"datemultirange": dateKind, "tsmultirange": timestampKind, "tstzmultirange": timestamptzKind,
}

func kindOfType(name string) timeKind { return cmp.Or(timeKinds[name], plainKind) }

func (k timeKind) hasDay() bool { return k >= dateKind }

// A timeValue is what is known of an expression's result.
type timeValue struct {
	kind timeKind
	// column is one that it comes from, with its table. It is empty for a constant.
	column string
	// literals are among its possible values.
	literals []string
	// isISO and hasOffset are for text: it starts with the year, or ends with a zone. A timetz has an offset too.
	isISO, hasOffset bool
	// hasDays is for an interval that can have days or months, whose lengths depend on daylight saving.
	hasDays bool
	isZero  bool
	// localTo is set if AT TIME ZONE has made it the local time of a zone. It is anyZone unless that is one constant.
	localTo string
	// need is set for the result of to_timestamp with a format. A cast back to a local time withdraws it.
	need *timeNeed
}

const anyZone = "another zone"

// A timeNeed is a step of an expression whose result depends on a setting.
type timeNeed struct {
	// isOfOrder means the order of day and month, rather than the zone.
	isOfOrder bool
	// step completes "the rule …".
	step string
	// timestamp is set if AT TIME ZONE after that name would settle it.
	timestamp string
	// isOfLiteral means that PostgreSQL takes the step while it parses the query.
	isOfLiteral bool
}

var (
	endsWithZone = lazyregexp.New(`(?i)((:\d\d(\.\d+)?|\s)-\d[\d:]*|\+\d[\d:]*|(^|[\d\s])(z|utc|gmt)|\s[a-z]+/[a-z_/-]+)\s*$`)
	// yearNotFirst finds a date such as 03/04/2030 or 03-Apr-30.
	yearNotFirst = lazyregexp.New(`(?i)(^|[^\d:./-])(\d\d?[./ -]\d\d?[./ -]\d|\d\d?[./ -][a-z]+[./ -]\d\d?\b)`)
	onlyHours    = lazyregexp.New(`(?i)^\s*([+-]?\d+:[\d:.]+|([+-]?[\d.]+\s*(h|hrs?|hours?|m|mins?|minutes?|s|secs?|seconds?)\s*)+)$`)
)

func columnValue(r reference) timeValue {
	return timeValue{kind: kindOfType(r.Storage.Time), column: r.of.Relation.Name + "." + r.Name, hasOffset: r.Storage.Time == "timetz", hasDays: true}
}

// asText is for a value that PostgreSQL has written.
func (v timeValue) asText() timeValue {
	if v.kind <= plainKind {
		return v
	}
	return timeValue{kind: plainKind, column: v.column, isISO: v.kind.hasDay(), hasOffset: v.kind == timestamptzKind, localTo: v.localTo}
}

// hasZonedText reports whether its text is that of a timestamptz, which has the session's offset.
func (v timeValue) hasZonedText() bool {
	text := v.asText()
	return text.isISO && text.hasOffset
}

func (v timeValue) String() string { return cmp.Or(v.column, "a constant") }

// A timeNeeds collects those of some conversions.
type timeNeeds []*timeNeed

func (all *timeNeeds) addZone(format string, args ...any) *timeNeed {
	need := &timeNeed{step: fmt.Sprintf(format, args...)}
	*all = append(*all, need)
	return need
}

func (all *timeNeeds) addOrder(format string, args ...any) *timeNeed {
	need := all.addZone(format, args...)
	need.isOfOrder = true
	return need
}

// include adds each need once, because expressions can use each other repeatedly.
func (all *timeNeeds) include(others timeNeeds) {
	for _, need := range others {
		if !slices.Contains(*all, need) {
			*all = append(*all, need)
		}
	}
}

// convert is a cast, whether or not it is written.
func (all *timeNeeds) convert(v timeValue, to timeKind) timeValue {
	if to <= plainKind {
		if v.kind == timestamptzKind {
			all.addZone("writes %s as text", v)
		}
		return v.asText()
	}
	result := timeValue{kind: to, column: v.column, localTo: v.localTo}
	for _, text := range v.literals {
		all.parseLiteral(text, to)
		result.hasDays = result.hasDays || !onlyHours.MatchString(text)
	}
	switch {
	case v.kind == constantKind:
	case v.kind == to:
		return v
	case v.kind == plainKind:
		all.parseText(v, to)
		result.hasDays = true
	case to == timestamptzKind:
		all.addZone("takes %s for a timestamptz", v)
	case v.need != nil:
		*all = slices.DeleteFunc(*all, func(need *timeNeed) bool { return need == v.need })
	case v.kind == timestamptzKind:
		all.addZone("takes the local date or time of %s", v)
	}
	if to == timestamptzKind {
		result.localTo = ""
	}
	return result
}

func (all *timeNeeds) parseText(v timeValue, to timeKind) {
	if to.hasDay() && !v.isISO {
		all.addOrder("reads a date from the text of %s", v)
	}
	if to == timestamptzKind && !v.hasOffset {
		all.addZone("reads a time from the text of %s, which may have no offset", v)
	}
}

func (all *timeNeeds) parseLiteral(text string, to timeKind) {
	if to.hasDay() && yearNotFirst.MatchString(text) {
		all.addOrder("has the date %s", Literal(text)).isOfLiteral = true
	}
	isWord := !strings.ContainsAny(text, "0123456789") // such as infinity
	if to == timestamptzKind && !isWord && !endsWithZone.MatchString(text) {
		all.addZone("has the time %s without an offset", Literal(text)).isOfLiteral = true
	}
}

// unify converts values to their common type, as in a comparison. The result can be any of them.
func (all *timeNeeds) unify(values ...timeValue) (result timeValue) {
	for _, v := range values {
		result.kind = max(result.kind, v.kind)
	}
	result.isISO = result.kind == plainKind
	result.hasOffset = result.kind == plainKind || result.kind == timeOfDayKind
	for _, v := range values {
		if v.kind == constantKind && len(v.literals) == 0 {
			continue
		}
		if result.kind > plainKind {
			v = all.convert(v, result.kind)
		}
		result.column = cmp.Or(result.column, v.column)
		result.localTo = cmp.Or(result.localTo, v.localTo)
		result.literals = withLiterals(result.literals, v.literals)
		result.hasDays = result.hasDays || v.hasDays
		result.isISO = result.isISO && v.isISO
		result.hasOffset = result.hasOffset && v.hasOffset
	}
	isOfUnknownZone := func(v timeValue) bool { return v.kind != constantKind && v.localTo == "" }
	if isUTC(result.localTo) && slices.ContainsFunc(values, isOfUnknownZone) {
		result.localTo = ""
	}
	hasOffset := func(v timeValue) bool { return v.hasOffset }
	if result.kind == timeOfDayKind && !result.hasOffset && slices.ContainsFunc(values, hasOffset) {
		all.addZone("compares %s with a time of day that may have no offset", result)
	}
	return result
}

func withLiterals(all, more []string) []string {
	for _, text := range more {
		if !slices.Contains(all, text) {
			all = append(all, text)
		}
	}
	return all
}

// add is + or -.
func (all *timeNeeds) add(a timeValue, operator string, b timeValue) timeValue {
	if operator == "+" && b.kind > a.kind {
		a, b = b, a
	}
	isLiteral := b.kind == constantKind && len(b.literals) > 0
	if operator == "+" && isLiteral && a.kind > plainKind {
		b = all.convert(b, intervalKind)
	}
	switch {
	case a.kind <= plainKind && b.kind <= plainKind:
		return plainValueOf(a, b)
	case a.kind == intervalKind || a.kind == timeOfDayKind:
		return all.unify(a, b)
	case b.kind.hasDay() || operator == "-" && isLiteral:
		difference := all.unify(a, b)
		if difference.kind == dateKind {
			return plainValueOf(a, b)
		}
		return timeValue{kind: intervalKind, column: difference.column, hasDays: true}
	case a.kind == timestamptzKind && b.kind == intervalKind && b.hasDays:
		all.addZone("counts days or months from %s, whose lengths depend on daylight saving", a)
	case a.kind == dateKind && b.kind == timeOfDayKind && b.hasOffset:
		a.kind = timestamptzKind
	case a.kind == dateKind && b.kind > plainKind:
		a.kind = timestampKind
	}
	a.need = nil
	return a
}

// concatenate is ||, or a function that joins the texts of values.
func (all *timeNeeds) concatenate(values ...timeValue) timeValue {
	result := plainValueOf(values...)
	for i, v := range values {
		text := all.convert(v, plainKind)
		if i == 0 {
			result.isISO = text.isISO
		}
		result.localTo = cmp.Or(result.localTo, text.localTo)
		result.hasOffset = text.kind == constantKind && len(text.literals) == 1 && endsWithZone.MatchString(text.literals[0])
	}
	return result
}

// plainValueOf returns a result that is no time.
func plainValueOf(operands ...timeValue) timeValue {
	result := timeValue{kind: plainKind}
	for _, v := range operands {
		result.column = cmp.Or(result.column, v.column)
	}
	return result
}
