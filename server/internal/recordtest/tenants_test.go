package recordtest

import (
	"fmt"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// tenantSees says of each record type whether a tenant sees the changes of such records on and below its path.
var tenantSees = map[fsm.RecordType]bool{
	fsm.TypeGrant: true, fsm.TypeResource: true, fsm.TypeResourceStop: true, fsm.TypeLink: true, fsm.TypeDisplayName: true,
	fsm.TypeRole: true, fsm.TypeGroup: true, fsm.TypeMembership: true,

	fsm.TypeReview:  false, // the operator signs it, and its counts include access from above
	fsm.TypeBackup:  false, // except for a restore
	fsm.TypeCluster: false, fsm.TypeOrganisation: false, fsm.TypeProject: false, fsm.TypeKey: false, fsm.TypePermission: false,
	fsm.TypePrincipal: false, fsm.TypePrincipalName: false, fsm.TypeResourceTypes: false, fsm.TypeNode: false,
	fsm.TypeProvider: false, fsm.TypePushedUser: false, fsm.TypePushedGroup: false, fsm.TypePushedMembership: false,
}

// tenantFields has, for each message that a tenant can get, the fields that it may see and those that it may not.
var tenantFields = map[protoreflect.Name]struct{ shown, withheld []protoreflect.Name }{
	"TenantEvent": {shown: []protoreflect.Name{"id", "tenant", "time", "on_behalf_of", "changes", "omitted_changes"}},
	"Change": {
		[]protoreflect.Name{
			"action", "type", "id", "record", "before", "principal_id", "everyone", "resource_uri", "permissions", "roles",
			"removed_permissions", "removed_roles", "escalation", "cause",
		},
		[]protoreflect.Name{"project_name", "comes_back"},
	},
	"Record": {
		[]protoreflect.Name{"name", "description", "until", "conditions", "parent_uri", "holders_of", "up_to"},
		[]protoreflect.Name{
			"sensitive", "quotas", "history_limits", "rate_limits", "review", "actor_id", "requirements", "reserved", "resource_types",
			"enforced", "backup", "like", "occurred_at", "tenant_grantable",
		},
	},
	"NamedRecord": {[]protoreflect.Name{"id", "name"}, []protoreflect.Name{"until", "conditions"}},
	"Cause":       {shown: []protoreflect.Name{"type", "from", "to"}},
	"Timestamp":   {shown: []protoreflect.Name{"seconds", "nanos"}},
}

// TestTenantFields requires a decision about each field that could reach a tenant.
func TestTenantFields(t *testing.T) {
	var visit func(protoreflect.MessageDescriptor)
	visit = func(m protoreflect.MessageDescriptor) {
		decided := tenantFields[m.Name()]
		for i := range m.Fields().Len() {
			switch f := m.Fields().Get(i); {
			case slices.Contains(decided.withheld, f.Name()):
			case !slices.Contains(decided.shown, f.Name()):
				t.Errorf("may a tenant see %s? Add it to tenantFields and, if so, copy it in server/internal/tenantview", f.FullName())
			case f.Message() != nil:
				visit(f.Message())
			}
		}
	}
	visit(new(historyv1.TenantEvent).ProtoReflect().Descriptor())
}

// withoutWithheld returns a copy of a change without the fields that a tenant may not see.
func withoutWithheld(c *historyv1.Change) *historyv1.Change {
	c = proto.CloneOf(c)
	_ = protorange.Range(c.ProtoReflect(), func(v protopath.Values) error {
		if m, ok := v.Index(-1).Value.Interface().(protoreflect.Message); ok {
			for _, name := range tenantFields[m.Descriptor().Name()].withheld {
				m.Clear(m.Descriptor().Fields().ByName(name))
			}
		}
		return nil
	})
	return c
}

// tenants: the tenant /docs sees its changes with all the fields that it may see, and another tenant sees nothing but a restore.
func (r *run) tenants() error {
	if r.own < 0 || r.before.Revision == 0 || projectIn(r.after, "production") == nil || !r.after.HasHistory() {
		return nil
	}
	c, m := &r.changes[r.own], r.message()
	sees, decided := tenantSees[c.Type]
	if !decided {
		return fmt.Errorf("may a tenant see a change of a %s? Add it to tenantSees and, if so, to View.tenantsOf", c.Type)
	}
	list := func(tenant string) []*historyv1.TenantEvent {
		resp, err := historyv1.NewHistoryServiceClient(r.conn()).ListTenantEvents(r.as(rootKey),
			&historyv1.ListTenantEventsRequest{ProjectName: "production", Tenant: tenant})
		r.check(err)
		return slices.DeleteFunc(resp.Events, func(e *historyv1.TenantEvent) bool {
			return c.Action != fsm.Restored && e.Changes[0].Action == historyv1.Action_RESTORED // in the scenario's setup
		})
	}
	if other := list("/doc"); c.Action == fsm.Restored {
		if len(other) != 1 || !proto.Equal(other[0].Changes[0], &historyv1.Change{Type: m.Type, Action: m.Action}) {
			return fmt.Errorf("a tenant gets %v instead of the bare restore", other)
		}
		return nil
	} else if len(other) > 0 {
		r.t.Errorf("another tenant sees %v", other)
	}
	var got []*historyv1.Change
	for _, e := range list("/docs") {
		got = append(got, e.Changes...)
	}
	if m == nil {
		return nil
	}
	want, scope := withoutWithheld(m), projectIn(r.after, "production").ScopeOf(c.Name)
	if !sees || c.Project != production.Project || !isInDocs(c.Grant.URI) && !isInDocs(scope) {
		if slices.ContainsFunc(got, func(c *historyv1.Change) bool {
			return c.Type == m.Type && c.Action == m.Action && c.ResourceUri == m.ResourceUri
		}) {
			r.t.Errorf("the tenant sees %v", m)
		}
		return nil
	}
	var paths []*string
	if want.Record != nil {
		paths = append(paths, want.Record.ParentUri)
	}
	if want.Before != nil {
		paths = append(paths, want.Before.ParentUri)
	}
	if cause := want.Cause; cause.GetType() == historyv1.CauseType_RESOURCE_MOVED || cause.GetType() == historyv1.CauseType_RESOURCE_REMOVED {
		paths = append(paths, &cause.From, &cause.To)
	}
	for _, path := range paths {
		if path != nil && !isInDocs(*path) {
			*path = ""
		}
	}
	if !slices.ContainsFunc(got, func(c *historyv1.Change) bool { return proto.Equal(c, want) }) {
		return fmt.Errorf("the tenant does not get %v, but %v", want, got)
	}
	return nil
}

func isInDocs(path string) bool { return index.Covers("/docs", path) }
