package mapping

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/remit-io/remit/server/lazyregexp"
)

// An expression may depend only on columns, because nothing else has a trigger. So it is rebuilt from tokens that are known to be safe, and
// PostgreSQL checks its syntax and types.

func words(text string) map[string]bool {
	all := map[string]bool{}
	for word := range strings.FieldsSeq(text) {
		all[word] = true
	}
	return all
}

var (
	keywords  = words("all and any array between case distinct else end false from ilike in is like not null or then true when")
	functions = words(`abs array_length array_position array_remove array_to_string btrim cardinality coalesce concat concat_ws greatest least
		left length lower lpad ltrim make_interval md5 num_nonnulls nullif regexp_replace regexp_split_to_array replace right rpad rtrim split_part starts_with
		string_to_array strpos substr substring to_timestamp trim trim_scale upper`)
	// ltreeFunctions are in the schema of that extension.
	ltreeFunctions = words("nlevel subpath")
	arrayFunctions = words("array_remove regexp_split_to_array string_to_array")
	castTypes      = words("bigint bool boolean date int int2 int4 int8 integer interval jsonb numeric smallint text timestamp timestamptz uuid varchar")

	token       = lazyregexp.New(`^(?:[\pL_][\pL\pN_]*|"(?:[^"]|"")+"|'(?:[^']|'')*'|\d+(?:\.\d+)?|::|[-+*/<>=~!@#%^&|?]+|[(),.\[\]])`)
	identifier  = lazyregexp.New(`^[\pL_"]`)
	clockText   = lazyregexp.New(`(?i)\b(now|today|tomorrow|yesterday)\b`)
	clockWord   = lazyregexp.New(`^(now|age|current_(date|time|timestamp)|localtime(stamp)?|(clock|statement|transaction)_timestamp)$`)
	setFunction = lazyregexp.New(`^(unnest|jsonb?_(array_elements|each|object_keys).*|.*_to_table)$`)
	timeType    = lazyregexp.New(`^(date|time|to_timestamp)`)

	errClock = errors.New("it reads the clock, which changes without a trigger: use until for an expiry")
)

// maxExpressionBytes bounds expressions that use each other repeatedly.
const maxExpressionBytes = 32 << 10

// Literal quotes a string, whatever standard_conforming_strings is. The result can be within dollar quotes.
func Literal(text string) string {
	quoted := "'" + strings.ReplaceAll(text, "'", "''") + "'"
	if strings.ContainsAny(text, `\$`) {
		return "E" + strings.NewReplacer(`\`, `\\`, "$", `\044`).Replace(quoted)
	}
	return quoted
}

func tokenize(text string) (all []string, err error) {
	depth := 0
	for text = strings.TrimSpace(text); text != "" && depth >= 0; {
		t := token.FindString(text)
		if t == "" || !strings.ContainsAny(t[:1], `'"`) && (strings.Contains(t, "--") || strings.Contains(t, "/*")) {
			return nil, fmt.Errorf("unexpected %.10q", text)
		}
		all, text, depth = append(all, t), strings.TrimSpace(text[len(t):]), depth+nesting[t]
	}
	if depth != 0 {
		return nil, errors.New("its parentheses do not match")
	}
	return all, nil
}

var nesting = map[string]int{"(": 1, ")": -1}

func unquote(token string) string {
	if quote := token[:1]; quote == `"` || quote == "'" {
		return strings.ReplaceAll(token[1:len(token)-1], quote+quote, quote)
	}
	return token
}

// An equality compares a column of a looked-up table with an expression.
type equality struct {
	column, value string
	// isLowercased means that it compares lower(column).
	isLowercased bool
}

// parseLookup reads "members.id = member_id" or "lower(users.email) = email", or several of these with "and".
func parseLookup(text string) (table string, all []equality, err error) {
	tokens, err := tokenize(text)
	start, depth := 0, 0
	for i, t := range append(tokens, "and") {
		if depth += nesting[t]; err != nil || depth > 0 || !strings.EqualFold(t, "and") {
			continue
		}
		term := tokens[start:i]
		n := slices.Index(term, "=")
		isLowercased := n > 3 && strings.EqualFold(term[0], "lower") && term[1] == "(" && term[n-1] == ")"
		if isLowercased {
			term = slices.Concat(term[2:n-1], term[n:])
			n -= 3
		}
		if n != 3 && n != 5 || term[1] != "." || term[n-2] != "." || n == len(term)-1 {
			return "", nil, errors.New("expected TABLE.COLUMN = EXPRESSION or lower(TABLE.COLUMN) = EXPRESSION, or several of these with and")
		}
		name := unquote(term[n-3])
		if n == 5 {
			name = unquote(term[0]) + "." + name
		}
		if table != "" && name != table {
			return "", nil, errors.New("it can read only one table: add another lookup")
		}
		table, all, start = name, append(all, equality{unquote(term[n-1]), strings.Join(term[n+1:], " "), isLowercased}), i+1
	}
	return table, all, err
}

// A reference is a column of the row, or of a lookup.
type reference struct {
	*column
	of *Watch
}

func (r reference) sql() string { return r.of.alias + "." + pgx.Identifier{r.Name}.Sanitize() }

type expression struct {
	sql   string
	reads []reference
	// mayBeNull is a guess, for a warning.
	mayBeNull bool
	// isArray is set where that is evident. Only the result of the query has the types of all expressions.
	isArray bool
	// lists are those on whose elements it depends.
	lists listSet
	// time is its type, and needs are its steps that depend on the time zone or the order of day and month.
	time  timeValue
	needs timeNeeds
}

// isArrayCall reports whether some tokens are one call of a function that returns an array.
func isArrayCall(tokens []string) bool {
	if len(tokens) < 3 || !arrayFunctions[strings.ToLower(tokens[0])] {
		return false
	}
	depth := 0
	for _, t := range tokens[1 : len(tokens)-1] {
		depth += nesting[t]
		if depth == 0 {
			return false
		}
	}
	return true
}

// ltreeFunction qualifies a name with the schema of the type, which a column that the source can read must have.
func (s *Source) ltreeFunction(name string) (string, error) {
	for _, w := range s.Watches {
		for _, c := range w.Relation.Columns {
			if c.Storage.Type == "ltree" {
				return pgx.Identifier{c.Storage.Schema}.Sanitize() + "." + name, nil
			}
		}
	}
	return "", fmt.Errorf("the function %s needs a column of the type ltree", name)
}

// compile resolves the names in an expression.
func (s *Source) compile(text string) (e expression, err error) {
	tokens, err := tokenize(text)
	e.isArray = isArrayCall(tokens)
	var walk timeWalk
	size := 0
	hasTime, hasClock, hasDefault := false, false, false
	for tokens = append(tokens, "", ""); err == nil && tokens[0] != ""; tokens = tokens[1:] {
		t, word, next := tokens[0], strings.ToLower(tokens[0]), strings.ToLower(tokens[1])
		current := term{word: word}
		switch {
		case word == "at" && next == "time" && strings.EqualFold(tokens[2], "zone"):
			t = atTimeZone
			current.word = atTimeZone
			tokens = tokens[2:]
		case t == "::":
			current.word += next
			if t, tokens, hasTime = t+next, tokens[1:], hasTime || timeType.MatchString(next); !castTypes[next] {
				err = fmt.Errorf("a cast to %q is not supported", next)
			}
		case t[0] == '\'':
			current = term{value: timeValue{literals: []string{unquote(t)}}}
			t, hasClock = Literal(unquote(t)), hasClock || clockText.MatchString(t)
		case t == "." || word == "select" || word == "exists":
			err = errors.New("it can only read columns: look up other tables under with")
		case !identifier.MatchString(t), keywords[word]:
			hasDefault = hasDefault || t == ")" && next == "is"
		case next == "(" && functions[word], castTypes[word] && strings.HasPrefix(next, "'"):
			hasTime, hasDefault = hasTime || timeType.MatchString(word), hasDefault || word == "coalesce"
		case next == "(" && ltreeFunctions[word]:
			t, err = s.ltreeFunction(word)
		case clockWord.MatchString(word) && (next == "(" || strings.ContainsRune(word, '_')):
			err = errClock
		case next == "(" && setFunction.MatchString(word):
			err = fmt.Errorf("the function %s is not supported: name the array or JSON itself under each", t)
		case next == "(" && slices.ContainsFunc(tokens, func(later string) bool { return strings.EqualFold(later, "now") }):
			err = errClock
		case next == "(":
			err = fmt.Errorf("the function %s is not supported: store its result in a column", t)
		default:
			name := unquote(t)
			if next == "." && tokens[2] != "" {
				name, tokens = name+"."+unquote(tokens[2]), tokens[2:]
			}
			var named expression
			named, err = s.resolve(name)
			e.lists |= named.lists
			current = term{value: named.time}
			current.value.need = nil // the expression can use the name again
			walk.needs.include(named.needs)
			if isAlone := size == 0 && tokens[1] == ""; isAlone {
				e.isArray = named.isArray
			}
			isTested := strings.EqualFold(tokens[1], "is")
			for _, r := range named.reads {
				if hasTime = hasTime || timeType.MatchString(r.Type); r.IsLoose && r.sql() == named.sql && tokens[1] != "::" && !isTested {
					err = fmt.Errorf("%s does not compare like text: write lower(%[1]s::text)", name)
				}
				if !slices.Contains(e.reads, r) {
					e.reads = append(e.reads, r)
				}
			}
			t, e.mayBeNull = named.sql, e.mayBeNull || named.mayBeNull && !isTested
		}
		current.sql = t
		walk.terms = append(walk.terms, current)
		size += len(t) + 1
		if size > maxExpressionBytes {
			err = errors.New("it is too long")
		}
	}
	if err == nil && hasTime && hasClock {
		err = errClock
	}
	if err == nil {
		e.time = walk.whole()
		err = walk.err
	}
	if err != nil {
		return e, fmt.Errorf("invalid expression %.200q: %w", text, err)
	}
	e.sql = "(" + walk.sql() + ")"
	e.mayBeNull = e.mayBeNull && !hasDefault
	e.needs = walk.needs
	s.zones = withLiterals(s.zones, walk.zones)
	return e, nil
}

// resolve returns what a name stands for: an expression under let, an element of a list, a column, or a column of a lookup.
func (s *Source) resolve(name string) (expression, error) {
	if e, ok := s.lets[name]; ok {
		return e, nil
	}
	if e, isElement, err := s.resolveElement(name); isElement {
		return e, err
	}
	of := s.Watches[0]
	if lookup, rest, isQualified := strings.Cut(name, "."); isQualified {
		i := slices.IndexFunc(s.Watches, func(w *Watch) bool { return w.Lookup == lookup })
		if i < 1 {
			return expression{}, fmt.Errorf("unknown lookup %q: define it under with, before its first use", lookup)
		}
		of, name = s.Watches[i], rest
	}
	c, err := of.Relation.find(name)
	if err != nil && strings.Contains(strings.ToLower(name), atTimeZone) {
		return expression{}, errors.New("a placeholder cannot have an expression: name it under let, and use that name")
	}
	if err != nil {
		return expression{}, err
	}
	r := reference{c, of}
	return expression{
		sql: r.sql(), reads: []reference{r}, mayBeNull: c.IsNullable || of.Lookup != "", isArray: c.isArray(), lists: of.lists,
		time: columnValue(r), needs: of.needs,
	}, nil
}
