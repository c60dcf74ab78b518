package relay

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/relay/fencing"
	"github.com/remit-io/remit/internal/relay/remote"
	"github.com/remit-io/remit/internal/relay/schedule"
	"github.com/remit-io/remit/internal/relay/store"
)

const (
	// maxLag is how long a change can be pending before that is a problem.
	maxLag = 30 * time.Second
	// maxRepair is how long a search for drift may take. It starts its comparison again in each term.
	maxRepair  = 12 * time.Hour
	maxBadRows = 100
	// maxUnreleased is how long after its start a prepared deployment counts as interrupted.
	maxUnreleased = 15 * time.Minute
)

// Status says how far remit is behind the tables, and why.
type Status struct {
	store.Counts
	// BadRows are the first 100.
	BadRows []store.BadRow `json:"bad_rows"`
	// Withheld counts the records whose revocation a failover has lost. WithheldRecords are 100 of them.
	Withheld        int64    `json:"withheld,omitempty"`
	WithheldRecords []string `json:"withheld_records,omitempty"`
	// HandMade counts the records that no row yields, and that stay until a confirmation.
	HandMade int `json:"hand_made,omitempty"`
	// Activity describes a load, a rescan, the repair after a restore, or the release of withheld records.
	Activity string `json:"activity,omitempty"`
	// Blocked counts the problems that need an operator: suspended tables, triggers without ALWAYS, a load that awaits its confirmation,
	// withheld records, a stuck repair, and a policy of another version.
	Blocked    int               `json:"blocked"`
	Delivering bool              `json:"delivering"`
	Relays     []store.Heartbeat `json:"relays"`
	Problems   []string          `json:"problems"`
	// Unsafe are the findings of rules that can give more access than their rows say. They are no Problems, because they delay nothing.
	Unsafe []string `json:"unsafe,omitempty"`
	// Warnings are about the set-up, and do not make the mapping unhealthy.
	Warnings []string `json:"warnings,omitempty"`

	state *store.State
	// isBehind means that remit can differ from the tables by more than the pending changes.
	isBehind bool
}

// loading begins the activity and the problem of a load, by which a report tells of one.
const loading = "loading the mapping"

const unfinishedDeployment = "a deployment of the mapping is unfinished: unless it is still running, run remit deploy again"

const restoredProblem = "remit has been restored, and lacks revocations until a running relay has repaired it"

const mismatchProblem = "after a restore, the installed mapping is not the one that was deployed with the project's policy, so authorizers " +
	"fail and the relay only revokes: run remit deploy with the files of the version that should be in force"

// IsMismatched reports whether only a deployment can let remit catch up.
func (s *Status) IsMismatched() bool {
	return s.state.Progress.Mismatch != nil && s.state.Progress.IsRestored
}

// Project returns the one that the database feeds, or nothing before the first load.
func (s *Status) Project() string { return s.state.Progress.Project }

// IsFollowing reports whether the pending changes are all that remit lacks, and a relay is delivering them.
func (s *Status) IsFollowing() bool { return s.Delivering && s.Activity == "" && !s.isBehind }

// IsDrained reports whether a handover has nothing to wait for, even if no relay runs.
func (s *Status) IsDrained() bool {
	return s.state.Progress.Handover != nil || s.Pending == 0 && s.Activity == "" && !s.isBehind
}

// CompareWith adds what no relay may have noticed yet: that the project was restored, or follows another database.
func (s *Status) CompareWith(ctx context.Context, db *store.Database, project *remote.Project) error {
	p, err := readPairing(ctx, db, project, s.state)
	if err != nil {
		return err
	}
	divergence := p.evidence.Verify()
	switch {
	case divergence != nil && !p.mayAdopt(s.state):
		s.addBehind(divergence.Error())
	case fencing.IsRestored(s.state.Acknowledged, p.cursor):
		s.addBehind(restoredProblem)
	}
	return s.addStaleness(ctx, project)
}

// addBehind omits a problem that a relay has already reported.
func (s *Status) addBehind(problem string) {
	s.isBehind = true
	if !slices.ContainsFunc(s.Problems, func(known string) bool { return strings.Contains(known, problem) }) {
		s.Problems = append(s.Problems, problem)
	}
}

// ReadStatus needs only the database.
func ReadStatus(ctx context.Context, db *store.Database) (*Status, error) {
	state, err := db.ReadState(ctx)
	if err != nil {
		return nil, err
	}
	s := &Status{BadRows: []store.BadRow{}, state: state}
	withheld, err := db.CountWithheld(ctx, maxBadRows) // first, because confirmed ones become pending
	if err != nil {
		return nil, err
	}
	if withheld.Confirmed > 0 {
		s.Activity = "giving back the access that was withheld"
	}
	s.Withheld = withheld.Unconfirmed
	s.WithheldRecords = slices.Sorted(slices.Values(withheld.Examples))
	if s.Counts, err = db.Count(ctx); err != nil {
		return nil, err
	}
	if s.Bad > 0 {
		if s.BadRows, err = db.BadRows(ctx, maxBadRows); err != nil {
			return nil, err
		}
	}
	if s.Relays, err = db.Heartbeats(ctx); err != nil {
		return nil, err
	}
	s.Warnings = state.Progress.Omitted.Messages()
	for _, rename := range DescribeRenames(state.Fingerprint.Renames) {
		s.Warnings = append(s.Warnings, rename+": the relay follows that, but requests are slower until you deploy a mapping with the new name")
	}
	if state.File.Transition != nil && !state.Frontier().IsSwitching() {
		s.Warnings = append(s.Warnings, unfinishedDeployment)
	}
	triggerProblems, err := db.TriggerProblems(ctx)
	if err != nil {
		return nil, err
	}
	s.describe(state, triggerProblems, time.Now())
	return s, nil
}

// describe derives the other fields from the counts and the relays.
func (s *Status) describe(state *store.State, triggerProblems []string, now time.Time) {
	if since := state.Progress.HeldSince; !since.IsZero() {
		s.LagSeconds = max(s.LagSeconds, now.Sub(since).Seconds())
	}
	s.Problems = slices.AppendSeq([]string{}, maps.Values(state.Progress.Problems))
	slices.Sort(s.Problems)
	s.Problems = append(s.Problems, triggerProblems...)
	s.describeProgress(&state.Progress, state.Fingerprint, now)
	if s.Withheld > 0 {
		s.Problems = append(s.Problems, withheldCause(s.Withheld)+
			": repeat the lost changes in the tables, or run remit sync confirm to give the access back")
	}
	if s.IsMismatched() {
		s.Problems = append(s.Problems, mismatchProblem)
	}
	s.Blocked = len(s.Problems)
	s.HandMade = state.Progress.HandMade
	if s.HandMade > 0 {
		s.Problems = append(s.Problems, handMadeProblem(s.HandMade))
	}
	s.isBehind = state.Progress.AwaitsConfirmation() || state.Progress.IsRestored
	if state.Progress.IsRestored && !s.IsMismatched() && !state.Progress.IsMigrating {
		s.addBehind(restoredProblem)
	} else if s.Repairing > 0 && !s.IsMismatched() {
		s.addBehind("remit differs from the tables in " + cli.Count(int(s.Repairing), "record") + ", which the relay is repairing")
	}
	s.Delivering = slices.ContainsFunc(s.Relays, store.Heartbeat.IsUp)
	if !s.Delivering {
		why := "run remit sync"
		if len(s.Relays) > 0 && s.Relays[0].Error != "" {
			why = s.Relays[0].Name + " has failed: " + s.Relays[0].Error
		}
		s.Problems = append(s.Problems, "no relay is following the tables: "+why)
	}
	if h := state.Progress.Handover; h != nil && h.IsSource(state.Identity(), state.IsCopy) {
		s.addBehind(fencing.ErrHandedOver.Error())
	} else if h != nil {
		s.addBehind("no relay has adopted the handover on this copy")
	} else if state.IsCopy {
		s.addBehind(fencing.CopyError(state.Progress.Project).Error())
	}
	if s.Bad > 0 {
		problem := "bad rows give no access: correct them or the policy"
		if s.Holding > 0 {
			problem += ", starting with those that hold back new access"
		}
		s.Problems = append(s.Problems, problem)
	}
	if s.LagSeconds > maxLag.Seconds() {
		s.Problems = append(s.Problems, fmt.Sprintf("a change has been pending for more than %s", maxLag))
	}
}

func (s *Status) describeProgress(p *schedule.Progress, current schedule.Fingerprint, now time.Time) {
	switch {
	case p.Fingerprint.File != current.File:
		s.Activity = "the mapping has not been loaded yet"
	case p.NeedsConfirmation():
		s.Problems = append(s.Problems, loadProblem(p.Load.Deletions))
	case p.Load != nil:
		s.Activity = loading + ": read " + cli.Count(int(p.Load.Rows), "row")
	case p.IsMigrating:
		s.Activity = "migrating the redirects of an earlier release"
	case s.IsMismatched():
	case p.IsRestored:
		s.Activity = "repairing remit after a restore"
	case p.HasUntrackedRevocations() || current.NeedsRescan(p.Fingerprint):
		s.Activity = "new access waits until the tables that have changed without a trigger are read again"
	case p.TransitionProblem != "":
		s.Problems = append(s.Problems, unfinishedDeployment+"; "+p.TransitionProblem)
	case p.IsSwitching():
		s.Activity = "deploying the mapping"
	case p.IsDeploying() && p.HasAllSteps() && now.Sub(p.Deployment.Began) > maxUnreleased:
		s.Problems = append(s.Problems, unfinishedDeployment+"; until then, rejected records are not retried")
	case p.HasUnfinishedRepair() && now.Sub(p.RepairBegan) > maxRepair:
		s.Problems = append(s.Problems, "the search for drift that began at "+p.RepairBegan.UTC().Format(time.RFC3339)+
			" has not ended: check whether the relays are overloaded, or keep restarting")
	}
}

func withheldCause(records int64) string {
	return "a failover has lost the revocation of " + cli.Count(int(records), "record") + ", so that access is withheld"
}

func handMadeCause(records int) string {
	return "the mapping's rules match " + cli.Count(records, "hand-made record") + " that no row yields"
}

func handMadeProblem(records int) string {
	return handMadeCause(records) + ": review that with remit sync diff, and then add rows, revoke it by hand, or run remit sync confirm to delete it"
}

const exceedsUnconfirmed = "more than it may without a confirmation (--max-deletions, and no hand-made record below feature level 34)"

func loadProblem(deletions int64) string {
	return fmt.Sprintf(loading+" would delete or narrow %s, "+exceedsUnconfirmed+", so those revocations and all new access wait: "+
		"review them with remit sync diff, and run remit sync confirm or correct the mapping", cli.Count(int(deletions), "record"))
}
