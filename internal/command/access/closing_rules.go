package access

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/sources"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// This file keeps the copies that --keep makes from getting round stops, requirements and the limits of links.

const grantInstead = "omit --keep, and run remit grant on the resource before you close it"

// readRules reads the rules when they are first needed.
func (cl *closing) readRules() *sources.Rules {
	if cl.rules == nil {
		cl.rules = sources.ReadRules(cl.cmd.Context(), cl.c)
	}
	return cl.rules
}

// An uncopied is a role or permission that everyone has to meet a requirement.
type uncopied struct {
	flag   string // --role or --permission
	record *historyv1.NamedRecord
	given  []string
	source *accessv1.Source
	place  string // where a copy would be; empty if the grant still applies once the resource is closed
}

// withoutRules removes from a grant to everyone what only meets requirements, or is reserved. That is a rule of the project, and not
// somebody's access: a personal copy would outlive it. It returns nil if nothing is left.
func (cl *closing) withoutRules(s *accessv1.Source, place string) (*accessv1.Source, error) {
	if !s.GetEveryone() {
		return s, nil
	}
	rules := cl.readRules()
	if rules.Err != nil && !api.IsDenied(rules.Err) {
		return nil, rules.Err
	}
	if !rules.Exist() {
		return s, nil
	}
	isRule := func(flag string, record *historyv1.NamedRecord, given []string) bool {
		if slices.ContainsFunc(given, func(name string) bool { return !rules.IsOnlyRequired(name) && !rules.IsReserved(name) }) {
			return false
		}
		cl.uncopied = append(cl.uncopied, uncopied{flag, record, given, s, place})
		return true
	}
	rest := proto.CloneOf(s)
	rest.Permissions = slices.DeleteFunc(rest.Permissions, func(p *historyv1.NamedRecord) bool { return isRule("--permission", p, []string{p.GetName()}) })
	rest.Roles = slices.DeleteFunc(rest.Roles, func(role *historyv1.NamedRecord) bool {
		given, ok := rules.Given(cl.cmd.Context(), []string{role.GetId()}, nil)
		return ok && isRule("--role", role, given)
	})
	if len(rest.Roles)+len(rest.Permissions) == 0 {
		return nil, nil
	}
	return rest, nil
}

// warnOfUncopied says which required permissions the kept principals lose, and how to grant them again.
func (cl *closing) warnOfUncopied() {
	if len(cl.uncopied) == 0 {
		return
	}
	requiredBy, _ := requiredWithin(cl.rules, cl.uri)
	settled := map[[2]string]bool{} // by ID and place: granted there, or already named
	for _, u := range cl.uncopied {
		if u.place == "" && len(u.source.GetLinks()) == 0 {
			settled[[2]string{u.record.GetId(), u.source.GetResourceUri()}] = true
		}
	}
	for _, u := range cl.uncopied {
		key := [2]string{u.record.GetId(), u.place}
		// A requirement that is checked above the resource is still met.
		lacking := slices.DeleteFunc(slices.Clone(u.given), func(name string) bool { return requiredBy[name] == nil && cl.rules.IsOnlyRequired(name) })
		if u.place == "" || settled[key] || len(lacking) == 0 {
			continue
		}
		settled[key] = true
		cl.cmd.PrintErrf("warning: --keep does not copy required or reserved permissions from grants to everyone: without a grant of their own, "+
			"the kept principals will lack %s on %s\n", sources.FirstNames(lacking), cli.Name(u.place))
		flags := []string{"--everyone", u.flag, u.record.GetName(), "--on", u.place}
		if until := u.record.GetUntil(); until != nil {
			flags = append(flags, "--until", cli.Instant(until))
		}
		caveat := ""
		if len(u.source.GetLinks()) > 0 {
			caveat = ", regardless of stops on its linked parents"
		}
		cl.cmd.PrintErrf("hint: to grant that again there%s, run: %s\n", caveat, cl.c.Command("grant", nil, flags...))
	}
	cl.uncopied = nil
}

// checkLimits fails if a principal inherits a source through a link with limits: a copy on the resource would have none.
func (cl *closing) checkLimits(name string, s *accessv1.Source) error {
	if !slices.ContainsFunc(s.GetLinks(), api.HasLimits) {
		return nil
	}
	return &cli.Failure{
		Message: fmt.Sprintf("%s inherits %s, and a copy on %s would bypass the limit of that link, so nothing changed",
			cli.Name(name), sources.Describe(cl.c, s), cli.Name(cl.uri)),
		Hint: "omit " + cli.Name(name) + " from --keep, and run remit grant on the resource for the access that should remain",
	}
}

// checkStops fails if a stop blocks a link through which a principal inherits a source: it would not block a copy on the resource. For a
// group, the stop of any principal counts, since a request can name the group.
func (cl *closing) checkStops(name string, s *accessv1.Source) error {
	cl.copiesLinked, cl.stopsUnknown = true, cl.stopsUnknown || s.GetMoreLinks()
	for _, link := range s.GetLinks() {
		for _, stop := range cl.stopsAbove(name, link.GetParentUri()) {
			if index.Covers(stop.GetResourceUri(), cl.uri) { // it applies to the copy too
				continue
			}
			if limited := stop.GetPermissions(); len(limited) > 0 {
				given, ok := cl.readRules().Given(cl.cmd.Context(), ids(s.GetRoles()), cli.Names(s.GetPermissions()))
				if ok && !slices.ContainsFunc(given, func(name string) bool { return slices.Contains(limited, name) }) {
					continue
				}
			}
			return &cli.Failure{
				Message: fmt.Sprintf("%s inherits %s, and a copy on %s would bypass the stop of %s, so nothing changed",
					cli.Name(name), sources.Describe(cl.c, s), cli.Name(cl.uri), sources.Stopped(stop)),
				Hint: "omit " + cli.Name(name) + " from --keep, and run remit grant on the resource for the access that should remain",
			}
		}
	}
	return nil
}

// stopsAbove returns the stops on or above a parent that can apply to the grants of a principal.
func (cl *closing) stopsAbove(name, parent string) []*accessv1.ResourceStop {
	if parent == "" { // the key cannot read this link
		cl.stopsUnknown = true
		return nil
	}
	var holders []cli.Holder
	if !fsm.IsGroup(name) {
		holders = []cli.Holder{cli.Holder(name), fsm.Everyone}
	}
	key := fmt.Sprint(holders, parent)
	stops, isRead := cl.stops[key]
	if !isRead {
		stops = sources.ReadStops(cl.c, cl.cmd, api.Freshness{Consistency: permissionsv1.Consistency_FULLY_CONSISTENT}, parent, holders...).Applying()
		cl.stops[key] = stops
	}
	cl.stopsUnknown = cl.stopsUnknown || stops.Err != nil || stops.More
	return stops.All
}

// checkGains fails if the copies of linked grants give anybody access. That covers the stops that the key cannot list.
func (cl *closing) checkGains() error {
	if !cl.copiesLinked {
		return nil
	}
	tried, err := cl.apply(true)
	e := tried.GetEffect()
	gained := func(d *changesv1.Difference) bool { return d.GetGained() }
	switch {
	case e.GetGaining() > 0 || e.GetEveryoneGains() || slices.ContainsFunc(slices.Concat(e.GetDifferences(), e.GetUnmetDifferences()), gained):
		return &cli.Failure{
			Message: fmt.Sprintf("--keep would give access to %s that is denied now, such as by a stop on a linked parent, so nothing changed", cli.Name(cl.uri)),
			Hint:    grantInstead,
		}
	case err != nil && !api.IsDenied(err) && cl.stopsUnknown:
		return err
	case cl.stopsUnknown && (err != nil || e.GetTimedOut()):
		return &cli.Failure{
			Message: fmt.Sprintf("--keep could bypass a stop on a parent of %s: neither the stops nor a preview could be read, so nothing changed", cli.Name(cl.uri)),
			Hint:    grantInstead,
		}
	}
	return nil
}
