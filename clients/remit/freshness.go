package remit

import (
	"context"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/remit-io/remit/clients/remit/internal/token"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// Token returns the revision token of the client's latest write or [Consistent] read, or the empty string if
// there was none. Pass it to [AtLeast] in another process, or store it with a document.
func (c *Client) Token() string {
	if newest := c.newest.Load(); newest != nil {
		return newest.Text
	}
	return ""
}

// keep makes later questions see the state of an answer.
func (c *Client) keep(text string) *Error {
	answered := token.Parse(text)
	if answered == nil {
		return unexpected("invalid revision token %q", text)
	}
	for {
		if old := c.newest.Load(); old.Includes(answered) || c.newest.CompareAndSwap(old, answered) {
			return nil
		}
	}
}

// A reading is one or more calls that answer a question, and how fresh they have to be.
type reading struct {
	client     *Client
	deadline   time.Time
	token      *token.Token // nil if any state will do
	isGiven    bool         // the token is the caller's
	consistent bool
	isCompared bool // so a node must see it
	options    []grpc.CallOption

	freshMapping string
}

func (c *Client) reading(o *questionOptions) reading {
	r := reading{client: c, token: c.newest.Load(), consistent: o.consistent, freshMapping: o.freshMapping}
	if o.token == "" {
		return r
	}
	switch given := token.Parse(o.token); {
	case given == nil: // for the node to judge
		r.token, r.isGiven = &token.Token{Text: o.token}, true
	case r.token.Includes(given):
	case r.token != nil && r.token.Cluster == given.Cluster && r.token.Epoch != given.Epoch: // nobody knows which is newer
		r.consistent = true
	default:
		r.token, r.isGiven = given, true
	}
	return r
}

type answer interface {
	proto.Message
	GetToken() string
}

// ask makes a call. The pointers are to fields of its request.
func (r *reading) ask(ctx context.Context, method string, request proto.Message, consistency *permissionsv1.Consistency, text *string, answer answer) *Error {
	return r.send(ctx, method, request, answer, func(c permissionsv1.Consistency, t string) { *consistency, *text = c, t })
}

// read is ask for any request with the fields consistency and token, which it finds by reflection.
func (r *reading) read(ctx context.Context, method string, request proto.Message, answer answer) *Error {
	return r.send(ctx, method, request, answer, func(c permissionsv1.Consistency, t string) {
		setField(request, "consistency", c.Number()) // each service has its own enum, with the same numbers
		setField(request, "token", t)
	})
}

func fieldOf(m proto.Message, name protoreflect.Name) protoreflect.FieldDescriptor {
	return m.ProtoReflect().Descriptor().Fields().ByName(name)
}

func setField(m proto.Message, name protoreflect.Name, value any) {
	m.ProtoReflect().Set(fieldOf(m, name), protoreflect.ValueOf(value))
}

func (r *reading) send(ctx context.Context, method string, request proto.Message, answer answer, setFreshness func(permissionsv1.Consistency, string)) *Error {
	if r.deadline.IsZero() {
		r.deadline = time.Now().Add(r.client.timeout)
	}
	call := call{method: method, request: request, answer: answer, deadline: r.deadline, options: r.options, freshMapping: r.freshMapping}
	if !r.consistent {
		if r.token != nil {
			setFreshness(permissionsv1.Consistency_CONSISTENCY_UNSPECIFIED, r.token.Text)
		}
		err := r.client.invoke(ctx, &call)
		// After a restore, only the newest state is known to be as fresh as the token.
		if err == nil || err.Reason != "REVISION_TOKEN_EXPIRED" && (err.Reason != "INVALID_REVISION_TOKEN" || r.isGiven) {
			return err
		}
		r.consistent = true
	}
	setFreshness(permissionsv1.Consistency_FULLY_CONSISTENT, "")
	before := r.client.newest.Load()
	if err := r.client.invoke(ctx, &call); err != nil {
		return err
	}
	if now := token.Parse(answer.GetToken()); now != nil && r.client.newest.CompareAndSwap(before, now) {
		return nil // also if the old one was ahead of the cluster
	}
	return r.client.keep(answer.GetToken())
}
