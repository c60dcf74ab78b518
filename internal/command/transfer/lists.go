package transfer

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/server/lazyregexp"
)

// maxItems is how many roles, permissions or groups one cell may have.
const maxItems = 1000

// These values of --split make each cell, or each line of a cell, one name.
const (
	noSplit   = "none"
	lineSplit = "lines"
)

// separator returns the value of --split, with the character for lineSplit.
func (o *options) separator() string {
	if o.split == lineSplit {
		return "\n"
	}
	return o.split
}

// items returns the names in a cell. Roles, permissions and groups have to exist, which tells a list from a name. Any text can be a principal,
// so one that may be a list is wrong until the user decides.
func (r *reader) items(cell string, f field, line int) (all []string, cause string) {
	switch {
	case f == until || f == everyone, r.split == noSplit:
		return []string{cell}, ""
	case f == role || f == permission || f == group:
		return r.names.several(cell, f, r.split), ""
	case r.split != "":
		return splitAt(cell, r.split), ""
	case !strings.ContainsAny(cell, ",;|\n ["):
		return []string{cell}, ""
	}
	all, isCertain := listIn(cell, f)
	first, _ := utf8.DecodeRuneInString(cell)
	exists := func(name string) bool { return r.names.exists(name, principal) }
	switch {
	case isCertain && !r.isExport:
		return all, ""
	case strings.Contains(cell, "\n"): // a list, or one name that was wrapped
		return nil, fmt.Sprintf("the %s has a line break: remove it, or use --split %s to read a name from each line", f.noun(), lineSplit)
	case all == nil, f == principal && exists(cell):
		return []string{cell}, ""
	case r.isExport, len(all) == 2 && !strings.Contains(cell, ";") && unicode.IsLetter(first) && !unicode.IsLower(first) && !every(all, exists): // Berg, Dora
		r.maybeLists = append(r.maybeLists, line)
		return []string{cell}, ""
	}
	separator := ","
	if strings.Contains(cell, ";") {
		separator = ";"
	}
	return nil, "the principal looks like a list: " + splitHint(separator)
}

func splitHint(separator string) string {
	return fmt.Sprintf("use --split %s to read multiple names from a cell, or --split %s to read it as one name", cli.ShellWord(separator), noSplit)
}

// listIn returns the items of a cell of principals or resources that may be a list, and whether it can hardly be anything else.
func listIn(cell string, f field) (all []string, isCertain bool) {
	if all, isArray := jsonArray(cell); isArray && len(all) > 0 {
		return all, true
	}
	if f == resource {
		if all = splitAt(cell, ",;|"); len(all) > 0 && all[0] != cell && every(all, func(item string) bool { return item[0] == '/' }) {
			return all, true
		}
		return nil, false
	}
	if words := splitAt(cell, ",;|\n "); len(words) > 0 && every(words, emailAddress.MatchString) {
		return words, true
	}
	switch all = splitAt(cell, ",;"); {
	case len(all) > 0 && quotedList.MatchString(cell):
		return all, true
	case len(all) < 2, distinguishedName.MatchString(cell):
		return nil, false
	}
	return all, false
}

var (
	emailAddress      = lazyregexp.New(`^[^@<>"]+@[^@<>"]+$`)
	distinguishedName = lazyregexp.New(`^[A-Za-z]+=[^;]+, ?[A-Za-z]+=[^;]+$`)
	// quotedList matches a list of texts as Python and JSON write it.
	quotedList = lazyregexp.New(`^\[\s*(['"][^'",;]*['"]\s*,?\s*)*\]$`)
)

// splitAt returns the items between separators, without spaces and empty ones. The brackets and quotes of a list from Python, JSON or
// PostgreSQL go, too.
func splitAt(cell, separators string) (all []string) {
	if all, isArray := jsonArray(cell); isArray {
		return all
	}
	last := len(cell) - 1
	isList := last > 0 && (cell[0] == '[' && cell[last] == ']' || cell[0] == '{' && cell[last] == '}' && strings.ContainsAny(cell, separators))
	if isList {
		cell = cell[1:last]
	}
	for item := range strings.FieldsFuncSeq(cell, func(r rune) bool { return strings.ContainsRune(separators, r) }) {
		if item = strings.TrimSpace(item); isList {
			item = strings.Trim(item, `'"`)
		}
		if item != "" {
			all = append(all, item)
		}
	}
	return all
}

// jsonArray returns the items of a JSON array of strings, in which a comma can be a part of a name.
func jsonArray(cell string) (all []string, isArray bool) {
	if !strings.HasPrefix(cell, "[") || json.Unmarshal([]byte(cell), &all) != nil {
		return nil, false
	}
	return slices.DeleteFunc(cli.Map(all, strings.TrimSpace), func(item string) bool { return item == "" }), true
}

func every(items []string, is func(string) bool) bool {
	return !slices.ContainsFunc(items, func(item string) bool { return !is(item) })
}

// several returns the names in a text such as "editor, viewer". It is one name if that exists. A new project has none of the names, so the
// usual separators always count. Others, as in read/write, count only if an item exists.
func (n *names) several(text string, f field, split string) []string {
	if n.exists(text, f) && (f != permission || !strings.ContainsAny(text, ",/")) { // read, write is not read_write
		return []string{text}
	}
	if unwrapped := strings.Join(strings.Fields(text), " "); strings.Contains(text, "\n") && f != permission && n.exists(unwrapped, f) {
		return []string{unwrapped}
	}
	usual := ",;|\n" + split
	separators := usual + "+"
	if f != permission && strings.Contains(text, "@/") { // a scope is a path, in which + and / separate nothing
		separators = usual
	} else if f == group {
		if provider, err := n.providerOf(cli.GroupName(text)); provider != "" || err != nil {
			return []string{text} // corp/security is one group
		}
	} else if !strings.HasPrefix(text, "/") { // read/write is two, but sales/admins is the path of a group
		separators += "/"
	}
	if strings.Trim(text, "+/") != text { // pro+ is another role than pro
		separators = usual
	}
	if text == "[]" || text == "{}" {
		return nil
	}
	if len(text) > maxItems*fsm.MaxNameBytes {
		return []string{text}
	}
	all := splitAt(text, separators)
	if len(all) == 1 && strings.HasPrefix(text, "{") { // PostgreSQL's list of one
		all[0] = strings.Trim(text, `{}"`)
	} else if len(all) == 1 && f == permission { // OAuth scopes
		all = strings.Fields(all[0])
	}
	for i, item := range all {
		if top, isPath := strings.CutPrefix(item, "/"); f == group && isPath && !n.exists(item, f) && n.exists(top, f) { // as Keycloak writes it
			all[i] = top
		}
	}
	switch {
	case len(all) > maxItems:
		return []string{text}
	case slices.ContainsFunc(all, func(item string) bool { return n.exists(item, f) }):
		return all
	}
	if all = splitAt(text, usual); len(all) < 2 || distinguishedName.MatchString(text) {
		return []string{text}
	}
	n.unknownList = cmp.Or(n.unknownList, text)
	return all
}
