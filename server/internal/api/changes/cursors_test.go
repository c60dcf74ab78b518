package changes

import (
	"math"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// TestShareOfApply: a cursor buys more transactions a minute, but not more changes.
func TestShareOfApply(t *testing.T) {
	const cursor = `{"set_cursor": {}}]`
	for _, c := range []struct {
		change string
		count  int
		end    string
		want   float64
	}{
		{`{"grant": {}}`, 1, cursor, 0.01},
		{`{"grant": {}}`, 1, `{"grant": {}}]`, 1},
		{`{"grant": {}}`, 1, cursor + `, "dry_run": true`, 1},
		{`{"grant": {}}`, 0, cursor, 1},
		{`{"link_resource": {}}`, 999, cursor, 0.1},
		{`{"update_deployment": {}}`, 49, cursor, 0.01},
		{`{"link_resource": {}}`, 9999, cursor, 1},
		{`{"require": {"grant_missing": {}}}`, 49, cursor, 0.01},
		{`{"require": {"unchanged_since": "x"}}`, 49, cursor, 0.495},
		{`{"remove_resource": {}}`, 49, cursor, 0.495},
		{`{"update_role": {}}`, 49, cursor, 0.495},
		{`{"undelete": {}}`, 200, cursor, 1},
	} {
		req := new(changesv1.ApplyRequest)
		if err := protojson.Unmarshal([]byte(`{"changes": [`+strings.Repeat(c.change+",", c.count)+c.end+"}"), req); err != nil {
			t.Fatal(err)
		}
		if got := new(Service).shareOfApply(req); math.Abs(got-c.want) > 1e-9 {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
