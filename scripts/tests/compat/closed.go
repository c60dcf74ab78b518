package main

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/scripts/framework/harness"
)

// closed closes resources, and grants a role with a condition. Earlier clients know neither. What they list may be an error, but never more
// than a check allows, and what depends on the condition is denied.
func (c *comparison) closed(ctx context.Context) error {
	if c.api.methods["ListResources"] == nil {
		return nil
	}
	earlier, err := c.startSingle(ctx, c.today)
	if err != nil {
		return err
	}
	n, random := earlier.node, rand.New(rand.NewPCG(1, 1))
	if _, err := earlier.call(ctx, `CreatePermission {"project_name":"production","name":"read"}`); err != nil {
		return err
	}
	for _, call := range [][3]string{
		{"POST", "/permissions-service/v1/roles", `{"project_name":"production","name":"reader","permissions":["read"]}`},
		{"PUT", "/access-service/v1/roles/reader/conditions", `{"project_name":"production","conditions":["amount <= 500"]}`},
		{"POST", "/permissions-service/v1/permissions/assign", `{"project_name":"production","user_id":"carl","resource_uri":"/","roles":["reader"]}`},
	} {
		if err := n.today(ctx, call[0], call[1], call[2]); err != nil {
			return err
		}
	}
	resources := []string{"/a", "/b", "/a/a", "/a/b", "/b/a", "/b/b", "/a/a/a", "/a/a/b", "/a/b/a", "/a/b/b"}
	lists, refused := 0, 0
	for range 300 {
		if err := n.changeRandomly(ctx, random, resources); err != nil {
			return err
		}
		allowed := map[[2]string]bool{}
		for _, user := range users {
			for _, uri := range resources {
				answers, err := earlier.call(ctx, fmt.Sprintf(`Check {"project_name":"production","principal_id":%q,"resource_uris":[%q],"permissions":["read"],"consistency":"FULLY_CONSISTENT"}`, user, uri))
				if err != nil {
					return err
				}
				allowed[[2]string{user, uri}] = answers[0].(map[string]any)["passed"] == true
				if user == "carl" && allowed[[2]string{user, uri}] {
					c.breaks("conditions", "a check without values allows carl %s, which depends on one", uri)
				}
			}
		}
		user := users[random.IntN(len(users))]
		for _, line := range []string{
			fmt.Sprintf(`ListResources {"project_name":"production","principal_id":%q,"permission":"read","consistency":"FULLY_CONSISTENT"}`, user),
			`ListHolders {"project_name":"production","resource_uri":"/","include_below":true,"permission":"read","consistency":"FULLY_CONSISTENT"}`,
		} {
			answers, err := earlier.call(ctx, line)
			if err != nil {
				return err
			}
			lists++
			var list struct {
				Error        struct{ Reason string }
				ResourceURIs []string `json:"resource_uris"`
				Holders      []struct {
					PrincipalID string `json:"principal_id"`
					ResourceURI string `json:"resource_uri"`
				}
			}
			text, _ := json.Marshal(answers[0]) // it was JSON
			if err := json.Unmarshal(text, &list); err != nil {
				return err
			}
			if list.Error.Reason == "CLOSED_RESOURCES" {
				refused++
			} else if list.Error.Reason != "" {
				c.breaks("closed resources", "%s fails with %s", line, list.Error.Reason)
			}
			shown := map[[2]string]bool{}
			for _, uri := range list.ResourceURIs {
				shown[[2]string{user, uri}] = true
			}
			for _, h := range list.Holders {
				shown[[2]string{h.PrincipalID, h.ResourceURI}] = true
			}
			for row := range shown {
				for _, uri := range resources {
					if row[0] != "" && index.Covers(row[1], uri) && !allowed[[2]string{row[0], uri}] {
						c.breaks("closed resources", "%s shows %s on %s, which a check denies", strings.Fields(line)[0], row[0], uri)
					}
				}
			}
		}
	}
	c.count("lists of earlier clients beside closed resources", lists)
	if refused == 0 || refused == lists {
		c.breaks("closed resources", "%d of %d lists are errors, which says little", refused, lists)
	}
	return nil
}

// users get grants at random, but for carl, who has a role with a condition.
var users = []string{"anna", "ben", "carl"}

// changeRandomly grants, revokes, closes or opens something, as a client of today.
func (n *node) changeRandomly(ctx context.Context, random *rand.Rand, resources []string) error {
	uri := resources[random.IntN(len(resources))]
	change := fmt.Sprintf(`{%q:{"resource_uri":%q}}`, []string{"close_resource", "open_resource", "open_resource"}[random.IntN(3)], uri)
	if random.IntN(2) == 0 {
		if random.IntN(3) == 0 {
			uri = "/*" + uri[2:]
		}
		what := []string{`"permissions":["read"]`, `"permissions":["read"]`, `"roles":["reader"]`}[random.IntN(3)]
		change = fmt.Sprintf(`{%q:{"user_id":%q,"resource_uri":%q,%s}}`, []string{"grant", "revoke"}[random.IntN(2)], users[random.IntN(2)], uri, what)
	}
	return n.today(ctx, "POST", "/changes-service/v1/changes", `{"project_name":"production","changes":[`+change+`]}`)
}

// today makes a call that earlier clients do not know. It has to succeed.
func (n *node) today(ctx context.Context, method, path, body string) error {
	_, err := harness.Request(ctx, n.Web, method, n.URL(path), rootKey, body)
	return err
}
