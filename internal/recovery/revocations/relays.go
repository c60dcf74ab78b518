package revocations

import (
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
)

// relayDecisions returns the net effect of the lost changes that mappings made.
func (l *loss) relayDecisions() map[scope]map[subject]decision {
	if l.byRelays == nil {
		return nil
	}
	return l.byRelays.decisions
}

// adoptRelayDecisions adds the removals of a mapping that is newer than the restored data, because no relay would repeat them. The history
// does not say which mapping made a change. So beside an existing mapping, this takes single records, and compare drops those that it owns.
func (p *projectPlan) adoptRelayDecisions() error {
	byRelays := p.loss.relayDecisions()[p.scope]
	if len(byRelays) == 0 || !p.isCovered {
		return nil
	}
	placers, err := p.c.ReadPlacers(p.contextIn(p.organisation), p.project, "")
	if api.IsDenied(err) || status.Code(err) == codes.NotFound {
		return nil
	}
	if err != nil {
		return err
	}
	hasMapping := len(placers.MappingNames()) > 0
	for s, d := range byRelays {
		isSingle := s.aspect == wholeRecord && (s.Kind == planner.Grant || s.Kind == planner.Membership || s.Kind == planner.Link)
		other, isDecided := p.decisions[s]
		isSuperseded := isDecided && (other.until <= d.until || other.at.compare(d.at) > 0)
		if d.until == planner.Never || isSuperseded || hasMapping && !isSingle {
			continue
		}
		d.isByRelay = true
		p.decisions[s] = d
	}
	return nil
}
