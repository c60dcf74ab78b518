package databases

import "slices"

// A mappingScenario is an interleaving that random timing would rarely produce, for the application "portal".
//
// In its SQL, :a and :b are two users, :t, :u and :v are the three tenants, :c is a document, and :n is an unused number.
// Most requests are those of user :a in tenant :t.
type mappingScenario struct {
	name string
	// given follows isolateUser, and is delivered before the changes.
	given string
	// changes are transactions, and play decides when they commit.
	changes []string
	play    func(*scenarioRun)
	// locked is a table that the relay cannot read in the rounds after the last change.
	locked   string
	concerns concern
	// delivers is a record that must not be held.
	delivers string
	cleanUp  string
}

// A concern says whose requests may fail during a scenario. All others are bystanders.
type concern int

const (
	concernsAnybody concern = iota
	concernsTenant          // :t, and those that are linked below it
	concernsUser            // :a
	concernsNobody
)

// These changes stand for random statements of the application.
const (
	anyWrites       = "writes"
	anyBulkChange   = "bulk"
	anyMigration    = "migration"
	anyUserWrites   = "writes of a user"
	anyTenantWrites = "writes in a tenant"
)

// userWrites concern only user :a, once isolateUser has run.
var userWrites = []string{
	`INSERT INTO users VALUES (:a, ':a', true) ON CONFLICT (id) DO UPDATE SET disabled = NOT users.disabled`,
	`INSERT INTO members VALUES (:t, :a, false), (:u, :a, true) ON CONFLICT (ws, user_id) DO UPDATE SET suspended = NOT members.suspended`,
	`DELETE FROM members WHERE user_id = :a`,
	`INSERT INTO shares VALUES (:t, :c, :a, 'viewer'), (:u, :c, :a, 'editor')`,
	`UPDATE shares SET ws = :v, role = 'viewer' WHERE user_id = :a`,
	`DELETE FROM shares WHERE user_id = :a`,
	`INSERT INTO bans VALUES (:a) ON CONFLICT DO NOTHING`,
	`DELETE FROM bans WHERE user_id = :a`,
	`INSERT INTO reviews VALUES (:t, :c, :a, :a)`,
	`DELETE FROM reviews WHERE author_id = :a`,
	`INSERT INTO watchers SELECT id, :a FROM topics ON CONFLICT DO NOTHING`,
	`DELETE FROM watchers WHERE user_id = :a`,
	`INSERT INTO assignees VALUES (:a, :c) ON CONFLICT (seat_id, doc) DO UPDATE SET hours = 1 - assignees.hours`,
	`DELETE FROM assignees WHERE seat_id = :a`,
	`INSERT INTO crew VALUES (:a) ON CONFLICT DO NOTHING`,
	`DELETE FROM crew WHERE seat_id = :a`,
}

// tenantWrites concern only tenant :t.
var tenantWrites = []string{
	`INSERT INTO members VALUES (:t, :b, false) ON CONFLICT (ws, user_id) DO UPDATE SET suspended = NOT members.suspended`,
	`DELETE FROM members WHERE ws = :t`,
	`UPDATE shares SET user_id = :b WHERE ws = :t`,
	`DELETE FROM reviews WHERE ws = :t`,
	`DELETE FROM topics WHERE ws = :t`,
	`DELETE FROM assignees WHERE seat_id IN (SELECT id FROM seats WHERE ws = :t)`,
	`INSERT INTO crew_docs VALUES (:t, :c) ON CONFLICT DO NOTHING`,
	`DELETE FROM crew_docs WHERE ws = :t`,
	`INSERT INTO docs VALUES (:t, 1, 'a'), (:t, 2, 'aa'), (:t, 3, 'aaa'), (:t, 4, 'ab') ON CONFLICT DO NOTHING`,
	`DELETE FROM docs WHERE ws = :t AND id = :c`,
	`INSERT INTO secrets VALUES (:t, :c + 1) ON CONFLICT DO NOTHING`,
	`DELETE FROM secrets WHERE ws = :t`,
	`DELETE FROM mirrors WHERE ws = :t`,
}

// isolateUser leaves user :a with only seat :a in tenant :t, so that no other grant or restriction hides a wrong decision.
const isolateUser = `
	DELETE FROM users WHERE id = :a;
	DELETE FROM members WHERE user_id = :a;
	DELETE FROM shares WHERE user_id = :a;
	DELETE FROM bans WHERE user_id = :a;
	DELETE FROM reviews WHERE :a IN (author_id, reviewer_id);
	DELETE FROM watchers WHERE user_id = :a;
	DELETE FROM assignees WHERE seat_id = :a;
	DELETE FROM blocks WHERE seat_id = :a;
	DELETE FROM crew WHERE seat_id = :a;
	DELETE FROM recusals WHERE user_id = :a;
	DELETE FROM secrets WHERE ws = :t;
	DELETE FROM seats WHERE :a IN (id, user_id);
	INSERT INTO seats VALUES (:a, :t, :a);`

// Statements that several scenarios have.
const (
	addShare         = `INSERT INTO shares VALUES (:t, :c, :a);`
	addShareAbove    = `DELETE FROM mirrors; INSERT INTO shares VALUES (:u, :c, :a);`
	deleteShare      = `DELETE FROM shares WHERE user_id = :a;`
	addAssignee      = `INSERT INTO assignees VALUES (:a, :c);`
	updateAssignee   = `UPDATE assignees SET hours = hours + 1 WHERE seat_id = :a;`
	deleteAssignee   = `DELETE FROM assignees WHERE seat_id = :a;`
	addWatcher       = `INSERT INTO topics VALUES (:n, :t, :c); INSERT INTO watchers VALUES (:n, :a);`
	addBlock         = `INSERT INTO blocks VALUES (:a, :c);`
	deleteTopic      = `DELETE FROM topics WHERE id = :n;`
	addRecusal       = `INSERT INTO recusals VALUES (:n, :a);`
	addDispute       = `INSERT INTO disputes VALUES (:n, :t, :c);`
	joinCrew         = `INSERT INTO crew VALUES (:a);`
	grantToCrew      = `INSERT INTO crew_docs VALUES (:t, :c) ON CONFLICT DO NOTHING;`
	revokeFromCrew   = `DELETE FROM crew_docs WHERE ws = :t;`
	addMirror        = `INSERT INTO mirrors VALUES (:t, 5, :u, :c);`
	giveSeatAway     = `UPDATE seats SET user_id = :b WHERE id = :a;`
	takeSeatBack     = `UPDATE seats SET user_id = :a WHERE id = :a;`
	deleteSeat       = `DELETE FROM seats WHERE id = :a;`
	addTree          = `DELETE FROM docs WHERE ws = :t; INSERT INTO docs VALUES (:t, 1, 'a'), (:t, 2, 'aa'), (:t, 3, 'aaa');`
	addMember        = `INSERT INTO members VALUES (:t, :a, false);`
	assignCrowd      = `INSERT INTO seats SELECT n, :t, n FROM crowd; INSERT INTO assignees SELECT n, :c FROM crowd;`
	unassignCrowd    = `DELETE FROM assignees WHERE seat_id >= 1000;`
	unseatCrowd      = `DELETE FROM seats WHERE id >= 1000;`
	manyMarkers      = `INSERT INTO assignees SELECT n, 1 FROM crowd; UPDATE assignees SET hours = 2 WHERE seat_id >= 1200;` + unassignCrowd
	detachShares     = `ALTER TABLE shares DETACH PARTITION shares_:t;`
	attachShares     = `ALTER TABLE shares ATTACH PARTITION shares_:t FOR VALUES IN (:t);`
	alwaysOnTruncate = `ALTER TABLE assignees ENABLE ALWAYS TRIGGER remit_sync_truncate;`
	swapReviewers    = `ALTER TABLE reviews RENAME author_id TO other;
		ALTER TABLE reviews RENAME reviewer_id TO author_id;
		ALTER TABLE reviews RENAME other TO reviewer_id;`
	swapRoleNames = `ALTER TYPE share_role RENAME VALUE 'viewer' TO 'other';
		ALTER TYPE share_role RENAME VALUE 'editor' TO 'viewer';
		ALTER TYPE share_role RENAME VALUE 'other' TO 'editor';`
)

func mappingScenarios() []mappingScenario {
	return slices.Concat(rowScenarios, harmlessScenarios, harmfulDDLScenarios, raceScenarios, holdScenarios, randomScenarios, randomScenarios)
}

// rowScenarios revoke through each kind of table.
var rowScenarios = []mappingScenario{
	{
		name:     "rows: a share goes to another user",
		given:    addShare,
		changes:  []string{`UPDATE shares SET user_id = 99 WHERE user_id = :a`},
		play:     (*scenarioRun).whileStopped,
		concerns: concernsUser,
		cleanUp:  `DELETE FROM shares WHERE user_id = 99`,
	},
	{
		name:     "rows: a stop in all tenants",
		given:    addShare,
		changes:  []string{`INSERT INTO users VALUES (:a, ':a', true)`},
		play:     (*scenarioRun).whileStopped,
		concerns: concernsUser,
	},
	{
		name:     "rows: an insert into an anti-join",
		given:    addShare,
		changes:  []string{`INSERT INTO bans VALUES (:a)`},
		play:     (*scenarioRun).whileStopped,
		concerns: concernsUser,
	},
	{
		name:     "rows: the second user of a row",
		given:    `INSERT INTO reviews VALUES (:t, :c, 99, :a)`,
		changes:  []string{`DELETE FROM reviews WHERE reviewer_id = :a`},
		play:     (*scenarioRun).whileStopped,
		concerns: concernsUser,
	},
	{
		name:     "rows: a tenant through a lookup",
		given:    addWatcher,
		changes:  []string{`DELETE FROM watchers WHERE user_id = :a`},
		play:     (*scenarioRun).whileStopped,
		concerns: concernsUser,
	},
	{
		name:     "rows: a user through a lookup",
		given:    addAssignee,
		changes:  []string{deleteAssignee},
		play:     (*scenarioRun).whileStopped,
		concerns: concernsUser,
	},
	{
		name:     "rows: a changed lookup",
		given:    addAssignee,
		changes:  []string{`UPDATE seats SET ws = :u WHERE id = :a`},
		play:     (*scenarioRun).whileStopped,
		concerns: concernsUser,
	},
	{
		name:     "rows: a changed lookup without a user",
		given:    addWatcher,
		changes:  []string{`UPDATE topics SET ws = :u WHERE id = :n`},
		play:     (*scenarioRun).whileStopped,
		concerns: concernsUser,
	},
	{
		name:     "rows: a bulk deletion in a join table",
		given:    addAssignee + assignCrowd,
		changes:  []string{unassignCrowd + deleteAssignee},
		play:     (*scenarioRun).whileStopped,
		concerns: concernsUser,
		cleanUp:  unseatCrowd,
	},
	{
		name:     "rows: a bulk deletion in a lookup",
		given:    addWatcher + `INSERT INTO topics SELECT -n, :t, :c FROM crowd`,
		changes:  []string{`DELETE FROM topics WHERE id < 0;` + deleteTopic},
		play:     (*scenarioRun).whileStopped,
		concerns: concernsUser,
	},
	{
		name:    "rows: a stop through a lookup",
		given:   addShare,
		changes: []string{addBlock},
		play:    (*scenarioRun).whileStopped,
	},
	{
		name:    "rows: a stop in a bulk change",
		given:   addShare,
		changes: []string{manyMarkers + addBlock},
		play:    (*scenarioRun).whileStopped,
	},
	{
		name:    "rows: a stop whose lookup appears",
		given:   addShare + addRecusal,
		changes: []string{addDispute},
		play:    (*scenarioRun).whileStopped,
	},
	{
		name:    "rows: a stop whose lookup appears in bulk",
		given:   addShare + addRecusal,
		changes: []string{manyMarkers + addDispute},
		play:    (*scenarioRun).whileStopped,
	},
	{
		name:    "rows: many stops whose lookup appears and is locked",
		given:   addShare + `INSERT INTO recusals SELECT :n, n FROM crowd;` + addRecusal,
		changes: []string{manyMarkers + addDispute},
		play:    (*scenarioRun).betweenRounds,
		locked:  "recusals, assignees",
		cleanUp: `DELETE FROM recusals WHERE user_id >= 1000`,
	},
	{
		name:    "rows: a stop whose lookup changes",
		given:   addShare + addBlock + giveSeatAway,
		changes: []string{takeSeatBack},
		play:    (*scenarioRun).whileStopped,
	},
	{
		name:     "rows: a group loses a member",
		given:    joinCrew + grantToCrew,
		changes:  []string{`DELETE FROM crew WHERE seat_id = :a`},
		play:     (*scenarioRun).whileStopped,
		concerns: concernsUser,
	},
	{
		name:     "rows: a group loses a grant",
		given:    joinCrew + grantToCrew,
		changes:  []string{revokeFromCrew},
		play:     (*scenarioRun).whileStopped,
		concerns: concernsTenant,
	},
	{
		name:     "rows: a closed resource",
		given:    addTree + addMember,
		changes:  []string{`INSERT INTO secrets VALUES (:t, 2)`},
		play:     (*scenarioRun).whileStopped,
		concerns: concernsTenant,
	},
	{
		name:     "rows: a link between tenants",
		given:    addShareAbove + addMirror,
		changes:  []string{`DELETE FROM mirrors`},
		play:     (*scenarioRun).whileStopped,
		concerns: concernsTenant,
	},
	{
		name:     "rows: a grant two tenants above",
		given:    addShareAbove + `INSERT INTO mirrors VALUES (:t, 6, :v, 5), (:v, 5, :u, :c)`,
		changes:  []string{deleteShare},
		play:     (*scenarioRun).whileStopped,
		concerns: concernsUser,
	},
	{
		name:     "rows: a deletion in a reordered tree",
		given:    addTree + addMember + `INSERT INTO docs SELECT :t, n, 'a' || n FROM crowd`,
		changes:  []string{`UPDATE docs SET path = 'b' || substr(path, 2) WHERE ws = :t`, `DELETE FROM docs WHERE ws = :t AND id = 1`},
		play:     (*scenarioRun).afterDelivery,
		concerns: concernsTenant,
		cleanUp:  `DELETE FROM docs WHERE ws = :t`,
	},
}

// harmlessScenarios change nothing for the users who make requests.
var harmlessScenarios = []mappingScenario{
	{
		name:     "harmless: unreferenced inserts",
		given:    addAssignee,
		changes:  []string{addDispute + `INSERT INTO seats VALUES (1000, :t, 99); INSERT INTO topics VALUES (:n, :t, :c)`},
		play:     (*scenarioRun).whileStopped,
		concerns: concernsNobody,
		cleanUp:  unseatCrowd,
	},
	{
		name:     "harmless: an import of users",
		given:    addMember,
		changes:  []string{`INSERT INTO users SELECT n, n, false FROM crowd; INSERT INTO seats SELECT n, :t, n FROM crowd`},
		play:     (*scenarioRun).whileStopped,
		concerns: concernsNobody,
		cleanUp:  unseatCrowd + `DELETE FROM users WHERE id >= 1000`,
	},
	{
		name:     "harmless: a stop without a user",
		given:    addShare,
		changes:  []string{`INSERT INTO users VALUES (1000, NULL, true)`, `INSERT INTO shares VALUES (:t, :c, 99)`},
		play:     (*scenarioRun).afterDelivery,
		concerns: concernsNobody,
		cleanUp:  `DELETE FROM users WHERE id = 1000; DELETE FROM shares WHERE user_id = 99`,
	},
	{
		name:     "harmless: new files",
		given:    addShare + addMember,
		changes:  []string{`VACUUM FULL members, shares_1`, `CLUSTER seats USING seats_pkey`},
		play:     (*scenarioRun).whileStopped,
		concerns: concernsNobody,
	},
	{
		name:     "harmless: a new partition",
		given:    addShare,
		changes:  []string{`CREATE TABLE shares_:n PARTITION OF shares FOR VALUES IN (:n)`},
		play:     (*scenarioRun).whileStopped,
		concerns: concernsNobody,
		cleanUp:  `DROP TABLE shares_:n`,
	},
	{
		name:     "harmless: a new enum value and a constraint",
		given:    addShare,
		changes:  []string{`ALTER TYPE share_role ADD VALUE 'role:n'`, `ALTER TABLE shares ALTER doc SET NOT NULL`},
		play:     (*scenarioRun).whileStopped,
		concerns: concernsNobody,
		cleanUp:  `ALTER TABLE shares ALTER doc DROP NOT NULL`,
	},
}

// harmfulDDLScenarios revoke without a row trigger. Most leave a catalog that looks as it does after harmless DDL.
var harmfulDDLScenarios = []mappingScenario{
	{
		name:     "DDL: TRUNCATE",
		given:    `DELETE FROM assignees;` + addAssignee,
		changes:  []string{`TRUNCATE assignees`},
		play:     (*scenarioRun).whileStopped,
		concerns: concernsUser,
	},
	{
		name:    "DDL: TRUNCATE of a lookup",
		given:   addWatcher,
		changes: []string{`TRUNCATE topics`},
		play:    (*scenarioRun).whileStopped,
	},
	{
		name:    "DDL: TRUNCATE of a partition",
		given:   addShare,
		changes: []string{`TRUNCATE shares_:t`},
		play:    (*scenarioRun).whileStopped,
	},
	{
		name:    "DDL: TRUNCATE of a new partition",
		given:   `DROP TABLE shares_:t; CREATE TABLE shares_:t PARTITION OF shares FOR VALUES IN (:t);` + addShare,
		changes: []string{`TRUNCATE shares_:t`},
		play:    (*scenarioRun).whileStopped,
	},
	{
		name:    "DDL: TRUNCATE with its trigger disabled",
		given:   addAssignee,
		changes: []string{`ALTER TABLE assignees DISABLE TRIGGER remit_sync_truncate; TRUNCATE assignees;` + alwaysOnTruncate},
		play:    (*scenarioRun).whileStopped,
	},
	{
		name:    "DDL: TRUNCATE with a trigger that lacks ALWAYS",
		given:   addAssignee + `ALTER TABLE assignees ENABLE TRIGGER USER`, // the relay would repair the TRUNCATE trigger alone
		changes: []string{`SET LOCAL session_replication_role = replica; TRUNCATE assignees`},
		play:    (*scenarioRun).whileStopped,
		cleanUp: alwaysOnTruncate + `ALTER TABLE assignees ENABLE ALWAYS TRIGGER remit_sync`,
	},
	{
		name:  "DDL: a disabled row trigger",
		given: addShare,
		changes: []string{
			`ALTER TABLE shares_:t DISABLE TRIGGER remit_sync;` + deleteShare + `ALTER TABLE shares_:t ENABLE ALWAYS TRIGGER remit_sync`,
		},
		play: (*scenarioRun).whileStopped,
	},
	{
		name:     "DDL: USING with the same type",
		given:    `DELETE FROM assignees;` + addAssignee,
		changes:  []string{`ALTER TABLE assignees ALTER hours TYPE int USING 0`},
		play:     (*scenarioRun).whileStopped,
		concerns: concernsUser,
	},
	{
		name:    "DDL: USING with a wider type",
		given:   addAssignee,
		changes: []string{`ALTER TABLE assignees ALTER hours TYPE bigint USING 0`},
		play:    (*scenarioRun).whileStopped,
		cleanUp: `ALTER TABLE assignees ALTER hours TYPE int`,
	},
	{
		name:    "DDL: USING that places a stop",
		given:   addShare + `INSERT INTO users VALUES (:a, ':a', false)`,
		changes: []string{`ALTER TABLE users ALTER disabled TYPE boolean USING id = :a`},
		play:    (*scenarioRun).whileStopped,
	},
	{
		name:    "DDL: swapped enum values",
		given:   addShare + `UPDATE shares SET role = 'editor' WHERE user_id = :a`,
		changes: []string{swapRoleNames},
		play:    (*scenarioRun).whileStopped,
	},
	{
		name:    "DDL: swapped columns",
		given:   `INSERT INTO reviews (ws, doc, author_id, reviewer_id) VALUES (:t, :c, :a, :b)`,
		changes: []string{swapReviewers},
		play:    (*scenarioRun).whileStopped,
		cleanUp: swapReviewers,
	},
	{
		name:    "DDL: a detached partition",
		given:   addShare,
		changes: []string{detachShares},
		play:    (*scenarioRun).whileStopped,
		cleanUp: attachShares,
	},
	{
		name:    "DDL: a partition that changes while it is detached",
		given:   addShare,
		changes: []string{detachShares + `DELETE FROM shares_:t;` + attachShares},
		play:    (*scenarioRun).whileStopped,
	},
	{
		name:    "DDL: an attached partition with a stop",
		given:   addShare + `ALTER TABLE members DETACH PARTITION members_all`,
		changes: []string{`INSERT INTO members_all VALUES (:t, :a, true); ALTER TABLE members ATTACH PARTITION members_all DEFAULT`},
		play:    (*scenarioRun).whileStopped,
	},
}

// raceScenarios change rows that a round or another transaction has already read.
var raceScenarios = []mappingScenario{
	{
		name:     "race: a row in flight is deleted",
		given:    deleteAssignee,
		changes:  []string{addAssignee, deleteAssignee},
		play:     (*scenarioRun).betweenRounds,
		concerns: concernsUser,
	},
	{
		name:     "race: a row in flight is deleted and locked",
		given:    deleteAssignee,
		changes:  []string{addAssignee, deleteAssignee},
		play:     (*scenarioRun).betweenRounds,
		locked:   "assignees",
		concerns: concernsUser,
	},
	{
		name:     "race: a row in flight is deleted in bulk",
		given:    deleteAssignee,
		changes:  []string{addAssignee, manyMarkers + deleteAssignee},
		play:     (*scenarioRun).betweenRounds,
		concerns: concernsUser,
	},
	{
		name:    "race: a row in flight is truncated",
		given:   deleteAssignee,
		changes: []string{addAssignee, `TRUNCATE assignees`},
		play:    (*scenarioRun).betweenRounds,
	},
	{
		name:    "race: a row in flight is rewritten",
		given:   deleteAssignee,
		changes: []string{addAssignee, `ALTER TABLE assignees ALTER hours TYPE int USING 0`},
		play:    (*scenarioRun).betweenRounds,
	},
	{
		name:     "race: a row in flight loses its lookup",
		given:    deleteAssignee,
		changes:  []string{addWatcher, deleteTopic},
		play:     (*scenarioRun).betweenRounds,
		concerns: concernsUser,
	},
	{
		name:     "race: a group's grant in flight is deleted",
		given:    joinCrew + revokeFromCrew,
		changes:  []string{grantToCrew, revokeFromCrew},
		play:     (*scenarioRun).betweenRounds,
		concerns: concernsTenant,
	},
	{
		name:    "race: a stop in flight gets another user",
		given:   addShare + giveSeatAway,
		changes: []string{addBlock, takeSeatBack},
		play:    (*scenarioRun).betweenRounds,
	},
	{
		name:    "race: a stop in flight gets its lookup",
		given:   addShare,
		changes: []string{addRecusal, addDispute},
		play:    (*scenarioRun).betweenRounds,
	},
	{
		name:    "race: a link in flight leads to a revoked grant",
		given:   addShareAbove,
		changes: []string{addMirror, deleteShare},
		play:    (*scenarioRun).betweenRounds,
	},
	{
		name:     "race: one of two rows for a grant is in flight",
		given:    addShare,
		changes:  []string{deleteShare + addAssignee, deleteAssignee},
		play:     (*scenarioRun).betweenRounds,
		concerns: concernsUser,
	},
	{
		name:     "race: a row comes and goes in every round",
		given:    deleteAssignee,
		changes:  []string{addAssignee, updateAssignee, deleteAssignee, addAssignee, deleteAssignee},
		play:     (*scenarioRun).betweenRounds,
		concerns: concernsUser,
	},
	{
		name:     "race: a withheld row is deleted",
		given:    deleteAssignee,
		changes:  []string{addAssignee, updateAssignee, deleteAssignee},
		play:     (*scenarioRun).betweenRounds,
		concerns: concernsUser,
	},
	{
		name:     "race: a row changes in every round",
		given:    deleteAssignee,
		changes:  []string{addAssignee, updateAssignee, updateAssignee, updateAssignee, updateAssignee},
		play:     (*scenarioRun).neverAtRest,
		concerns: concernsUser,
		delivers: "grant user::a /ws/:t/doc/:c editor",
	},
	{
		name:     "race: a lookup changes during a deletion",
		given:    addAssignee + giveSeatAway,
		changes:  []string{deleteAssignee, takeSeatBack},
		play:     (*scenarioRun).overlapping,
		concerns: concernsUser,
	},
	{
		name:    "race: a stop is placed while its lookup changes",
		given:   addShare + giveSeatAway,
		changes: []string{takeSeatBack, addBlock},
		play:    (*scenarioRun).overlapping,
	},
	{
		name:    "race: a rewrite hides a stop from a snapshot",
		given:   addShare + addBlock,
		changes: []string{giveSeatAway + takeSeatBack, `ALTER TABLE blocks ADD noise float DEFAULT random(); ALTER TABLE blocks DROP noise`},
		play:    (*scenarioRun).withinSnapshot,
	},
}

// holdScenarios commit an addition with a revocation that the relay cannot read yet.
var holdScenarios = []mappingScenario{
	{
		name:     "hold: a user's grant and stop",
		given:    deleteShare,
		changes:  []string{addShare + `INSERT INTO members VALUES (:t, :a, true);`},
		play:     (*scenarioRun).betweenRounds,
		locked:   "members",
		concerns: concernsUser,
	},
	{
		name:     "hold: a user's grant and stop in bulk",
		given:    deleteShare,
		changes:  []string{addShare + manyMarkers + `INSERT INTO members VALUES (:t, :a, true);`},
		play:     (*scenarioRun).betweenRounds,
		concerns: concernsUser,
	},
	{
		name:    "hold: a user's grant and a stop through a lookup",
		given:   deleteShare,
		changes: []string{addShare + addBlock},
		play:    (*scenarioRun).betweenRounds,
		locked:  "blocks",
	},
	{
		name:     "hold: a user joins a group that loses a grant",
		given:    grantToCrew,
		changes:  []string{joinCrew + revokeFromCrew},
		play:     (*scenarioRun).betweenRounds,
		locked:   "crew_docs",
		concerns: concernsTenant,
	},
	{
		name:    "hold: a user leaves a group that gets a grant",
		given:   joinCrew + revokeFromCrew,
		changes: []string{grantToCrew + `DELETE FROM crew WHERE seat_id = :a`},
		play:    (*scenarioRun).betweenRounds,
		locked:  "crew",
	},
	{
		name:    "hold: a group's grant and a member's stop",
		given:   joinCrew + revokeFromCrew,
		changes: []string{grantToCrew + `INSERT INTO members VALUES (:t, :a, true);`},
		play:    (*scenarioRun).betweenRounds,
		locked:  "members",
	},
	{
		name:     "hold: a grant above and a stop below",
		given:    `DELETE FROM mirrors;` + addMirror,
		changes:  []string{`INSERT INTO shares VALUES (:u, :c, :a);` + `INSERT INTO members VALUES (:t, :a, true);`},
		play:     (*scenarioRun).betweenRounds,
		locked:   "members",
		concerns: concernsUser,
	},
	{
		name:     "hold: another user's grant",
		given:    addMember,
		changes:  []string{`DELETE FROM members WHERE user_id = :a; INSERT INTO shares VALUES (:t, :c, 99, 'editor')`},
		play:     (*scenarioRun).betweenRounds,
		locked:   "members",
		concerns: concernsUser,
		delivers: "grant user:99 /ws/:t/doc/:c editor",
		cleanUp:  `DELETE FROM shares WHERE user_id = 99`,
	},
}

// randomScenarios search for what the others have left out.
var randomScenarios = []mappingScenario{
	{
		name:    "random: writes without a relay",
		changes: []string{anyWrites},
		play:    (*scenarioRun).whileStopped,
	},
	{
		name:    "random: writes between rounds",
		changes: []string{anyWrites, anyWrites, anyWrites},
		play:    (*scenarioRun).betweenRounds,
	},
	{
		name:     "random: a user's writes without a relay",
		given:    addShare + addAssignee + joinCrew,
		changes:  []string{anyUserWrites, anyUserWrites},
		play:     (*scenarioRun).whileStopped,
		concerns: concernsUser,
	},
	{
		name:     "random: a user's writes between rounds",
		given:    addShare + addAssignee + joinCrew,
		changes:  []string{anyUserWrites, anyUserWrites, anyUserWrites},
		play:     (*scenarioRun).betweenRounds,
		concerns: concernsUser,
	},
	{
		name:     "random: a tenant's writes between rounds",
		changes:  []string{anyTenantWrites, anyTenantWrites, anyTenantWrites},
		play:     (*scenarioRun).betweenRounds,
		concerns: concernsTenant,
	},
	{
		name:    "random: a bulk change between rounds",
		changes: []string{anyWrites, anyBulkChange, anyWrites},
		play:    (*scenarioRun).betweenRounds,
	},
	{
		name:    "random: a migration between rounds",
		changes: []string{anyWrites, anyMigration, anyWrites},
		play:    (*scenarioRun).betweenRounds,
	},
}
