package ownership

import "github.com/remit-io/remit/fsm"

// These begin a warning, followed by a colon and a message.
const (
	// WillBeReverted is for a change of mapped records.
	WillBeReverted = "MAPPED_RECORDS"
	// StaysRestricted is for lifting a restriction that a row still yields.
	StaysRestricted = "MAPPED_RESTRICTION"
	// StaysTied is for a rename, split or move of mapped records.
	StaysTied = "MAPPED_RECORDS_FOLLOW"
)

// maxExamined limits the changes that one warning is about.
const maxExamined = 1000

// Warning says how a mapping will treat what a write has done, or nothing if that has met none. The organisation is the one before the write.
func Warning(o *fsm.Organisation, result *fsm.Result) string {
	switch {
	case result.Mapping != "":
		return ""
	case result.KeptBy != nil:
		return StaysRestricted + ": the restriction stays in force, because " + result.KeptBy.Title() + " has placed it too: change the row to lift it"
	case result.Redirected != nil:
		return StaysTied + ": " + result.Redirected.Title() + " keeps its records tied to their rows, which still have the old name or path: " +
			"update the rows or the mapping too"
	}
	if m := reverter(o, result.Changes); m != nil {
		return WillBeReverted + ": this will not last, because " + m.Title() + " reverts what its tables do not yield: change the rows instead"
	}
	return ""
}

// reverter returns a mapping that owns one of the first records that change, in the project of the first.
func reverter(o *fsm.Organisation, changes []fsm.Change) *fsm.Mapping {
	if len(changes) == 0 {
		return nil
	}
	p, exists := o.ProjectByID(changes[0].Project)
	if !exists || !p.HasMappings() {
		return nil
	}
	var work fsm.MatchingWork
	for i := range min(len(changes), maxExamined) {
		c := &changes[i]
		if c.Project != p.ID {
			continue
		}
		for _, r := range fsm.MappedRecordsOf(c) {
			isLifted := c.Action == fsm.Started || c.Action == fsm.Opened
			if m := ownerOf(p, r, &work); m != nil && (isLifted || !r.IsRestriction()) {
				return m
			}
		}
	}
	return nil
}

func ownerOf(p *fsm.Project, r fsm.MappedRecord, work *fsm.MatchingWork) *fsm.Mapping {
	if r.IsRestriction() {
		return p.Claimant(r)
	}
	isUnscopedRole := r.Kind == fsm.MappedKind(fsm.TypeRole) && p.ScopeOf(r.Name) == ""
	for m := range p.Mappings() {
		if isUnscopedRole && !m.Matches(Line(UnscopedRole, "", "", r.Name), work) {
			continue
		}
		if m.Owns(r, work) {
			return m
		}
	}
	return nil
}
