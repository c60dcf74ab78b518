// Package fencing decides whether a database may feed a project. It does no I/O.
//
// Every delivery moves a cursor in remit to a new position, which the database then acknowledges. Comparing the two tells whether either
// side has been restored, copied or replaced.
package fencing

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/remit-io/remit/proto/revision"
)

// ErrStale means that the state, the catalog or remit's cursor has changed since a term began.
var ErrStale = errors.New("another process has changed the mapping's state: try again")

// CursorName does not depend on the database, so that a second database cannot feed the project unnoticed.
func CursorName(mappingName string) string { return strings.TrimSuffix("mapping-"+mappingName, "-") }

// DeployedCursorName is that of the cursor with the digest of the mapping that was deployed with the project's policy.
func DeployedCursorName(mappingName string) string { return "deployment." + CursorName(mappingName) }

// FormerCursorName is that of the cursor with the digests of replaced and removed mappings.
func FormerCursorName(mappingName string) string {
	return "deployment.former." + CursorName(mappingName)
}

// A Position is a value of the cursor. None is used twice.
type Position struct {
	Round, Step int64
	Term        string
}

func (p Position) String() string { return fmt.Sprintf("%d.%d.%s", p.Round, p.Step, p.Term) }

// A Cursor is a position as text, with a revision token that covers it. The value is empty before the first delivery.
type Cursor struct{ Value, Token string }

// Position is zero unless a relay has set the cursor.
func (c Cursor) Position() (p Position) {
	if _, err := fmt.Sscanf(c.Value, "%d.%d.%s", &p.Round, &p.Step, &p.Term); err != nil {
		return Position{}
	}
	return p
}

// HasSameEpoch is false if remit was restored or recovered between the two.
func (c Cursor) HasSameEpoch(other Cursor) bool {
	return revision.HaveSameEpoch(c.Token, other.Token)
}

// IsRestored reports whether remit may have lost deliveries that the database has acknowledged.
func IsRestored(acknowledged, inRemit Cursor) bool {
	if acknowledged.Token != "" && !acknowledged.HasSameEpoch(inRemit) {
		return true
	}
	was := acknowledged.Position()
	is := inRemit.Position()
	return cmp.Or(cmp.Compare(is.Round, was.Round), cmp.Compare(is.Step, was.Step)) < 0
}

// A Pairing names both sides, and how far deliveries between them have come.
type Pairing struct {
	Project string
	// Server is PostgreSQL's system identifier. Database has the object IDs that a logical copy changes.
	Server, Database string
	Cursor           string
}

// Evidence is what a relay knows before it begins a term.
type Evidence struct {
	// RequiredProject is the one in the mapping file, if any.
	RequiredProject string
	// Recorded is what the database has stored, and is empty before the first term. Actual is what the relay is connected to.
	Recorded, Actual Pairing
	// KnowsCursor means that the database has the round and term of the actual cursor.
	KnowsCursor bool
	// IsCopy is the result of the database's Lineage.
	IsCopy bool
}

// A Divergence says why the database is not the one that the project has followed, or has lost changes.
type Divergence struct{ Why string }

func (d *Divergence) Error() string {
	return d.Why + ": check --database, --addr and --project; if the database was restored or moved, run remit sync confirm"
}

// IsDivergence reports whether an error is a Divergence.
func IsDivergence(err error) bool { return errors.As(err, new(*Divergence)) }

func diverged(format string, args ...any) error { return &Divergence{fmt.Sprintf(format, args...)} }

// CopyError is the Divergence of a copy, which can be known without asking remit.
func CopyError(project string) error {
	return diverged("the database is a copy of the one that project %q has followed", project)
}

// Verify returns a Divergence unless the database may feed the project.
func (e Evidence) Verify() error {
	project := e.Actual.Project
	isSameDatabase := e.Recorded.Server == e.Actual.Server && e.Recorded.Database == e.Actual.Database
	switch {
	case e.RequiredProject != "" && e.RequiredProject != project:
		return diverged("the mapping is for project %q, not %q", e.RequiredProject, project)
	case e.Recorded.Project != "" && e.Recorded.Project != project:
		return diverged("the database feeds project %q, not %q", e.Recorded.Project, project)
	case e.IsCopy || e.Recorded.Server != "" && !isSameDatabase:
		return CopyError(project)
	case e.Actual.Cursor == "" && e.Recorded.Cursor != "":
		return diverged("project %q has none of this database's deliveries", project)
	case e.Actual.Cursor != e.Recorded.Cursor && !e.KnowsCursor:
		return diverged("project %q has followed another database, or a later state of this one", project)
	}
	return nil
}
