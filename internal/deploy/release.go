package deploy

import (
	"cmp"
	"context"
	"fmt"
	"maps"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/policy"
	"github.com/remit-io/remit/internal/relay/remote"
)

// Release takes definitions, types or mappings out of a deployment's record, and changes nothing else. They are then nobody's, until a
// deployment declares them. Giving them to another one directly would let its next deployment delete them, if its files still lacked them.
func Release(ctx context.Context, project *remote.Project, deployment string, released []policy.Declaration) error {
	return changeRecord(ctx, project, deployment, func(r *record, l *lock) error {
		rest := maps.Clone(r.Declarations)
		for _, whole := range released {
			isDefinition := whole.Part == ""
			if !r.Declarations[whole] && !(isDefinition && r.Declarations[policy.UseOf(whole.Record)]) {
				return &cli.Failure{
					Message: fmt.Sprintf("nothing was changed: the deployment %s does not declare %s", cli.Name(deployment), whole),
					Hint:    "remit deployment show lists what it declares",
				}
			}
			maps.DeleteFunc(rest, func(d policy.Declaration, _ bool) bool { return d.BelongsTo(whole) })
			if isDefinition { // both last until its next deployment
				rest[policy.UseOf(whole.Record)] = true
				rest[policy.Declaration{Record: whole.Record, Part: fsm.ReleasedPart}] = true
			}
		}
		return r.replace(ctx, l, rest, nil)
	})
}

// Forget deletes the record of a deployment, and leaves all that it has written.
func Forget(ctx context.Context, project *remote.Project, deployment string) error {
	return changeRecord(ctx, project, deployment, func(r *record, l *lock) error { return r.delete(ctx, l) })
}

// changeRecord waits for a running deployment, whose plan depends on all records.
func changeRecord(ctx context.Context, project *remote.Project, deployment string, change func(*record, *lock) error) (err error) {
	l, err := awaitLock(ctx, project, func() {})
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, l.release(ctx, false)) }()
	all, err := policy.ReadDeployments(ctx, project.Conn, project.Name)
	if err != nil {
		return err
	}
	r, _ := splitRecords(all, deployment)
	if r.Declarations == nil {
		return fsm.ErrDeploymentNotFound(deployment)
	}
	return change(&r, l)
}

// RetiredFiles are those of a deployment that declares nothing any more.
func RetiredFiles(deployment string) *Files {
	return &Files{Layout: Layout{Deployment: deployment}, Policy: policy.EmptyPolicy()}
}
