// Package typecheck finds the writes and the stored records that do not fit the resource types of a project, and counts the requests that
// did not.
package typecheck

import (
	"iter"
	"slices"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
)

// InCommand yields what does not fit in a command or in the parts of a transaction, each with its project.
func InCommand(o *fsm.Organisation, body fsm.Body) iter.Seq2[*fsm.Project, *fsm.TypeError] {
	return func(yield func(*fsm.Project, *fsm.TypeError) bool) {
		bodies := []fsm.Body{body}
		if t, ok := body.(*fsm.Transaction); ok {
			bodies = nil
			for _, part := range t.Parts {
				bodies = append(bodies, part.Body)
			}
		}
		for _, body := range bodies {
			scope, check := checkOf(body)
			if check == nil {
				continue
			}
			if p, ok := o.ProjectByID(scope.Project); ok && p.Schema() != nil {
				if e := check(p); e != nil && !yield(p, e) {
					return
				}
			}
		}
	}
}

// checkOf returns the check of a command, or nil if the command cannot store anything that does not fit. Whatever is malformed passes,
// because apply rejects it with a better message.
func checkOf(body fsm.Body) (fsm.Scope, func(*fsm.Project) *fsm.TypeError) {
	switch c := body.(type) {
	case *fsm.PutGrant:
		return c.Scope, func(p *fsm.Project) *fsm.TypeError { return checkPath(p, c.URI) }
	case *fsm.ChangeGrants:
		return c.Scope, func(p *fsm.Project) *fsm.TypeError {
			return first(c.Grants, func(g fsm.GrantChange) *fsm.TypeError { return unless(c.Rights[g.Rights].Revoked, checkPath(p, g.URI)) })
		}
	case *fsm.LinkResource:
		return c.Scope, func(p *fsm.Project) *fsm.TypeError { return checkLink(p, c.URI, c.Parent) }
	case *fsm.PutLink:
		return c.Scope, func(p *fsm.Project) *fsm.TypeError { return checkLink(p, c.URI, c.Parent) }
	case *fsm.MoveResource:
		return c.Scope, func(p *fsm.Project) *fsm.TypeError { return checkPath(p, c.To) }
	case *fsm.SetDisplayName:
		return c.Scope, func(p *fsm.Project) *fsm.TypeError { return unless(c.Name == "", checkPath(p, c.URI)) }
	case *fsm.CloseResource:
		return c.Scope, func(p *fsm.Project) *fsm.TypeError { return unless(c.Opened, checkRestriction(p, c.URI)) }
	case *fsm.StopOnResource:
		return c.Scope, func(p *fsm.Project) *fsm.TypeError { return unless(c.Started, checkRestriction(p, c.URI)) }
	case *fsm.PutScopedRole:
		return c.Scope, func(p *fsm.Project) *fsm.TypeError {
			_, exists := p.RoleNamed(c.Name) // replacing it can take permissions away
			return unless(exists, checkScope(p, c.Name))
		}
	case *fsm.PutScopedGroup:
		return c.Scope, func(p *fsm.Project) *fsm.TypeError { return checkScope(p, c.Name) }
	case *fsm.SetConditions:
		return c.Scope, func(p *fsm.Project) *fsm.TypeError {
			var kept []fsm.Condition // one that does not fit must not prevent adding another, which takes access away
			if role, ok := p.Role(c.Role.String()); ok {
				kept = role.Conditions()
			}
			return first(c.Conditions, func(text string) *fsm.TypeError {
				condition, err := fsm.ParseCondition(text)
				isKept := err == nil && slices.ContainsFunc(kept, func(k fsm.Condition) bool { return k.String() == condition.String() })
				return unless(err != nil || isKept, fsm.CheckCondition(p.Schema(), condition))
			})
		}
	case *fsm.UpdateRules:
		return c.Scope, func(p *fsm.Project) *fsm.TypeError {
			return first(c.Add, func(r fsm.RequiredPermission) *fsm.TypeError { return checkRequirement(p.Schema(), r) })
		}
	}
	return fsm.Scope{}, nil
}

func checkRequirement(s *fsm.Schema, r fsm.RequiredPermission) *fsm.TypeError {
	return first(r.Alternatives(), func(a fsm.Alternative) *fsm.TypeError {
		if pattern, err := index.ParsePattern(a.On); err == nil {
			return s.CheckPath(pattern)
		}
		return first(a.Conditions, func(text string) *fsm.TypeError {
			condition, err := fsm.ParseCondition(text)
			return unless(err != nil, fsm.CheckCondition(s, condition))
		})
	})
}

func checkPath(p *fsm.Project, text string) *fsm.TypeError {
	pattern, err := index.ParsePattern(text)
	if err != nil {
		return nil
	}
	return p.Schema().CheckPath(pattern)
}

func checkLink(p *fsm.Project, child, parent string) *fsm.TypeError {
	link, err := fsm.ParseLink(child, parent)
	if err != nil {
		return nil
	}
	return p.Schema().CheckLinks(link)
}

func checkScope(p *fsm.Project, name string) *fsm.TypeError {
	_, scope := index.SplitScopedName(name)
	return checkPath(p, scope)
}

// checkRestriction accepts any path on or below which there are grants or links, since a stop or a closed resource can revoke access there.
// Elsewhere it would restrict nothing, and accepting it would hide that from the caller.
func checkRestriction(p *fsm.Project, text string) *fsm.TypeError {
	e := checkPath(p, text)
	return unless(e == nil || p.IsUsed(e.URI) || hasAny(p.LinksFrom(e.URI, fsm.Link{})) || hasAny(p.LinksTo(e.URI, fsm.Link{})), e)
}

func hasAny(links iter.Seq[fsm.Link]) bool {
	for range links {
		return true
	}
	return false
}

func unless(isExempt bool, e *fsm.TypeError) *fsm.TypeError {
	if isExempt {
		return nil
	}
	return e
}

func first[T any](all []T, check func(T) *fsm.TypeError) *fsm.TypeError {
	for _, one := range all {
		if e := check(one); e != nil {
			return e
		}
	}
	return nil
}
