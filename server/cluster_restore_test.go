package server

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"

	"github.com/remit-io/remit/fsm"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server/internal/api/cluster"
	"github.com/remit-io/remit/server/internal/local"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/seed"
)

// save returns a snapshot of the node.
func (api *apiClient) save() []byte {
	api.t.Helper()
	pieces, err := all(api.operate().SaveSnapshot(api.ctx, &clusterv1.SaveSnapshotRequest{}))
	if err != nil {
		api.t.Fatal(err)
	}
	var whole bytes.Buffer
	for _, piece := range pieces {
		whole.Write(piece.Data)
	}
	return whole.Bytes()
}

// begin begins a restore and sends the snapshot in pieces.
func (api *apiClient) begin(snapshot []byte, piece int) string {
	api.t.Helper()
	begun, err := api.operate().BeginRestore(api.ctx, &clusterv1.BeginRestoreRequest{Size: uint64(len(snapshot))})
	if err != nil {
		api.t.Fatal(err)
	}
	if begun.ChunkBytes != fsm.MaxChunkBytes {
		api.t.Errorf("pieces of %d bytes", begun.ChunkBytes)
	}
	for at := 0; at < len(snapshot); at += piece {
		data := snapshot[at:min(at+piece, len(snapshot))]
		for range 2 { // a repetition changes nothing
			got, err := api.operate().RestoreChunk(api.ctx, &clusterv1.RestoreChunkRequest{RestoreId: begun.RestoreId, Offset: uint64(at), Data: data})
			if err != nil || got.Received != uint64(at+len(data)) {
				api.t.Fatalf("piece at %d: %v, %v", at, got, err)
			}
		}
	}
	return begun.RestoreId
}

func (api *apiClient) commit(id string, snapshot []byte) (*clusterv1.CommitRestoreResponse, error) {
	sum := sha256.Sum256(snapshot)
	return api.operate().CommitRestore(api.ctx, &clusterv1.CommitRestoreRequest{RestoreId: id, Sha256: sum[:], NoHold: true})
}

// A restore brings back what was, under a new epoch, and what came later is gone.
func TestRestore(t *testing.T) {
	api := newNodeAt(t, fsm.MaxLevel).run().client(serviceName)
	api.sample()
	snapshot := api.save()
	saved := api.store.State()
	api.revoke("anna", "/a", []string{"read"}, nil)
	token := api.grant("bob", "/later", []string{"read"}, nil)
	later := api.key(project, "")

	id := api.begin(snapshot, 1000)
	if !api.allowed("bob", "/later", "read") {
		t.Error("the restore changed something before its end")
	}
	done, err := api.commit(id, snapshot)
	if err != nil {
		t.Fatal(err)
	}
	state := api.store.State()
	if done.Revision != state.Revision || done.Epoch != state.Epoch.String() || state.Epoch == saved.Epoch {
		t.Errorf("answered %v in epoch %s at revision %d", done, state.Epoch, state.Revision)
	}
	if api.allowed("bob", "/later", "read") || !api.allowed("anna", "/a", "read") {
		t.Error("the state is not the one saved")
	}
	api.refuse(t, later.ctx, checkRequest("anna", "/a", "read"), "API_KEY_INVALID")
	req := checkRequest("anna", "/a", "read")
	req.Token = token
	api.refuse(t, api.ctx, req, "REVISION_TOKEN_EXPIRED")
	_, err = api.commit(id, snapshot)
	wantReason(t, err, "RESTORE_ENDED")
}

func checkRequest(principal, uri, permission string) *permissionsv1.CheckPermissionRequest {
	return &permissionsv1.CheckPermissionRequest{ProjectName: project, PrincipalId: principal, ResourceUris: []string{uri}, Permissions: []string{permission}}
}

func TestRestoreRefused(t *testing.T) {
	api := newNodeAt(t, 4).run().client(serviceName) // later levels have a history, which tells of restores that failed
	api.sample()
	snapshot := api.save()
	before := api.store.State().Backup().Digest()
	c := api.operate()
	_, err := c.RestoreChunk(api.ctx, &clusterv1.RestoreChunkRequest{RestoreId: "x", Data: []byte{1}})
	wantReason(t, err, "INVALID_ID")
	_, err = c.RestoreChunk(api.ctx, &clusterv1.RestoreChunkRequest{RestoreId: someID, Data: []byte{1}})
	wantReason(t, err, "RESTORE_ENDED", someID)
	_, err = c.BeginRestore(api.ctx, &clusterv1.BeginRestoreRequest{})
	wantReason(t, err, "INVALID_BACKUP")
	id := api.begin(snapshot, 700)
	_, err = c.CommitRestore(api.ctx, &clusterv1.CommitRestoreRequest{RestoreId: id, Sha256: []byte("short")})
	wantReason(t, err, "INVALID_BACKUP")
	_, err = api.commit(id, append(bytes.Clone(snapshot), 0))
	wantReason(t, err, "INVALID_BACKUP")
	damaged := bytes.Clone(snapshot)
	damaged[len(damaged)/2] ^= 1
	_, err = api.commit(api.begin(damaged, 700), damaged)
	wantReason(t, err, "INVALID_BACKUP")
	if api.store.State().Backup().Digest() != before {
		t.Error("a restore that was refused changed the state")
	}
}

// A restore that is begun again under the same request is the same restore.
func TestRestoreIsNamedByItsRequest(t *testing.T) {
	api := newNodeAt(t, fsm.MaxLevel).run().client(serviceName)
	ctx := withKey(t.Context(), rpc.MetadataRequestID, strings.Repeat("ab", 16))
	var ids []string
	for range 2 {
		begun, err := api.operate().BeginRestore(ctx, &clusterv1.BeginRestoreRequest{Size: 10})
		if err != nil {
			t.Fatal(err)
		}
		ids = append(ids, begun.RestoreId)
	}
	if restoring, _, _, ok := api.store.State().Restoring(); !ok || ids[0] != ids[1] || restoring.String() != ids[0] {
		t.Errorf("restores %q, the state's is %s", ids, restoring)
	}
}

// snapshot returns a backup of the node.
func (n *node) snapshot() []byte {
	n.t.Helper()
	var b bytes.Buffer
	if err := n.store.State().Backup().WriteSnapshot(&b); err != nil {
		n.t.Fatal(err)
	}
	return b.Bytes()
}

func (n *node) restoring() bool {
	synctest.Wait()
	_, _, _, ok := n.store.State().Restoring()
	return ok
}

// commits are the commands that end a restore.
func (n *node) commits() (all []*fsm.Command) {
	for _, c := range n.log.commands(n.t) {
		if _, ok := c.Body.(*fsm.CommitRestore); ok {
			all = append(all, c)
		}
	}
	return all
}

// An unreadStore shows, while there is one, a state whose backup nobody has begun to
// read, as if that took for ever.
type unreadStore struct {
	*fsm.Store
	unread atomic.Pointer[fsm.State]
}

func (s *unreadStore) State() *fsm.State {
	if state := s.unread.Load(); state != nil {
		return state
	}
	return s.Store.State()
}

// hide makes the newest state such a one.
func (s *unreadStore) hide(t *testing.T) {
	t.Helper()
	var b bytes.Buffer
	if err := s.Store.State().WriteSnapshot(&b); err != nil {
		t.Fatal(err)
	}
	state, err := fsm.ReadSnapshot(&b)
	if err != nil {
		t.Fatal(err)
	}
	s.unread.Store(state)
}

// unread is a node whose backups can be hidden.
func unread(t *testing.T) (*node, *unreadStore) {
	n := newNode(t)
	store := &unreadStore{Store: n.store}
	n.server.pipeline.States.Store = store
	return n, store
}

// A commit waits for the backup to be read for as long as a write may take, and then
// says that it certainly did nothing. Nothing else keeps it: a node that ends waits
// for its calls.
func TestCommitWaitsForTheReading(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, store := unread(t)
		api := n.ready().localClient()
		snapshot := api.snapshot()
		id := api.begin(snapshot, fsm.MaxChunkBytes)
		sum := &clusterv1.CommitRestoreRequest{RestoreId: id, Sha256: make([]byte, 32)}
		store.hide(t)
		took := func(want time.Duration, call func() error) error {
			t.Helper()
			start := time.Now()
			err := call()
			if took := time.Since(start); took != want {
				t.Errorf("it took %v, want %v", took, want)
			}
			return err
		}
		err := took(rpc.WriteTimeout, func() error {
			_, err := api.commit(id, snapshot)
			return err
		})
		wantReason(t, err, "NOT_APPLIED", "BACKUP_BEING_READ")
		ctx, cancel := context.WithCancel(api.ctx)
		time.AfterFunc(time.Second, cancel)
		err = took(time.Second, func() error {
			_, err := api.operate().CommitRestore(ctx, sum)
			return err
		})
		wantReason(t, err, "NOT_APPLIED", "BACKUP_BEING_READ")

		// The node that passed it on hears so before it gives up.
		passed := local.NewLocal(api.server.NodeInterceptor)
		api.server.Register(passed)
		ctx, cancel = context.WithTimeout(withKey(t.Context(), metadataForwarded, "1", metadataSeed, hex.EncodeToString(make([]byte, len(seed.Seed{})))), attemptTimeout)
		defer cancel()
		var trailer metadata.MD
		err = took(attemptTimeout-cluster.ResponseTime, func() error {
			_, err := clusterv1.NewClusterServiceClient(passed).CommitRestore(ctx, sum, grpc.Trailer(&trailer))
			return err
		})
		wantReason(t, err, "NOT_APPLIED", "BACKUP_BEING_READ")
		wantStrings(t, "the outcome", trailer.Get(metadataOutcome), outcomeNotApplied)
		if len(api.commits()) != 0 {
			t.Error("something got into the log")
		}

		// As soon as it is read, it goes on.
		hidden := store.State()
		time.AfterFunc(time.Second, func() {
			store.unread.Store(nil)
			staged, _, _, _ := hidden.Restoring()
			_, _ = hidden.Try(&fsm.Command{Body: &fsm.CommitRestore{ID: staged, SHA256: sha256.Sum256(snapshot), Epoch: seed.NewID()}}) // reads it
		})
		err = took(time.Second, func() error {
			_, err := api.commit(id, snapshot)
			return err
		})
		if err != nil || api.restoring() {
			t.Errorf("it comes to %v", err)
		}
	})
}

func TestVerify(t *testing.T) {
	api := newNodeAt(t, fsm.MaxLevel).run().client(serviceName)
	api.sample()
	verify := func() *clusterv1.VerifyResponse {
		t.Helper()
		got, err := api.operate().Verify(api.ctx, &clusterv1.VerifyRequest{})
		if err != nil {
			t.Fatal(err)
		}
		return got
	}
	same := api.server.Digest
	another := func(context.Context, uint64) ([]byte, error) { return []byte("another"), nil }
	absent := func(context.Context, uint64) ([]byte, error) {
		return nil, reason.NodeUnreachable.With("connection refused")
	}
	answer := func(b, c func(context.Context, uint64) ([]byte, error)) {
		api.cluster.digest = func(ctx context.Context, id string, revision uint64) ([]byte, error) {
			return map[string]func(context.Context, uint64) ([]byte, error){idB: b, idC: c}[id](ctx, revision)
		}
	}
	answer(same, same)
	got := verify()
	sum := api.store.State().Digest()
	if !got.Agree || got.Revision != api.store.State().Revision || len(got.Members) != 3 || api.log.last(t).Body.(*fsm.Checkpoint) == nil {
		t.Errorf("%v", got)
	}
	for _, m := range got.Members {
		if m.Digest != hex.EncodeToString(sum[:]) || m.Problem != "" {
			t.Errorf("%v", m)
		}
	}
	answer(another, same)
	if got := verify(); got.Agree || got.Members[1].Digest != hex.EncodeToString([]byte("another")) {
		t.Errorf("a node with another state: %v", got)
	}
	answer(same, absent)
	if got := verify(); got.Agree || got.Members[2].Digest != "" || !strings.Contains(got.Members[2].Problem, "connection refused") {
		t.Errorf("a node that is not there: %v", got)
	}

	// Nobody can ask for what was never a checkpoint.
	_, err := api.server.Digest(t.Context(), 1)
	wantReason(t, err, "CHECKPOINT_NOT_KEPT")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err = api.server.Digest(ctx, 1<<40)
	wantCode(t, err, codes.Unavailable)
}
