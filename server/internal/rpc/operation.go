package rpc

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/remit-io/remit/server/internal/adminauth"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/ratelimit"
)

// An Operation declares what the pipeline needs to know about a method. The zero value is a read that any node answers. The admin
// permissions of all methods are in one table, adminauth.Rules, so that they can be audited together.
type Operation struct {
	Method string // its full name, which Add sets
	Runs   placement
	Needs  need
	// Replay rebuilds the response to a write that was applied before, from the request and the id of the record that it wrote.
	// Without it, a repeated write goes to its handler, and the log recognises it.
	Replay replayFunc
	// Change is how the write is a part of a transaction, if it can be. It implies that the method runs AsWrite and needs a Project.
	Change *ChangeSpec
	// Removes is for a write that commits although a mapping keeps some of what it is to remove or lift: see RequireNoRemains.
	Removes removesFunc

	// Prepare replaces namePrincipals, for a request that contains other requests.
	Prepare func(c *Call) error
	// Patterns returns the fields of a request that hold the resource of a grant, and so may contain wildcards: see readWildcards.
	Patterns func(request any) []*string
	// Pairs makes a request count as checks in rate limits, by its number of pairs of resource and permission: see rates.take.
	Pairs func(request any) int
	// Decides says that applications act on its result as on that of a check, so a hold or a stale mapping rejects it. Pairs implies
	// that.
	Decides bool
	// DuringHold says that such a call still reaches its handler while the cluster is on hold, or a mapping is stale. The handler
	// must reveal no decision.
	DuringHold bool
	// Class is the rate limit that a request counts toward, if that is not the one for management, or for checks by its Pairs.
	Class func(request any) ratelimit.Class
	// Share is the part of one call that a request counts as there, if that can be less than 1.
	Share func(request any) float64
	// Weigh estimates a write, if namesIn does not say all.
	Weigh func(request any) Weight
	// Bulk says that an organisation's large requests run one at a time.
	Bulk bool
	// Finish runs on the node that was asked, after the write has succeeded. It replaces the wait for all nodes that a request can ask for.
	Finish func(ctx context.Context, c *Call, response any) error

	// Sweeps says that the write leaves records behind for the sweeper, which is woken.
	Sweeps bool
	// ExplicitProject says that the request must name its project: that of the key is not assumed.
	ExplicitProject bool
	// Public says that it needs no key, and PublicAlone that it needs none on a node without a cluster, which has no keys.
	Public, PublicAlone bool
	// FromNonMembers says that a node may call it that is not a member.
	FromNonMembers bool
	// AtAnyLevel says that a node answers it while the cluster is below fsm.MinLevel.
	AtAnyLevel bool
	// ExplainsQuorum says that an operator whose call finds no leader is told which voters are away.
	ExplainsQuorum bool
	// WithoutLeader says that a node answers it for an operator even before it has heard from a leader. It requires ExplainsQuorum.
	WithoutLeader bool
	// OnMismatch says that a node answers it although the states of the nodes differ, and IfSound only if this node's is not the wrong one.
	OnMismatch, IfSound bool
}

// A placement says which node runs a call, and when it may be retried.
type placement int

const (
	AnyNode  placement = iota // the node that was asked, at the state that the call asks for
	OnLeader                  // the leader; retried only if the call certainly did nothing
	AsWrite                   // the leader, through the log, which remembers it: retried until its outcome is known
	InParts                   // the node that was asked, which makes other calls of it, each authorized by itself
)

// A need is what the pipeline prepares for a handler, once the call is authorized.
type need int

const (
	Project     need = iota + 1 // the project that the request names: see InProject
	ProjectWork                 // that project with a work budget, which lasts until the handler returns: see Reading
)

// InProject returns the call of a handler whose operation needs a Project, and that project.
func InProject(ctx context.Context) (*Call, convert.View) {
	c := CallOf(ctx)
	return c, c.View(c.project)
}

// Reading is InProject for an operation that needs ProjectWork.
func Reading(ctx context.Context) (*Call, convert.View, *Work) {
	c, v := InProject(ctx)
	return c, v, c.work
}

// resolveProject finds the project that the request names, if the handler needs it.
func (c *Call) resolveProject() error {
	if c.Op.Needs == 0 {
		return nil
	}
	v, err := c.Project(c.Request.(interface{ GetProjectName() string }).GetProjectName())
	c.project = v.Project
	return err
}

// Operations are declarations by the name of their method.
type Operations map[string]*Operation

// undeclared stands for a method without a declaration. Calls of it are denied.
var undeclared = &Operation{}

// Of returns the declaration of a method, by its full name.
func (all Operations) Of(method string) *Operation {
	if op := all[adminauth.Method(method)]; op != nil {
		return op
	}
	return undeclared
}

// Add adds the declarations of a service. It panics unless each method has exactly one, which every test of a server would show.
// A method that is served under two package names keeps its first declaration.
func (all Operations) Add(service *grpc.ServiceDesc, declared Operations) {
	names := convert.All(service.Methods, func(m grpc.MethodDesc) string { return m.MethodName })
	for _, s := range service.Streams {
		names = append(names, s.StreamName)
	}
	if have := slices.Sorted(maps.Keys(declared)); !slices.Equal(have, slices.Sorted(slices.Values(names))) {
		panic(fmt.Sprintf("%s has the methods %v, but declares %v", service.ServiceName, names, have))
	}
	for name, op := range declared {
		op.Method = "/" + service.ServiceName + "/" + name
		if op.Change != nil {
			op.Runs, op.Needs = AsWrite, Project
		}
		if all[adminauth.Method(op.Method)] == nil {
			all[adminauth.Method(op.Method)] = op
		}
	}
}

// A ChangeSpec is the place of a write in a transaction.
type ChangeSpec struct {
	Field protoreflect.Name // of Change and Result
	Run   func(context.Context, proto.Message) (proto.Message, error)
	Alone bool // it cannot be combined with other changes
}

// AsChange declares that a handler also makes the change in a field of Change.
func AsChange[Q, A proto.Message](field protoreflect.Name, handler func(context.Context, Q) (A, error)) *ChangeSpec {
	return &ChangeSpec{Field: field, Run: func(ctx context.Context, request proto.Message) (proto.Message, error) {
		if err := CallOf(ctx).resolveProject(); err != nil {
			return nil, err
		}
		return handler(ctx, request.(Q))
	}}
}

// OnlyAlone declares that the change has to be the only one of its call.
func (s *ChangeSpec) OnlyAlone() *ChangeSpec {
	s.Alone = true
	return s
}

// A Weight says what a write takes.
type Weight struct {
	Names       int  // permissions, roles, members and changes that have to be authorized
	Changes     int  // that one attempt may have to try
	Permissions int  // that its response describes at most
	IsLarge     bool // whether its response may be large, even if its request is small
}

// Weight estimates a write of this operation.
func (op *Operation) Weight(request any) Weight {
	if op.Weigh != nil {
		return op.Weigh(request)
	}
	return Weight{Names: namesIn(request)}
}

// PairsOf declares how many pairs of resource and permission a check has.
func PairsOf[Q any](pairs func(Q) int) func(any) int {
	return func(request any) int { return pairs(request.(Q)) }
}

// OnePair declares that each request counts as one check.
func OnePair(any) int { return 1 }
