package remote

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/remit-io/remit/internal/relay/delivery"
	"github.com/remit-io/remit/internal/relay/fencing"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	mappingsv1 "github.com/remit-io/remit/proto/mappings/v1"
	"github.com/remit-io/remit/proto/reason"
)

// cursorMoved is the reason with which a compare-and-set fails.
const cursorMoved = "CURSOR_MOVED"

// A Sender sends the transactions of one term. Each also moves the mapping's cursor with a compare-and-set, so remit applies none twice,
// out of order, or after another term has begun.
type Sender struct {
	project     *Project
	mappingName string
	term        string
	steps       int64
	cursor      fencing.Cursor
	sentAt      time.Time
}

// NewSender continues from the cursor that remit has.
func (p *Project) NewSender(mappingName, term string, cursor fencing.Cursor) *Sender {
	return &Sender{project: p, mappingName: mappingName, term: term, cursor: cursor}
}

// Cursor covers all that remit has applied.
func (s *Sender) Cursor() fencing.Cursor { return s.cursor }

// SentAt returns the time of remit's latest response.
func (s *Sender) SentAt() time.Time { return s.sentAt }

// A Result says how many transactions remit has applied, and why it has rejected the next one, if any.
type Result struct {
	Applied   int
	Rejection error
}

// Send makes one call, and appends a change to each transaction. After an error, it is unknown what was applied, so the term must end.
func (s *Sender) Send(ctx context.Context, round int64, transactions []*changesv1.ApplyRequest) (Result, error) {
	values := []string{s.cursor.Value} // of the cursor, by the number of applied transactions
	for i, t := range transactions {
		s.steps++
		values = append(values, fencing.Position{Round: round, Step: s.steps, Term: s.term}.String())
		t.Changes = append(t.Changes, delivery.SetCursor(fencing.CursorName(s.mappingName), values[i], values[i+1]))
	}
	resp, err := s.project.Changes().ApplySequence(ctx, &changesv1.ApplySequenceRequest{ProjectName: s.project.Name, Transactions: transactions})
	var result Result
	var cursor fencing.Cursor
	switch {
	case err == nil:
		cursor = fencing.Cursor{Value: values[len(transactions)], Token: resp.GetToken()}
	case reason.Of(err) == cursorMoved:
		err = fencing.ErrStale
	case delivery.IsPermanent(err):
		result.Rejection = err
		cursor, err = s.project.Cursor(ctx, s.mappingName)
	}
	if err != nil {
		return Result{}, err
	}
	result.Applied = slices.Index(values, cursor.Value)
	if result.Applied < 0 || !cursor.HasSameEpoch(s.cursor) {
		return Result{}, fencing.ErrStale
	}
	s.cursor = cursor
	s.sentAt = time.Now()
	return result, nil
}

// Advance moves only the cursor, so that no earlier request can be applied any more.
func (s *Sender) Advance(ctx context.Context, round int64) error {
	result, err := s.Send(ctx, round, []*changesv1.ApplyRequest{{}})
	return cmp.Or(err, result.Rejection)
}

// ReportProgress tells the nodes how the relay is doing, for their lag bound. It returns when they expect to hear of its progress again.
// Like a delivery, it fails with fencing.ErrStale once another term has begun, so a relay on an abandoned database keeps no checks alive.
func (s *Sender) ReportProgress(ctx context.Context, progress mappingsv1.RelayProgress) (next time.Duration, err error) {
	resp, err := s.project.Registry().SetMapping(ctx, &mappingsv1.SetMappingRequest{
		ProjectName: s.project.Name, Name: s.mappingName, ExpectedCursor: s.cursor.Value, Progress: progress,
	})
	if reason.Of(err) == cursorMoved {
		return 0, fencing.ErrStale
	}
	return time.Duration(resp.GetNextProgressMs()) * time.Millisecond, err
}

// Verify fails with fencing.ErrStale if somebody else has moved the cursor, or has restored remit.
func (s *Sender) Verify(ctx context.Context) error {
	actual, err := s.project.Cursor(ctx, s.mappingName)
	if err != nil {
		return err
	}
	if actual.Value != s.cursor.Value || !actual.HasSameEpoch(s.cursor) {
		return fencing.ErrStale
	}
	return nil
}
