// Package mappings implements MappingsService: the records of a project's mappings, and what their relays follow.
package mappings

import (
	"context"
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	mappingsv1 "github.com/remit-io/remit/proto/mappings/v1"
	"github.com/remit-io/remit/server/internal/ratelimit"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/mappedrecord"
)

// A Service stores mappings for their relays, and describes them for people.
type Service struct {
	*rpc.Writer
	clock *rpc.Clock
}

var _ mappingsv1.MappingsServiceServer = (*Service)(nil)

// New returns the service.
func New(p *rpc.Pipeline) *Service { return &Service{Writer: p.Writer, clock: p.Clock} }

// Operations declares the methods of the service.
func (s *Service) Operations() rpc.Operations {
	return rpc.Operations{
		"ListMappings":  {Needs: rpc.Project},
		"SetMapping":    {Runs: rpc.AsWrite, Needs: rpc.Project, Replay: rpc.ReplayToken},
		"SetMaxLag":     {Runs: rpc.AsWrite, Needs: rpc.Project, Replay: rpc.ReplayToken},
		"DeleteMapping": {Runs: rpc.AsWrite, Needs: rpc.Project, Replay: rpc.ReplayToken},
		// A relay calls it twice a second, which the limit for management would hold back.
		"FollowMapping": {Needs: rpc.ProjectWork, Class: func(any) ratelimit.Class { return ratelimit.Checks }},
	}
}

// SetMapping registers a mapping, or updates its record.
func (s *Service) SetMapping(ctx context.Context, req *mappingsv1.SetMappingRequest) (*mappingsv1.SetMappingResponse, error) {
	c, v := rpc.InProject(ctx)
	report, err := proto.Marshal(req.Report)
	if err != nil {
		return nil, err
	}
	command := &fsm.SetMapping{
		Scope: v.Scope(), Cursor: fsm.MappingCursor(req.Name), Expected: req.ExpectedCursor, Digest: req.Digest, Report: report,
		Dropped: req.DroppedRedirects, DroppedHandMade: mappedrecord.FromMessages(req.DroppedHandMade), AddedHandMade: mappedrecord.FromMessages(req.AddedHandMade),
	}
	if req.Digest != "" {
		patterns, err := validPatterns(v.Project, req)
		if err != nil {
			return nil, err
		}
		command.Owned = patterns.String()
	}
	resp := new(mappingsv1.SetMappingResponse)
	if c.State.HasLagBounds() {
		m := v.Project.Mapping(command.Cursor)
		command.ActiveUntil = s.activeUntil(ctx, req, m)
		resp.NextProgressMs = int32(progressInterval(m).Milliseconds())
	}
	_, resp.Token, err = s.Write(ctx, c, command)
	return resp, err
}

// validPatterns returns those of a request, unless they cannot be stored beside the project's other mappings.
func validPatterns(p *fsm.Project, req *mappingsv1.SetMappingRequest) (fsm.OwnedPatterns, *fsm.Error) {
	if len(req.Owned) > fsm.MaxOwnedBytes {
		return fsm.OwnedPatterns{}, fsm.ErrInvalidPatterns(req.Name, fmt.Errorf("it exceeds %d bytes", fsm.MaxOwnedBytes))
	}
	patterns, err := fsm.ParseOwnedPatterns(req.Owned)
	if err != nil {
		return patterns, fsm.ErrInvalidPatterns(req.Name, err)
	}
	candidate := fsm.MappingCandidate{Name: req.Name, Patterns: patterns, MustBeFirst: !req.NotAwaited}
	others := map[string]fsm.OwnedPatterns{}
	for m := range p.Mappings() {
		if m.Name() != req.Name {
			others[m.Name()] = m.Patterns()
			continue
		}
		candidate.Stored = m.Patterns()
		candidate.MustBeFirst = false
	}
	return patterns, candidate.Validate(others)
}

// DeleteMapping deletes the record of a mapping.
func (s *Service) DeleteMapping(ctx context.Context, req *mappingsv1.DeleteMappingRequest) (*mappingsv1.DeleteMappingResponse, error) {
	c, v := rpc.InProject(ctx)
	_, token, err := s.Write(ctx, c, &fsm.DeleteMapping{Scope: v.Scope(), Cursor: fsm.MappingCursor(req.Name)})
	return &mappingsv1.DeleteMappingResponse{Token: token}, err
}
