package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"go.yaml.in/yaml/v4"
)

const casesFile = "clients/testdata/cases.yaml"

// A testCase begins with changes, in an empty project.
type testCase struct {
	Name  string
	Given []change
	Steps []step
}

// A step is a command and what comes of it. If it does not say, all SDKs have to agree.
type step struct {
	command
	Want     any
	Fails    string            // the reason
	Metadata map[string]string // some of the error's
	// NotStubs means that the step tests the validation in a method that a small SDK leaves to the generated stubs. It changes nothing.
	NotStubs bool `json:"not_stubs"`
}

// skipped is the result of such a step.
const skipped = "skipped"

func readCases() (cases []testCase, err error) {
	text, err := os.ReadFile(casesFile)
	if err != nil {
		return nil, err
	}
	var plain any
	if err := yaml.Unmarshal(text, &plain); err != nil {
		return nil, fmt.Errorf("%s: %w", casesFile, err)
	}
	decoder := json.NewDecoder(bytes.NewBufferString(asJSON(plain)))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&cases); err != nil {
		return nil, fmt.Errorf("%s: %w", casesFile, err)
	}
	return cases, nil
}

// playCases plays the table and random histories with each client at a node, and with Go's fake. All have to agree.
func (t trial) playCases(ctx context.Context, n *tlsNode, kinds []kind) error {
	started := time.Now()
	cases, err := readCases()
	if err != nil {
		return err
	}
	cases = append(cases, longLists(), largeTenant(), largeFolder(), manyLimitedLinks())
	for i := range t.histories {
		cases = append(cases, randomCase(t.seed+uint64(i)))
	}
	cases = slices.DeleteFunc(cases, func(c testCase) bool { return !strings.Contains(c.Name, t.named) })
	if len(cases) == 0 {
		return fmt.Errorf("no case has %q in its name", t.named)
	}
	all, err := startAll(ctx, slices.DeleteFunc(slices.Clone(kinds), func(k kind) bool { return k.plain }))
	if err != nil {
		return err
	}
	defer all.end()
	steps := 0
	for i, c := range cases {
		var first struct {
			sync.Once
			name    string
			replies []reply
		}
		err := all.play(func(p *puppet) {
			s := n.settings
			s.Project = fmt.Sprint("case-", i, "-", p.name)
			if _, err := n.remit(ctx, rootKey, "project", "create", s.Project); err != nil {
				p.fail("%w", err)
			}
			if i%2 == 1 { // which must make no difference
				s.CacheMs = 30_000
			}
			// On a busy machine, a large write can exceed the SDK's default timeout, and the node's.
			s.TimeoutMs = 30_000
			p.open(s)
			for some := range slices.Chunk(withPermissions(c.Given), 500) {
				p.must(command{Op: "apply", Changes: some})
			}
			atNode := c.play(p, "the node")
			if p.hasFake {
				p.must(command{Op: "fake", Changes: c.Given})
				c.compare(p, "the fake", c.play(p, "the fake"), "the node", atNode)
			}
			if p.err == nil {
				first.Do(func() { first.name, first.replies = p.name, atNode })
				c.compare(p, "the node", atNode, "the node through "+first.name, first.replies)
			}
		})
		if err != nil {
			return fmt.Errorf("%s: %w", c.Name, err)
		}
		steps += len(c.Steps)
	}
	fmt.Printf("clients: %d SDKs agree in %d cases with %d steps, in %.0f s\n",
		len(all), len(cases), steps, time.Since(started).Seconds())
	return nil
}

// withPermissions creates the permissions that changes name, as a fake does at its start.
func withPermissions(changes []change) (all []change) {
	named := map[string]bool{}
	for _, c := range changes {
		names := slices.Clone(c.Permissions)
		if c.Kind == "update_permission_rules" {
			names = append(names, c.Name)
		}
		if c.HoldersOf != nil {
			names = append(names, *c.HoldersOf)
		}
		for _, r := range c.Add {
			names = append(names, r.Permission)
		}
		for _, name := range names {
			if !named[name] {
				named[name] = true
				all = append(all, change{Kind: "create_permission", Name: name})
			}
		}
	}
	return append(all, changes...)
}

// play does the steps. It returns the replies, without what may differ: tokens, and the words of errors.
func (c testCase) play(p *puppet, where string) (replies []reply) {
	token := "" // of the last write
	for i, s := range c.Steps {
		if s.NotStubs && p.small {
			replies = append(replies, reply{Result: skipped})
			continue
		}
		if s.Token == "last" {
			s.Token = token
		}
		if s.RequestID != "" { // an id belongs to one request of the key
			s.RequestID = fmt.Sprintf("%x", sha256.Sum256([]byte(p.name+c.Name+s.RequestID)))[:32]
		}
		r := p.do(s.command)
		if text, isText := r.Result.(string); isText && s.Op != "resource" && s.Op != "scoped_name" && text != "" {
			if s.Op == "token" && text != token {
				p.fail("step %d: with %s, the client's token is %s, and that of its last write %s", i+1, where, text, token)
			}
			token, r.Result = text, "a token"
		}
		wrong := s.Fails != r.reason() && (s.Fails != "" || s.Want != nil) || s.Want != nil && asJSON(s.Want) != asJSON(r.Result)
		for name, value := range s.Metadata {
			wrong = wrong || r.Error.Metadata[name] != value
		}
		if wrong {
			p.fail("step %d: with %s, %.500s gives %.500s\nand should give %.500s", i+1, where, asJSON(s.command), asJSON(r),
				strings.TrimSpace(fmt.Sprint(asJSON(s.Want), " ", s.Fails, " ", s.Metadata)))
		}
		if r.Error != nil {
			r.Error.Message, r.Error.Metadata = "", nil
		}
		replies = append(replies, r)
	}
	return replies
}

func (c testCase) compare(p *puppet, one string, replies []reply, other string, others []reply) {
	for i, s := range c.Steps {
		if replies[i].String() != others[i].String() && replies[i].Result != skipped && others[i].Result != skipped {
			var before strings.Builder
			for _, s := range c.Steps[:i] {
				if s.Permission == "" && s.Questions == nil {
					fmt.Fprintf(&before, "\n    %.300s", asJSON(s.command))
				}
			}
			p.fail("step %d: %.1000s\n  gives %.500s with %s, and %.500s with %s\n  given %.2000s, and after:%s",
				i+1, asJSON(s.command), replies[i], one, others[i], other, asJSON(c.Given), &before)
		}
	}
}

// longLists has more than one call or page takes.
func longLists() testCase {
	c := testCase{Name: "long lists"}
	var (
		resources, allowed, groups []string
		questions, heavy           []question
		answers                    []bool
	)
	for i := range 200 {
		groups = append(groups, fmt.Sprint("group:directory-", i))
	}
	for i := range 2500 {
		resource := fmt.Sprint("/documents/", i)
		resources, answers = append(resources, resource), append(answers, i%10 == 3)
		questions = append(questions, question{Principal: "anna", Permission: "read", Resource: resource})
		if i < 120 {
			heavy = append(heavy, question{Principal: "anna", Groups: groups, Permission: "read", Resource: resource})
		}
		if answers[i] {
			allowed = append(allowed, resource)
			c.Given = append(c.Given, change{Kind: "grant", Principal: "anna", Resource: resource, Permissions: []string{"read"}})
		}
	}
	many := make([]change, 1200) // more than one call removes
	for i := range many {
		many[i] = change{Kind: "grant", Principal: "ben", Resource: resources[i], Permissions: []string{"read"}}
	}
	anna, ben := question{Principal: "anna", Permission: "read"}, question{Principal: "ben", Permission: "read"}
	c.Steps = []step{
		{command: command{Op: "filter", question: anna, Resources: resources}, Want: allowed},
		{command: command{Op: "where", question: anna, Resources: resources[:500]}, Want: allowed[:50]},
		{command: command{Op: "check_many", Questions: questions}, Want: answers},
		{command: command{Op: "check_many", Questions: heavy}, Want: answers[:len(heavy)]},
		{
			command: command{Op: "check_many", Questions: append(questions[:1500:1500], question{Principal: "anna", Permission: "read", Resource: "a"})},
			Fails:   "INVALID_RESOURCE_URI", Metadata: map[string]string{"question": "1500"},
		},
		{command: command{Op: "apply", Changes: many}, Want: "a token"},
		{command: command{Op: "move_resource", question: question{Resource: "/documents"}, To: "/archive"}, Want: "a token"},
		{command: command{Op: "where", question: ben, Resources: []string{"/documents/0", "/documents/999", "/archive/0", "/archive/999"}}, Want: []string{"/archive/0", "/archive/999"}},
		{command: command{Op: "remove_principal", question: question{Principal: "ben"}}, Want: "a token"},
		{command: command{Op: "where", question: ben, Resources: []string{"/archive/0", "/archive/999"}}, Want: []string{}},
	}
	return c
}

// largeTenant has more roles and groups than one page lists, and more than one call removes.
func largeTenant() testCase {
	c := testCase{Name: "a large tenant"}
	var roles, groups []record
	for i := range 120 {
		role, group := fmt.Sprintf("role-%03d", i), fmt.Sprintf("group:%03d", i)
		roles = append(roles, record{"name": role + "@/ws/1", "local_name": role, "scope": "/ws/1"})
		groups = append(groups, record{"name": group + "@/ws/1", "local_name": group, "scope": "/ws/1"})
		c.Given = append(c.Given, change{Kind: "create_scoped_role", Name: role, Scope: "/ws/1"})
		c.Given = append(c.Given, change{Kind: "create_scoped_group", Name: group, Scope: "/ws/1"})
	}
	for i := range 1050 {
		for _, principal := range []string{"anna", "ben"} {
			c.Given = append(c.Given, change{Kind: "grant", Principal: principal, Resource: fmt.Sprint("/ws/1/", i), Permissions: []string{"read"}})
		}
	}
	anna := question{Principal: "anna", Permission: "read", Resource: "/ws/1"}
	c.Steps = []step{
		{command: command{Op: "scoped_roles", Scope: "/ws/1"}, Want: roles},
		{command: command{Op: "scoped_groups", Scope: "/ws/1"}, Want: groups},
		{command: command{Op: "remove_principal_from_resource", question: anna}, Want: "a token"},
		{command: command{Op: "filter", question: anna, Resources: []string{"/ws/1/0", "/ws/1/999"}}, Want: []string{}},
		{command: command{Op: "remove_resource", question: anna}, Want: "a token"},
		{command: command{Op: "scoped_roles", Scope: "/ws/1"}, Want: []record{}},
		{command: command{Op: "scoped_groups", Scope: "/ws/1"}, Want: []record{}},
	}
	return c
}

// largeFolder has more children than one call describes or lists, and more parents in requests than one batch takes.
func largeFolder() testCase {
	c := testCase{Name: "a large folder", Given: []change{{Kind: "grant", Principal: "anna", Resource: "/folders/0", Permissions: []string{"read"}}}}
	anna := question{Principal: "anna", Permission: "read"}
	var (
		children, folders []string
		described         [][]any
	)
	for i := range 120 {
		child := fmt.Sprintf("/documents/%03d", i)
		children, described = append(children, child), append(described, []any{child, "", []string{"/folders/0"}, false})
		folders = append(folders, fmt.Sprint("/folders/", i))
		c.Given = append(c.Given, change{Kind: "link_resource", Resource: child, Parent: "/folders/0"})
	}
	const maxParents = 1000
	share := func(n int) []change {
		return []change{{Kind: "link_resource", Resource: "/shared", Parent: fmt.Sprintf("/folders/%d/a", n)}}
	}
	for n := range maxParents - 1 {
		c.Given = append(c.Given, share(n)...)
	}
	c.Steps = []step{
		{command: command{Op: "link", Changes: share(maxParents - 1)}, Want: "a token"},
		{command: command{Op: "link", Changes: share(maxParents)}, Fails: "LIMIT_REACHED"},
	}
	move := change{Kind: "link_resource", Resource: "/shared", Parent: "/archive", Previous: "/folders/0/a"}
	heavy := question{Principal: "anna", Permission: "read", Resource: "/notes/1", Parents: folders}
	c.Steps = append(c.Steps,
		step{command: command{Op: "link", Changes: []change{move}}, Want: "a token"},
		step{command: command{Op: "linked_children", question: question{Resource: "/folders/0"}}, Want: children},
		step{command: command{Op: "describe_resources", Resources: children}, Want: described},
		step{command: command{Op: "where", question: anna, Resources: children}, Want: children},
		step{command: command{Op: "apply", Changes: []change{{Kind: "revoke", Principal: "anna", Resource: "/folders/0", Permissions: []string{"read"}}}}},
		step{command: command{Op: "check_many", Questions: slices.Repeat([]question{heavy}, 100)}, Want: make([]bool, 100)},
	)
	return c
}

// manyLimitedLinks has more links to one parent than a page lists, with plain and limited ones on each page.
func manyLimitedLinks() testCase {
	c := testCase{Name: "many limited links", Given: []change{{Kind: "create_role", Name: "viewer", Permissions: []string{"read"}}}}
	var children, lines []string
	for i := range 70 {
		child := fmt.Sprintf("/space/%03d", i)
		children = append(children, child)
		lines = append(lines, child+"|/team|||", child+"|/team||viewer|")
		c.Given = append(c.Given,
			change{Kind: "put_link", Resource: child, Parent: "/team"},
			change{Kind: "put_link", Resource: child, Parent: "/team", limits: limits{UpTo: new("viewer")}},
		)
	}
	c.Steps = []step{
		{command: command{Op: "links_to", question: question{Resource: "/team"}}, Want: lines},
		{command: command{Op: "linked_children", question: question{Resource: "/team"}}, Want: children},
	}
	return c
}
