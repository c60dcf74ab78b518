package fsm

import (
	"github.com/vmihailenco/msgpack/v5/msgpcode"

	"github.com/remit-io/remit/fsm/internal/codec"
)

// Grants and revocations come by the thousand a second. So they are written and read without reflection, in the
// form that msgpack gives them. TestFastCommands_Long compares the two.

// grantOf returns a grant or a revocation. Both have the same fields.
func grantOf(body Body) (fields *PutGrant, ok bool) {
	switch c := body.(type) {
	case *PutGrant:
		return c, true
	case *Revoke:
		return (*PutGrant)(c), true
	}
	return nil, false
}

// appendFast appends a command to data. It returns false for other commands than the grants and revocations of keys.
func (c *Command) appendFast(data []byte) (_ []byte, ok bool) {
	body, ok := grantOf(c.Body)
	if !ok || c.Envelope.Person != nil || c.Envelope.Undo != nil || c.Envelope.Redundant || c.Envelope.ActsIn != nil || c.Envelope.Unchanged != nil {
		return data, false
	}
	e, w := &c.Envelope, codec.Packer(data)
	fields := byte(6)
	for _, given := range [...]bool{e.Content != 0, e.Reason != "", e.OnBehalfOf != "", e.Until != 0, e.Operation != ""} {
		if given {
			fields++
		}
	}
	w.Raw("\x82\xa8envelope")
	w = append(w, msgpcode.FixedMapLow|fields)
	w.ID("\xa7request", e.Request)
	w.ID("\xa3key", e.Key)
	w.Text("\xa5actor", e.Caller)
	w.Text("\xa4peer", e.Peer)
	w.Number("\xa4time\xd3", uint64(e.Time))
	w.List("\xa8requires", len(e.Requires), e.Requires == nil)
	for _, r := range e.Requires {
		w.Text("\x83\xaapermission", r.Permission)
		w.Text("\xa6prefix", r.Prefix)
		w.List("\xa8suffixes", len(r.Suffixes), r.Suffixes == nil)
		for _, s := range r.Suffixes {
			w.Text("", s)
		}
	}
	if e.Content != 0 {
		w.Number("\xa7content\xcf", e.Content)
	}
	if e.Reason != "" {
		w.Text("\xa6reason", e.Reason)
	}
	if e.OnBehalfOf != "" {
		w.Text("\xacon_behalf_of", e.OnBehalfOf)
	}
	if e.Until != 0 {
		w.Number("\xa5until\xd3", uint64(e.Until))
	}
	if e.Operation != "" {
		w.Text("\xa9operation", e.Operation)
	}
	w.Raw("\xa4body\x86")
	w.ID("\xacorganisation", body.Organisation)
	w.ID("\xa7project", body.Project)
	w.Text("\xa9principal", body.Principal)
	w.Text("\xa3uri", body.URI)
	codec.PackIDs(&w, "\xabpermissions", body.Permissions)
	codec.PackIDs(&w, "\xa5roles", body.Roles)
	return w, true
}

// requirementBytes is the least that a requirement takes.
const requirementBytes = len("\x83\xaapermission\xa0\xa6prefix\xa0\xa8suffixes\xc0")

// maxFastBytes bounds the other commands whose envelope readFast reads, since it copies them.
const maxFastBytes = 4 << 10

// readFast reads what appendFast wrote, and the same envelope in a small transaction or one of its parts. It returns false for
// everything else, which codec.Decode reads or rejects.
func readFast(kind Kind, data []byte) (*Command, bool) {
	isGrant := kind == KindGrant || kind == KindRevoke
	isPart := int(kind) < len(commandTypes) && hasTrait(kind, inTransaction)
	if !isGrant && (len(data) > maxFastBytes || kind != KindTransaction && !isPart) {
		return nil, false
	}
	r := codec.NewUnpacker(string(data))
	c := new(Command)
	e := &c.Envelope
	r.Raw("\x82\xa8envelope")
	fields := r.Next() ^ msgpcode.FixedMapLow
	e.Request = r.ID("\xa7request")
	e.Key = r.ID("\xa3key")
	e.Caller = r.Text("\xa5actor")
	e.Peer = r.Text("\xa4peer")
	e.Time = int64(r.Number("\xa4time\xd3"))
	if n, ok := r.List("\xa8requires", requirementBytes); ok {
		e.Requires = make([]Requirement, n)
	}
	for i := range e.Requires {
		q := &e.Requires[i]
		q.Permission = r.Text("\x83\xaapermission")
		q.Prefix = r.Text("\xa6prefix")
		if n, ok := r.List("\xa8suffixes", 1); ok {
			q.Suffixes = make([]string, n)
		}
		for j := range q.Suffixes {
			q.Suffixes[j] = r.Text("")
		}
	}
	fields -= 6
	if r.Has("\xa7content\xcf") {
		e.Content, fields = r.Number(""), fields-1
	}
	if r.Has("\xa6reason") {
		e.Reason, fields = r.Text(""), fields-1
	}
	if r.Has("\xacon_behalf_of") {
		e.OnBehalfOf, fields = r.Text(""), fields-1
	}
	if r.Has("\xa5until\xd3") {
		e.Until, fields = int64(r.Number("")), fields-1
	}
	if r.Has("\xa9operation") {
		e.Operation, fields = r.Text(""), fields-1
	}
	if r.Raw("\xa4body"); !isGrant {
		c.Body, _ = newBody(kind)
		return c, fields == 0 && codec.Decode(data[len(data)-r.Len():], c.Body) == nil
	}
	body := new(PutGrant)
	r.Raw("\x86")
	body.Organisation = r.ID("\xacorganisation")
	body.Project = r.ID("\xa7project")
	body.Principal = r.Text("\xa9principal")
	body.URI = r.Text("\xa3uri")
	body.Permissions = codec.UnpackIDs[ID](r, "\xabpermissions")
	body.Roles = codec.UnpackIDs[ID](r, "\xa5roles")
	if !r.Done() || fields != 0 {
		return nil, false
	}
	if c.Body = body; kind == KindRevoke {
		c.Body = (*Revoke)(body)
	}
	return c, true
}
