package api

import historyv1 "github.com/remit-io/remit/proto/history/v1"

// HasEnded reports whether something that is gone ended by itself: nobody revoked it. Not everybody may see which call it was.
func HasEnded(e *historyv1.Event, c *historyv1.Change) bool {
	end := c.GetRecord().GetUntil()
	action := c.GetAction()
	isGone := action == historyv1.Action_REVOKED || action == historyv1.Action_INVALIDATED || action == historyv1.Action_UNLINKED
	return isGone && end != nil && (e.GetCall() == "EndAccess" || !e.GetTime().AsTime().Before(end.AsTime()))
}
