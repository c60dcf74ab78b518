package undo

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
)

// A trail is what matters of all that a key did since a time, in any project: to undo what it did in one may not be enough.
type trail struct {
	key      tracedKey   // which is empty if it did nothing
	created  []tracedKey // with it
	managed  []string    // the keys whose rights it changed, as principals
	projects []string    // that it changed, other than the one of the undo
	cut      bool        // whether there may be more
}

type tracedKey struct {
	id, name, project string
	revision          uint64 // that created it
	works             bool   // a created key is assumed to, unless its list shows otherwise
	active            bool   // whether it changed something
}

// mostTraced is how many created keys and other projects people hear of.
const mostTraced = 10

// trailOf looks at what a key did, for as long as a note may take. It is empty for an undo by revision.
func trailOf(c *api.Connection, cmd *cobra.Command, request *changesv1.UndoRequest) *trail {
	if request.Key == "" {
		return &trail{}
	}
	t, client := &trail{}, historyv1.NewHistoryServiceClient(c.Node())
	ctx, cancel := api.Aside(cmd.Context())
	defer cancel()
	err := api.EachPage(func(page *paginationv1.PaginationRequest) (*paginationv1.PaginationResponse, error) {
		response, err := client.ListEvents(ctx, &historyv1.ListEventsRequest{
			Key: request.Key, Since: request.Since, Pagination: page, Consistency: organisationv1.Consistency_FULLY_CONSISTENT,
		})
		for _, event := range response.GetEvents() {
			t.add(event, c.Project)
		}
		return response.GetPagination(), err
	})
	t.cut = err != nil || len(t.created) > mostTraced || len(t.projects) > mostTraced
	t.created, t.projects = t.created[:min(len(t.created), mostTraced)], t.projects[:min(len(t.projects), mostTraced)]
	ctx, cancel = api.Aside(cmd.Context()) // the events may have taken all the time
	defer cancel()
	for i, key := range t.created {
		did, err := client.ListEvents(ctx, &historyv1.ListEventsRequest{
			Key: key.id, Since: request.Since, Pagination: &paginationv1.PaginationRequest{Limit: proto.Int32(1)}, MaxChanges: 1,
		})
		t.created[i].active, t.cut = len(did.GetEvents()) > 0, t.cut || err != nil
		t.lookUp(ctx, c, &t.created[i], key.project)
	}
	for _, project := range []string{c.Project, api.AdminProject} {
		if t.key.id != "" && t.key.project == "" {
			t.lookUp(ctx, c, &t.key, project)
		}
	}
	return t
}

func (t *trail) add(e *historyv1.Event, project string) {
	t.key.id, t.key.name = e.GetKeyId(), e.GetKeyName()
	for _, change := range e.GetChanges() {
		other := change.GetProjectName()
		switch {
		case change.GetType() == historyv1.RecordType_API_KEY && change.GetAction() == historyv1.Action_CREATED:
			t.created = append(t.created, tracedKey{id: change.GetId(), name: change.GetRecord().GetName(), project: other, revision: e.GetRevision(), works: true})
		case other == api.AdminProject && change.GetType() == historyv1.RecordType_GRANT:
			t.managed = append(t.managed, change.GetPrincipalId())
		case other != "" && other != project && change.GetType() != historyv1.RecordType_PROJECT && !slices.Contains(t.projects, other):
			t.projects = append(t.projects, other)
		}
	}
}

// lookUp finds out whether a key is one of a project, and still works.
func (t *trail) lookUp(ctx context.Context, c *api.Connection, key *tracedKey, project string) {
	listed, err := organisationv1.NewOrganisationServiceClient(c.Node()).ListAPIKeys(ctx, &organisationv1.ListAPIKeysRequest{
		ProjectName: project, Search: &key.name, Id: &key.id, Pagination: &paginationv1.PaginationRequest{Limit: proto.Int32(api.MaxPage)},
	})
	t.cut, key.works = t.cut || err != nil, key.works && err != nil
	for _, found := range listed.GetApiKeys() {
		if found.GetId() == key.id {
			key.project, key.works = project, !found.GetInvalidated()
		}
	}
}

// invalidation is the command that invalidates a key.
func (k *tracedKey) invalidation(c *api.Connection) string {
	switch k.project {
	case api.AdminProject:
		return cli.Command("admin key invalidate", []string{k.id})
	case c.Project:
		return c.Command("key invalidate", []string{k.id})
	}
	return cli.Command("key invalidate", []string{k.id}, "--project", k.project)
}

// invalidated says what becomes of the keys that were created.
func (t *trail) invalidated(c *api.Connection, conflicts []*changesv1.Conflict, dryRun bool) (lines []string) {
	for _, key := range t.created {
		line := fmt.Sprintf("key %s, created by %s, ", cli.Name(key.name), cli.Name(t.key.name))
		stays := key.project != c.Project || slices.ContainsFunc(conflicts, func(c *changesv1.Conflict) bool { return c.Revision == key.revision })
		switch {
		case stays && key.works:
			line += "still works: " + key.invalidation(c)
		case !key.works:
			line += "is already invalid"
		case dryRun:
			line += "would be invalidated"
		default:
			line += "was invalidated"
		}
		lines = append(lines, line)
	}
	return lines
}

// say says on stderr which keys an undo invalidates, or has invalidated, and what is left to do.
func (t *trail) say(c *api.Connection, cmd *cobra.Command, request *changesv1.UndoRequest, conflicts []*changesv1.Conflict, dryRun bool) {
	if t.key.id == "" {
		return
	}
	for _, line := range t.invalidated(c, conflicts, dryRun) {
		cmd.PrintErrln(line)
	}
	name, since := cli.Name(t.key.name), cli.Instant(request.Since)
	if t.key.works {
		cmd.PrintErrf("key %s still works: %s\n", name, t.key.invalidation(c))
	}
	undoIn := cli.Command("undo", nil, "--by", request.Key, "--since", since, "--project")
	ofOthers := func(principal string) bool {
		return !slices.ContainsFunc(t.created, func(key tracedKey) bool { return principal == "key:"+key.id })
	}
	if c.Project != api.AdminProject && slices.ContainsFunc(t.managed, ofOthers) {
		cmd.PrintErrf("key %s also changed admin permissions: %s %s\n", name, undoIn, api.AdminProject)
	}
	for _, project := range t.projects {
		cmd.PrintErrf("key %s also changed project %s: %s %s\n", name, cli.Name(project), undoIn, cli.ShellWord(project))
	}
	for _, key := range t.created {
		if key.active {
			cmd.PrintErrf("key %s also made changes: %s\n", cli.Name(key.name), c.Command("undo", nil, "--by", key.id, "--since", since))
		}
	}
	if t.cut {
		cmd.PrintErrln("there may be more: " + cli.Command("history", nil, "--by", request.Key, "--since", since))
	}
}
