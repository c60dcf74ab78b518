package rpc

import (
	"context"
	"log/slog"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/proto/registry"
	"github.com/remit-io/remit/server/internal/adminauth"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/shadow"
	"github.com/remit-io/remit/server/internal/usage"
)

// A boundary is where calls begin and end, whichever way they come: what is to be done for all of them has its place here.
type boundary struct {
	operations Operations
	Logger     *slog.Logger
	observer   Observer // may be nil, as the next one
	tracer     Tracer
	usage      *usage.Recorder
	Compared   *shadow.Recorder
	Denials    Denials
}

// An exchange is one call from its first byte to its response. It is the context of that call.
type exchange struct {
	context.Context
	*boundary
	method string
	began  time.Time
	caller *fsm.Caller // nil while it is not known who calls
	// forwarded is whether another node has the call from its caller.
	forwarded bool
	traced    bool // by the server's tracer, whose span the context has
	// decisions are what checks of the call came to. Most calls have one, for which there is room here.
	decisions  []Decision
	agreements Agreements
	one        [1]Decision
	ended      EndedCall
}

// An Observer hears of every call that ended, at the node where it came in.
type Observer interface{ CallEnded(*EndedCall) }

// A Tracer makes a span of each call.
type Tracer interface {
	// Begin begins a span, as a part of the one that the caller's metadata names. The context that it returns has it.
	Begin(ctx context.Context, method string) context.Context
	// End ends it. reason is empty if the call did not fail; fault is whether the node is to blame.
	End(ctx context.Context, code, reason string, fault bool)
	// Carry names the span in the metadata of a call that is forwarded.
	Carry(ctx context.Context, md metadata.MD)
}

// faults are the codes that OpenTelemetry counts as errors of a server.
var faults = []codes.Code{
	codes.Unknown, codes.DeadlineExceeded, codes.Unimplemented, codes.Internal, codes.Unavailable, codes.DataLoss,
}

// isTraced leaves out health checks, and names that a caller made up: rules do not have the package.
func isTraced(method string) bool {
	if _, known := adminauth.RuleOf(method); !known {
		return false
	}
	name := strings.ReplaceAll(strings.TrimPrefix(method, "/"), "/", ".")
	_, err := registry.Files.FindDescriptorByName(protoreflect.FullName(name))
	return err == nil
}

// An EndedCall is a call after its response.
type EndedCall struct {
	Method    string // as Service/Method; empty if there is none, or the call ended before it was known
	Reason    string // why it failed; empty if it did not
	Ended     time.Time
	Took      time.Duration
	Caller    *fsm.Caller // nil if nobody knows who called
	Decisions []Decision  // of checks that were decided
	// Agreements are those that the client has reported.
	Agreements Agreements
	ctx        context.Context
}

// Agreements count the checks that a client has compared with decisions that it had already.
type Agreements struct {
	Project fsm.ID
	Count   uint32
}

// Address returns the address of the caller.
func (c *EndedCall) Address() string { return peerOf(c.ctx) }

// Value returns a value of the call's context, such as one that a translator from another protocol has added.
func (c *EndedCall) Value(key any) any { return c.ctx.Value(key) }

// A Decision is what a check came to. Nobody changes the lists any more.
type Decision struct {
	Project     fsm.ID
	ProjectName string
	Principal   string
	Actor       string            // who acts for the principal; empty if nobody does
	Values      map[string]string // for conditions
	Parents     []fsm.Link        // that the request supplied
	MoreParents bool              // whether Parents was truncated
	Permissions []string
	Resources   []string
	Passed      bool
	Missing     []*permissionsv1.MissingPermission
	Groups      []string      // that the caller named with the principal
	Used        []index.Grant // the grants, its own or those of its groups, by which the principal holds something
	Consistency permissionsv1.Consistency
	Epoch       fsm.Epoch
	Revision    uint64
	Expected    *bool // what another system answered; nil if the caller does not compare
}

type exchangeKey struct{}

func (b *boundary) begin(ctx context.Context, method string) (context.Context, *exchange) {
	traced := b.tracer != nil && isTraced(method)
	if traced {
		ctx = b.tracer.Begin(ctx, strings.TrimPrefix(method, "/"))
	}
	e := &exchange{boundary: b, method: method, began: time.Now(), Context: ctx, traced: traced}
	return e, e
}

// Value implements context.Context.
func (e *exchange) Value(key any) any {
	if key == (exchangeKey{}) {
		return e
	}
	return e.Context.Value(key)
}

// isForwarded reports whether the call comes from another node.
func isForwarded(ctx context.Context) bool {
	e, ok := ctx.Value(exchangeKey{}).(*exchange)
	return ok && e.forwarded
}

// isFrom notes who calls.
func isFrom(ctx context.Context, caller *fsm.Caller) {
	if e, ok := ctx.Value(exchangeKey{}).(*exchange); ok {
		e.caller = caller
	}
}

// Decided notes what a check came to.
func Decided(ctx context.Context, decision Decision) {
	if e, ok := ctx.Value(exchangeKey{}).(*exchange); ok {
		e.one[0] = decision
		e.decisions = e.one[:]
	}
}

// AllDecided notes what many checks in one call came to.
func AllDecided(ctx context.Context, decisions []Decision) {
	if e, ok := ctx.Value(exchangeKey{}).(*exchange); ok {
		e.decisions = decisions
	}
}

// Agreed notes the agreements that a call reports. They count only if it succeeds.
func Agreed(ctx context.Context, project fsm.ID, count uint32) {
	if e, ok := ctx.Value(exchangeKey{}).(*exchange); ok {
		e.agreements = Agreements{Project: project, Count: count}
	}
}

// end is deferred. It makes a panic one failed call, and gives every error its reason.
func (e *exchange) end(err *error) {
	if v := recover(); v != nil {
		*err = e.panicked(e.method, v)
	}
	*err = StatusOf(*err)
	e.noteDenial(*err)
	if !e.forwarded {
		e.notify(*err)
	}
	e.log(*err)
	if e.traced {
		code := status.Code(*err)
		e.tracer.End(e.Context, code.String(), reason.Of(*err), slices.Contains(faults, code))
	}
}

// notify tells all who watch. If one of them panics, the response stands.
func (e *exchange) notify(err error) {
	defer e.rescue(e.method, new(error))
	now := time.Now()
	e.ended = EndedCall{Method: adminauth.Method(e.method), Reason: reason.Of(err), Ended: now, Took: now.Sub(e.began), Caller: e.caller, ctx: e.Context}
	if err == nil { // else the caller did not get them
		e.ended.Decisions = e.decisions
		e.ended.Agreements = e.agreements
	}
	if e.operations[e.ended.Method] == nil && e.ended.Method != metricsMethod {
		e.ended.Method = ""
	}
	e.countUsage(&e.ended)
	e.compare(&e.ended)
	if e.observer != nil {
		e.observer.CallEnded(&e.ended)
	}
}

func (e *exchange) log(err error) {
	ctx, level, code := context.Background(), slog.LevelDebug, status.Code(err)
	if code == codes.Internal {
		level = slog.LevelError
	}
	if !e.Logger.Enabled(ctx, level) {
		return
	}
	attrs := []slog.Attr{slog.String("method", e.method), slog.String("code", code.String()), slog.Duration("took", time.Since(e.began))}
	if !e.forwarded { // else it comes from another node
		attrs = append(attrs, slog.String("address", peerOf(e.Context)))
	}
	if e.caller != nil {
		attrs = append(attrs, slog.String("key_id", e.caller.ID().String()))
	}
	if err != nil {
		attrs = append(attrs, slog.String("reason", reason.Of(err)), slog.String("error", MessageOf(err)))
	}
	e.Logger.LogAttrs(ctx, level, "call", attrs...)
}

// rescue is deferred. It makes a panic the error of what panicked.
func (b *boundary) rescue(method string, err *error) {
	if v := recover(); v != nil {
		*err = b.panicked(method, v)
	}
}

func (b *boundary) panicked(method string, v any) error {
	b.Logger.Error("a call panicked: this is a bug in remit, please report it", "method", method, "panic", v, "stack", string(debug.Stack()))
	return problem.Panicked.With()
}
