package project

import (
	"iter"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
)

// LinkLimits say for whom a link works, and what it passes on. They mean something only within their project.
type LinkLimits = eval.Limits

// LimitsWith returns the limits of a link with a pass and a role, each of which may be nil.
func LimitsWith(pass *Permission, role *Role) (limits LinkLimits) {
	if pass != nil {
		limits = eval.WithPass(limits, pass.number)
	}
	if role != nil {
		limits = eval.WithRole(limits, role.number)
	}
	return limits
}

// LimitsOf returns the pass and the role of one of the project's links. Each is nil if the link has no such limit.
func (p *Project) LimitsOf(link Link) (pass *Permission, role *Role) {
	if n, ok := link.Limits.Pass(); ok {
		pass, _ = p.permissions.ByNumber(n)
	}
	if n, ok := link.Limits.Role(); ok {
		role, _ = p.roles.ByNumber(n)
	}
	return pass, role
}

// HasLimitedLinks reports whether any link has a pass or a role.
func (p *Project) HasLimitedLinks() bool { return p.links.HasLimited() }

// IsPass reports whether a link is for the holders of a permission.
func (p *Project) IsPass(permission *Permission) bool { return p.links.IsPass(permission.number) }

// isHidden reports whether the role of a link is deleted. Like a grant of that role, the link stays in place for an undeletion until a
// sweep removes it, and reads ignore it.
func (p *Project) isHidden(limits LinkLimits) bool {
	role, ok := limits.Role()
	return ok && p.isDeleted(role)
}

// IsHiddenLink reports whether a stored link is limited to a deleted role.
func (p View) IsHiddenLink(link Link) bool { return p.isHidden(link.Limits) }

// visible leaves out the hidden links.
func (p *Project) visible(links iter.Seq[Link]) iter.Seq[Link] {
	if !p.links.HasLimited() {
		return links
	}
	return base.Where(links, func(link Link) bool { return !p.isHidden(link.Limits) })
}

// LinksOf returns the stored links of exactly this canonical URI, in order.
func (p *Project) LinksOf(uri string) []Link { return slices.Collect(p.visible(p.links.Of(uri))) }

// LinksBetween returns the stored links from a canonical URI to one parent, in order.
func (p *Project) LinksBetween(child, parent string) []Link {
	return slices.DeleteFunc(p.links.Between(child, parent), ViewOf(p).IsHiddenLink)
}

// LimitedLinks yields the stored links that have a pass or a role, in order.
func (p View) LimitedLinks() iter.Seq[Link] { return p.visible(p.links.LimitedFrom("/", Link{})) }

// WithoutLimits returns the project as it would be if links had no passes and roles.
func (p *Project) WithoutLimits() *Project {
	if !p.links.HasLimited() {
		return p
	}
	read := *p
	read.links, read.barrier = p.links.WithoutLimits(), nil
	return &read
}

// WithoutPasses returns the project as it would be if everybody had every pass.
func (p *Project) WithoutPasses() *Project {
	if !p.links.HasPasses() {
		return p
	}
	read := *p
	read.links, read.barrier = p.links.WithoutPasses(), nil
	return &read
}

// Follows reports whether a stored link leads anywhere, given the subject and the permission of WithRestrictionsOf.
func (p *Project) Follows(link Link) bool {
	return !p.IsBlocked(link.Parent) && (link.Limits.IsZero() || (*projectGate)(p).Admits(link.Child, link.Limits))
}

// A BlockingLink is a link whose limit keeps a grant from a resource.
type BlockingLink struct {
	Link
	// IsPassMissing says that the subject lacks the pass. Otherwise the role lacks the permission.
	IsPassMissing bool
	Source        Source
}

// blockingLink reports whether only the limits of links deny a subject a permission, and returns the nearest link that does, unless it
// is redacted. It prefers a route on which only passes are missing, since granting those changes nobody else's access.
func (p *Project) blockingLink(who Subject, uri string, wanted *Permission) (_ *BlockingLink, isLimited bool) {
	strict := p
	for _, loose := range [...]*Project{p.WithoutPasses(), p.WithoutLimits()} {
		if loose == strict || !loose.whole().Allows(who, uri, wanted) {
			strict = loose
			continue
		}
		by := loose.firstGiving(who, uri, wanted)
		if by == nil {
			return nil, true
		}
		restricted := strict.WithRestrictionsOf(who, wanted)
		for _, link := range by.Links {
			if link.Limits.IsZero() || slices.ContainsFunc(p.LinksBetween(link.Child, link.Parent), restricted.Follows) {
				continue
			}
			if p.redaction.hides(link.Child) {
				break
			}
			return &BlockingLink{Link: link, IsPassMissing: loose.HasLimitedLinks(), Source: *by}, true
		}
		return nil, true
	}
	return nil, false
}

// LinkExpiry names the expiry of a link.
func LinkExpiry(link Link) ExpiryName {
	return ExpiryName(string(LinkTag) + link.Child + "\x00" + link.Parent + "\x00" + link.Limits.String())
}

// Link returns what LinkExpiry was called with.
func (e ExpiryName) Link() Link {
	child, rest, _ := strings.Cut(string(e[1:]), "\x00")
	parent, text, _ := strings.Cut(rest, "\x00")
	limits, _ := eval.ParseLimits(text)
	return Link{Child: child, Parent: parent, Limits: limits}
}

// LinkEnd returns when a stored link expires, in Unix milliseconds, or 0 if it does not.
func (p *Project) LinkEnd(link Link) int64 {
	if !p.HasEnds() {
		return 0
	}
	return p.expiries.Of(LinkExpiry(link))
}

// HasExpiringLinks reports whether any link expires.
func (p View) HasExpiringLinks() (found bool) {
	if !p.HasEnds() {
		return false
	}
	p.expiries.times.Ascend(string(LinkTag), func(name string, _ *int64) bool {
		found = name[0] == LinkTag
		return false
	})
	return found
}

// linksWithRoles yields the stored links on and below a resource whose role passes a test.
func (p *Project) linksWithRoles(uri string, test func(role number) bool) iter.Seq[Link] {
	return base.Where(Metered(p, 1, p.links.LimitedFrom(uri, Link{})), func(link Link) bool {
		role, ok := link.Limits.Role()
		return ok && test(role)
	})
}
