// Package history implements HistoryService: listing and watching events.
package history

import (
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	"github.com/remit-io/remit/server/internal/rpc"
)

// A Service has the history, and tells of changes as they happen.
type Service struct {
	*rpc.Reader
	Watchers rpc.Slots
	Caches   rpc.Slots // those in AwaitChange, which must not take the places of the others
	denials  *rpc.Denials
	ready    func() error
}

var _ historyv1.HistoryServiceServer = (*Service)(nil)

// New returns the service.
func New(p *rpc.Pipeline, ready func() error) *Service {
	return &Service{Reader: p.Reader, Watchers: watcherSlots(), Caches: watcherSlots(), denials: &p.Boundary.Denials, ready: ready}
}

// Operations declares the methods of the service.
func (s *Service) Operations() rpc.Operations {
	return rpc.Operations{
		"ListEvents":   {},
		"WatchEvents":  {},
		"PollEvents":   {},
		"AwaitChange":  {Pairs: rpc.OnePair, DuringHold: true}, // which a cache calls in place of checks
		"ListRefusals": {},

		"ListTenantEvents":  {},
		"WatchTenantEvents": {},
		"PollTenantEvents":  {},
	}
}
