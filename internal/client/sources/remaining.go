package sources

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/reason"
)

const (
	// MaxShown is how many remaining grants a command shows.
	MaxShown = 10
	// notedMembers is for how many members that left a group the remaining access is looked up.
	notedMembers = 10
	// notedResources is how many resources of one principal are looked at.
	notedResources = 1000
)

// accessNotes collects notes on the access that principals keep after they lost a grant or a membership. A key that may not list access
// gets none.
type accessNotes struct {
	c       *api.Connection
	ctx     context.Context
	notes   []string
	partial bool // whether some access was not looked at, or has no note
}

// NoteShared says on stderr what a principal keeps on a resource and below it through groups, everyone and links.
func NoteShared(c *api.Connection, cmd *cobra.Command, principal, pattern string) {
	pattern, err := index.ParsePattern(pattern)
	if err != nil {
		return
	}
	below, _, _ := strings.Cut(pattern+"/", "/"+index.Wildcard+"/")
	below = "/" + strings.Trim(below, "/")
	withAccessNotes(c, cmd, func(r *accessNotes) {
		r.add(cli.Holder(principal), below, []string{pattern}, func(s *accessv1.Source) bool {
			// The output of revoke has the principal's own grants, except those that enter through a link below the resource.
			entersBelow := len(s.GetLinks()) > 0 && !index.Covers(s.Links[0].GetResourceUri(), pattern) && !index.Covers(pattern, s.GetResourceUri())
			return s.GetEveryone() || len(s.GetGroups()) > 0 || entersBelow
		})
		if strings.HasPrefix(principal, fsm.GroupPrefix) { // its members have what everyone has, and it does not
			r.add(fsm.Everyone, below, []string{pattern}, func(*accessv1.Source) bool { return true })
		}
	})
}

// NoteRemaining says on stderr what former members of a group keep where the group has access.
func NoteRemaining(c *api.Connection, cmd *cobra.Command, group string, members []string) {
	withAccessNotes(c, cmd, func(r *accessNotes) {
		var places []string
		below := cmp.Or(c.ScopeOfGroup(r.ctx, group), "/")
		for _, h := range r.holdings(cli.Holder(group), below) {
			places = append(places, h.GetResourceUri())
		}
		if len(places) == 0 {
			return
		}
		for _, member := range members[:min(len(members), notedMembers)] {
			r.add(cli.Holder(member), below, places, func(s *accessv1.Source) bool {
				return len(s.GetGroups()) == 0 || s.GetGroups()[0] != group // a membership that has yet to expire is no other way
			})
		}
		if len(members) > notedMembers {
			r.partial = true
		}
	})
}

func withAccessNotes(c *api.Connection, cmd *cobra.Command, collect func(*accessNotes)) {
	ctx, cancel := api.Aside(cmd.Context())
	defer cancel()
	r := &accessNotes{c: c, ctx: ctx}
	collect(r)
	for _, note := range r.notes {
		cmd.PrintErrln("note: " + note)
	}
	if r.partial {
		cmd.PrintErrln("note: more access may remain: remit where lists all of a principal's access")
	}
}

// holdings returns where a principal has any permission on a resource and below it, also on conditions. If that depends on the parents
// of a request, it returns the stored grants instead.
func (r *accessNotes) holdings(who cli.Holder, below string) []*accessv1.Holder {
	request := &accessv1.ListResourcesRequest{
		ProjectName: r.c.Project, PrincipalId: who.GetPrincipalId(), Everyone: who.GetEveryone(), Below: below,
		IncludeSources: true, IncludeConditional: true, AcceptClosedResources: true,
		Pagination: api.Page(notedResources), Consistency: permissionsv1.Consistency_FULLY_CONSISTENT,
	}
	answer, err := r.c.Access().ListResources(r.ctx, request)
	if answer.GetDependsOnParents() || api.IsStale(err) {
		request.Stored = true
		request.AcceptLimitedLinks = new(true)
		answer, err = r.c.Access().ListResources(r.ctx, request)
		r.partial = r.partial || err != nil
	}
	isUnknown := err != nil && (r.ctx.Err() != nil || reason.Of(err) == "NODE_ON_HOLD")
	if answer.GetPagination().GetNextCursor() != "" || isUnknown {
		r.partial = true
	}
	return answer.GetHolders()
}

// add notes the wanted grants that give a principal access on or below any of the places.
func (r *accessNotes) add(who cli.Holder, below string, places []string, isWanted func(*accessv1.Source) bool) {
	for _, h := range r.holdings(who, below) {
		if !slices.ContainsFunc(places, func(place string) bool { _, meet := index.Meet(place, h.GetResourceUri()); return meet }) {
			continue
		}
		if IsRedacted(h) {
			r.note(who, Redacted(h))
		}
		for _, s := range h.GetSources() {
			s.Everyone = s.GetEveryone() && !who.GetEveryone() // which the note says
			if isWanted(s) {
				r.note(who, Describe(r.c, s))
			}
		}
	}
}

func (r *accessNotes) note(who cli.Holder, access string) {
	switch note := fmt.Sprintf("%s still has %s", who, access); {
	case slices.Contains(r.notes, note):
	case len(r.notes) == MaxShown:
		r.partial = true
	default:
		r.notes = append(r.notes, note)
	}
}
