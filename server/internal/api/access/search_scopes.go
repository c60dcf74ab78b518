package access

import (
	"iter"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/server/internal/rpc"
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

// findGroups finds groups by a text or, if it names a tenant, among those whose scope begins with its path.
func (f *finder) findGroups(p *fsm.Project, text string) []string {
	name := func(g *fsm.Group) string { return g.Name }
	if f.path != "" {
		return f.findAmong(rpc.Map(p.GroupsByScopePrefix(f.path), name))
	}
	return f.find(fsm.GroupPrefix+text, func(after string) iter.Seq[string] { return rpc.Map(p.Groups(after), name) }, keepAll)
}

// findRoles is findGroups for roles.
func (f *finder) findRoles(p *fsm.Project, text string) []string {
	name := func(r *fsm.Role) string { return r.Name }
	if f.path != "" {
		return f.findAmong(rpc.Map(p.RolesByScopePrefix(f.path), name))
	}
	return f.find(text, func(after string) iter.Seq[string] { return rpc.Map(p.Roles(after), name) }, keepAll)
}

func (f *finder) findAmong(names iter.Seq[string]) []string {
	return f.findIn([]string{f.path}, keepAll, func(string) iter.Seq[string] { return names })
}

func keepAll(string) bool { return true }
