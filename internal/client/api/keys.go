package api

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
)

// FindKey resolves what follows "key:" in a principal: the ID of a key, or the name of a valid one. It searches the project, and then the
// organisation's keys. It returns nil if it finds none, but the caller may not list them all.
func (c *Connection) FindKey(cmd *cobra.Command, name string) (*organisationv1.APIKey, error) {
	client := organisationv1.NewOrganisationServiceClient(c.Node())
	isDenied := false
	for _, project := range []string{c.Project, AdminProject} {
		all, err := Collect(cmd.Context(), All(), client.ListAPIKeys, &organisationv1.ListAPIKeysRequest{ProjectName: project})
		if IsDenied(err) {
			isDenied = true
			continue
		}
		if err != nil {
			return nil, err
		}
		found := slices.DeleteFunc(all.ApiKeys, func(key *organisationv1.APIKey) bool {
			return !strings.EqualFold(key.Id, name) && (key.Name != name || key.Invalidated)
		})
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
