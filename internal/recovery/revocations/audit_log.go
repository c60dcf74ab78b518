package revocations

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

const (
	// maxLineBytes is above the largest entry of the history.
	maxLineBytes = 64 << 20
	// maxQuietRevisions is how many in a row are taken for writes without an event, such as those of an idle relay.
	maxQuietRevisions = 20
	// maxListedGaps is how many of each kind are described.
	maxListedGaps = 10
)

// An auditLine has the documented fields of a record that matter here.
type auditLine struct {
	Gap                                                   *struct{ After uint64 }
	Time                                                  time.Time
	Token, Project, Action, Type, Principal, Resource, ID string
	Organisation                                          string `json:"organisation_id"`
	Cause                                                 string
	CauseFrom                                             string `json:"cause_from"`
	CauseTo                                               string `json:"cause_to"`
	Change, Of, Part, Parts                               int
	Everyone, Mapped                                      bool

	Permissions, Roles   []string
	PermissionIDs        []string `json:"permission_ids"`
	RoleIDs              []string `json:"role_ids"`
	RemovedPermissions   []string `json:"removed_permissions"`
	RemovedPermissionIDs []string `json:"removed_permission_ids"`
	RemovedRoles         []string `json:"removed_roles"`
	RemovedRoleIDs       []string `json:"removed_role_ids"`

	auditRecord
	Before auditRecord
}

type auditRecord struct {
	Name, Parent, Like       string
	Conditions, Requirements []string
	Reserved                 bool
	TenantGrantable          bool `json:"tenant_grantable"`
	Until                    time.Time

	HoldersOf   string `json:"holders_of"`
	HoldersOfID string `json:"holders_of_id"`
	UpTo        string `json:"up_to"`
	UpToID      string `json:"up_to_id"`
}

func (a *auditRecord) message() *historyv1.Record {
	r := &historyv1.Record{Name: a.Name, ParentUri: &a.Parent, Conditions: a.Conditions, Reserved: &a.Reserved}
	r.TenantGrantable = &a.TenantGrantable
	if !a.Until.IsZero() {
		r.Until = timestamppb.New(a.Until)
	}
	if a.HoldersOfID != "" {
		r.HoldersOf = &historyv1.NamedRecord{Id: a.HoldersOfID, Name: a.HoldersOf}
	}
	if a.UpToID != "" {
		r.UpTo = &historyv1.NamedRecord{Id: a.UpToID, Name: a.UpTo}
	}
	if a.Like != "" {
		r.Like = &historyv1.NamedRecord{Name: a.Like}
	}
	for _, text := range a.Requirements {
		required := &historyv1.RequiredPermission{Name: text}
		if name, path, hasPattern := strings.Cut(text, " on /"); hasPattern && text[0] != '(' && !strings.Contains(text, " or ") {
			required.Name, required.On = name, "/"+path
		}
		r.Requirements = append(r.Requirements, required)
	}
	return r
}

// change returns nil if the line is not one that this version understands.
func (l *auditLine) change() *historyv1.Change {
	isValid := l.Change >= 1 && l.Change <= l.Of && !l.Time.IsZero()
	named := func(names, ids []string) (all []*historyv1.NamedRecord) {
		for isValid = isValid && len(names) == len(ids); isValid && len(all) < len(ids); {
			all = append(all, &historyv1.NamedRecord{Id: ids[len(all)], Name: names[len(all)]})
		}
		return all
	}
	c := &historyv1.Change{
		Action: historyv1.Action(historyv1.Action_value[strings.ToUpper(l.Action)]), Type: historyv1.RecordType(historyv1.RecordType_value[strings.ToUpper(l.Type)]),
		ProjectName: l.Project, Id: l.ID, Record: l.message(), Before: l.Before.message(), PrincipalId: l.Principal, Everyone: l.Everyone, ResourceUri: l.Resource,
		Permissions: named(l.Permissions, l.PermissionIDs), RemovedPermissions: named(l.RemovedPermissions, l.RemovedPermissionIDs),
		Roles: named(l.Roles, l.RoleIDs), RemovedRoles: named(l.RemovedRoles, l.RemovedRoleIDs),
		Cause: &historyv1.Cause{Type: historyv1.CauseType(historyv1.CauseType_value[strings.ToUpper(l.Cause)]), From: l.CauseFrom, To: l.CauseTo},
	}
	if !isValid || c.Action == 0 || c.Type == 0 {
		return nil
	}
	return c
}

// An auditReader adds audit logs to a loss, and finds their gaps.
type auditReader struct {
	*repair
	// covered is the revision of the base's epoch up to which no log is needed. isJoined says that one goes back that far.
	covered  uint64
	isJoined bool
	missing  map[api.Position]int // by lost event, how many of its lines are still to come
	seen     map[lineID]bool
	gapAfter *uint64 // set by a gap record, until the next line shows whether it matters
}

type lineID struct {
	api.Position
	change, part int
}

func (r *repair) readAuditLogs(covered uint64) error {
	a := &auditReader{repair: r, covered: covered, missing: map[api.Position]int{}, seen: map[lineID]bool{}}
	for _, path := range r.AuditLogs {
		file, err := cli.Await(r.cmd, cli.PipeNotice(path, "writes to", path), func() (*os.File, error) { return os.Open(path) })
		if err != nil {
			return &cli.Failure{Message: fmt.Sprintf("cannot read the audit log: %v", err), Hint: "a backup belongs in --from", Cause: err}
		}
		if err := cmp.Or(a.read(cli.Name(path), file), file.Close()); err != nil {
			return err
		}
	}
	a.findGaps()
	return nil
}

func (a *auditReader) read(name string, file io.Reader) (err error) {
	buffered := bufio.NewReader(file)
	file = buffered
	if start, _ := buffered.Peek(2); string(start) == "\x1f\x8b" {
		if file, err = gzip.NewReader(buffered); err != nil {
			return fmt.Errorf("cannot decompress %s: %w", name, err)
		}
	}
	lines := bufio.NewScanner(transform.NewReader(file, unicode.BOMOverride(transform.Nop)))
	lines.Buffer(nil, maxLineBytes)
	var number, valid, invalid, firstInvalid int
	for lines.Scan() && a.cmd.Context().Err() == nil {
		if number++; len(bytes.TrimSpace(lines.Bytes())) == 0 {
			continue
		} else if a.readLine(name, lines.Bytes()) {
			valid++
		} else {
			invalid, firstInvalid = invalid+1, cmp.Or(firstInvalid, number)
		}
	}
	if valid == 0 && (invalid > 0 || lines.Err() != nil) {
		return &cli.Failure{Message: name + " is not an audit log: expected the JSON lines of remit serve --audit-log", Hint: "pass the file as the node wrote it; a backup belongs in --from"}
	}
	if invalid > 0 {
		a.gap("%s has %s, starting with line %d", name, cli.Count(invalid, "unreadable line"), firstInvalid)
	}
	if lines.Err() != nil {
		a.gap("%s cannot be read after line %d: %v", name, number, lines.Err())
	}
	return a.cmd.Context().Err()
}

func (a *auditReader) readLine(name string, text []byte) (isValid bool) {
	var line auditLine
	if json.Unmarshal(text, &line) != nil {
		return false
	}
	if line.Gap != nil {
		a.gapAfter = &line.Gap.After
		return true
	}
	position, err := api.ParsePosition(line.Token)
	c, at := line.change(), place{position, line.Time, line.Change - 1}
	if err != nil || c == nil {
		return false
	}
	isNeeded := a.loss.has(at) && (at.Epoch != a.loss.base.Epoch || at.Revision > a.covered)
	if a.gapAfter != nil && isNeeded && at.Revision > *a.gapAfter { // after a recovery, a log starts over instead
		a.gap("%s lacks the events between revisions %d and %d", name, *a.gapAfter, at.Revision)
	}
	a.gapAfter, a.isJoined = nil, a.isJoined || a.loss.isBefore(at) || at.Epoch == a.loss.base.Epoch && at.Revision <= a.covered+1
	a.reachesBase = a.reachesBase || at.Epoch == a.loss.base.Epoch && (a.loss.has(at) || at.time.UnixMilli() >= a.loss.base.Time)
	if line.Mapped {
		a.loss.addMapped(at, line.Organisation, c)
	} else {
		a.loss.add(at, line.Organisation, c)
	}
	if id := (lineID{position, line.Change, line.Part}); isNeeded && !a.seen[id] {
		if _, isKnown := a.missing[position]; !isKnown {
			a.missing[position] = line.Of
		}
		if whole := (lineID{position, line.Change, 0}); !a.seen[whole] {
			a.seen[whole] = true
			a.missing[position] += max(line.Parts, 1) - 1
		}
		a.seen[id] = true
		a.missing[position]--
	}
	return true
}

func (a *auditReader) findGaps() {
	if !a.isJoined {
		a.gap("no audit log goes back to revision %d of epoch %s", a.covered, a.LostEpoch)
	}
	var partial, skipped, holes []string
	previous := a.covered
	for _, at := range slices.SortedFunc(maps.Keys(a.missing), func(x, y api.Position) int { return cmp.Compare(x.Revision, y.Revision) }) {
		if a.missing[at] > 0 {
			partial = append(partial, fmt.Sprint(at.Revision))
		}
		if at.Revision > previous+1+maxQuietRevisions {
			holes = append(holes, fmt.Sprint(previous+1, "-", at.Revision-1))
		} else if at.Revision > previous+1 {
			skipped = append(skipped, strings.TrimSuffix(fmt.Sprint(previous+1, "-", at.Revision-1), fmt.Sprint("-", previous+1)))
		}
		previous = max(previous, at.Revision)
	}
	if len(holes) > 0 {
		a.gap("the audit logs have no record of revisions %s: a file may be missing", firstOf(holes))
	}
	if len(partial) > 0 {
		a.gap("the audit logs have only some changes of these revisions: %s", firstOf(partial))
	}
	if len(skipped) > 0 {
		a.Notes = append(a.Notes, "the audit logs have no record of these revisions, as for writes that change nothing: "+firstOf(skipped))
	}
}

func firstOf(all []string) string {
	if len(all) > maxListedGaps {
		return fmt.Sprintf("%s and %d more", strings.Join(all[:maxListedGaps], ", "), len(all)-maxListedGaps)
	}
	return strings.Join(all, ", ")
}
