package mapping

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// These stand for a file that lacks a statement, among the rules of a finding. So removing the statement makes the finding a new one.
const withoutZone, withoutOrder ruleID = "without time_zone", "without date_order"

// timeFindings has each step of the rule that depends on a setting which the file does not state, and the database leaves ambiguous.
func (c ruleCheck) timeFindings(database DatabaseTimes) (all Findings) {
	stated := c.source.mapping.Times
	zone := database.ambiguityOf(zoneSetting)
	order := database.ambiguityOf(styleSetting)
	for _, need := range c.source.timeNeedsOf(c.rule) {
		switch {
		case need.isOfOrder && order != nil && stated.Order == "":
			all = append(all, c.timeFinding(withoutOrder, need, order.reason+": "+orderRemedy(order.candidate)))
		case !need.isOfOrder && zone != nil && stated.Zone == "":
			all = append(all, c.timeFinding(withoutZone, need, zone.reason+": "+need.zoneRemedy(zone.candidate)))
		}
	}
	return all
}

func (c ruleCheck) timeFinding(missing ruleID, need *timeNeed, explanation string) Finding {
	f := c.finding(Unsafe, string(missing), need.step+", and "+explanation)
	f.rules = append(f.rules, missing)
	return f
}

func (n *timeNeed) zoneRemedy(candidate string) string {
	if _, err := loadZone(candidate); err != nil || isUTC(candidate) {
		candidate = "AREA/CITY"
	}
	remedy := fmt.Sprintf(`at the top of the file, add "time_zone: UTC" if your application uses UTC, as Rails and Prisma do, `+
		`or "time_zone: %s" if it uses local time`, candidate)
	if n.timestamp != "" {
		remedy += fmt.Sprintf(`; for this column alone, use let: {ends: "%s AT TIME ZONE '%s'"}`, n.timestamp, candidate)
	}
	return remedy
}

func orderRemedy(candidate string) string {
	return fmt.Sprintf(`at the top of the file, add "date_order: %s", or "date_order: MDY" if the month comes first`, cmp.Or(candidate, "DMY"))
}

// addZoneChecks makes the query fail for an unknown constant zone even without rows, because PostgreSQL folds constants while it plans.
func (s *Source) addZoneChecks() {
	for _, zone := range s.zones {
		s.output(expression{sql: "timestamp '2000-01-01' AT TIME ZONE " + Literal(zone)}, false)
	}
}

// checkUntil rejects a local time of one zone, which would be read as that of another. AT TIME ZONE makes one of a timestamptz.
func (s *Source) checkUntil(t *template, p part, v timeValue) error {
	if t.slot != untilSlot || v.localTo == "" || s.isOwnZone(v.localTo) || endsWithZone.MatchString(t.end) {
		return nil
	}
	return fmt.Errorf("until %s would be off by the offset of %s, because AT TIME ZONE turns %s, which has a zone, into a time without one: "+
		"remove AT TIME ZONE, or end with a second one that turns it back", p.name, v.localTo, v)
}

// isOwnZone reports whether a zone is the one in which the mapping reads a time without an offset.
func (s *Source) isOwnZone(zone string) bool {
	own := s.mapping.Times.Zone
	return strings.EqualFold(zone, own) || isUTC(zone) && isUTC(own)
}

// timeNeedsOf returns the steps of a rule that depend on a setting. Labels affect nobody's access, so they have none.
func (s *Source) timeNeedsOf(r *rule) (all timeNeeds) {
	if r.kind.IsName() {
		return nil
	}
	if r.If != "" {
		all.include(s.outputs[s.ifs[r]].needs)
	}
	for _, t := range slices.Concat(r.templates[:]...) {
		if t.slot == labelSlot {
			continue
		}
		for _, p := range t.parts {
			e := s.outputs[s.placeholders[p.name]]
			all.include(e.needs)
			if t.slot != untilSlot && e.time.hasZonedText() {
				all.addZone("writes %s as text in %s", e.time, t.text)
			}
		}
		if t.slot == untilSlot {
			s.addUntilNeed(t, &all)
		}
	}
	return all
}

func (s *Source) addUntilNeed(t *template, all *timeNeeds) {
	if endsWithZone.MatchString(t.end) {
		return
	}
	if len(t.parts) == 0 {
		if lacksZone(t.text) {
			all.addZone("has the until %s without an offset", t.text)
		}
		return
	}
	e := s.outputs[s.placeholders[t.parts[0].name]]
	v := e.time
	isWhole := len(t.parts) == 1 && t.end == ""
	switch {
	case v.localTo != "": // see checkUntil
	case isWhole && v.asText().hasOffset:
	case isWhole && v.kind == constantKind && !slices.ContainsFunc(v.literals, lacksZone):
	case v.kind == dateKind:
		all.addZone("expires with the day of %s, which has no time zone", v)
	case v.kind == timestampKind && isWhole && e.isColumn():
		all.addZone("expires at %s, which has no time zone", v).timestamp = t.parts[0].name
	case v.kind == timestampKind:
		all.addZone("expires at %s, which has no time zone", v)
	default:
		all.addZone("expires at the text of %s, which may have no offset", v)
	}
}

func lacksZone(until string) bool {
	return !endsWithZone.MatchString(until) && !farFuture.MatchString(until) && !farPast.MatchString(until)
}
