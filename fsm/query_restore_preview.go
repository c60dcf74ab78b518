package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/project"
)

// A Restriction takes access away. LiftedSince reports those that a restore lifts.
type Restriction struct {
	Kind         RestrictionKind
	Organisation ID
	Project      string // empty for users and providers
	Name         string // of the principal, key, provider, project, resource, role or permission
	Detail       string // the id of a key, or what expires, is stopped, is required or was limited
}

// A RestrictionKind is a kind of restriction. The API uses these names.
type RestrictionKind string

// These are the kinds of restrictions.
const (
	RestrictionStop            RestrictionKind = "stop"
	RestrictionInvalidatedKey  RestrictionKind = "invalidated_key"
	RestrictionDeactivatedUser RestrictionKind = "deactivated_user"
	RestrictionDeletedUser     RestrictionKind = "deleted_user"
	RestrictionProvider        RestrictionKind = "provider"
	RestrictionDeletedProject  RestrictionKind = "deleted_project"
	RestrictionClosedResource  RestrictionKind = "closed_resource"
	RestrictionRoleConditions  RestrictionKind = "role_conditions"
	RestrictionExpiry          RestrictionKind = "expiry"
	RestrictionResourceStop    RestrictionKind = "resource_stop" // of permissions that the backup lacks
	RestrictionRequirement     RestrictionKind = "requirement"
	RestrictionReserved        RestrictionKind = "reserved"
	RestrictionLinkLimit       RestrictionKind = "link_limit"
)

// maxLifted limits how many restrictions of one kind LiftedSince lists.
const maxLifted = 200

// Lifted are restrictions that one state has, and a later one does not.
type Lifted struct {
	Restrictions []Restriction // up to maxLifted of each kind
	Totals       map[RestrictionKind]int
}

func (l *Lifted) add(r Restriction) {
	if l.Totals[r.Kind]++; l.Totals[r.Kind] <= maxLifted {
		l.Restrictions = append(l.Restrictions, r)
	}
}

// LiftedSince returns the restrictions of the state before a restore that this state, the one after it, does not have. It reads
// restrictions, keys and users, but not all grants or links: those that were removed and come back are not among them.
//
// What the earlier state lacks counts as deleted only if the two share an organisation. Otherwise the backup is of another cluster.
func (s *State) LiftedSince(before *State) Lifted {
	l, isRelated := Lifted{Totals: map[RestrictionKind]int{}}, false
	for was, o := range matchOrganisations(before, s) {
		isRelated = isRelated || was.ID == o.ID
		for p := range o.Projects("") {
			if old, ok := was.Project(p.Name); ok {
				l.addStops(was, o, old, p)
				l.addOfProject(o, old, p)
				l.addRules(o, old, p)
				l.addLinkLimits(o, old, p)
			}
		}
	}
	if !isRelated {
		return l
	}
	for o := range s.Organisations(ID{}) {
		was, ok := before.Organisation(o.ID)
		if !ok {
			was = &Organisation{}
		}
		for _, provider := range project.ProvidersOf(o) {
			l.addOfProvider(project.ProvidersOf(was).Named(provider.Name), provider)
		}
		for p := range o.Projects("") {
			if _, ok := was.ProjectByID(p.ID); !ok {
				l.add(Restriction{RestrictionDeletedProject, o.ID, p.Name, p.Name, ""})
			}
			for k := range p.Keys("") {
				_, _, worked := before.Key(k.Hash)
				if !k.Invalidated && !project.ViewOf(p).IsStoppedKey(k) && !worked && !before.IsStoppedKey(k.Hash) {
					l.add(Restriction{RestrictionInvalidatedKey, o.ID, p.Name, k.Name, k.ID.String()})
				}
			}
		}
	}
	return l
}

func (l *Lifted) addStops(was, o *Organisation, old, p *Project) {
	for principal := range old.Stopped("") {
		for _, name := range restoredNames(was, o, principal) {
			if !p.HasStop(name) {
				l.add(Restriction{RestrictionStop, o.ID, p.Name, name, ""})
			}
		}
	}
	for s, lost := range restoredStops(was, o, old, p) {
		now := project.ViewOf(p).StopOn(s.Principal, s.URI)
		lifted := liftedBy(s.Stop, now)
		lost = slices.Concat(lost, project.ViewOf(p).PermissionTable().Existing(lifted.Permissions.Numbers()))
		what := "all permissions"
		switch {
		case now.All || !lifted.All && len(lost) == 0:
			continue
		case lifted.All:
		case len(lost) == 1:
			what = lost[0].Name
		default:
			what = fmt.Sprintf("%s and %d more", lost[0].Name, len(lost)-1)
		}
		l.add(Restriction{RestrictionResourceStop, o.ID, p.Name, InWords(s.Principal), what + " on " + s.URI})
	}
}

// addRules adds the requirements and reserved flags that permissions lose. One that the backup lacks allows nothing.
func (l *Lifted) addRules(o *Organisation, old, p *Project) {
	for was := range old.Permissions("") {
		permission, ok := project.SameRecord(project.ViewOf(p).PermissionTable(), was)
		if !ok {
			continue
		}
		if was.Reserved && !permission.Reserved {
			l.add(Restriction{RestrictionReserved, o.ID, p.Name, permission.Name, ""})
		}
		for _, r := range project.ViewOf(p).LostRequirements(permission, old, was) {
			var texts []string
			for _, a := range r.Alternatives() {
				if a.Conditions != nil {
					a.Name = "(" + strings.Join(a.Conditions, " and ") + ")"
				} else if a.On != "" {
					a.Name += " on " + a.On
				}
				texts = append(texts, a.Name)
			}
			l.add(Restriction{RestrictionRequirement, o.ID, p.Name, permission.Name, strings.Join(texts, " or ")})
		}
	}
}

// addLinkLimits adds the resources that have only limited links to a parent, and get a plain one back.
func (l *Lifted) addLinkLimits(o *Organisation, old, p *Project) {
	var last Link // two resources can have several links, which are adjacent
	for limited := range project.ViewOf(old).LimitedLinks() {
		plain := Link{Child: limited.Child, Parent: limited.Parent}
		if plain != last && p.HasLink(plain) && !old.HasLink(plain) {
			l.add(Restriction{RestrictionLinkLimit, o.ID, p.Name, plain.Child, "link to " + plain.Parent})
		}
		last = plain
	}
}

// addOfProvider compares a provider with the earlier one of its name, which may be nil.
func (l *Lifted) addOfProvider(old, p *Provider) {
	if old == nil || old.Fingerprint != p.Fingerprint {
		l.add(Restriction{RestrictionProvider, p.Organisation, "", p.Name, ""})
	}
	if old == nil {
		old = &Provider{}
	}
	for user := range p.Pushed(false, 0) {
		if user.Deactivated {
			continue
		}
		if same := project.MatchUser(old, user); len(same) == 0 {
			l.add(Restriction{RestrictionDeletedUser, p.Organisation, "", p.Principal(user), ""})
		} else if slices.ContainsFunc(same, func(e *Pushed) bool { return e.Deactivated }) {
			l.add(Restriction{RestrictionDeactivatedUser, p.Organisation, "", p.Principal(user), ""})
		}
	}
}

func (l *Lifted) addOfProject(o *Organisation, old, p *Project) {
	for uri := range old.ClosedBelow("/", "") {
		losesOperator := p.IsOnlyMapped(closed(uri)) && project.ViewOf(old).PlacersOf(closed(uri)).Other != ""
		if !p.IsClosed(uri) || losesOperator {
			l.add(Restriction{RestrictionClosedResource, o.ID, p.Name, uri, ""})
		}
	}
	for _, n := range project.ViewOf(old).RolesOnConditions() {
		was := base.Must(project.ViewOf(old).RoleTable().ByNumber(n))
		role, ok := project.SameRecord(project.ViewOf(p).RoleTable(), was)
		if ok && (!eval.Implies(project.RuleOf(role).Conditions, project.RuleOf(was).Conditions) || project.ViewOf(p).BypassesConditions(role, old, was)) {
			l.add(Restriction{RestrictionRoleConditions, o.ID, p.Name, role.Name, ""})
		}
	}
	for e := range old.Endings("", project.MaxExpiry) {
		if until, ok := project.ViewOf(p).ExpiryOfSame(old, e); ok && project.IsLater(until, e.Time) {
			l.add(Restriction{RestrictionExpiry, o.ID, p.Name, cmp.Or(e.Link.Child, InWords(e.Principal)), project.DescribeEnding(e)})
		}
	}
}
