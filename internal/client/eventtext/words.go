// Package eventtext formats history events as lines of text.
package eventtext

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"

	historyv1 "github.com/remit-io/remit/proto/history/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
)

// Lines has a line for each change of an event, and one for a move. It names the project if that is not the expected one.
func Lines(e *historyv1.Event, project string) []string {
	return changeLines(e, WithMoves(e.GetChanges()), project)
}

// FirstLines is the beginning of Lines. It does not format the rest, which may be 10,000 changes.
func FirstLines(e *historyv1.Event, project string) []string {
	changes := WithMoves(e.GetChanges())
	first := changes[:min(len(changes), MostLines+1)]
	lines, _ := Shortened(changeLines(e, first, project), len(changes)-len(first), MostLines, "-o json")
	return lines
}

// FirstChanges is FirstLines without the time and the author.
func FirstChanges(e *historyv1.Event) []string {
	lines, _ := Shortened(cli.Map(WithMoves(e.GetChanges()), func(c *historyv1.Change) string { return whatHappened(e, c) }), 0, MostLines, "-o json")
	return lines
}

func changeLines(e *historyv1.Event, changes []*historyv1.Change, project string) (lines []string) {
	for _, c := range changes {
		mark := " "
		if c.GetEscalation() {
			mark = "!"
		}
		line := fmt.Sprintf("%s %s %s%s", cli.Instant(e.GetTime()), mark, whoChanged(e), whatHappened(e, c))
		if p := c.GetProjectName(); p != "" && p != project && c.GetType() != historyv1.RecordType_PROJECT && !isOfProvider(c) {
			line += " in project " + c.GetProjectName()
		}
		if c.GetCause().GetType() != historyv1.CauseType_PRINCIPAL_RENAMED || !isOfProvider(c) { // which says so itself
			line += causeWords(c.GetCause())
		}
		line += undoWords(e.GetUndoes())
		if e.GetReason() != "" {
			line += fmt.Sprintf(" %q", e.GetReason())
		}
		line += originWords(e, c)
		lines = append(lines, line)
	}
	return lines
}

// causeWords names the move, rename or removal that a change is a part of.
func causeWords(cause *historyv1.Cause) string {
	words := map[historyv1.CauseType]string{
		historyv1.CauseType_RESOURCE_MOVED: "move", historyv1.CauseType_PRINCIPAL_RENAMED: "rename",
		historyv1.CauseType_RESOURCE_REMOVED: "removal", historyv1.CauseType_PRINCIPAL_REMOVED: "removal",
		historyv1.CauseType_PRINCIPAL_REMOVED_FROM_RESOURCE: "removal",
	}[cause.GetType()]
	if words == "" {
		return ""
	}
	if cause.From != "" {
		words += " of " + cli.ShellWord(cause.From)
	}
	if cause.To != "" && cause.Type == historyv1.CauseType_PRINCIPAL_REMOVED_FROM_RESOURCE {
		words += " from " + cli.ShellWord(cause.To)
	} else if cause.To != "" {
		words += " to " + cli.ShellWord(cause.To)
	}
	return " (" + words + ")"
}

// undoWords names the revisions that an event undoes.
func undoWords(revisions []uint64) string {
	switch n := len(revisions); n {
	case 0:
		return ""
	case 1:
		return fmt.Sprintf(" (undo of revision %d)", revisions[0])
	default:
		return fmt.Sprintf(" (undo of %d revisions, from %d to %d)", n, revisions[0], revisions[n-1])
	}
}

// Joined makes one event of those that stand one after the other and belong to one operation: the newest, with the changes of all.
func Joined(events []*historyv1.Event) (all []*historyv1.Event) {
	for _, e := range events {
		if n := len(all); n > 0 && e.GetOperation() != "" && e.Operation == all[n-1].Operation && e.KeyId == all[n-1].KeyId {
			whole := proto.CloneOf(all[n-1])
			whole.Changes = append(whole.Changes, e.Changes...)
			whole.OmittedChanges = new(whole.GetOmittedChanges() + e.GetOmittedChanges())
			whole.Undoes = slices.Compact(slices.Sorted(slices.Values(append(whole.Undoes, e.Undoes...))))
			all[n-1] = whole
			continue
		}
		all = append(all, e)
	}
	return all
}

// MostLines is how many changes of one event people see. Some have a thousand, as when somebody leaves.
const MostLines = 20

// MostPipedLines is the same for remit history without a terminal.
const MostPipedLines = 100

// Beginning shortens the lines of an event with many changes.
func Beginning(lines []string) []string {
	lines, _ = Shortened(lines, 0, MostLines, "-o json")
	return lines
}

// Shortened replaces the lines after the first most, and the changes that the node has omitted, by a line that says how to see them. A
// single line stays, since it takes no more room.
func Shortened(lines []string, omitted, most int, flag string) (_ []string, isShorter bool) {
	most = min(most, len(lines)) // a move has one line for two changes
	more := len(lines) + omitted - most
	if most == 0 || more <= 1 && omitted == 0 {
		return lines, false
	}
	return append(lines[:most:most], fmt.Sprintf("… and %d more changes in this request: %s shows all", more, flag)), true
}

// whoChanged names the key and the person, if the caller may see them. A text that is not a plain
// word is quoted, so that it cannot look like the rest of the line.
func whoChanged(e *historyv1.Event) string {
	if e.GetCall() == "" && e.GetOnBehalfOf() != "" { // a tenant's view
		return cli.ShellWord(e.GetOnBehalfOf()) + ": "
	}
	if e.GetCall() == "" {
		return ""
	}
	who := "the cluster"
	if e.GetPerson() != "" {
		who = cli.Person(e.GetPerson(), e.GetKeyName())
	} else if key := cmp.Or(e.GetKeyName(), e.GetKeyId()); key != "" {
		who = cli.ShellWord(key)
	}
	if e.GetOnBehalfOf() != "" {
		who += " for " + cli.ShellWord(e.GetOnBehalfOf())
	}
	return who + ": "
}

// whatHappened says what a change did, or that something ended by itself.
func whatHappened(e *historyv1.Event, c *historyv1.Change) string {
	if api.HasEnded(e, c) {
		return "expired " + whatEnds(c)
	}
	return whatChanged(c)
}

// whatEnds names what ends by itself, or does not any more.
func whatEnds(c *historyv1.Change) string {
	switch c.GetType() {
	case historyv1.RecordType_GRANT:
		return fmt.Sprintf("%s of %s on %s", changedRights(c), cli.Principal(c, cli.ShellWord), changedResource(c))
	case historyv1.RecordType_MEMBERSHIP:
		return fmt.Sprintf("the membership of %s in %s", cli.ShellWord(c.GetPrincipalId()), cli.ShellWord(c.GetRecord().GetName()))
	case historyv1.RecordType_LINK, historyv1.RecordType_LIMITED_LINK:
		return linkName(c)
	}
	return recordName(c, c.GetRecord())
}

// movedEnd says how the end of something changed. It is empty if it did not.
func movedEnd(c *historyv1.Change) string {
	now, before := cli.Until(c.GetRecord().GetUntil()), cli.Until(c.GetBefore().GetUntil())
	switch {
	case now == before:
		return ""
	case before == "":
		return fmt.Sprintf("set the expiry of %s to %s", whatEnds(c), now)
	case now == "":
		return fmt.Sprintf("removed the expiry of %s, which was %s", whatEnds(c), before)
	}
	return fmt.Sprintf("changed the expiry of %s from %s to %s", whatEnds(c), before, now)
}

// whatChanged says what a change did.
func whatChanged(c *historyv1.Change) string {
	switch {
	case isOfProvider(c):
		return whatProviderChanged(c)
	case api.IsLinkType(c.GetType()):
		return linkWords(c)
	case c.GetType() == historyv1.RecordType_DISPLAY_NAME:
		return displayNameWords(c, c.GetResourceUri())
	case c.GetType() == historyv1.RecordType_PRINCIPAL_NAME:
		return displayNameWords(c, c.GetPrincipalId())
	case c.GetType() == historyv1.RecordType_RESOURCE_TYPES:
		return typeWords(c)
	case c.GetType() == historyv1.RecordType_RESOURCE_STOP:
		return resourceStopWords(c)
	case c.GetType() == historyv1.RecordType_NODE:
		return nodeWords(c)
	case holdWords(c) != "":
		return holdWords(c)
	}
	isGrant, isMembership := c.GetType() == historyv1.RecordType_GRANT, c.GetType() == historyv1.RecordType_MEMBERSHIP
	if c.GetAction() == historyv1.Action_UPDATED && (isGrant || isMembership) {
		return movedEnd(c)
	}
	if isMembership {
		who, group := cli.ShellWord(c.GetPrincipalId()), cli.ShellWord(c.GetRecord().GetName())
		if c.GetAction() == historyv1.Action_REVOKED {
			return fmt.Sprintf("removed %s from %s", who, group)
		}
		return fmt.Sprintf("added %s to %s%s", who, group, cli.AndUntil(c.GetRecord().GetUntil()))
	}
	if r := c.GetRecord().GetReview(); r != nil {
		return fmt.Sprintf("reviewed access to %s, kept %d and removed %d (report %s)", cli.ShellWord(c.GetResourceUri()), r.GetKept(), r.GetRemoved(), r.GetReportSha256())
	}
	switch c.GetAction() {
	case historyv1.Action_GRANTED:
		return fmt.Sprintf("granted %s to %s on %s%s", changedRights(c), cli.Principal(c, cli.ShellWord), changedResource(c),
			cli.AndUntil(c.GetRecord().GetUntil()))
	case historyv1.Action_REVOKED:
		return fmt.Sprintf("revoked %s from %s on %s", changedRights(c), cli.Principal(c, cli.ShellWord), changedResource(c))
	case historyv1.Action_CLOSED:
		return "closed " + cli.ShellWord(c.GetResourceUri())
	case historyv1.Action_OPENED:
		return "opened " + cli.ShellWord(c.GetResourceUri()) + ", which was closed"
	case historyv1.Action_STOPPED:
		return "stopped " + cli.ShellWord(c.GetPrincipalId())
	case historyv1.Action_STARTED:
		return "started " + cli.ShellWord(c.GetPrincipalId()) + ", which was stopped"
	case historyv1.Action_RESTORED:
		return "restored a backup, which replaced all data"
	case historyv1.Action_UPDATED:
		if c.GetType() == historyv1.RecordType_PRINCIPAL {
			return "withdrew from the stop of " + cli.ShellWord(c.GetPrincipalId()) + keptByMapping
		}
		if c.GetType() == historyv1.RecordType_RESOURCE {
			return "withdrew from closing " + cli.ShellWord(c.GetResourceUri()) + ", which a mapping keeps closed"
		}
		return whatUpdated(c)
	}
	end := ""
	if c.GetAction() == historyv1.Action_CREATED {
		end = cli.AndUntil(c.GetRecord().GetUntil())
	}
	if conditions := c.GetRecord().GetConditions(); len(conditions) > 0 {
		end = " limited to " + cli.Conditions(conditions)
	}
	if c.GetRecord().GetTenantGrantable() {
		end += ", which tenants can grant"
	}
	if like := c.GetRecord().GetLike(); like != nil {
		end = " like " + cli.ShellWord(like.GetName()) + ", in all roles, grants and stops that had it"
	}
	return strings.ToLower(c.GetAction().String()) + " " + recordName(c, c.GetRecord()) + changedPermissions(c) + end + rulesWords(c.GetRecord())
}

// whatUpdated says what is different in a record.
func whatUpdated(c *historyv1.Change) string {
	now, before, name := c.GetRecord(), c.GetBefore(), recordName(c, c.GetRecord())
	var deeds []string
	if now.GetName() != before.GetName() {
		deeds = append(deeds, fmt.Sprintf("renamed %s to %s", recordName(c, before), cli.ShellWord(now.GetName())))
	}
	if now.GetDescription() != before.GetDescription() {
		deeds = append(deeds, fmt.Sprintf("set the description of %s to %q", name, now.GetDescription()))
	}
	switch {
	case now.GetSensitive() && !before.GetSensitive():
		deeds = append(deeds, fmt.Sprintf("marked %s as sensitive", name))
	case before.GetSensitive() && !now.GetSensitive():
		deeds = append(deeds, fmt.Sprintf("marked %s as not sensitive", name))
	}
	deeds = append(deeds, changedRules(name, before, now)...)
	switch is, was := now.GetConditions(), before.GetConditions(); {
	case slices.Equal(is, was):
	case len(was) == 0:
		deeds = append(deeds, fmt.Sprintf("limited %s to %s", name, cli.Conditions(is)))
	case len(is) == 0:
		deeds = append(deeds, fmt.Sprintf("removed the conditions of %s, which were %s", name, cli.Conditions(was)))
	default:
		deeds = append(deeds, fmt.Sprintf("changed the conditions of %s from %s to %s", name, cli.Conditions(was), cli.Conditions(is)))
	}
	switch is, was := now.GetTenantGrantable(), before.GetTenantGrantable(); {
	case is && !was:
		deeds = append(deeds, "made "+name+" tenant-grantable")
	case was && !is:
		deeds = append(deeds, "made "+name+" no longer tenant-grantable")
	}
	if !proto.Equal(now.GetQuotas(), before.GetQuotas()) {
		deeds = append(deeds, "changed the quotas of "+name)
	}
	if !proto.Equal(now.GetRateLimits(), before.GetRateLimits()) {
		deeds = append(deeds, fmt.Sprintf("set the rate limits of %s to %s", name, rateLimitWords(now.GetRateLimits())))
	}
	if l := now.GetHistoryLimits(); !proto.Equal(l, before.GetHistoryLimits()) {
		limits := cli.ByteSize(uint64(cmp.Or(l.GetMaxBytes(), DefaultHistorySize)))
		if l.GetMaxAge() != nil {
			limits += " and " + AgeLimit(l.GetMaxAge().AsDuration())
		}
		deeds = append(deeds, "limited the history to "+limits)
	}
	if moved := movedEnd(c); moved != "" {
		deeds = append(deeds, moved)
	}
	if permissions := changedPermissions(c); permissions != "" || len(deeds) == 0 {
		deeds = append(deeds, "changed "+name+permissions)
	}
	return strings.Join(deeds, ", ")
}

// recordName names a record with its kind.
func recordName(c *historyv1.Change, r *historyv1.Record) string {
	switch c.GetType() {
	case historyv1.RecordType_CLUSTER:
		return "the cluster"
	case historyv1.RecordType_BACKUP:
		return "a backup to restore"
	case historyv1.RecordType_API_KEY:
		if r.GetBackup() {
			return "backup key " + cli.ShellWord(r.GetName())
		}
		return "key " + cli.ShellWord(r.GetName())
	case historyv1.RecordType_GROUP: // whose name says so
		return cli.ShellWord(r.GetName())
	}
	return strings.ToLower(c.GetType().String()) + " " + cli.ShellWord(r.GetName())
}

// changedResource names the resource of a grant, in the administration as remit admin does.
func changedResource(c *historyv1.Change) string {
	if c.GetProjectName() == api.AdminProject {
		return cli.ShellWord(api.BelowOrganisation(c.GetResourceUri()))
	}
	return cli.ShellWord(c.GetResourceUri())
}

// changedRights names what was granted or revoked.
func changedRights(c *historyv1.Change) string {
	rights := cli.Names(c.GetPermissions())
	for _, role := range cli.Names(c.GetRoles()) {
		rights = append(rights, "role "+cli.ShellWord(role))
	}
	return strings.Join(rights, ", ")
}

// changedPermissions names what a role gained and lost, as (+document.read -document.write +role reader).
func changedPermissions(c *historyv1.Change) string {
	var signed []string
	for _, name := range cli.Names(c.GetPermissions()) {
		signed = append(signed, "+"+name)
	}
	for _, name := range cli.Names(c.GetRemovedPermissions()) {
		signed = append(signed, "-"+name)
	}
	for _, name := range cli.Names(c.GetRoles()) {
		signed = append(signed, "+role "+cli.ShellWord(name))
	}
	for _, name := range cli.Names(c.GetRemovedRoles()) {
		signed = append(signed, "-role "+cli.ShellWord(name))
	}
	if len(signed) == 0 {
		return ""
	}
	return " (" + strings.Join(signed, " ") + ")"
}

// rateLimitWords names limits in one line, as in "checks unlimited, bulk 7 in a minute".
func rateLimitWords(l *organisationv1.RateLimits) string {
	words := ""
	for _, one := range []struct {
		name  string
		limit int32
	}{{"checks", l.GetChecks()}, {"management", l.GetManagement()}, {"bulk", l.GetBulk()}} {
		if one.limit != 0 {
			words += fmt.Sprintf(", %s %s", one.name, cli.Limit(one.limit))
		}
	}
	if words == "" {
		return "the inherited limits"
	}
	return words[2:] + " per minute"
}
