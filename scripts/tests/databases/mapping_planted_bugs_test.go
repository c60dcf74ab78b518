package databases

// A plantedBug replaces a text that occurs once in a file, whose path is relative to internal.
type plantedBug struct {
	name, file, right, wrong string
	// The search runs one application, or those scenarios of "portal" that match a regular expression.
	application, scenarios string
	// With steps, the search instead takes the matching steps of TestMappingWriters.
	steps string
	// finding matches the failure that it must cause.
	finding string
}

const (
	findsDifference = `remit differs by .*`
	findsRevision   = `remit allows .*?did`
	findsRevoked    = `revoked access is allowed.*`
	findsBystander  = `a bystander is not served.*`
	findsHeld       = `new access is held.*`
	findsWrite      = `is reported as done.*|has changed the mapped record.*`
)

const (
	catalogSQL   = "relay/store/sql/catalog.sql.tmpl"
	freshnessSQL = "relay/store/sql/freshness.sql.tmpl"
	pendingSQL   = "relay/store/sql/pending.sql.tmpl"
	registrarGo  = "relay/registrar.go"
	triggerSQL   = "relay/store/sql/trigger_body.sql.tmpl"
)

var plantedBugs = []plantedBug{
	// The steps of the design.
	{
		name:        "1 a lookup ignores inserts",
		file:        triggerSQL,
		right:       `IF TG_OP <> 'UPDATE' OR`,
		wrong:       `IF {{if .Lookup}}TG_OP = 'DELETE'{{else}}TG_OP <> 'UPDATE'{{end}} OR`,
		application: "cms",
		finding:     findsDifference,
	},
	{
		name:        "2 a marker lacks the old key",
		file:        triggerSQL,
		right:       `marks . "OLD" "NEW"`,
		wrong:       `marks . "NEW" "NEW"`,
		application: "workspace",
		finding:     findsDifference,
	},
	{
		name:        "3 the ledger forgets misses",
		file:        "mapping/row.go",
		right:       `if r.hasSearched(w) {`,
		wrong:       `if r.values[w.found] != nil {`,
		application: "cms",
		finding:     findsDifference,
	},
	{
		name:        "4 a round forgets running transactions",
		file:        "relay/schedule/backlog.go",
		right:       `sortedSet(left, v.Running)`,
		wrong:       `sortedSet(left)`,
		application: "workspace",
		// A request can meet the lost revocation before the comparison does, and that ends the search.
		finding: findsDifference + "|" + findsRevoked,
	},
	{
		name:        "5 a role returns without its grants",
		file:        "relay/ledger/tally.go",
		right:       `Adds: t.resend`,
		wrong:       `Adds: false`,
		application: "workspace",
		finding:     findsDifference,
	},
	{
		name:      "6 markers hold nothing",
		file:      "relay/delivery/holds.go",
		right:     `m.Unevaluated, m.BadRows`,
		wrong:     `m.BadRows`,
		scenarios: "^hold",
		finding:   findsRevision,
	},
	{
		name:        "7 the catalog causes no rescan",
		file:        "relay/schedule/catalog.go",
		right:       `if change != Unchanged {`,
		wrong:       `if false {`,
		application: "workspace",
		finding:     findsDifference,
	},
	{
		name:        "8 a repair adds nothing",
		file:        "relay/ledger/audit.go",
		right:       `!a.exported[id]`,
		wrong:       `false`,
		application: "workspace",
		finding:     findsDifference,
	},

	// One writer for each record.
	{
		name:    "a node lets anybody write",
		file:    "../fsm/mapping_writers.go",
		right:   `m.Cursor != relay && m.Has(r) &&`,
		wrong:   `false &&`,
		steps:   "^command (grant|revoke)",
		finding: findsWrite,
	},
	{
		name:    "the stored patterns never widen",
		file:    registrarGo,
		right:   `Patterns: former.With(r.mapping.Patterns())`,
		wrong:   `Patterns: former`,
		steps:   "^command (grant|revoke)",
		finding: findsWrite,
	},
	{
		name:    "the stored patterns widen before a release",
		file:    registrarGo,
		right:   `case r.progress.Load != nil || r.progress.IsSwitching():`,
		wrong:   `case r.progress.IsSwitching() || r.progress.Load != nil && r.progress.Load.IsFirst:`,
		steps:   "^large mistake",
		finding: `names no mapped record, but fails.*`,
	},
	{
		name:    "the stored patterns narrow before an audit",
		file:    registrarGo,
		right:   `Patterns: former.With(r.mapping.Patterns())`,
		wrong:   `Patterns: r.mapping.Patterns()`,
		steps:   "^restore of remit across",
		finding: `nothing accounts for.*|an authorizer allows.*`,
	},
	{
		name:    "a load deletes hand-made records",
		file:    "relay/release.go",
		right:   `if !load.IsConfirmed() {`,
		wrong:   `if false {`,
		steps:   "^small mistake",
		finding: `a hand-made record is gone.*`,
	},
	{
		name:    "versions are not compared after a restore",
		file:    "relay/schedule/mismatch.go",
		right:   `return deployed != "" &&`,
		wrong:   `return false &&`,
		steps:   "^restore .* across",
		finding: `want "remit deploy".*|an authorizer allows.*`,
	},

	// Shortcuts in the catalog.
	{
		name:      "a request trusts pg_relation_filenode",
		file:      catalogSQL,
		right:     `SELECT xmin FROM pg_class WHERE ctid = ANY (classes)`,
		wrong:     `SELECT pg_relation_filenode(tgrelid)::text::xid FROM pg_trigger WHERE ctid = ANY (triggers)`,
		scenarios: "lacks ALWAYS",
		finding:   findsRevoked,
	},
	{
		name:      "a TRUNCATE trigger needs no ALWAYS",
		file:      catalogSQL,
		right:     `t.tgenabled = 'A'`,
		wrong:     `t.tgenabled <> 'D'`,
		scenarios: "lacks ALWAYS",
		finding:   findsRevoked,
	},
	{
		name:      "a TRUNCATE trigger may have been disabled",
		file:      catalogSQL,
		right:     `SELECT t.xmin FROM pg_trigger t`,
		wrong:     `SELECT t.oid FROM pg_trigger t`,
		scenarios: "trigger disabled",
		finding:   findsRevoked,
	},
	{
		name:      "a row trigger may have been disabled",
		file:      catalogSQL,
		right:     `concat(attached, ' ', g.xmin)`,
		wrong:     `attached`,
		scenarios: "disabled row trigger",
		finding:   findsRevoked,
	},
	{
		name:      "a rewrite keeps the values",
		file:      catalogSQL,
		right:     `earlier -> 'columns' = later -> 'columns'`,
		wrong:     `true`,
		scenarios: "USING",
		finding:   findsRevoked,
	},
	{
		name:      "a new type keeps the values",
		file:      catalogSQL,
		right:     `WHEN has_lost_rows OR`,
		wrong:     `WHEN earlier -> 'columns' <> later -> 'columns' THEN 'none' WHEN has_lost_rows OR`,
		scenarios: "wider type",
		finding:   findsRevoked,
	},
	{
		name:      "a renamed enum value is harmless",
		file:      catalogSQL,
		right:     `concat(oid, ' ', xmin) FROM pg_enum`,
		wrong:     `oid FROM pg_enum`,
		scenarios: "swapped enum",
		finding:   findsRevoked,
	},
	{
		name:      "a detached partition is harmless",
		file:      catalogSQL,
		right:     `bool_or(e.key IS NOT NULL AND`,
		wrong:     `bool_or(e.key = l.key AND`,
		scenarios: "detached",
		finding:   findsRevoked,
	},
	{
		name:      "an attached partition is empty",
		file:      catalogSQL,
		right:     `WHEN has_new_rows THEN 'insertions'`,
		wrong:     ``,
		scenarios: "attached partition",
		finding:   findsRevoked,
	},
	{
		name:      "a commit ignores the catalog",
		file:      "relay/store/writer.go",
		right:     `(SELECT mapping_is_unchanged())`,
		wrong:     `true`,
		scenarios: "rewrite hides",
		finding:   findsDifference,
	},

	// Whom a change concerns.
	{
		name:  "a trigger looks the user up",
		file:  triggerSQL,
		right: `IF marks IS NOT NULL THEN`,
		wrong: `IF marks IS NOT NULL THEN
			{{if and (eq .Source "assignees") (not .Lookup)}}
				marks[3] := coalesce((SELECT 'user:' || user_id FROM public.seats WHERE id = OLD.seat_id), '');
				marks[6] := marks[3];
			{{end}}`,
		scenarios: "lookup changes during",
		finding:   findsRevoked,
	},
	{
		name:      "a marker names one of two users",
		file:      "mapping/audience.go",
		right:     `user != nil && user.text != alternatives[0].text {`,
		wrong:     `user != nil { return user } else if false {`,
		scenarios: "second user",
		finding:   findsRevoked,
	},
	{
		name:      "an insert into an anti-join revokes nothing",
		file:      "mapping/watch.go",
		right:     `s.Restricts() || !s.needsMatch(w)`,
		wrong:     `s.Restricts()`,
		scenarios: "anti-join",
		finding:   findsRevoked,
	},
	{
		name:      "an insert into a lookup places no stop",
		file:      "mapping/watch.go",
		right:     `s.Restricts() || !s.needsMatch(w)`,
		wrong:     `!s.needsMatch(w)`,
		scenarios: "lookup appears$",
		finding:   findsRevoked,
	},
	{
		name:  "a row with the same records keeps its looked-up values",
		file:  "relay/ledger/row.go",
		right: `return r.Resend || !maps.Equal(r.Before, r.After)`,
		wrong: `for id, e := range r.After {
				if e.Record != (Record{}) && e != r.Before[id] { return true }
			}
			return r.Resend || len(r.Before) != len(r.After) && !maps.Equal(r.Before, r.After)`,
		scenarios: "reordered tree",
		finding:   findsRevoked,
	},
	{
		name:      "a request ignores its actor",
		file:      freshnessSQL,
		right:     `ARRAY[principal, coalesce(actor, '')]`,
		wrong:     `ARRAY[principal]`,
		scenarios: "^rows",
		finding:   findsRevoked,
	},
	{
		name:      "the quick test ignores the actor",
		file:      freshnessSQL,
		right:     `IF actor <> '' THEN`,
		wrong:     `IF false THEN`,
		scenarios: "^rows",
		finding:   findsRevoked,
	},
	{
		name:      "the quick test ignores linked tenants",
		file:      freshnessSQL,
		right:     `AND has_links THEN`,
		wrong:     `AND false THEN`,
		scenarios: "two tenants above",
		finding:   findsRevoked,
	},
	{
		name:      "a token covers only its own user",
		file:      freshnessSQL,
		right:     `options @> '{"own": true}'`,
		wrong:     `true`,
		scenarios: "^rows",
		finding:   findsRevoked,
	},
	{
		name:      "a request ignores linked tenants",
		file:      freshnessSQL,
		right:     `WHERE tenant = name OFFSET 0`,
		wrong:     `WHERE false`,
		scenarios: "two tenants above",
		finding:   findsRevoked,
	},
	{
		name:      "markers are not traced to the user",
		file:      pendingSQL,
		right:     `mapping_user(l.record) = ANY (r.users || ARRAY[''])`,
		wrong:     `mapping_user(l.record) = ''`,
		scenarios: "a user through a lookup",
		finding:   findsRevoked,
	},
	{
		name:      "markers are not traced to shared records",
		file:      pendingSQL,
		right:     `mapping_user(l.record) = ANY (r.users || ARRAY[''])`,
		wrong:     `mapping_user(l.record) = ANY (r.users)`,
		scenarios: "group loses a grant",
		finding:   findsRevoked,
	},
	{
		name:      "records are not traced to their rows",
		file:      pendingSQL,
		right:     `SELECT l.origin`,
		wrong:     `SELECT NULL::uuid`,
		scenarios: "bulk deletion",
		finding:   findsRevoked,
	},
	{
		name:      "records are not traced to their lookups",
		file:      pendingSQL,
		right:     `origin = l.origin AND record IS NULL`,
		wrong:     `false`,
		scenarios: "bulk deletion",
		finding:   findsRevoked,
	},
	{
		name:      "the ledger decides about a new stop",
		file:      pendingSQL,
		right:     `OR source = ANY (r.restricting) AS`,
		wrong:     `AS`,
		scenarios: "^rows: a stop",
		finding:   findsRevoked,
	},
	{
		name:      "the ledger decides about a new stop in bulk",
		file:      pendingSQL,
		right:     `mapping_inputs_of(r, giving, restricting)`,
		wrong:     `mapping_inputs_of(r, giving || restricting, NULL)`,
		scenarios: "stop in a bulk",
		finding:   findsRevoked,
	},
	{
		name:      "a stop is not traced to its lookups",
		file:      pendingSQL,
		right:     `mapping_entries_of(r, restricting, ARRAY[chr(9)])`,
		wrong:     `mapping_entries_of(r, NULL, NULL)`,
		scenarios: "appears in bulk",
		finding:   findsRevoked,
	},
	{
		name:      "a rescan places no stop",
		file:      pendingSQL,
		right:     `OR sources && r.restricting OR`,
		wrong:     `OR`,
		scenarios: "places a stop",
		finding:   findsRevoked,
	},
	{
		name:      "a rescan ignores the ledger",
		file:      pendingSQL,
		right:     `OR EXISTS (SELECT FROM mapping_entries_of(r, sources, r.users || ARRAY['']))`,
		wrong:     ``,
		scenarios: "^DDL",
		finding:   findsRevoked,
	},
	{
		name:      "a request ignores dirty records",
		file:      freshnessSQL,
		right:     `IF r.dirty_floor IS NOT NULL THEN`,
		wrong:     `IF r.dirty_floor IS NOT NULL AND NOT r.is_own THEN`,
		scenarios: "^rows",
		finding:   findsRevoked,
	},
	{
		name:      "a horizon ends before its markers",
		file:      freshnessSQL,
		right:     `CASE WHEN changed_at IS NULL THEN coalesce(last_round, latest_round) END`,
		wrong:     `coalesce(last_round, latest_round)`,
		scenarios: "^race",
		finding:   findsRevoked,
	},
	{
		name:      "staleness counts from the round",
		file:      pendingSQL,
		right:     `SELECT since FROM mapping_undelivered`,
		wrong:     `SELECT created_at AS since FROM mapping_undelivered`,
		scenarios: "^rows",
		finding:   findsRevoked,
	},

	// Rounds in flight, and holds.
	{
		name:      "a round ignores later changes of its rows",
		file:      "relay/delivery/overtaken.go",
		right:     `return c.Targets[row.ID]`,
		wrong:     `return false`,
		scenarios: "row in flight",
		finding:   findsRevoked,
	},
	{
		name:      "a round ignores later changes of its lookups",
		file:      "relay/delivery/overtaken.go",
		right:     `if c.Targets[id] {`,
		wrong:     `if c.Targets[id] && false {`,
		scenarios: "loses its lookup",
		finding:   findsRevoked,
	},
	{
		name:      "a round ignores later DDL",
		file:      "relay/delivery/overtaken.go",
		right:     `c.AreUnknown || c.marks(row)`,
		wrong:     `c.marks(row)`,
		scenarios: "truncated|rewritten",
		finding:   findsRevoked,
	},
	{
		name:      "a round links tenants despite later changes",
		file:      "relay/delivery/overtaken.go",
		right:     `hasChangedAgain || linksTenants`,
		wrong:     `hasChangedAgain || linksTenants && false`,
		scenarios: "link in flight",
		finding:   findsRevoked,
	},
	{
		name:      "a user is not held by shared revocations",
		file:      pendingSQL,
		right:     `mapping_markers_of(request, ARRAY[principal, ''], true)`,
		wrong:     `mapping_markers_of(request, ARRAY[principal], true)`,
		scenarios: "^hold",
		finding:   findsRevision,
	},
	{
		name:      "a user is not held by own revocations",
		file:      pendingSQL,
		right:     `r.users := ARRAY[principal];`,
		wrong:     `r.users := ARRAY['nobody'];`,
		scenarios: "^hold",
		finding:   findsRevision,
	},
	{
		name:      "a user is cleared despite markers that name nobody",
		file:      pendingSQL,
		right:     `mapping_named_users(r, '{""}', sending)`,
		wrong:     `mapping_named_users(r, '{}', sending)`,
		scenarios: "^hold",
		finding:   findsRevision,
	},
	{
		name:      "a user is cleared despite own markers",
		file:      pendingSQL,
		right:     `mapping_ranges(ARRAY['b', 'r'], users, NULL)`,
		wrong:     `mapping_ranges(ARRAY['b', 'r'], users[:0] || ARRAY[''], NULL)`,
		scenarios: "^hold",
		finding:   findsRevision,
	},
	{
		name:      "a user is not held from a linked tenant",
		file:      pendingSQL,
		right:     `WHERE parent = asked.tenant`,
		wrong:     `WHERE false`,
		scenarios: "stop below",
		finding:   findsRevision,
	},

	// Bystanders.
	{
		name:      "a user is held by other users",
		file:      "relay/picker.go",
		right:     `Exempt(c.records, free,`,
		wrong:     `Exempt(c.records, free[:0],`,
		scenarios: "another user's grant",
		finding:   findsHeld,
	},
	{
		name:      "a request waits for all users",
		file:      freshnessSQL,
		right:     `options @> '{"own": true}'`,
		wrong:     `false`,
		scenarios: "^rows",
		finding:   findsBystander,
	},
	{
		name:      "a bulk deletion concerns everybody",
		file:      pendingSQL,
		right:     `mapping_trace_records(r, 3000)`,
		wrong:     `NULL`,
		scenarios: "bulk deletion",
		finding:   findsBystander,
	},
	{
		name:      "an unreferenced insert concerns everybody",
		file:      pendingSQL,
		right:     `WHEN marked.origin IS NULL THEN false`,
		wrong:     `WHEN marked.origin IS NULL THEN true`,
		scenarios: "^harmless",
		finding:   findsBystander,
	},
	{
		name:      "every new file causes a rescan",
		file:      catalogSQL,
		right:     `earlier ->> 'guard' = later ->> 'guard'`,
		wrong:     `false`,
		scenarios: "^harmless",
		finding:   findsBystander,
	},
}
