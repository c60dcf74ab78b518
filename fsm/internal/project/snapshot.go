package project

import (
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/codec"
	"github.com/remit-io/remit/index"
)

// An OrganisationRecord is followed by the organisation's providers and projects.
type OrganisationRecord struct {
	ID              ID       `msgpack:"id"`
	Name            string   `msgpack:"name"`
	Created         int64    `msgpack:"created"`
	Updated         int64    `msgpack:"updated"`
	DeletedProjects []string `msgpack:"ending"`
	Quotas          *Quotas  `msgpack:"quotas,omitempty"` // from level 3 on, if some were set

	RateLimits *RateLimits `msgpack:"rate_limits,omitempty"`
}

// A ProjectRecord is followed by the project's permissions and roles. Those of the built-in project are not written, since every version
// has them.
type ProjectRecord struct {
	ID         ID               `msgpack:"id"`
	Name       string           `msgpack:"name"`
	Created    int64            `msgpack:"created"`
	NextNumber number           `msgpack:"numbers"`
	Sweep      sweep            `msgpack:"sweep"`
	Deletions  *DeletionsRecord `msgpack:"deletions,omitempty"` // from level 5 to 17
	// DeletedGroups still have members or grants. From level 7 to 17.
	DeletedGroups []string `msgpack:"deleted_groups,omitempty"`
	Scopes        bool     `msgpack:"scopes,omitempty"` // from level 18 on
	Split         *Split   `msgpack:"split,omitempty"`  // from LevelOfSplits on
}

// A PermissionRecord is a permission in a snapshot.
type PermissionRecord struct {
	ID          ID     `msgpack:"id"`
	Name        string `msgpack:"name"`
	Description string `msgpack:"description"`
	Number      number `msgpack:"number"`
	Sensitive   bool   `msgpack:"sensitive,omitempty"` // from level 5 on
	Reserved    bool   `msgpack:"reserved,omitempty"`  // from level 25 on
}

// A RoleRecord is a role in a snapshot.
type RoleRecord struct {
	ID          ID       `msgpack:"id"`
	Name        string   `msgpack:"name"`
	Description string   `msgpack:"description"`
	Number      number   `msgpack:"number"`
	Permissions []number `msgpack:"permissions"`          // without those of included roles
	Includes    []number `msgpack:"includes,omitempty"`   // roles; from level 7 on
	Conditions  []string `msgpack:"conditions,omitempty"` // from level 15 on

	TenantGrantable bool `msgpack:"tenant_grantable,omitempty"` // from level 34 on
}

// A GrantRecord is a grant in a snapshot.
type GrantRecord struct {
	Principal string `msgpack:"principal"`
	URI       string `msgpack:"uri"`
	Rights    []byte `msgpack:"rights"`
	// Ends has the expiries of its permissions and roles. From level 11 on.
	Ends []ExpiryRecord `msgpack:"ends,omitempty"`
}

// ExpiryRecord says when a permission or role of a grant expires.
type ExpiryRecord struct {
	Number number `msgpack:"number"`
	Until  int64  `msgpack:"until"`
}

// A GroupRecord is a group in a snapshot.
type GroupRecord struct {
	Name        string `msgpack:"name"`
	Description string `msgpack:"description"`
}

// A MembershipRecord is a stored or provisioned membership in a snapshot.
type MembershipRecord struct {
	Member string `msgpack:"member"`
	Group  string `msgpack:"group"`
	Until  int64  `msgpack:"until,omitempty"` // from level 11 on
}

// A ClosedRecord is a closed resource in a snapshot.
type ClosedRecord struct {
	URI string `msgpack:"uri"`
}

// LinksRecord has all parents of a resource, in order.
type LinksRecord struct {
	URI     string   `msgpack:"uri"`
	Parents []string `msgpack:"parents"` // of the permanent links without limits
	// Limited has the other links, in order. From level 34 on.
	Limited []LimitedLinkRecord `msgpack:"limited,omitempty"`
}

// A DisplayNameRecord is the display name of a resource in a snapshot.
type DisplayNameRecord struct {
	URI  string `msgpack:"uri"`
	Name string `msgpack:"name"`
}

// A StoppedRecord is a stopped principal in a snapshot.
type StoppedRecord struct {
	Principal string `msgpack:"principal"`
}

// WriteOrganisation writes an organisation, its providers and its projects.
func WriteOrganisation(w *codec.RecordWriter, o *Organisation, level uint32) {
	r := OrganisationRecord{o.ID, o.Name, o.Created, o.Updated, o.deletedProjects, nil, RateLimitsRecord(o.rateLimits)}
	if o.quotas != (Quotas{}) {
		r.Quotas = &o.quotas
	}
	w.Record(codec.RecordOrganisation, &r)
	for _, p := range o.providers {
		writeProvider(w, p)
	}
	for p := range o.Projects("") {
		writeProject(w, p, level)
	}
}

func writeProject(w *codec.RecordWriter, p *Project, level uint32) {
	r := ProjectRecord{p.ID, p.Name, p.Created, p.nextNumber, p.sweep, nil, nil, p.UsesScopes(), p.split()}
	if level < base.LevelOfScopes {
		r.Deletions, r.DeletedGroups = p.deletions.record(), slices.Collect(p.deletedGroups())
	}
	if p.IsBuiltIn() {
		r.NextNumber = storedBuiltIns
	}
	w.Record(codec.RecordProject, &r)
	if level >= base.LevelOfScopes {
		writeDeletions(w, p)
	}
	if !p.IsBuiltIn() {
		writeCatalogue(w, p)
	}
	for cursor := range p.cursors.From("") {
		w.Record(codec.RecordCursor, &cursor)
	}
	writeMappings(w, p)
	writeDeployments(w, p)
	for principal := range p.Stopped("") {
		w.Record(codec.RecordStopped, &StoppedRecord{principal})
	}
	for principal := range p.grants.Principals("") {
		for uri, value := range p.grants.Held(principal, "") {
			var expiries []ExpiryRecord
			for n, until := range p.expiries.OfGrant(principal, uri) {
				expiries = append(expiries, ExpiryRecord{n, until})
			}
			w.Buffer.Reset()
			w.Encoded(codec.RecordGrant, appendGrantRecord(w.Buffer.AvailableBuffer(), principal, uri, value, expiries))
			if w.Err != nil {
				return
			}
		}
	}
	for m := range p.memberships().Grants(index.Grant{}) {
		r := MembershipRecord{m.Principal, m.Pattern, p.MembershipEnd(m.Principal, m.Pattern)}
		w.Buffer.Reset()
		w.Encoded(codec.RecordMembership, appendMembershipRecord(w.Buffer.AvailableBuffer(), r))
	}
}

func writeCatalogue(w *codec.RecordWriter, p *Project) {
	for x := range p.Permissions("") {
		w.Record(codec.RecordPermission, &PermissionRecord{x.ID, x.Name, x.Description, x.number, x.Sensitive, x.Reserved})
	}
	writeRules(w, p)
	for r := range p.Roles("") {
		w.Record(codec.RecordRole, &RoleRecord{r.ID, r.Name, r.Description, r.number, r.own, r.includes, ConditionTexts(r), r.TenantGrantable})
	}
	for g := range p.Groups("") {
		w.Buffer.Reset()
		w.Encoded(codec.RecordGroup, appendGroupRecord(w.Buffer.AvailableBuffer(), GroupRecord{g.Name, g.Description}))
	}
	for uri := range p.ClosedBelow("/", "") {
		w.Record(codec.RecordClosed, &ClosedRecord{uri})
	}
	writeLinks(w, p)
	for r := range p.NamedResources("/", "") {
		w.Record(codec.RecordDisplayName, &DisplayNameRecord{r.URI, r.Name})
	}
	for named := range p.NamedPrincipals("") {
		w.Record(codec.RecordPrincipalName, &named)
	}
	if p.types != nil {
		w.Record(codec.RecordResourceTypes, &ResourceTypesRecord{p.types.text, p.types.enforced})
	}
}
