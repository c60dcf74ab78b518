package policy

import (
	"bytes"
	"errors"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/server/lazyregexp"
	"github.com/remit-io/remit/server/lookalike"
)

// This file has what YAML is to the reader: texts, lists and maps. A text is what stands there: no is a name like any other, and so
// are 00123 and 1e5. What makes a file mean something else than people see is refused.

// parse returns the root of a document.
func (r *reader) parse(text []byte) *yaml.Node {
	var document yaml.Node
	err := yaml.Load(text, &document)
	if err == nil {
		return document.Content[0]
	}
	if hidden, ok := hiddenCharacter(text, func(int) bool { return true }); ok && !strings.Contains(err.Error(), "documents") {
		r.mistakes = append(r.mistakes, hidden)
	}
	wrong, ok := errors.AsType[*yaml.LoadError](err)
	switch {
	case !ok:
		r.add(place{}, "invalid YAML: %v", err)
	case strings.Contains(wrong.Message, "multiple"):
		r.add(place{}, "the file contains multiple YAML documents: merge them into one, without --- separators")
	case strings.Contains(wrong.Message, "no documents"):
		r.add(place{}, "the file is empty: define the project's contents, such as permissions and roles")
	case hasBareTemplate(text, wrong.Mark.Line):
		r.add(place{wrong.Mark.Line, wrong.Mark.Column}, `invalid YAML: %s; quote templates, as in ["/team/{id:int}"]`, wrong.Message)
	default:
		r.add(place{wrong.Mark.Line, wrong.Mark.Column}, "invalid YAML: %s%s", wrong.Message, syntaxAdvice(wrong.Message))
	}
	return nil
}

// bareTemplate matches a column outside quotes. Within brackets, or at the start of a text, YAML takes its braces for a mapping.
var bareTemplate = lazyregexp.New(`^(?:[^"'#]|"[^"]*"|'[^']*')*(?:\{\w+:\w+\}|[/:]\{\w+\})`)

func hasBareTemplate(text []byte, line int) bool {
	for content := range bytes.Lines(text) {
		if line--; line == 0 {
			return bareTemplate.Match(content)
		}
	}
	return false
}

func syntaxAdvice(message string) string {
	switch {
	case strings.Contains(message, "tab character"), strings.Contains(message, "cannot start any token"):
		return "; indent with spaces, and quote strings that contain special characters"
	case strings.Contains(message, "sequence entries are not allowed"):
		return "; quote a - that does not start a list item"
	case strings.Contains(message, "mapping values"):
		return "; quote strings that contain a colon followed by a space"
	}
	return ""
}

func at(n *yaml.Node) place { return place{n.Line, n.Column} }

// isPlain refuses what has more to it than people see. A file that repeats itself by anchors can grow without end, and what it
// says is hard to see in a diff.
func (r *reader) isPlain(n *yaml.Node) bool {
	switch {
	case r.isFull(): // so nothing more is read
	case n.Kind == yaml.AliasNode || n.Anchor != "":
		r.add(at(n), "YAML anchors and aliases (&a, *a) are not supported: use a role or a group to avoid repetition")
	case n.Style&yaml.TaggedStyle != 0:
		r.add(at(n), "remove the YAML tag %s", cli.Printable(n.Tag))
	default:
		return true
	}
	return false
}

func isNothing(n *yaml.Node) bool {
	return n.Kind == yaml.ScalarNode && n.Tag == "!!null" && n.Style&yaml.TaggedStyle == 0 && n.Anchor == ""
}

// text reads a text. What is what it should be, such as "the name of a role".
func (r *reader) text(n *yaml.Node, what string) (name, bool) {
	if !r.isPlain(n) {
		return name{}, false
	}
	if n.Kind != yaml.ScalarNode || n.Value == "" {
		r.add(at(n), "expected %s, but found %s", what, kindOf(n))
		return name{}, false
	}
	return name{n.Value, at(n)}, true
}

// kindOf says what stands at a place where something else should.
func kindOf(n *yaml.Node) string {
	switch {
	case n.Kind == yaml.MappingNode:
		return "a mapping"
	case n.Kind == yaml.SequenceNode:
		return "a list"
	case n.Value == "":
		return "nothing"
	}
	return cli.Name(n.Value)
}

// list yields the items of a list, or the only one if it is none.
func (r *reader) list(n *yaml.Node) []*yaml.Node {
	if !r.isPlain(n) {
		return nil
	}
	if n.Kind == yaml.SequenceNode {
		return n.Content
	}
	return []*yaml.Node{n}
}

// texts reads a list of different texts, or one alone.
func (r *reader) texts(n *yaml.Node, what string) (all []name) {
	seen := map[string]bool{}
	for _, item := range r.list(n) {
		if text, ok := r.name(item, what); ok && r.isFirst(seen, text) {
			all = append(all, text)
		}
	}
	return all
}

func (r *reader) optionalTexts(n *yaml.Node, what string) []name {
	if isNothing(n) {
		return nil
	}
	return r.texts(n, what)
}

// isFirst notes an item of a list. It is a mistake if the list had it before.
func (r *reader) isFirst(seen map[string]bool, item name) bool {
	if seen[item.text] {
		r.twice(item)
		return false
	}
	seen[item.text] = true
	return true
}

func (r *reader) twice(item name) {
	r.add(item.at, "%s is listed twice: remove one", cli.Name(item.text))
}

// entries calls read for each entry of a map. What says what its keys are.
func (r *reader) entries(n *yaml.Node, what string, read func(key name, value *yaml.Node)) {
	if isNothing(n) || !r.isPlain(n) {
		return
	}
	if n.Kind != yaml.MappingNode {
		r.add(at(n), "expected a mapping from %s, but found %s", what, kindOf(n))
		return
	}
	lines := map[string]int{}
	for i := 0; i < len(n.Content) && !r.isFull(); i += 2 {
		key := n.Content[i]
		if key.Tag == "!!merge" {
			r.add(at(key), "YAML merge keys (<<) are not supported: use a role or a group to avoid repetition")
			continue
		}
		if text, ok := r.name(key, what); ok && r.isFirstKey(lines, text) {
			read(text, n.Content[i+1])
		}
	}
}

// isFirstKey notes the line of a key. It is a mistake if the map had the key before.
func (r *reader) isFirstKey(lines map[string]int, key name) bool {
	if before := lines[key.text]; before > 0 {
		r.add(key.at, "%s is already defined on line %d: merge the two", cli.Name(key.text), before)
		return false
	}
	lines[key.text] = key.at.line
	return true
}

// canonical replaces a resource or a pattern with its canonical form, and reports whether it is valid.
func (r *reader) canonical(resource *name, parse func(string) (string, error)) bool {
	text, err := parse(resource.text)
	resource.text = text
	return r.check(resource.at, err)
}

// A field is a key that a form has, and what reads its value.
type field struct {
	name string
	read func(value *yaml.Node)
}

// fields reads a map whose keys are known.
func (r *reader) fields(n *yaml.Node, known ...field) {
	names := mapped(known, func(f field) string { return f.name })
	r.entries(n, strings.Join(names, ", "), func(key name, value *yaml.Node) {
		i := slices.Index(names, key.text)
		if i < 0 {
			advice := didYouMean(key.text, lookalike.NewIndex(slices.Values(names)).Nearest(key.text))
			if advice == "" && n.Style&yaml.FlowStyle != 0 && isNothing(value) && value.Value == "" && key.at != at(n.Content[0]) {
				advice = ": in {…}, a comma ends the preceding value. Write one entry for each, or quote a string that contains a comma"
			} else if advice == "" {
				advice = ": expected one of " + strings.Join(names, ", ")
			}
			r.add(key.at, "unknown key %s%s", cli.Name(key.text), advice)
			return
		}
		known[i].read(value)
	})
}

// description reads a text for people, which may be missing. A block of several lines ends with a line break that nobody means, unless it
// is in quotation marks.
func (r *reader) description(n *yaml.Node, into *string) {
	if !isNothing(n) && !(n.Kind == yaml.ScalarNode && n.Value == "") {
		text, _ := r.text(n, "a description")
		*into = strings.ReplaceAll(text.text, "\r\n", "\n")
		if !isQuoted(n) {
			*into = strings.TrimSpace(*into)
		}
	}
}

// truth reads true or false.
func (r *reader) truth(n *yaml.Node, into *bool) {
	if r.isPlain(n) && n.Tag != "!!bool" {
		r.add(at(n), "expected true or false, but found %s", kindOf(n))
		return
	}
	*into = strings.EqualFold(n.Value, "true")
}
