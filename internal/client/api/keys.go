package api

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
)

// FindKey resolves what follows "key:" in a principal: the ID of a key, or the name of a valid one. It searches the project, and then the
// organisation's keys. It returns nil if it finds none, but the caller may not list them all.
func (c *Connection) FindKey(cmd *cobra.Command, name string) (*organisationv1.APIKey, error) {
	isDenied := false
	for _, project := range []string{c.Project, AdminProject} {
		found, err := c.keysMeant(cmd.Context(), project, name)
		if IsDenied(err) {
			isDenied = true
			continue
		}
		if err != nil {
			return nil, err
		}
		if len(found) > 1 {
			return nil, cli.Usagef("%d valid keys are named %s: specify one by ID, as key:ID", len(found), cli.Name(name))
		}
		if len(found) == 1 {
			return found[0], nil
		}
	}
	if isDenied {
		return nil, nil
	}
	return nil, cli.Usagef("no valid key named %s exists in project %s or in the organisation: remit key list shows the keys", cli.Name(name), cli.Name(c.Project))
}

// keysMeant returns the key that has a text as its ID, or else the valid keys that have it as their name.
func (c *Connection) keysMeant(ctx context.Context, project, text string) ([]*organisationv1.APIKey, error) {
	id := strings.ToLower(text)
	if _, isID := fsm.ParseID(id); isID {
		found, err := c.ListKeys(ctx, &organisationv1.ListAPIKeysRequest{ProjectName: project, Id: &id},
			func(key *organisationv1.APIKey) bool { return key.Id == id })
		if err != nil || len(found) > 0 {
			return found, err
		}
	}
	return c.ListKeys(ctx, &organisationv1.ListAPIKeysRequest{ProjectName: project, Name: &text},
		func(key *organisationv1.APIKey) bool { return key.Name == text && !key.Invalidated })
}

// ListKeys returns the wanted keys of all pages. A request's filters are not enough, because an older node ignores them.
func (c *Connection) ListKeys(
	ctx context.Context, request *organisationv1.ListAPIKeysRequest, isWanted func(*organisationv1.APIKey) bool,
) ([]*organisationv1.APIKey, error) {
	all, err := Collect(ctx, All(), organisationv1.NewOrganisationServiceClient(c.Node()).ListAPIKeys, request)
	return slices.DeleteFunc(all.GetApiKeys(), func(key *organisationv1.APIKey) bool { return !isWanted(key) }), err
}
