package tenantrestore

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/planner/plantext"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server/seed"
)

// A transaction stays within batchSteps and batchBytes, because other writes wait for it. Tests lower this.
var batchSteps = 1000

const (
	batchBytes = 512 << 10
	// previewSteps is higher, because a preview holds up nobody.
	previewSteps = 5000
	// referenceBytes is charged for each name, which keeps a batch within the 20,000 references of a transaction.
	referenceBytes = 32
	// After patientAttempts, a transaction that keeps meeting other tenants' writes is halved, which makes that less likely.
	patientAttempts, maxAttempts = 3, 100
)

// preview has a node validate the first steps, which are usually all, and compute their effect.
func (r *restore) preview(p *plan) error {
	for limit := previewSteps; len(p.steps) > 0; {
		n := nextBatch(p.steps, limit)
		changes, sources := p.changesFor(p.steps[:n])
		tried, err := r.c.DryRun(r.cmd.Context(), r.changes, &changesv1.ApplyRequest{ProjectName: r.c.Project, Changes: changes})
		switch {
		case err == nil:
			if p.effect = tried.Effect; n < len(p.steps) {
				api.MarkUntried(p.effect, false)
			}
			return r.warnOfUndoSize(p, n)
		case reason.Of(err) == "TIMED_OUT":
			p.effect = &changesv1.Effect{More: true, TimedOut: true}
			return r.warnOfUndoSize(p, 0)
		case reason.Of(err) == "REQUEST_TOO_LARGE" && n > 1:
			limit = n / 2
		default:
			if err := p.skip(rejected(err, sources, 0), err); err != nil {
				return failure("nothing changed: ", err, "")
			}
		}
	}
	return nil
}

// warnOfUndoSize estimates the size itself if the node has seen only some steps. The history compresses them, so that is an upper bound.
func (r *restore) warnOfUndoSize(p *plan, previewed int) error {
	large := p.effect.TooLargeToUndo
	if previewed < len(p.steps) {
		limit, err := r.c.HistoryLimit(r.cmd.Context())
		if err != nil {
			return err
		}
		var size int64
		for _, d := range p.steps {
			size += int64(bytesOf(d))
		}
		if size > limit {
			large = &changesv1.TooLargeToUndo{HistoryMaxBytes: &limit, HistoryBytes: &size, Groups: large.GetGroups()}
			p.effect.TooLargeToUndo = large
		}
	}
	api.WarnOfUndoSize(r.cmd, large)
	return nil
}

// apply sends the steps in transactions that form one operation.
func (r *restore) apply(p *plan) error {
	w, operation := &watch{restore: r, token: p.token, checked: p.readAt, own: map[uint64]bool{}}, seed.NewID().String()
	for limit, attempts := batchSteps, 0; p.Applied < len(p.steps); {
		if err := w.check(); err != nil {
			return r.explain(p, err, false)
		}
		left := p.steps[p.Applied:]
		n := nextBatch(left, limit)
		changes, sources := p.changesFor(left[:n])
		applied, err := r.changes.Apply(r.cmd.Context(), &changesv1.ApplyRequest{
			ProjectName: r.c.Project, Changes: append([]*changesv1.Change{api.EffectUnchangedSince(w.token)}, changes...), Operation: operation,
			Everywhere: r.c.Everywhere && n == len(left),
		})
		switch why := reason.Of(err); {
		case err == nil:
			at, err := api.ParsePosition(applied.Token)
			if err != nil {
				return err
			}
			w.own[at.Revision], p.Revision, p.Operation, p.Token = true, at.Revision, operation, applied.Token
			p.Applied, limit, attempts = p.Applied+n, min(2*limit, batchSteps), 0
		case (why == "CHANGED_SINCE" || why == "NAMES_CHANGED") && attempts < maxAttempts:
			if attempts++; attempts > patientAttempts {
				limit = max(1, n/2)
			}
		case why == "REQUEST_TOO_LARGE" && n > 1:
			limit = n / 2
		case why == "NOT_EVERYWHERE": // all is committed
			p.Applied, p.Operation = len(p.steps), operation
			return err
		default:
			if failed := p.skip(rejected(err, sources, 1), err); failed != nil {
				return r.explain(p, failed, r.mayBeCommitted(err))
			}
		}
	}
	return nil
}

// mayBeCommitted reports whether a transaction that failed may have been committed.
func (r *restore) mayBeCommitted(err error) bool {
	return r.cmd.Context().Err() != nil || reason.OutcomeUnknown.Is(err) || reason.Of(err) == ""
}

// nextBatch returns how many steps the next transaction has: at least one.
func nextBatch(left []*planner.Difference, limit int) int {
	bytes := 0
	for i, d := range left {
		if bytes += bytesOf(d); i > 0 && (i == limit || bytes > batchBytes) {
			return planner.Cut(i, len(left), func(i int) bool { return left[i].Joined })
		}
	}
	return len(left)
}

func bytesOf(d *planner.Difference) int {
	bytes := len(d.Principal) + len(d.Resource) + len(d.Name) + len(d.HoldersOf) + len(d.UpTo) + len(d.DisplayName) + referenceBytes
	if role := d.Definition; role != nil {
		for _, text := range slices.Concat(role.Permissions, role.Includes, role.Conditions, planner.Set{role.Description}) {
			bytes += len(text) + referenceBytes
		}
	}
	return bytes
}

// changesFor combines no steps, so that a rejection names exactly one.
func (p *plan) changesFor(steps []*planner.Difference) ([]*changesv1.Change, []*planner.Difference) {
	changes, sources := planner.Changes(steps, nil)
	for _, change := range changes {
		if grant := change.GetGrant(); len(grant.GetRoles()) == 1 && p.roleIDs[grant.Roles[0]] != "" {
			grant.Roles[0] = p.roleIDs[grant.Roles[0]]
		}
		if link := change.GetPutLink(); p.roleIDs[link.GetUpTo()] != "" {
			link.UpTo = new(p.roleIDs[link.GetUpTo()])
		}
	}
	return changes, sources
}

// rejected returns the step that an error is about, or nil. Some preconditions precede the changes.
func rejected(err error, sources []*planner.Difference, preconditions int) *planner.Difference {
	number, _ := strconv.Atoi(reason.Metadata(err)[fsm.PartNumber])
	if len(sources)+preconditions == 1 && reason.Of(err) != "" { // a single change has no number
		number = 1
	}
	if i := number - preconditions - 1; 0 <= i && i < len(sources) {
		return sources[i]
	}
	return nil
}

// omissible maps the rejections that concern only one record, and that would recur in every run, to the reason for leaving it out.
var omissible = map[string]string{"API_KEY_NOT_FOUND": "MISSING", "INVALID_END": "EXPIRED", "LINK_CYCLE": "LINK_CYCLE", "TYPE_MISMATCH": "TYPE_MISMATCH"}

// skip takes a rejected step out of the plan if the result is only less access. Otherwise it returns an error.
func (p *plan) skip(d *planner.Difference, err error) error {
	if d == nil {
		return err
	}
	message := strings.TrimPrefix(status.Convert(err).Message(), fsm.PartNumber+" "+reason.Metadata(err)[fsm.PartNumber]+": ")
	why, isAccess := omissible[reason.Of(err)], d.Kind == planner.Grant || d.Kind == planner.Membership || d.Kind == planner.Link
	switch {
	case why == "EXPIRED" && isAccess && d.Action == planner.Shorten:
		p.leaveOut(d.Record, d.Until, expired)
		d.Action, d.Until = planner.Remove, 0
	case why != "" && (isAccess && !d.Restricts() || d.Kind.IsName()):
		p.leaveOut(d.Record, d.Until, &obstacle{why, cli.InShellWords(message)})
		p.steps = slices.DeleteFunc(p.steps, func(step *planner.Difference) bool { return step == d })
	default:
		failed := cli.Hinted(err, "")
		failed.Message, failed.Hint = "cannot "+plantext.ChangeOf(d).String()+": "+cli.InShellWords(message), strings.TrimSpace(failed.Hint)
		return failed
	}
	return nil
}

// explain says how far a restore got, and what to do.
func (r *restore) explain(p *plan, err error, isUncertain bool) error {
	if why := reason.Of(err); p.Applied == 0 && !isUncertain && (why == "" || why == "CHANGED_SINCE") {
		return failure("nothing changed: ", err, "run the command again to compare with the current state")
	} else if p.Applied == 0 && !isUncertain {
		return failure("nothing changed: ", err, "")
	}
	hint := "nobody has access that neither the source nor the earlier state gave, but some principals may lack access until the rest is applied" +
		"\nrun the same command again to continue"
	if !r.Readmit {
		hint += "; those who have lost access by now may need --readmit"
	}
	if p.Applied > 0 {
		hint += "\nto undo this part: " + r.undoCommand(p.Revision)
	}
	done := fmt.Sprintf("%d of %s applied", p.Applied, cli.Count(len(p.steps), "change"))
	if isUncertain {
		done = "at least " + done
	}
	return failure(fmt.Sprintf("%s was not fully restored (%s): ", cli.Name(p.Tenant), done), err, hint)
}

func failure(prefix string, err error, hint string) error {
	failed := cli.Hinted(err, hint)
	failed.Message, failed.Hint = prefix+failed.Message, strings.TrimSpace(failed.Hint)
	return failed
}

func (r *restore) undoCommand(revision uint64) string {
	return r.c.Command("undo", []string{strconv.FormatUint(revision, 10)})
}
