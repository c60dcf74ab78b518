package eventtext

import (
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/testing/eventtest"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// eventWords has the line for each scenario of server/internal/recordtest.
var eventWords = map[string]string{
	"abandon a restore":                  "deleted a backup to restore",
	"activate a user":                    "activated user corp/anna",
	"add a member":                       "added anna to group:eng",
	"add a provider":                     "created provider partner (issuer https://partner.example.com, client console, subject claim sub)",
	"add a requirement":                  "made permission doc.read require doc.write",
	"add a requirement on a path":        "made permission doc.read require doc.write on '/*'",
	"begin a restore":                    "created a backup to restore",
	"change a display name":              "changed the display name of /docs/1 from Salaries to Payroll",
	"change a provider":                  "changed provider corp (client portal)",
	"change resource types":              "added resource type folder; changed resource type doc",
	"change the name of a principal":     "changed the display name of anna from 'Anna Berg' to 'Anna Lind'",
	"close a resource":                   "closed /docs/1",
	"create a group":                     "created group:ops",
	"create a key":                       "created key deploy",
	"create a backup key":                "created backup key backup in project remit",
	"create a permission":                "created permission doc.share",
	"create a project":                   "created project test",
	"create a role":                      "created role writer (+doc.write)",
	"create a scoped group":              "created group:ops@/docs",
	"create a scoped role":               "created role writer@/docs (+doc.write)",
	"create an organisation":             "created organisation globex",
	"create the cluster":                 "created the cluster",
	"deactivate a user":                  "deactivated user corp/anna",
	"declare resource types":             "added resource type doc",
	"delete a group":                     "deleted group:eng",
	"delete a permission":                "deleted permission doc.read",
	"delete a permission with rules":     "deleted permission doc.write (reserved, requires doc.read)",
	"delete a project":                   "deleted project staging",
	"delete a provider":                  "deleted provider partner",
	"delete a role":                      "deleted role reader (-doc.read)",
	"delete an organisation":             "deleted organisation globex",
	"deprovision a group":                "deleted group:corp/staff",
	"deprovision a member":               "removed corp/anna from group:corp/staff",
	"deprovision a user":                 "deleted user corp/anna",
	"describe a group":                   "set the description of group:eng to \"Engineers\"",
	"enforce resource types":             "enforced the resource types",
	"expire a grant":                     "expired role reader of anna on /docs",
	"expire a membership":                "expired the membership of anna in group:eng",
	"grant":                              "granted role reader to anna on /docs",
	"grant in a transaction":             "granted role reader to anna on /docs",
	"grant in bulk":                      "granted role reader to anna on /docs",
	"grant to everyone":                  "granted role reader to everyone on /docs",
	"grant with an expiry":               "granted role reader to anna on /docs until 2100-01-01T12:00:00Z",
	"invalidate a key":                   "invalidated key ci",
	"hold the cluster":                   "put the cluster on hold",
	"release the cluster":                "released the cluster from its hold",
	"confirm a repair":                   "repeated the lost removals of organisation 10000000-0000-0000-0000-000000000000",
	"limit the history":                  "limited the history to 2.0 MiB",
	"limit the rate of a key":            "set the rate limits of key ci to bulk 7 per minute",
	"limit the rates of the cluster":     "set the rate limits of the cluster to checks 10000, management 1000, bulk 100 per minute",
	"link a resource":                    "linked /docs/1 to /folders/1",
	"mark a permission as sensitive":     "marked permission doc.write as sensitive",
	"move a resource":                    "revoked role reader from anna on /docs (move of /docs to /archive)",
	"move a resource to another parent":  "unlinked /docs/1 from /folders/1", // an example has only one change
	"name a principal":                   "set the display name of anna to 'Anna Berg'",
	"narrow a role":                      "changed role reader (-doc.read)",
	"open a resource":                    "opened /docs/1, which was closed",
	"provision a group":                  "created group:corp/sales",
	"provision a member":                 "added corp/anna to group:corp/staff",
	"provision a user":                   "created user corp/ben",
	"raise the level":                    "changed the cluster",
	"release a reserved permission":      "marked permission doc.write as not reserved",
	"remove a display name":              "removed the display name of /docs/1, which was Salaries",
	"remove a member":                    "removed anna from group:eng",
	"remove a named principal":           "removed the display name of anna, which was 'Anna Berg' (removal of anna)",
	"remove a parent":                    "unlinked /docs/1 from /folders/1 (removal of /folders/1)",
	"remove a principal":                 "revoked role reader from anna on /docs (removal of anna)",
	"remove a principal from a resource": "revoked role reader from anna on /docs (removal of anna from /docs)",
	"remove a requirement":               "made permission doc.read no longer require doc.write",
	"remove a resource":                  "revoked role reader from anna on /docs (removal of /docs)",
	"remove resource types":              "removed resource type doc",
	"remove the name of a principal":     "removed the display name of anna, which was 'Anna Berg'",
	"rename a permission":                "renamed permission doc.write to doc.edit",
	"rename a provisioned group":         "renamed group:corp/staff to group:corp/crew",
	"rename a user":                      "renamed user corp/anna to corp/anne",
	"rename an organisation":             "renamed organisation default to initech",
	"reserve a permission":               "marked permission doc.write as reserved",
	"restore":                            "restored a backup, which replaced all data",
	"revoke all grants":                  "revoked role reader from anna on /docs",
	"revoke all grants below":            "revoked role reader from anna on /docs",
	"revoke":                             "revoked role reader from anna on /docs",
	"set a display name":                 "set the display name of /docs/1 to Salaries",
	"set conditions":                     "limited role reader to 'amount <= 500'",
	"set quotas":                         "changed the quotas of organisation default",
	"set the expiry of a grant":          "set the expiry of role reader of anna on /docs to 2100-01-01T12:00:00Z",
	"set the expiry of a key":            "set the expiry of key ci to 2100-01-01T12:00:00Z",
	"set the expiry of a membership":     "set the expiry of the membership of anna in group:eng to 2100-01-01T12:00:00Z",
	"sign a review":                      "reviewed access to /docs, kept 4 and removed 1 (report ab00000000000000000000000000000000000000000000000000000000000000)",
	"start a permission of everyone":     "lifted the stop of everyone on /docs/1 for doc.read",
	"start a permission on a resource":   "lifted the stop of anna on /docs/1 for doc.read",
	"start a principal":                  "started anna, which was stopped",
	"start a principal on a resource":    "lifted the stop of anna on /docs/1",
	"start everyone on a resource":       "lifted the stop of everyone on /docs/1",
	"stop a permission of everyone":      "stopped everyone on /docs/1 for doc.read",
	"stop a permission on a resource":    "stopped anna on /docs/1 for doc.read, doc.write",
	"stop a principal":                   "stopped anna",
	"stop a principal on a resource":     "stopped anna on /docs/1",
	"stop everyone on a resource":        "stopped everyone on /docs/1",
	"split a permission":                 "created permission doc.list like doc.read, in all roles, grants and stops that had it",
	"undo a split":                       "deleted permission doc.list",
	"undelete a permission":              "created permission doc.read",
	"undelete a role":                    "created role reader (+doc.read)",
	"unlink a resource":                  "unlinked /docs/1 from /folders/1",

	"lift a stop on a resource that a mapping keeps": "withdrew from the stop of anna on /docs/1, which a mapping keeps",
	"open a resource that a mapping keeps closed":    "withdrew from closing /docs/1, which a mapping keeps closed",
	"start a principal whom a mapping keeps stopped": "withdrew from the stop of anna, which a mapping keeps",

	"link a resource for the holders of a pass": "linked /docs/1 to /folders/1 for holders of doc.write",
	"link a resource up to a role":              "linked /docs/1 to /folders/1 up to role reader",
	"link a resource with an expiry":            "linked /docs/1 to /folders/1 until 2100-01-01T12:00:00Z",
	"limit a link":                              "unlinked /docs/1 from /folders/1",
	"delete a limited link":                     "unlinked /docs/1 from /folders/1 up to role reader",
	"set the expiry of a link":                  "set the expiry of the link from /docs/1 to /folders/1 up to role reader to 2100-01-01T12:00:00Z",
	"expire a link":                             "expired the link from /docs/1 to /folders/1 up to role reader",

	"add a node":          "added node node4 (as a replica)",
	"demote a node":       "demoted node node4 to a replica",
	"download a snapshot": "downloaded a snapshot from node node4 (revision 7)",
	"promote a node":      "promoted node node4 to a voter",
	"recover the cluster": "recovered the cluster from the data directory of node node4",
	"remove a node":       "removed node node4 (forced)",
	"transfer leadership": "transferred leadership to node node4",
}

func TestRemovalOfScopeHasWords(t *testing.T) {
	removal := &historyv1.Cause{Type: historyv1.CauseType_RESOURCE_REMOVED, From: "/ws/1"}
	e := &historyv1.Event{Changes: []*historyv1.Change{
		{Action: historyv1.Action_DELETED, Type: historyv1.RecordType_GROUP, Record: &historyv1.Record{Name: "group:eng@/ws/1"}, Cause: removal},
		{Action: historyv1.Action_DELETED, Type: historyv1.RecordType_ROLE, Record: &historyv1.Record{Name: "reviewer@/ws/1"}, Cause: removal},
	}}
	for i, want := range []string{"deleted group:eng@/ws/1 (removal of /ws/1)", "deleted role reviewer@/ws/1 (removal of /ws/1)"} {
		if got := Lines(e, "production")[i]; !strings.HasSuffix(got, " "+want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestEveryEventHasWords(t *testing.T) {
	inUTC(t)
	got := map[string]string{}
	for _, e := range eventtest.Examples(t) {
		_, got[e.Name], _ = strings.Cut(Lines(e.Event, "production")[0], ": ")
	}
	eventtest.Compare(t, got, eventWords)
}

// Moves leave fewer lines than the node has sent changes.
func TestShortenedMoves(t *testing.T) {
	lines, _ := Shortened([]string{"a move", "another"}, 1, 3, "-o json")
	if len(lines) != 3 || !strings.Contains(lines[2], "1 more") {
		t.Errorf("got %q", lines)
	}
}
