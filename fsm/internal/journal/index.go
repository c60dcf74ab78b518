package journal

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/history"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/index"
)

// The history's index is derived from its entries, and apply never searches it. So everything here may change between releases.

// A keyKind says what an index key is the hash of.
type keyKind byte

const (
	// These keys describe changes.
	keyPrincipal keyKind = iota + 1 // of a grant, a membership or a stop
	keyMembers                      // the group of a membership
	keyGroup                        // the name of a group that changed
	keyChanged                      // the ID of a record that changed
	keyUses                         // the ID of a permission or role in a grant, a role, a stop or a requirement
	keyRoleName                     // the name of a role that changed, or is used
	keyOn                           // the resource
	keyScope                        // the scope
	keyBelow                        // each path above either, and on or above the parent of a link
	keyType                         // the type of a record that is not a grant, and whether its name has a scope
	keyStopOfEveryone
	keyEscalation
	keyEscalationIn // the type of such a change, and the name of its project
	// These keys describe whole entries.
	keyCauseOn
	keyCauseBelow
	keyCausePrincipal
	keyCauseInferred // from below level 17
	keyRevision
	keyUndoes
	keyOperation
	keyCaller
	keyOnBehalfOf
	keyNoOp
	// These are keyOn and keyBelow for the grants of a deleted group, and the scoped groups that it was in.
	keyKeptOn
	keyKeptBelow
	// keyUnindexed is the only key of a part if its keys would take too much memory. Every search finds it.
	keyUnindexed
	// These are the same in all organisations.
	keyCluster
	keyOrganisation
)

const (
	// partRows is how many rows of a table form a part, which a search reads as a whole. A part whose keys take too much memory grows
	// up to maxPartRows.
	partRows, maxPartRows = 16, 256
	// maxIndexFactor is how many times its own size the keys of a part may take.
	maxIndexFactor = 2
	// indexedDepth is how many paths above a resource are keys.
	indexedDepth = 8
)

// A keySalt separates the keys of organisations, so that one's searches do not pay for another's writes.
type keySalt uint32

func saltOf(organisation []byte) keySalt {
	return keySalt(crc32.Checksum(organisation, base.Castagnoli))
}

func (s keySalt) key(kind keyKind, text []byte) history.Key {
	return history.Key(crc32.Update(uint32(s)+uint32(kind)*0x9e3779b1, base.Castagnoli, text))
}

func (s keySalt) numberKey(kind keyKind, n uint64) history.Key {
	return s.key(kind, nil) ^ history.Key(n*0x9e3779b97f4a7c15>>32)
}

func (s keySalt) typeKey(index int, scoped bool) history.Key {
	if scoped {
		index += len(recordTypes)
	}
	return s.numberKey(keyType, uint64(index))
}

func (s keySalt) escalationKey(typeIndex int, project []byte) history.Key {
	return s.key(keyEscalationIn, append([]byte{byte(typeIndex)}, project...))
}

// indexedPath returns a pattern up to its first wildcard, which stands for all that the pattern can cover. The root is empty.
func indexedPath(pattern []byte) []byte {
	if i := bytes.IndexByte(pattern, '*'); i >= 0 {
		pattern = pattern[:max(bytes.LastIndexByte(pattern[:i], '/'), 0)]
	}
	return bytes.TrimSuffix(pattern, []byte("/"))
}

// An EntryIndexer finds the keys of entries without decoding them. It skips corrupt data, which the snapshot loader reports.
type EntryIndexer struct {
	Parts history.Parts
	salt  keySalt
	keys  []history.Key // of the current part
	// shared are those of its keys that other organisations search for.
	shared []history.Key
	// types counts the changes that were read, and firstType is that of the first.
	types     int
	firstType recordType
	number    int // of the current part, from 1
}

// Index implements history.Indexer.
func (x *EntryIndexer) Index(record history.Record, to *history.Parts) {
	if x.keys == nil {
		x.keys = make([]history.Key, 0, 24)
	}
	x.salt, x.keys, x.shared, x.types = 0, x.keys[:0], x.shared[:0], 0
	var call Kind
	var key, caller, table []byte
	hasCauses := false
	r := fieldReader{rest: record.Data}
	for n, value, text := r.next(); n != 0; n, value, text = r.next() {
		switch n {
		case entryOrganisation:
			x.salt = saltOf(text)
		case entryCall:
			call = Kind(value)
		case entryKey:
			key, caller = splitNamed(text)
			x.add(keyCaller, key)
		case entryPerson:
			caller = text
		case entryOnBehalfOf:
			x.add(keyOnBehalfOf, text)
		case entryOperation:
			x.add(keyOperation, text)
		case entryCause:
			x.addCause(r.cause(text))
			hasCauses = true
		case entryUndoes:
			x.keys = append(x.keys, x.salt.numberKey(keyUndoes, uint64(value)))
		case entryNoOps:
			for hash := range (&Entry{noOps: text}).NoOps() {
				x.keys = append(x.keys, x.salt.numberKey(keyNoOp, hash))
			}
		case entryHidden:
			x.keys = append(x.keys, x.salt.numberKey(keyNoOp, anyHidden))
		case entryChange:
			x.addChange(text)
		case entryTable:
			table = text
		}
	}
	if len(caller) > 0 {
		x.add(keyCaller, caller)
	}
	x.keys = append(x.keys, x.salt.numberKey(keyRevision, record.Revision))
	size := len(record.Data)
	// The cause of a provisioning command is inferred from its first change, so such an entry is read as a whole.
	if isWhole := call == callPush && !hasCauses; table != nil && isWhole {
		x.addRows(table, nil)
	} else if table != nil {
		ofEntry := slices.Clone(x.keys)
		x.keys = x.keys[:0]
		x.addRows(table, to)
		x.keys = append(x.keys, ofEntry...)
	}
	if !hasCauses && x.types > 0 && inferredKind(call, x.firstType.name) != 0 {
		x.add(keyCauseInferred, nil)
	}
	x.endPart(to, nil, size)
}

func splitNamed(text []byte) (id, name []byte) {
	n := min(len(text), len(ID{}))
	return text[:n], text[n:]
}

func (x *EntryIndexer) add(kind keyKind, text []byte) {
	x.keys = append(x.keys, x.salt.key(kind, text))
}

func (x *EntryIndexer) fits(size int) bool {
	return len(x.keys)*history.PostingBytes <= maxIndexFactor*size
}

func (x *EntryIndexer) endPart(to *history.Parts, mark []byte, size int) {
	if !x.fits(size) {
		x.keys = append(x.keys[:0], x.salt.key(keyUnindexed, nil))
	}
	x.keys = append(x.keys, x.shared...)
	to.Add(mark, x.keys)
	x.keys, x.shared = x.keys[:0], x.shared[:0]
	x.number++
}

// addPath adds a path and those above it. It skips ancestors shorter than known bytes, whose keys the part already has.
func (x *EntryIndexer) addPath(on, below keyKind, pattern []byte, known int) {
	path := indexedPath(pattern)
	x.add(on, path)
	for end, depth := 0, 0; depth < indexedDepth && end < len(path); depth++ {
		next := bytes.IndexByte(path[end+1:], '/')
		if next < 0 {
			return
		}
		if end += 1 + next; end >= known {
			x.add(below, path[:end])
		}
	}
}

func (x *EntryIndexer) addCause(c Cause) {
	for _, text := range [...]string{c.From, c.To} {
		if text == "" {
			continue
		}
		if c.Kind != ResourceMoved && c.Kind != ResourceRemoved {
			x.add(keyCausePrincipal, []byte(text))
		} else {
			x.addPath(keyCauseOn, keyCauseBelow, []byte(text), 0)
		}
	}
}

// addChange adds the keys of an encoded change, or of the template of some rows. It reports whether that is a stop on a resource.
func (x *EntryIndexer) addChange(data []byte) (isStop bool) {
	var id, content, before, name, nameBefore []byte
	typeIndex := 0
	r := fieldReader{rest: data}
	for n, value, text := r.next(); n != 0; n, value, text = r.next() {
		switch n {
		case changeType:
			if value > 0 && value < int64(len(recordTypes)) {
				typeIndex = int(value)
			}
		case changeID:
			id = text
		case changeContent:
			content, name = text, nameIn(text)
		case changeBefore:
			before, nameBefore = text, nameIn(text)
		case changePrincipal:
			x.add(keyPrincipal, text)
		case changeURI:
			x.addPath(keyOn, keyBelow, text, 0)
		case changeEscalation:
			x.addEscalation(data, typeIndex)
		case changeKept:
			x.addKept(text)
		case changePermission, changeRemoved, changeRole, changeExcluded:
			used, usedName := splitNamed(text)
			if x.add(keyUses, used); n == changeRole || n == changeExcluded {
				x.add(keyRoleName, usedName)
			}
		}
	}
	row := recordTypes[typeIndex]
	if x.types++; x.types == 1 {
		x.firstType = row
	}
	if row.Identifier == ByID {
		x.add(keyChanged, id)
	}
	scoped := false
	switch row.name {
	case TypeGrant:
		return false
	case TypeResourceStop:
		x.addStopped(fieldOf(data, changePrincipal))
	case TypePermission:
		c := Change{Content: r.content(content), Before: r.content(before)}
		for _, required := range c.ChangedRequirements() {
			x.add(keyUses, required.ID[:])
		}
		if like, _, isSplit := project.SplitFrom(&c.Content); isSplit {
			x.add(keyChanged, like[:])
		}
	case TypeRole:
		x.add(keyRoleName, name)
		if len(nameBefore) > 0 {
			x.add(keyRoleName, nameBefore)
		}
		scoped = x.addScope(name)
	case TypeGroup, TypePushedGroup:
		x.add(keyGroup, name)
		scoped = row.name == TypeGroup && x.addScope(name)
	case TypeMembership, TypePushedMembership:
		x.add(keyMembers, name)
		scoped = row.name == TypeMembership && x.addScope(name)
	case TypeLink:
		x.addPath(keyBelow, keyBelow, parentIn(content), 0)
	case TypeOrganisation:
		x.shared = append(x.shared, keySalt(0).key(keyOrganisation, nil))
	}
	if row.owner == ofCluster {
		x.shared = append(x.shared, keySalt(0).key(keyCluster, nil))
	}
	x.keys = append(x.keys, x.salt.typeKey(typeIndex, scoped))
	return row.name == TypeResourceStop
}

// fieldOf returns a text in an encoded change, or nil.
func fieldOf(data []byte, field protowire.Number) []byte {
	r := fieldReader{rest: data}
	for n, _, text := r.next(); n != 0; n, _, text = r.next() {
		if n == field {
			return text
		}
	}
	return nil
}

// addStopped takes the principal of a stop on a resource.
func (x *EntryIndexer) addStopped(principal []byte) {
	if string(principal) == base.Everyone {
		x.add(keyStopOfEveryone, nil)
	}
}

// addEscalation adds the keys of an encoded change that is an escalation.
func (x *EntryIndexer) addEscalation(data []byte, typeIndex int) {
	x.add(keyEscalation, nil)
	_, project := splitNamed(fieldOf(data, changeProject))
	x.keys = append(x.keys, x.salt.escalationKey(typeIndex, project))
}

func (x *EntryIndexer) addKept(kept []byte) {
	changes := fieldReader{rest: kept}
	for n, _, change := changes.next(); n == entryChange; n, _, change = changes.next() {
		r := fieldReader{rest: change}
		for n, _, text := r.next(); n != 0; n, _, text = r.next() {
			switch n {
			case changeURI:
				x.addPath(keyKeptOn, keyKeptBelow, text, 0)
			case changeContent:
				if _, scope := index.SplitScopedName(string(nameIn(text))); scope != "" {
					x.addPath(keyKeptOn, keyKeptBelow, []byte(scope), 0)
				}
			}
		}
	}
}

// nameIn returns the name of an encoded Content, which is its first field.
func nameIn(content []byte) []byte {
	r := fieldReader{rest: content}
	if n, _, text := r.next(); n == 1 {
		return text
	}
	return nil
}

// parentIn returns the parent in the encoded Content of a link. It is the last field, after any expiry.
func parentIn(content []byte) (parent []byte) {
	r := fieldReader{rest: content}
	for n, _, text := r.next(); n != 0; n, _, text = r.next() {
		parent = text
	}
	return parent
}

// addScope adds the scope of a name that has the form of a scoped one, and reports whether it has.
func (x *EntryIndexer) addScope(name []byte) bool {
	if bytes.IndexByte(name, '/') < 0 {
		return false
	}
	_, scope := index.SplitScopedName(string(name))
	if scope != "" {
		x.addPath(keyScope, keyBelow, name[len(name)-len(scope):], 0)
	}
	return scope != ""
}

// addRows adds the parts of a table. Without to, it adds all keys to the current part.
func (x *EntryIndexer) addRows(table []byte, to *history.Parts) {
	type template struct {
		data     []byte
		offset   int
		lastPart int // that has its keys
		isStop   bool
	}
	var templates []template
	var part tablePart
	var mark []byte
	end := func(offset int) {
		part.size = offset - part.offset
		mark = part.appendMark(mark[:0])
		x.endPart(to, mark, part.size)
		part.templates = part.templates[:0]
	}
	x.number++
	rows, indexed := newTableRows(table), 0 // of the last row's URI, the bytes that are keys
	for row := 0; ; row++ {
		offset, until := rows.offset(), rows.until
		if !rows.next(len(templates)) {
			if to != nil && len(part.templates) > 0 {
				end(offset)
			}
			return
		}
		if rows.template != nil {
			templates = append(templates, template{data: rows.template, offset: rows.templateOffset})
		}
		isFirst := len(part.templates) == 0
		if isFirst {
			part.first, part.offset, part.until, indexed = row, offset, until, 0
			part.principal = append(part.principal[:0], rows.principal[:rows.samePrincipal]...)
			part.uri = append(part.uri[:0], rows.uri[:rows.sameURI]...)
		}
		t := &templates[rows.number-1]
		if part.templates = append(part.templates, t.offset); t.lastPart != x.number {
			t.lastPart = x.number
			t.isStop = x.addChange(t.data)
		}
		if t.isStop {
			x.addStopped(rows.principal)
		}
		if len(rows.principal) > 0 && (isFirst || rows.isNewPrincipal) {
			x.add(keyPrincipal, rows.principal)
		}
		if len(rows.uri) == 0 {
			indexed = 0
		} else if isFirst || rows.isNewURI {
			x.addPath(keyOn, keyBelow, rows.uri, min(indexed, rows.sameURI))
			indexed = len(indexedPath(rows.uri))
		}
		if n := len(part.templates); to != nil && n%partRows == 0 && (n == maxPartRows || x.fits(rows.offset()-part.offset)) {
			end(rows.offset())
		}
	}
}

// A tablePart has the state needed to decode a range of rows without reading the rows before them.
type tablePart struct {
	first          int // the number of its first row
	offset, size   int
	principal, uri []byte // as much of the row before as the first row needs
	until          int64  // of the row before
	templates      []int  // for each row, the offset of its template
}

func (p *tablePart) appendMark(b []byte) []byte {
	for _, n := range [...]int{len(p.templates), p.size, p.first, p.offset, len(p.principal), len(p.uri)} {
		b = binary.AppendUvarint(b, uint64(n))
	}
	b = binary.AppendVarint(append(append(b, p.principal...), p.uri...), p.until)
	before := 0
	for _, offset := range p.templates {
		b, before = binary.AppendVarint(b, int64(offset-before)), offset
	}
	return b
}

// markSize returns the number of rows and bytes of a part.
func markSize(mark []byte) (rows, bytes int) {
	count, n := binary.Uvarint(mark)
	size, _ := binary.Uvarint(mark[n:])
	return int(count), int(size)
}

func parseMark(mark []byte) (p tablePart) {
	var rows, principal, uri int
	for _, field := range [...]*int{&rows, &p.size, &p.first, &p.offset, &principal, &uri} {
		value, n := binary.Uvarint(mark)
		*field, mark = int(value), mark[n:]
	}
	p.principal, p.uri, mark = mark[:principal], mark[principal:][:uri], mark[principal+uri:]
	next := func() int64 {
		value, n := binary.Varint(mark)
		mark = mark[n:]
		return value
	}
	p.until, p.templates = next(), make([]int, rows)
	offset := 0
	for i := range p.templates {
		offset += int(next())
		p.templates[i] = offset
	}
	return p
}
