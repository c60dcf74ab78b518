package outbox

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/remit-io/remit/cmd/remit/internal/workflow/syncing"
	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/server/moment"
)

// A row is an undelivered row of remit_outbox.
type row struct {
	id         int64
	key        string
	bytes      int
	progress   int
	inParts    bool                    // a part of it has been applied
	isBlocked  bool                    // by its own rejection or an earlier one, so only its restrictions are sent
	earlyToken string                  // empty unless its restrictions have been applied
	early      []byte                  // an earlyRecord, if they ever were
	request    *changesv1.ApplyRequest // a change is nil if it has expired, and empty if it cannot be parsed
	invalid    error                   // why it cannot be delivered
	warnings   []string
	plan
}

// parse keeps what it can of an invalid request, so that a typo in one change does not hold back the revocations beside it.
func (r *row) parse(text []byte, created, now time.Time) error {
	// A SQL_ASCII database stores any bytes. A control character is dropped from a label, and keeps an identifier invalid.
	text = bytes.ToValidUTF8(text, []byte(`\u0001`))
	r.request, r.bytes = new(changesv1.ApplyRequest), len(text)
	err := protojson.Unmarshal(text, r.request)
	if err != nil {
		text = rewrite(text, labelAsText)
		err = protojson.Unmarshal(text, r.request)
	}
	if err != nil {
		var inChange error
		r.request, inChange = salvage(text)
		err = cmp.Or(inChange, fmt.Errorf(`expected a request such as {"changes": [{"grant": {...}}]}: %w`, err))
	}
	req := r.request
	r.cleanLabels()
	for i, change := range req.Changes {
		if change.Until == nil {
			continue
		}
		// A delay must not extend an expiry. remit rejects one that cannot be parsed.
		if end, err := moment.ParseEnd(*change.Until, created, time.UTC); err == nil || errors.Is(err, moment.ErrPassed) {
			if change.Until = new(end.UTC().Format(time.RFC3339Nano)); !end.After(now) {
				req.Changes[i], _ = expired(change)
			}
		}
	}
	switch i := slices.IndexFunc(req.Changes, func(c *changesv1.Change) bool { return c.GetSetCursor() != nil }); {
	case req.ProjectName != "" || req.DryRun || req.Pagination != nil || req.Everywhere || req.RevokeAll != nil:
		if req.DryRun {
			req.Changes = nil // they were never meant to be applied
		}
		return errors.New("a request in the outbox can have only changes, reason, on_behalf_of and operation")
	case err != nil:
		return err
	case len(req.Changes) == 0:
		return errors.New("the request has no changes")
	case r.progress < 0 || r.progress >= len(req.Changes):
		return fmt.Errorf("progress is %d, but the request has %d changes: set it to 0", r.progress, len(req.Changes))
	case i >= 0:
		return fmt.Errorf("change %d: only the relay sets cursors", i+1)
	}
	return nil
}

// cleanLabels makes the texts that have no effect on access acceptable. remit cleans display names itself.
func (r *row) cleanLabels() {
	req := r.request
	for _, change := range req.Changes {
		body := bodyOf(change)
		if body == nil {
			continue
		}
		if field := body.Descriptor().Fields().ByName("description"); field != nil && body.Has(field) {
			body.Set(field, protoreflect.ValueOfString(fsm.CleanDescription(body.Get(field).String())))
		}
		// Only a transaction can have these.
		for name, own := range map[protoreflect.Name]*string{"reason": &req.Reason, "on_behalf_of": &req.OnBehalfOf, "operation": &req.Operation} {
			if field := body.Descriptor().Fields().ByName(name); field != nil && body.Has(field) {
				*own = cmp.Or(*own, body.Get(field).String())
				body.Clear(field)
			}
		}
	}
	req.Reason, req.Operation = fsm.CleanReason(req.Reason), syncing.EscapeName(req.Operation)
	if escaped := syncing.EscapeName(req.OnBehalfOf); escaped != req.OnBehalfOf {
		req.OnBehalfOf = escaped
		r.warn("on_behalf_of is too long or has invalid characters, so the history has it as %s", escaped)
	}
}

// kindOf returns the field of a change that has its request, or nil.
func kindOf(change *changesv1.Change) protoreflect.FieldDescriptor {
	message := change.ProtoReflect()
	return message.WhichOneof(message.Descriptor().Oneofs().ByName("change"))
}

// bodyOf returns the request in a change, or nil.
func bodyOf(change *changesv1.Change) protoreflect.Message {
	if field := kindOf(change); field != nil {
		return change.ProtoReflect().Get(field).Message()
	}
	return nil
}

// expired returns what a change amounts to once its expiry has passed, which may be nil. ok is false if its kind cannot expire.
func expired(change *changesv1.Change) (_ *changesv1.Change, ok bool) {
	switch change.Change.(type) {
	case *changesv1.Change_Grant, *changesv1.Change_AddMembers:
		return nil, true
	case *changesv1.Change_Revoke, *changesv1.Change_RemoveMembers, *changesv1.Change_InvalidateKey:
		return &changesv1.Change{Change: change.Change}, true
	}
	return change, false
}

func (r *row) warn(format string, args ...any) {
	const maxWarnings = 10
	if warning := fmt.Sprintf(format, args...); len(r.warnings) < maxWarnings && !slices.Contains(r.warnings, warning) {
		r.warnings = append(r.warnings, warning)
	}
}

func (r *row) warning() string { return strings.Join(r.warnings, "; ") }
