package usage

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	usagev1 "github.com/remit-io/remit/proto/usage/v1"
	"github.com/remit-io/remit/server/conditions"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/internal/shadow"
)

const (
	// MaxExamples is how many checks a response names for each cause.
	MaxExamples = 3
	// maxPlaces is how many resources beside each other are causes of their own. If there are more, what is missing is
	// probably a grant above them.
	maxPlaces = 5
)

// GetMismatches returns where checks still come out otherwise than in another system, of all that the nodes have compared.
func (s *Service) GetMismatches(ctx context.Context, req *usagev1.GetMismatchesRequest) (*usagev1.GetMismatchesResponse, error) {
	c, v := rpc.InProject(ctx)
	gaps := s.Gaps(ctx)
	resp, sum := &usagev1.GetMismatchesResponse{}, s.compared.Summary(v.Organisation, v.Project.ID, req.Since.AsTime())
	if req.ThisNodeOnly {
		for _, m := range sum.Mismatches {
			resp.Checks = append(resp.Checks, checkMessage(m))
		}
		describe(resp, &sum, gaps, req.Since)
		return resp, nil
	}
	others, missing := rpc.AskOthers[*usagev1.GetMismatchesResponse](ctx, s.Peers, usagev1.UsageService_GetMismatches_FullMethodName,
		&usagev1.GetMismatchesRequest{ProjectName: v.Project.Name, Since: req.Since, ThisNodeOnly: true})
	resp.MissingNodes = missing
	for _, theirs := range others {
		sum.Add(summaryOf(theirs))
	}
	if sum.Lost.Before(sum.Since) || sum.Lost.Before(req.Since.AsTime()) {
		sum.Lost = time.Time{}
	}
	describe(resp, &sum, gaps, req.Since)
	w := s.Work(ctx, c) // not before others were asked, who may take their time
	defer w.Done()
	v.Project = v.Project.WithBudget(w.Budget)
	open, resolved, isCut := StillDiffering(v, w, &sum)
	resp.Resolved = resolved
	if req.Each {
		resp.Checks, resp.More = convert.Fitting(open, difference.message)
	} else {
		resp.Mismatches, resp.More = convert.Fitting(causes(open), func(m *usagev1.Mismatch) *usagev1.Mismatch { return m })
	}
	resp.More = resp.More || isCut
	return resp, w.Err()
}

// describe says what was compared, and what may be missing.
func describe(resp *usagev1.GetMismatchesResponse, sum *shadow.Summary, gaps rpc.Gaps, since *timestamppb.Timestamp) {
	resp.Compared, resp.Differed = sum.Compared, sum.Differed
	if !sum.Since.IsZero() {
		resp.Since = timestamppb.New(sum.Since)
	}
	departed, details := gaps.Since(periodStart(since, sum.Since, time.Now()))
	resp.MissingNodes = convert.SortedOnce(append(resp.MissingNodes, departed...))
	resp.Gaps = details
	if !sum.Lost.IsZero() {
		resp.IncompleteUntil = timestamppb.New(sum.Lost)
	}
}

// periodStart returns the time from which a report must be complete. Unless the request names one, the period starts on the day of
// the first known comparison, so that a node which vanished before shadow mode began does not count.
func periodStart(requested *timestamppb.Timestamp, firstCompared, now time.Time) time.Time {
	if requested != nil {
		return later(requested, timestamppb.New(now.Add(-shadow.Kept))).AsTime()
	}
	return cmp.Or(firstCompared, now).Truncate(24 * time.Hour)
}

func checkMessage(m *shadow.Mismatch) *usagev1.ComparedCheck {
	name, everyone := convert.Named(m.Principal)
	return &usagev1.ComparedCheck{
		PrincipalId: name, Everyone: everyone, Groups: m.Groups, Permissions: m.Permissions, ResourceUris: m.Resources, Expected: m.Expected,
		Count: m.Count, FirstTime: timestamppb.New(m.First), LastTime: timestamppb.New(m.Last), ActorId: m.Actor, Values: m.Values,
		Parents: convert.All(m.Parents, func(link shadow.Link) *permissionsv1.Link {
			return &permissionsv1.Link{ResourceUri: link.Child, ParentUri: link.Parent}
		}),
	}
}

func parentsOf(m *shadow.Mismatch) []fsm.Link {
	return convert.All(m.Parents, func(link shadow.Link) fsm.Link { return fsm.Link{Child: link.Child, Parent: link.Parent} })
}

// summaryOf reads the response of another node.
func summaryOf(resp *usagev1.GetMismatchesResponse) shadow.Summary {
	sum := shadow.Summary{Compared: resp.Compared, Differed: resp.Differed, Mismatches: map[string]*shadow.Mismatch{}}
	if resp.Since != nil {
		sum.Since = resp.Since.AsTime()
	}
	if resp.IncompleteUntil != nil {
		sum.Lost = resp.IncompleteUntil.AsTime()
	}
	for _, c := range resp.Checks {
		m := &shadow.Mismatch{
			Check: shadow.Check{
				Principal: convert.PrincipalOf(c), Groups: c.Groups, Permissions: c.Permissions, Resources: c.ResourceUris, Expected: c.Expected, Actor: c.ActorId, Values: c.Values,
			},
			Count: c.Count, First: c.FirstTime.AsTime(), Last: c.LastTime.AsTime(),
		}
		for _, link := range c.Parents {
			m.Parents = append(m.Parents, shadow.Link{Child: link.GetResourceUri(), Parent: link.GetParentUri()})
		}
		sum.Mismatches[m.Key()] = m
	}
	return sum
}

// A difference is a check that still comes out otherwise than in the other system.
type difference struct {
	*shadow.Mismatch
	uri         string // on which the principal lacks something, or should
	cause       string // those with the same cause have the same explanation
	explanation *usagev1.Mismatch
}

func (d difference) message() *usagev1.ComparedCheck { return checkMessage(d.Mismatch) }

// StillDiffering returns them, the most frequent first, and how many others agree since access has changed. It ends early
// if there is too much to look at.
func StillDiffering(v convert.View, w *rpc.Work, sum *shadow.Summary) (open []difference, resolved int64, isCut bool) {
	checker := v.Project.Checker()
	// Among equals, the checks of a principal come together, which makes them cheaper.
	keys := slices.SortedFunc(maps.Keys(sum.Mismatches), func(a, b string) int {
		return cmp.Or(cmp.Compare(sum.Mismatches[b].Count, sum.Mismatches[a].Count), strings.Compare(a, b))
	})
	for _, key := range keys {
		if w.Err() != nil {
			return nil, 0, true
		}
		if w.Used() > rpc.MaxSteps/2 {
			return open, resolved, true
		}
		m := sum.Mismatches[key]
		// If there are too many wildcards to decide it, the check is denied.
		decision, _ := checker.Check(subjectOf(m), m.Resources, m.Permissions, nil)
		if decision.Passed == m.Expected {
			resolved += m.Count
			continue
		}
		permission, uri := m.Permissions[0], m.Resources[0]
		if len(decision.Missing) > 0 {
			permission, uri = decision.Missing[0].Permissions[0], decision.Missing[0].URI
		}
		d := difference{Mismatch: m}
		d.uri, _ = index.ParseURI(uri)
		d.cause, d.explanation = explainMismatch(v, m, permission, d.uri)
		open = append(open, d)
	}
	return open, resolved, false
}

// subjectOf returns who a check was about.
func subjectOf(m *shadow.Mismatch) fsm.Subject {
	parents, _ := fsm.ParseRequestLinks(parentsOf(m)) // the check has validated them
	return fsm.Subject{Principal: m.Principal, Groups: m.Groups, Actor: m.Actor, Values: m.Values, Parents: parents}
}

// causes groups checks by what has to change for them to agree, the cause of most checks first.
func causes(open []difference) (all []*usagev1.Mismatch) {
	checks := map[string][]difference{}
	for _, d := range open {
		checks[d.cause] = append(checks[d.cause], d)
	}
	for _, cause := range slices.Sorted(maps.Keys(checks)) {
		explanation, places := checks[cause][0].explanation, 1
		if explanation.DenialReason == accessv1.DenialReason_NOT_HELD {
			places = maxPlaces
		}
		split("/", checks[cause], places, func(place string, checks []difference) {
			m := proto.CloneOf(explanation)
			m.ResourceUri = place
			addChecks(m, checks)
			all = append(all, m)
		})
	}
	slices.SortStableFunc(all, func(a, b *usagev1.Mismatch) int { return cmp.Compare(b.Count, a.Count) })
	return all
}

// explainMismatch says why a principal has a permission on a resource, or has not. Checks with the same cause can be fixed
// together.
func explainMismatch(v convert.View, check *shadow.Mismatch, permission, uri string) (cause string, m *usagev1.Mismatch) {
	m = &usagev1.Mismatch{Permission: permission, Expected: check.Expected}
	both := subjectOf(check)
	who, actor := both.Apart()
	wanted, exists := v.Project.Permission(permission)
	if actor.Principal != "" && exists && check.Expected && v.Project.Allows(who, uri, wanted) {
		who, m.ActorId = actor, actor.Principal
	}
	if check.Expected || !exists {
		why := v.Project.WhyDenied(who, uri, wanted, 1, 0)
		m.DenialReason = convert.DenialReasons[why.Reason]
		if why.Reason == fsm.DeniedStopped {
			cause = who.Principal
		} else if why.Stop != nil {
			cause = why.Stop.Principal + "\n" + why.Stop.URI
		} else if why.Requirement != nil {
			cause = conditions.OfClause(why.Clause...).String()
		} else if (why.ClosedOff != nil || why.ClosedParent != nil) && why.Reason != fsm.DeniedConditionNotMet {
			if cause = v.Project.ClosedAbove(uri); why.ClosedOff == nil {
				cause = why.ClosedParent.URI
			}
			m.DenialReason, m.ClosedResource = accessv1.DenialReason_NOT_HELD, cause
		}
	} else {
		for by, err := range v.Project.Giving(who, uri, wanted) {
			if err == nil {
				m.Source = v.SourceMessage(check.Principal, by, wanted)
				cause = by.URI
				if fsm.IsGroup(by.Principal) {
					cause += "\n" + by.Principal
				}
				for _, role := range by.Roles {
					cause += "\n" + role.Name
				}
			}
			break
		}
	}
	return fmt.Sprint(check.Expected, m.DenialReason, permission, "\n", m.ActorId, "\n", cause), m
}

// split finds the resources that checks are about. If there are more than so many below a place, it is the place itself.
func split(place string, checks []difference, most int, found func(place string, checks []difference)) {
	below := map[string][]difference{}
	for _, d := range checks {
		next := towards(place, d.uri)
		below[next] = append(below[next], d)
	}
	if len(below) > most || below[place] != nil {
		found(place, checks)
		return
	}
	for _, next := range slices.Sorted(maps.Keys(below)) {
		split(next, below[next], most, found)
	}
}

// towards returns the resource directly below a place on the way to another one.
func towards(place, uri string) string {
	begins := len(strings.TrimSuffix(place, "/")) + 1
	if len(uri) <= begins {
		return uri
	}
	if end := strings.IndexByte(uri[begins:], '/'); end >= 0 {
		return uri[:begins+end]
	}
	return uri
}

// addChecks adds the checks of a cause, of which the most frequent come first.
func addChecks(m *usagev1.Mismatch, checks []difference) {
	principals, last := map[string]bool{}, time.Time{}
	for _, d := range checks {
		m.Count += d.Count
		principals[d.Principal] = true
		if d.Last.After(last) {
			last = d.Last
		}
	}
	m.Examples = convert.All(checks[:min(len(checks), MaxExamples)], difference.message)
	m.Principals, m.LastTime = int64(len(principals)), timestamppb.New(last)
}
