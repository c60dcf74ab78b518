package transfer

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/proto/reason"
)

// maxChanges is how many changes one call makes. It takes as many principals, with a role and a permission each.
const maxChanges = 10_000

// A writer makes changes under one operation. All of them can be made again: what exists already is no error.
type writer struct {
	c         *api.Connection
	addresses string // all that the user gave
	client    changesv1.ChangesServiceClient
	operation string
	place     string // what the file calls a line
	most      int    // entries in a call
	changed   int
	tokens    []string // of calls that changed something
	bar       *bar
}

// write makes the entries true in as few calls as possible, and in their order.
func (w *writer) write(cmd *cobra.Command, entries []entry) error {
	w.most, w.bar.total = maxChanges, len(entries)
	for done := 0; done < len(entries); {
		w.bar.show(done)
		n := alike(entries[done:min(len(entries), done+w.most)])
		n = planner.Cut(n, len(entries)-done, func(i int) bool { return entries[done+i].joined })
		changes := changesFor(entries[done : done+n])
		applied, err := w.apply(cmd, changes)
		if isTooLarge(err) && n > 1 {
			w.most = n / 2
			continue
		}
		if err != nil {
			w.bar.end()
			if err = w.withLine(err, entries[done:done+n]); done == 0 {
				return err
			}
			next := "run the same command again to continue"
			if api.IsMapped(err) {
				next = "take the mapping's records out of the import, then " + next
			}
			return &cli.Failure{Message: err.Error(), Cause: err, Hint: fmt.Sprintf("%d of %d are done: %s", done, len(entries), next)}
		}
		w.count(applied, n)
		done += n
	}
	w.bar.end()
	return nil
}

// withLine names the line of a link, a display name or a path without a type that a node rejected. Only the node knows the key's
// permissions, and all stored links.
func (w *writer) withLine(err error, call []entry) error {
	number := reason.Metadata(err)[fsm.PartNumber]
	i, _ := strconv.Atoi(number)
	isMisfit := reason.Of(err) == "TYPE_MISMATCH"
	if about := reason.Metadata(err); isMisfit && (i < 1 || i > len(call) || call[i-1].parent == "") { // memberships can shift the number
		i = 1 + slices.IndexFunc(call, func(e entry) bool { return !e.revoked && e.resource == about["resource"] })
	}
	if i < 1 || i > len(call) || call[i-1].parent+call[i-1].name == "" && !isMisfit || call[i-1].line == 0 {
		return err
	}
	failure := &cli.Failure{Message: err.Error(), Cause: err}
	if known, ok := errors.AsType[*cli.Failure](err); ok {
		failure = known
	}
	failure.Message = fmt.Sprintf("%s %d: %s", w.place, call[i-1].line, strings.TrimPrefix(failure.Message, "change "+number+": "))
	return failure
}

// alike returns how many of the first entries are all memberships, or none of them. Each take calls of their own, which are quicker.
func alike(entries []entry) int {
	for i := range entries {
		if (entries[i].group == "") != (entries[0].group == "") {
			return i
		}
	}
	return len(entries)
}

// isTooLarge reports whether fewer changes may do: a call is also bounded by its bytes, and by the time that it takes.
func isTooLarge(err error) bool {
	found := reason.Of(err)
	return strings.HasPrefix(found, "REQUEST_TOO_LARGE") || found == "INVALID_BATCH_SIZE" || status.Code(err) == codes.ResourceExhausted && found == ""
}

// apply makes one call. If the node is gone, or the cluster has no leader, it makes it again, and asks the other nodes too.
func (w *writer) apply(cmd *cobra.Command, changes []*changesv1.Change) (applied *changesv1.ApplyResponse, err error) {
	request := &changesv1.ApplyRequest{ProjectName: w.c.Project, Changes: changes, Operation: w.operation}
	ctx := api.WithRequestID(cmd.Context()) // so that a call whose answer was lost is not made twice
	attempt := func(client changesv1.ChangesServiceClient) error {
		applied, err = client.Apply(ctx, request)
		return err
	}
	began, told := time.Now(), false
	for attempt(w.client) != nil && api.IsPassing(err) && time.Since(began) < api.OutagePatience {
		if !told {
			w.bar.end()
			cmd.PrintErrf("waiting: %v\n", err)
			told = true
		}
		if cli.Sleep(cmd.Context(), time.Second) != nil {
			return nil, err
		}
		w.c.Addr = w.addresses
		again := api.Dialled(w.c, changesv1.NewChangesServiceClient, func(_ *cobra.Command, client changesv1.ChangesServiceClient, _ []string) error {
			return attempt(client)
		})
		if failed := again(cmd, nil); failed == nil {
			return applied, nil
		}
	}
	return applied, err
}

// count counts what a call for some entries has changed.
func (w *writer) count(applied *changesv1.ApplyResponse, entries int) {
	before := w.changed
	for _, result := range applied.GetResults() {
		switch r := result.Result.(type) {
		case *changesv1.Result_Grant:
			w.changed += one(r.Grant.Changed == nil || *r.Grant.Changed) // a key that may not read grants is not told
		case *changesv1.Result_Revoke:
			w.changed += one(r.Revoke.Changed == nil || *r.Revoke.Changed)
		case *changesv1.Result_StopOnResource:
			w.changed += one(r.StopOnResource.Changed == nil || *r.StopOnResource.Changed)
		case *changesv1.Result_StartOnResource:
			w.changed += one(r.StartOnResource.Changed == nil || *r.StartOnResource.Changed)
		case *changesv1.Result_LinkResource:
			w.changed += one(r.LinkResource.Changed == nil || *r.LinkResource.Changed)
		case *changesv1.Result_UnlinkResource:
			w.changed += one(r.UnlinkResource.Changed == nil || *r.UnlinkResource.Changed)
		case *changesv1.Result_PutLink:
			w.changed += one(r.PutLink.Changed == nil || *r.PutLink.Changed)
		case *changesv1.Result_DeleteLink:
			w.changed += one(r.DeleteLink.Changed == nil || *r.DeleteLink.Changed)
		case *changesv1.Result_SetDisplayName:
			w.changed += one(r.SetDisplayName.Changed == nil || *r.SetDisplayName.Changed)
		case *changesv1.Result_SetPrincipalName:
			w.changed += one(r.SetPrincipalName.Changed == nil || *r.SetPrincipalName.Changed)
		case *changesv1.Result_AddMembers:
			w.changed += int(r.AddMembers.GetAdded())
		}
	}
	if len(applied.GetResults()) == 0 { // too many for an answer, or sent again
		w.changed += entries
	}
	if w.changed > before && !slices.Contains(w.tokens, applied.GetToken()) {
		w.tokens = append(w.tokens, applied.GetToken())
	}
}

func one(yes bool) int {
	if yes {
		return 1
	}
	return 0
}

// A bar shows at a terminal how much is done.
type bar struct {
	cmd   *cobra.Command
	total int
	shown bool
}

func (b *bar) show(done int) {
	if b.total < maxChanges || !cli.IsTerminal(b.cmd.ErrOrStderr()) {
		return
	}
	const width = 30
	full := width * done / b.total
	b.cmd.PrintErrf("\r[%s%s] %d of %d", strings.Repeat("#", full), strings.Repeat(" ", width-full), done, b.total)
	b.shown = true
}

// end leaves the line to others.
func (b *bar) end() {
	if b.shown {
		b.cmd.PrintErr("\r\x1b[K")
	}
	b.shown = false
}
