package rpc

import (
	"context"
	"fmt"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/problem"
)

// quorumLook is how long it may take to find out which voters answer.
const quorumLook = 1500 * time.Millisecond

// A quorum is how many voters a cluster has, and which of them are away.
type quorum struct {
	voters int
	Away   []*clusterv1.Member
}

// QuorumOf counts the voters. One that has lost its data answers, and votes for nothing.
func QuorumOf(members []*clusterv1.Member) quorum {
	var q quorum
	for _, m := range members {
		if !IsVoter(m) {
			continue
		}
		q.voters++
		if !m.Reached || m.LastIndex == 0 {
			q.Away = append(q.Away, m)
		}
	}
	return q
}

// spare is how many voters more may fail before writes stop; negative if they have.
func (q quorum) spare() int { return q.voters - len(q.Away) - (q.voters/2 + 1) }

// Problem is what it means that a voter is away, and what to do.
func (q quorum) Problem(m *clusterv1.Member) string {
	switch spare := q.spare(); {
	case spare < 0:
		return q.lost()
	case spare == 0:
		return fmt.Sprintf("the cluster has lost its fault tolerance: one more failure stops writes; restart this voter, or remove it: remit leave %s", m.Id)
	}
	return fmt.Sprintf("it still counts as a voter: restart it, or remove it: remit leave %s", m.Id)
}

// lost describes a quorum that is gone.
func (q quorum) lost() string {
	return fmt.Sprintf("quorum is lost, so writes are unavailable: only %d of %d voters are reachable, and %d are required",
		q.voters-len(q.Away), q.voters, q.voters/2+1)
}

// Outage describes a quorum that is gone, and names the missing voters. It is empty while there is a quorum.
func (q quorum) Outage() string {
	if q.spare() >= 0 {
		return ""
	}
	return fmt.Sprintf("%s; missing voters: %s", q.lost(), q.names())
}

// names are the voters that are away, for people.
func (q quorum) names() string {
	names := convert.All(q.Away, func(m *clusterv1.Member) string { return fmt.Sprintf("%q (%s)", m.Name, m.Id) })
	return strings.Join(names, ", ")
}

// logFaultTolerance says in the log when one more failure would stop writes because voters
// are away, and when that is over.
func (w *memoryWatch) logFaultTolerance(members []*clusterv1.Member) {
	q := QuorumOf(members)
	switch lost := len(q.Away) > 0 && q.spare() <= 0; {
	case lost && !w.toleranceLost:
		w.logger.Warn("the cluster has lost its fault tolerance: one more failure stops writes; restart or remove the unreachable voters",
			"voters", q.voters, "away", q.names())
		w.toleranceLost = true
	case !lost && w.toleranceLost:
		w.logger.Info("the cluster has regained its fault tolerance", "voters", q.voters)
		w.toleranceLost = false
	}
}

// explainLostQuorum is the error of an operator's call about the cluster. If it found no leader
// because too few voters are there, it says so, which are away, and what to do.
func (p *Peers) explainLostQuorum(ctx context.Context, c *Call, op *Operation, err error) error {
	if err == nil || !op.ExplainsQuorum || status.Code(StatusOf(err)) != codes.Unavailable ||
		reason.OutcomeUnknown.Is(err) || c == nil || !c.Caller.IsOperator() && !c.Caller.IsBackupKey() || p.Cluster.Waiting() != "" {
		return err
	}
	if deadline, ok := ctx.Deadline(); ctx.Err() != nil || ok && time.Until(deadline) < quorumLook {
		return err
	}
	members, failed := p.Cluster.Members(ctx)
	q := QuorumOf(members)
	if failed != nil || ctx.Err() != nil || q.spare() >= 0 {
		return err
	}
	return problem.QuorumLost.With(q.lost(), q.names())
}

// VotersAway says which voters do not answer, for whoever lets a node join: it may have
// been meant to take the place of one.
func (p *Peers) VotersAway(ctx context.Context) (notes []string) {
	members, err := p.Cluster.Members(ctx)
	if err != nil {
		return nil
	}
	q := QuorumOf(members)
	for _, m := range q.Away {
		notes = append(notes, fmt.Sprintf("voter %q (%s) is not responding: %s", m.Name, m.Id, q.Problem(m)))
	}
	return notes
}
