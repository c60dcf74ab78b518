package checker

import (
	"testing"
	"time"
)

// heldStory has a restore at revision 11, a check that it rejects, a release at revision 13, and a check after that.
func heldStory() *story {
	s := &story{Record: Record{Began: began, StalenessBound: time.Minute}, call: map[string]*Call{}}
	s.add("grant", 1, 10, Call{Kind: Write, Parts: [][]Change{{{Give, own, ForEver}}}})
	s.add("restore", 2, 11, Call{Kind: Restore, Target: 10, Holds: true})
	s.add("rejected", 3, 0, Call{Kind: Check, Outcome: Unknown, Reason: "NODE_ON_HOLD"})
	s.add("release", 4, 13, Call{Kind: Release})
	s.call["release"].Label = ""
	s.add("check", 5, 13, Call{Kind: Check, Mode: MinimizeLatency, Asked: everything, Allowed: ownBook})
	s.History = []Event{
		{Revision: 10, Label: "grant", Steps: []Step{{own, false, ForEver}}},
		{Revision: 11, Label: "restore", Restored: true},
	}
	return s
}

func TestHolds(t *testing.T) {
	for name, c := range map[string]struct {
		broken Guarantee
		change func(*story)
	}{
		"a check after the release":     {"", func(*story) {}},
		"a check before the restore":    {"", func(s *story) { s.call["check"].Token.Revision = 10 }},
		"a check during the hold":       {Holds, func(s *story) { s.call["check"].Token.Revision = 12 }},
		"the release was rejected":      {Holds, func(s *story) { s.call["release"].Outcome = Refused }},
		"the release may have worked":   {"", func(s *story) { s.call["release"].Outcome = Unknown }},
		"a hold that no restore placed": {Errors, func(s *story) { s.call["restore"].Holds = false }},
		"a key that became unverified":  {Errors, func(s *story) { s.call["grant"].Retried = []string{"CALLER_UNVERIFIED"} }},
		"the release was sent too late": {Holds, func(s *story) {
			release := s.call["release"]
			release.Outcome = Unknown
			release.Begin, release.End = 6*time.Second, 7*time.Second
		}},
	} {
		s := heldStory()
		c.change(s)
		var broken Guarantee
		findings := Verify(&s.Record).Findings
		if len(findings) > 0 {
			broken = findings[0].Guarantee
		}
		if broken != c.broken || len(findings) > 1 {
			t.Errorf("%s: found %q, want a violation of %q", name, findings, c.broken)
		}
	}
}
