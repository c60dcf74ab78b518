package project

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/index"
)

// DigestOrganisation adds an organisation with its providers and projects.
func DigestOrganisation(d base.Digest, o *Organisation, level uint32) {
	d.Add("organisation", o.ID[:], []byte(o.Name), base.Number64(o.Created), base.Number64(o.Updated))
	if q := o.quotas; q != (Quotas{}) {
		d.Add("quotas", base.Number64(q.Grants), base.Number64(q.Bytes), base.Number64(q.Keys), base.Number64(q.Projects))
	}
	for _, p := range o.providers {
		digestProvider(d, p)
	}
	for p := range o.Projects("") {
		digestProject(d, p, level)
	}
}

func digestProvider(d base.Digest, p *Provider) {
	d.Add("provider", []byte(p.Name), []byte(p.String()), []byte(p.ClientSecret), []byte(p.CLIClientSecret))
	for e := range p.entries() {
		d.Add("pushed", e.ID[:], []byte(p.Principal(e)), []byte(e.Name), []byte(e.ExternalID), []byte(e.Attributes),
			base.Number64(e.Created), base.Number64(e.Updated), base.Number64(e.Version))
	}
	if r := p.renaming; r != nil {
		d.Add("renaming", r.ID[:], fmt.Appendf(nil, "%+q %+q %+q %t", r.Becoming.Name, r.Becoming.ExternalID, r.Becoming.Attributes, r.Becoming.Deactivated))
	}
	for principal := range p.deactivated.From("") {
		d.Add("deactivated", []byte(principal))
	}
	for m := range p.memberships.Grants(index.Grant{}) {
		d.Add("member", []byte(m.Principal), []byte(m.Pattern))
	}
}

func digestProject(d base.Digest, p *Project, level uint32) {
	d.Add("project", p.ID[:], []byte(p.Name), base.Number64(p.Created))
	if p.UsesScopes() {
		d.Add("scopes")
	}
	for k := range p.Keys("") {
		invalidated := int64(0)
		if k.Invalidated {
			invalidated = 1
		}
		d.Add("key", k.ID[:], k.Hash[:], []byte(k.Name), base.Number64(k.Created), base.Number64(invalidated))
		if k.Actor != "" {
			d.Add("actor", []byte(k.Actor))
		}
		if k.Backup {
			d.Add("backup key")
		}
		if k.Confinement != Exempt {
			d.Add("confinement", base.Number64(int64(k.Confinement)))
		}
	}
	// Older nodes do not know all that is built in.
	isKnown := func(n number) bool { return !p.IsBuiltIn() || BuiltInSince(n) <= level }
	for x := range p.Permissions("") {
		if !isKnown(x.number) {
			continue
		}
		d.Add("permission", x.ID[:], []byte(x.Name), p.digestedDescription(x.Name, x.Description))
		if x.Sensitive {
			d.Add("sensitive")
		}
		if x.Reserved {
			d.Add("reserved")
		}
		for _, required := range p.Requirements(x) {
			d.Add("requirement", required.ID[:], []byte(required.On+required.Any))
		}
	}
	for r := range p.Roles("") {
		if !isKnown(r.number) {
			continue
		}
		parts := [][]byte{r.ID[:], []byte(r.Name), p.digestedDescription(r.Name, r.Description)}
		numbers := r.own // flattening each role of a long chain would take quadratic time
		if level < base.LevelOfScopes {
			numbers = p.roleNumbers(r)
		}
		known := slices.DeleteFunc(p.permissions.Existing(numbers), func(x *Permission) bool { return !isKnown(x.number) })
		d.Add("role", append(parts, SortedIDs(known)...)...)
		if r.TenantGrantable {
			d.Add("tenant-grantable")
		}
	}
	for principal := range p.Principals("") {
		for a := range p.Grants(principal, "") {
			parts := [][]byte{[]byte(a.Principal), []byte(a.URI)}
			d.Add("assignment", append(append(parts, SortedIDs(a.Permissions)...), SortedIDs(a.Roles)...)...)
		}
	}
	if p.expiries != nil {
		p.expiries.times.Ascend("", func(e string, time *int64) bool {
			if _, exists := p.resolveExpiry(ExpiryName(e)); exists {
				d.Add("end", []byte(e), base.Number64(*time))
			}
			return true
		})
	}
	for n := range p.conditional.All() {
		role := base.Must(p.roles.ByNumber(n))
		d.Add("conditions", role.ID[:], []byte(role.content().Conditions))
	}
	for principal := range p.Stopped("") {
		d.Add("stopped", []byte(principal))
	}
	for stop := range p.ResourceStops("/", ResourceStop{}) {
		d.Add("resource stop", append([][]byte{[]byte(stop.Principal), []byte(stop.URI), fmt.Append(nil, stop.All)}, SortedIDs(stop.Permissions)...)...)
	}
	for _, r := range p.copies() {
		d.Add("stop copy", []byte(r.From), []byte(r.To), fmt.Append(nil, r.OfPrincipal), []byte(r.Principal), []byte(r.URI))
	}
	if s := p.split(); s != nil {
		at, counts := s.Progress, s.Progress.Counts
		d.Add("split", s.ID[:], []byte(s.Name), []byte(at.Principal), []byte(at.URI),
			fmt.Appendln(nil, s.Number, s.Like, at.Phase, at.Role, counts.Roles, counts.ScopedRoles, counts.Grants, counts.Stops))
	}
	for uri := range p.ClosedBelow("/", "") {
		d.Add("closed", []byte(uri))
	}
	for link := range p.links.From("/", Link{}) {
		if until := p.LinkEnd(link); until != 0 || !link.Limits.IsZero() {
			d.Add("limited link", []byte(link.Child), []byte(link.Parent), fmt.Appendln(nil, link.Limits, until))
		} else {
			d.Add("link", []byte(link.Child), []byte(link.Parent))
		}
	}
	for r := range p.NamedResources("/", "") {
		d.Add("display name", []byte(r.URI), []byte(r.Name))
	}
	for named := range p.NamedPrincipals("") {
		d.Add("principal name", []byte(named.Principal), []byte(named.Name))
	}
	if p.types != nil {
		d.Add("resource types", []byte(p.types.text), fmt.Append(nil, p.types.enforced))
	}
	for cursor := range p.cursors.From("") {
		d.Add("cursor", []byte(cursor.Name), []byte(cursor.Value))
	}
	for m := range p.Mappings() {
		d.Add("mapping", []byte(m.Cursor), []byte(m.Digest), []byte(m.Owned), m.Report, fmt.Append(nil, m.ReportedAt, m.LatestRedirect))
		if !m.Lag.IsZero() {
			d.Add("lag", fmt.Appendf(nil, "%d %d %d", m.Lag.MaxSeconds, m.Lag.ActiveUntil, m.Lag.StaleSince))
		}
		for _, r := range m.HandMade {
			d.Add("hand-made", []byte(r.Line()))
			if r.HoldersOf != "" || r.UpTo != "" {
				d.Add("its limits", []byte(r.HoldersOf), []byte(r.UpTo))
			}
		}
		if m.StoresAliases || m.AcknowledgedRedirect > 0 {
			d.Add("aliases", fmt.Append(nil, m.StoresAliases, m.AcknowledgedRedirect))
		}
		for x := range m.Redirects(0) {
			if x.IsAnnouncement() {
				d.Add("announcement", fmt.Append(nil, x.AnnouncedAt))
			}
			d.Add("redirect", []byte(x.Kind), []byte(x.From), []byte(x.To), x.Source[:], x.Target[:], fmt.Append(nil, x.Number, x.Extends, x.IsPartial))
		}
	}
	for _, deployment := range p.Deployments() {
		r := deployment.DeploymentRecord
		d.Add("deployment", []byte(r.Name), []byte(r.PolicyDigest), []byte(r.MappingDigest), []byte(r.Author), fmt.Append(nil, r.IsUnfinished, r.DeployedAt))
		if r.OnBehalfOf != "" {
			d.Add("on behalf of", []byte(r.OnBehalfOf))
		}
		for key := range deployment.keys.From("") {
			d.Add("declaration", []byte(key))
		}
	}
	for g := range p.Groups("") {
		d.Add("group", []byte(g.Name), []byte(g.Description))
		for member := range p.Members(g.Name, "") {
			d.Add("member", []byte(member))
		}
	}
}

// SortedIDs returns the IDs in ascending order, followed by their number.
func SortedIDs[T CatalogueRecord](records []T) [][]byte {
	all := make([][]byte, 0, len(records)+1)
	for _, r := range records {
		id, _, _ := r.identity()
		all = append(all, id[:])
	}
	slices.SortFunc(all, slices.Compare)
	return append(all, binary.BigEndian.AppendUint64(nil, uint64(len(all))))
}
