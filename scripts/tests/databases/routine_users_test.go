package databases

import (
	"fmt"
	"strconv"
	"strings"
)

// The users whom no operation changes. Each of their rows has the user's ID as its key.
const (
	otherTenantUser = 9_000_001
	sameTenantUser  = 9_000_002
	firstLeaver     = 9_000_003
	leavers         = 300 // lose and regain access in turn
)

// probedUsers gives each of those users a row in every table, so that a rescan of any table concerns them.
var probedUsers = fmt.Sprintf(`
	CREATE TEMP TABLE probed ON COMMIT DROP AS
		SELECT id, CASE id WHEN %[1]d THEN 2 ELSE 1 END AS tenant FROM generate_series(%[1]d, %[2]d) id;
	INSERT INTO users SELECT id FROM probed;
	INSERT INTO members SELECT id, tenant, id, 'viewer' FROM probed;
	INSERT INTO pages SELECT id, tenant FROM probed;
	INSERT INTO page_shares SELECT id, id, id FROM probed;
	INSERT INTO doc_shares SELECT id, tenant, id, id FROM probed`, otherTenantUser, firstLeaver+leavers-1)

// A routineCheck has the hand-written SQL that decides it. In that and in the resource, :user is the user's ID.
type routineCheck struct {
	user                 int
	permission, resource string
	truth                string
}

func withUser(text string, user int) string {
	return strings.ReplaceAll(text, ":user", strconv.Itoa(user))
}

const (
	isMember     = `EXISTS (SELECT FROM members m JOIN users u ON u.id = user_id WHERE m.id = :user AND active AND NOT suspended)`
	isEditor     = isMember + ` AND EXISTS (SELECT FROM members WHERE id = :user AND role = 'editor')`
	hasPageShare = `EXISTS (SELECT FROM page_shares s JOIN pages p ON p.id = page_id WHERE s.id = :user)`
	hasDocShare  = `EXISTS (SELECT FROM doc_shares WHERE id = :user)`
)

// bystanderChecks read no table, so they go on while an operation locks one.
func bystanderChecks(user int, tenant string) []routineCheck {
	return []routineCheck{
		{user, "read", tenant + "/root", "true"},
		{user, "write", tenant + "/root", "false"},
		{user, "read", tenant + "/page/:user", "true"},
		{user, "read", tenant + "/doc/:user", "true"},
	}
}

// editorChecks cover a sample of the editors in tenant 1.
func editorChecks(unit int) (all []routineCheck) {
	for user := unit + 1; user <= 2*unit; user += unit / 100 {
		all = append(all, routineCheck{user, "read", "/ws/1/root", isMember}, routineCheck{user, "write", "/ws/1/root", isEditor})
	}
	return all
}

// routineRevocations are the ways in which a leaver loses access. They involve every trigger.
var routineRevocations = []struct {
	name            party
	resource, truth string
	revoke, restore string
}{
	{
		"removed members", "/ws/1/root", isMember,
		`DELETE FROM members WHERE id = :user`,
		`INSERT INTO members VALUES (:user, 1, :user, 'viewer') ON CONFLICT DO NOTHING`,
	},
	{
		"suspended members", "/ws/1/root", isMember,
		`UPDATE members SET suspended = true WHERE id = :user`,
		`UPDATE members SET suspended = false WHERE id = :user`,
	},
	{
		"deactivated users", "/ws/1/root", isMember,
		`UPDATE users SET active = false WHERE id = :user`,
		`UPDATE users SET active = true WHERE id = :user`,
	},
	{
		"deleted page shares", "/ws/1/page/:user", hasPageShare,
		`DELETE FROM page_shares WHERE id = :user`,
		// One operation replaces user_id with grantee_id. This writes whichever of them exist.
		`INSERT INTO page_shares
		SELECT * FROM json_populate_record(NULL::page_shares, '{"id": :user, "page_id": :user, "user_id": :user, "grantee_id": :user}')
		ON CONFLICT DO NOTHING`,
	},
	{
		"deleted pages", "/ws/1/page/:user", hasPageShare,
		`DELETE FROM pages WHERE id = :user`,
		`INSERT INTO pages VALUES (:user, 1) ON CONFLICT DO NOTHING`,
	},
	{
		"deleted document shares", "/ws/1/doc/:user", hasDocShare,
		`DELETE FROM doc_shares WHERE id = :user`,
		`INSERT INTO doc_shares VALUES (:user, 1, :user, :user) ON CONFLICT DO NOTHING`,
	},
}

// Ordinary writes change the tenants from 3 on. They leave the rows with the lowest IDs to the operations.
const reservedRows = 200

var ordinaryWrites = []string{
	`UPDATE members SET role = CASE role WHEN 'viewer' THEN 'editor' ELSE 'viewer' END::member_role WHERE id = :user AND workspace_id > 2`,
	`UPDATE members SET note = 'seen' WHERE id = :user AND workspace_id > 2`,
	`INSERT INTO doc_shares (workspace_id, doc_id, user_id) VALUES (3 + :user % 198, :user, :user)`,
	`DELETE FROM doc_shares WHERE id = :user AND workspace_id > 2`,
	`INSERT INTO pages (workspace_id) VALUES (3 + :user % 198)`,
	`UPDATE pages SET title = 'new' WHERE id = :user`,
	`INSERT INTO users DEFAULT VALUES`,
	`DELETE FROM page_shares WHERE id = :user`,
}

// namesTenant reports whether a write is to a table with a tenant column.
func namesTenant(statement string) bool {
	return !strings.Contains(statement, " users ") && !strings.Contains(statement, " page_shares ")
}
