package access

import (
	"iter"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
)

// pathInScope returns the path that a search text is, or that follows the local name in it, with the scope to which the path belongs. Both
// are empty if there is no such scope.
func pathInScope(p *fsm.Project, text string) (path, scope string) {
	slash := strings.IndexByte(text, '/')
	if slash < 0 || slash > 0 && text[slash-1] != '@' {
		return "", ""
	}
	uri, err := index.ParseURI(text[slash:])
	if err != nil {
		return "", ""
	}
	if scope = p.ScopeAbove(uri); scope == "" {
		return "", ""
	}
	return text[slash:], scope
}

// findScoped finds roles or groups by a text or, if it names a tenant, among those whose scope begins with its path.
func (f *finder) findScoped(text string, all, byScopePrefix func(string) iter.Seq[string]) []string {
	if f.path != "" {
		return f.findIn([]string{f.path}, keepAll, byScopePrefix)
	}
	return f.find(text, all, keepAll)
}
