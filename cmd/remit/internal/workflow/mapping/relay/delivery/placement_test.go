package delivery

import (
	"testing"

	"github.com/remit-io/remit/cmd/remit/internal/planner"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping/relay/ledger"
	"github.com/remit-io/remit/fsm"
)

func TestMoveDuringADelivery(t *testing.T) {
	revoked := ledger.Record{Record: planner.Record{Kind: planner.Grant, Principal: "anna", Resource: "/ws/1/doc", Name: "read"}}
	for _, c := range []struct {
		from, to             string
		isResent, needsAudit bool
	}{
		{"/ws/1", "/ws/2", true, false},
		{"/ws/2", "/ws/1", false, true}, // the revocation may have taken the moved grant of another row
		{"/ws/2", "/ws/3", false, false},
	} {
		redirects := ledger.NewRedirects(nil)
		d := &ledger.Dirty{ID: revoked.ID(), Record: revoked, Pending: ledger.Effect{Revokes: true}}
		p := NewPlacement(nil, []*ledger.Dirty{d}, redirects, nil)
		d.Pending = ledger.Effect{}
		redirects.Add(&fsm.Redirect{Number: 1, Kind: fsm.RedirectOfResource, From: c.from, To: c.to})
		_, remaining, _ := p.Result(redirects)
		if (len(remaining) > 0) != c.isResent || p.NeedsAudit != c.needsAudit {
			t.Errorf("%+v: %d records remain, and NeedsAudit is %t", c, len(remaining), p.NeedsAudit)
		}
	}
}
