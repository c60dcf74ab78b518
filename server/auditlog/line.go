package auditlog

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	historyv1 "github.com/remit-io/remit/proto/history/v1"
	"github.com/remit-io/remit/server/internal/tokens"
)

// timeFormat is RFC 3339 with milliseconds.
const timeFormat = "2006-01-02T15:04:05.000Z"

// Time is a time as lines have it.
func Time(t time.Time) string { return t.UTC().Format(timeFormat) }

// A changeLine is one change. The order of the fields is that in the line. Never change their names:
// people search for them.
type changeLine struct {
	Time           string `json:"time"`
	Epoch          string `json:"epoch"` // of the change, which can be older than that of the cluster
	Revision       uint64 `json:"revision"`
	Token          string `json:"token"`
	Change         int    `json:"change"` // its number within the event
	Of             int    `json:"of"`     // how many the event has
	OrganisationID string `json:"organisation_id,omitempty"`
	Project        string `json:"project,omitempty"`
	Action         string `json:"action"`
	Type           string `json:"type"`
	Escalation     bool   `json:"escalation,omitempty"`
	Principal      string `json:"principal,omitempty"`
	Everyone       bool   `json:"everyone,omitempty"` // whether the grant or stop is that of everyone
	Resource       string `json:"resource,omitempty"`

	// The ids are in the order of the names. Lists of texts are easier to search than lists of objects.
	Permissions          []string `json:"permissions,omitempty"`
	PermissionIDs        []string `json:"permission_ids,omitempty"`
	RemovedPermissions   []string `json:"removed_permissions,omitempty"`
	RemovedPermissionIDs []string `json:"removed_permission_ids,omitempty"`
	Roles                []string `json:"roles,omitempty"`
	RoleIDs              []string `json:"role_ids,omitempty"`
	RemovedRoles         []string `json:"removed_roles,omitempty"`
	RemovedRoleIDs       []string `json:"removed_role_ids,omitempty"`

	ID string `json:"id,omitempty"`
	record
	Before *record `json:"before,omitempty"`

	Call       string `json:"call,omitempty"`
	KeyID      string `json:"key_id,omitempty"`
	KeyName    string `json:"key_name,omitempty"`
	Person     string `json:"person,omitempty"` // the principal of who was signed in
	Mapped     bool   `json:"mapped,omitempty"` // a mapping's relay made the change
	Address    string `json:"address,omitempty"`
	OnBehalfOf string `json:"on_behalf_of,omitempty"`
	Reason     string `json:"reason,omitempty"`

	// Cause is the move, rename or removal that the change is a part of.
	Cause     string `json:"cause,omitempty"`
	CauseFrom string `json:"cause_from,omitempty"`
	CauseTo   string `json:"cause_to,omitempty"`
	// The oldest and the newest revision that an undo takes back. There can be thousands, too many for each line.
	UndoesFrom uint64 `json:"undoes_from,omitempty"`
	UndoesTo   uint64 `json:"undoes_to,omitempty"`

	part
}

// lists are the names and ids that belong together.
func (l *changeLine) lists() [][2]*[]string {
	return [][2]*[]string{
		{&l.Permissions, &l.PermissionIDs}, {&l.RemovedPermissions, &l.RemovedPermissionIDs},
		{&l.Roles, &l.RoleIDs}, {&l.RemovedRoles, &l.RemovedRoleIDs},
	}
}

func (l changeLine) items() (all int) {
	for _, list := range l.lists() {
		all += len(*list[0])
	}
	return all
}

func (l changeLine) between(from, to int, number part) any {
	l.part = number
	for _, list := range l.lists() {
		sameFrom, sameTo := from, to
		*list[1] = within(*list[1], &sameFrom, &sameTo)
		*list[0] = within(*list[0], &from, &to)
	}
	return l
}

// A record is what a record says.
type record struct {
	Name          string         `json:"name,omitempty"`
	Description   string         `json:"description,omitempty"`
	Sensitive     bool           `json:"sensitive,omitempty"`
	Quotas        *quotas        `json:"quotas,omitempty"`
	HistoryLimits *historyLimits `json:"history_limits,omitempty"`
	RateLimits    *rateLimits    `json:"rate_limits,omitempty"`
	Conditions    []string       `json:"conditions,omitempty"`  // of a role
	Actor         string         `json:"actor,omitempty"`       // who acts with a key
	Until         string         `json:"until,omitempty"`       // when a grant, a membership, a link or a key ends by itself
	Parent        string         `json:"parent,omitempty"`      // of a link
	Backup        bool           `json:"backup,omitempty"`      // of a key
	Like          string         `json:"like,omitempty"`        // what a permission was split from
	OccurredAt    string         `json:"occurred_at,omitempty"` // when something happened to a node
	// These are the limits of a link. A deleted role has only its ID.
	HoldersOf   string `json:"holders_of,omitempty"`
	HoldersOfID string `json:"holders_of_id,omitempty"`
	UpTo        string `json:"up_to,omitempty"`
	UpToID      string `json:"up_to_id,omitempty"`
	// These are the rules of a permission. A requirement is the required permission's name, followed by " on " and its pattern if it has one.
	Requirements []string `json:"requirements,omitempty"`
	Reserved     bool     `json:"reserved,omitempty"`
	// TenantGrantable is a role's.
	TenantGrantable bool `json:"tenant_grantable,omitempty"`
	// Resource types can exceed any line, so a line has only the SHA-256 of their JSON form.
	TypesSHA256 string `json:"types_sha256,omitempty"`
	Enforced    *bool  `json:"enforced,omitempty"`
}

// quotas are those of an organisation. 0 stands for the default.
type quotas struct {
	Grants   int64 `json:"grants"`
	Bytes    int64 `json:"bytes"`
	Keys     int64 `json:"keys"`
	Projects int64 `json:"projects"`
}

// historyLimits are those of the cluster. 0 stands for the default, and for any age.
type historyLimits struct {
	MaxBytes      int64 `json:"max_bytes"`
	MaxAgeSeconds int64 `json:"max_age_seconds"`
}

// rateLimits are calls in a minute. 0 leaves them to the organisation or the cluster, and -1 is no limit.
type rateLimits struct {
	Checks     int32 `json:"checks"`
	Management int32 `json:"management"`
	Bulk       int32 `json:"bulk"`
}

// A gapLine stands for events that the history did not keep long enough.
type gapLine struct {
	Gap *gap `json:"gap"`
}

type gap struct {
	// After and Epoch are those of the last line before the gap.
	After uint64 `json:"after"`
	Epoch string `json:"epoch,omitempty"`
}

// epochOf returns the epoch of a revision token, or the empty string if it is invalid. Lines of earlier releases have only the token.
func epochOf(token string) string {
	t, ok := tokens.Parse(token)
	if !ok {
		return ""
	}
	return t.Epoch.String()
}

// lineOf returns one change of an event, by its index.
func lineOf(event *historyv1.Event, i int) changeLine {
	change := event.GetChanges()[i]
	line := changeLine{
		Time: event.GetTime().AsTime().Format(timeFormat), Epoch: epochOf(event.GetToken()),
		Revision: event.GetRevision(), Token: event.GetToken(), Change: i + 1, Of: len(event.GetChanges()),
		OrganisationID: event.GetOrganisationId(), Project: change.GetProjectName(),
		Action:     strings.ToLower(change.GetAction().String()),
		Type:       strings.ToLower(change.GetType().String()),
		Escalation: change.GetEscalation(),
		Principal:  change.GetPrincipalId(), Everyone: change.GetEveryone(), Resource: change.GetResourceUri(),
		ID: change.GetId(), record: recordOf(change.GetRecord()),
		Call: event.GetCall(), KeyID: event.GetKeyId(), KeyName: event.GetKeyName(), Person: event.GetPerson(), Mapped: event.GetMapped(), Address: event.GetAddress(),
		OnBehalfOf: event.GetOnBehalfOf(), Reason: event.GetReason(),
	}
	line.Permissions, line.PermissionIDs = namesAndIDs(change.GetPermissions())
	line.RemovedPermissions, line.RemovedPermissionIDs = namesAndIDs(change.GetRemovedPermissions())
	line.Roles, line.RoleIDs = namesAndIDs(change.GetRoles())
	line.RemovedRoles, line.RemovedRoleIDs = namesAndIDs(change.GetRemovedRoles())
	if cause := change.GetCause(); cause != nil {
		line.Cause, line.CauseFrom, line.CauseTo = strings.ToLower(cause.GetType().String()), cause.GetFrom(), cause.GetTo()
	}
	if undoes := event.GetUndoes(); len(undoes) > 0 {
		line.UndoesFrom, line.UndoesTo = undoes[0], undoes[len(undoes)-1]
	}
	if change.GetBefore() != nil {
		before := recordOf(change.GetBefore())
		line.Before = &before
	}
	return line
}

func recordOf(r *historyv1.Record) record {
	all := record{
		Name: r.GetName(), Description: r.GetDescription(), Sensitive: r.GetSensitive(),
		Conditions: r.GetConditions(), Actor: r.GetActorId(), Parent: r.GetParentUri(), Reserved: r.GetReserved(), Backup: r.GetBackup(),
		Like: r.GetLike().GetName(), TenantGrantable: r.GetTenantGrantable(),
		HoldersOf: r.GetHoldersOf().GetName(), HoldersOfID: r.GetHoldersOf().GetId(), UpTo: r.GetUpTo().GetName(), UpToID: r.GetUpTo().GetId(),
	}
	for _, required := range r.GetRequirements() {
		text := required.GetName()
		if on := required.GetOn(); on != "" {
			text += " on " + on
		}
		all.Requirements = append(all.Requirements, text)
	}
	if types := r.GetResourceTypes(); types != "" {
		all.TypesSHA256, all.Enforced = fmt.Sprintf("%x", sha256.Sum256([]byte(types))), r.Enforced
	}
	if until := r.GetUntil(); until != nil {
		all.Until = Time(until.AsTime())
	}
	if at := r.GetOccurredAt(); at != nil {
		all.OccurredAt = Time(at.AsTime())
	}
	if q := r.GetQuotas(); q != nil {
		all.Quotas = &quotas{Grants: q.GetGrants(), Bytes: q.GetBytes(), Keys: q.GetKeys(), Projects: q.GetProjects()}
	}
	if l := r.GetHistoryLimits(); l != nil {
		all.HistoryLimits = &historyLimits{l.GetMaxBytes(), int64(l.GetMaxAge().AsDuration().Seconds())}
	}
	if l := r.GetRateLimits(); l != nil {
		all.RateLimits = &rateLimits{l.GetChecks(), l.GetManagement(), l.GetBulk()}
	}
	return all
}

func namesAndIDs(records []*historyv1.NamedRecord) (names, ids []string) {
	for _, r := range records {
		names, ids = append(names, r.GetName()), append(ids, r.GetId())
	}
	return names, ids
}

// encode returns a line with its end. The same event has the same bytes on every node.
func encode(line any) []byte {
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(line); err != nil {
		panic(fmt.Sprintf("a line of the audit log cannot be encoded: %v", err)) // it has only texts and numbers
	}
	return text.Bytes()
}
