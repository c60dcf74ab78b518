package main

import (
	"context"
	"fmt"
	"maps"
)

// A right is a permission or a role in the project remit, which lets keys call more than checks.
type right struct{ kind, name string }

// listRights returns the rights that the node's release has.
func (c *client) listRights(ctx context.Context) (all []right, err error) {
	for kind, method := range map[string]string{"permissions": "ListPermissions", "roles": "ListRoles"} {
		answers, err := c.call(ctx, method+` {"project_name":"remit","pagination":{"limit":100}}`)
		if err != nil {
			return nil, err
		}
		listed, ok := answers[0].(map[string]any)[kind].([]any)
		if !ok {
			return nil, fmt.Errorf("%s answers %v", method, answers[0])
		}
		for _, r := range listed {
			all = append(all, right{kind, r.(map[string]any)["name"].(string)})
		}
	}
	return all, nil
}

// rightsOfKeys compares which calls are allowed to keys that have one right.
func (c *comparison) rightsOfKeys(ctx context.Context) error {
	return c.both(ctx, "calls with one right", func(ctx context.Context, caller *client) (all []answered, err error) {
		if _, err := caller.replay(ctx, "write"); err != nil {
			return nil, err
		}
		for _, r := range c.rights {
			if _, err := caller.callAll(ctx,
				`CreateAPIKey {"organisation_id":"$organisation.id","project_name":"production","name":"`+r.name+`"}`,
				`GrantUserPermissionsAndRolesOnResource {"project_name":"remit","user_id":"key:$api_key.id","resource_uri":"/organisation/$organisation.id","`+r.kind+`":["`+r.name+`"]}`,
			); err != nil {
				return nil, err
			}
			holder := *caller
			holder.key, holder.only, holder.said = caller.said["api_key.key"], true, maps.Clone(caller.said)
			answers, err := holder.replay(ctx, "write", "read")
			if err != nil {
				return nil, err
			}
			for _, a := range answers {
				code := any("OK")
				if failed, ok := a.answer.(map[string]any)["error"].(map[string]any); ok {
					code = failed["code"]
				}
				all = append(all, answered{"with " + r.name + ", " + a.line, code})
			}
		}
		return all, nil
	})
}
