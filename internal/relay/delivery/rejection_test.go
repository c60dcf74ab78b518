package delivery

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/relay/ledger"
	"github.com/remit-io/remit/proto/reason"
)

func TestReject(t *testing.T) {
	for _, c := range []struct {
		name, reason, change string // the changes are -a-b+b+c+d
		remedy               Remedy
		alike                string
	}{
		{"names no change", "TOO_SLOW", "", SendLess, ""},
		{"names the cursor", "QUOTA", "6", SendLess, ""},
		{"has expired", "INVALID_END", "2", Remove, "b"},
		{"revokes a missing role", "ROLE_NOT_FOUND", "1", CheckRename, "ab"},
		{"grants a missing role", "ROLE_NOT_FOUND", "4", RetryLater, "cd"},
		{"addition with a revocation", "QUOTA", "3", RevokeAlone, "b"},
		{"plain addition", "QUOTA", "5", RetryLater, "d"},
		{"revocation", "QUOTA", "1", RetryLater, "a"},
	} {
		b := grants("-a /ws/1", "*b /ws/1", "+c /ws/1", "+d /ws/1")
		metadata := map[string]string{"transaction": "1", "change": c.change, "role": "viewer", "now": "2030-01-01"}
		r := b.Reject(b.NextCall(maxCallWeight), reason.Error(codes.FailedPrecondition, c.reason, "transaction 1: change 2: no", metadata))
		alike := ""
		for _, it := range r.Alike {
			alike += it.Record.Principal
		}
		if r.Remedy != c.remedy || alike != c.alike || strings.Contains(r.Message, "change") {
			t.Errorf("%s: got %+v for %q", c.name, r, alike)
		}
	}
}

func TestRejectLinksWithMissingLimit(t *testing.T) {
	for missing, want := range map[[2]string]string{{"role", "x"}: "/1/3", {"permission", "p"}: "/1/2", {"role", "/parent"}: "/1"} {
		var records []*ledger.Dirty
		for i, limits := range [][2]string{{"p", "x"}, {"p", "y"}, {"", "x"}, {"", ""}} {
			link := planner.Record{Kind: planner.Link, Resource: fmt.Sprint("/", i+1), Name: "/parent"}
			link.HoldersOf, link.UpTo = limits[0], limits[1]
			records = append(records, &ledger.Dirty{
				Record: ledger.Record{Record: link}, Value: mapping.Value{Until: planner.Never}, Pending: ledger.Effect{Adds: true},
			})
		}
		b := NewBatch(&mapping.Mapping{}, records, now)
		metadata := map[string]string{"transaction": "1", "change": "1", missing[0]: missing[1]}
		err := reason.Error(codes.NotFound, strings.ToUpper(missing[0])+"_NOT_FOUND", "no", metadata)
		got := ""
		for _, it := range b.Reject(b.NextCall(maxCallWeight), err).Alike {
			got += it.Record.Resource
		}
		if got != want {
			t.Errorf("without %v: got %s, want %s", missing, got, want)
		}
	}
}

func TestSmallerCallsIsolateTheCulprit(t *testing.T) {
	b := grants("-a /ws/1", "-b /ws/1", "-c /ws/1")
	for range 20 {
		call := b.NextCall(maxCallWeight)
		if !strings.Contains(describe(call), "b") {
			call.Finish(len(call))
			continue
		}
		if r := b.Reject(call, status.Error(codes.InvalidArgument, "no")); r.Remedy != SendLess {
			if r.Remedy != RetryLater || r.Culprit.Item != b.Items[1] {
				t.Errorf("got %+v", r)
			}
			return
		}
	}
	t.Error("the calls have not become small enough")
}
