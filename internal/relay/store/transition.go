package store

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/relay/ledger"
	"github.com/remit-io/remit/internal/relay/schedule"
)

// Frontier returns that of the installed transition. Without one, it is ledger.Finished.
func (s *State) Frontier() ledger.Frontier {
	if s.File.Transition == nil {
		return ledger.Finished
	}
	return s.Progress.FrontierOf(s.Fingerprint.File)
}

// Version identifies the rules in force. It is the installed digest, except that a transition has other rules in each of its phases.
func (s *State) Version() string {
	switch frontier := s.Frontier(); {
	case frontier == ledger.Unreleased:
		return s.Fingerprint.File + schedule.UnreleasedSuffix
	case frontier.IsSwitching():
		return s.Fingerprint.File + schedule.SwitchingSuffix
	default:
		return s.Fingerprint.File
	}
}

// MappingWithTransition is Mapping with both versions of an unfinished transition.
func (s *State) MappingWithTransition() (*mapping.Mapping, error) {
	if s.Frontier() == ledger.Finished {
		return s.Mapping()
	}
	m, err := mapping.New(&s.File)
	if err != nil {
		return nil, err
	}
	transition := *s.File.Transition
	transition.From = new(*transition.From) // Follow changes it
	m, err = m.WithTransition(&transition, s.Frontier().IsSwitching())
	if err != nil {
		return nil, err
	}
	m.Follow(s.Fingerprint.Renames)
	return m, nil
}

// MappingInForce returns the version from which the next transition starts: the old one, unless the installed transition was released.
func (s *State) MappingInForce() (*mapping.Mapping, error) {
	if s.Frontier() != ledger.Unreleased {
		return s.Mapping()
	}
	from := *s.File.Transition.From
	return s.followed(&from)
}

// IsLoading reports whether the installed mapping has a load ahead of it.
func (s *State) IsLoading() bool {
	return s.Progress.Load != nil || s.Progress.Fingerprint.File != s.Fingerprint.File
}

// PrepareTransition returns the installation that leads from the mapping in force to a prepared one. It can fail with mapping.NeedsLoad.
func (d *Database) PrepareTransition(ctx context.Context, state *State, target *Installation, precautions mapping.Precautions) (in *Installation, _ error) {
	from, err := state.MappingInForce()
	if err != nil {
		return nil, err
	}
	err = d.readOnly(ctx, validationSettings, func(tx pgx.Tx) error {
		previous, err := from.ReadCatalog(ctx, tx)
		if err != nil {
			return d.explain(err)
		}
		old := mapping.Version{Mapping: from, Catalog: previous}
		isBroken, err := d.brokenTables(ctx, tx, old, state.Fingerprint)
		if err != nil {
			return err
		}
		transition, err := mapping.NewTransition(old, mapping.Version{Mapping: target.mapping, Catalog: target.Catalog}, isBroken)
		if err != nil {
			return err
		}
		transition.Precautions = precautions
		both, err := target.mapping.WithTransition(transition, true)
		if err != nil {
			return err
		}
		sources, err := bindBoth(both, previous, target.Catalog)
		if err != nil {
			return err
		}
		in, err = d.newInstallation(both, sources)
		return err
	})
	return in, err
}

// brokenTables returns those whose rules a migration has broken, or whose changes no trigger records.
func (d *Database) brokenTables(ctx context.Context, tx pgx.Tx, v mapping.Version, fingerprint schedule.Fingerprint) (map[string]bool, error) {
	isBroken := map[string]bool{}
	for _, table := range v.Tables {
		source, err := v.Bind(table, v.Catalog)
		if err == nil {
			err = trySource(ctx, tx, source, fingerprint)
		}
		if isInconclusive(tx, err) {
			return nil, fmt.Errorf("%s: %w", table.Name, d.explain(err))
		}
		isBroken[table.Name] = err != nil
	}
	return isBroken, nil
}

// TransitionMisfit says why the changed sources of the installed transition no longer fit the tables, or nothing if they do.
func (d *Database) TransitionMisfit(ctx context.Context, state *State) (misfit string, _ error) {
	m, err := state.MappingWithTransition()
	if err != nil || m.Previous() == nil {
		return "", err
	}
	err = d.readOnly(ctx, validationSettings, func(tx pgx.Tx) error {
		previous, err := m.Previous().ReadCatalog(ctx, tx)
		if err != nil {
			return d.explain(err)
		}
		catalog, err := m.ReadCatalog(ctx, tx)
		if err != nil {
			return d.explain(err)
		}
		for _, change := range m.Changes() {
			if change.IsUnbound() {
				continue
			}
			pair, err := m.BindChange(change, previous, catalog)
			for _, source := range pair.Sources() {
				if err == nil {
					err = trySource(ctx, tx, source, state.Fingerprint)
				}
			}
			if isInconclusive(tx, err) {
				return fmt.Errorf("%s: %w", change.Source, d.explain(err))
			}
			if err != nil {
				misfit = fmt.Sprintf("its rules of %s no longer fit the tables: %v", change.Source, err)
				break
			}
		}
		return nil
	})
	return misfit, err
}

// trySource fails if a relay could not follow a source.
func trySource(ctx context.Context, tx pgx.Tx, source *mapping.Source, fingerprint schedule.Fingerprint) error {
	if err := fingerprint.RequireTriggers(source); err != nil {
		return err
	}
	_, _, err := source.Evaluate(ctx, tx, nil)
	return err
}

// isInconclusive reports whether an error of trySource says nothing about the rules.
func isInconclusive(tx pgx.Tx, err error) bool {
	return code(err) == lockTimeout || code(err) == insufficientPrivilege || tx.Conn().IsClosed()
}

// bindBoth returns the unchanged sources of a transition, and both versions of the others.
func bindBoth(m *mapping.Mapping, previous, catalog mapping.Catalog) (all []*mapping.Source, _ error) {
	for _, table := range m.Tables {
		if _, isChanging := m.ChangeOf(table.Name); isChanging {
			continue
		}
		source, err := m.Bind(table, catalog)
		if err != nil {
			return nil, err
		}
		all = append(all, source)
	}
	for _, change := range m.Changes() {
		pair, err := m.BindChange(change, previous, catalog)
		if err != nil {
			return nil, err
		}
		all = append(all, pair.Sources()...)
	}
	return all, nil
}

// Replace installs a transition, or the version of the installed one that is in force. Unlike Install, it causes no load. It fails with
// fencing.ErrStale if the state has changed, or the tables have since a relay has last looked, and with ErrLocked.
//
// It ends the term, and with that the relay's journal. A failover that loses this commit therefore waits for remit sync confirm.
func (d *Database) Replace(ctx context.Context, state *State, in *Installation) error {
	var frontier ledger.Frontier // the stored one, which can be that of a transition that is no longer installed
	if state.Progress.Deployment != nil {
		frontier = state.Progress.Deployment.Frontier
	}
	if frontier.IsSwitching() {
		return errors.New("a deployment of the mapping is under way: try again when it has finished")
	}
	var unwatched []string
	for _, source := range unwatchedSources(state, in.mapping.Transition) {
		unwatched = append(unwatched, mapping.Literal(source))
	}
	sql, err := render("replace.sql.tmpl", map[string]any{
		"Schema":          pgx.Identifier{d.schema}.Sanitize(),
		"SchemaLiteral":   mapping.Literal(d.schema),
		"Triggers":        in.triggers,
		"Unwatched":       arraySQL(unwatched...),
		"AllRows":         allRows,
		"Expected":        state.Fingerprint.File,
		"Frontier":        string(frontier),
		"Install":         in.replacingSQL,
		"Digest":          in.Digest,
		"BaselineColumns": baselineColumns,
	})
	if err != nil {
		return err
	}
	if err := d.install(ctx, sql); err != nil {
		return err
	}
	return d.wakeRelay(ctx)
}

// unwatchedSources returns those that can lack a revocation without a marker once a transition, or nil, replaces the installed mapping.
func unwatchedSources(state *State, next *mapping.Transition) (all []string) {
	if next != nil && next.HoldsBroken {
		all = next.BrokenSources()
	}
	if state.Frontier() == ledger.Unreleased { // its old rules return, whose tables no trigger has watched for them
		all = append(all, state.File.Transition.BrokenSources()...)
	}
	return all
}

// Release lets the relay switch to the new version of a transition, by its digest. It ends the term as Replace does.
func (d *Database) Release(ctx context.Context, digest string) error {
	w := new(statement)
	w.add(`UPDATE mapping_state
		SET term = 'released at ' || clock_timestamp(), progress = jsonb_set(progress, '{deployment,frontier}', to_jsonb(?::text))
		WHERE progress #>> '{deployment,file}' = ? AND progress #>> '{deployment,frontier}' = '' AND`+isReviewed,
		string(ledger.Released), digest, digest)
	if err := d.write(ctx, w); err != nil {
		return err
	}
	return d.wakeRelay(ctx)
}

// wakeRelay saves the wait for its next tick, with a marker that concerns nobody.
func (d *Database) wakeRelay(ctx context.Context) error {
	return d.query(ctx, into(), `
		INSERT INTO mapping_markers (revokes, source, key, tenant, user_key)
		VALUES (false, '', '[]', '~', mapping_marker_key(false, true, '', '~'))`)
}

// NextSteps returns those of a deployment after its frontier, in order.
func (s *Snapshot) NextSteps(ctx context.Context, after ledger.Frontier, limit int) (all []ledger.Step, err error) {
	var step ledger.Step
	err = s.query(ctx, each(func() { all = append(all, step) }, &step.Position, &step.Source, &step.Key), `
		SELECT content, source, key FROM mapping_ledger
		WHERE until < 0 AND content COLLATE "C" > $1
		ORDER BY content COLLATE "C"
		LIMIT $2`, string(after), limit)
	return all, err
}

// DueTimers returns the earliest, except those of some sources.
func (s *Snapshot) DueTimers(ctx context.Context, except []string, limit int) (all []ledger.Timer, err error) {
	var timer ledger.Timer
	err = s.query(ctx, each(func() { all = append(all, timer) }, &timer.Source, &timer.Key), `
		SELECT source, key FROM mapping_ledger
		WHERE until < 0 AND content COLLATE "C" <= $1 AND source <> ALL ($2::text[])
		ORDER BY content COLLATE "C"
		LIMIT $3`, ledger.TimerAt(s.Now), append([]string{}, except...), limit)
	return all, err
}

// Undelivered says what remit still lacks of a deployment or a load.
type Undelivered struct {
	Revocations, Additions int64
	// Rejected are those of the revocations that remit rejects. Rejection is the error of one.
	Rejected  int64
	Rejection string
}

// CountUndelivered includes the records that have been dirty since a round, because a later change of their row replaces their reason.
// It also counts those that RetryRejected has made due.
func (d *Database) CountUndelivered(ctx context.Context, round int64) (u Undelivered, err error) {
	err = d.query(ctx, into(&u.Revocations, &u.Additions, &u.Rejected, &u.Rejection), `
		SELECT count(*) FILTER (WHERE narrow AND (attempts < 2 OR reason IN ($2, $3))),
			count(*) FILTER (WHERE NOT narrow AND (attempts < 2 OR retry_at = '-infinity')),
			count(*) FILTER (WHERE narrow AND attempts > 1 AND reason IN ($2, $3)),
			coalesce(min(replace(record, chr(9), ' ') || ': ' || error) FILTER (WHERE narrow AND attempts > 1 AND reason IN ($2, $3)), '')
		FROM mapping_dirty
		WHERE round <= $1 OR reason IN ($2, $3) OR retry_at = '-infinity'`, round, ledger.DeploymentReason, ledger.LoadReason)
	return u, err
}

// RequestAudit has the next term compare remit with the ledger, after a change of the policy.
func (d *Database) RequestAudit(ctx context.Context, digest string) error {
	w := new(statement)
	w.add(`UPDATE mapping_state
		SET term = 'audit requested at ' || clock_timestamp(), progress = progress || '{"needs_audit": true, "new_policy": true}'
		WHERE`+isReviewed, digest)
	if err := d.write(ctx, w); err != nil {
		return err
	}
	return d.wakeRelay(ctx)
}

// RetryRejected makes all rejected records due, as after a change of the policy.
func (d *Database) RetryRejected(ctx context.Context) error {
	return d.query(ctx, into(), `
		UPDATE mapping_dirty
		SET retry_at = '-infinity'
		WHERE ctid = ANY (ARRAY(SELECT ctid FROM mapping_dirty WHERE`+inLane(ledger.RejectedLane)+`FOR UPDATE SKIP LOCKED))`)
}

// MissingRelayPrivileges returns the commands that would let a user read an installation's tables.
func (d *Database) MissingRelayPrivileges(ctx context.Context, in *Installation, user string) (commands []string, err error) {
	err = d.query(ctx, into(&commands), `
		SELECT ARRAY(
			SELECT DISTINCT command
			FROM jsonb_to_recordset($1::jsonb) t (schema name, name name, columns text[])
			JOIN pg_namespace s ON s.nspname = t.schema
			JOIN pg_class c ON c.relnamespace = s.oid AND c.relname = t.name
			JOIN pg_roles r ON r.rolname = $2,
			LATERAL (
				SELECT format('GRANT USAGE ON SCHEMA %I TO %I', t.schema, rolname) WHERE NOT has_schema_privilege(r.oid, s.oid, 'USAGE')
				UNION ALL
				SELECT format('GRANT SELECT ON %I.%I TO %I', t.schema, t.name, rolname)
				FROM unnest(t.columns) mapped
				WHERE NOT has_column_privilege(r.oid, c.oid, mapped, 'SELECT')
				UNION ALL
				SELECT format('ALTER ROLE %I BYPASSRLS', rolname)
				WHERE relrowsecurity AND NOT (rolbypassrls OR rolsuper) AND (relforcerowsecurity OR NOT pg_has_role(r.oid, relowner, 'USAGE'))
			) missing (command)
			ORDER BY 1)`, asJSON(in.triggers), user)
	return commands, err
}
