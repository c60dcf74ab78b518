package checker

// checkOrder compares the order of revisions with the clock of the clients.
func (c *checker) checkOrder() {
	everywhere := newFrontier(c.Calls, func(call *Call) bool { return call.Everywhere })
	for _, call := range c.Calls {
		earlier, revision := c.seen.before(call.Begin), call.Token.Revision
		if events := c.events[call.Label]; call.Label != "" && !call.Repeats && len(events) > 0 { // whatever the response was
			c.expect(Linearizable, events[0].Revision > earlier.Token.Revision, "%s was made at revision %d, but before it began, %s had revision %d",
				call, events[0].Revision, earlier, earlier.Token.Revision)
		}
		if call.Outcome != Done {
			continue
		}
		notOlder := func(guarantee Guarantee, than *Call) {
			c.expect(guarantee, revision >= than.Token.Revision, "%s has revision %d, but %s had %d", call, revision, than, than.Token.Revision)
		}
		if call.Mode == MinimizeLatency || call.Mode == AtLeastAsFresh || call.Local { // a token does not lift the bound
			notOlder(Staleness, c.seen.before(call.Begin-c.StalenessBound))
		}
		switch {
		case call.Mode == MinimizeLatency && call.Local: // no write waits for a local replica
		case call.Mode == MinimizeLatency:
			until := call.Begin
			if removed, is := c.Removed[call.Node]; is {
				until = min(until, removed)
			}
			notOlder(Staleness, everywhere.before(until))
		case call.Mode == AtLeastAsFresh:
			c.expect(Tokens, revision >= call.AtLeast.Revision && call.Token.Epoch == call.AtLeast.Epoch, "%s has %+v, and asked for %+v",
				call, call.Token, call.AtLeast)
		case !call.Repeats:
			notOlder(Linearizable, earlier)
		}
		if call.Kind == Check || call.Kind == Export { // a write that overlaps a restore may get a token of the epoch before
			restores := c.timeline[c.timeline.index(revision)].restores
			c.expect(Tokens, c.epochs.add(call.Token.Epoch, restores), "%s has %+v, which is not the epoch after %d restores", call, call.Token, restores)
		}
	}
}

// epochs are those that tokens had, by the number of restores before them.
type epochs map[int]uint64

// add reports whether each restore has begun an epoch, and nothing else has.
func (e epochs) add(epoch uint64, restores int) bool {
	if known, ok := e[restores]; ok {
		return known == epoch
	}
	e[restores] = epoch
	return epoch != e[restores-1] && epoch != e[restores+1]
}
