package fsm

import (
	"iter"
	"slices"
)

// levelOfActors is the level from which on somebody can act for somebody else, roles can have conditions, and principals can be stopped.
const levelOfActors = 15

// stops are the principals of a project that are stopped, by name. They never change: each command makes new ones.
type stops struct {
	orderedMap[string]
	bytes int64
}

// MaxStopped is how many principals of a project can be stopped whatever its quotas are. Below levelOfScopes, no more can be. It is a part of
// level 15, so it never changes.
const MaxStopped = 10_000

// stopBytes is what a stopped principal takes, beside its name. It is a part of level 15.
const stopBytes = 100

// Stop stops a principal, or starts it again. Every check of a stopped principal is denied, whatever it was granted. A key of the project that is
// stopped, or that is bound to somebody who is, cannot call.
type Stop struct {
	Scope
	Principal string `msgpack:"principal"`
	Started   bool   `msgpack:"started,omitempty"`
}

func (c *Stop) apply(b *batch) Result {
	o, p, err := b.project(c.Scope)
	if err := firstOf(err, b.requireLevel(levelOfActors), ValidatePrincipal(c.Principal, b.state.Level)); err != nil {
		return failed(err)
	}
	if IsGroup(c.Principal) {
		return failed(groupNotStopped.with(c.Principal))
	}
	if p.IsStopped(c.Principal) == !c.Started {
		b.noOp(p.ID, Record{Type: TypePrincipal, Who: c.Principal})
		return Result{}
	}
	id, isKey := keyOfPrincipal(c.Principal)
	if isKey {
		isKey, err = b.mayStop(o, p, id, c.Started)
	}
	if err == nil && !c.Started {
		err = firstOf(o.requireSpelling(c.Principal), b.mayStopMore(o, p, c.Principal))
	}
	if p.IsBuiltIn() && o.IsOfProvider(c.Principal) { // who may be an owner, through a group that only a token names
		err = firstOf(err, b.requireAll(ManagementURI(o.ID), ownership))
	} else if !isKey && (p.IsBuiltIn() || IsKeyPrincipal(c.Principal)) && !c.Started {
		err = firstOf(err, principalNoKey.with(excerpt(c.Principal), keyPrincipalPrefix))
	}
	if err == nil && c.Started {
		err = b.mayStart(o, p, c.Principal)
	}
	if err != nil {
		return failed(err)
	}
	action := Stopped
	if c.Started {
		action = Started
	}
	b.countingOwner(o, p, c.Principal, ManagementURI(o.ID), func() { p.setStopped(c.Principal, !c.Started) })
	b.changed(Change{
		Action: action, Type: TypePrincipal, Scope: Scope{o.ID, p.ID}, Grant: Grant{Principal: c.Principal},
		Escalation: c.Started && (p.IsBuiltIn() || p.SensitiveCount() > 0),
	})
	return Result{}
}

// mayStopMore fails if nobody else can be stopped. Up to MaxStopped, quotas do not matter: who is to be stopped may have used them up.
func (b *batch) mayStopMore(o *organisationDraft, d *projectDraft, principal string) *Error {
	switch {
	case d.StopCount() < MaxStopped:
		return nil
	case b.state.Level < levelOfScopes:
		return tooManyStopped.with(d.Name, MaxStopped)
	}
	return b.checkQuotas(o, Usage{Bytes: stopBytes + textBytes(principal)})
}

// mayStop fails if a key is one that has to go on, and reports whether the project has it.
func (b *batch) mayStop(o *organisationDraft, p *projectDraft, id ID, start bool) (isKey bool, err *Error) {
	key, ok := b.validKey(id)
	if !ok || key.ProjectID != p.ID || key.Organisation != o.ID {
		return false, nil
	}
	if err := b.mayDisableKey(o, key); err != nil || start {
		return true, err
	}
	return true, b.requireOtherKey(o, key)
}

// requireOtherKey fails for the last key that runs the cluster, or owns its organisation.
func (b *batch) requireOtherKey(o *organisationDraft, key *Key) *Error {
	switch {
	case b.state.IsOperator(key.ID) && key.Until == 0 && b.lastingOperators() == 1:
		return lastOperator.with()
	case b.ownsOrganisation(o, key) && o.ownerCount() == 1 && b.ownsForGood(o, KeyPrincipal(key.ID)):
		return lastOwner.with(BuiltInProject)
	}
	return nil
}

// with returns the stops with one more, or one less.
func (s stops) with(principal string, isStopped bool) stops {
	next := stops{s.copy(), s.bytes}
	if isStopped {
		next.add(principal)
		return next
	}
	next.tree.Delete(principal)
	next.bytes -= stopBytes + textBytes(principal)
	if next.tree.Len() == 0 {
		return stops{}
	}
	return next
}

// add adds a principal to stops that are not shared.
func (s *stops) add(principal string) {
	if s.tree == nil {
		s.orderedMap = s.copy()
	}
	s.tree.Set(principal, principal)
	s.bytes += stopBytes + textBytes(principal)
}

// IsStopped reports whether a principal is stopped, or deactivated by its provider.
func (p *Project) IsStopped(principal string) bool {
	return p.HasStop(principal) || p.providers.hasDeactivated(principal)
}

// HasStop reports whether a principal is stopped. Unlike IsStopped, it ignores a deactivation.
func (p *Project) HasStop(principal string) bool {
	_, ok := p.stopped.get(principal)
	return ok
}

// Stopped yields the stopped principals, in order, starting after the given one.
func (p *Project) Stopped(after string) iter.Seq[string] {
	return metered(p, 1, p.stopped.after(after))
}

// HasStopsOf reports whether the project has the same stops as another state of it. It may say no although nobody was stopped since.
func (p *Project) HasStopsOf(other *Project) bool {
	return p.stopped.tree == other.stopped.tree &&
		slices.EqualFunc(p.providers.all(), other.providers.all(), func(a, b *Provider) bool { return a.deactivated.tree == b.deactivated.tree })
}

// isStoppedKey reports whether one of the project's keys cannot call, since it or who it is bound to is stopped.
func (p *Project) isStoppedKey(k *Key) bool {
	return p.hasStopOfKey(k) || k.Actor != "" && p.providers.hasDeactivated(k.Actor)
}

func (p *Project) hasStopOfKey(k *Key) bool {
	return p.stopped.tree != nil && (p.HasStop(KeyPrincipal(k.ID)) || k.Actor != "" && p.HasStop(k.Actor))
}

// isStoppedKey is Project.isStoppedKey with the changes of this batch.
func (b *batch) isStoppedKey(k *Key) bool {
	o, ok := b.organisation(k.Organisation)
	if !ok {
		return false
	}
	p, ok := o.Project(k.Project)
	if draft, changed := b.drafts[k.Organisation]; changed {
		o = &draft.Organisation // whose projects get its providers only when the batch ends
		if d, changed := draft.projectDrafts[k.ProjectID]; changed {
			p = d.Project
		}
	}
	return ok && (p.hasStopOfKey(k) || k.Actor != "" && o.providers.hasDeactivated(k.Actor))
}

// isStopped reports whether the subject is, or who acts for it.
func (p *Project) isStopped(who *Subject) bool {
	return (p.stopped.tree != nil || p.providers != nil) && (p.IsStopped(who.Principal) || who.Actor != "" && p.IsStopped(who.Actor))
}
