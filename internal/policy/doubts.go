package policy

import (
	"slices"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v4"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/server/lazyregexp"
)

// A doubt is a warning about a text that is valid, but may not mean what its author thinks.
type doubt struct {
	mistake
	about string // a name or a condition
	// changes is whether the doubt is about changing it. Otherwise it is about adding it.
	changes bool
}

func (r *reader) doubt(about name, text string) {
	if len(r.file.doubts) < maxMistakes {
		r.file.doubts = append(r.file.doubts, doubt{mistake: mistake{about.at, text}, about: about.text})
	}
}

// separated is how several names in one scalar look. YAML itself joins a list item that is indented too far to the one before it.
var separated = lazyregexp.New(`[,;] *\S| [-|] +\S|^/.* /|\n`)

// name reads a name. Quotes say that one with a comma is meant so, and so does the = of a distinguished name such as CN=anna,OU=eng.
func (r *reader) name(n *yaml.Node, what string) (name, bool) {
	text, ok := r.text(n, what)
	if ok && !isQuoted(n) && strings.ContainsAny(n.Value, ",; \n") && !strings.Contains(n.Value, "=") && separated.MatchString(n.Value) {
		r.doubt(text, cli.Name(text.text)+" is treated as one name: write multiple names as a list such as [a, b], or as separate keys. "+
			"If it is one name, quote it")
	}
	return text, ok
}

// doubtAlone warns about a text that stands in place of a list, and has several words. Neither quotes nor lines make a list of it.
func (r *reader) doubtAlone(n *yaml.Node) {
	if n.Kind == yaml.ScalarNode && !strings.Contains(n.Value, "=") && strings.ContainsFunc(n.Value, func(r rune) bool { return unicode.IsSpace(r) || r == ',' }) {
		r.doubt(name{n.Value, at(n)}, cli.Name(n.Value)+" is treated as one name: write multiple names as a list such as [a, b]. If it is one name, put it in a list")
	}
}

func isQuoted(n *yaml.Node) bool {
	return n.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle) != 0
}

// openDoubts returns the doubts that a project does not settle by having the name or the condition already.
func (f *file) openDoubts(now *project) (open mistakes) {
	if len(f.doubts) == 0 {
		return nil
	}
	has := map[string]bool{}
	for name, r := range now.roles {
		has[name] = true
		for _, condition := range r.GetConditions() {
			has[condition] = true
		}
	}
	for group := range now.groups {
		has[group], has[strings.TrimPrefix(group, fsm.GroupPrefix)] = true, true
	}
	for r := range now.Records {
		if has[r.Principal], has[r.Resource] = true, true; r.Kind == planner.Link {
			has[r.Name] = true
		}
	}
	for uri := range now.Names {
		has[uri] = true
	}
	delete(has, "")
	for _, d := range f.doubts {
		if has[d.about] == d.changes && !open.has(d.at) {
			open = append(open, d.mistake)
		}
	}
	return open
}

// doubtfulRestrictions returns the open doubts about a stop or a closed resource. Those are errors: a wrong name restricts nothing.
func (f *file) doubtfulRestrictions(now *project) mistakes {
	isRestricting := map[place]bool{}
	for _, closed := range f.closed {
		isRestricting[closed.at] = true
	}
	for _, s := range f.stops {
		isRestricting[s.principal.at] = true
		isRestricting[s.resource.at] = true
	}
	return slices.DeleteFunc(f.openDoubts(now), func(m mistake) bool { return !isRestricting[m.at] })
}

func (m mistakes) has(at place) bool {
	return slices.ContainsFunc(m, func(other mistake) bool { return other.at == at })
}
