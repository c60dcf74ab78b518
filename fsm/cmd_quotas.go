package fsm

import (
	"cmp"
	"strings"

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

// defaultQuotas are a part of level 3, so they never change.
var defaultQuotas = Quotas{Grants: 10_000_000, Bytes: 4 << 30, Keys: 100_000, Projects: 10_000}

// levelOfQuotas is the level from which on quotas are enforced.
const levelOfQuotas = 3

// SetQuotas replaces an organisation's quotas.
type SetQuotas struct {
	Organisation ID     `msgpack:"organisation"`
	Quotas       Quotas `msgpack:"quotas"`
}

func (c *SetQuotas) apply(b *batch) Result {
	if err := firstOf(b.requireOperator(), b.requireLevel(levelOfQuotas), c.Quotas.validate()); err != nil {
		return failed(err)
	}
	o, err := b.organisationDraft(c.Organisation)
	if err != nil {
		return failed(err)
	}
	return b.updateOrganisation(o, o.Name, c.Quotas)
}

func (q Quotas) validate() *Error {
	if lowest := min(q.Grants, q.Bytes, q.Keys, q.Projects); lowest < 0 {
		return quotaNegative.with(lowest)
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

// Bytes returns about how much memory the organisations take on each node, and a backup that is
// being restored. It is the same on every node at the same revision.
func (s *State) Bytes() int64 { return s.bytes + int64(s.upload.bytes()) }

// Bytes returns about how much memory the project takes.
func (p *Project) Bytes() int64 { return p.usage(estimateAt(MaxLevel)).Bytes }

func (u Usage) plus(v Usage) Usage {
	return Usage{u.Grants + v.Grants, u.Bytes + v.Bytes, u.Keys + v.Keys, u.Projects + v.Projects}
}

func (u Usage) minus(v Usage) Usage {
	return Usage{u.Grants - v.Grants, u.Bytes - v.Bytes, u.Keys - v.Keys, u.Projects - v.Projects}
}

// Usage returns the usage with the changes of this batch.
func (o *organisationDraft) Usage() Usage {
	u := o.usage
	for _, d := range o.projectDrafts {
		u = u.plus(d.usage()).minus(d.before)
	}
	return u
}

// checkQuotas fails if the growth would exceed one of the organisation's quotas. Usage may be above
// a quota that an operator has lowered. Then only growth is rejected.
func (b *batch) checkQuotas(o *organisationDraft, growth Usage) *Error {
	if b.state.Level < levelOfQuotas {
		return nil
	}
	used, quotas := o.Usage(), o.Quotas()
	for _, f := range [...]struct {
		used, growth, quota int64
		name                string
		exceeded            *problem
	}{
		{used.Grants, growth.Grants, quotas.Grants, "grants", grantQuotaExceeded},
		{used.Bytes, growth.Bytes, quotas.Bytes, "bytes", bytesQuotaExceeded},
		{used.Keys, growth.Keys, quotas.Keys, "keys", keyQuotaExceeded},
		{used.Projects, growth.Projects, quotas.Projects, "projects", projectQuotaExceeded},
	} {
		if f.growth > 0 && f.used+f.growth > f.quota {
			return f.exceeded.with(o.ID, f.name, f.used, f.growth, f.quota)
		}
	}
	return nil
}

// These sizes are the memory of one record, with its places in maps. They are never too low:
// TestBytes_Long compares them with the heap. They are a part of level 3, so they never change.
const (
	organisationBytes = 500 // with a name of any length
	projectBytes      = 1100
	keyBytes          = 500
	permissionBytes   = 350
	roleBytes         = 350
	groupBytes        = 350 // a part of level 7
	conditionBytes    = 100 // a part of level 15, like the next one
	operandBytes      = 30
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
		bytes += p.permissions.bytes + p.roles.bytes + p.deletions.bytes() + inclusionBytes(p.composed.len(), p.inclusions.len())
	}
	if p.groups != nil {
		grants += p.groups.memberships.Len()
		bytes += p.groups.bytes + p.groups.memberships.BytesBy(e)
	}
	return Usage{int64(grants), bytes + p.expiries.size() + p.resourceBytes + p.links.Bytes(e) + p.stopped.bytes, p.keys.valid, 1}
}

func (d *projectDraft) usage() Usage {
	return d.usageWith(d.estimate, d.builder.Len(), d.builder.BytesBy(d.estimate))
}

// bytes returns the memory that a key takes. The key may be nil.
func (k *Key) bytes() int64 {
	if k == nil {
		return 0
	}
	return keyBytes + 2*textBytes(k.Name) + textBytes(k.Actor)
}

func (p *Permission) bytes() int64 {
	return permissionBytes + textBytes(p.Name) + textBytes(p.Description)
}

func (r *Role) bytes() int64 {
	bytes := roleBytes + textBytes(r.Name) + textBytes(r.Description) + 5*int64(len(r.own)+len(r.includes))
	for _, c := range r.conditions {
		bytes += conditionBytes + textBytes(c.Name+c.Other) + textBytes(strings.Join(c.Operands, "")) + operandBytes*int64(len(c.Operands))
	}
	return bytes
}

// inclusionBytes returns what a project takes for so many roles that include others, with so many includes in total. Up to
// MaxComposedRoles, each has a flattened list. That counts as a full role, because how much of it is deleted depends on the node. Beyond
// that limit, which holds below levelOfScopes, there are only the indexes.
func inclusionBytes(composed, includes int) int64 {
	const flattened, indexed = 5 * MaxRolePermissions, 30
	if composed <= MaxComposedRoles {
		return flattened * int64(composed)
	}
	return max(flattened*MaxComposedRoles, indexed*int64(composed+includes))
}

// roleGrowth returns how many bytes storeRole would add.
func (p *Project) roleGrowth(r *Role) int64 {
	composed, includes := p.composed.len(), p.inclusions.len()
	before := inclusionBytes(composed, includes)
	if old, ok := p.roles.byID(r.ID); ok {
		composed, includes = composed-min(len(old.includes), 1), includes-len(old.includes)
	}
	return p.roles.growth(r) + inclusionBytes(composed+min(len(r.includes), 1), includes+len(r.includes)) - before
}

// keyBytes returns what the key of a role or group takes. Only a scoped name has a key that is not the name itself.
func (o nameOrder) keyBytes(full string) int64 {
	if o == byScope {
		if _, scope := index.SplitScopedName(full); scope != "" {
			return 32 + textBytes(full)
		}
	}
	return 0
}

// sizeOf returns what a record takes in the catalogue.
func (c *catalogue[T]) sizeOf(t T) int64 {
	_, name, _ := t.identity()
	return t.bytes() + c.order.keyBytes(name)
}

// textBytes returns the memory that a text takes, rounded up like the allocator does.
func textBytes(s string) int64 { return int64(len(s) + len(s)/8) }
