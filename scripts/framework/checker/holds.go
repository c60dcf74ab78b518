package checker

import (
	"slices"
	"time"
)

// latestRequest is how long after its client has given up a request may still be applied. No fault delays one for that long.
const latestRequest = time.Minute

// checkHolds looks for checks that were answered from restored data before the hold was released.
func (c *checker) checkHolds() {
	releases := slices.DeleteFunc(slices.Clone(c.Calls), func(call *Call) bool { return call.Kind != Release })
	for _, e := range c.History {
		restore := c.writes[e.Label]
		if !e.Restored || restore == nil || !restore.Holds {
			continue
		}
		for _, check := range c.Calls {
			if check.Kind != Check || check.Outcome != Done || check.Token.Revision < e.Revision {
				continue
			}
			isReleased := slices.ContainsFunc(releases, func(release *Call) bool {
				if release.Outcome == Done {
					return e.Revision < release.Token.Revision && release.Token.Revision <= check.Token.Revision
				}
				return release.Outcome == Unknown && restore.Begin-latestRequest <= release.End && release.Begin <= check.End
			})
			c.expect(Holds, isReleased, "%s was answered at revision %d, during the hold from revision %d", check, check.Token.Revision, e.Revision)
		}
	}
}

// isExplainedByHold reports whether a call may get an error because an earlier restore has put the cluster on hold.
func (c *checker) isExplainedByHold(call *Call, reason string) bool {
	isOfHold := call.Kind == Check && reason == "NODE_ON_HOLD" || call.Kind == Release && reason == "REPAIR_PENDING"
	return isOfHold && c.firstHold != nil && c.firstHold.Begin <= call.End
}
