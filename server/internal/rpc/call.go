package rpc

import (
	"cmp"
	"context"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/remit-io/remit/fsm"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/internal/adminauth"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/problem"
)

// Metadata that a caller may send beside a request.
const (
	MetadataAuthorization = "authorization"
	MetadataOrganisation  = "remit-organisation"
	metadataConsistency   = "remit-consistency"
	metadataToken         = "remit-token"
	metadataFreshMapping  = "remit-fresh-mapping"
	metadataAllowStale    = "remit-allow-stale"
	MetadataRequestID     = "remit-request-id"
	MetadataReason        = "remit-reason" // percent-encoded, like the next one
	MetadataOnBehalfOf    = "remit-on-behalf-of"
)

// Metadata of a response, beside its token.
const (
	metadataNode     = "remit-node"     // id of the node that answered
	metadataRevision = "remit-revision" // of the state that it answered from
)

// A Call is what is known of a request before its handler runs: who asks for
// what, and which admin permissions that took, at which state.
type Call struct {
	State    *fsm.State // the call is authorized at it, and a read is served from it
	Caller   fsm.Caller
	Method   string
	Op       *Operation
	Request  any
	Requires []fsm.Requirement
	project  *fsm.Project // as Operation.Needs says, like work
	work     *Work

	Origin   *origin    // of a call that the leader runs
	reserved func()     // releases the memory of its response; nil if that is small
	turn     *Work      // of a large write, until it goes into the log
	token    string     // of the state that it led to; empty for that of State
	Part     partWriter // collects its write, if it is a part of a transaction
	DryRun   *fsm.Trial // the dry run of what it writes; nil if there was none yet
	Undo     *fsm.Undo  // what it undoes, if it is an undo
	Until    int64      // when what it gives expires, in Unix milliseconds; 0 if it does not
	Now      time.Time  // from which the expiries of its changes count, if they have any

	Consistency  permissionsv1.Consistency // of a read
	NamesProject bool                      // the request did, before it got that of the key
	PermsKey     bool                      // the caller's key is in the perms format
	underscore   bool                      // the request and its response write the wildcard as _
	large        bool                      // its message was decoded in a turn
	settled      bool                      // its outcome is in the log
	Undoes       bool                      // it is a part that takes back an earlier change
	Idle         bool                      // it is a write that found nothing to do, and so the log has not validated it

	isUnconfirmed bool // State is the end of the log of a node without a leader: see authenticateFor
}

// Name returns the name of the call's method, without its service.
func (c *Call) Name() string { return c.Method[strings.LastIndexByte(c.Method, '/')+1:] }

type callKey struct{}

// WithCall returns the context for the handler of a call.
func WithCall(ctx context.Context, c *Call) context.Context {
	return context.WithValue(ctx, callKey{}, c)
}

// CallOf returns the call that a handler runs for. What a handler calls gets it as an argument.
func CallOf(ctx context.Context) *Call { return ctx.Value(callKey{}).(*Call) }

// nameProject puts the project of the caller's key into a request that names none.
func (c *Call) nameProject() {
	request, ok := c.Request.(interface {
		proto.Message
		GetProjectName() string
	})
	c.NamesProject = ok && request.GetProjectName() != ""
	if ok && !c.NamesProject && !c.Caller.ActsEverywhere() && !c.Op.ExplicitProject {
		message := request.ProtoReflect()
		message.Set(message.Descriptor().Fields().ByName("project_name"), protoreflect.ValueOfString(c.Caller.Project()))
	}
}

// nameOrigin puts what the headers say of the reason of a write into a request that does not say it.
func (c *Call) nameOrigin(ctx context.Context) error {
	request, ok := c.Request.(interface {
		proto.Message
		GetReason() string
		GetOnBehalfOf() string
	})
	if !ok {
		return nil
	}
	message := request.ProtoReflect()
	for _, f := range [...]struct {
		header string
		field  protoreflect.Name
	}{{MetadataReason, "reason"}, {MetadataOnBehalfOf, "on_behalf_of"}} {
		text, err := single(ctx, f.header)
		if err != nil {
			return err
		}
		field := message.Descriptor().Fields().ByName(f.field)
		if text == "" || message.Has(field) {
			continue
		}
		if text, err = url.PathUnescape(text); err != nil {
			return problem.HeaderEncoding.With(f.header)
		}
		message.Set(field, protoreflect.ValueOfString(text))
	}
	return c.validateOrigin()
}

func (c *Call) validateOrigin() error {
	UnixLines(c.Request.(proto.Message).ProtoReflect())
	reason, person, operation := ReasonOf(c.Request)
	if err := fsm.ValidateOrigin(reason, person, c.State.Level); err != nil {
		return err
	}
	if operation != "" {
		if err := fsm.ValidateOperation(operation, c.State.Level); err != nil {
			return err
		}
	}
	return nil
}

// ReasonOf returns what a request says of why it is made, on whose behalf, and what it belongs to.
func ReasonOf(request any) (reason, person, operation string) {
	if r, ok := request.(interface {
		GetReason() string
		GetOnBehalfOf() string
	}); ok {
		reason, person = r.GetReason(), r.GetOnBehalfOf()
	}
	if r, ok := request.(interface{ GetOperation() string }); ok {
		operation = r.GetOperation()
	}
	return reason, person, operation
}

// UnixLines ends lines as everybody else does: Windows and web forms have two characters for that.
func UnixLines(message protoreflect.Message) {
	for _, name := range [...]protoreflect.Name{"reason", "description"} {
		field := message.Descriptor().Fields().ByName(name)
		if field != nil && field.Kind() == protoreflect.StringKind && strings.Contains(message.Get(field).String(), "\r\n") {
			message.Set(field, protoreflect.ValueOfString(strings.ReplaceAll(message.Get(field).String(), "\r\n", "\n")))
		}
	}
}

// requireState fails on a node that has no state to authorize calls by. It says why only to callers who may
// know the names and addresses of nodes.
func (cs *authenticator) requireState(mayKnow bool) error {
	if cs.Cluster != nil && !cs.Cluster.HasState() {
		return problem.NodeWithoutCluster.With(hidden(cs.Cluster.Waiting(), mayKnow))
	}
	err := cs.Fresh.Started()
	if err != nil && cs.Cluster != nil {
		if differs := cs.stateMismatch(); differs != nil {
			return differs
		}
		if why := cs.Cluster.Waiting(); why != "" {
			return problem.NodeNotReady.With(hidden(why, mayKnow))
		}
	}
	return err
}

func hidden(why string, mayKnow bool) string {
	if mayKnow {
		return why
	}
	return "see its log for the reason"
}

// IsLocal reports whether the caller is on this machine. Such a caller may hear what a node waits
// for while it cannot check keys.
func IsLocal(ctx context.Context) bool {
	address, err := netip.ParseAddrPort(peerOf(ctx))
	return err == nil && address.Addr().Unmap().IsLoopback()
}

// single returns metadata that a caller sends once at most, empty if it was not
// sent: of two values, neither is meant more than the other.
func single(ctx context.Context, name string) (string, error) {
	values := metadata.ValueFromIncomingContext(ctx, name)
	if len(values) == 0 {
		return "", nil
	}
	if len(values) > 1 {
		return "", problem.HeaderRepeated.With(name, len(values))
	}
	return values[0], nil
}

// secretOf reads the key or the token that a call is made with.
func secretOf(ctx context.Context) (string, error) {
	values := metadata.ValueFromIncomingContext(ctx, MetadataAuthorization)
	if len(values) == 0 {
		return "", problem.KeyMissing.With()
	}
	scheme, secret, _ := strings.Cut(values[0], " ")
	if len(values) > 1 || !strings.EqualFold(scheme, "Bearer") || secret == "" {
		return "", problem.KeyMalformed.With()
	}
	return secret, nil
}

func CallWith(hash [32]byte, state *fsm.State) (*Call, error) {
	caller, ok := state.Caller(hash)
	if !ok {
		return nil, keyRejection(hash, state)
	}
	return &Call{State: state, Caller: caller, Op: undeclared}, nil
}

// keyRejection says why nobody can call with a key.
func keyRejection(hash [32]byte, state *fsm.State) error {
	if state.IsStoppedKey(hash) {
		return problem.KeyStopped.With()
	}
	return problem.KeyInvalid.With()
}

// At is the call at another state, yet to be authorized there.
func (c *Call) At(state *fsm.State) (*Call, error) {
	if person := c.Caller.Person(); state == c.State && (person == nil || time.Now().UnixMilli() <= person.Until) {
		return c, nil
	}
	caller, err := c.CallerAt(state)
	if err != nil {
		return nil, err
	}
	return &Call{
		State: state, Caller: caller, Method: c.Method, Op: c.Op, Request: c.Request, NamesProject: c.NamesProject, Origin: c.Origin, reserved: c.reserved,
		PermsKey: c.PermsKey, underscore: c.underscore, large: c.large,
	}, nil
}

// CallerAt returns the caller as another state knows it, or why it may not call any more.
func (c *Call) CallerAt(state *fsm.State) (fsm.Caller, error) {
	if shown := c.Caller.ShownPerson(); shown != nil {
		caller, err := state.Admit(shown, time.Now().UnixMilli())
		if err != nil { // a nil *fsm.Error is not a nil error
			return caller, err
		}
		return caller, nil
	}
	caller, ok := state.Caller(c.Caller.Key().Hash)
	if !ok {
		return caller, keyRejection(c.Caller.Key().Hash, state)
	}
	if !c.Caller.IsGuest() {
		return caller, nil
	}
	guest, err := caller.ActingIn(c.Caller.Organisation.ID)
	if err != nil {
		return guest, err
	}
	return guest, nil
}

// Authorize decides whether the caller may make the call, and returns the admin permissions that it needs.
func (c *Call) Authorize() ([]fsm.Requirement, error) {
	requires, err := c.authorization().Authorize()
	if denied, ok := err.(*fsm.Error); ok && denied.Code == fsm.CodePermissionDenied || err != nil && adminauth.Confined.Is(err) {
		err = cmp.Or(c.RequireGroups(c.Caller.Principal()), err)
	}
	return requires, err
}

func (c *Call) authorization() adminauth.Call {
	return adminauth.Call{Caller: c.Caller, Method: c.Method, Request: c.Request}
}

// AllowedAt authorizes the call once more, at the state that its response comes
// from: an admin permission may have been revoked while the call waited for that.
func (c *Call) AllowedAt(state *fsm.State) error {
	again, err := c.At(state)
	if err == nil {
		_, err = again.Authorize()
	}
	return err
}

func peerOf(ctx context.Context) string {
	if p, ok := peer.FromContext(ctx); ok && p.Addr != nil {
		return p.Addr.String()
	}
	return ""
}

// NameEveryone lets the handlers see everyone as a principal, by the name that the state has for it. No caller can use that name.
func NameEveryone(request any) error {
	text, everyone := "", false
	switch r := request.(type) {
	case interface{ GetPrincipalId() string }:
		text = r.GetPrincipalId()
	case interface{ GetUserId() string }:
		text = r.GetUserId()
	default:
		return nil
	}
	if r, ok := request.(interface{ GetEveryone() bool }); ok {
		everyone = r.GetEveryone()
	}
	switch {
	case !everyone && text == fsm.Everyone:
		return fsm.ValidatePrincipal(text, fsm.MaxLevel)
	case !everyone || text == fsm.Everyone: // which another node has named
		return nil
	case text != "":
		return problem.EveryoneNamed.With(text)
	}
	message := request.(proto.Message).ProtoReflect()
	for _, name := range [...]protoreflect.Name{"principal_id", "user_id"} {
		if field := message.Descriptor().Fields().ByName(name); field != nil {
			message.Set(field, protoreflect.ValueOfString(fsm.Everyone))
		}
	}
	return nil
}

// Project finds the project that a request names, at the state that the call was
// authorized at: names mean to its handler what they meant there.
func (c *Call) Project(name string) (convert.View, error) {
	if name == "" {
		return convert.View{}, problem.ProjectNotNamed.With()
	}
	p, ok := c.Caller.Organisation.Project(name)
	if !ok {
		return convert.View{}, problem.ProjectNotFound.With(name)
	}
	return c.View(p), nil
}

// View is a project of the caller's organisation at the call's state.
func (c *Call) View(p *fsm.Project) convert.View {
	return convert.View{State: c.State, Organisation: c.Caller.Organisation.ID, Project: p, Caller: &c.Caller}
}
