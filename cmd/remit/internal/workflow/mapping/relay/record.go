package relay

import (
	"fmt"
	"strings"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/remit-io/remit/cmd/remit/internal/client/api"
	"github.com/remit-io/remit/cmd/remit/internal/planner"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/syncing"
	"github.com/remit-io/remit/fsm"
)

// A record is stored as its kind and fields, separated by tabs. Only the last can have one, and only until remit rejects it.
type record struct{ planner.Record }

const roleGrant = "role_grant"

func (r record) text() string {
	if r == (record{}) {
		return ""
	}
	kind, principal := r.Kind.String(), r.Principal
	if r.IsRole {
		kind = roleGrant
	}
	if principal == fsm.Everyone {
		principal = ""
	}
	return kind + "\t" + principal + "\t" + r.Resource + "\t" + r.Name
}

// ScanText implements pgtype.TextScanner. NULL is the zero record.
func (r *record) ScanText(value pgtype.Text) error {
	if *r = (record{}); !value.Valid {
		return nil
	}
	text := value.String
	fields := strings.SplitN(text, "\t", 4)
	for kind := range planner.Kinds {
		if isRole := fields[0] == roleGrant; len(fields) == 4 && (fields[0] == kind.String() || isRole && kind == planner.Grant) {
			r.Record = planner.Record{Kind: kind, IsRole: isRole, Principal: fields[1], Resource: fields[2], Name: fields[3]}
			if r.Principal == "" && (kind == planner.Grant || kind == planner.StoppedOn) {
				r.Principal = fsm.Everyone
			}
			return nil
		}
	}
	return fmt.Errorf("invalid record %q in the mapping's tables", text)
}

func (r record) id() uuid.UUID { return hash(r.text()) }

func (r record) String() string {
	return r.Kind.Noun() + " " + syncing.Describe(&planner.Difference{Record: r.Record})
}

func (r record) isDefinition() bool { return r.Kind == planner.Role || r.Kind == planner.Group }

func probeID(source, lookup, key string) uuid.UUID { return hash(source, lookup, key) }

// needs returns the IDs of the groups and scoped roles whose deletion takes the record, or a part of it, out of remit.
func (r record) needs(v mapping.Value) (all uuid.UUIDs) {
	add := func(kind planner.Kind, names ...string) {
		for _, name := range names {
			if kind == planner.Group && fsm.IsGroup(name) || kind == planner.Role && api.ScopeInName(name) != "" {
				all = append(all, record{planner.Record{Kind: kind, Name: name}}.id())
			}
		}
	}
	switch add(planner.Group, r.Principal); {
	case r.IsRole:
		add(planner.Role, r.Name)
	case r.Kind == planner.Membership:
		add(planner.Group, r.Name)
	case r.Kind == planner.Role:
		add(planner.Role, v.Role().Includes...)
	}
	return all
}

// labels is the tenant under which display names are queued. It sorts last, and is never held.
const labels = "~"

// tenantsOf returns the tenant of a record and, for a link into another one, that one.
func (t *term) tenantsOf(r record) (tenant, parent string) {
	if r.Kind.IsName() {
		return labels, ""
	}
	if tenant = t.mapping.TenantOf(r.Record); r.Kind == planner.Link {
		if parent = t.mapping.TenantAt(r.Name); parent == tenant {
			parent = ""
		}
	}
	return tenant, parent
}

// roleHalves returns the planner's differences between two values of a role, those that take access away first.
func (r record) roleHalves(from, to mapping.Value) []*planner.Difference {
	c := planner.Comparison{Stored: planner.NewState(), Desired: planner.NewState(), Boundary: func(planner.Record) bool { return true }}
	from.PutInto(c.Stored, r.Record)
	to.PutInto(c.Desired, r.Record)
	return c.SplitRoles(c.Differences())
}

// direction says whether going from one value to another takes access away, and whether it does anything else.
func (r record) direction(from, to mapping.Value) (narrow, widen bool) {
	switch {
	case from == to:
	case r.Kind.IsName():
		widen = true
	case r.Kind == planner.Role:
		for _, d := range r.roleHalves(from, to) {
			narrow, widen = narrow || d.Restricts(), widen || !d.Restricts()
		}
	default:
		narrow = to.Until < from.Until != r.Kind.IsRestriction()
		widen = !narrow
	}
	return narrow, widen
}
