// Package tenantview decides what a tenant may see of the history.
//
// The view is an allow-list. A record type, cause or field that this package does not name is left out, and server/internal/recordtest
// fails until somebody has decided about it. Filters run on the result, so they cannot match what the view hides.
package tenantview

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	"github.com/remit-io/remit/server/events"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/tokens"
)

// A View shows the entries of one project to each of its tenants.
type View struct {
	// Tenants is the canonical path of one tenant, or a pattern that matches the paths of many. It is not the root.
	Tenants string
	Filter  Filter
	Project *fsm.Project
	Secret  [32]byte // the cluster's, for the IDs of events
	Budget  *fsm.Budget
}

// changeSteps is what it costs to build the message of a change, and keptSteps to decode a grant or membership of a deleted group.
const changeSteps, keptSteps = 24, 12

// Query finds all entries that have an event. It does not depend on the filter, and so neither does the cost of a search.
func (v *View) Query(organisation fsm.ID) *fsm.HistoryQuery {
	return fsm.NewHistoryQuery(organisation).Subtree(v.Tenants)
}

// A draft is an event whose changes are being collected.
type draft struct {
	*historyv1.TenantEvent
	isOwn bool // a change shows that the caller acted in this tenant
}

// Events returns an event for each tenant that an entry changes, if the filter matches it. They are sorted by tenant.
func (v *View) Events(e *fsm.Entry) (all []*historyv1.TenantEvent) {
	var drafts []*draft
	byTenant := map[string]*draft{}
	add := func(tenant string, m *historyv1.Change) {
		d := byTenant[tenant]
		if d == nil {
			d = &draft{TenantEvent: &historyv1.TenantEvent{Tenant: tenant}}
			byTenant[tenant], drafts = d, append(drafts, d)
		}
		d.isOwn = d.isOwn || tenant != "" && !mayBeFromOutside(m)
		switch {
		case !v.Filter.matches(m):
		case v.Filter.MaxChanges > 0 && len(d.Changes) == v.Filter.MaxChanges:
			d.OmittedChanges++
		default:
			d.Changes = append(d.Changes, m)
		}
	}
	show := func(c *fsm.Change, cause *fsm.Cause) {
		for _, tenant := range v.tenantsOf(c) {
			if tenant == "" || !v.Budget.Spend(changeSteps) {
				continue
			}
			if m := allowed(events.ChangeMessage(c, cause), tenant); m != nil {
				add(tenant, m)
			}
		}
	}
	for i := range e.Changes {
		switch c := &e.Changes[i]; {
		case c.Type == fsm.TypeBackup && c.Action == fsm.Restored:
			add("", &historyv1.Change{Type: historyv1.RecordType_BACKUP, Action: historyv1.Action_RESTORED})
		case c.Project == v.Project.ID:
			// Deleting a group revokes what it had. Of a shared group, that is all that the tenant sees.
			for had := range c.KeptChanges() {
				if !v.Budget.Spend(keptSteps) {
					return nil
				}
				show(&had, e.CauseOf(i))
			}
			if c.WasGroup() {
				show(c, e.CauseOf(i))
			}
		}
	}
	for _, d := range drafts {
		if d.isOwn {
			d.OnBehalfOf = e.OnBehalfOf
		}
		// A restore can undo any event, so no filter hides it.
		if len(d.Changes) > 0 && (d.Tenant == "" || v.Filter.OnBehalfOf == "" || v.Filter.OnBehalfOf == d.OnBehalfOf) {
			d.Id, d.Time = v.idOf(e, d.Tenant), convert.Timestamp(e.Time)
			all = append(all, d.TenantEvent)
		}
	}
	slices.SortFunc(all, func(a, b *historyv1.TenantEvent) int { return strings.Compare(a.Tenant, b.Tenant) })
	return all
}

// tenantsOf returns the tenants that may see a change. Those that it does not have are empty.
func (v *View) tenantsOf(c *fsm.Change) (tenants [2]string) {
	switch c.Type {
	case fsm.TypeGrant, fsm.TypeResource, fsm.TypeResourceStop, fsm.TypeDisplayName:
		tenants[0] = v.tenantAt(c.Grant.URI)
	case fsm.TypeLink:
		if tenants[0] = v.tenantAt(c.Grant.URI); v.tenantAt(c.Parent) != tenants[0] {
			tenants[1] = v.tenantAt(c.Parent)
		}
	case fsm.TypeRole, fsm.TypeGroup, fsm.TypeMembership:
		// Before scopes were turned on, a standard role could be renamed to what now looks like a full name.
		if scope := v.Project.ScopeOf(c.Name); c.Before.Name == "" || v.Project.ScopeOf(c.Before.Name) == scope {
			tenants[0] = v.tenantAt(scope)
		}
	}
	return tenants
}

// tenantAt returns the tenant that a path or pattern is on or below, or "". A grant on /ws/*/docs is above all tenants.
func (v *View) tenantAt(path string) string {
	if path == "" || !index.Covers(v.Tenants, path) {
		return ""
	}
	tenant := path
	for end, segments := 1, strings.Count(v.Tenants, "/"); end < len(path); end++ {
		if path[end] != '/' {
			continue
		}
		if segments--; segments == 0 {
			tenant = path[:end]
			break
		}
	}
	if strings.Contains(tenant, index.Wildcard) {
		return ""
	}
	return tenant
}

// mayBeFromOutside reports whether a person of another tenant can have made a change without any access to this one.
func mayBeFromOutside(m *historyv1.Change) bool {
	switch c := m.Cause; c.GetType() {
	case historyv1.CauseType_PRINCIPAL_REMOVED, historyv1.CauseType_PRINCIPAL_RENAMED:
		return true
	case historyv1.CauseType_RESOURCE_MOVED, historyv1.CauseType_RESOURCE_REMOVED:
		return c.From == "" && c.To == ""
	default: // the owner of either end can remove a link
		return m.Action == historyv1.Action_UNLINKED && (m.ResourceUri == "" || m.Record.GetParentUri() == "")
	}
}

// idOf returns an ID that does not reveal the revision, which counts the writes of all tenants, and that differs between tenants.
func (v *View) idOf(e *fsm.Entry, tenant string) string {
	h := hmac.New(sha256.New, v.Secret[:])
	h.Write([]byte("tenant event"))
	h.Write(v.Project.ID[:])
	h.Write(e.Epoch[:])
	h.Write(binary.BigEndian.AppendUint64(nil, e.Revision))
	h.Write([]byte(tenant))
	return tokens.Encode(h.Sum(nil)[:16])
}
