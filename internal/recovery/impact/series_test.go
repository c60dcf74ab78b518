package impact

import (
	"fmt"
	"testing"
	"time"
)

func TestSeriesRules(t *testing.T) {
	for name, c := range map[string]struct {
		pause   time.Duration
		vary    func(i int, g *Group)
		decides int // the first rule that joins them
	}{
		"the same call":          {time.Second, func(int, *Group) {}, 0},
		"an operation for each":  {time.Second, func(i int, g *Group) { g.Operation = fmt.Sprint(i) }, 0},
		"a role for each":        {time.Second, func(i int, g *Group) { g.shape.gives = fmt.Sprint(i) }, 1},
		"a reason for each":      {time.Second, func(i int, g *Group) { g.Reason = fmt.Sprint(i) }, 2},
		"spread over a day":      {time.Minute, func(int, *Group) {}, 3},
		"a key for each (never)": {time.Second, func(i int, g *Group) { g.KeyID = fmt.Sprint(i) }, len(seriesRules)},
	} {
		const calls = 5000
		var groups []*Group
		for i := range calls {
			at := time.Unix(1e9, 0).Add(time.Duration(i) * c.pause)
			g := &Group{FirstTime: at, LastTime: at, limit: maxWhole, calls: []int{i}}
			g.add(Record{Kind: kindGrant})
			c.vary(i, g)
			groups = append(groups, g)
		}
		for i, rule := range seriesRules {
			joined := rule.join(groups)
			if i < c.decides && len(joined) != calls {
				t.Errorf("%s: rule %d has made %d groups", name, i, len(joined))
			}
			isOneSeries := len(joined) == 1 && joined[0].size() == calls && len(joined[0].Records) == maxWhole
			if i >= c.decides && !isOneSeries {
				t.Errorf("%s: rule %d should make one series, but has made %d groups", name, i, len(joined))
			}
		}
	}
}
