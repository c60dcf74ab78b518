package fsm

import (
	"encoding/binary"
	"fmt"
	"io"
	"runtime"
	"slices"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/codec"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/fsm/internal/project"
)

// grantsAtATime take some tenths of a millisecond. Then checks go first.
const grantsAtATime = 128

// ChangeGrants grants and revokes much, all or nothing. It does what as many PutGrant and Revoke together do, in a fraction of the time:
// what they have in common is authorized and written once. Its result has a part for each.
type ChangeGrants struct {
	Scope
	Rights []SharedRights
	// Grants are in order of principal and URI. In another order it takes longer.
	Grants []GrantChange
}

// SharedRights are what many grants get or lose.
type SharedRights struct {
	Permissions []ID  `msgpack:"permissions"`
	Roles       []ID  `msgpack:"roles"`
	Revoked     bool  `msgpack:"revoked,omitempty"`
	Until       int64 `msgpack:"until,omitempty"` // as in Envelope
}

// GrantChange is the change of one grant.
type GrantChange struct {
	Principal, URI string
	Rights         int // the place in ChangeGrants.Rights
}

// compressedGrants are many grants in the log.
type compressedGrants struct {
	Scope
	Rights []SharedRights `msgpack:"rights"`
	Grants []byte         `msgpack:"grants"`
}

// CanChangeGrants reports whether one command can change many grants of a project.
func (s *State) CanChangeGrants(p *Project) bool {
	return s.Level >= base.LevelOfManyGrants && !p.IsBuiltIn()
}

func (c *ChangeGrants) apply(b *batch) Result { return b.atomically(base.LevelOfManyGrants, c.put) }

func (c *ChangeGrants) put(b *batch) (result Result, err *Error) {
	o, p, err := b.editableProject(c.Scope)
	if err != nil {
		return result, err
	}
	numbers, reserved := make([][]number, len(c.Rights)), make([]*Permission, len(c.Rights))
	for i := range c.Rights {
		if numbers[i], err = b.shared(c.Scope, p, &c.Rights[i]); err != nil {
			return result, err
		}
		reserved[i] = p.FirstReserved(numbers[i], false)
		b.hasRevoked = b.hasRevoked || c.Rights[i].Revoked
	}
	for _, g := range c.Grants { // putRows must not depend on the caller
		if err := b.mayChangeReserved(o, p, reserved[g.Rights], g.Principal, c.Rights[g.Rights].Revoked, true); err != nil {
			return result, err
		}
	}
	for i, rights := range c.Rights {
		if rights.Revoked {
			continue
		}
		if err := b.mayHandOut(p, numbers[i]); err != nil {
			return result, err
		}
	}
	if done := b.prepared; done != nil {
		o.ProjectDrafts[p.ID], b.changes, b.hidden = done.draft, done.result.Changes, done.hidden
		return done.result, nil
	}
	return c.putRows(b, o, p, numbers)
}

// putRows changes the grants in the project's draft. See preparedGrants for what it may depend on.
func (c *ChangeGrants) putRows(b *batch, o *project.OrganisationDraft, p *project.Draft, numbers [][]number) (result Result, _ *Error) {
	result.Parts = make([]Result, len(c.Grants))
	b.changes = slices.Grow(b.changes, len(c.Grants))
	for i := range c.Grants {
		if i%grantsAtATime == 0 {
			runtime.Gosched()
		}
		g, first := &c.Grants[i], len(b.changes)
		items := &c.Rights[g.Rights]
		b.until = items.Until
		pattern, err := base.ValidatePattern(g.URI)
		if i == 0 || g.Principal != c.Grants[i-1].Principal {
			err = base.FirstOf(project.ValidateGrantee(p.Project, g.Principal, b.state.Level), err)
		}
		switch {
		case err != nil:
		case items.Revoked:
			err = b.mayEditGrant(p, g.Principal, pattern, numbers[g.Rights], removing)
			if err == nil {
				b.revoke(o, p, g.Principal, pattern, numbers[g.Rights])
			}
		default:
			err = b.putGrant(o, p, g.Principal, pattern, numbers[g.Rights], nil)
		}
		if err != nil {
			return result, err
		}
		result.Parts[i].Changes = b.changes[first:]
	}
	b.shareChanges(result.Parts)
	if c.mostBytes(p) <= base.MaxEntryBytes { // as nearly always, and much quicker to find out
		return result, nil
	}
	return result, fitsEntry(b.entryBytes(b.changes, b.causes))
}

// mostBytes is at least what entryBytes would be.
func (c *ChangeGrants) mostBytes(p *project.Draft) int {
	const change, item = 64, 24 // without names, principals and URIs
	each := make([]int, len(c.Rights))
	for i, g := range c.Rights {
		each[i] = change + len(p.Name)
		for _, id := range g.Permissions {
			permission, _ := p.PermissionTable().ByID(id)
			each[i] += item + len(permission.Name)
		}
		for _, id := range g.Roles {
			role, _ := p.RoleTable().ByID(id)
			each[i] += item + len(role.Name)
		}
	}
	bytes := 0
	for _, g := range c.Grants {
		bytes += each[g.Rights] + len(g.Principal) + len(g.URI)
	}
	return bytes
}

// shared validates and authorizes what several grants get or lose, and returns its numbers.
func (b *batch) shared(scope Scope, p *project.Draft, items *SharedRights) ([]number, *Error) {
	numbers, err := b.resolveItems(p, items.Permissions, items.Roles)
	if err == nil && items.Until != 0 {
		err = b.mayExpireAt(items.Until)
	}
	if err == nil && !items.Revoked {
		err = b.requireNamed("permission.get", scope, p, items.Permissions)
	}
	return numbers, err
}

// EncodeMsgpack implements msgpack.CustomEncoder. Each grant is the place of what it gives, its principal and its URI.
func (c *ChangeGrants) EncodeMsgpack(e *msgpack.Encoder) error {
	if len(c.Grants) > maxParts {
		return fmt.Errorf("a command has %d grants, which exceeds the limit of %d", len(c.Grants), maxParts)
	}
	var rows []byte
	principal, uri, size := "", "", 0
	for _, g := range c.Grants {
		rows = binary.AppendUvarint(rows, uint64(g.Rights))
		rows = packed.AppendText(rows, principal, g.Principal)
		rows = packed.AppendText(rows, uri, g.URI)
		principal, uri = g.Principal, g.URI
		if size += len(principal) + len(uri); size > maxTransactionBytes {
			return base.CommandTooLarge.With(size, maxTransactionBytes)
		}
	}
	compressed, err := codec.Compress(func(w io.Writer) error {
		_, err := w.Write(rows)
		return err
	})
	if err != nil {
		return err
	}
	return e.Encode(&compressedGrants{c.Scope, c.Rights, compressed})
}

// DecodeMsgpack implements msgpack.CustomDecoder.
func (c *ChangeGrants) DecodeMsgpack(d *msgpack.Decoder) error {
	var from compressedGrants
	if err := d.Decode(&from); err != nil {
		return err
	}
	rows, err := codec.Decompress(from.Grants, 2*maxTransactionBytes)
	if err != nil {
		return fmt.Errorf("decompress a grant batch: %w", err)
	}
	c.Scope, c.Rights = from.Scope, from.Rights
	const rowBytes = 8 // few are shorter
	c.Grants = slices.Grow(c.Grants, min(len(rows)/rowBytes, maxParts))
	texts, last := packed.Texts{Rest: rows, Room: maxTransactionBytes}, GrantChange{}
	for len(texts.Rest) > 0 {
		if len(c.Grants) == maxParts {
			return fmt.Errorf("a command has more than %d grants", maxParts)
		}
		last = GrantChange{Rights: texts.Number(len(c.Rights) - 1), Principal: texts.Next(last.Principal), URI: texts.Next(last.URI)}
		c.Grants = append(c.Grants, last)
	}
	return texts.Err
}
