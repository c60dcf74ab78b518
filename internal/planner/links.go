package planner

import (
	"github.com/remit-io/remit/internal/cli"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// LinkOf returns the record and the expiry of a stored link.
func LinkOf(link *permissionsv1.Link) (Record, Value) {
	r := Record{Kind: Link, Resource: link.GetResourceUri(), Name: link.GetParentUri(), HoldersOf: link.GetHoldersOf(), UpTo: link.GetUpTo()}
	return r, Value{Until: ExpiryOf(link.GetUntil())}
}

// HasLimits reports whether it is a link with a pass or a role. An expiry is not part of a record.
func (r Record) HasLimits() bool { return r.HoldersOf != "" || r.UpTo != "" }

// LimitsText describes the limits of a link, as in " for holders of page.pass up to role viewer". It is empty if there are none.
func (r Record) LimitsText() (text string) {
	if r.HoldersOf != "" {
		text += " for holders of " + cli.Name(r.HoldersOf)
	}
	if r.UpTo != "" {
		text += " up to role " + cli.Name(r.UpTo)
	}
	return text
}

// LimitedBy returns the permission and the role that the limits of a link name.
func (r Record) LimitedBy() (definitions []Record) {
	if r.HoldersOf != "" {
		definitions = append(definitions, Record{Kind: Permission, Name: r.HoldersOf})
	}
	if r.UpTo != "" {
		definitions = append(definitions, Record{Kind: Role, Name: r.UpTo})
	}
	return definitions
}

// linkChange returns the change for a link, without its expiry. A permanent link without limits uses the calls that every level accepts.
func (d *Difference) linkChange() *changesv1.Change {
	isPlain := !d.HasLimits() && d.Until.IsZero() && d.Stored.IsZero()
	c := &changesv1.Change{}
	switch {
	case isPlain && d.Restricts():
		c.Change = &changesv1.Change_UnlinkResource{UnlinkResource: &changesv1.UnlinkResourceRequest{
			ResourceUri: d.Resource, ParentUri: d.Name, KeepLimited: new(true),
		}}
	case isPlain:
		c.Change = &changesv1.Change_LinkResource{LinkResource: &changesv1.LinkResourceRequest{
			ResourceUri: d.Resource, ParentUri: d.Name, OverrideLimits: new(!d.KeepsLimits),
		}}
	case d.Restricts():
		c.Change = &changesv1.Change_DeleteLink{DeleteLink: &changesv1.DeleteLinkRequest{
			ResourceUri: d.Resource, ParentUri: d.Name, HoldersOf: optionalLimit(d.HoldersOf), UpTo: optionalLimit(d.UpTo),
		}}
	default:
		c.Change = &changesv1.Change_PutLink{PutLink: &changesv1.PutLinkRequest{
			ResourceUri: d.Resource, ParentUri: d.Name, HoldersOf: optionalLimit(d.HoldersOf), UpTo: optionalLimit(d.UpTo),
		}}
	}
	return c
}

func optionalLimit(name string) *string {
	if name == "" {
		return nil
	}
	return &name
}

// A linkOrder has the differences of links that depend on other changes of their pass or role.
type linkOrder struct {
	// first are removals. A pass in use can neither be deleted nor get a requirement, and a deleted role can no longer name its links.
	first []*Difference
	// last are additions whose pass must lose its requirements before.
	last []*Difference
}

// orderLinks takes those links out of the differences.
func orderLinks(differences []*Difference) (o linkOrder, rest []*Difference) {
	mustBeUnused, losesRequirement := map[Record]bool{}, map[string]bool{}
	for _, d := range differences {
		switch {
		case d.Action == Remove && (d.Kind == Role || d.Kind == Permission):
			mustBeUnused[d.Record] = true
		case d.Kind == Requirement && d.Action == Restrict:
			mustBeUnused[Record{Kind: Permission, Name: d.Name}] = true
		case d.Kind == Requirement:
			losesRequirement[d.Name] = true
		}
	}
	if len(mustBeUnused) == 0 && len(losesRequirement) == 0 {
		return o, differences
	}
	for _, d := range differences {
		switch {
		case !d.HasLimits():
			rest = append(rest, d)
		case d.Restricts() && (mustBeUnused[Record{Kind: Permission, Name: d.HoldersOf}] || mustBeUnused[Record{Kind: Role, Name: d.UpTo}]):
			o.first = append(o.first, d)
		case !d.Restricts() && losesRequirement[d.HoldersOf]:
			o.last = append(o.last, d)
		default:
			rest = append(rest, d)
		}
	}
	return o, rest
}
