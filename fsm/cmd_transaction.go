package fsm

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"slices"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/codec"
	"github.com/remit-io/remit/fsm/internal/project"
)

// A Transaction makes several changes atomically: all of them or, if one fails, none. Each is authorized as if it came alone after
// those before it. Together they have one revision, and one entry in the history.
type Transaction struct {
	// Parts are the changes. Of their envelopes, only Requires and Until count. The first can be a ChangeGrants: see CanBatchInTransaction.
	Parts []*Command
}

// compressedTransaction is a transaction in the log. Its parts repeat names and ids, so they are compressed.
type compressedTransaction struct {
	Parts []byte `msgpack:"parts"`
}

// These limit what a few compressed bytes can make a node read and do. It is more than any request makes.
const (
	maxTransactionBytes = 16 << 20 // before they are compressed
	maxParts            = 10_000
)

// CanBatchInTransaction reports whether the cluster's level lets a transaction start with a ChangeGrants.
func (s *State) CanBatchInTransaction() bool { return s.Level >= base.LevelOfClaims }

// canBePart reports whether a command can be a part of a transaction.
func canBePart(body Body) bool { return hasTrait(kindOf(body), inTransaction) }

// atomically runs a command that needs a level, and that can fail after it has changed something. It rolls that back.
func (b *batch) atomically(level uint32, run func(*batch) (Result, *Error)) Result {
	if err := b.requireLevel(level); err != nil {
		return failed(err)
	}
	b.restart(*b.finish(b.state.Revision))
	before := b.state
	result, err := run(b)
	if err != nil {
		b.restart(before)
		return failed(err)
	}
	return result
}

func (c *Transaction) apply(b *batch) Result { return b.atomically(base.LevelOfTransactions, c.run) }

func (c *Transaction) run(b *batch) (result Result, _ *Error) {
	b.mapping = b.mappingOf(c)
	existed := false
	var bytes, sizedChanges, sizedHidden, sizedCauses int // each change is sized once, however many parts follow
	var removals removalGuard
	b.changes, result.Parts = slices.Grow(b.changes, len(c.Parts)), make([]Result, 0, len(c.Parts))
	for i, part := range c.Parts {
		r := failed(removals.admit(part.Body))
		if r.Err == nil {
			r = b.part(part, i == 0)
		}
		if removals.add(&r); r.Err != nil {
			if existed && r.Err.Code == CodeNotFound {
				// Somebody else has created a record first, and later parts have the id that it was to get.
				return result, base.NamesTaken.With()
			}
			base.SetPart(r.Err, i+1)
			return result, r.Err
		}
		existed = existed || r.existedBefore(part.Body)
		result.Parts = append(result.Parts, r)
		if i < len(c.Parts)-1 && len(b.changes)+len(b.hidden.Changes) < maxEntryChanges {
			continue
		}
		bytes += b.entryBytes(b.changes[sizedChanges:], b.causes[sizedCauses:])
		bytes += b.entryBytes(b.hidden.Changes[sizedHidden:], nil)
		sizedChanges, sizedHidden, sizedCauses = len(b.changes), len(b.hidden.Changes), len(b.causes)
		if err := fitsEntry(bytes); err != nil {
			return result, err
		}
	}
	b.shareChanges(result.Parts)
	return result, base.FirstOf(b.requireClaimedStops(c), b.requireUnchanged())
}

// shareChanges points the results of a command's parts at their ranges of its changes, which may have been reallocated as they grew.
func (b *batch) shareChanges(parts []Result) {
	rest := b.changes
	for i := range parts {
		n := len(parts[i].Changes)
		parts[i].Changes, rest = rest[:n:n], rest[n:]
	}
}

// maxEntryChanges is about how many changes fit into an entry. So a transaction that removes much more fails early.
const maxEntryChanges = base.MaxEntryBytes / 60

// fitsEntry fails if the history takes no entry of this size.
func fitsEntry(bytes int) *Error {
	if bytes > base.MaxEntryBytes {
		return base.HistoryEntryTooLarge.With(bytes, base.MaxEntryBytes)
	}
	return nil
}

// part authorizes and makes one change of a transaction.
func (b *batch) part(c *Command, isFirst bool) Result {
	if isBatch := isFirst && kindOf(c.Body) == KindChangeGrants && b.state.CanBatchInTransaction(); !isBatch && !canBePart(c.Body) {
		return failed(base.PartUnsupported.With(kindOf(c.Body)))
	}
	if kindOf(c.Body) == KindSignReview && b.state.Level < base.LevelOfConditionalWrites {
		return failed(base.PartUnsupported.With(KindSignReview))
	}
	if err := b.authorizeBody(c); err != nil {
		return failed(err)
	}
	from := len(b.changes)
	b.hidden.Settled = len(b.hidden.Changes)
	r := c.Body.apply(b)
	r.Changes = b.changes[from:]
	return r
}

// existedBefore reports whether there was a permission or role of the name that a command puts.
func (r *Result) existedBefore(body Body) bool {
	switch c := body.(type) {
	case *PutPermission:
		return r.Permission.ID != c.ID
	case *PutRole:
		return r.Role.ID != c.ID
	case *PutScopedRole:
		return r.Role.ID != c.ID
	}
	return false
}

// restart makes a state the one that the batch goes on from.
func (b *batch) restart(from State) {
	b.state, b.drafts = from, map[ID]*project.OrganisationDraft{}
	b.ownsOrganisations, b.ownsKeys, b.ownsSweeps, b.ownsExpiring, b.requests = false, false, false, false, nil
}

// organisation returns whose data the transaction changes.
func (c *Transaction) organisation() ID {
	if len(c.Parts) == 0 {
		return ID{}
	}
	return organisationOf(c.Parts[0].Body)
}

// EncodeMsgpack implements msgpack.CustomEncoder.
func (c *Transaction) EncodeMsgpack(e *msgpack.Encoder) error {
	if len(c.Parts) > maxParts {
		return fmt.Errorf("a transaction has %d parts, which exceeds the limit of %d", len(c.Parts), maxParts)
	}
	compressed, err := codec.Compress(c.writeParts)
	if err != nil {
		return err
	}
	return e.Encode(&compressedTransaction{compressed})
}

// EncodeQuickly is Encode, but does not compress a small transaction: its Huffman tables take longer than applying it. Nor does it compress
// a batch of grants a second time.
func (c *Command) EncodeQuickly() ([]byte, error) {
	const maxStoredParts = 8
	var parts bytes.Buffer
	t, ok := c.Body.(*Transaction)
	if !ok || len(t.Parts) > maxStoredParts || t.writeParts(&parts) != nil || parts.Len() > t.maxStoredBytes() {
		return c.Encode()
	}
	data := bytes.NewBuffer(append(make([]byte, 0, 2*parts.Len()), commandFormat, byte(KindTransaction)))
	err := msgpack.NewEncoder(data).Encode(&encoded{&c.Envelope, &compressedTransaction{codec.Store(parts.Bytes())}})
	return seal(data.Bytes()), err
}

// maxStoredBytes returns up to which size the parts stay uncompressed.
func (c *Transaction) maxStoredBytes() int {
	if len(c.Parts) > 0 && kindOf(c.Parts[0].Body) == KindChangeGrants {
		return codec.MaxStoredBytes
	}
	return 4 << 10
}

// writeParts writes each part as its kind, its length and the same map as that of a command.
func (c *Transaction) writeParts(w io.Writer) (err error) {
	var head, data []byte
	size := 0
	for i, part := range c.Parts {
		kind := kindOf(part.Body)
		if !hasTrait(kind, inTransaction) && (i > 0 || kind != KindChangeGrants) { // a node may not even be able to read it
			return base.PartUnsupported.With(kind)
		}
		if data, err = part.appendTo(data[:0]); err != nil {
			return err
		}
		head = binary.AppendUvarint(append(head[:0], byte(kind)), uint64(len(data)))
		if size += len(head) + len(data); size > maxTransactionBytes {
			return base.CommandTooLarge.With(size, maxTransactionBytes)
		}
		for _, piece := range [][]byte{head, data} {
			if _, err := w.Write(piece); err != nil {
				return err
			}
		}
	}
	return nil
}

// DecodeMsgpack implements msgpack.CustomDecoder.
func (c *Transaction) DecodeMsgpack(d *msgpack.Decoder) error {
	var from compressedTransaction
	if err := d.Decode(&from); err != nil {
		return err
	}
	data, err := codec.Decompress(from.Parts, maxTransactionBytes+1)
	if err != nil {
		return fmt.Errorf("decompress the parts of a transaction: %w", err)
	}
	if len(data) > maxTransactionBytes {
		return fmt.Errorf("the parts of a transaction exceed %d bytes", maxTransactionBytes)
	}
	for len(data) > 0 {
		if len(c.Parts) == maxParts {
			return fmt.Errorf("a transaction has more than %d parts", maxParts)
		}
		kind := Kind(data[0])
		size, n := binary.Uvarint(data[1:])
		if n <= 0 || size > uint64(len(data)-1-n) {
			return fmt.Errorf("part %d of a transaction is truncated", len(c.Parts)+1)
		}
		data = data[1+n:]
		if kind == KindTransaction {
			return fmt.Errorf("transactions cannot be nested")
		}
		part, ok := readFast(kind, data[:size])
		if !ok {
			if part, err = readCommand(kind, data[:size]); err != nil {
				return fmt.Errorf("part %d of a transaction, of kind %d: %w", len(c.Parts)+1, kind, err)
			}
		}
		c.Parts, data = append(c.Parts, part), data[size:]
	}
	return nil
}
