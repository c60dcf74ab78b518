package changes

import (
	"strconv"
	"strings"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/rpc"
)

// An effectPage collects one page of differences, and counts the principals on all pages. Outside of the page it reads one impact of each
// class, so a large group costs its members, and not its members times its grants.
type effectPage struct {
	*changesv1.Effect
	call    *rpc.Call
	mayList func(*fsm.Project, fsm.Difference) bool
	room    int         // for more differences
	at      effectPlace // of the last difference that was added
	last    effectPlace // of the last one on this page, or on the page before
	isOpen  bool        // whether the page has begun
	hasNext bool
	counted map[string]uint8 // by principal of the current project, one bit for each count that includes it
	// movedPaths are those of the current project. Differences there are listed, but not counted.
	movedPaths movedPaths
}

// An effectPlace is the number of a difference in its project, from 1.
type effectPlace struct {
	project string
	number  int
}

func (p effectPlace) String() string { return p.project + "\n" + strconv.Itoa(p.number) }

// A summary says which kinds of differences the caller may see in an impact.
type summary struct{ gains, loses, later, earlier, uncounted bool }

func newEffectPage(c *rpc.Call, mayList func(*fsm.Project, fsm.Difference) bool, effect *changesv1.Effect, limit int, behind string) *effectPage {
	project, text, _ := strings.Cut(behind, "\n")
	number, _ := strconv.Atoi(text) // cursors are authenticated
	return &effectPage{Effect: effect, call: c, mayList: mayList, room: limit, last: effectPlace{project, number}, isOpen: behind == ""}
}

// add adds the next effect.
func (p *effectPage) add(project *fsm.Project, effect *fsm.Effect) {
	if p.at.project != project.Name {
		p.at, p.counted = effectPlace{project: project.Name}, map[string]uint8{}
	}
	summaries := map[int]summary{}
	for impact := range effect.WithUnmet().Impacts("") {
		s, known := summaries[impact.Class]
		if known && !p.needs(impact, s) {
			p.at.number += impact.Len()
		} else {
			s = p.read(project, impact)
			summaries[impact.Class] = s
		}
		p.count(impact.Principal, s)
		p.More = p.More || s != summary{} && fsm.IsGroup(impact.Principal) && impact.Principal != fsm.Everyone &&
			project.HidesMembers(impact.Principal)
	}
	if p.More = p.More || effect.IsPartial(); p.DependsOnGroups == nil && effect.DependsOnGroups() {
		p.More, p.DependsOnGroups = true, new(true)
	}
}

// needs reports whether the page begins within the next impact, or may show some of it.
func (p *effectPage) needs(impact fsm.Impact, s summary) bool {
	if p.isOpen {
		return !p.hasNext && s != summary{}
	}
	return p.last.project == p.at.project && p.at.number < p.last.number && p.last.number <= p.at.number+impact.Len()
}

// read goes through the differences of an impact, and puts those on the page that belong there.
func (p *effectPage) read(project *fsm.Project, impact fsm.Impact) (s summary) {
	for d := range impact.Differences() {
		p.at.number++
		if !p.maySee(d) || !p.mayList(project, d) {
			p.More = true
			continue
		}
		rows, gaining, losing := &p.Differences, &s.gains, &s.loses
		if d.UnmetRequirement != nil {
			rows, gaining, losing = &p.UnmetDifferences, &s.uncounted, &s.uncounted
			if !p.call.MaySee("permission.get", "permission", d.UnmetRequirement.Name) {
				d.UnmetRequirement = nil
			}
		} else if d.Until != 0 || d.PreviousUntil != 0 {
			rows, gaining, losing = &p.ExpiryDifferences, &s.later, &s.earlier
		} else if d.PreviousURI != "" {
			rows = &p.MovedDifferences
		}
		isPathOnly := p.movedPaths.covers(d)
		if isPathOnly {
			gaining, losing = &s.uncounted, &s.uncounted
		}
		if d.Gained {
			*gaining = true
		} else {
			*losing = true
		}
		switch {
		case !p.isOpen:
			p.isOpen = p.at == p.last
		case p.room > 0:
			row := differenceMessage(p.at.project, d)
			row.PathOnly = convert.OnlyTrue(isPathOnly)
			*rows = append(*rows, row)
			p.room--
			p.last = p.at
		default:
			p.hasNext = true
		}
	}
	return s
}

func (p *effectPage) maySee(d fsm.Difference) bool {
	c, project := p.call, p.at.project
	return c.MaySee("permission.get", "permission", d.Permission.Name) && c.MayAskAbout(project, d.URI) &&
		(d.PreviousURI == "" || c.MayAskAbout(project, d.PreviousURI))
}

// count counts each principal once in each count of the effect. Everyone counts as one, and other groups do not count.
func (p *effectPage) count(principal string, s summary) {
	if principal == fsm.Everyone {
		p.EveryoneGains, p.EveryoneLoses = p.EveryoneGains || s.gains, p.EveryoneLoses || s.loses
	} else if fsm.IsGroup(principal) {
		return
	}
	for i, kind := range [...]struct {
		applies bool
		count   *int64
	}{{s.gains, &p.Gaining}, {s.loses, &p.Losing}, {s.later, &p.ExpiringLater}, {s.earlier, &p.ExpiringEarlier}} {
		if bit := uint8(1) << i; kind.applies && p.counted[principal]&bit == 0 {
			p.counted[principal] |= bit
			*kind.count++
		}
	}
}

func differenceMessage(project string, d fsm.Difference) *changesv1.Difference {
	m := &changesv1.Difference{
		Permission: d.Permission.Name, ResourceUri: d.URI, Gained: d.Gained, ProjectName: project,
		Conditions: convert.TextsOf(d.Conditions), OtherConditions: convert.TextsOf(d.Otherwise),
		Until: convert.Until(d.Until), PreviousUntil: convert.Until(d.PreviousUntil), GainedUntil: convert.Until(d.GainedUntil),
	}
	if d.PreviousURI != "" {
		m.PreviousResourceUri = &d.PreviousURI
	}
	if d.UnmetRequirement != nil {
		m.UnmetRequirement = new(d.UnmetRequirement.Name)
	}
	m.PrincipalId, m.Everyone = convert.Named(d.Principal)
	return m
}
