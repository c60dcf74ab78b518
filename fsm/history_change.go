package fsm

import (
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/packed"
)

// A Change is one thing that a command did to one record. All changes together tell what the state
// holds. A command that changes nothing visible has no changes.
//
// A deletion is one change, and removes more than its record: a permission or role wherever it was
// granted, a project with all that is in it and all admin permissions on it. A key that is invalidated loses
// its own admin permissions.
type Change struct {
	Action      Action
	Type        RecordType
	Scope               // the organisation and project of the record, if it has them
	ProjectName string  // set only when the change is recorded
	ID          ID      // of the record; grants have none
	Content             // of the record now, or the last one if it was deleted
	Before      Content // of an updated record
	// Grant says what was granted or revoked. It leaves out what the principal had before. For
	// Swept it has only the principal or the URI whose grants were removed.
	Grant Grant
	// Added and Removed are the permissions that a role gained and lost, without those of included roles.
	Added, Removed []*Permission
	// Included and Excluded are the roles that a role includes now, and does not any more.
	Included, Excluded []*Role
	// Escalation says that somebody was given a sensitive permission or an admin permission, that
	// the name of a sensitive permission does not stand for it any more, or that the history was cut.
	Escalation bool
	// undeleted says that a created permission or role is back in the roles and grants that had it. From level 24 on.
	undeleted bool
	// kept is what a deleted group had, as the history stores it. KeptChanges reads it.
	kept []byte
}

// Content is what a record says.
type Content struct {
	Name        string
	Description string        // of a permission or role
	Sensitive   bool          // of a permission
	Quotas      Quotas        // of an organisation
	History     HistoryLimits // of the cluster
	RateLimits  RateLimits    // of a key, an organisation or the cluster
	Review      Review
	Conditions  string // of a role, a line each
	Actor       string // of a key: who acts with it
	Parent      string // of a link
	Until       int64  // when a grant, a membership or a key expires; 0 if it does not
}

func (p *Permission) content() Content {
	return Content{Name: p.Name, Description: p.Description, Sensitive: p.Sensitive}
}

func (r *Role) content() Content {
	return Content{Name: r.Name, Description: r.Description, Conditions: strings.Join(r.conditionTexts(), "\n")}
}

func (o *organisationDraft) content() Content {
	return Content{Name: o.Name, Quotas: o.quotas, RateLimits: o.rateLimits}
}

// An Action says what happened to a record.
type Action string

// These are the actions.
const (
	Created     Action = "created"
	Updated     Action = "updated"
	Deleted     Action = "deleted"
	Invalidated Action = "invalidated" // an API key
	Granted     Action = "granted"
	Revoked     Action = "revoked"
	Swept       Action = "swept"    // the rest of the grants on, or of, something that was deleted
	Restored    Action = "restored" // a backup replaced all data
	Closed      Action = "closed"   // a resource
	Opened      Action = "opened"
	Stopped     Action = "stopped" // a principal
	Started     Action = "started"
	Linked      Action = "linked"
	Unlinked    Action = "unlinked"
)

// A RecordType says what kind of record changed.
type RecordType string

// These are the types of records.
const (
	TypeCluster      RecordType = "cluster"
	TypeOrganisation RecordType = "organisation"
	TypeProject      RecordType = "project"
	TypePermission   RecordType = "permission"
	TypeRole         RecordType = "role"
	TypeKey          RecordType = "key"
	TypeGrant        RecordType = "grant"
	TypeBackup       RecordType = "backup" // a backup that is being restored
	TypeGroup        RecordType = "group"
	// TypeMembership is granted and revoked. Its content has the name of the group, and Grant the member.
	TypeMembership RecordType = "membership"
	// TypeReview is signed once. Grant has the resource.
	TypeReview RecordType = "review"
	// TypeResource is closed and opened. Grant has the resource.
	TypeResource RecordType = "resource"
	// TypePrincipal is stopped and started. Grant has the principal.
	TypePrincipal RecordType = "principal"
	// TypeProvider has its settings as the description. Like the next three, it is in the built-in project, and counts in all.
	TypeProvider RecordType = "provider"
	// TypePushedUser is also stopped and started. Like the next one, it has its principal as its name and in Grant, and what the
	// provider calls it as the description.
	TypePushedUser  RecordType = "pushed user"
	TypePushedGroup RecordType = "pushed group"
	// TypePushedMembership is like TypeMembership.
	TypePushedMembership RecordType = "pushed membership"
	// TypeLink is linked and unlinked. Grant has the child, and the content the parent.
	TypeLink RecordType = "link"
	// TypeDisplayName is created, updated and deleted. Grant has the resource.
	TypeDisplayName RecordType = "display name"
)

// A recordType declares how the history and conflict detection treat one type of record.
type recordType struct {
	name       RecordType
	owner      recordOwner
	identifier recordIdentifier
}

// A recordOwner says where a record counts.
type recordOwner byte

const (
	ofOrganisation recordOwner = iota // or of one of its projects
	ofCluster
	ofProvider // it is in the built-in project, and counts in all
)

// A recordIdentifier says which fields of a change tell its record from others. All but ids are unique only within a project.
type recordIdentifier byte

const (
	byID        recordIdentifier = iota
	byName                       // which is that of a principal
	byPrincipal                  // and by Grant.URI, if it has one
	byMember                     // Grant.Principal, in the group that Name has
	byURI
)

// recordTypes has a row for each type. The history stores a type as its index, and apply depends on the rows, so only append to them.
var recordTypes = []recordType{
	{},
	{TypeCluster, ofCluster, byID},
	{TypeOrganisation, ofOrganisation, byID},
	{TypeProject, ofOrganisation, byID},
	{TypePermission, ofOrganisation, byID},
	{TypeRole, ofOrganisation, byID},
	{TypeKey, ofOrganisation, byID},
	{TypeGrant, ofOrganisation, byPrincipal},
	{TypeBackup, ofCluster, byID},
	{TypeGroup, ofOrganisation, byName},
	{TypeMembership, ofOrganisation, byMember},
	{TypeReview, ofOrganisation, byID},
	{TypeResource, ofOrganisation, byURI},
	{TypePrincipal, ofOrganisation, byPrincipal},
	{TypeProvider, ofProvider, byID},
	{TypePushedUser, ofProvider, byID},
	{TypePushedGroup, ofProvider, byID},
	{TypePushedMembership, ofProvider, byID},
	{TypeLink, ofOrganisation, byURI},
	{TypeDisplayName, ofOrganisation, byURI},
}

func (t RecordType) index() int {
	return slices.IndexFunc(recordTypes, func(row recordType) bool { return row.name == t })
}

func (t RecordType) row() recordType { return recordTypes[max(t.index(), 0)] }

// IsOfProvider reports whether such a record counts in all projects of its organisation.
func (t RecordType) IsOfProvider() bool { return t.row().owner == ofProvider }

// changed adds a change of the current command. It does not count if the command fails.
func (b *batch) changed(c Change) { b.changes = append(b.changes, c) }

// grantChanged reports permissions and roles, by number, that were granted or are to be revoked: one change for each expiry.
func (b *batch) grantChanged(action Action, o *organisationDraft, d *projectDraft, principal, pattern string, numbers []number) {
	for expiry, numbers := range d.groupByExpiry(principal, pattern, numbers) {
		what := Grant{principal, pattern, d.permissions.existing(numbers), d.roles.existing(numbers)}
		c := Change{Action: action, Type: TypeGrant, Scope: Scope{o.ID, d.ID}, Grant: what, Content: Content{Until: expiry}}
		if d.deletions != nil {
			b.hide(d, c, numbers)
		}
		if what.HoldsAnything() { // what was deleted is gone already
			c.Escalation = action == Granted && b.escalates(d, numbers)
			b.changed(c)
		}
	}
}

// permissionChanged reports a permission that is new, if old is nil, or that replaced the old one.
func (b *batch) permissionChanged(scope Scope, old, permission *Permission) {
	c := Change{Action: Created, Type: TypePermission, Scope: scope, ID: permission.ID, Content: permission.content()}
	if old != nil {
		c.Action, c.Before = Updated, old.content()
		// Somebody could give the old name to a permission that is not sensitive.
		c.Escalation = old.Sensitive && (!permission.Sensitive || permission.Name != old.Name)
	}
	if c.Content != c.Before {
		b.changed(c)
	} else {
		b.noOp(scope.Project, Record{Type: TypePermission, ID: c.ID})
	}
}

// roleChanged reports a role that is new, if old is nil, or that replaced the old one.
func (b *batch) roleChanged(scope Scope, d *projectDraft, old, role *Role) {
	c := Change{Action: Created, Type: TypeRole, Scope: scope, ID: role.ID, Content: role.content()}
	if old == nil {
		old = &Role{}
	} else {
		c.Action, c.Before, c.Escalation = Updated, old.content(), d.widens(old, role)
	}
	c.Added = d.permissions.existing(packed.Without(role.own, old.own))
	c.Removed = d.permissions.existing(packed.Without(old.own, role.own))
	c.Included = d.roles.existing(packed.Without(role.includes, old.includes))
	c.Excluded = d.roles.existing(packed.Without(old.includes, role.includes))
	if c.Content != c.Before || len(c.Added)+len(c.Removed)+len(c.Included)+len(c.Excluded) > 0 {
		b.changed(c)
	} else {
		b.noOp(d.ID, Record{Type: TypeRole, ID: c.ID})
	}
}

// markUndeleted notes that a created permission or role is back in the roles and grants that had it.
func markUndeleted(c *Change) { c.undeleted = true }

// isUndeleted reports whether a change has that mark.
func isUndeleted(c *Change) bool { return c.undeleted }
