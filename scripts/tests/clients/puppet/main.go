// Puppet lets scripts/tests/clients drive the client for Go. puppet.go there has the commands.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/clients/remit/remittest"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// fields are those of commands, questions and changes.
type fields struct {
	Op, Kind string
	Settings struct {
		Addresses        []string
		Key, Project, CA string
		TimeoutMs        int64 `json:"timeout_ms"`
		CacheMs          int64 `json:"cache_ms"`
		LocalReplica     bool  `json:"local_replica"`
	}
	Authorizer         authorizerFields
	FreshMapping       string `json:"fresh_mapping"`
	Questions, Changes []fields

	Principal, Actor, Permission, Resource, Below, To, Name, Token, Reason string
	Groups, Resources, Names, Permissions, Roles, Members, Conditions      []string
	Scope, Description, Parent, Previous                                   string
	Everyone, Consistent, Everywhere                                       bool

	Add, Remove  []remit.Requirement
	Reserved     *bool
	KeepLimited  bool `json:"keep_limited"`
	IncludeAbove bool `json:"include_above"`
	RemoveStops  bool `json:"remove_stops"`

	Fixed     map[string]any
	MaxValues int `json:"max_values"`
	Rows      []map[string]any
	Size      int

	Values     map[string]string
	Parents    []string
	Links      []remit.Link
	Until      time.Time
	OnBehalfOf string `json:"on_behalf_of"`
	RequestID  string `json:"request_id"`

	HoldersOf *string `json:"holders_of"`
	UpTo      *string `json:"up_to"`
	Replaces  *fields
	At        time.Time
}

func main() {
	var client *remit.Client
	for commands, replies := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout); commands.More(); {
		var c fields
		if err := commands.Decode(&c); err != nil {
			log.Fatal(err)
		}
		var (
			result any
			err    error
		)
		if c.Op == "open" || c.Op == "fake" {
			if client != nil {
				client.Close()
			}
			client, err = c.open()
		} else {
			result, err = c.do(context.Background(), client)
		}
		reply := map[string]any{"result": result}
		if failed, ok := errors.AsType[*remit.Error](err); ok {
			reply = map[string]any{"error": failed}
		} else if err != nil {
			log.Fatal(err)
		}
		if err := replies.Encode(reply); err != nil {
			log.Fatal(err)
		}
	}
}

func (c *fields) open() (*remit.Client, error) {
	if c.Op == "fake" {
		return remittest.Start(c.changes()...)
	}
	s := c.Settings
	os.Setenv("REMIT_TLS_CA", s.CA)
	client, err := remit.New(remit.Config{
		Addresses: s.Addresses, Key: s.Key, Project: s.Project, LocalReplica: s.LocalReplica,
		Timeout: time.Duration(s.TimeoutMs) * time.Millisecond, CacheMaxAge: time.Duration(s.CacheMs) * time.Millisecond,
	})
	if err != nil || !s.LocalReplica {
		return client, err
	}
	return client, client.WaitForReplica(context.Background(), "")
}

func (c *fields) subject() remit.Subject {
	return remit.Subject{Principal: c.Principal, Everyone: c.Everyone, Groups: c.Groups, Actor: c.Actor}
}

func (c *fields) list(ctx context.Context, client *remit.Client) (any, error) {
	table, options := remit.Table{Resource: c.Resource, Parents: c.Parents}, []remit.QuestionOption{remit.Below(c.Below), remit.MaxValues(c.MaxValues)}
	for column, value := range c.Fixed {
		options = append(options, remit.Fixed(column, value))
	}
	if c.Op == "list_filter" {
		filter, err := client.ListFilter(ctx, c.subject(), c.Permission, table, options...)
		return slices.Sorted(slices.Values(valuesIn(filter.Tree))), err
	}
	page := remit.Page[int]{Size: c.Size, Query: func(_ context.Context, _ remit.ListFilter, after *int, limit int) (places []int, _ error) {
		for i := range c.Rows {
			if (after == nil || i > *after) && len(places) < limit {
				places = append(places, i)
			}
		}
		return places, nil
	}}
	return remit.ListPage(ctx, client, c.subject(), c.Permission, table, func(i int) map[string]any { return c.Rows[i] }, page, options...)
}

func valuesIn(e *accessv1.Expression) []string {
	values := e.GetValues()
	for _, operand := range e.GetOperands() {
		values = append(values, valuesIn(operand)...)
	}
	return values
}

func (c *fields) do(ctx context.Context, client *remit.Client) (any, error) {
	asking := []remit.QuestionOption{remit.AtLeast(c.Token), remit.Values(c.Values), remit.Below(c.Below), remit.Parents(c.Parents...), remit.Links(c.Links...)}
	asking = append(asking, remit.FreshMapping(c.FreshMapping))
	if c.Consistent {
		asking = append(asking, remit.Consistent())
	}
	writing := []remit.WriteOption{remit.Because(c.Reason), remit.OnBehalfOf(c.OnBehalfOf), remit.RequestID(c.RequestID)}
	if c.Everywhere {
		writing = append(writing, remit.Everywhere())
	}
	if c.RemoveStops {
		writing = append(writing, remit.RemoveStops())
	}
	switch c.Op {
	case "authorize":
		return c.authorize(ctx, client)
	case "replica_fallbacks":
		return client.ReplicaStatus().Fallbacks, nil
	case "check":
		return client.Check(ctx, c.subject(), c.Permission, c.Resource, asking...)
	case "check_many":
		var questions []remit.Question
		for _, q := range c.Questions {
			for _, parent := range q.Parents {
				q.Links = append(q.Links, remit.Link{Parent: parent})
			}
			questions = append(questions, remit.Question{Subject: q.subject(), Permission: q.Permission, Resource: q.Resource, Values: q.Values, Parents: q.Links})
		}
		return client.CheckMany(ctx, questions, asking...)
	case "filter":
		return client.Filter(ctx, c.subject(), c.Permission, c.Resources, asking...)
	case "where":
		list, err := client.Where(ctx, c.subject(), c.Permission, asking...)
		covered := []string{}
		for _, resource := range c.Resources {
			if list.Covers(resource) {
				covered = append(covered, resource)
			}
		}
		return covered, err
	case "list_filter", "list_page":
		return c.list(ctx, client)
	case "scoped_roles":
		roles, err := client.ScopedRoles(ctx, c.Scope, asking...)
		return records(roles, func(r remit.ScopedRole) record { return record(r) }), err
	case "scoped_groups":
		groups, err := client.ScopedGroups(ctx, c.Scope, asking...)
		return records(groups, func(g remit.ScopedGroup) record {
			return record{Name: g.Name, LocalName: g.LocalName, Scope: g.Scope, Description: g.Description}
		}), err
	case "describe_resources":
		described, err := client.DescribeResources(ctx, c.Resources, asking...)
		rows := [][]any{}
		for _, d := range described {
			row := []any{d.Resource, d.DisplayName, append([]string{}, d.Parents...), d.Closed}
			for _, link := range d.LimitedLinks {
				row = append(row, linkLine(link))
			}
			rows = append(rows, row)
		}
		return rows, err
	case "describe_principals":
		described, err := client.DescribePrincipals(ctx, c.Names, asking...)
		rows := [][]string{}
		for _, d := range described {
			rows = append(rows, []string{d.Principal, d.DisplayName})
		}
		return rows, err
	case "linked_children":
		return client.LinkedChildren(ctx, c.Resource, asking...)
	case "links_from":
		links, err := client.LinksFrom(ctx, c.Resource, asking...)
		return linkLines(links.Items), err
	case "links_to":
		links, err := client.LinksTo(ctx, c.Resource, asking...)
		return linkLines(links.Items), err
	case "explain_links":
		why, err := client.Explain(ctx, c.subject(), c.Permission, c.Resource, asking...)
		if err != nil {
			return nil, err
		}
		return explanationLines(why), nil
	case "put_link":
		return client.PutLink(ctx, c.changes()[0].(remit.PutLink), writing...)
	case "delete_link":
		return client.DeleteLink(ctx, c.changes()[0].(remit.DeleteLink), writing...)
	case "link":
		return client.Link(ctx, c.changes()[0].(remit.LinkResource), writing...)
	case "unlink":
		return client.Unlink(ctx, c.changes()[0].(remit.UnlinkResource), writing...)
	case "set_display_name":
		return client.SetDisplayName(ctx, c.Changes[0].Resource, c.Changes[0].Name, writing...)
	case "set_principal_name":
		return client.SetPrincipalName(ctx, c.Changes[0].Principal, c.Changes[0].Name, writing...)
	case "grant":
		return client.Grant(ctx, c.changes()[0].(remit.Grant), writing...)
	case "revoke":
		return client.Revoke(ctx, c.changes()[0].(remit.Revoke), writing...)
	case "stop_on_resource":
		result, err := client.StopOnResource(ctx, c.changes()[0].(remit.StopOnResource), writing...)
		rows := [][]any{}
		for _, access := range result.Remaining {
			rows = append(rows, []any{access.Resource, access.Permissions})
		}
		return rows, err
	case "start_on_resource":
		return client.StartOnResource(ctx, c.changes()[0].(remit.StartOnResource), writing...)
	case "update_permission_rules":
		return client.UpdatePermissionRules(ctx, c.changes()[0].(remit.UpdatePermissionRules), writing...)
	case "resource_stops":
		filter := remit.StopFilter{Permission: c.Permission, IncludeAbove: c.IncludeAbove}
		if c.Principal != "" || c.Everyone {
			filter.Of = new(c.subject())
		}
		stops, err := client.ResourceStops(ctx, c.Resource, filter, asking...)
		rows := [][]any{}
		for _, stop := range stops.Items {
			rows = append(rows, []any{stop.Principal, stop.Resource, append([]string{}, stop.Permissions...)})
		}
		return rows, err
	case "apply":
		return client.Apply(ctx, c.changes(), writing...)
	case "remove_principal":
		return client.RemovePrincipal(ctx, c.Principal, writing...)
	case "remove_principal_from_resource":
		return client.RemovePrincipalFromResource(ctx, c.Principal, c.Resource, writing...)
	case "remove_resource":
		return client.RemoveResource(ctx, c.Resource, writing...)
	case "move_resource":
		return client.MoveResource(ctx, c.Resource, c.To, writing...)
	case "watch":
		var reasons []string
		for event, err := range client.Watch(ctx, remit.WatchFilter{OnBehalfOf: c.OnBehalfOf}, c.Token) {
			if reasons = append(reasons, event.Reason); err != nil || event.Reason == c.Reason {
				return reasons, err
			}
		}
		return reasons, nil
	case "tenant_history":
		var events []remit.TenantEvent
		query := remit.TenantHistoryQuery{Limit: 2, Filter: remit.TenantFilter{Principal: c.Principal, Resource: c.Resource, OnBehalfOf: c.OnBehalfOf}}
		for {
			page, err := client.TenantHistory(ctx, c.Scope, query)
			if events, query.Cursor = append(events, page.Events...), page.NextCursor; query.Cursor == "" {
				return tenantLines(events), err
			}
		}
	case "watch_tenant_history":
		watch := remit.TenantWatch{Tenant: c.Scope, After: c.Token, FromOldest: true}
		if strings.Contains(c.Scope, "*") {
			watch.Tenant, watch.Pattern = "", c.Scope
		}
		for batch, err := range client.WatchTenantHistory(ctx, watch) {
			return tenantLines(batch.Events), err
		}
	case "token":
		return client.Token(), nil
	case "resource": // in Go, the call that gets a wrong one fails
		resource := remit.Resource(c.Names...)
		_, err := client.Check(ctx, remit.Everyone(), "read", resource)
		return resource, err
	case "scoped_name":
		return remit.ScopedName(c.Name, c.Scope)
	}
	return nil, fmt.Errorf("there is no command %q", c.Op)
}

// A record is a scoped role or group.
type record struct {
	Name        string   `json:"name"`
	LocalName   string   `json:"local_name"`
	Scope       string   `json:"scope"`
	Description string   `json:"description,omitempty"`
	Permissions []string `json:"permissions,omitempty"`
	Roles       []string `json:"roles,omitempty"`
}

func records[T any](all []T, convert func(T) record) []record {
	converted := []record{}
	for _, one := range all {
		converted = append(converted, convert(one))
	}
	return converted
}

func (c *fields) changes() (all []remit.Change) {
	for _, c := range c.Changes {
		all = append(all, map[string]remit.Change{
			"create_permission":   remit.CreatePermission{Name: c.Name},
			"create_role":         remit.CreateRole{Name: c.Name, Permissions: c.Permissions, Roles: c.Roles},
			"set_role_conditions": remit.SetRoleConditions{Role: c.Name, Conditions: c.Conditions},
			"grant":               remit.Grant{Principal: c.Principal, Everyone: c.Everyone, Resource: c.Resource, Permissions: c.Permissions, Roles: c.Roles, Until: c.Until},
			"revoke":              remit.Revoke{Principal: c.Principal, Everyone: c.Everyone, Resource: c.Resource, Permissions: c.Permissions, Roles: c.Roles},
			"create_group":        remit.CreateGroup{Name: c.Name},
			"add_members":         remit.AddMembers{Group: c.Name, Members: c.Members, Until: c.Until},
			"remove_members":      remit.RemoveMembers{Group: c.Name, Members: c.Members},
			"close_resource":      remit.CloseResource{Resource: c.Resource},
			"open_resource":       remit.OpenResource{Resource: c.Resource},
			"link_resource":       remit.LinkResource{Resource: c.Resource, Parent: c.Parent, PreviousParent: c.Previous},
			"unlink_resource":     remit.UnlinkResource{Resource: c.Resource, Parent: c.Parent},
			"put_link":            c.putLink(),
			"delete_link":         remit.DeleteLink{Resource: c.Resource, Parent: c.Parent, Limits: c.limits(), At: c.At},
			"set_display_name":    remit.SetDisplayName{Resource: c.Resource, Name: c.Name},
			"set_principal_name":  remit.SetPrincipalName{Principal: c.Principal, Name: c.Name},
			"stop_principal":      remit.StopPrincipal{Principal: c.Principal},
			"start_principal":     remit.StartPrincipal{Principal: c.Principal},

			"stop_on_resource": remit.StopOnResource{
				Principal: c.Principal, Everyone: c.Everyone, Resource: c.Resource, Permissions: c.Permissions, AllPermissions: c.Permissions == nil,
			},
			"start_on_resource": remit.StartOnResource{
				Principal: c.Principal, Everyone: c.Everyone, Resource: c.Resource, Permissions: c.Permissions, AllPermissions: c.Permissions == nil,
				KeepLimited: c.KeepLimited,
			},
			"update_permission_rules": remit.UpdatePermissionRules{Name: c.Name, AddRequirements: c.Add, RemoveRequirements: c.Remove, Reserved: c.Reserved},
			"create_scoped_role": remit.CreateScopedRole{
				Scope: c.Scope, Name: c.Name, Description: c.Description, Permissions: c.Permissions, Roles: c.Roles,
			},
			"create_scoped_group":            remit.CreateScopedGroup{Scope: c.Scope, Name: c.Name, Description: c.Description},
			"remove_principal_from_resource": remit.RemovePrincipalFromResource{Principal: c.Principal, Resource: c.Resource},
		}[c.Kind])
	}
	return all
}

func tenantLines(events []remit.TenantEvent) []string {
	lines := []string{}
	for _, e := range events {
		for _, c := range e.Changes {
			parts := []string{e.Tenant, e.OnBehalfOf, c.Action.String(), c.Type.String(), c.Principal, c.Name, c.Resource, c.Parent}
			if c.Type == historyv1.RecordType_LIMITED_LINK {
				parts = append(parts, c.HoldersOf, c.UpTo)
			}
			lines = append(lines, strings.Join(parts, "|"))
		}
	}
	return lines
}
