package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// A command is a line that a puppet reads. The puppet calls the method of its client that Op names, and prints a reply. It does nothing
// else: no check, no retry. Empty fields are left out.
type command struct {
	// Op is one of these. The result is behind the colon.
	//
	//	open                            replaces the client, by Settings: nothing
	//	fake                            replaces it with a fake that starts with Changes, if the kind has one: nothing
	//	check                           question: true or false
	//	authorize                       question, Authorizer: true or false, from a new authorizer that does not wait
	//	check_many                      Questions: true or false for each
	//	filter                          question, Resources: those that are allowed
	//	where                           question, Below, Resources: those that the list covers
	//	list_filter                     question, whose resource and parents are templates, list: the values in the tree, sorted
	//	list_page                       the same, with a query that ignores its filter: the places of the page's rows in Rows
	//	scoped_roles, scoped_groups     Scope: a record for each
	//	describe_resources              Resources: for each, a list of its path, display name, parents and whether it is closed,
	//	                                followed by a link line for each limited link
	//	describe_principals             Names: for each that has a display name, a list of the principal and that name
	//	linked_children                 Resource: its children
	//	links_from, links_to            Resource: a link line for each, with its resource, parent, pass, role and date of expiry
	//	explain_links                   question: if it is allowed, the link lines of the first source. Otherwise a line with the cause's
	//	                                code, resource, parent and pass, and of a blocking link its line and whether the pass is missing
	//	put_link, delete_link           the one change in Changes, origin: the token
	//	link, unlink, set_display_name  the one change in Changes, origin: the token
	//	set_principal_name              the one change in Changes, origin: the token
	//	grant, revoke                   the one change in Changes, origin: the token
	//	stop_on_resource                the one change in Changes, origin: for each remaining access, a list of its resource and permissions
	//	start_on_resource               the one change in Changes, origin: the token
	//	update_permission_rules         the one change in Changes, origin: the token
	//	resource_stops                  Resource, Principal or Everyone, Permission, IncludeAbove: for each, a list of its principal or "", resource and permissions
	//	apply                           Changes, origin: the token
	//	remove_principal                Principal, origin: the token
	//	remove_principal_from_resource  Principal, Resource, origin: the token
	//	remove_resource                 Resource, RemoveStops, origin: the token
	//	move_resource                   Resource, To, origin: the token
	//	watch                           Token, OnBehalfOf: the reasons of the events after that token, up to Reason
	//	tenant_history                  Scope, Principal, Resource, OnBehalfOf: for each change of all pages, a line with its tenant, person,
	//	                                action, type, principal, name, resource and parent, and the pass and role of a limited link
	//	watch_tenant_history            Scope (a tenant or a pattern), Token (none: from the oldest): those lines for the first batch
	//	token                           the client's token, or ""
	//	replica_fallbacks               how many calls the local replica has left to a node, if the kind has one
	//	resource                        Names: the resource that has them as its segments
	//	scoped_name                     Name, Scope: the full name
	Op string `json:"op"`

	Settings *settings `json:"settings,omitempty"`

	question
	Questions  []question `json:"questions,omitempty"`
	Resources  []string   `json:"resources,omitempty"`
	Below      string     `json:"below,omitempty"`
	Token      string     `json:"token,omitempty"`
	Consistent bool       `json:"consistent,omitempty"`

	FreshMapping string      `json:"fresh_mapping,omitempty"` // of a check
	Authorizer   *authorizer `json:"authorizer,omitempty"`

	list

	IncludeAbove bool `json:"include_above,omitempty"`
	RemoveStops  bool `json:"remove_stops,omitempty"`

	Changes []change `json:"changes,omitempty"`
	To      string   `json:"to,omitempty"`
	origin

	Names []string `json:"names,omitempty"`
	Name  string   `json:"name,omitempty"`
	Scope string   `json:"scope,omitempty"`
}

// A record is a scoped role or group in a reply: name, local_name, scope, description, permissions and roles, unless they are empty.
type record = map[string]any

type settings struct {
	URLs         []string `json:"urls"`      // for REST
	Addresses    []string `json:"addresses"` // for gRPC
	Key          string   `json:"key"`
	Project      string   `json:"project,omitempty"`
	CA           string   `json:"ca,omitempty"` // a file
	TimeoutMs    int64    `json:"timeout_ms,omitempty"`
	CacheMs      int64    `json:"cache_ms,omitempty"`      // the bound of the cache; none if 0
	LocalReplica bool     `json:"local_replica,omitempty"` // if the kind has one; open waits until it is ready
}

type authorizer struct {
	// Call is one of these.
	//
	//	check      whether the question is allowed
	//	explain    the same, from its explanation
	//	list_page  whether a page has the row 1, below the question's resource
	//	who        whether the client's list has a holder, with the authorizer's token and fresh mapping
	Call       string `json:"call"`
	Database   string `json:"database,omitempty"` // a URL; without it, there is no mapping
	Schema     string `json:"schema,omitempty"`
	AllowStale bool   `json:"allow_stale,omitempty"`
}

type question struct {
	Principal  string            `json:"principal,omitempty"`
	Everyone   bool              `json:"everyone,omitempty"`
	Groups     []string          `json:"groups,omitempty"`
	Actor      string            `json:"actor,omitempty"`
	Permission string            `json:"permission,omitempty"`
	Resource   string            `json:"resource,omitempty"`
	Values     map[string]string `json:"values,omitempty"`
	Parents    []string          `json:"parents,omitempty"`
	Links      []link            `json:"links,omitempty"`
}

type list struct {
	Fixed     map[string]any   `json:"fixed,omitempty"`
	MaxValues int              `json:"max_values,omitempty"`
	Rows      []map[string]any `json:"rows,omitempty"`
	Size      int              `json:"size,omitempty"`
}

type link struct {
	Resource string `json:"resource"`
	Parent   string `json:"parent"`
}

type origin struct {
	Reason     string `json:"reason,omitempty"`
	OnBehalfOf string `json:"on_behalf_of,omitempty"`
	RequestID  string `json:"request_id,omitempty"`
	Everywhere bool   `json:"everywhere,omitempty"`
}

type change struct {
	// Kind is one of these, with these fields.
	//
	//	create_permission                Name
	//	create_role                      Name, Permissions, Roles (which it includes)
	//	create_scoped_role               the same, Scope, Description
	//	set_role_conditions              Name, Conditions (none: the role always counts)
	//	grant                            Principal or Everyone, Resource, Permissions, Roles, Until
	//	revoke                           Principal or Everyone, Resource, Permissions, Roles
	//	create_group                     Name
	//	create_scoped_group              Name, Scope, Description
	//	add_members                      Name, Members, Until
	//	remove_members                   Name, Members
	//	remove_principal_from_resource   Principal, Resource
	//	close_resource, open_resource    Resource
	//	link_resource                    Resource, Parent, Previous
	//	unlink_resource                  Resource, Parent
	//	put_link                         Resource, Parent, limits, Until, Replaces
	//	delete_link                      Resource, Parent, limits, At
	//	set_display_name                 Resource, Name
	//	set_principal_name               Principal, Name
	//	stop_principal, start_principal  Principal
	//	stop_on_resource                 Principal or Everyone, Resource, Permissions (missing: all; empty: an empty list)
	//	start_on_resource                the same, KeepLimited
	//	update_permission_rules          Name, Add, Remove, Reserved
	Kind        string   `json:"kind"`
	Name        string   `json:"name,omitempty"`
	Scope       string   `json:"scope,omitempty"`
	Description string   `json:"description,omitempty"`
	Principal   string   `json:"principal,omitempty"`
	Everyone    bool     `json:"everyone,omitempty"`
	Resource    string   `json:"resource,omitempty"`
	Parent      string   `json:"parent,omitempty"`
	Previous    string   `json:"previous,omitempty"`
	Permissions []string `json:"permissions,omitzero"`
	Roles       []string `json:"roles,omitempty"`
	Members     []string `json:"members,omitempty"`
	Conditions  []string `json:"conditions,omitempty"`
	Until       string   `json:"until,omitempty"` // RFC 3339

	KeepLimited bool          `json:"keep_limited,omitempty"`
	Add         []requirement `json:"add,omitempty"`
	Remove      []requirement `json:"remove,omitempty"`
	Reserved    *bool         `json:"reserved,omitempty"`

	limits
	Replaces *previousLink `json:"replaces,omitempty"`
	At       string        `json:"at,omitempty"` // RFC 3339
}

// limits are those of a link. An empty one is passed to the SDK, and a missing one is not.
type limits struct {
	HoldersOf *string `json:"holders_of,omitempty"`
	UpTo      *string `json:"up_to,omitempty"`
}

type previousLink struct {
	Parent string `json:"parent"`
	limits
}

type requirement struct {
	Permission string `json:"permission"`
	On         string `json:"on,omitempty"`
}

// A reply is a line that a puppet prints: {"result": …}, or an error of the client's own type. Any other error ends the puppet.
type reply struct {
	Result any      `json:"result,omitempty"`
	Error  *failure `json:"error,omitempty"`
}

type failure struct {
	Code     int               `json:"code"` // of gRPC
	Reason   string            `json:"reason"`
	Message  string            `json:"message,omitempty"`
	Metadata map[string]string `json:"metadata,omitempty"`
}

func (r reply) String() string {
	if r.Error != nil {
		return fmt.Sprintf("%s, code %d: %s", r.Error.Reason, r.Error.Code, r.Error.Message)
	}
	return asJSON(r.Result)
}

// reason is empty if there is no error.
func (r reply) reason() string {
	if r.Error == nil {
		return ""
	}
	return r.Error.Reason
}

func asJSON(v any) string {
	text, _ := json.Marshal(v) // it was JSON before
	return string(text)
}

// A kind of puppet drives one variant of a package's client.
type kind struct {
	name       string
	folder     string
	command    []string
	plain      bool // it takes neither an authority for TLS, nor all addresses of a name
	small      bool // it has no cache, and leaves some commands to the generated stubs
	hasReplica bool
	hasFake    bool // its fake needs no node, and so must be compared with one
}

// A puppet is a process. Its first error stays, and ends all further commands: so a script can look at it in the end.
type puppet struct {
	kind
	err error

	ctx    context.Context
	cmd    *exec.Cmd
	input  io.Writer
	output *json.Decoder
}

// start starts a puppet, within the command before if there is one.
func (k kind) start(ctx context.Context, before ...string) (*puppet, error) {
	args := slices.Concat(before, k.command)
	p := &puppet{kind: k, ctx: ctx, cmd: harness.Command(ctx, nil, args[0], args[1:]...)}
	p.cmd.Dir, p.cmd.Stderr = k.folder, os.Stderr
	input, err := p.cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	output, err := p.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	p.input, p.output = input, json.NewDecoder(output)
	return p, p.cmd.Start()
}

func (p *puppet) end() {
	_ = p.cmd.Process.Kill() // it keeps nothing
	_ = p.cmd.Wait()
}

func (p *puppet) fail(format string, args ...any) {
	if p.err == nil {
		p.err = fmt.Errorf(p.name+": "+format, args...)
	}
}

func (p *puppet) do(c command) (r reply) {
	if p.err != nil {
		return r
	}
	hangs := time.AfterFunc(patience, func() { _ = p.cmd.Process.Kill() })
	defer hangs.Stop()
	if err := cmp.Or(json.NewEncoder(p.input).Encode(c), p.output.Decode(&r)); err != nil {
		p.fail("no reply to %.500s: %w", asJSON(c), err)
	}
	return r
}

// must does a command that may not fail.
func (p *puppet) must(c command) any {
	r := p.do(c)
	if r.Error != nil {
		p.fail("%.500s fails: %s", asJSON(c), r)
	}
	return r.Result
}

// want does a command, and compares its result.
func (p *puppet) want(c command, result any) {
	if got := asJSON(p.must(c)); got != asJSON(result) {
		p.fail("%.500s gives %.500s, and should give %.500s", asJSON(c), got, asJSON(result))
	}
}

// refuse does a command that has to fail for one of these reasons.
func (p *puppet) refuse(c command, reasons ...string) {
	if r := p.do(c); !slices.Contains(reasons, r.reason()) {
		p.fail("%.500s gives %s, and should fail with %s", asJSON(c), r, strings.Join(reasons, " or "))
	}
}

func (p *puppet) open(s settings) { p.must(command{Op: "open", Settings: &s}) }

// until does something again and again, until it says yes.
func (p *puppet) until(limit time.Duration, failure string, done func() bool) {
	if err := harness.Until(p.ctx, limit, 20*time.Millisecond, failure, func() (bool, error) { return done(), p.err }); err != nil {
		p.fail("%w", err)
	}
}

// A troupe has a puppet of each kind.
type troupe []*puppet

func startAll(ctx context.Context, kinds []kind, before ...string) (all troupe, err error) {
	for _, k := range kinds {
		p, err := k.start(ctx, before...)
		if err != nil {
			all.end()
			return nil, err
		}
		all = append(all, p)
	}
	return all, nil
}

func (t troupe) end() {
	for _, p := range t {
		p.end()
	}
}

// play lets all do the same at the same time, and returns their errors.
func (t troupe) play(script func(p *puppet)) error {
	var playing sync.WaitGroup
	errs := make([]error, len(t))
	for i, p := range t {
		playing.Go(func() {
			script(p)
			errs[i] = p.err
		})
	}
	playing.Wait()
	return errors.Join(errs...)
}

// withHosts returns a command that runs another with a file in place of /etc/hosts.
func withHosts(hosts string) []string {
	return []string{"unshare", "--map-root-user", "--mount", "sh", "-c", `mount --bind "$0" /etc/hosts && no_proxy='*' exec "$@"`, hosts}
}
