// Package deploy has remit deploy and remit dev, which make a cluster and a database match an application's files.
package deploy

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/deploy"
	"github.com/remit-io/remit/internal/relay/dburl"
	"github.com/remit-io/remit/internal/relay/remote"
	"github.com/remit-io/remit/internal/relay/store"
	"github.com/remit-io/remit/proto/reason"
)

type deployOptions struct {
	connection *api.Connection
	generate   deploy.Generator

	dir, database   string
	dryRun, check   bool
	confirm         cli.Confirmation
	acceptsDataLoss bool
	maxDeletions    uint
	wait            time.Duration
}

// NewCommand returns remit deploy.
func NewCommand(c *api.Connection, generate deploy.Generator) *cobra.Command {
	o := &deployOptions{connection: c, generate: generate, confirm: cli.Confirmation{Verb: "deploy"}}
	cmd := &cobra.Command{
		Use:        "deploy",
		SuggestFor: []string{"migrate", "push", "rollback"},
		Short:      "Deploy a policy file and a mapping",
		Long: `Applies policy.yaml to the project and, if you have a mapping.yaml, installs that mapping in your
PostgreSQL database. To use other file names, set them in remit.yaml. The command prints one plan for
both files, and returns when both have taken effect. With a mapping, run it after your migrations, and
connect as the owner of the mapped tables.

The policy's tests run first, also with --dry-run and --check. If one fails, nothing is changed.

During a deployment, nobody has more access than the old or the new files give, and requests are served
unless the plan says otherwise. It is safe to repeat a deployment, to interrupt it, or to run two at
once. To roll back, deploy the previous files.

A role gets exactly the permissions of the file, and nobody can rename or widen it by hand afterwards.
Anything else is removed only if an earlier version of the files declared it. For example, a role that
somebody created by hand is kept. The plan lists such differences.

Several teams can deploy to one project. Each names its deployment in remit.yaml, as in
deployment: billing, and can use what the others define. See remit deployment --help.

In a terminal, the command asks for confirmation if anybody would lose access. Without a terminal, as in
CI, it requires --yes if it would delete more records than --max-deletions allows, if it would remove
a permission that was added to a role by hand, or if requests would fail during the deployment. A
deletion that a rollback cannot restore requires --accept-data-loss.

If the database still has an outbox of an earlier release, the command fails while that has undelivered
rows, or cannot be read.

The exit code is 0 on success, 1 if --check finds a difference, and 2 on error.`,
		Example: `  remit deploy --dry-run
  remit deploy --reason "release 4.2"
  remit deploy --check`,
		Args: cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error { return o.run(cmd) },
	}
	c.AddFlags(cmd)
	c.AddReasonFlags(cmd)
	addDirFlag(cmd, &o.dir)
	addDatabaseFlag(cmd, &o.database)
	flags := cmd.Flags()
	flags.BoolVar(&o.dryRun, "dry-run", false, "show the plan, and who would gain or lose access, without changing anything")
	cli.AddDetailsFlag(cmd)
	flags.BoolVar(&o.check, "check", false, "change nothing, and fail if the project, the database or the generated code differs from the files")
	o.confirm.AddFlag(cmd)
	flags.BoolVar(&o.acceptsDataLoss, "accept-data-loss", false, "allow deletions that a rollback cannot restore, such as manual grants of a deleted role")
	flags.UintVar(&o.maxDeletions, "max-deletions", 100, "ask for confirmation if more than this `number` of records would be deleted")
	flags.DurationVar(&o.wait, "wait", time.Hour, "time limit for the deployment")
	return cmd
}

func addDirFlag(cmd *cobra.Command, dir *string) {
	cmd.Flags().StringVar(dir, "dir", ".", "`directory` that contains policy.yaml and mapping.yaml, or remit.yaml")
	cli.MarkDirectory(cmd, "dir")
}

func addDatabaseFlag(cmd *cobra.Command, url *string) {
	cmd.Flags().StringVar(url, "database", "", "PostgreSQL `URL`; prefer the environment variable, because other users of this machine can see flags")
	cli.OfferEnv(cmd.Flags(), "database")
}

func (o *deployOptions) run(cmd *cobra.Command) error {
	if o.wait <= 0 {
		return cli.Usagef("invalid --wait %s: expected a positive duration, such as 10m", o.wait)
	}
	layout, err := deploy.ReadLayout(cmd, o.dir)
	if err != nil {
		return err
	}
	files, err := deploy.ReadFiles(cmd, layout)
	if err != nil {
		return err
	}
	if err := chooseProject(cmd, files); err != nil {
		return err
	}
	outdated, err := o.outdatedCode(cmd, files)
	if err != nil {
		return err
	}
	d := &deploy.Deployer{Cmd: cmd, Connection: o.connection, Files: files, Say: func(line string) { cmd.PrintErrln(line) }}
	if files.HasMapping() {
		if o.database == "" {
			return cmp.Or(files.Misfit, cli.Usagef("%s needs a PostgreSQL URL: set REMIT_DATABASE or --database", cli.Name(files.Mapping)))
		}
		url, err := dburl.Parse(o.database)
		if err != nil {
			return cli.Usagef("%v", err)
		}
		d.SearchPaths = url.SearchPaths()
		pool, err := store.OpenPool(cmd.Context(), url, store.PoolOptions{})
		if err != nil {
			return cli.Usagef("%v", err)
		}
		defer pool.Close()
		d.Database = store.New(pool, files.MappingSchema)
	}
	if err := o.requireDrainedOutboxes(cmd, files); err != nil {
		return err
	}
	return withNode(o.connection, func(cmd *cobra.Command, node grpc.ClientConnInterface, _ []string) error {
		d.Node = node
		if o.dryRun || o.check {
			return explainLevel(o.show(cmd, d, outdated))
		}
		return explainLevel(o.deploy(cmd, d, outdated))
	})(cmd, nil)
}

// explainLevel is for a cluster that cannot store deployments yet. It rejects the first write, or already the dry run.
func explainLevel(err error) error {
	if reason.Of(err) != "LEVEL_TOO_LOW" && status.Code(err) != codes.Unimplemented {
		return err
	}
	return &cli.Failure{
		Message: "nothing was changed: remit deploy needs a cluster at feature level 34",
		Hint:    "upgrade every node, and remove --max-level; until then, deploy with the CLI of the previous release",
		Cause:   err,
	}
}

// requireDrainedOutboxes also looks without a mapping, since an application may have only an outbox. A policy alone needs no database,
// so it can be deployed while that is unreachable.
func (o *deployOptions) requireDrainedOutboxes(cmd *cobra.Command, files *deploy.Files) error {
	if o.database == "" {
		return nil
	}
	outboxes, err := findOutboxes(cmd.Context(), o.database)
	if err != nil && files.HasMapping() {
		return err
	}
	if err != nil {
		cmd.PrintErrln("warning: cannot tell whether the database has an outbox with undelivered rows:", cli.Printable(err.Error()))
	}
	problems := ""
	for _, outbox := range outboxes {
		if outbox.IsDrained() {
			cmd.PrintErrln("warning:", cli.Printable(outbox.Advice()))
		} else {
			problems += "\n  " + cli.Printable(outbox.Advice())
		}
	}
	if problems != "" {
		return &cli.Failure{Message: "nothing was changed:" + problems}
	}
	return nil
}

func findOutboxes(ctx context.Context, text string) ([]store.Outbox, error) {
	url, err := dburl.Parse(text)
	if err != nil {
		return nil, err
	}
	pool, err := store.OpenPool(ctx, url, store.PoolOptions{})
	if err != nil {
		return nil, err
	}
	defer pool.Close()
	return store.FindOutboxes(ctx, pool)
}

func chooseProject(cmd *cobra.Command, files *deploy.Files) error {
	if err := files.Policy.Choose(cmd); err != nil {
		return err
	}
	if project := files.Project(); project != "" && !cmd.Flag("project").Changed {
		return cmd.Flags().Set("project", project)
	}
	return nil
}

func (o *deployOptions) outdatedCode(cmd *cobra.Command, files *deploy.Files) (paths []string, _ error) {
	for _, file := range files.Generate {
		isCurrent, err := o.generate(cmd, files.Policies(), file, true)
		if err != nil {
			return nil, err
		}
		if !isCurrent {
			paths = append(paths, cli.Name(file.File))
		}
	}
	return paths, nil
}

func (o *deployOptions) show(cmd *cobra.Command, d *deploy.Deployer, outdated []string) error {
	purpose := deploy.Check
	if o.dryRun {
		purpose = deploy.DryRun
	}
	p, err := d.Plan(cmd.Context(), purpose)
	if err != nil {
		return err
	}
	report := o.describe(cmd, p, outdated)
	summary := unchangedSummary(p, report)
	if p.HasChanges() {
		summary = "deploying would change project " + cli.Name(report.Project) + o.neededFlags(p)
	}
	if err := o.conclude(cmd, report, summary); err != nil {
		return err
	}
	if o.check && (p.Differs() || len(outdated) > 0) {
		return cli.ErrDiffers
	}
	return nil
}

func unchangedSummary(p *deploy.Plan, report *deploy.Report) string {
	if p.Differs() || len(report.Outdated) > 0 {
		return "nothing to deploy to project " + cli.Name(report.Project) + ", but the differences above remain"
	}
	return "project " + cli.Name(report.Project) + " matches the files: nothing to deploy"
}

func (o *deployOptions) neededFlags(p *deploy.Plan) string {
	switch {
	case len(p.Unrestorable) > 0 && o.risk(p) != "":
		return ", and needs --yes and --accept-data-loss"
	case len(p.Unrestorable) > 0:
		return ", and needs --accept-data-loss"
	case o.risk(p) != "":
		return ", and needs --yes"
	default:
		return ""
	}
}

// describe prints a plan for people.
func (o *deployOptions) describe(cmd *cobra.Command, p *deploy.Plan, outdated []string) *deploy.Report {
	report := p.Report(o.connection.Details)
	report.Outdated = append(report.Outdated, outdated...)
	for _, warning := range report.Warnings {
		cmd.PrintErrln("warning:", cli.Printable(warning))
	}
	if o.connection.Output != cli.AsJSON {
		_ = cli.WriteLines(cmd, report.Lines()) // conclude fails then too
	}
	return report
}

func (o *deployOptions) conclude(cmd *cobra.Command, report *deploy.Report, summary string) error {
	if o.connection.Output == cli.AsJSON {
		return cli.WriteIndented(cmd.OutOrStdout(), report)
	}
	return cli.WriteLines(cmd, []string{summary})
}

func (o *deployOptions) deploy(cmd *cobra.Command, d *deploy.Deployer, outdated []string) error {
	standIn := &deploy.LocalRelay{Config: deploy.RelayConfig(d.Database, &remote.Project{Conn: d.Node, Name: o.connection.Project}, "deploy/"+rand.Text()[:8])}
	standIn.Config.IsTemporary = true
	standIn.Config.Logger = slog.New(slog.NewTextHandler(cmd.ErrOrStderr(), &slog.HandlerOptions{Level: slog.LevelError}))
	defer standIn.Stop()
	d.Relay = standIn

	ctx, cancel := context.WithTimeout(cmd.Context(), o.wait)
	defer cancel()
	var report *deploy.Report
	p, err := d.Run(ctx, func(p *deploy.Plan) error {
		report = o.describe(cmd, p, outdated)
		return o.review(cmd, p)
	})
	if err != nil && report != nil && o.connection.Output == cli.AsJSON { // a pipeline can then show what needs approval
		_ = o.conclude(cmd, report, "") // the first error matters more
	}
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return &cli.Failure{Message: fmt.Sprintf("--wait %s is over: %v", o.wait, err), Hint: "run remit deploy again to continue", Cause: err}
	}
	if err != nil {
		return err
	}
	if standIn.IsAlone(ctx) {
		cmd.PrintErrln("warning: no relay was running, so this command stood in for one: run remit sync, or changed rows will not reach remit")
	}
	report.IsDeployed = true
	summary := unchangedSummary(p, report)
	if p.HasChanges() {
		summary = "deployed to project " + cli.Name(report.Project)
	}
	return o.conclude(cmd, report, summary)
}

// risk says what needs a confirmation even without a terminal.
func (o *deployOptions) risk(p *deploy.Plan) string {
	if deletions := p.Deletions(); uint(deletions) > o.maxDeletions {
		return fmt.Sprintf("this deletes or narrows %s, more than --max-deletions %d", cli.Count(deletions, "record"), o.maxDeletions)
	}
	if p.MayBeOfAnotherApplication() {
		return "this replaces all that the previous deployment has declared (a second application needs its own name in remit.yaml, as in deployment: billing)"
	}
	if handAdded := p.HandAdded(); len(handAdded) > 0 {
		return "this removes what was added to roles by hand, such as " + handAdded[0]
	}
	if disruptions := p.Disruptions(); len(disruptions) > 0 {
		return disruptions[0]
	}
	return ""
}

// reviewLosses asks about what no rollback restores.
func (o *deployOptions) reviewLosses(cmd *cobra.Command, p *deploy.Plan) error {
	if len(p.Unrestorable) > 0 && !o.acceptsDataLoss {
		deed := fmt.Sprintf("this deletes %s that no rollback restores, such as %s", cli.Count(len(p.Unrestorable), "record"), p.Unrestorable[0])
		if !cli.IsTerminal(cmd.InOrStdin()) {
			return &cli.Failure{Message: "nothing was changed: " + deed, Hint: "remit export saves them, and --accept-data-loss deletes them"}
		}
		question := "Delete " + cli.Count(len(p.Unrestorable), "record") + " for good?"
		if err := new(cli.Confirmation).Agree(cmd, question, deed); err != nil {
			return &cli.Failure{Message: "not confirmed, so nothing was changed: " + deed, Cause: err}
		}
	}
	return nil
}

func (o *deployOptions) review(cmd *cobra.Command, p *deploy.Plan) error {
	if err := o.reviewLosses(cmd, p); err != nil {
		return err
	}
	deed := o.risk(p)
	if cli.IsTerminal(cmd.InOrStdin()) && p.HasChanges() && p.MayTakeAccess() {
		deed = cmp.Or(deed, "some principals may lose access")
	}
	if deed == "" {
		return nil
	}
	return o.confirm.Agree(cmd, "Deploy, although "+deed+"?", deed)
}
