package policy

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/format/table"
	"github.com/remit-io/remit/internal/format/zanzibar"
	"github.com/remit-io/remit/server/lazyregexp"
)

// This file finds the one cause behind the mistakes of a file: that it is something else, or has a character that nobody sees.

const policyShape = "a policy file is a YAML mapping with permissions, roles, groups and grants, as written by remit export --format yaml"

// translations say how the files of other products become policy files, by a part of what table.Foreign calls them.
var translations = map[string]string{
	"Kubernetes":    "write each Role under roles, and each binding under grants; ",
	"Keycloak":      "write its roles under roles, and their assignments under grants; ",
	"Casbin model":  "remit has its own model; ",
	"Casbin policy": "write its p lines under roles and grants, and its g lines under groups; ",
}

var (
	// ownKeys are those that none of the other files has.
	ownKeys  = lazyregexp.New(`(?m)(^|")(owns|grants)"? *:|^permissions:`)
	manifest = lazyregexp.New(`(?m)(^|")apiVersion"? *:`)
	jsonRows = lazyregexp.New(`\A(\s*\[\s*\{|\{.*\}\s*\n\{)`)
	textRows = lazyregexp.New(`\A[^\s#:{\[%-][^\n:{\[]*[,;\t][^\n:]*(\n|\z)`)
)

// otherKind says what a text is if it is surely no policy file, and what to do before policyShape is explained.
func otherKind(text string) (what, advice string) {
	head := text[:min(len(text), 64<<10)]
	if ownKeys.MatchString(head) {
		return "", ""
	}
	switch foreign := table.Foreign(head); {
	case foreign != "":
		for product, advice := range translations {
			if strings.Contains(foreign, product) {
				return foreign, advice
			}
		}
		return foreign, ""
	case manifest.MatchString(head):
		return "a Kubernetes-style manifest", ""
	case zanzibar.IsStore([]byte(head)):
		return "an OpenFGA or SpiceDB store, model or tuple list", "remit import reads a store, or tuples with --model; "
	case jsonRows.MatchString(head):
		return "a list of JSON objects", "remit import reads grants from JSON Lines, one object per line; "
	case textRows.MatchString(head):
		return "a table, such as CSV", "use remit import for tables; "
	}
	return "", ""
}

// hiddenCharacter finds an invisible character where YAML needs a space or nothing, as comes with text from a web page. It returns the
// first in one of the lines or, if the text is no YAML at all, anywhere: the parser then often fails in a later line.
func hiddenCharacter(text []byte, isSuspect func(line int) bool) (found mistake, ok bool) {
	number := 0
	for line := range bytes.Lines(text) {
		if number++; !isSuspect(number) {
			continue
		}
		before, column := '\n', 0 // the last character that is no space
		for _, r := range string(line) {
			column++
			if r == '#' && before == '\n' {
				break
			}
			if what := hiddenName(r); what != "" && (unicode.IsControl(r) || strings.ContainsRune("\n:-,[]{}\"'", before)) {
				fix := "remove it"
				if unicode.IsSpace(r) {
					fix = "use a normal space"
				}
				return mistake{place{number, column}, fmt.Sprintf("this line contains %s (%U): %s", what, r, fix)}, true
			}
			if r != ' ' {
				before = r
			}
		}
	}
	return found, false
}

// hiddenName names a character that cannot be seen, or told from a space.
func hiddenName(r rune) string {
	switch {
	case r < utf8.RuneSelf && (unicode.IsSpace(r) && r != '\v' && r != '\f' || unicode.IsPrint(r)):
		return ""
	case slices.Contains([]rune{'\u00a0', '\u2007', '\u202f'}, r):
		return "a no-break space"
	case unicode.IsControl(r):
		return "a control character"
	case unicode.IsSpace(r):
		return "a special space"
	case fsm.IsInvisible(r):
		return "an invisible character"
	}
	return ""
}
