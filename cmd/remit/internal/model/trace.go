package model

import (
	"fmt"
	"strings"
)

// Trace describes the history with a line for each action and each changed item, so that a search for an item finds its whole story.
// revisions has the revision of each command that can be undone, by number.
func (p *Project) Trace(revisions map[int]uint64) string {
	var lines []string
	for _, s := range p.steps {
		prefix := fmt.Sprint("@", revisions[s.change])
		if s.inverts != nil {
			prefix += fmt.Sprint(" undoes @", revisions[p.steps[*s.inverts].change])
		}
		if s.partial {
			prefix += " in part"
		}
		if !s.isEdit() {
			lines = append(lines, fmt.Sprintf("%s: %s %s %s", prefix, s.Verb, s.From, s.To))
		}
		for _, i := range s.before.Differing(s.after) {
			if i == s.item || s.Verb == Moved || s.Verb == Renamed {
				lines = append(lines, fmt.Sprintf("%s: %v: %v -> %v", prefix, i, s.before[i], s.after[i]))
			}
		}
	}
	return strings.Join(lines, "\n")
}
