package recordtest

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
)

// A feature has to know every type of record. Its name says where to look if its test fails.
type feature string

const (
	history              feature = "history (server/events)"
	visibility           feature = "who may see an event (server/events)"
	filters              feature = "history filters (server/events)"
	tenants              feature = "a tenant's view of the history (server/internal/tenantview)"
	preview              feature = "previews (fsm.EffectOf)"
	unchangedSince       feature = "unchanged_since (fsm.recordTypes)"
	effectUnchangedSince feature = "effect_unchanged_since (fsm.Trial.EffectUnchanged)"
	digest               feature = "digest (fsm.State.Digest)"
	snapshot             feature = "snapshots (fsm.ReadSnapshot)"
	undo                 feature = "undo (server/internal/undo)"
	undoConflicts        feature = "conflicts of an undo (server/internal/undo)"
	explain              feature = "which change took this away (server/internal/api/access/lost_access.go)"
	export               feature = "export (server/rows)"
	caches               feature = "invalidation of caches (AwaitChange)"
	replicas             feature = "local replicas (Delta.note in fsm/replica_source.go)"
	lists                feature = "who has access, and where (ListHolders, ListResources)"
	usage                feature = "memory usage (fsm.Usage)"
	quotas               feature = "quotas (batch.checkQuotas in fsm)"
	moves                feature = "moving a resource (fsm.MoveResource)"
	restores             feature = "restrictions that a restore lifts (fsm.State.LiftedSince)"
)

// features has what each feature must do. An error says that it does not handle the scenario. Whatever no exception can excuse, such as
// showing too much, fails the test directly.
var features = []struct {
	feature
	handles func(*run) error
}{
	{history, (*run).history}, {filters, (*run).filters}, {preview, (*run).preview}, {unchangedSince, (*run).unchangedSince},
	{effectUnchangedSince, (*run).effectUnchangedSince}, {digest, (*run).digest}, {snapshot, (*run).snapshot}, {explain, (*run).explain},
	{export, (*run).export}, {caches, (*run).caches}, {lists, (*run).lists}, {usage, (*run).usage}, {moves, (*run).moves},
	{restores, (*run).restores}, {quotas, (*run).quotas}, {replicas, (*run).replicas}, {tenants, (*run).tenants},
	// These write, so they come last.
	{undo, (*run).undo}, {undoConflicts, (*run).undoConflicts}, {visibility, (*run).visibility},
}

// A run is a node that has just applied the command of a scenario.
type run struct {
	*node
	scenario
	readWith      []string
	who           string
	before, after *fsm.State
	changes       []fsm.Change
	own           int // the index of the change that the scenario is about, or -1
	// These are from before the command.
	exportedBefore *changesv1.ExportResponse
	token          string

	isUndone bool
}

func start(t *testing.T, name fsm.RecordType, s scenario) *run {
	t.Helper()
	of := recordTypes[name]
	r := &run{node: newNode(t, s.before()...), scenario: s, readWith: of.readWith, who: cmp.Or(of.who, "anna")}
	if r.before = r.store.State(); r.before.Revision > 0 {
		r.exportedBefore, r.token = r.exported()
	}
	result := r.apply(s.command)
	r.after, r.changes = r.store.State(), result.Changes
	if _, err := r.reloaded(); err != nil { // before reading the history would panic
		t.Fatalf("%v\nA new record needs its part in snapshots, a new type its row in journal.recordTypes, and a new action its place in journal.storedActions.", err)
	}
	r.own = slices.IndexFunc(r.changes, func(c fsm.Change) bool { return c.Type == name && c.Action == s.action })
	if r.own < 0 && (name != "" || len(r.changes) > 0 || result.Err != nil) {
		t.Fatalf("the command does not report %s %s: %+v, error %v", name, s.action, r.changes, result.Err)
	}
	if got := map[[2]bool]access{{false, true}: gains, {true, false}: loses}[[2]bool{r.allows(r.before), r.allows(r.after)}]; cmp.Or(got, same) != s.access {
		t.Fatalf("the access of %s: %s, but the table says %s", r.who, cmp.Or(got, same), s.access)
	}
	return r
}

const probed = "/docs/1"

func (r *run) allows(s *fsm.State) bool { return r.allowsOn(s, probed) }

func (r *run) allowsOn(s *fsm.State, uri string) bool {
	p := projectIn(s, "production")
	if p == nil {
		return false
	}
	d, err := p.Check(r.who, []string{uri}, []string{"doc.read"})
	return err == nil && d.Passed
}

// event returns what a key gets of the command's event, or nil.
func (r *run) event(key fsm.ID, filter *historyv1.ListEventsRequest) *historyv1.Event {
	r.t.Helper()
	filter.Pagination = &paginationv1.PaginationRequest{Limit: new(int32(20))}
	resp, err := historyv1.NewHistoryServiceClient(r.conn()).ListEvents(r.as(key), filter)
	r.check(err)
	return r.among(resp.Events)
}

func (r *run) among(events []*historyv1.Event) *historyv1.Event {
	if i := slices.IndexFunc(events, func(e *historyv1.Event) bool { return e.Revision == r.after.Revision }); i >= 0 {
		return events[i]
	}
	return nil
}

// message returns the scenario's own change as an operator sees it, or nil.
func (r *run) message() *historyv1.Change {
	if changes := r.event(rootKey, &historyv1.ListEventsRequest{}).GetChanges(); r.own >= 0 && r.own < len(changes) {
		return changes[r.own]
	}
	return nil
}

func has(e *historyv1.Event, change *historyv1.Change) bool {
	return slices.ContainsFunc(e.GetChanges(), func(c *historyv1.Change) bool { return c.Type == change.Type && c.Action == change.Action })
}

func newestEntry(s *fsm.State) *fsm.Entry {
	for stored := range s.HistoryBefore(fsm.Epoch{}, 0, 0) {
		return stored.Read()
	}
	return &fsm.Entry{}
}

func (r *run) history() error {
	entry := newestEntry(r.after)
	if entry.Revision != r.after.Revision || len(entry.Changes) == 0 {
		return errors.New("the history has no event")
	}
	want, got := r.changes[r.own], entry.Changes[r.own]
	if got.Type != want.Type || got.Action != want.Action || got.Scope != want.Scope || got.Content != want.Content || got.Before != want.Before {
		return fmt.Errorf("%+v is read back as %+v", want, got)
	}
	var errs []error
	if m := r.message(); m.GetType() == 0 || m.GetAction() == 0 || (m.Cause == nil) != (entry.CauseOf(r.own) == nil) || m.Cause != nil && m.Cause.Type == 0 {
		errs = append(errs, fmt.Errorf("the message lacks the type, the action or the cause: %v", m))
	}
	if r.event(rootKey, &historyv1.ListEventsRequest{}).GetCall() == "" {
		errs = append(errs, errors.New("the event does not name the call"))
	}
	return errors.Join(errs...)
}

// visibility: who may read a record sees its changes, an auditor also who made them, and nobody else sees anything.
func (r *run) visibility() error {
	m, next := r.message(), byte(0)
	with := func(rights ...string) *historyv1.Event {
		next++
		key := fsm.ID{0x80, next}
		r.must(newKey(admin, key, "viewer"), adminGrant(key, append(rights, "usage.get")...)) // a key without any is denied
		return r.event(key, &historyv1.ListEventsRequest{})
	}
	outsider := newOrganisation(fsm.ID{0x90}, "outsider", fsm.ID{0x93})
	r.must(outsider)
	if e := r.event(outsider.Key, &historyv1.ListEventsRequest{}); e != nil && r.changes[r.own].Organisation != (fsm.ID{}) {
		r.t.Errorf("another organisation sees %v", e)
	}
	for _, missing := range r.readWith {
		var others []string
		for name := range fsm.ManagementPermissions() {
			if name != missing && name != "audit.get" {
				others = append(others, name)
			}
		}
		if has(with(others...), m) {
			r.t.Errorf("a key without %s sees it", missing)
		}
	}
	e := with(r.readWith...)
	switch {
	case e.GetKeyId() != "":
		r.t.Errorf("a key with %q sees who did it", r.readWith)
	case len(r.readWith) == 0 && e != nil && r.action != fsm.Restored:
		r.t.Error("every key sees it")
	case !has(e, m):
		return fmt.Errorf("a key with %q does not see it", r.readWith)
	case !has(with("audit.get"), m):
		return errors.New("an auditor does not see it")
	}
	return nil
}

// filters: a filter finds a change by all that the change names, and by nothing else. Who follows a principal hears of what changes its access.
func (r *run) filters() error {
	type filter = historyv1.ListEventsRequest
	c, m := &r.changes[r.own], r.message()
	matching := []*filter{{ProjectName: m.ProjectName}, {PrincipalId: m.PrincipalId}, {ResourceUri: m.ResourceUri}, {ResourceUri: c.Parent}}
	if fsm.IsGroup(c.Name) {
		matching = append(matching, &filter{PrincipalId: c.Name})
	}
	for _, p := range slices.Concat(m.Permissions, m.RemovedPermissions) {
		matching = append(matching, &filter{Permission: p.Name})
	}
	for _, role := range slices.Concat(m.Roles, m.RemovedRoles) {
		matching = append(matching, &filter{Role: role.Name})
	}
	stopsEveryone := c.Type == fsm.TypeResourceStop && m.Everyone
	if stopsEveryone {
		matching = append(matching, &filter{PrincipalId: "other"})
	}
	for _, required := range c.ChangedRequirements() {
		matching = append(matching, &filter{Permission: required.Name}, &filter{Permission: required.ID.String()})
	}
	var errs []error
	for _, f := range matching {
		if !has(r.event(rootKey, f), m) {
			errs = append(errs, fmt.Errorf("the filter {%v} misses it", f))
		}
	}
	for _, f := range []*filter{{ProjectName: "other"}, {PrincipalId: "other"}, {ResourceUri: "/other"}, {Permission: "other"}, {Role: "other"}} {
		if has(r.event(rootKey, f), m) && (f.ResourceUri == "" || m.ResourceUri != "/") && (f.PrincipalId == "" || !stopsEveryone) {
			errs = append(errs, fmt.Errorf("the filter {%v} finds it", f))
		}
	}
	if r.access != same {
		resp, err := historyv1.NewHistoryServiceClient(r.conn()).PollEvents(r.as(rootKey), &historyv1.PollEventsRequest{
			ProjectName: "production", PrincipalId: r.who, ResourceUri: probed, FromOldest: true,
		})
		if r.check(err); r.among(resp.Events) == nil {
			errs = append(errs, fmt.Errorf("who follows %s on %s does not hear of it", r.who, probed))
		}
	}
	return errors.Join(errs...)
}

// preview: the effect of the changes agrees with checks before and after them.
func (r *run) preview() error {
	before, got := projectIn(r.before, "production"), same
	if before == nil {
		return nil
	}
	for d := range fsm.EffectOf(before, projectIn(r.after, "production"), r.changes).Differences("") {
		if (d.Principal == r.who || d.Principal == fsm.Everyone) && d.Permission.ID == read && len(d.Conditions) == 0 && index.Covers(d.URI, probed) {
			got = map[bool]access{true: gains, false: loses}[d.Gained]
		}
	}
	if got != r.access {
		return fmt.Errorf("the access of %s: %s, but the preview says %s", r.who, r.access, got)
	}
	was, _ := r.before.Organisation(production.Organisation)
	if now, ok := r.after.Organisation(production.Organisation); ok {
		if d := fsm.DirectionOf(was, now, r.changes, nil); got == gains && !d.MayAdd || got == loses && !d.MayRemove {
			r.t.Errorf("the access of %s: %s, but the direction is %+v", r.who, r.access, d)
		}
	}
	return nil
}

func (r *run) since() fsm.Since { return fsm.Since{Epoch: r.before.Epoch, Revision: r.before.Revision} }

// unchangedSince: a change conflicts with one of the same record, and with a grant to its principal, but not with one of another record.
func (r *run) unchangedSince() error {
	conflicts := func(c fsm.Change) bool { return r.after.Unchanged(r.since(), []fsm.Change{c}, nil) != nil }
	own := r.changes[r.own]
	other := fsm.Change{Action: own.Action, Type: own.Type, Scope: own.Scope, Grant: fsm.Grant{Principal: "other", URI: "/other"}}
	if other.Name = "other"; own.ID != (fsm.ID{}) {
		other.ID = fsm.ID{0xff}
	}
	switch {
	case !conflicts(own):
		r.t.Error("it does not conflict with a change of the same record")
	case conflicts(other):
		return errors.New("it conflicts with a change of another record of its type")
	case own.Grant.Principal == r.who && r.access != same &&
		!conflicts(fsm.Change{Action: fsm.Granted, Type: fsm.TypeGrant, Scope: production, Grant: fsm.Grant{Principal: r.who, URI: "/other"}}):
		return fmt.Errorf("it changes what %s has, but does not conflict with a grant to %[1]s", r.who)
	}
	return nil
}

// effectUnchangedSince: once somebody has gained role reader, widening that role has another effect than the one that was reviewed.
func (r *run) effectUnchangedSince() error {
	if r.access != gains {
		return nil
	}
	widen := &fsm.UpdateRole{Scope: production, ID: reader, Permissions: ids(read, write)}
	trial, err := r.after.Try(commandOf(widen))
	if r.check(err); trial.EffectUnchanged(r.since(), commands{widen}, nil) == nil {
		return fmt.Errorf("widening role reader now reaches %s too, but does not conflict", r.who)
	}
	return nil
}

// digest uses a trial, since that adds no entry to the history, which would change the digest by itself.
func (r *run) digest() error {
	trial, err := r.before.Try(commandOf(r.command))
	if err != nil {
		return err
	}
	if trial.Next().Digest() == r.before.Digest() {
		return errors.New("the digest is the same without the change")
	}
	return nil
}

func (r *run) reloaded() (*fsm.State, error) {
	var data bytes.Buffer
	r.check(r.after.WriteSnapshot(&data))
	return fsm.ReadSnapshot(&data)
}

func (r *run) snapshot() error {
	loaded, err := r.reloaded()
	r.check(err)
	if loaded.Digest() != r.after.Digest() || r.allows(loaded) != r.allows(r.after) {
		return errors.New("a snapshot loses the change")
	}
	if loaded.Bytes() != r.after.Bytes() {
		return fmt.Errorf("the usage is %d bytes, but %d after a snapshot", r.after.Bytes(), loaded.Bytes())
	}
	return nil
}

// exported returns all that an export has of production, and apart from that its revision token.
func (r *run) exported() (resp *changesv1.ExportResponse, token string) {
	resp, err := changesv1.NewChangesServiceClient(r.conn()).Export(r.as(rootKey), &changesv1.ExportRequest{
		ProjectName: "production", WithDefinitions: true, AcceptRestrictions: true, WithRules: true,
	})
	r.check(err)
	token, resp.Token = resp.Token, ""
	resp.UsesScopes = nil // which no undo turns off
	return resp, token
}

func (r *run) export() error {
	if now, _ := r.exported(); r.exportedBefore == nil || proto.Equal(now, r.exportedBefore) {
		return errors.New("the export is the same without the change")
	}
	return nil
}

// tryUndo returns an error if the server does not undo the command.
func (r *run) tryUndo() error {
	project := cmp.Or(r.changes[r.own].ProjectName, "production")
	resp, err := changesv1.NewChangesServiceClient(r.conn()).Undo(r.as(rootKey), &changesv1.UndoRequest{
		ProjectName: project, Revisions: []uint64{r.after.Revision},
	})
	switch code := status.Code(err); {
	case code == codes.FailedPrecondition || code == codes.NotFound:
		return err
	case err != nil:
		r.t.Fatal(err)
	case len(resp.Undone) == 0:
		return errors.New("nothing was undone")
	}
	return nil
}

func (r *run) undo() error {
	if err := r.tryUndo(); err != nil {
		return err
	}
	r.isUndone = true
	if now, _ := r.exported(); !proto.Equal(now, r.exportedBefore) || r.allows(r.store.State()) != r.allows(r.before) {
		r.t.Errorf("after the undo, the project has\n%v\nand before the change it had\n%v", now, r.exportedBefore)
	}
	return nil
}

// undoConflicts: if a change was undone and then made again, undoing the first one again leaves the second one alone.
func (r *run) undoConflicts() error {
	if !r.isUndone || len(r.apply(r.command).Changes) == 0 {
		return nil
	}
	if r.tryUndo() == nil {
		return errors.New("it also undoes what somebody did later")
	}
	return nil
}

func (r *run) explain() error {
	if r.access != loses {
		return nil
	}
	resp, err := accessv1.NewAccessServiceClient(r.conn()).Explain(r.as(rootKey), &accessv1.ExplainRequest{
		ProjectName: "production", PrincipalId: r.who, Permission: "doc.read", ResourceUri: probed,
	})
	if r.check(err); resp.Denial.GetRevoked().GetRevision() != r.after.Revision {
		return fmt.Errorf("the denial does not name the change: %v", resp.Denial)
	}
	if resp.Cause.GetFacts().GetEvent().GetRevision() != r.after.Revision {
		return fmt.Errorf("the change is not the denial's cause: %v", resp.Cause)
	}
	return nil
}

func (r *run) caches() error {
	if r.access == same {
		return nil
	}
	next, err := historyv1.NewHistoryServiceClient(r.conn()).AwaitChange(r.as(rootKey), &historyv1.AwaitChangeRequest{ProjectName: "production", After: r.token})
	if r.check(err); !next.Changed {
		return errors.New("the project counts as unchanged")
	}
	return nil
}

// lists agree with a check.
func (r *run) lists() error {
	if _, exists := projectIn(r.after, "production").Permission("doc.read"); !exists {
		return nil
	}
	client := accessv1.NewAccessServiceClient(r.conn())
	who, err := client.ListHolders(r.as(rootKey), &accessv1.ListHoldersRequest{
		ProjectName: "production", Permission: "doc.read", ResourceUri: probed, ExpandGroups: true, AcceptClosedResources: true, AcceptStops: true,
	})
	if r.after.IsHeld() {
		return err
	}
	r.check(err)
	where, err := client.ListResources(r.as(rootKey), &accessv1.ListResourcesRequest{
		ProjectName: "production", PrincipalId: r.who, Permission: "doc.read", Below: probed, AcceptClosedResources: true,
	})
	r.check(err)
	isListed := slices.ContainsFunc(who.Holders, func(h *accessv1.Holder) bool { return h.PrincipalId == r.who || h.Everyone })
	if allowed := r.allows(r.after); isListed != allowed || (len(where.ResourceUris) > 0) != allowed {
		return fmt.Errorf("a check of %s says %t, but the holders are %v, and its resources %q", r.who, allowed, who.Holders, where.ResourceUris)
	}
	return nil
}

func (r *run) addsRecord() bool {
	return slices.Contains([]fsm.Action{fsm.Created, fsm.Granted, fsm.Closed, fsm.Stopped, fsm.Linked}, r.action)
}

// usage: what a command adds to the state counts against the quotas.
func (r *run) usage() error {
	if r.addsRecord() && r.after.Bytes() <= r.before.Bytes() {
		return errors.New("the record counts as no bytes")
	}
	return nil
}

// quotas: an organisation that is over its quota cannot add the record.
func (r *run) quotas() error {
	before, existed := r.before.Organisation(organisation)
	after, _ := r.after.Organisation(organisation)
	if !r.addsRecord() || !existed || after.Usage().Bytes <= before.Usage().Bytes {
		return nil
	}
	trial, err := r.before.Try(commandOf(&fsm.SetQuotas{Organisation: organisation, Quotas: fsm.Quotas{Bytes: 1}}))
	r.check(err)
	if _, err := trial.Next().Try(commandOf(r.command)); err == nil {
		return errors.New("an organisation that is over its quota can add the record")
	}
	return nil
}

// moves: all that gives or restricts access on a resource moves with it.
func (r *run) moves() error {
	if r.access == same {
		return nil
	}
	trial, err := r.after.Try(commandOf(&fsm.MoveResource{Scope: production, From: "/docs", To: "/moved"}))
	if err != nil {
		return err
	}
	if r.allowsOn(trial.Next(), "/moved/1") != r.allows(r.after) {
		return fmt.Errorf("moving /docs changes the access of %s", r.who)
	}
	return nil
}

// restores: a restriction survives the restore of an older backup, or the restore reports that it ends. Revocations and unlinks are not
// restrictions.
func (r *run) restores() error {
	if r.access != loses || r.action == fsm.Revoked || r.action == fsm.Unlinked {
		return nil
	}
	if restored := r.after.AfterRestore(r.before.Backup(), logTime.UnixMilli()); r.allows(restored) && len(restored.LiftedSince(r.after).Restrictions) == 0 {
		return fmt.Errorf("a restore gives %s access again without a warning", r.who)
	}
	return nil
}

func TestEveryFeatureHandlesEveryRecord(t *testing.T) {
	t.Parallel()
	for name, of := range recordTypes {
		t.Run(cmp.Or(string(name), "none"), func(t *testing.T) {
			t.Parallel()
			needed, ran := map[feature]bool{}, 0
			for _, s := range of.scenarios {
				t.Run(s.name, func(t *testing.T) {
					ran++
					r := start(t, name, s)
					for _, each := range features {
						f := each.feature
						if f != history && !s.hasEvent(of) && (f != digest && f != snapshot || name == "") {
							continue
						}
						switch err := each.handles(r); {
						case err == nil && s.except[f] != "":
							t.Errorf("%s: it is handled, so remove the exception %q", f, s.except[f])
						case err != nil && s.except[f] == "" && of.except[f] == "":
							t.Errorf("%s: %v\nHandle it there, or add an exception with the reason to scenarios_test.go.", f, err)
						case err != nil && s.except[f] == "":
							needed[f] = true
						}
					}
				})
			}
			for f, reason := range of.except {
				if !needed[f] && ran == len(of.scenarios) && !t.Failed() {
					t.Errorf("%s: no scenario needs the exception %q, so remove it", f, reason)
				}
			}
		})
	}
}

func (s scenario) hasEvent(of recordType) bool {
	return s.except[history] == "" && of.except[history] == ""
}
