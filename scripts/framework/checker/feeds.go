package checker

import "slices"

// checkFeeds compares what watchers or audit logs received with the history.
func (c *checker) checkFeeds(guarantee Guarantee, feeds []Feed) {
	newest := c.seen[len(c.seen)-1].Token.Revision
	for _, feed := range feeds {
		for len(feed.Events) > 0 && feed.Events[len(feed.Events)-1].Revision > newest { // a write was still in flight at the end
			feed.Events = feed.Events[:len(feed.Events)-1]
		}
		c.expect(guarantee, feed.Problem == "", "%s: %s", feed.Name, feed.Problem)
		c.expect(guarantee, !feed.Whole || len(feed.Events) >= len(c.History), "%s has %d of %d events", feed.Name, len(feed.Events), len(c.History))
		for i, got := range feed.Events[:min(len(feed.Events), len(c.History))] {
			want := c.History[i]
			if !feed.Whole && i == len(feed.Events)-1 {
				want.Steps = want.Steps[:min(len(want.Steps), len(got.Steps))]
			}
			same := got.Revision == want.Revision && got.Label == want.Label && got.Restored == want.Restored && slices.Equal(got.Steps, want.Steps)
			if !c.expect(guarantee, same, "%s has %+v where the history has %+v", feed.Name, got, want) {
				break
			}
		}
		c.expect(guarantee, len(feed.Events) <= len(c.History), "%s has %d events, and the history %d", feed.Name, len(feed.Events), len(c.History))
	}
}
