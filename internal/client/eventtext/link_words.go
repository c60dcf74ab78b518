package eventtext

import (
	"cmp"
	"fmt"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/internal/cli"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// WithMoves merges each unlink that is followed by a link of the same resource into one change, with the old link in Before.
// That is a move, or a change of limits.
func WithMoves(changes []*historyv1.Change) (merged []*historyv1.Change) {
	for i, c := range changes {
		if i == 0 || !isMove(changes[i-1], c) {
			merged = append(merged, c)
			continue
		}
		move := proto.CloneOf(c)
		move.Before = changes[i-1].GetRecord()
		merged[len(merged)-1] = move
	}
	return merged
}

func isMove(first, second *historyv1.Change) bool {
	was, is := first.GetRecord(), second.GetRecord()
	isAnother := was.GetParentUri() != is.GetParentUri() || is.GetParentUri() != "" && limitWords(was) != limitWords(is)
	return first.GetAction() == historyv1.Action_UNLINKED && second.GetAction() == historyv1.Action_LINKED &&
		first.GetResourceUri() != "" && first.GetResourceUri() == second.GetResourceUri() && first.GetCause() == nil && isAnother
}

// linkEnd names an end of a link. A tenant's view leaves out one that is not the tenant's.
func linkEnd(path string) string {
	if path == "" {
		return "a resource outside the tenant"
	}
	return cli.ShellWord(path)
}

// limitWords names the limits of a link, as in " for holders of page.pass up to role viewer". It is empty if there are none.
func limitWords(r *historyv1.Record) (words string) {
	if pass := r.GetHoldersOf(); pass != nil {
		words += " for holders of " + cli.ShellWord(pass.GetName())
	}
	if role := r.GetUpTo(); role != nil {
		words += " up to role " + cli.ShellWord(cmp.Or(role.GetName(), role.GetId())) // another tenant's role has no name
	}
	return words
}

// termWords adds the expiry.
func termWords(r *historyv1.Record) string { return limitWords(r) + cli.AndUntil(r.GetUntil()) }

// allTermWords also says if there are no limits, so that a reader sees when one is lifted.
func allTermWords(r *historyv1.Record) string {
	if limitWords(r) == "" {
		return "without limits" + cli.AndUntil(r.GetUntil())
	}
	return strings.TrimSpace(termWords(r))
}

func linkName(c *historyv1.Change) string {
	link := c.GetRecord()
	return fmt.Sprintf("the link from %s to %s%s", linkEnd(c.GetResourceUri()), linkEnd(link.GetParentUri()), limitWords(link))
}

func linkWords(c *historyv1.Change) string {
	now, before := c.GetRecord(), c.GetBefore()
	child, parent := linkEnd(c.GetResourceUri()), linkEnd(now.GetParentUri())
	switch {
	case c.GetAction() == historyv1.Action_UNLINKED:
		return fmt.Sprintf("unlinked %s from %s%s", child, parent, limitWords(now))
	case c.GetAction() == historyv1.Action_UPDATED:
		return movedEnd(c)
	case before == nil:
		return fmt.Sprintf("linked %s to %s%s", child, parent, termWords(now))
	case before.GetParentUri() == now.GetParentUri():
		return fmt.Sprintf("linked %s to %s %s instead of %s", child, parent, allTermWords(now), allTermWords(before))
	}
	moved := fmt.Sprintf("moved %s from %s to %s", child, linkEnd(before.GetParentUri()), parent)
	if termWords(before) == termWords(now) {
		return moved + termWords(now)
	}
	return fmt.Sprintf("%s %s instead of %s", moved, allTermWords(now), allTermWords(before))
}

// displayNameWords is for a resource or a principal.
func displayNameWords(c *historyv1.Change, of string) string {
	of, name := cli.ShellWord(of), cli.ShellWord(c.GetRecord().GetName())
	switch c.GetAction() {
	case historyv1.Action_DELETED:
		return fmt.Sprintf("removed the display name of %s, which was %s", of, name)
	case historyv1.Action_UPDATED:
		return fmt.Sprintf("changed the display name of %s from %s to %s", of, cli.ShellWord(c.GetBefore().GetName()), name)
	}
	return fmt.Sprintf("set the display name of %s to %s", of, name)
}
