package server_test

import (
	"context"
	"io"
	"log/slog"
	"reflect"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server"
	"github.com/remit-io/remit/server/signin"
)

// These are the types of this package as c100ae5e declares them. They are aliases now.
type (
	addFunc = func(ctx context.Context, conn grpc.ClientConnInterface, node *clusterv1.AddMemberRequest) (done bool, err error)

	releasedConfig struct {
		Log            server.Log
		Store          server.Store
		Cluster        server.Cluster
		Logger         *slog.Logger
		Observer       server.Observer
		Tracer         server.Tracer
		People         *signin.Verifier
		StalenessBound time.Duration
		Level          uint32
		MemoryLimit    uint64
	}
	releasedLog interface {
		Apply(ctx context.Context, command []byte) (result any, revision uint64, err error)
		ReadIndex(ctx context.Context) (revision uint64, err error)
		Leader(ctx context.Context) (conn grpc.ClientConnInterface, self bool, err error)
	}
	releasedStore interface {
		State() *fsm.State
		Wait(ctx context.Context, revision uint64) (*fsm.State, error)
		Checkpoint(ctx context.Context, revision uint64) (*fsm.State, error)
	}
	releasedCluster interface {
		ID() string
		HasState() bool
		Waiting() string
		Difference() (reason string, wrong bool)
		Compare(ctx context.Context)
		RequireMember(ctx context.Context) error
		Members(ctx context.Context) ([]*clusterv1.Member, error)
		Others() map[string]grpc.ClientConnInterface
		Add(ctx context.Context, node *clusterv1.AddMemberRequest) (added *clusterv1.Member, replaced string, err error)
		Remove(ctx context.Context, id string, force bool) error
		Promote(ctx context.Context, id string) error
		Demote(ctx context.Context, id string, force bool) error
		Transfer(ctx context.Context, id string) (string, error)
		Join(ctx context.Context, address string, add addFunc, step func(string)) error
		Leave(ctx context.Context, id string, force bool, step func(string)) error
		Await(ctx context.Context, id string, revision uint64) (time.Time, error)
		Digest(ctx context.Context, id string, revision uint64) ([]byte, error)
	}
	releasedObserver interface{ CallEnded(*server.EndedCall) }
	releasedTracer   interface {
		Begin(ctx context.Context, method string) context.Context
		End(ctx context.Context, code, reason string, fault bool)
		Carry(ctx context.Context, md metadata.MD)
	}
	releasedDecision struct {
		Project     fsm.ID
		ProjectName string
		Principal   string
		Actor       string
		Values      map[string]string
		Permissions []string
		Resources   []string
		Passed      bool
		Missing     []*permissionsv1.MissingPermission
		Groups      []string
		Used        []index.Grant
		Consistency permissionsv1.Consistency
		Revision    uint64
		Expected    *bool
	}
	releasedEndedCall struct {
		Method    string
		Reason    string
		Ended     time.Time
		Took      time.Duration
		Caller    *fsm.Caller
		Decisions []server.Decision
	}
)

// Programs may implement the interfaces, so these have neither more methods nor fewer.
var (
	_, _ = server.Log(releasedLog(nil)), releasedLog(server.Log(nil))
	_, _ = server.Store(releasedStore(nil)), releasedStore(server.Store(nil))
	_, _ = server.Cluster(releasedCluster(nil)), releasedCluster(server.Cluster(nil))
	_, _ = server.Observer(releasedObserver(nil)), releasedObserver(server.Observer(nil))
	_, _ = server.Tracer(releasedTracer(nil)), releasedTracer(server.Tracer(nil))
)

var (
	_ interface{ Address() string } = (*server.EndedCall)(nil)
	_ interface{ Differs() bool }   = (*server.Decision)(nil)
	_ interface {
		Type() string
		Do(io.Reader) ([]byte, error)
	} = server.Packed{}
	_ interface {
		grpc.ClientConnInterface
		grpc.ServiceRegistrar
		WithStreams(grpc.StreamServerInterceptor) *server.Local
	} = server.NewLocal(nil)
	_ interface {
		grpc.ClientStream
		grpc.ServerTransportStream
		CloseWithError(error) error
	} = (*server.LocalStream)(nil)
	_ func(server.Config) *server.Server = server.New
	_ func(string, func(string)) addFunc = server.AskWithKey
)

func TestAliasedStructsKeepTheirFields(t *testing.T) {
	for released, now := range map[reflect.Type]reflect.Type{
		reflect.TypeFor[releasedConfig]():    reflect.TypeFor[server.Config](),
		reflect.TypeFor[releasedDecision]():  reflect.TypeFor[server.Decision](),
		reflect.TypeFor[releasedEndedCall](): reflect.TypeFor[server.EndedCall](),
	} {
		for _, want := range reflect.VisibleFields(released) {
			if got, ok := now.FieldByName(want.Name); !ok || got.Type != want.Type {
				t.Errorf("%s.%s is %v, and was %v", now, want.Name, got.Type, want.Type)
			}
		}
	}
}
