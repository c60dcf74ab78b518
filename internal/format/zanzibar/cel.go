package zanzibar

import (
	"errors"
	"fmt"
	"strings"

	"github.com/remit-io/remit/server/lazyregexp"
)

// This file parses the part of CEL that a role's conditions can express: comparisons that are joined by &&.

// An expression is the definition of a condition or caveat.
type expression struct {
	types       map[string]string // of its parameters, such as int or list<string>
	comparisons []comparison
	misfit      error // why it cannot be translated
}

// A comparison has a CEL operator, or "not in".
type comparison struct {
	left     term
	operator string
	right    term
}

// A term is a parameter, or constants.
type term struct {
	typ       string
	parameter string
	constants []string // one, unless it is a list
}

// maxExpression is how many bytes of CEL are parsed, and maxParameters how many parameters.
const maxExpression, maxParameters = 8 << 10, 50

var (
	// A string with an escape is not one token, so it is rejected.
	celToken = lazyregexp.New(`//[^\r\n]*|"[^"\\\n]*"|'[^'\\\n]*'|-?\d[\w.]*|\w+|[<>=!]=|&&|\|\||\S`)
	// celNumber has few enough digits to be the same as a double, which is how both products receive numbers.
	celNumber = lazyregexp.New(`^-?(?:0|[1-9]\d{0,14}|(?:0|[1-9]\d{0,8})\.\d{1,6})$`)
	negations = map[string]string{"==": "!=", "!=": "==", "<": ">=", ">=": "<", ">": "<=", "<=": ">", "in": "not in", "not in": "in"}
)

type celParser struct {
	types  map[string]string
	tokens []string
	err    error // the first
}

// celTokens returns the tokens of an expression, without its comments.
func celTokens(text string) (tokens []string) {
	for _, token := range celToken.FindAllString(text, -1) {
		if !strings.HasPrefix(token, "//") {
			tokens = append(tokens, token)
		}
	}
	return tokens
}

func parseExpression(types map[string]string, text string) *expression {
	if len(text) > maxExpression || len(types) > maxParameters {
		return &expression{misfit: errors.New("it is too large")}
	}
	p := celParser{types: types, tokens: celTokens(text)}
	all := p.conjunction()
	p.expect("")
	return &expression{types, all, p.err}
}

// peek returns "" at the end, and after an error.
func (p *celParser) peek() string {
	if len(p.tokens) == 0 || p.err != nil {
		return ""
	}
	return p.tokens[0]
}

func (p *celParser) next() string {
	token := p.peek()
	p.tokens = p.tokens[min(1, len(p.tokens)):]
	return token
}

func (p *celParser) take(token string) bool { return p.peek() == token && p.next() == token }

func (p *celParser) expect(token string) {
	if !p.take(token) {
		p.reject(p.peek())
	}
}

func (p *celParser) reject(token string) {
	if p.err == nil {
		p.err = fmt.Errorf("only comparisons joined by && are supported, but it has %q", excerpt(token))
	}
}

func (p *celParser) conjunction() []comparison {
	all := p.factor()
	for p.take("&&") {
		all = append(all, p.factor()...)
	}
	return all
}

func (p *celParser) factor() (all []comparison) {
	isNegated := p.take("!")
	if p.take("(") {
		all = p.conjunction()
		p.expect(")")
	} else if left := p.term(); !isNegated && negations[p.peek()] != "" {
		all = []comparison{{left, p.next(), p.term()}}
	} else {
		all = []comparison{{left, "==", term{typ: "bool", constants: []string{"true"}}}}
	}
	if isNegated {
		if all[0].operator = negations[all[0].operator]; len(all) > 1 {
			p.reject("!(… && …)")
		}
	}
	return all
}

func (p *celParser) term() term {
	switch token := p.next(); {
	case token == "true" || token == "false":
		return term{typ: "bool", constants: []string{token}}
	case len(token) > 1 && strings.Contains(quotes, token[:1]):
		return term{typ: "string", constants: []string{token[1 : len(token)-1]}}
	case celNumber.MatchString(strings.TrimSuffix(token, "u")):
		return term{typ: "double", constants: []string{strings.TrimSuffix(token, "u")}}
	case p.types[token] != "":
		return term{typ: p.types[token], parameter: token}
	case token == "[":
		return p.list()
	default:
		p.reject(token)
		return term{}
	}
}

func (p *celParser) list() (all term) {
	for all.typ == "" || p.take(",") {
		item := p.term()
		typ := "list<" + item.typ + ">"
		if item.parameter != "" || all.typ != "" && all.typ != typ {
			p.reject("[")
		}
		all.typ, all.constants = typ, append(all.constants, item.constants...)
	}
	p.expect("]")
	return all
}
