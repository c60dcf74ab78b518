package outbox

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/vmihailenco/msgpack/v5"
	"google.golang.org/protobuf/proto"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// In per-key order, the restrictions of a rejected or blocked row are applied early. Each is later applied again in its place, so the
// final state is that of delivering all rows in order. Until then:
//
//   - A row that would lift one repeats it in the same transaction, as a mask.
//   - One that follows a queued rename is also applied under the old name.
//   - Preconditions see the grants that would exist without them, as holdings.

// An earlyRecord is what a row has applied early. Rows with the same restrictions have equal records, which a query reads once.
type earlyRecord struct {
	Restrictions []storedChange `msgpack:"restrictions,omitempty"`
	Renames      []storedChange `msgpack:"renames,omitempty"`
	Warning      string         `msgpack:"warning,omitempty"`
	// Unchanged are the tokens of the row's preconditions that held until its restrictions were applied.
	Unchanged []string `msgpack:"unchanged,omitempty"`
}

// A storedChange is a rename with the ID of its row, or a restriction that masks the rows before an ID. 0 stands for that of its own row.
type storedChange struct {
	Change string `msgpack:"change"`
	Row    int64  `msgpack:"row,omitempty"`
}

// A rowChange is a decoded storedChange.
type rowChange struct {
	change *changesv1.Change
	row    int64
}

func encode(change *changesv1.Change) string {
	data, _ := proto.MarshalOptions{Deterministic: true}.Marshal(change) // it was parsed from valid UTF-8
	return string(data)
}

func pack(value any) []byte {
	data, err := msgpack.Marshal(value)
	if err != nil {
		panic(err) // it has only numbers, strings and slices
	}
	return data
}

func unpack(data []byte, value any) error {
	if len(data) == 0 {
		return nil
	}
	return msgpack.Unmarshal(data, value)
}

// in returns the hash by which the index has a subject of an ordering key.
func (s subject) in(key string) int64 {
	sum := sha256.Sum256([]byte(key + "\x00" + s.kind + "\x00" + s.first + "\x00" + s.second))
	return int64(binary.BigEndian.Uint64(sum[:]))
}

// A backlog is what the rows whose restrictions were applied early have for the subjects of a page.
type backlog struct {
	restrictions map[int64]map[string]rowChange // by subject and encoding
	renames      map[string][]rowChange         // by ordering key
	holdings     holdings
}

// prepare plans the rows, or the first of them if that takes long. Each plan assumes that those of the key's earlier rows succeed.
func (s *Session) prepare(ctx context.Context, rows []*row) ([]*row, error) {
	if !s.layout().PerKey {
		for _, r := range rows {
			r.planDelivery()
		}
		return rows, nil
	}
	b, err := s.outbox.readBacklog(ctx, rows)
	if err != nil {
		return nil, err
	}
	const maxProbing = 20 * time.Millisecond
	began := time.Now()
	for i, r := range rows {
		switch {
		case !r.isBlocked:
			err = b.planDelivery(r)
		case !r.needsEarly():
			r.note.Park = true
		case i > 0 && time.Since(began) > maxProbing:
			return rows[:i], nil
		default:
			err = s.planEarly(ctx, b, r)
		}
		if err != nil {
			return nil, err
		}
	}
	return rows, nil
}

// needsEarly is also true for a row that is rejected again, whose request may have been edited.
func (r *row) needsEarly() bool { return r.isBlocked && (r.earlyToken == "" || r.verdict != nil) }

// concerns returns the subjects that the row's plan depends on.
func (r *row) concerns() (all []subject) {
	switch {
	case !r.isBlocked:
		all = lifted(r.request.Changes)
	case r.needsEarly():
		all = []subject{allRenames}
	default:
		return nil
	}
	for _, change := range r.request.Changes {
		all = append(all, holdingSubjects(change, r.isBlocked)...)
	}
	return all
}

func (d *Database) readBacklog(ctx context.Context, rows []*row) (*backlog, error) {
	b := &backlog{restrictions: map[int64]map[string]rowChange{}, renames: map[string][]rowChange{}, holdings: holdings{}}
	wanted := map[int64]bool{}
	for _, r := range rows {
		for _, s := range r.concerns() {
			wanted[s.in(r.key)] = true
		}
	}
	if len(wanted) == 0 {
		return b, nil
	}
	var (
		id          int64
		key         string
		early, held []byte
	)
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	err := d.run(ctx, settings{"enable_seqscan": "off", "enable_indexscan": "off", "jit": "off"}, each(func() error {
		if err := cmp.Or(b.add(id, key, early, wanted), b.holdings.load(id, key, held)); err != nil {
			return fmt.Errorf("the columns early and held of row %d are damaged: %w", id, err)
		}
		return nil
	}, &id, &key, &early, &held),
		`SELECT max(id), ordering_key, early, held FROM remit_outbox WHERE subjects && $1::bigint[] GROUP BY 2, 3, 4 ORDER BY 1`,
		slices.Collect(maps.Keys(wanted)))
	return b, err
}

// add keeps what is wanted of a row's record. Rows come in order.
func (b *backlog) add(id int64, key string, early []byte, wanted map[int64]bool) error {
	var record earlyRecord
	if err := unpack(early, &record); err != nil {
		return err
	}
	for i, stored := range slices.Concat(record.Renames, record.Restrictions) {
		c := rowChange{new(changesv1.Change), cmp.Or(stored.Row, id)}
		if err := proto.Unmarshal([]byte(stored.Change), c.change); err != nil {
			return err
		}
		if i < len(record.Renames) {
			b.renames[key] = append(b.renames[key], c)
			continue
		}
		for _, s := range restricted(c.change) {
			hash := s.in(key)
			if !wanted[hash] {
				continue
			}
			if b.restrictions[hash] == nil {
				b.restrictions[hash] = map[string]rowChange{}
			}
			narrow, encoding := c, stored.Change
			if removal := c.change.GetRemoveMembers(); removal != nil { // its other members would count toward the masked row's limits
				narrow.change = &changesv1.Change{Until: c.change.Until, Change: &changesv1.Change_RemoveMembers{
					RemoveMembers: &accessv1.RemoveGroupMembersRequest{ProjectName: removal.ProjectName, Name: removal.Name, Members: []string{s.second}},
				}}
				encoding = encode(narrow.change)
			}
			if b.restrictions[hash][encoding].row < c.row {
				b.restrictions[hash][encoding] = narrow
			}
		}
	}
	return nil
}

// restrictionsFrom returns the restrictions on the subjects that rows from an ID on have applied early, each once.
func (b *backlog) restrictionsFrom(id int64, key string, subjects []subject) []*changesv1.Change {
	if len(b.restrictions) == 0 {
		return nil
	}
	found, seen := map[string]*changesv1.Change{}, map[subject]bool{}
	for _, s := range subjects {
		if seen[s] {
			continue
		}
		seen[s] = true
		for encoding, c := range b.restrictions[s.in(key)] {
			if c.row >= id {
				found[encoding] = c.change
			}
		}
	}
	return slices.Collect(maps.Values(found))
}

func (b *backlog) planDelivery(r *row) error {
	var own earlyRecord
	if err := unpack(r.early, &own); err != nil {
		return fmt.Errorf("the column early of row %d is damaged: %w", r.id, err)
	}
	if own.Warning != "" {
		r.warn("%s", own.Warning)
	}
	if r.planDelivery(); r.verdict != nil {
		return nil
	}
	b.planPreconditions(r, own.Unchanged)
	for _, restriction := range b.restrictionsFrom(r.id+1, r.key, lifted(r.request.Changes)) {
		r.parts = append(r.parts, &part{change: restriction, kind: mask})
	}
	return nil
}

// planEarly plans the row's restrictions, and the record of them.
func (s *Session) planEarly(ctx context.Context, b *backlog, r *row) error {
	r.plan, r.warnings = plan{note: note{Park: true}}, nil
	var (
		record   earlyRecord
		subjects []subject
		renames  = filter(b.renames[r.key], func(c rowChange) bool { return c.row < r.id })
	)
	for i, change := range r.request.Changes {
		if i < r.progress {
			continue
		}
		if change != nil && change.Change == nil {
			r.warn("change %d could not be applied early, because it cannot be read", i+1)
		}
		if isRename(change) {
			renames, record.Renames = append(renames, rowChange{change, r.id}), append(record.Renames, storedChange{encode(change), r.id})
			subjects = append(subjects, allRenames)
		}
		forms, takesMoreOf := rebase(restrictionOf(change), renames)
		if len(forms) == maxForms {
			r.warn("change %d follows too many queued moves or renames, so earlier rows can give its access again until it is delivered", i+1)
		}
		if takesMoreOf != 0 {
			record.Warning = fmt.Sprintf("change %d was applied before the move or rename in row %d, and may have taken more access away: "+
				"run remit sync reconcile once the row is delivered", i+1, takesMoreOf)
			r.warn("%s", record.Warning)
		}
		for _, form := range forms {
			r.parts = append(r.parts, &part{change: form.change, index: i, isRenamed: len(forms) > 1})
			subjects = append(subjects, restricted(form.change)...)
			record.Restrictions = append(record.Restrictions, storedChange{encode(form.change), form.row})
		}
	}
	b.renames[r.key] = renames
	held, err := s.probeGrants(ctx, b.holdings, r, renames)
	if err != nil {
		return err
	}
	for _, h := range held {
		subjects = append(subjects, h.Grant.holdingSubject(), h.Grant.principalSubject(), allHoldings)
	}
	if len(held) > 0 {
		r.note.Held = pack(held)
	}
	if record.Unchanged, err = s.probeUnchanged(ctx, r); err != nil {
		return err
	}
	for _, s := range subjects {
		r.note.Subjects = append(r.note.Subjects, s.in(r.key))
	}
	slices.Sort(r.note.Subjects)
	r.note.Early, r.note.Subjects = pack(record), slices.Compact(r.note.Subjects)
	return nil
}

// maxForms bounds the names under which one restriction is applied. The oldest, which remit has now, is always among them.
const maxForms = 100

// rebase returns a restriction under each name that its subject has between now and its row, with the row up to which that name holds.
// It also returns the row of a rename that will find less than it should, or 0.
func rebase(restriction *changesv1.Change, renames []rowChange) (forms []rowChange, takesMoreOf int64) {
	if restriction == nil {
		return nil, 0
	}
	forms = []rowChange{{change: restriction}}
	for _, rename := range slices.Backward(renames) {
		for _, form := range forms { // not those that it appends
			earlier, takesMore := beforeRename(form.change, rename.change)
			if takesMore {
				takesMoreOf = rename.row
			}
			if earlier != nil && !slices.ContainsFunc(forms, func(f rowChange) bool { return proto.Equal(f.change, earlier) }) {
				forms = append(forms[:min(len(forms), maxForms-1)], rowChange{earlier, rename.row})
			}
		}
	}
	return forms, takesMoreOf
}
