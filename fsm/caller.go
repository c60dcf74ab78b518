package fsm

import (
	"iter"
	"slices"
	"sync"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/project"
)

// A Caller is who makes a call, as a state knows it: whoever shows the secret of an API key, or a person who has signed in. Rights,
// limits, the log and the history ask the caller, so that none of them needs to know how it showed who it is.
type Caller struct {
	Organisation *Organisation

	state  *State
	key    *Key        // for a person or a guest, one that stands for them
	person *signedIn   // nil for a key
	guest  *guestOwner // nil for most
}

type signedIn struct {
	shown, admitted *Person
	once            sync.Once
	holders         []string // which checks do not need
}

// CallerWith returns who calls with a key.
func CallerWith(key *Key, organisation *Organisation, state *State) Caller {
	return Caller{Organisation: organisation, state: state, key: key}
}

// Caller returns who shows a secret with this SHA-256, or false if nobody may call with it.
func (s *State) Caller(hash [32]byte) (Caller, bool) {
	key, organisation, ok := s.Key(hash)
	return CallerWith(key, organisation, s), ok
}

// Admit returns the caller that a person is, or why they cannot call at a time, in Unix milliseconds.
func (s *State) Admit(shown *Person, now int64) (Caller, *Error) {
	o, ok := s.Organisation(shown.Organisation)
	if !ok || now > shown.Until {
		return Caller{}, ErrTokenInvalid()
	}
	admitted, key, err := project.AdmitPerson(o, shown, base.Must(o.Project(BuiltInProject)))
	if err != nil {
		return Caller{}, err
	}
	return Caller{Organisation: o, state: s, key: key, person: &signedIn{shown: shown, admitted: admitted}}, nil
}

// ErrTokenInvalid is all that somebody hears whose token is refused.
func ErrTokenInvalid() *Error { return base.TokenInvalid.With() }

// Person returns who has signed in, or nil for a key. With SCIM, it has no groups: the projects know them.
func (a Caller) Person() *Person {
	if a.person == nil {
		return nil
	}
	return a.person.admitted
}

// ShownPerson is the same as the token has it, to be admitted at another state.
func (a Caller) ShownPerson() *Person {
	if a.person == nil {
		return nil
	}
	return a.person.shown
}

// Groups yields the provider's groups of a person, in order.
func (a Caller) Groups() iter.Seq[string] {
	return project.GroupsOfPerson(a.Organisation, a.person.admitted)
}

// ID tells the caller from all others. Limits and usage count by it.
func (a Caller) ID() ID { return a.key.ID }

// Name is how people call the caller.
func (a Caller) Name() string { return a.key.Name }

// Principal is the caller's name in grants.
func (a Caller) Principal() string {
	if a.person != nil {
		return a.person.admitted.Principal
	}
	return KeyPrincipal(a.key.ID)
}

// Holders returns whose rights of administration the caller has: first its own, and for a person those of their groups that have any. Do
// not change the list.
func (a Caller) Holders() []string {
	if a.guest != nil {
		return []string{a.guest.owner}
	}
	if a.person == nil {
		return []string{a.Principal()}
	}
	a.person.once.Do(func() {
		a.person.holders = project.Administering(a.Organisation, a.person.admitted, project.ViewOf(base.Must(a.Organisation.Project(BuiltInProject))).GrantIndex())
	})
	return a.person.holders
}

// Project is the project in which the caller may call. For all of its organisation, it is the built-in one.
func (a Caller) Project() string { return a.key.Project }

// ActsOn reports whether the caller may call about a project.
func (a Caller) ActsOn(project ID) bool { return a.ActsEverywhere() || a.key.ProjectID == project }

// ActsEverywhere reports whether the caller may call about all projects of its organisation.
func (a Caller) ActsEverywhere() bool { return a.key.Project == BuiltInProject }

// Holds reports whether the caller has a management right on a URI.
func (a Caller) Holds(right, uri string) bool {
	if a.person == nil && a.guest == nil {
		return a.Organisation.Holds(a.Principal(), right, uri)
	}
	return slices.ContainsFunc(a.Holders(), func(holder string) bool { return a.Organisation.Holds(holder, right, uri) })
}

// RequireOwnership fails unless the caller has the role owner on its whole organisation.
func (a Caller) RequireOwnership() *Error {
	root := ManagementURI(a.Organisation.ID)
	if slices.ContainsFunc(a.Holders(), func(holder string) bool { return project.HeldBy(a.Organisation, holder, root)&project.Ownership != 0 }) {
		return nil
	}
	return project.Ownership.Denied(root)
}

// IsOperator reports whether the caller may operate the cluster. No person may.
func (a Caller) IsOperator() bool { return a.state.IsOperator(a.key.ID) }

// IsBackupKey reports whether the caller is a key that can only take snapshots and verify the cluster.
func (a Caller) IsBackupKey() bool { return a.key.Backup }

// IsOwner reports whether the caller is a key that owns its organisation.
func (a Caller) IsOwner() bool { return a.Organisation.IsOwner(a.key) }

// RateLimits are those that apply to the caller.
func (a Caller) RateLimits() RateLimits {
	if a.guest != nil {
		return a.state.RateLimitsOf(a.guest.home, a.guest.key)
	}
	return a.state.RateLimitsOf(a.Organisation, a.key)
}

// Key is the API key that the caller called with, or one that stands for a person.
func (a Caller) Key() *Key { return a.key }

// Sign makes a command the caller's own. A command without a key is the cluster's, which may do everything: so nobody signs
// without one.
func (a Caller) Sign(e *Envelope) {
	if a.key.ID == (ID{}) {
		panic("a caller without an id would act as the cluster")
	}
	if a.guest != nil {
		e.ActsIn = new(a.Organisation.ID)
	}
	if e.Key, e.Caller = a.key.ID, a.Principal(); a.person != nil {
		e.Person = new(*a.person.admitted)
		if len(e.Person.Groups) > 0 { // the others are of no use in the log
			e.Person.Groups = a.Holders()[1:]
		}
	}
}

// Actor is who the caller's key is bound to: all its questions are about this principal, too. It is empty for most.
func (a Caller) Actor() string { return a.key.Actor }

// admitPerson makes somebody who has signed in the caller of the current command.
func (b *batch) admitPerson(shown *Person) *Error {
	o, err := b.organisationDraft(shown.Organisation)
	if err != nil || b.time > shown.Until || shown.Name != "" && ValidateKeyName(shown.Name, b.state.Level) != nil {
		return base.TokenInvalid.With()
	}
	builtIn := o.EditBuiltIn()
	person, key, err := project.AdmitPerson(&o.Organisation, shown, builtIn.Project)
	if err != nil {
		return err
	}
	if key.ID != b.sender {
		return base.TokenInvalid.With() // the name has changed on the way
	}
	b.person, b.caller, b.holders = person, key, project.Administering(&o.Organisation, person, new(builtIn.Builder.Index()))
	return nil
}

// mayRevokeOwnership fails if the role owner is to be taken from a provider's person or group, and the caller is no owner.
func (b *batch) mayRevokeOwnership(o *project.OrganisationDraft, p *project.Draft, principal, pattern string, numbers []number) *Error {
	if !p.IsBuiltIn() || !o.IsOfProvider(principal) || !slices.Contains(numbers, project.NumberOf(project.Management.Owner)) {
		return nil
	}
	return b.requireAll(pattern, project.Ownership)
}

// IgnoringOtherTenants returns the state for Unchanged and EffectUnchanged to skip the writes that lie wholly beside the caller's subtrees.
// A conflict with one of them would tell that another tenant has changed the same principal.
func (s *State) IgnoringOtherTenants(a Caller) *State {
	if a.Holds("principal.assignment.list", ManagementURI(a.Organisation.ID, "principal")) {
		return s
	}
	read := *s
	read.ignores = func(e *Entry) bool {
		return !slices.ContainsFunc(e.Changes, a.isConcernedByChange) && !slices.ContainsFunc(e.Causes, a.isConcernedByCause)
	}
	return &read
}

func (a Caller) isConcernedByChange(c Change) bool {
	if p, ok := a.Organisation.ProjectByID(c.Project); ok && (c.Type == TypeRole || c.Type == TypeGroup || c.Type == TypeMembership) {
		return a.isConcerned(c.Project, p.ScopeOf(c.Name))
	}
	return a.isConcerned(c.Project, c.Grant.URI) || c.Type == TypeLink && a.isConcerned(c.Project, c.Parent)
}

func (a Caller) isConcernedByCause(c Cause) bool {
	switch c.Kind {
	case ResourceMoved:
		return a.isConcerned(c.Project, c.From) || a.isConcerned(c.Project, c.To)
	case ResourceRemoved:
		return a.isConcerned(c.Project, c.From)
	case PrincipalRemovedFrom, GrantsRevoked, GrantsRevokedBelow:
		return a.isConcerned(c.Project, c.To)
	}
	return true
}

// isConcerned reports whether a write to a pattern, which is empty for the whole project, may matter to the caller's subtrees.
func (a Caller) isConcerned(project ID, pattern string) bool {
	p, ok := a.Organisation.ProjectByID(project)
	return !ok || !p.UsesScopes() || pattern == "" || a.KnowsScope(p, eval.Plain(pattern))
}
