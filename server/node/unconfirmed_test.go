package node

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/remit-io/remit/fsm"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server/seed"
)

// A node that restarts without a quorum names the missing voter, to exactly the cluster keys that are valid at the end of its log.
func TestMembersAfterRestartWithoutQuorum(t *testing.T) {
	for _, hasSnapshot := range []bool{false, true} {
		t.Run(fmt.Sprint("snapshot=", hasSnapshot), func(t *testing.T) {
			t.Parallel()
			survivor, missing := newMember(t, "survivor", 1, nil), newMember(t, "missing-voter", 0, nil)
			if hasSnapshot {
				survivor.cfg.SnapshotThreshold = 1
				survivor.cfg.SnapshotInterval = 10 * time.Millisecond
			}
			survivor.open(0)
			survivor.ready()
			invalidatedID, invalidated := survivor.createClusterKey()
			if hasSnapshot {
				survivor.awaitSnapshot()
				survivor.close()
				survivor.cfg.SnapshotThreshold = 0
				survivor.open(0)
				survivor.ready()
			}
			missing.open(0)
			if err := missing.join(survivor.cluster.GossipAddr()); err != nil {
				t.Fatal(err)
			}
			_, recent := survivor.createClusterKey()
			ordinary := survivor.replaceByOrdinaryKey(invalidatedID)
			clusterID := survivor.ClusterID().String()
			missing.close()
			survivor.close()

			survivor.cfg.Expect = 0
			survivor.open(0)
			if applied := survivor.store.Revision(); (applied > 0) != hasSnapshot || survivor.HasKey(invalidated) != hasSnapshot {
				t.Fatalf("the node has applied revision %d", applied)
			}
			const members = "/cluster-service/v1/members"
			for name, key := range map[string]string{"the root key": rootKey, "a key after the snapshot": recent} {
				code, body := survivor.getWithKey(members, key)
				if code != http.StatusOK || !strings.Contains(body, "missing-voter") || !strings.Contains(body, clusterID) {
					t.Errorf("with %s: %d %s", name, code, body)
				}
			}
			rejected := map[string]string{"no key": "", "a wrong key": "wrong", "an invalidated key": invalidated, "an ordinary key": ordinary}
			for name, key := range rejected {
				if code, body := survivor.getWithKey(members, key); code != http.StatusServiceUnavailable || strings.Contains(body, "missing-voter") {
					t.Errorf("with %s: %d %s", name, code, body)
				}
			}
			if code, body := survivor.getWithKey("/organisation-service/v1/whoami", rootKey); code != http.StatusServiceUnavailable {
				t.Errorf("another read: %d %s", code, body)
			}

			err := survivor.call(func(ctx context.Context, conn *grpc.ClientConn) error {
				client := clusterv1.NewClusterServiceClient(conn)
				status, err := client.GetStatus(ctx, &clusterv1.GetStatusRequest{})
				if err != nil || !strings.Contains(fmt.Sprint(status.GetNode().GetProblems()), `missing voters: "missing-voter"`) {
					t.Errorf("status: %v, %v", status, err)
				}
				_, err = client.RemoveMember(ctx, &clusterv1.RemoveMemberRequest{Node: "missing-voter"})
				return err
			})
			if reason.Of(err) != "QUORUM_LOST" || !strings.Contains(err.Error(), "missing-voter") {
				t.Errorf("removing a member: %v", err)
			}

			// The replay has left the node's own state alone.
			missing.cfg.Seeds = []string{survivor.cluster.GossipAddr()}
			missing.open(0)
			survivor.ready()
			if !survivor.HasKey(recent) || survivor.HasKey(invalidated) {
				t.Error("the keys are wrong after the quorum has returned")
			}
		})
	}
}

func (m *member) createClusterKey() (id fsm.ID, secret string) {
	m.t.Helper()
	id = seed.NewID()
	secret, hash := seed.NewSecret()
	if err := m.createOperator(m.t.Context(), id, hash); err != nil {
		m.t.Fatal(err)
	}
	return id, secret
}

// replaceByOrdinaryKey invalidates a key, and returns the secret of a new one that is no cluster key.
func (m *member) replaceByOrdinaryKey(old fsm.ID) (secret string) {
	m.t.Helper()
	err := m.call(func(ctx context.Context, conn *grpc.ClientConn) error {
		client := organisationv1.NewOrganisationServiceClient(conn)
		created, err := client.CreateAPIKey(ctx, &organisationv1.CreateAPIKeyRequest{ProjectName: project, Name: "ordinary"})
		if err != nil {
			return err
		}
		secret = created.GetApiKey().GetKey()
		_, err = client.InvalidateAPIKey(ctx, &organisationv1.InvalidateAPIKeyRequest{ProjectName: fsm.BuiltInProject, Id: old.String()})
		return err
	})
	if err != nil {
		m.t.Fatal(err)
	}
	return secret
}

// awaitSnapshot waits until a sole member has a snapshot of its current state.
func (m *member) awaitSnapshot() {
	m.t.Helper()
	revision := m.store.Revision()
	m.until("the node has taken a snapshot", func() bool {
		members, err := m.cluster.Members(m.t.Context())
		return err == nil && members[0].GetSnapshotIndex() >= revision
	})
}

func (m *member) getWithKey(path, key string) (code int, body string) {
	m.t.Helper()
	request, err := http.NewRequestWithContext(m.t.Context(), http.MethodGet, "http://"+m.HTTPAddr()+path, nil)
	if err != nil {
		m.t.Fatal(err)
	}
	request.Close = true
	if key != "" {
		request.Header.Set("Authorization", "Bearer "+key)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		m.t.Fatal(err)
	}
	text, readErr := io.ReadAll(response.Body)
	if err := response.Body.Close(); err != nil || readErr != nil {
		m.t.Fatal(readErr, err)
	}
	return response.StatusCode, string(text)
}
