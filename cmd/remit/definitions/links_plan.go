package definitions

import (
	"maps"
	"slices"

	"github.com/remit-io/remit/cmd/remit/cli"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// lookAtLinks reads the links and display names that a file owns, from up to so many pages of each span.
func (l looker) lookAtLinks(f *file, spans []span, most int) error {
	return eachSpan(spans, func(s span, pages int) (bool, error) {
		request := &changesv1.ExportRequest{ResourceUri: s.top, LinksOnly: true}
		return l.export(request, min(pages, most), func(answer *changesv1.ExportResponse) (isDone bool, err error) {
			all := answer.GetDefinitions()
			if all == nil && len(f.links)+len(f.displayNames) > 0 {
				return true, &cli.Failure{Message: "this node is too old for links and display names", Hint: "upgrade it, or remove them from the file"}
			}
			for _, link := range all.GetLinks() {
				child := link.GetResourceUri()
				if isDone = s.isPast(child) && !f.hasDisplayNames; f.owns(child) && !slices.Contains(l.parents[child], link.GetParentUri()) {
					l.parents[child] = append(l.parents[child], link.GetParentUri())
				}
			}
			for _, r := range all.GetDisplayNames() { // which follow all links
				if isDone = s.isPast(r.GetResourceUri()) || !f.hasDisplayNames; f.owns(r.GetResourceUri()) {
					l.displayNames[r.GetResourceUri()] = r.GetDisplayName()
				}
			}
			return isDone || all == nil, nil
		})
	})
}

// links compares the links. All are removed before any is added, so the links at each step are a subset of either the old or the new
// ones, and cannot form a cycle or exceed the limit on parents.
func (p *plan) links(f *file, now *project, prune bool) {
	wanted := map[string][]string{}
	if prune && f.hasLinks {
		for child := range now.parents {
			wanted[child] = nil
		}
	}
	for _, l := range f.links {
		wanted[l.text] = textsOf(l.parents)
	}
	var linking []*changesv1.Change
	p.moved = map[string]bool{}
	for _, child := range slices.Sorted(maps.Keys(wanted)) {
		removed, added := missingFrom(wanted[child], now.parents[child]), missingFrom(now.parents[child], wanted[child])
		if len(removed) > 0 && len(added) > 0 {
			p.moved[child] = true
		}
		for _, parent := range removed {
			p.say("- link %s to %s", cli.Name(child), cli.Name(parent))
			p.change(&changesv1.Change{Change: &changesv1.Change_UnlinkResource{
				UnlinkResource: &changesv1.UnlinkResourceRequest{ResourceUri: child, ParentUri: parent},
			}})
		}
		for _, parent := range added {
			p.say("+ link %s to %s", cli.Name(child), cli.Name(parent))
			linking = append(linking, &changesv1.Change{Change: &changesv1.Change_LinkResource{
				LinkResource: &changesv1.LinkResourceRequest{ResourceUri: child, ParentUri: parent},
			}})
		}
	}
	p.changes = append(p.changes, linking...)
}

// missingFrom returns the candidates that a list does not have.
func missingFrom(list, candidates []string) []string {
	return slices.DeleteFunc(slices.Clone(candidates), func(c string) bool { return slices.Contains(list, c) })
}

// isMove reports whether a change is one half of a change of parent.
func (p *plan) isMove(c *changesv1.Change) bool {
	return p.moved[c.GetLinkResource().GetResourceUri()] || p.moved[c.GetUnlinkResource().GetResourceUri()]
}

func (p *plan) displayNames(f *file, now *project, prune bool) {
	wanted := map[string]string{}
	if prune && f.hasDisplayNames {
		for uri := range now.displayNames {
			wanted[uri] = ""
		}
	}
	for _, d := range f.displayNames {
		wanted[d.resource.text] = d.text
	}
	for _, uri := range slices.Sorted(maps.Keys(wanted)) {
		switch old, text := now.displayNames[uri], wanted[uri]; {
		case old == text:
			continue
		case old == "":
			p.say("+ display name of %s: %s", cli.Name(uri), cli.Name(text))
		case text == "":
			p.say("- display name of %s: %s", cli.Name(uri), cli.Name(old))
		default:
			p.say("~ display name of %s: %s", cli.Name(uri), cli.Name(text))
		}
		p.change(&changesv1.Change{Change: &changesv1.Change_SetDisplayName{
			SetDisplayName: &changesv1.SetDisplayNameRequest{ResourceUri: uri, DisplayName: wanted[uri]},
		}})
	}
}

// closedLinks warns about new links of resources that are closed once the file is applied.
func (f *file) closedLinks(now *project, prune bool) (warnings mistakes) {
	closed := setOfNames(f.closed)
	for _, l := range f.links {
		staysClosed := now.closed[l.text] && (!prune || !f.hasClosed)
		if (closed[l.text] || staysClosed) && len(missingFrom(now.parents[l.text], textsOf(l.parents))) > 0 {
			warnings.add(l.at, "%s is closed, so its links have no effect until it is reopened", cli.Name(l.text))
		}
	}
	return warnings
}
