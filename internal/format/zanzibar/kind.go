package zanzibar

import (
	"bytes"
	"io"
	"slices"
	"strings"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/remit-io/remit/internal/format/table"
	"github.com/remit-io/remit/server/lazyregexp"
)

// A kind is what a file has.
type kind int

const (
	none kind = iota
	storeYAML
	modelText
	modelJSON
	moduleList // fga.mod
	schemaText
	tuplesJSON
	tuplesCSV
	tuplesYAML
	relationships
)

// headBytes is how much of a file is looked at to recognise it.
const headBytes = 1 << 20

// IsStore reports whether a file is a store of OpenFGA or SpiceDB, or a part of one. It may be UTF-16, or have a byte order mark.
// Most files are tables, and can be large, so only as much is decoded as it takes to tell.
func IsStore(content []byte) bool { return IsStoreIn(encoding.Nop, content) }

// IsStoreIn is IsStore for a file that has this encoding, unless it has a byte order mark.
func IsStoreIn(named encoding.Encoding, content []byte) bool {
	decode := func(most int64) string {
		var text strings.Builder
		text.Grow(int(min(most, int64(len(content)))))
		_, _ = io.Copy(&text, io.LimitReader(transform.NewReader(bytes.NewReader(content), unicode.BOMOverride(named.NewDecoder())), most))
		return text.String()
	}
	start := decode(headBytes)
	head := table.NormalizeLines(start)
	if kindOf(head) != none {
		return true
	}
	return len(start) == headBytes && lateModel.MatchString(firstLine(head)) && kindOf(table.NormalizeLines(decode(maxYAML))) != none
}

var (
	yamlLine     = lazyregexp.New(`^["']?[\w-]+["']?\s*:(\s|$)`)
	lateModel    = lazyregexp.New(`^["']?(name|description|tests|assertions|validation)["']?\s*:(\s|$)`)
	itemLine     = lazyregexp.New(`^-(\s|$)|^\[\s*\{\s*\w+\s*:`)
	relationKey  = lazyregexp.New(`\brelation["']?\s*:`)
	schemaLine   = lazyregexp.New(`^((definition|partial)\s+[\w/]+\s*(\{|/[/*]|$)|caveat\s+[\w/]+\s*(\(|$)|use\s+\w+\s*($|;|/[/*]|use\s|definition\s|caveat\s)|import\s+["'])`)
	relationLine = lazyregexp.New(`^[a-z][\w/]*:\S+(#\w+@| +\w+ +)[a-z][\w/]*:\S`)
	modelLine    = lazyregexp.New(`^(model|module\s+[\w-]+)(\s+#.*)?$`)
	word         = lazyregexp.New(`\w+`)
)

// kindOf recognises a file by how it begins.
func kindOf(text string) kind {
	head := text[:min(len(text), headBytes)]
	first := firstLine(head)
	first = first[:min(len(first), 4<<10)]
	switch {
	case itemLine.MatchString(first):
		if relationKey.MatchString(head[:min(len(head), 64<<10)]) {
			return tuplesYAML
		}
	case strings.HasPrefix(first, "{"), strings.HasPrefix(first, "["):
		return kindOfJSON(head[strings.Index(head, first):])
	case isTupleHeader(first):
		return tuplesCSV
	case modelLine.MatchString(first):
		return modelText
	case schemaLine.MatchString(first):
		return schemaText
	case lateModel.MatchString(first): // long tests can come before the model
		return kindOfYAML(text[:min(len(text), maxYAML)])
	case yamlLine.MatchString(first):
		return kindOfYAML(head)
	case relationLine.MatchString(first):
		return relationships
	}
	return none
}

// kindOfTuples is kindOf for a file that is meant to have tuples, of which there may be none, or the first may be invalid.
func kindOfTuples(text string) kind {
	found := kindOf(text)
	head := text[:min(len(text), 64<<10)]
	switch first := firstLine(head); {
	case found != none:
		return found
	case strings.HasPrefix(first, "{"), strings.HasPrefix(first, "["):
		return tuplesJSON
	case itemLine.MatchString(first):
		return tuplesYAML
	}
	for line := range strings.Lines(head) {
		if relationLine.MatchString(strings.TrimSpace(line)) {
			return relationships
		}
	}
	return none
}

// firstLine returns the first line that is no comment.
func firstLine(text string) string {
	for text != "" {
		text = strings.TrimLeft(text, blanks+newline)
		n := 0
		if strings.HasPrefix(text, "#") || strings.HasPrefix(text, "---") || strings.HasPrefix(text, "%YAML") {
			n = lineLength(text)
		} else {
			n = commentLength(text)
		}
		if n == 0 {
			return strings.TrimRight(text[:lineLength(text)], blanks)
		}
		text = text[n:]
	}
	return ""
}

func isTupleHeader(line string) bool {
	names := word.FindAllString(strings.ToLower(line), -1)
	return slices.Contains(names, "user_type") && slices.Contains(names, "object_type") && slices.Contains(names, "relation")
}

// kindOfYAML recognises a mapping by its top-level keys.
func kindOfYAML(text string) kind {
	hasSchema, hasContents := false, false
	for line := range strings.Lines(text) {
		key, value, isEntry := strings.Cut(line, ":")
		if !isEntry {
			continue
		}
		switch strings.Trim(strings.TrimRight(key, blanks), quotes) {
		case "model_file", "tuples", "tuple_file", "tuple_files", "schemaFile", "relationships":
			return storeYAML
		case "contents":
			hasContents = true
		case "schema", "model":
			hasSchema = true
			// A report can have a title such as "schema: public", and fga.mod has a version here.
			value = strings.TrimLeft(value, blanks+newline+quotes)
			if value == "" || strings.ContainsAny(value[:1], `|>&*!#/\`) || strings.HasPrefix(value, "model") || schemaLine.MatchString(firstLine(value)) {
				return storeYAML
			}
		}
	}
	if hasSchema && hasContents {
		return moduleList
	}
	return none
}

// kindOfJSON recognises JSON by the keys of its first objects. Keys further inside say nothing: policies of other products have all sorts.
func kindOfJSON(head string) kind {
	r, found := newJSONReader("", head), none
	isList := r.peek() == '['
	if isList {
		r.token()
	}
	for range 20 {
		if r.peek() != '{' {
			break
		}
		values := map[string]string{}
		for key := range r.members {
			switch {
			case isList:
			case key == "type_definitions", key == "authorization_model", key == "authorization_models":
				return modelJSON
			case key == "model_file", key == "tuple_file", key == "tuple_files", key == "schemaFile", key == "tests" && found == tuplesJSON:
				return storeYAML
			case key == "tuples" && r.peek() == '[':
				found = tuplesJSON
			}
			n := r.node(0)
			values[strings.ToLower(key)] = textOf(n)
			if key == "key" {
				for name, value := range entries(n) {
					values[name.Value] = textOf(value)
				}
			}
			if first := firstLine(textOf(n)); key == "model" && first == "model" || key == "schema" && schemaLine.MatchString(first) {
				return storeYAML
			}
		}
		has := func(key string) bool { _, ok := values[key]; return ok }
		switch {
		case found != none:
			return found
		case slices.ContainsFunc([]string{"role", "roles", "permission", "permissions", "action", "resource", "group"}, has):
			return none
		case has("relation") && strings.Contains(values["user"]+values["object"], ":"):
			return tuplesJSON
		case r.err != nil:
			return none
		}
	}
	return none
}
