package cli

import (
	"errors"
	"io"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v4"
)

// Earlier releases read the configuration file with version 3 of the YAML library, which accepts more than YAML 1.2 does. Version 4
// has no option for that, so this file rewrites those forms. They keep their lines and their values.

const (
	// maxRepairs bounds how often a file is parsed.
	maxRepairs = 1000
	// filler is a private-use character that keeps the : or - before it inside an unquoted value. It is removed after parsing.
	filler = "\U0010FFFD"
)

// openEnd is how the values end in [fd00::] and [-].
var openEnd = regexp.MustCompile(`([:-])([,\]}])`)

// readDocuments returns the first two documents of a configuration file.
func readDocuments(text string) (documents []*yaml.Node, err error) {
	text = openEnd.ReplaceAllString(text, "${1}"+filler+"${2}")
	for range maxRepairs {
		documents, err = firstDocuments(text)
		wrong, ok := errors.AsType[*yaml.LoadError](err)
		if ok {
			text, ok = repair([]rune(text), wrong)
		}
		if !ok {
			break
		}
	}
	return documents, err
}

func firstDocuments(text string) (documents []*yaml.Node, err error) {
	decoder := yaml.NewDecoder(strings.NewReader(text))
	for range 2 {
		var document yaml.Node
		if err := decoder.Decode(&document); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return nil, err
		}
		removeFiller(&document)
		documents = append(documents, &document)
	}
	return documents, nil
}

func removeFiller(node *yaml.Node) {
	if node.Value == filler { // as in {"drain":}
		node.Tag = "!!null"
	}
	node.Value = strings.ReplaceAll(node.Value, filler, "")
	for _, child := range node.Content {
		removeFiller(child)
	}
}

// repair rewrites the text at the position of an error, if version 3 accepted what is there.
func repair(text []rune, wrong *yaml.LoadError) (string, bool) {
	at := min(wrong.Mark.Index, len(text))
	before, rest := string(text[:at]), string(text[at:])
	switch {
	case wrong.Message == "found a comment without preceding whitespace" && strings.HasPrefix(rest, "#"):
		return before + " " + rest, true
	case wrong.Message == "found unknown escape character" && strings.HasPrefix(rest, `\'`),
		strings.HasSuffix(wrong.Message, "not allowed in a YAML tag") && strings.IndexAny(rest, ",[]") == 0: // no setting reads a tag
		return before + rest[1:], true
	}
	return "", false
}
