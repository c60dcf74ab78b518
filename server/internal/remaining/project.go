package remaining

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	"github.com/remit-io/remit/server/internal/adminauth"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/storedgrants"
)

// A survey collects the findings of one project.
type survey struct {
	*report
	view convert.View
	// verdict is that of a stored grant or membership.
	verdict organisationv1.AccessVerdict
	// grants and memberships count those that a removal takes.
	grants, memberships int
	isCountPartial      bool
	scanned             int  // how many grants were examined
	isCut               bool // whether the scan has ended at maxCounted
	listed              []*finding
	hasMore             bool // whether listed is incomplete
	// sources are those of the access to the request's subtree. They are found for the first admin grant that needs them.
	sources *fsm.AccessSources
}

// examine adds the findings of a project.
func (r *report) examine(p *fsm.Project) {
	s := &survey{report: r, view: r.call.View(p.WithBudget(r.Work.Budget)), verdict: remains}
	if p.IsStopped(r.Principal) || p.IsBuiltIn() && r.isStoppedKey {
		s.verdict = blocked
	}
	var ofEveryone *fsm.Source
	if r.URI == "" || p.IsBuiltIn() {
		s.readGrants()
		s.readMemberships()
		ofEveryone = s.firstOfEveryone()
	} else {
		s.readScopedMemberships()
		ofEveryone = s.readSubtree()
	}

	r.examined = append(r.examined, p.Name)
	s.noteOwn()
	r.findings = append(r.findings, s.listed...)
	s.noteMore()
	s.noteTokenGroups()
	if ofEveryone != nil && !r.notesEveryone() { // one example is enough
		s.note(organisationv1.FindingKind_FINDING_KIND_EVERYONE, none, "%s keeps what is granted to everyone%s, such as %s",
			name(r.Principal), s.where(), s.describe(*ofEveryone))
	}
	if r.URI == "" {
		s.noteDisplayName()
		s.noteKeys()
	}
}

// noteMore says that the findings are incomplete, if they are.
func (s *survey) noteMore() {
	var verb string
	switch {
	case s.hasMore:
		verb = "has"
	case s.isCut:
		verb = "may have"
	default:
		return
	}
	more := s.note(organisationv1.FindingKind_FINDING_KIND_MORE, s.verdict, "%s %s more access%s than is listed", name(s.Principal), verb, s.where())
	more.Remedy = "remit where lists all of a principal's access"
}

// countScanned cuts a long scan before its next grant, but only once access was found: the rest cannot change the verdict then.
func (s *survey) countScanned(isOwn bool) {
	s.scanned++
	hasAccess := s.grants > 0 || s.memberships > 0 || len(s.listed) > 0
	s.isCut = hasAccess && s.scanned > maxCounted
	s.isCountPartial = s.isCut && isOwn
}

// note adds a finding about the whole project.
func (s *survey) note(kind organisationv1.FindingKind, verdict organisationv1.AccessVerdict, format string, values ...any) *finding {
	f := &finding{Kind: kind, Verdict: verdict, ProjectName: s.view.Project.Name, Message: fmt.Sprintf(format, values...)}
	s.findings = append(s.findings, f)
	return f
}

// list adds a finding about one grant or group, if there is room.
func (s *survey) list(f *finding) {
	if slices.ContainsFunc(s.listed, func(other *finding) bool { return other.Message == f.Message }) {
		return
	}
	if len(s.listed) == maxListed {
		s.hasMore = true
		return
	}
	f.Verdict = s.verdict
	f.ProjectName = s.view.Project.Name
	f.ResourceUri = s.call.ShowPattern(f.ResourceUri)
	s.listed = append(s.listed, f)
}

// where names the project in a message, unless the report is about one resource.
func (s *survey) where() string {
	if s.URI != "" || s.view.Project.IsBuiltIn() {
		return ""
	}
	return " in project " + s.view.Project.Name
}

// readGrants examines all of the principal's own grants.
func (s *survey) readGrants() {
	for g := range s.view.Project.Grants(s.Principal, "") {
		s.countScanned(true)
		if s.isCut {
			return
		}
		if s.view.Project.IsBuiltIn() {
			s.addAdminGrant(g)
		} else {
			s.addOwnGrant(g)
		}
		if s.hasMore && s.view.Project.IsBuiltIn() {
			return
		}
	}
}

func (s *survey) addAdminGrant(g fsm.Grant) {
	if !s.concernsResource(g) {
		return
	}
	message := fmt.Sprintf("%s has %s", name(s.Principal), s.describe(fsm.Source{Grant: g}))
	if s.URI != "" && !s.concernsByPath(g) {
		message += ", which may reach " + name(s.URI) + " through a link"
	}
	s.list(&finding{Kind: organisationv1.FindingKind_FINDING_KIND_ADMIN, Removable: s.URI == "", ResourceUri: g.URI, Message: message})
}

// concernsResource reports whether an admin grant may let its holder get access to the resource of the request.
func (s *survey) concernsResource(g fsm.Grant) bool {
	return s.URI == "" || !s.view.Project.IsBuiltIn() || s.concernsByPath(g) || s.concernsByLink(g)
}

// concernsByPath is false for admin grants on other tenants, and for those that only say which permissions and roles can be granted.
func (s *survey) concernsByPath(g fsm.Grant) bool {
	if _, overlaps := index.Meet(g.URI, s.adminURI(s.URI)); overlaps {
		return true
	}
	return !slices.ContainsFunc([]string{"project", "permission", "role"}, func(kind string) bool {
		return index.Covers(fsm.ManagementURI(s.view.Organisation, kind), g.URI)
	})
}

// concernsByLink reports whether an admin grant covers a resource outside the subtree from which something in the subtree inherits. If
// there are too many of those, any admin grant on the project's resources counts.
func (s *survey) concernsByLink(g fsm.Grant) bool {
	if s.sources == nil {
		s.sources = fsm.AccessSourcesOf(s.Project.WithBudget(s.Work.Budget), s.URI, true, nil)
	}
	if _, overlaps := index.Meet(g.URI, s.adminURI(s.sources.Subtree)); overlaps {
		return true
	}
	s.Work.Spend(len(s.sources.Resources))
	return slices.ContainsFunc(s.sources.Resources, func(uri string) bool { return index.Covers(g.URI, s.adminURI(uri)) })
}

// adminURI returns what admin grants call a resource of the request's project.
func (s *survey) adminURI(uri string) string {
	return adminauth.OnResource(s.view.Organisation, s.Project.Name, uri)
}

// addOwnGrant lists the parts of a grant that a mapping owns, and counts it if it has others.
func (s *survey) addOwnGrant(g fsm.Grant) {
	isRemovable := false
	for _, part := range partsOf(g) {
		record := fsm.MappedRecordsOf(&fsm.Change{Type: fsm.TypeGrant, Grant: part})[0]
		mapping := fsm.WriterOf(s.view.Project, record)
		if mapping == nil {
			isRemovable = true
			continue
		}
		if s.hasMore {
			continue
		}
		f := s.mappedFinding(mapping, record, "still has "+s.describe(fsm.Source{Grant: part}))
		f.ResourceUri = g.URI
		s.list(f)
	}
	if isRemovable {
		s.grants++
	}
}

// partsOf splits a grant into one for each role and permission.
func partsOf(g fsm.Grant) (parts []fsm.Grant) {
	for role := range slices.Chunk(g.Roles, 1) {
		parts = append(parts, fsm.Grant{Principal: g.Principal, URI: g.URI, Roles: role})
	}
	for permission := range slices.Chunk(g.Permissions, 1) {
		parts = append(parts, fsm.Grant{Principal: g.Principal, URI: g.URI, Permissions: permission})
	}
	return parts
}

func (s *survey) mappedFinding(mapping *fsm.Mapping, record fsm.MappedRecord, predicate string) *finding {
	row := "its row"
	if tables := mapping.TablesOf(record); len(tables) > 0 {
		row += " in " + strings.Join(tables, " or ")
	}
	return &finding{
		Kind:    organisationv1.FindingKind_FINDING_KIND_MAPPED,
		Message: fmt.Sprintf("%s %s%s, which %s owns", name(s.Principal), predicate, s.where(), mapping.Title()),
		Remedy:  fmt.Sprintf("delete %s; remit stop denies all access immediately", row),
	}
}

// readMemberships examines all groups that the principal is in directly.
func (s *survey) readMemberships() {
	for group := range s.view.Project.GroupsOf(s.Principal, "") {
		if !s.Work.Spend(1) {
			return
		}
		if s.view.Project.IsProvisioned(group) {
			s.addProviderGroup(group)
		} else {
			s.addMembership(group)
		}
	}
}

// readScopedMemberships examines the groups whose scope is on the resource or below it.
func (s *survey) readScopedMemberships() {
	for group := range s.view.Project.GroupsNear(s.Principal, s.URI) {
		if s.isScopedWithin(group) {
			s.addMembership(group)
		}
	}
}

func (s *survey) isScopedWithin(group string) bool {
	scope := s.view.Project.ScopeOfPrincipal(group)
	return scope != "" && index.Covers(s.URI, scope)
}

func (s *survey) addMembership(group string) {
	record := fsm.MappedRecord{Kind: fsm.MappedKind(fsm.TypeMembership), Principal: s.Principal, Name: group}
	mapping := fsm.WriterOf(s.view.Project, record)
	if mapping == nil {
		s.memberships++
		return
	}
	f := s.mappedFinding(mapping, record, "still has a membership in "+name(group))
	f.Group = group
	s.list(f)
}

// addProviderGroup lists a provisioned group, if it has any access in the project.
func (s *survey) addProviderGroup(group string) {
	var first fsm.Source
	total := 0
	for by := range s.grantsOfGroup(group) {
		if total == 0 {
			first = by
		}
		total++
		if total == maxCounted {
			break
		}
	}
	if total == 0 {
		return
	}
	first.Groups = nil
	kept := s.describe(first)
	if total > 1 {
		kept += " and " + atLeast(total == maxCounted) + count(total-1, "more grant")
	}
	s.list(&finding{
		Kind: organisationv1.FindingKind_FINDING_KIND_PROVIDER_GROUP, Group: group, Remedy: s.providerRemedy(),
		Message: fmt.Sprintf("%s stays in %s, which is managed by the identity provider %s, and keeps %s%s",
			name(s.Principal), name(group), providerOf(group), kept, s.where()),
	})
}

// grantsOfGroup yields the grants of a group, and of those that contain it.
func (s *survey) grantsOfGroup(group string) iter.Seq[fsm.Source] {
	return func(yield func(fsm.Source) bool) {
		for by := range s.view.Project.StoredGrantsOf(group, "/", index.Grant{}) {
			if by.HoldsAnything() && s.concernsResource(by.Grant) && !yield(by) {
				return
			}
		}
	}
}

func providerOf(group string) string {
	provider, _, _ := strings.Cut(strings.TrimPrefix(group, fsm.GroupPrefix), "/")
	return provider
}

func (s *survey) providerRemedy() string {
	return fmt.Sprintf("remove or deactivate %s in the identity provider; remit stop denies all access immediately", name(s.Principal))
}

// readSubtree examines the grants that apply on the resource or below it. It returns the first one to everyone.
func (s *survey) readSubtree() (ofEveryone *fsm.Source) {
	p := s.view.Project
	redaction := s.call.Redaction(p)
	for grantee, by := range storedgrants.Candidates(p, s.Principal, s.URI, fsm.Grantee{}) {
		// The principal's own grants come first, and are counted. The others could only be listed.
		isOwn := grantee.Grant.Principal == s.Principal && grantee.InheritedOn == ""
		s.countScanned(isOwn)
		if s.isCut || s.hasMore && !isOwn {
			break
		}
		uri, applies := storedgrants.Locate(p, s.URI, grantee, by)
		switch {
		case !applies:
		case by.Principal == fsm.Everyone && !redaction.Hides(*by):
			if ofEveryone == nil {
				ofEveryone = by
			}
		case len(by.Groups) > 0 && s.isScopedWithin(by.Groups[0]): // which readScopedMemberships has
		case redaction.Hides(*by):
			s.list(&finding{
				Kind: organisationv1.FindingKind_FINDING_KIND_INHERITED, ResourceUri: uri,
				Message: fmt.Sprintf("%s still has access to %s through a linked resource whose grants you cannot read", name(s.Principal), name(uri)),
			})
		case len(by.Groups) == 0 && index.Covers(s.URI, by.URI):
			s.addOwnGrant(by.Grant)
		case !s.hasMore:
			s.list(s.inheritedFinding(*by))
		}
	}
	return ofEveryone
}

func (s *survey) inheritedFinding(by fsm.Source) *finding {
	f := &finding{
		Kind: organisationv1.FindingKind_FINDING_KIND_INHERITED, ResourceUri: by.URI,
		Message: fmt.Sprintf("%s still has %s", name(s.Principal), s.describe(by)),
	}
	if len(by.Groups) == 0 {
		return f
	}
	f.Group = by.Groups[0]
	if s.view.Project.IsProvisioned(f.Group) {
		f.Kind = organisationv1.FindingKind_FINDING_KIND_PROVIDER_GROUP
		f.Remedy = s.providerRemedy()
	}
	return f
}

// firstOfEveryone returns nil for a group, which does not have the grants to everyone.
func (s *survey) firstOfEveryone() *fsm.Source {
	if fsm.IsGroup(s.Principal) {
		return nil
	}
	for g := range s.view.Project.Grants(fsm.Everyone, "") {
		return &fsm.Source{Grant: g}
	}
	return nil
}

func (s *survey) noteOwn() {
	var parts []string
	if s.grants > 0 {
		parts = append(parts, atLeast(s.isCountPartial)+count(s.grants, "grant"))
	}
	if s.memberships > 0 {
		parts = append(parts, count(s.memberships, "membership"))
	}
	if len(parts) == 0 {
		return
	}
	where := s.where()
	if s.URI != "" {
		where = " on " + name(s.URI) + " and below it"
	}
	f := s.note(organisationv1.FindingKind_FINDING_KIND_OWN, s.verdict, "%s has %s%s", name(s.Principal), strings.Join(parts, " and "), where)
	f.Removable = true
}

// noteTokenGroups is for a provider without SCIM. remit learns its users' groups only from their tokens and from checks.
func (s *survey) noteTokenGroups() {
	if s.provider == nil || s.provider.SCIMKey != (fsm.ID{}) {
		return
	}
	// A tenant must not learn whether another one grants to such groups.
	if !s.call.IsConfined() && !s.hasGroupsOfProvider() {
		return
	}
	verdict := unknown
	if s.verdict == blocked {
		verdict = blocked
	}
	access := "access" + s.where()
	if s.view.Project.IsBuiltIn() {
		access = "admin permissions"
	}
	f := s.note(organisationv1.FindingKind_FINDING_KIND_TOKEN_GROUPS, verdict,
		"%s may have %s through groups of the identity provider %s, whose members only tokens name", name(s.Principal), access, s.provider.Name)
	f.Remedy = s.providerRemedy()
}

// hasGroupsOfProvider reports whether any group of the principal's provider has a grant, or is in a group of the project.
func (s *survey) hasGroupsOfProvider() bool {
	prefix := s.provider.Group("")
	return startsWith(s.view.Project.Principals(prefix), prefix) || startsWith(s.view.Project.GroupMembers(prefix), prefix)
}

// startsWith reports whether the first of some names has a prefix.
func startsWith(names iter.Seq[string], prefix string) bool {
	for first := range names {
		return strings.HasPrefix(first, prefix)
	}
	return false
}

func (s *survey) noteDisplayName() {
	p := s.view.Project
	if p.PrincipalName(s.Principal) == "" || !s.call.MaySee("principal.list") {
		return
	}
	f := s.note(organisationv1.FindingKind_FINDING_KIND_DISPLAY_NAME, none, "%s has a display name%s", name(s.Principal), s.where())
	f.Removable = fsm.WriterOf(p, fsm.MappedRecord{Kind: fsm.MappedKind(fsm.TypePrincipalName), Principal: s.Principal}) == nil
}

// noteKeys names the keys that may be the principal's. remit does not know who has a key's secret, so they do not change the verdict.
func (s *survey) noteKeys() {
	p := s.view.Project
	if !s.call.MaySee("apiKeys.list", "project", p.Name) {
		return
	}
	subject := s.Principal
	if s.provider != nil {
		subject = strings.TrimPrefix(subject, s.provider.Person(""))
	}
	isAlike := s.Work.Search(subject)
	var names []string
	total := 0
	for key := range p.Keys("") {
		if !s.Work.Spend(1) {
			return
		}
		if key.Invalidated || key.Actor != s.Principal && !isAlike(key.Name) {
			continue
		}
		total++
		if len(names) < maxListed {
			names = append(names, name(key.Name))
		}
	}
	if total == 0 {
		return
	}
	if total > len(names) {
		names = append(names, "…")
	}
	f := s.note(organisationv1.FindingKind_FINDING_KIND_API_KEY, none, "%s%s may belong to %s: %s",
		count(total, "valid API key"), s.where(), name(s.Principal), strings.Join(names, ", "))
	f.Remedy = "invalidate API keys separately"
}
