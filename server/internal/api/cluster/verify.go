package cluster

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/fsm"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	"github.com/remit-io/remit/server/internal/rpc"
)

// verifyTimeout bounds how long the members may take to reach a checkpoint and to
// digest their state.
const verifyTimeout = 30 * time.Second

// Verify compares the state of all members at one checkpoint, on the leader.
func (s *Service) Verify(ctx context.Context, _ *clusterv1.VerifyRequest) (*clusterv1.VerifyResponse, error) {
	c := rpc.CallOf(ctx)
	members, err := s.cluster.Members(ctx)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(members, compareMembers)
	revision, err := s.writeAt(ctx, c, &fsm.Checkpoint{})
	if err != nil {
		return nil, err
	}
	digesting, cancel := context.WithTimeout(ctx, verifyTimeout)
	defer cancel()
	digests, errs := make([][]byte, len(members)), make([]error, len(members))
	var asked sync.WaitGroup
	for i, m := range members {
		if hasVanished(m) {
			continue
		}
		asked.Go(func() {
			if m.Id == s.cluster.ID() {
				digests[i], errs[i] = s.Digest(digesting, revision)
			} else {
				digests[i], errs[i] = s.cluster.Digest(digesting, m.Id, revision)
			}
		})
	}
	asked.Wait()
	remaining := members
	if errors.Join(errs...) != nil && slices.ContainsFunc(members, (*clusterv1.Member).GetDisposable) { // one may have gone meanwhile
		if remaining, err = s.cluster.Members(ctx); err != nil {
			return nil, err
		}
	}
	resp := &clusterv1.VerifyResponse{Revision: revision, Agree: true}
	for i, m := range members {
		remains := slices.ContainsFunc(remaining, func(now *clusterv1.Member) bool { return now.Id == m.Id && now.Reached })
		wentMeanwhile := m.GetDisposable() && errs[i] != nil && !remains
		if hasVanished(m) || wentMeanwhile {
			resp.Members = append(resp.Members, &clusterv1.MemberDigest{Id: m.Id, Name: m.Name, Problem: "skipped: an unreachable disposable replica"})
			continue
		}
		line := &clusterv1.MemberDigest{Id: m.Id, Name: m.Name, Digest: hex.EncodeToString(digests[i])}
		if errs[i] != nil {
			line.Digest, line.Problem = "", status.Convert(rpc.StatusOf(errs[i])).Message()
		}
		resp.Agree = resp.Agree && errs[i] == nil && len(digests[i]) > 0 && bytes.Equal(digests[i], digests[0])
		resp.Members = append(resp.Members, line)
	}
	return resp, nil
}

// hasVanished reports whether a member is a disposable replica that does not respond. The cluster removes those by itself.
func hasVanished(m *clusterv1.Member) bool { return m.GetDisposable() && !m.Reached }
