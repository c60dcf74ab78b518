package remote

import (
	"context"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/relay/fencing"
	"github.com/remit-io/remit/internal/relay/ledger"
	mappingsv1 "github.com/remit-io/remit/proto/mappings/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server/mappedrecord"
)

// Registry returns the client for the records of its mappings.
func (p *Project) Registry() mappingsv1.MappingsServiceClient {
	return mappingsv1.NewMappingsServiceClient(p.Conn)
}

// IsUnregistered reports whether an error means that remit has no record of a mapping.
func IsUnregistered(err error) bool {
	return reason.Of(err) == "MAPPING_NOT_FOUND"
}

// Mappings returns the names of those that have a record.
func (p *Project) Mappings(ctx context.Context) (names []string, err error) {
	listed, err := p.Registry().ListMappings(ctx, &mappingsv1.ListMappingsRequest{
		ProjectName: p.Name, Tenant: api.WithoutProblems, Consistency: organisationv1.Consistency_FULLY_CONSISTENT,
	})
	for _, m := range listed.GetMappings() {
		names = append(names, m.Name)
	}
	return names, err
}

// IsStale reports whether a mapping is beyond its lag bound.
func (p *Project) IsStale(ctx context.Context, name string) (bool, error) {
	listed, err := p.Registry().ListMappings(ctx, &mappingsv1.ListMappingsRequest{
		ProjectName: p.Name, Tenant: api.WithoutProblems, Consistency: organisationv1.Consistency_FULLY_CONSISTENT,
	})
	return slices.ContainsFunc(listed.GetMappings(), func(m *mappingsv1.Mapping) bool { return m.Name == name && m.Stale }), err
}

// A Registration is remit's record of a mapping.
type Registration struct {
	ledger.Ownership
	Exists bool
	// Digest is the store.State.Version that a relay has last registered.
	Digest string
	// KeepsHandMade is false while the cluster's level is too low for hand-made records.
	KeepsHandMade bool
	// Position is that of the read in the project's history, and also its revision token.
	Position string
}

// LatestRedirect returns its number, or zero.
func (r *Registration) LatestRedirect() uint64 {
	if len(r.Redirects) == 0 {
		return 0
	}
	return r.Redirects[len(r.Redirects)-1].Number
}

// ReadRegistration returns the latest. It is empty for a mapping without a record.
func (p *Project) ReadRegistration(ctx context.Context, name string) (*Registration, error) {
	request := &mappingsv1.FollowMappingRequest{
		ProjectName: p.Name, Name: name, MigratesRedirects: true, Consistency: organisationv1.Consistency_FULLY_CONSISTENT,
	}
	resp, err := p.Registry().FollowMapping(ctx, request)
	if IsUnregistered(err) {
		return new(Registration), nil
	}
	if err != nil {
		return nil, err
	}
	r := &Registration{Exists: true, Digest: resp.Digest, KeepsHandMade: resp.KeepsHandMade, Position: resp.Position}
	r.Patterns, _ = fsm.ParseOwnedPatterns(resp.Owned) // as on the nodes, any other expression matches nothing
	r.HandMade = make(map[ledger.Record]bool, len(resp.HandMade))
	for _, record := range mappedrecord.FromMessages(resp.HandMade) {
		r.HandMade[ledger.Record{Record: planner.Unmapped(record)}] = true
	}
	r.addRedirects(resp)
	for resp.MoreRedirects {
		request.AfterRedirect = r.LatestRedirect()
		if resp, err = p.Registry().FollowMapping(ctx, request); err != nil {
			return nil, err
		}
		r.addRedirects(resp)
	}
	return r, nil
}

func (r *Registration) addRedirects(resp *mappingsv1.FollowMappingResponse) {
	for _, x := range resp.Redirects {
		redirect := &fsm.Redirect{Number: x.Number, Kind: fsm.RedirectKind(x.Kind), From: x.From, To: x.To, Extends: x.Extends}
		if x.Announcement {
			redirect.AnnouncedAt = time.Now().UnixMilli()
		}
		r.AddRedirect(redirect)
	}
}

// ReadHistory says what others have done after a position. It is at least as fresh as a registration, and has only later redirects.
func (p *Project) ReadHistory(ctx context.Context, name string, known *Registration, after string) (*mappingsv1.FollowMappingResponse, error) {
	return p.Registry().FollowMapping(ctx, &mappingsv1.FollowMappingRequest{
		ProjectName: p.Name, Name: name, MigratesRedirects: true, After: after, AfterRedirect: known.LatestRedirect(), Token: known.Position,
	})
}

// RequireRegistrable fails if remit would reject a mapping's record, or all its limited links. It changes nothing.
func (p *Project) RequireRegistrable(ctx context.Context, m *mapping.Mapping) error {
	if err := p.requireLimitedLinks(ctx, m); err != nil {
		return err
	}
	names, err := p.Mappings(ctx)
	if err != nil {
		return err
	}
	cursor, err := p.Cursor(ctx, m.Name)
	if err != nil {
		return err
	}
	candidate := fsm.MappingCandidate{Name: m.Name, Patterns: m.Patterns(), MustBeFirst: !m.IsNotAwaited && cursor.Value == ""}
	others := map[string]fsm.OwnedPatterns{}
	for _, name := range names {
		r, err := p.ReadRegistration(ctx, name)
		if err != nil {
			return err
		}
		if name == m.Name {
			candidate.Stored = r.Patterns
			candidate.MustBeFirst = false
		} else {
			others[name] = r.Patterns
		}
	}
	if rejection := candidate.Validate(others); rejection != nil {
		return status.Error(codes.FailedPrecondition, rejection.Error())
	}
	return nil
}

// A RecordChange is one of a mapping's record.
type RecordChange struct {
	// Digest and Patterns are stored unless Digest is empty.
	Digest   string
	Patterns fsm.OwnedPatterns
	// IsNotAwaited lets a new mapping join another.
	IsNotAwaited                   bool
	AddedHandMade, DroppedHandMade []ledger.Record
	DroppedRedirects               []uint64
}

// Register changes a mapping's record. With a cursor that has a value, it fails with fencing.ErrStale if that has moved.
func (p *Project) Register(ctx context.Context, name string, cursor fencing.Cursor, c RecordChange) error {
	_, err := p.Registry().SetMapping(ctx, &mappingsv1.SetMappingRequest{
		ProjectName: p.Name, Name: name, ExpectedCursor: cursor.Value,
		Digest: c.Digest, Owned: c.Patterns.String(), NotAwaited: c.IsNotAwaited,
		AddedHandMade: messagesOf(c.AddedHandMade), DroppedHandMade: messagesOf(c.DroppedHandMade), DroppedRedirects: c.DroppedRedirects,
	})
	if reason.Of(err) == cursorMoved {
		return fencing.ErrStale
	}
	return err
}

func messagesOf(records []ledger.Record) []*mappingsv1.MappedRecord {
	all := make([]fsm.MappedRecord, len(records))
	for i, r := range records {
		all[i] = planner.Mapped(r.Record)
	}
	return mappedrecord.Messages(all)
}

// DeployedDigest returns that of the mapping that remit deploy has deployed with the project's policy, or nothing.
func (p *Project) DeployedDigest(ctx context.Context, name string) (string, error) {
	cursor, err := p.LatestCursor(ctx, fencing.DeployedCursorName(name))
	return cursor.Value, err
}
