package mapping

import (
	"fmt"
	"slices"
	"strings"
)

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
	v := s.outputs[s.placeholders[t.parts[0].name]].time
	isWhole := len(t.parts) == 1 && t.end == ""
	switch {
	case v.localTo != "": // see checkUntil
	case isWhole && v.asText().hasOffset:
	case isWhole && v.kind == constantKind && !slices.ContainsFunc(v.literals, lacksZone):
	case v.kind == dateKind:
		all.addZone("expires with the day of %s, which has no time zone", v)
	case v.kind == timestampKind:
		all.addZone("expires at %s, which has no time zone", v)
	default:
		all.addZone("expires at the text of %s, which may have no offset", v)
	}
}

func lacksZone(until string) bool {
	return !endsWithZone.MatchString(until) && !farFuture.MatchString(until) && !farPast.MatchString(until)
}
