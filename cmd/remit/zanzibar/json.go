package zanzibar

import (
	"encoding/json"
	"errors"
	"io"
	"strings"

	"go.yaml.in/yaml/v4"
)

// A jsonReader reads JSON a value at a time, into the nodes that YAML has. Unlike json.Unmarshal, it keeps duplicate keys and lines.
type jsonReader struct {
	text    string
	decoder *json.Decoder
	where   place // of the offset counted
	counted int
	keys    int // of the current tuple
}

func newJSONReader(file, text string) *jsonReader {
	return &jsonReader{text: text, decoder: json.NewDecoder(strings.NewReader(text)), where: place{file, 1}}
}

// peek returns the first byte of the next token, or 0 at the end, and moves where to it.
func (r *jsonReader) peek() byte {
	rest := strings.TrimLeft(r.text[max(r.counted, int(r.decoder.InputOffset())):], blanks+newline+",:")
	next := len(r.text) - len(rest)
	r.where.line += strings.Count(r.text[r.counted:next], newline)
	r.counted = next
	if rest == "" {
		return 0
	}
	return rest[0]
}

func (r *jsonReader) invalid(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return r.where.errorf("invalid JSON: unexpected end of input; check that the file is complete")
	}
	return r.where.errorf("invalid JSON: %v", err)
}

// delimiter takes a bracket or a brace.
func (r *jsonReader) delimiter() error {
	if _, err := r.decoder.Token(); err != nil {
		return r.invalid(err)
	}
	return nil
}

// maxKeys is how many keys a tuple can have, with those of its context.
const maxKeys = 10_000

// members reads an object. For each key, read has to take the value.
func (r *jsonReader) members(read func(key string) error) error {
	if err := r.delimiter(); err != nil {
		return err
	}
	for r.peek(); r.decoder.More(); r.peek() {
		token, err := r.decoder.Token()
		if err != nil {
			return r.invalid(err)
		}
		if r.keys++; r.keys > maxKeys {
			return r.where.errorf("an object has more than %d keys", maxKeys)
		}
		key, _ := token.(string)
		if err := read(key); err != nil {
			return err
		}
	}
	return r.delimiter()
}

// tupleDepth is how deep the objects of a tuple are nested: the tuple, key, condition, context.
const tupleDepth = 4

// node reads a value. Lists, and objects deeper than any that matter, are validated and come back as an empty sequence. Only a
// short list of strings in a context keeps its items.
func (r *jsonReader) node(depth int) (*yaml.Node, error) {
	first := r.peek()
	n := &yaml.Node{Kind: yaml.ScalarNode, Line: r.where.line}
	var err error
	switch {
	case first == '{' && depth < tupleDepth:
		n.Kind = yaml.MappingNode
		return n, r.members(func(key string) error { return r.member(n, key, depth) })
	case first == '"':
		n.Tag, err = stringTag, r.decoder.Decode(&n.Value)
	default:
		err = r.decoder.Decode(&skipped{})
		switch {
		case err != nil:
		case first == 'n':
			n.Tag = nullTag
		case first == '[' || first == '{':
			if n.Kind = yaml.SequenceNode; depth >= tupleDepth-1 { // the key is optional
				n.Content = stringsIn(r.text[r.counted:r.decoder.InputOffset()])
			}
		default:
			n.Value = r.text[r.counted:r.decoder.InputOffset()]
		}
	}
	if err != nil {
		return nil, r.invalid(err)
	}
	return n, nil
}

// stringsIn returns the items of a list that a condition could have, or nil.
func stringsIn(list string) (all []*yaml.Node) {
	const maxItems = 100
	var texts []string
	if len(list) > maxExpression || json.Unmarshal([]byte(list), &texts) != nil || len(texts) > maxItems {
		return nil
	}
	for _, text := range texts {
		all = append(all, &yaml.Node{Kind: yaml.ScalarNode, Tag: stringTag, Value: text})
	}
	return all
}

// member reads the value of a key into a mapping.
func (r *jsonReader) member(into *yaml.Node, key string, depth int) error {
	value, err := r.node(depth + 1)
	if err == nil {
		into.Content = append(into.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: key, Line: value.Line}, value)
	}
	return err
}

// skipped takes any JSON value, and keeps nothing.
type skipped struct{}

func (*skipped) UnmarshalJSON([]byte) error { return nil }

// parseContext reads the JSON object at the start of a text, and returns what follows it.
func parseContext(text string) (context *yaml.Node, rest string, ok bool) {
	r := newJSONReader("", text)
	n, err := r.node(tupleDepth - 1)
	if err != nil || n.Kind != yaml.MappingNode && !isNull(n) || duplicateIn(n) != nil {
		return nil, "", false
	}
	return n, text[r.decoder.InputOffset():], true
}

// readJSON reads tuples, lists of them, and responses of the Read API, one after the other.
func (s *Store) readJSON(file, text string) error {
	r := newJSONReader(file, text)
	var lastPage *yaml.Node
	for first := r.peek(); first != 0 || strings.Trim(text[r.decoder.InputOffset():], blanks+newline) != ""; first = r.peek() {
		var err error
		r.keys = 0
		switch first {
		case '[':
			err = s.readJSONList(r)
		case '{':
			n, isPage := &yaml.Node{Kind: yaml.MappingNode, Line: r.where.line}, false
			err = r.members(func(key string) error {
				if key == "tuples" && r.peek() == '[' {
					isPage = true
					return s.readJSONList(r)
				}
				return r.member(n, key, 0)
			})
			if err == nil && isPage {
				lastPage, err = n, s.checkPage(file, n)
			} else if err == nil {
				err = s.addNode(file, n)
			}
		default:
			err = r.where.errorf("expected JSON tuples, but found: %s", excerpt(firstLine(text[r.decoder.InputOffset():])))
		}
		if err != nil {
			return err
		}
	}
	return checkComplete(file, lastPage)
}

func (s *Store) readJSONList(r *jsonReader) error {
	if err := r.delimiter(); err != nil {
		return err
	}
	for r.decoder.More() && r.peek() != 0 {
		r.keys = 0
		n, err := r.node(0)
		if err == nil {
			err = s.addNode(r.where.file, n)
		}
		if err != nil {
			return err
		}
	}
	if r.peek() == 0 {
		return r.where.errorf("the list is not terminated: check that the file is complete")
	}
	return r.delimiter()
}
