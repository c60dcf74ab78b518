package fsm

import "slices"

// AncestorsThrough returns what Ancestors would if these were the only links, such as those of an earlier time. It sorts them.
func (p *Project) AncestorsThrough(uri string, links []Link) []string {
	if len(links) == 0 {
		return nil
	}
	read := *p
	read.links = nil
	p.budget.Spend(sortSteps * len(links))
	slices.SortFunc(links, Link.Compare)
	return read.Ancestors(uri, &RequestLinks{links})
}
