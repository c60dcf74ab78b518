package main

import (
	"strconv"
	"strings"
	"time"

	"github.com/remit-io/remit/clients/remit"
)

func (c *fields) limits() remit.LinkLimits {
	var limits remit.LinkLimits
	if c.HoldersOf != nil {
		limits = remit.HoldersOf(*c.HoldersOf)
	}
	if c.UpTo != nil {
		limits = limits.AndUpTo(*c.UpTo)
	}
	return limits
}

func (c *fields) putLink() remit.PutLink {
	link := remit.PutLink{Resource: c.Resource, Parent: c.Parent, Limits: c.limits(), Until: c.Until}
	if c.Replaces != nil {
		link.Previous = &remit.PreviousLink{Parent: c.Replaces.Parent, Limits: c.Replaces.limits()}
	}
	return link
}

func linkLine(link remit.StoredLink) string {
	date := ""
	if !link.Until.IsZero() {
		date = link.Until.Format(time.DateOnly)
	}
	return strings.Join([]string{link.Resource, link.Parent, link.HoldersOf, link.UpTo, date}, "|")
}

func linkLines(links []remit.StoredLink) []string {
	lines := []string{}
	for _, link := range links {
		lines = append(lines, linkLine(link))
	}
	return lines
}

func explanationLines(why remit.Explanation) []string {
	if why.Allowed {
		source := why.Sources[0]
		chain := source.LimitedChain
		if chain == nil {
			for _, link := range source.Links {
				chain = append(chain, remit.StoredLink{Resource: link.Resource, Parent: link.Parent})
			}
		}
		return linkLines(chain)
	}
	facts := why.Cause.Facts
	lines := []string{strings.Join([]string{why.Cause.Code, facts.On, facts.Parent, facts.Pass}, "|")}
	if blocking := why.Denial.BlockingLink; blocking != nil {
		lines = append(lines, linkLine(blocking.Link), strconv.FormatBool(blocking.PassMissing))
	}
	return lines
}
