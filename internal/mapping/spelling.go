package mapping

import (
	"slices"
	"strings"

	"github.com/remit-io/remit/server/lazyregexp"
)

// A spelling is the way in which the values of a type become text. remit compares that text byte by byte.
type spelling int

const (
	anyText     spelling = iota // equal values have the same text, which can have any character
	knownText                   // likewise, but users cannot choose it: enums, dates, booleans, hashes
	integerText                 // 7
	uuidText                    // lowercase, with hyphens
	caseless                    // citext: Anna equals anna
	collated                    // a nondeterministic collation decides what is equal
	padded                      // char(n): trailing spaces do not count
	scaled                      // numeric: 7.00 equals 7
	formatted                   // times and money, which each driver writes in its own way
)

var (
	spellingOfType = map[string]spelling{
		"int2": integerText, "int4": integerText, "int8": integerText, "oid": integerText, "uuid": uuidText,
		"date": knownText, "bool": knownText, "ltree": knownText, "citext": caseless, "bpchar": padded, "numeric": scaled,
		"timestamp": formatted, "timestamptz": formatted, "time": formatted, "timetz": formatted, "interval": formatted, "money": formatted,
	}
	// spellingAfter has the casts and functions whose result is spelled in one way, whatever their argument is.
	spellingAfter = map[string]spelling{
		"smallint": integerText, "int": integerText, "integer": integerText, "bigint": integerText,
		"int2": integerText, "int4": integerText, "int8": integerText,
		"length": integerText, "strpos": integerText, "cardinality": integerText, "num_nonnulls": integerText,
		"array_length": integerText, "array_position": integerText,
		"uuid": uuidText, "date": knownText, "bool": knownText, "boolean": knownText, "trim_scale": knownText,
		"timestamp": formatted, "timestamptz": formatted, "to_timestamp": formatted,
	}
	// ignoresOnlyCase matches the ICU locales that still tell accents, punctuation and leading zeros apart.
	ignoresOnlyCase = lazyregexp.New(`(?i)^[a-z]*([-_][a-z]{2})?(-u-ks-level2|@colStrength=secondary)$`)
)

func (c *column) spelling() spelling {
	s := spellingOfType[c.Storage.Type]
	switch {
	case c.IsEnum:
		return knownText
	case c.Storage.Locale != "":
		return collated
	case c.Storage.Element == "citext":
		return caseless
	case s == caseless && c.Storage.IsLowercase:
		return anyText
	case s == scaled && strings.HasSuffix(c.Storage.Declared, ",0)"):
		return integerText
	}
	return s
}

// isFree reports whether a value can have any character.
func (s spelling) isFree() bool { return s == anyText || s == caseless || s == collated || s == padded }

// An input is a column whose value becomes part of an expression's result.
type input struct {
	reference
	// result is its spelling after the casts and functions around it.
	result spelling
	// fold is "lower" or "upper" if the result is known to have that case.
	fold string
}

func newInput(r reference) input {
	in := input{reference: r, result: r.spelling()}
	if r.Storage.IsLowercase && in.result != collated { // under which the constraint is always met
		in.fold = "lower"
	}
	return in
}

// after returns the input after a cast or a function.
func (in input) after(operation string) input {
	result, isFixed := spellingAfter[operation]
	switch {
	case isFixed:
		in.result = result
	case operation == "lower" || operation == "upper":
		in.fold = operation
		if in.result == caseless || in.result == collated && ignoresOnlyCase.MatchString(in.Storage.Locale) {
			in.result = anyText
		}
	case operation == "md5" && in.result == anyText:
		in.result = knownText
	case operation == "numeric" && in.result != integerText:
		in.result = scaled
	}
	return in
}

func (in input) String() string { return in.of.Relation.Name + "." + in.Name }

// isColumn reports whether the expression is a column as it is stored.
func (e expression) isColumn() bool {
	return len(e.reads) == 1 && strings.Trim(e.sql, "() ") == e.reads[0].sql()
}

// inputsOf omits the columns that only select a branch of a case.
func (s *Source) inputsOf(e expression) []input {
	tokens, _ := tokenize(e.sql) // compile has built it from tokens
	w := inputWalk{source: s, tokens: tokens, reads: e.reads}
	return w.group()
}

// inputsOfElement returns the columns of citext or with a nondeterministic collation whose spelling the elements of a list keep. Other
// elements count as having one spelling.
func (s *Source) inputsOfElement(l *list) []input {
	if !l.of.isArray && !l.of.isColumn() {
		return nil
	}
	return slices.DeleteFunc(s.inputsOf(l.of), func(in input) bool { return in.result != caseless && in.result != collated })
}

// An inputWalk consumes the tokens of a compiled expression.
type inputWalk struct {
	source *Source
	tokens []string
	reads  []reference
}

// next returns the empty string at the end.
func (w *inputWalk) next() string {
	if len(w.tokens) == 0 {
		return ""
	}
	token := w.tokens[0]
	w.tokens = w.tokens[1:]
	return token
}

func (w *inputWalk) accept(token string) bool {
	if len(w.tokens) == 0 || w.tokens[0] != token {
		return false
	}
	w.next()
	return true
}

// group reads up to the end of the current parentheses or case.
func (w *inputWalk) group() []input { return w.branches(true) }

// branches is group. isResult says whether the first tokens are part of the result, which they are not in a case.
func (w *inputWalk) branches(isResult bool) (all []input) {
	for {
		switch word := strings.ToLower(w.next()); word {
		case "", ")", "end":
			return all
		case "when":
			isResult = false
		case "then", "else":
			isResult = true
		default:
			operand := w.operand(word)
			if isResult {
				all = append(all, operand...)
			}
		}
	}
}

// operand reads what starts with a word, and the casts that follow it.
func (w *inputWalk) operand(word string) (all []input) {
	switch {
	case word == "(":
		all = w.group()
	case word == "case":
		all = w.branches(false)
	case functions[word] && w.accept("("):
		all = applyTo(w.group(), word)
	case w.accept("."):
		sql := word + "." + w.next()
		if i := slices.IndexFunc(w.reads, func(r reference) bool { return r.sql() == sql }); i >= 0 {
			all = []input{newInput(w.reads[i])}
		}
		if i := slices.IndexFunc(w.source.lists, func(l *list) bool { return l.value.sql == sql }); i >= 0 {
			all = w.source.inputsOfElement(w.source.lists[i])
		}
	}
	for w.accept("::") {
		all = applyTo(all, w.next())
	}
	return all
}

func applyTo(inputs []input, operation string) (all []input) {
	for _, in := range inputs {
		all = append(all, in.after(operation))
	}
	return all
}
