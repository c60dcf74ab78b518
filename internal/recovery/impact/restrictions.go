package impact

import (
	"cmp"
	"math"
	"strings"

	"github.com/remit-io/remit/fsm"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
)

// liftedRestrictions returns the restrictions in a node's list, which has the first of each kind. Where that is cut, it adds the others,
// as far as they are plain to see. The rest, such as a lost requirement, is only in the totals.
func liftedRestrictions(s States, lifted *clusterv1.LiftedRestrictions) []difference {
	f := &restrictionFinder{States: s, isFound: map[Record]bool{}, missing: map[fsm.RestrictionKind]int32{}}
	for kind, total := range lifted.Totals {
		f.missing[fsm.RestrictionKind(kind)] = total
	}
	for _, restriction := range lifted.Restrictions {
		f.add(recordOf(restriction))
	}
	for o := range s.After.Organisations(fsm.ID{}) {
		f.searchOrganisation(o)
	}
	return f.found
}

type restrictionFinder struct {
	States
	found   []difference
	isFound map[Record]bool
	missing map[fsm.RestrictionKind]int32 // how many are in the totals, and have not been found
}

func (f *restrictionFinder) add(r Record) {
	if f.missing[r.Kind] == 0 || f.isFound[r] {
		return
	}
	f.missing[r.Kind]--
	f.isFound[r] = true
	f.found = append(f.found, difference{Record: r, subject: subjectOfRestriction(r)})
}

func subjectOfRestriction(r Record) subject {
	organisation, _ := fsm.ParseID(r.OrganisationID)
	s := subject{kind: r.Kind, organisation: organisation, project: r.Project, who: r.Name}
	switch r.Kind {
	case fsm.RestrictionInvalidatedKey:
		s.who = r.Detail
	case fsm.RestrictionExpiry:
		s.on = r.Detail
	case fsm.RestrictionLinkLimit: // the history has the removal of the plain link
		s.kind = kindLink
		s.who = strings.TrimPrefix(r.Detail, "link to ")
		s.on = r.Name
	case fsm.RestrictionResourceStop:
		_, s.on, _ = strings.Cut(r.Detail, " on ")
	}
	return s
}

func (f *restrictionFinder) searchOrganisation(o *fsm.Organisation) {
	was, ok := f.Current.Organisation(o.ID)
	if !ok {
		was = &fsm.Organisation{}
	}
	for _, provider := range o.Providers() {
		f.searchUsers(providerNamed(was, provider.Name), provider)
	}
	for p := range o.Projects("") {
		add := func(kind fsm.RestrictionKind, name, detail string) {
			f.add(Record{kind, o.ID.String(), p.Name, name, detail})
		}
		if _, ok := was.ProjectByID(p.ID); !ok {
			add(fsm.RestrictionDeletedProject, p.Name, "")
		}
		for key := range p.Keys("") {
			if works(f.After, key) && !works(f.Current, key) && !f.Current.IsStoppedKey(key.Hash) {
				add(fsm.RestrictionInvalidatedKey, key.Name, key.ID.String())
			}
		}
		if old, ok := was.Project(p.Name); ok {
			f.searchProject(old, p, add)
		}
	}
}

// providerNamed returns an empty provider if there is none.
func providerNamed(o *fsm.Organisation, name string) *fsm.Provider {
	for _, provider := range o.Providers() {
		if provider.Name == name {
			return provider
		}
	}
	return &fsm.Provider{}
}

func (f *restrictionFinder) searchUsers(old, provider *fsm.Provider) {
	for user := range provider.Pushed(false, 0) {
		if user.Deactivated {
			continue
		}
		same, exists := old.PushedWithID(false, user.ID)
		if !exists {
			same, exists = old.PushedWithExternalID(false, user.ExternalID)
		}
		if !exists {
			same, exists = old.PushedNamed(false, user.Name)
		}
		r := Record{Kind: fsm.RestrictionDeletedUser, OrganisationID: provider.Organisation.String(), Name: provider.Principal(user)}
		if exists {
			r.Kind = fsm.RestrictionDeactivatedUser
		}
		if !exists || same.Deactivated {
			f.add(r)
		}
	}
}

func (f *restrictionFinder) searchProject(old, p *fsm.Project, add func(kind fsm.RestrictionKind, name, detail string)) {
	for principal := range old.Stopped("") {
		if !p.HasStop(principal) {
			add(fsm.RestrictionStop, principal, "")
		}
	}
	for stop := range old.ResourceStops("/", fsm.ResourceStop{}) {
		if stop.All && !p.ResourceStop(stop.Principal, stop.URI).All {
			add(fsm.RestrictionResourceStop, fsm.InWords(stop.Principal), "all permissions on "+stop.URI)
		}
	}
	for uri := range old.ClosedBelow("/", "") {
		if !p.IsClosed(uri) {
			add(fsm.RestrictionClosedResource, uri, "")
		}
	}
	for was := range old.Roles("") {
		role, ok := p.Role(was.ID.String())
		if ok && len(was.Conditions()) > 0 && len(role.Conditions()) == 0 {
			add(fsm.RestrictionRoleConditions, role.Name, "")
		}
	}
	if f.missing[fsm.RestrictionExpiry] == 0 { // a project can have as many expiries as grants
		return
	}
	for e := range old.Endings("", math.MaxInt64) {
		detail, until, exists := expiryIn(p, old, e)
		if exists && (until == 0 || until > e.Time) {
			add(fsm.RestrictionExpiry, cmp.Or(e.Link.Child, fsm.InWords(e.Principal)), detail)
		}
	}
}

// expiryIn looks up a grant, membership or link that expires in a project of another state.
func expiryIn(p, old *fsm.Project, e fsm.Ending) (detail string, until int64, exists bool) {
	switch {
	case e.Link.Child != "":
		link, exists := p.SameLink(old, e.Link)
		return expiryOfLink(link.Parent), p.LinkEnd(link), exists
	case e.Group != "":
		return expiryOfMembership(e.Group), p.MembershipEnd(e.Principal, e.Group), p.IsMember(e.Principal, e.Group)
	case e.Role != nil:
		exists, until = p.GrantItem(e.Principal, e.URI, e.Role.ID)
		return expiryOfRole(e.Role.Name, e.URI), until, exists
	case e.Permission != nil:
		exists, until = p.GrantItem(e.Principal, e.URI, e.Permission.ID)
		return expiryOfPermission(e.Permission.Name, e.URI), until, exists
	}
	return "", 0, false
}

// These return Record.Detail for an expiry, as a node words it.

func expiryOfMembership(group string) string { return "membership of " + group }

func expiryOfLink(parent string) string { return "link to " + parent }

func expiryOfRole(name, uri string) string { return "role " + name + " on " + uri }

func expiryOfPermission(name, uri string) string { return "permission " + name + " on " + uri }
