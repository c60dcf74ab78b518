package checker

import "slices"

// judgeFeeds compares what reached others with the history.
func (c *court) judgeFeeds(promise Promise, feeds []Feed) {
	newest := c.seen[len(c.seen)-1].Token.Revision
	for _, feed := range feeds {
		for len(feed.Events) > 0 && feed.Events[len(feed.Events)-1].Revision > newest { // a write was still on its way at the end
			feed.Events = feed.Events[:len(feed.Events)-1]
		}
		c.expect(promise, feed.Problem == "", "%s: %s", feed.Name, feed.Problem)
		c.expect(promise, !feed.Whole || len(feed.Events) >= len(c.History), "%s has %d of %d events", feed.Name, len(feed.Events), len(c.History))
		for i, got := range feed.Events[:min(len(feed.Events), len(c.History))] {
			want := c.History[i]
			if !feed.Whole && i == len(feed.Events)-1 {
				want.Steps = want.Steps[:min(len(want.Steps), len(got.Steps))]
			}
			same := got.Revision == want.Revision && got.Label == want.Label && got.Restored == want.Restored && slices.Equal(got.Steps, want.Steps)
			if !c.expect(promise, same, "%s has %+v where the history has %+v", feed.Name, got, want) {
				break
			}
		}
		c.expect(promise, len(feed.Events) <= len(c.History), "%s has %d events, and the history %d", feed.Name, len(feed.Events), len(c.History))
	}
}
