package stored

import (
	"fmt"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/planner"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/conditions"
)

// An Entry is a stored record with its content.
type Entry struct {
	planner.Record
	planner.Value
	// ExactUntil is Until, except that it tells the year 9999 from planner.Never.
	ExactUntil planner.Expiry
	// DisplayName is set if the kind is one.
	DisplayName string
	// IsReserved says that it is a direct grant of a reserved permission.
	IsReserved bool
}

// Entries are the records of a response, in its order.
type Entries []Entry

// In returns the records in a message that a node has sent. It panics for a type of message that has none.
func In(message proto.Message) (all Entries) {
	switch m := message.(type) {
	case *changesv1.ExportResponse:
		all = make(Entries, 0, len(m.GetRows()))
		all.definitions(m.GetDefinitions())
		for _, row := range m.GetRows() {
			for r := range planner.RecordsOf(row) {
				all.add(r, row.Until).IsReserved = r.IsDirectGrant() && planner.Set(m.ReservedPermissions).Has(r.Name)
			}
		}
	case *permissionsv1.Permission:
		all.permission(m.GetName(), m.GetDescription(), m.GetSensitive())
		all.rules(m.GetName(), m.GetRequirements(), m.GetReserved())
	case *permissionsv1.Role:
		own := planner.SetOf(cli.Names(m.GetPermissions())).Minus(planner.SetOf(m.GetIncludedRoles().GetPermissions()))
		role := &permissionsv1.CreateRoleRequest{Name: m.GetName(), Description: m.GetDescription(), Permissions: own, IncludedRoles: m.GetIncludedRoles()}
		role.TenantGrantable = m.TenantGrantable
		all.role(role, m.GetConditions(), m.GetScope()).ID = m.GetId()
	case *accessv1.Group:
		all.group(m.GetName(), m.GetDescription(), m.GetScope())
	case *accessv1.ResourceStop:
		for r := range planner.Stops(cli.HolderOf(m), m.GetResourceUri(), m.GetPermissions()) {
			all.add(r, nil)
		}
	case *accessv1.ListStoppedPrincipalsResponse:
		for _, principal := range m.GetPrincipalIds() {
			all.add(planner.Record{Kind: planner.Stopped, Principal: principal}, nil)
		}
	case *accessv1.DescribePrincipalsResponse:
		all.principalNames(m.GetPrincipals())
	case *accessv1.DescribeResourcesResponse:
		for _, r := range m.GetResources() {
			if r.Closed {
				all.closed(r.ResourceUri)
			}
			for _, parent := range r.ParentUris {
				all.add(planner.Record{Kind: planner.Link, Resource: r.ResourceUri, Name: parent}, nil)
			}
			all.links(r.LimitedLinks)
			all.name(planner.Record{Kind: planner.DisplayName, Resource: r.ResourceUri}, r.DisplayName)
		}
	case *accessv1.ListLinksResponse:
		all.links(m.GetLinks())
		all.links(m.GetLimitedLinks())
	default:
		panic(fmt.Sprintf("stored: no records are defined for %T", message))
	}
	return all
}

// Members is In for a page of a group's members.
func Members(group string, page *accessv1.ListGroupMembersResponse) (all Entries) {
	for _, m := range page.GetMembers() {
		all.add(planner.Record{Kind: planner.Membership, Principal: m.GetPrincipalId(), Name: group}, m.GetUntil())
	}
	return all
}

// Assignments is In for a page of a principal's grants.
func Assignments(principal string, page *permissionsv1.GetAllAssignmentsForPrincipalResponse) (all Entries) {
	for _, a := range page.GetAssignments() {
		grant := planner.Record{Kind: planner.Grant, Principal: principal, Resource: a.GetResourceUri()}
		for _, p := range a.GetPermissions() {
			grant.Name = p.GetName()
			all.add(grant, p.GetUntil()).IsReserved = p.GetReserved()
		}
		for _, r := range a.GetRoles() {
			grant.IsRole, grant.Name = true, r.GetName()
			all.add(grant, r.GetUntil())
		}
	}
	return all
}

func (all *Entries) definitions(d *changesv1.Definitions) {
	for _, p := range d.GetPermissions() {
		all.permission(p.Name, p.Description, p.GetSensitive())
	}
	for _, r := range d.GetPermissionRules() {
		all.rules(r.Permission, r.AddRequirements, r.GetReserved())
	}
	for _, r := range d.GetRoles() {
		all.role(r, nil, "")
	}
	for _, r := range d.GetConditionalRoles() {
		all.role(r.Role, conditions.Unformat(r.Conditions), "")
	}
	for _, r := range d.GetScopedRoles() {
		all.role(r.Role, conditions.Unformat(r.Conditions), r.Scope)
	}
	for _, g := range d.GetGroups() {
		all.group(g.Name, g.Description, "")
	}
	for _, g := range d.GetScopedGroups() {
		all.group(g.Group.GetName(), g.Group.GetDescription(), g.Scope)
	}
	for _, uri := range d.GetClosedResources() {
		all.closed(uri)
	}
	all.links(d.GetLinks())
	all.links(d.GetLimitedLinks())
	for _, r := range d.GetDisplayNames() {
		all.name(planner.Record{Kind: planner.DisplayName, Resource: r.ResourceUri}, r.DisplayName)
	}
	all.principalNames(d.GetPrincipalNames())
}

func (all *Entries) add(r planner.Record, until *timestamppb.Timestamp) *Entry {
	e := Entry{Record: r, Value: planner.Value{Until: planner.ExpiryOf(until)}, ExactUntil: planner.Never}
	if until != nil {
		e.ExactUntil = planner.Expiry(until.AsTime().UnixMilli())
	}
	*all = append(*all, e)
	return &(*all)[len(*all)-1]
}

func (all *Entries) permission(name, description string, isSensitive bool) {
	all.add(planner.Record{Kind: planner.Permission, Name: name}, nil).Definition = &planner.Definition{Description: description, Sensitive: isSensitive}
}

func (all *Entries) rules(permission string, requirements []*permissionsv1.Requirement, isReserved bool) {
	for _, r := range requirements {
		all.add(planner.Requires(permission, conditions.Requoted(r.GetPermission()), r.GetOn()), nil)
	}
	if isReserved {
		all.add(planner.Record{Kind: planner.Reserved, Name: permission}, nil)
	}
}

func (all *Entries) role(r *permissionsv1.CreateRoleRequest, stored []string, scope string) *planner.Definition {
	d := &planner.Definition{
		Permissions: planner.SetOf(r.GetPermissions()), Includes: planner.SetOf(r.GetIncludedRoles().GetRoles()),
		Conditions: planner.SetOf(stored), WrittenConditions: stored, Description: r.GetDescription(), IsUnscoped: scope == "",
		TenantGrantable: r.GetTenantGrantable(),
	}
	all.add(planner.Record{Kind: planner.Role, Name: r.GetName()}, nil).Definition = d
	return d
}

func (all *Entries) group(name, description, scope string) {
	all.add(planner.Record{Kind: planner.Group, Name: name}, nil).Definition = &planner.Definition{Description: description, IsUnscoped: scope == ""}
}

func (all *Entries) closed(uri string) {
	all.add(planner.Record{Kind: planner.Closed, Resource: uri}, nil)
}

func (all *Entries) links(links []*permissionsv1.Link) {
	for _, link := range links {
		r, _ := planner.LinkOf(link)
		all.add(r, link.GetUntil())
	}
}

func (all *Entries) name(r planner.Record, text string) {
	if text != "" {
		all.add(r, nil).DisplayName = text
	}
}

func (all *Entries) principalNames(named []*accessv1.NamedPrincipal) {
	for _, p := range named {
		all.name(planner.NameOf(p.PrincipalId), p.DisplayName)
	}
}
