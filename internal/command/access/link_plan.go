package access

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// A linkRequest is what the arguments of remit resource link ask for.
type linkRequest struct {
	child     string
	to, from  cli.Resource
	limits    linkLimits
	removed   []string // the flags of the limits that the replaced link loses
	until     cli.End
	keepOther bool
}

// A linkStep adds one link.
type linkStep struct {
	link     *permissionsv1.Link
	previous *permissionsv1.Link // the link that it replaces, or nil
}

func (r *linkRequest) check() error {
	if r.to == "" {
		return cli.Usagef("--to is required: specify the parent")
	}
	for _, name := range r.removed {
		switch {
		case name != holdersOfFlag && name != upToFlag:
			return cli.Usagef("--remove-limit %s: must be %s or %s", cli.ShellWord(name), holdersOfFlag, upToFlag)
		case r.from == "":
			return cli.Usagef("--remove-limit requires --from: specify the parent of the link that has the limit")
		case name == holdersOfFlag && r.limits.holdersOf != "", name == upToFlag && r.limits.upTo != "":
			return cli.Usagef("--remove-limit %s cannot be combined with --%s", name, name)
		}
	}
	return nil
}

// setsLimits reports whether any flag is about a limit.
func (r *linkRequest) setsLimits() bool { return !r.limits.isZero() || len(r.removed) > 0 }

// plan returns the steps for a resource with some stored links. Each names the exact link that it replaces, so if that has changed since it
// was read, or could not be read, the write fails instead of dropping a limit.
func (r *linkRequest) plan(stored []*permissionsv1.Link) ([]linkStep, error) {
	if r.from == "" {
		return []linkStep{{link: r.limits.between(r.child, string(r.to))}}, nil
	}
	replaced := linksTo(stored, string(r.from))
	if len(replaced) == 0 {
		replaced = append(replaced, linkLimits{}.between(r.child, string(r.from)))
	}
	if len(replaced) > 1 && r.setsLimits() {
		return nil, &cli.Failure{
			Message: fmt.Sprintf("nothing changed: %s has %d links to %s, so it is unclear whose limits to change: %s",
				cli.Name(r.child), len(replaced), cli.Name(string(r.from)), listTerms(replaced)),
			Hint: "remove all but one first: remit resource unlink selects a link with --holders-of, --up-to or --without-limits",
		}
	}
	return cli.Map(replaced, func(previous *permissionsv1.Link) linkStep {
		return linkStep{link: r.limitsAfter(previous).between(r.child, string(r.to)), previous: previous}
	}), nil
}

// limitsAfter returns the limits of the link that replaces another. It keeps those that no flag mentions.
func (r *linkRequest) limitsAfter(previous *permissionsv1.Link) linkLimits {
	kept := limitsOf(previous)
	if slices.Contains(r.removed, holdersOfFlag) {
		kept.holdersOf = ""
	}
	if slices.Contains(r.removed, upToFlag) {
		kept.upTo = ""
	}
	return linkLimits{cmp.Or(r.limits.holdersOf, kept.holdersOf), cmp.Or(r.limits.upTo, kept.upTo)}
}

// otherLinks returns the stored links to the new parent that the steps neither replace nor repeat.
func (r *linkRequest) otherLinks(stored []*permissionsv1.Link, steps []linkStep) []*permissionsv1.Link {
	return slices.DeleteFunc(linksTo(stored, string(r.to)), func(other *permissionsv1.Link) bool {
		return slices.ContainsFunc(steps, func(s linkStep) bool { return s.previous == other || limitsOf(s.link) == limitsOf(other) })
	})
}

// rejectOthers is the error for a link beside others. Whichever is the wider one makes the limits of the rest ineffective.
func (r *linkRequest) rejectOthers(c *api.Connection, others []*permissionsv1.Link) error {
	const keep = "--keep-other-links adds this link beside it"
	failure := &cli.Failure{
		Message: fmt.Sprintf("nothing changed: %s is already linked to %s %s, and access through several links adds up",
			cli.Name(r.child), cli.Name(string(r.to)), listTerms(others)),
		Hint: "remit resource unlink removes that link; " + keep,
	}
	if r.from != "" || len(others) > 1 {
		return failure
	}
	flags := append([]string{"--to", string(r.to), "--from", string(r.to)}, r.limits.flags()...)
	if r.limits.holdersOf == "" && others[0].GetHoldersOf() != "" {
		flags = append(flags, "--remove-limit", holdersOfFlag)
	}
	if r.limits.upTo == "" && others[0].GetUpTo() != "" {
		flags = append(flags, "--remove-limit", upToFlag)
	}
	if !r.until.IsZero() {
		flags = append(flags, "--until", r.until.String())
	}
	failure.Hint = "to replace that link, run: " + c.Command("resource link", []string{r.child}, flags...) + "\n" + keep
	return failure
}

// changes returns one for each step. A permanent link without limits uses the call that every feature level accepts. Unless
// the command knows the other links to the parent, the node rejects it if it would lift their limits.
func (r *linkRequest) changes(project string, steps []linkStep, knowsOthers bool) []*changesv1.Change {
	hasLimits := api.HasLimits(steps[0].link) || api.HasLimits(steps[0].previous)
	expires := !r.until.IsZero() || steps[0].previous.GetUntil() != nil
	if len(steps) > 1 || hasLimits || expires {
		return cli.Map(steps, func(s linkStep) *changesv1.Change { return r.putLink(project, s) })
	}
	return []*changesv1.Change{{Change: &changesv1.Change_LinkResource{LinkResource: &changesv1.LinkResourceRequest{
		ProjectName: project, ResourceUri: r.child, ParentUri: string(r.to), PreviousParentUri: api.Given(string(r.from)),
		OverrideLimits: &knowsOthers,
	}}}}
}

func (r *linkRequest) putLink(project string, s linkStep) *changesv1.Change {
	request := &changesv1.PutLinkRequest{
		ProjectName: project, ResourceUri: r.child, ParentUri: string(r.to), HoldersOf: s.link.HoldersOf, UpTo: s.link.UpTo,
	}
	if s.previous != nil {
		request.Previous = &changesv1.PreviousLink{ParentUri: s.previous.ParentUri, HoldersOf: s.previous.HoldersOf, UpTo: s.previous.UpTo}
	}
	return &changesv1.Change{Until: r.until.InRequest(), Change: &changesv1.Change_PutLink{PutLink: request}}
}
