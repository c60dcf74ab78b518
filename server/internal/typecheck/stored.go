package typecheck

import (
	"iter"
	"strings"

	"github.com/remit-io/remit/fsm"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// A Record is a stored record that was validated.
type Record struct {
	Error *fsm.TypeError // nil if it fits
	Type  historyv1.RecordType
	Name  string // of the permission, role, group or principal
	Place string // a scan resumes after it
}

// A scan yields the records of one kind after a key, which has up to two lines. yield gets the key, and the name of the record.
type scan func(p *fsm.Project, s *fsm.Schema, first, second string, yield func(key, name string, e *fsm.TypeError) bool)

// scans has the definitions and the restrictions first: they are few, and matter most.
var scans = []struct {
	kind historyv1.RecordType
	scan scan
}{
	{historyv1.RecordType_PERMISSION, func(p *fsm.Project, s *fsm.Schema, after, _ string, yield func(string, string, *fsm.TypeError) bool) {
		p.Permissions(after)(func(x *fsm.Permission) bool {
			return yield(x.Name, x.Name, first(p.Requirements(x), func(r fsm.RequiredPermission) *fsm.TypeError { return checkRequirement(s, r) }))
		})
	}},
	{historyv1.RecordType_ROLE, func(p *fsm.Project, s *fsm.Schema, after, _ string, yield func(string, string, *fsm.TypeError) bool) {
		p.Roles(after)(func(r *fsm.Role) bool {
			if e := s.CheckPath(p.ScopeOf(r.Name)); e != nil {
				return yield(r.Name, r.Name, e)
			}
			return yield(r.Name, r.Name, first(r.Conditions(), func(c fsm.Condition) *fsm.TypeError { return fsm.CheckCondition(s, c) }))
		})
	}},
	{historyv1.RecordType_GROUP, func(p *fsm.Project, s *fsm.Schema, after, _ string, yield func(string, string, *fsm.TypeError) bool) {
		p.Groups(after)(func(g *fsm.Group) bool { return yield(g.Name, g.Name, s.CheckPath(p.ScopeOf(g.Name))) })
	}},
	{historyv1.RecordType_RESOURCE, func(p *fsm.Project, s *fsm.Schema, after, _ string, yield func(string, string, *fsm.TypeError) bool) {
		p.ClosedBelow("/", after)(func(uri string) bool { return yield(uri, "", s.CheckPath(uri)) })
	}},
	{historyv1.RecordType_RESOURCE_STOP, func(p *fsm.Project, s *fsm.Schema, uri, who string, yield func(string, string, *fsm.TypeError) bool) {
		p.ResourceStops("/", fsm.ResourceStop{URI: uri, Principal: who})(func(stop fsm.ResourceStop) bool {
			return yield(stop.URI+"\n"+stop.Principal, stop.Principal, s.CheckPath(stop.URI))
		})
	}},
	{historyv1.RecordType_LINK, scanLinks},
	{historyv1.RecordType_DISPLAY_NAME, func(p *fsm.Project, s *fsm.Schema, after, _ string, yield func(string, string, *fsm.TypeError) bool) {
		p.NamedResources("/", after)(func(r fsm.NamedResource) bool { return yield(r.URI, "", s.CheckPath(r.URI)) })
	}},
	{historyv1.RecordType_GRANT, scanGrants},
}

// scanLinks yields all links between two resources as one, since types say nothing about limits.
func scanLinks(p *fsm.Project, s *fsm.Schema, child, parent string, yield func(string, string, *fsm.TypeError) bool) {
	last := fsm.Link{Child: child, Parent: parent}
	for link := range p.LinksFrom("/", last) {
		ends := fsm.Link{Child: link.Child, Parent: link.Parent}
		if ends != last && !yield(ends.Child+"\n"+ends.Parent, "", s.CheckLinks(ends)) {
			return
		}
		last = ends
	}
}

func scanGrants(p *fsm.Project, s *fsm.Schema, principal, after string, yield func(string, string, *fsm.TypeError) bool) {
	grantsOf := func(principal, after string) bool {
		for g := range p.AllGrants(principal, "/", after) {
			if !yield(principal+"\n"+g.URI, principal, unless(!g.HoldsAnything(), s.CheckPath(g.URI))) {
				return false
			}
		}
		return true
	}
	if principal == "" || grantsOf(principal, after) {
		p.AllPrincipals(principal)(func(principal string) bool { return grantsOf(principal, "") })
	}
}

// Stored yields all records of a project that have a path or a condition, starting after a place.
func Stored(p *fsm.Project, s *fsm.Schema, place string) iter.Seq[Record] {
	return func(yield func(Record) bool) {
		isWanted := s != nil
		for i, row := range scans {
			section := string(rune('a' + i))
			key, isIn := strings.CutPrefix(place, section)
			if !isIn {
				key = ""
			}
			if first, second, _ := strings.Cut(key, "\n"); isWanted && (isIn || place < section) {
				row.scan(p, s, first, second, func(key, name string, e *fsm.TypeError) bool {
					isWanted = yield(Record{e, row.kind, name, section + key})
					return isWanted
				})
			}
		}
	}
}
