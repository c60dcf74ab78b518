package project

import (
	"cmp"
	"math"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/index"
)

// Usage is what an organisation uses, or the difference that a command makes.
type Usage struct {
	Grants   int64 // in the built-in project too
	Bytes    int64 // about how much memory it takes on each node
	Keys     int64 // valid ones
	Projects int64 // with the built-in one
}

// Quotas limit the usage of an organisation. 0 stands for the default.
type Quotas struct {
	Grants   int64 `msgpack:"grants,omitempty"`
	Bytes    int64 `msgpack:"bytes,omitempty"`
	Keys     int64 `msgpack:"keys,omitempty"`
	Projects int64 `msgpack:"projects,omitempty"`
}

// defaultQuotas are part of level 3, so they never change.
var defaultQuotas = Quotas{Grants: 10_000_000, Bytes: 4 << 30, Keys: 100_000, Projects: 10_000}

// ValidateQuotas fails if a quota is negative.
func ValidateQuotas(q Quotas) *Error {
	if lowest := min(q.Grants, q.Bytes, q.Keys, q.Projects); lowest < 0 {
		return base.QuotaNegative.With(lowest)
	}
	return nil
}

// Usage returns what the organisation uses.
func (o *Organisation) Usage() Usage { return o.usage }

// OwnQuotas returns the quotas that were set. 0 stands for the default.
func (o *Organisation) OwnQuotas() Quotas { return o.quotas }

// Quotas returns the quotas that apply.
func (o *Organisation) Quotas() Quotas {
	return Quotas{
		Grants:   cmp.Or(o.quotas.Grants, defaultQuotas.Grants),
		Bytes:    cmp.Or(o.quotas.Bytes, defaultQuotas.Bytes),
		Keys:     cmp.Or(o.quotas.Keys, defaultQuotas.Keys),
		Projects: cmp.Or(o.quotas.Projects, defaultQuotas.Projects),
	}
}

// Bytes returns about how much memory the project takes.
func (p *Project) Bytes() int64 { return p.usage(EstimateAt(base.MaxLevel)).Bytes }

// AddUsage returns u plus v.
func AddUsage(u Usage, v Usage) Usage {
	return Usage{u.Grants + v.Grants, u.Bytes + v.Bytes, u.Keys + v.Keys, u.Projects + v.Projects}
}

// SubtractUsage returns u minus v.
func SubtractUsage(u Usage, v Usage) Usage {
	return Usage{u.Grants - v.Grants, u.Bytes - v.Bytes, u.Keys - v.Keys, u.Projects - v.Projects}
}

// Usage returns the usage with the changes of this batch.
func (o *OrganisationDraft) Usage() Usage {
	u := o.usage
	for _, d := range o.ProjectDrafts {
		u = SubtractUsage(AddUsage(u, d.usage()), d.before)
	}
	return u
}

// These sizes are the memory of one record, including its map entries. They are upper bounds: TestBytes_Long compares them with the heap.
// They are part of level 3, so they never change.
const (
	organisationBytes = 500 // with a name of any length
	projectBytes      = 1100
	keyBytes          = 500
	permissionBytes   = 350
	roleBytes         = 350
	groupBytes        = 350 // part of level 7
	conditionBytes    = 100 // part of level 15, like the next one
	operandBytes      = 30
	rangeBytes        = 30 // part of level 25
)

// emptyOrganisation is the usage of an organisation without projects.
var emptyOrganisation = Usage{Bytes: organisationBytes}

// usage returns what a project adds to the usage of its organisation. A membership counts as a grant.
func (p *Project) usage(e index.Estimate) Usage {
	return p.usageWith(e, p.grants.Len(), p.grants.BytesBy(e))
}

// usageWith is usage with this number of grants, which take so many bytes.
func (p *Project) usageWith(e index.Estimate, grants int, bytes int64) Usage {
	bytes += projectBytes + p.keys.bytes
	if !p.IsBuiltIn() { // which all organisations share
		bytes += p.permissions.bytes + p.roles.bytes + p.deletions.bytes() + inclusionBytes(p.composed.Len(), p.inclusions.Len())
	}
	if p.groups != nil {
		grants += p.groups.memberships.Len()
		bytes += p.groups.bytes + p.groups.memberships.BytesBy(e)
	}
	bytes += p.requirements.size() + p.resourceStops.bytes(e) + p.types.bytes() + p.names().BytesBy(e)
	return Usage{int64(grants), bytes + p.expiries.size() + p.resourceBytes + p.links.Bytes(e) + p.stopped.bytes, p.keys.valid, 1}
}

func (d *Draft) usage() Usage {
	return d.usageWith(d.Estimate, d.Builder.Len(), d.Builder.BytesBy(d.Estimate))
}

// bytes returns the memory that a key takes. The key may be nil.
func (k *Key) bytes() int64 {
	if k == nil {
		return 0
	}
	return keyBytes + 2*TextBytes(k.Name) + TextBytes(k.Actor)
}

func (p *Permission) bytes() int64 {
	return permissionBytes + TextBytes(p.Name) + TextBytes(p.Description)
}

func (r *Role) bytes() int64 {
	bytes := roleBytes + TextBytes(r.Name) + TextBytes(r.Description) + 5*int64(len(r.own)+len(r.includes))
	bytes += bytesOfConditions(r.conditions)
	return bytes
}

// inclusionBytes returns what a project takes for so many roles that include others, with so many includes in total. Up to
// MaxComposedRoles, each has a flattened list. That counts as a full role, because how much of it is deleted depends on the node. Beyond
// that limit, which holds below LevelOfScopes, there are only the indexes.
func inclusionBytes(composed, includes int) int64 {
	const flattened, indexed = 5 * base.MaxRolePermissions, 30
	if composed <= base.MaxComposedRoles {
		return flattened * int64(composed)
	}
	return max(flattened*base.MaxComposedRoles, indexed*int64(composed+includes))
}

// RoleGrowth returns how many bytes Draft.StoreRole would add.
func (p View) RoleGrowth(r *Role) int64 {
	composed, includes := p.composed.Len(), p.inclusions.Len()
	before := inclusionBytes(composed, includes)
	if old, ok := p.roles.ByID(r.ID); ok {
		composed, includes = composed-min(len(old.includes), 1), includes-len(old.includes)
	}
	return p.roles.Growth(r) + inclusionBytes(composed+min(len(r.includes), 1), includes+len(r.includes)) - before
}

// KeyBytes returns the extra memory for the key of a role or group. Only a scoped name has a key that differs from the name.
func (o nameOrder) KeyBytes(full string) int64 {
	if o == ByScope {
		if _, scope := index.SplitScopedName(full); scope != "" {
			return 32 + TextBytes(full)
		}
	}
	return 0
}

// sizeOf returns what a record takes in the catalogue.
func (c *catalogue[T]) sizeOf(t T) int64 {
	_, name, _ := t.identity()
	return t.bytes() + c.order.KeyBytes(name)
}

// TextBytes returns the memory of a string, with an allowance for the allocator's rounding.
func TextBytes(s string) int64 { return int64(len(s) + len(s)/8) }

// EstimateAt returns the formula for Usage.Bytes at a level. Each is frozen, and none is above the one before it for any content, so an
// upgrade never takes an organisation over its quota.
func EstimateAt(level uint32) index.Estimate {
	if level < base.LevelOfScopes {
		return index.Uncompressed
	}
	return index.Compressed
}

// Unmetered is a quota that nobody can reach.
const Unmetered = math.MaxInt64

// HoldDefaults returns the quotas that an operator sets, with an explicit value for each default that the organisation exceeds. Otherwise
// its next write would lift those defaults.
func (o *Organisation) HoldDefaults(quotas Quotas) Quotas {
	return ReplaceDefaults(o, quotas, 1, defaultQuotas)
}

// ReplaceDefaults sets each unset quota to its value in by, if the organisation uses more than 1/parts of the default.
func ReplaceDefaults(o *Organisation, quotas Quotas, parts int64, by Quotas) Quotas {
	replace := func(quota *int64, used, byDefault, by int64) {
		if *quota == 0 && used > byDefault/parts {
			*quota = by
		}
	}
	replace(&quotas.Grants, o.usage.Grants, defaultQuotas.Grants, by.Grants)
	replace(&quotas.Bytes, o.usage.Bytes, defaultQuotas.Bytes, by.Bytes)
	replace(&quotas.Keys, o.usage.Keys, defaultQuotas.Keys, by.Keys)
	replace(&quotas.Projects, o.usage.Projects, defaultQuotas.Projects, by.Projects)
	return quotas
}

func bytesOfConditions(all []eval.Condition) (bytes int64) {
	for _, c := range all {
		bytes += conditionBytes + TextBytes(c.Name+c.Other) + TextBytes(strings.Join(c.Operands, "")) + operandBytes*int64(len(c.Operands))
		if c.ComparesAddresses() {
			bytes += rangeBytes * int64(len(c.Operands))
		}
	}
	return bytes
}
