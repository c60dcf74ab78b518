package tenantview

import (
	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// allowed copies the fields of a change that a tenant may see. It returns nil if nothing is left of it.
func allowed(m *historyv1.Change, tenant string) *historyv1.Change {
	c := &historyv1.Change{
		Action: m.Action, Type: m.Type, Id: m.Id, Record: allowedRecord(m.Record, tenant), Before: allowedRecord(m.Before, tenant),
		PrincipalId: m.PrincipalId, Everyone: m.Everyone, ResourceUri: inside(m.ResourceUri, tenant),
		Permissions: allowedNames(m.Permissions), RemovedPermissions: allowedNames(m.RemovedPermissions),
		Roles: allowedNames(m.Roles), RemovedRoles: allowedNames(m.RemovedRoles),
		Escalation: m.Escalation, Cause: allowedCause(m.Cause, tenant),
	}
	if c.Record != nil {
		isChildInside := c.ResourceUri != ""
		c.Record.HoldersOf = allowedLimit(m.Record.HoldersOf, isChildInside)
		c.Record.UpTo = allowedLimit(m.Record.UpTo, isChildInside)
	}
	if fsm.IsKeyPrincipal(c.PrincipalId) {
		c.PrincipalId = "key:"
	}
	if c.Type == historyv1.RecordType_GRANT && len(c.Permissions)+len(c.Roles) == 0 {
		return nil
	}
	return c
}

func allowedRecord(r *historyv1.Record, tenant string) *historyv1.Record {
	if r == nil {
		return nil
	}
	c := &historyv1.Record{Name: r.Name, Description: r.Description, Until: r.Until, Conditions: r.Conditions}
	if r.ParentUri != nil {
		c.ParentUri = new(inside(*r.ParentUri, tenant))
	}
	return c
}

// allowedLimit leaves a limit of a link empty if the child is another tenant's, whose own role it can name.
func allowedLimit(r *historyv1.NamedRecord, isChildInside bool) *historyv1.NamedRecord {
	switch {
	case r == nil:
		return nil
	case !isChildInside:
		return &historyv1.NamedRecord{}
	}
	return &historyv1.NamedRecord{Id: r.Id, Name: r.Name}
}

// allowedNames leaves out deleted roles and permissions, which have no name, and which a deleted group keeps only for an undo.
func allowedNames(all []*historyv1.NamedRecord) (named []*historyv1.NamedRecord) {
	for _, r := range all {
		if r.Name != "" {
			named = append(named, &historyv1.NamedRecord{Id: r.Id, Name: r.Name})
		}
	}
	return named
}

func allowedCause(c *historyv1.Cause, tenant string) *historyv1.Cause {
	switch c.GetType() {
	case historyv1.CauseType_RESOURCE_MOVED, historyv1.CauseType_RESOURCE_REMOVED:
		return &historyv1.Cause{Type: c.Type, From: inside(c.From, tenant), To: inside(c.To, tenant)}
	case historyv1.CauseType_PRINCIPAL_REMOVED_FROM_RESOURCE:
		return &historyv1.Cause{Type: c.Type, From: c.From, To: inside(c.To, tenant)}
	case historyv1.CauseType_PRINCIPAL_REMOVED, historyv1.CauseType_PRINCIPAL_RENAMED: // of a principal that has access in the tenant
		return &historyv1.Cause{Type: c.Type, From: c.From, To: c.To}
	}
	return nil
}

// inside returns a path if it is on or below the tenant, and otherwise "".
func inside(path, tenant string) string {
	if index.Covers(tenant, path) {
		return path
	}
	return ""
}
