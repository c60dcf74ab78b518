package policy

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server/seed"
)

// ApplyOptions are the flags of remit apply.
type ApplyOptions struct {
	Path         string
	Prune        bool
	MaxDeletions uint // ignored unless the flag is set
	Preview      api.Preview
	Confirm      cli.Confirmation
}

// Apply updates a project to match a policy file, or applies the saved plan that the argument names.
func Apply(cmd *cobra.Command, c *api.Connection, o *ApplyOptions, args []string) error {
	var f *file
	var p *plan
	var err error
	switch hasPlan := len(args) > 0 && args[0] != ""; {
	case hasPlan && (o.Path != "" || o.Prune):
		return cli.Usagef("a plan already contains all changes: it cannot be combined with -f or --prune")
	case hasPlan:
		if p, err = readPlan(cmd, args[0]); err == nil {
			err = choose(cmd, args[0], p.project)
		}
	default:
		f, err = readFile(cmd, o.Path)
	}
	if err != nil {
		return err
	}
	return dialled(c, func(cmd *cobra.Command, node grpc.ClientConnInterface, _ []string) error {
		if p == nil {
			if p, err = makePlan(c, cmd, node, f, planOptions{prune: o.Prune}); err != nil {
				return err
			}
		}
		if cmd.Flags().Changed("max-deletions") {
			if err := p.limitDeletions(newLooker(cmd.Context(), node, p.project), o.MaxDeletions); err != nil {
				return err
			}
		}
		return p.make(cmd, c, node, &o.Preview, &o.Confirm)
	})(cmd, args)
}

// make makes the changes, once nobody objects to who loses access.
func (p *plan) make(cmd *cobra.Command, c *api.Connection, node grpc.ClientConnInterface, preview *api.Preview, confirm *cli.Confirmation) error {
	if c.Output != cli.AsJSON {
		if err := p.print(cmd); err != nil {
			return err
		}
	}
	if len(p.changes) == 0 {
		if c.Output == cli.AsJSON {
			return c.Print(cmd, &changesv1.ApplyResponse{Token: p.token}, nil)
		}
		return nil
	}
	preview.OnlyAdds = !p.takesAway()
	if done, err := preview.Try(c, cmd, p.changes...); done || err != nil {
		return err
	}
	if err := preview.Agree(cmd, confirm); err != nil {
		return err
	}
	setsTypes := slices.ContainsFunc(p.changes, func(c *changesv1.Change) bool { return c.GetSetResourceTypes() != nil }) // which can reject checks
	if preview.IsUnknown() && (!preview.OnlyAdds || setsTypes) && cli.IsTerminal(cmd.InOrStdin()) && c.Output != cli.AsJSON {
		if err := confirm.Agree(cmd, "The preview could not determine who loses access.", "some principals may lose access"); err != nil {
			return err
		}
	}
	m := &maker{cmd: cmd, client: changesv1.NewChangesServiceClient(node), everywhere: c.Everywhere, plan: p}
	if err := m.apply(); err != nil {
		return err
	}
	defer preview.HintAtUndo(c, cmd, m.tokens...)
	return c.Print(cmd, m.last, func() error {
		if p.isSaved { // applying it again can succeed, and change nothing
			switch changed, isKnown := changedAnything(m.last); {
			case isKnown && !changed:
				return cli.WriteLines(cmd, []string{fmt.Sprintf("project %s already matches the plan", cli.Name(p.project))})
			case !isKnown && c.EventAt(cmd, m.last.GetToken()) == nil: // there is no event, or the key may not read it
				return cli.WriteLines(cmd, []string{fmt.Sprintf("project %s matches the plan", cli.Name(p.project))})
			}
		}
		return cli.WriteLines(cmd, []string{fmt.Sprintf("applied to project %s: %s", cli.Name(p.project), cli.Count(len(p.lines), "change"))})
	})
}

// changedAnything reports whether a transaction changed something. Only some kinds of results say so, and a retry has none.
func changedAnything(applied *changesv1.ApplyResponse) (changed, isKnown bool) {
	isKnown = len(applied.GetResults()) > 0
	for _, result := range applied.GetResults() {
		result.ProtoReflect().Range(func(kind protoreflect.FieldDescriptor, value protoreflect.Value) bool {
			if kind.Name() == "require" {
				return true
			}
			if field := kind.Message().Fields().ByName("changed"); field != nil && value.Message().Has(field) {
				changed = changed || value.Message().Get(field).Bool()
			} else {
				isKnown = false
			}
			return true
		})
	}
	return changed, changed || isKnown
}

// takesAway reports whether a plan may take access away.
func (p *plan) takesAway() bool {
	return slices.ContainsFunc(p.changes, func(c *changesv1.Change) bool {
		d := planner.DirectionOfChange(c)
		return d.MayRemove && (!d.MayAdd || !p.onlyAdds)
	})
}

// A maker makes the changes of a plan.
type maker struct {
	*plan
	cmd        *cobra.Command
	client     changesv1.ChangesServiceClient
	everywhere bool
	// surround can add changes to each call.
	surround func(part []*changesv1.Change) []*changesv1.Change
	// beforeDeletion can reject a later call that deletes a definition, and so whatever names that by then.
	beforeDeletion func() error
	checkedAt      string   // the token before its latest call
	tokens         []string // of the answers
	last           *changesv1.ApplyResponse
}

// apply makes all changes in one call or, if that has no room for them, in a few that are one operation. A saved plan always has room.
func (m *maker) apply() error {
	parts, operation := m.parts(), ""
	if len(parts) > 1 {
		operation = seed.NewID().String()
		if err := m.requireScopes(); err != nil {
			return err
		}
	}
	for i, part := range parts {
		if m.surround != nil {
			part = m.surround(part)
		}
		send := func(conditions ...*changesv1.Change) (*changesv1.ApplyResponse, error) {
			return m.client.Apply(m.cmd.Context(), &changesv1.ApplyRequest{
				ProjectName: m.project, Changes: append(conditions, part...), Everywhere: m.everywhere, Operation: operation,
			})
		}
		var err error
		switch {
		case i > 0 && m.beforeDeletion != nil && slices.ContainsFunc(part, deletesDefinition):
			err = m.sendDeletions(send)
			if rejected, isOne := errors.AsType[rejectedDeletion](err); isOne {
				return rejected.error
			}
		case i > 0: // a condition would find what the earlier calls changed
			m.last, err = send()
		case m.isSaved:
			m.last, err = send(api.EffectUnchangedSince(m.token))
		default:
			m.last, err = send(api.UnchangedSince(m.token))
		}
		if err != nil {
			return m.explain(err, parts[:i], parts[i:])
		}
		m.tokens = append(m.tokens, m.last.GetToken())
	}
	return nil
}

func deletesDefinition(c *changesv1.Change) bool {
	return c.GetDeleteRole() != nil || c.GetDeletePermission() != nil || c.GetDeleteGroup() != nil
}

// A rejectedDeletion is the error of beforeDeletion.
type rejectedDeletion struct{ error }

// sendDeletions calls beforeDeletion, unless nothing that matters to the call has changed since the last time. It can read the whole project.
func (m *maker) sendDeletions(send func(conditions ...*changesv1.Change) (*changesv1.ApplyResponse, error)) error {
	if m.checkedAt != "" {
		response, err := send(api.UnchangedSince(m.checkedAt))
		if reason.Of(cause(err)) != "CHANGED_SINCE" {
			m.last = response
			return err
		}
	}
	m.checkedAt = m.last.GetToken()
	if err := m.beforeDeletion(); err != nil {
		return rejectedDeletion{err}
	}
	var err error
	m.last, err = send(api.UnchangedSince(m.checkedAt))
	return err
}

// requireScopes fails if the changes need scopes, and the project cannot have them. Otherwise an apply in several calls would stop halfway.
func (m *maker) requireScopes() error {
	i := slices.IndexFunc(m.changes, func(c *changesv1.Change) bool {
		return c.GetCreateScopedRole() != nil || c.GetCreateScopedGroup() != nil
	})
	if i < 0 {
		return nil
	}
	change := proto.CloneOf(m.changes[i])
	if role := change.GetCreateScopedRole(); role != nil { // whose content may not exist yet
		role.Permissions, role.IncludedRoles = nil, nil
	}
	changes := []*changesv1.Change{change}
	if m.surround != nil { // only a deployment can create what it declares
		changes = m.surround(changes)
	}
	_, err := m.client.Apply(m.cmd.Context(), &changesv1.ApplyRequest{ProjectName: m.project, Changes: changes, DryRun: true})
	if status.Code(err) == codes.FailedPrecondition {
		return err
	}
	return nil
}

// cause is the error that the node returned.
func cause(err error) error {
	if failed, ok := errors.AsType[*cli.Failure](err); ok && failed.Cause != nil {
		return failed.Cause
	}
	return err
}

// explain says what to do after an error, and what is left if some parts were made.
func (m *maker) explain(err error, made, left [][]*changesv1.Change) error {
	failed, ok := errors.AsType[*cli.Failure](err)
	if len(made) > 0 {
		stopped := &cli.Failure{Cause: err, Message: fmt.Sprintf("project %s was only partly updated: request %d of %d failed: %v",
			cli.Name(m.project), len(made)+1, len(made)+len(left), err)}
		if ok && failed.Hint != "" {
			stopped.Hint = failed.Hint + "\n"
		}
		stopped.Hint += "remaining: " + summary(slices.Concat(left...)) +
			"\nno one has gained access beyond what the file grants, but some principals may lack access until the rest is applied" +
			"\nrun the same command again to continue; remit diff lists the remaining changes"
		return stopped
	}
	if ok && reason.Of(failed.Cause) == "CHANGED_SINCE" {
		failed.Message = "nothing was changed: a concurrent change conflicts with this one"
		failed.Hint = "run the command again to compare with the current state"
		if revision := reason.Metadata(failed.Cause)["revision"]; m.isSaved && revision != "" {
			failed.Hint = "remit history shows the conflicting change, at revision " + revision + "\n" + newPlanAdvice
		} else if m.isSaved {
			failed.Message, failed.Hint = "nothing was changed: there have been too many writes since the plan was created to verify that it is still valid", newPlanAdvice
		}
	}
	return err
}

// summary counts changes by their kind, such as "grant: 3, delete role: 1".
func summary(changes []*changesv1.Change) string {
	var kinds []string
	counts := map[string]int{}
	for _, c := range changes {
		message := c.ProtoReflect()
		kind := strings.ReplaceAll(string(message.WhichOneof(message.Descriptor().Oneofs().ByName("change")).Name()), "_", " ")
		if counts[kind]++; counts[kind] == 1 {
			kinds = append(kinds, kind)
		}
	}
	kinds = mapped(kinds, func(kind string) string { return fmt.Sprintf("%s: %d", kind, counts[kind]) })
	return fmt.Sprintf("%s (%s)", cli.Count(len(changes), "change"), strings.Join(kinds, ", "))
}
