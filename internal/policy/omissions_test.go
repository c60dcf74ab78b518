package policy

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
)

// In each case, ben has lost read on /w/doc in the file, but only by an omission.
func TestOmissionsThatKeepAccess(t *testing.T) {
	t.Parallel()
	const (
		read     = "permissions: {read: }\n"
		owned    = "owns: [permissions, roles, groups, /w]\n"
		linked   = owned + read + "grants: {/w/root: {ben: {permission: read}}}\n"
		team     = owned + read + "grants: {/w: {group:team: {permission: read}}}\n"
		reader   = owned + read + "grants: {/w: {ben: reader}}\n"
		scoped   = owned + read + "grants: {/w: {ben: reader@/w}}\n"
		reserved = "permissions: {read: {reserved: true}}\n"
	)
	node := newSession(t)
	for name, test := range map[string]struct {
		before, after, says string
		elsewhere           string
		explicit            string // a file that takes the access away
		failsWithoutPrune   bool
	}{
		"link": {
			before: linked + "links: {/w/doc: /w/root, /w/other: /w/root}", after: linked,
			says: "link /w/doc to /w/root and 1 more, because the file has no links section", elsewhere: "links", explicit: linked + "links: {}",
		},
		"link-beside-names": {
			before: linked + "links: {/w/doc: /w/root}", after: linked + "display_names: {}\n",
			says: "link /w/doc to /w/root, because", elsewhere: "links", explicit: linked + "links: {}",
		},
		"plan": {
			before: owned + reserved + "everyone: {/w: {permission: read}}", after: owned + reserved,
			says: "everyone: permission read on /w, because the file never grants", elsewhere: "{permission: read}",
			explicit: "owns: [/w, {grants_of: read}]",
		},
		"plan-of-listed-principal": {
			before: owned + reserved + "everyone: {/w: {permission: read}}", after: owned + reserved + "everyone: {/w: []}\n",
			says: "add {grants_of: read} to owns", elsewhere: "{permission: read}", explicit: "owns: [/w, {grants_of: read}]", failsWithoutPrune: true,
		},
		"scope": {
			before: scoped + "scopes: {/w: {roles: {reader: [read]}}}", after: scoped,
			says: "role reader@/w, because the file has no scopes section", elsewhere: "scopes", explicit: owned + read + "scopes: {}",
		},
		"bare-group": {
			before: team + "groups: {team: [ben]}", after: team + "groups: {team: }\n",
			says: ":4:10: access would remain through ben in group:team", elsewhere: "{group: team}", explicit: team + "groups: {team: []}",
			failsWithoutPrune: true,
		},
		"described-group": {
			before: team + "groups: {team: {description: T, members: [ben]}}", after: team + "groups: {team: {description: T}}\n",
			says: "write members: []", elsewhere: "{group: team}", explicit: team + "groups: {team: {members: []}}",
		},
		"undefined-group": {
			before: team + "groups: {team: [group:inner], inner: [ben]}", after: team + "groups: {team: [group:inner]}\n",
			says: "group:inner, because the file uses it without defining it", elsewhere: "{group: group:inner}",
			explicit: team + "groups: {team: [group:inner], inner: []}",
		},
		"undefined-role": {
			before: reader + "roles: {reader: [read]}", after: reader,
			says: ":3:20: access would remain through role reader", elsewhere: "{role: reader}", explicit: reader + "roles: {reader: []}",
		},
		"reserved-permission": {
			before: owned + reserved + "everyone: {/w: {permission: read}}", after: "owns: permissions\n",
			says: "permission read, because it is reserved", elsewhere: "{permission: read}", explicit: "owns: [/w, {grants_of: read}]",
		},
		"stopped-permission": {
			before: owned + read + "everyone: {/w: {permission: read}}\nstops: {principal: eve, on: /w, permissions: read}", after: "owns: permissions\n",
			says: "permission read, because a stop on /w names it", elsewhere: "{permission: read}", explicit: owned + "stops: []",
		},
		"required-permission": {
			before: owned + "permissions: {read: , edit: {requires: read}}\neveryone: {/w: {permission: read}}",
			after:  "owns: permissions\npermissions: {edit: }\n",
			says:   "permission read, because another permission requires it", elsewhere: "{permission: [read, edit]}",
			explicit: "owns: permissions\npermissions: {edit: {requires: []}}",
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := node.in(t, name)
			s.apply(test.before)
			const change = "principal_names: {ben: Ben}\n" // which must not be made
			for _, command := range []string{"diff", "apply"} {
				stdout, stderr, err := s.run(command, test.after+change, "--prune")
				if err == nil || errors.Is(err, cli.ErrDiffers) || stdout != "" || !strings.Contains(stderr, test.says) {
					t.Errorf("%s does not fail with %q: %s%s%v", command, test.says, stdout, stderr, err)
				}
			}
			if _, stderr, err := s.run("diff", test.after); (err != nil) != test.failsWithoutPrune {
				t.Errorf("without --prune: %s%v", stderr, err)
			}
			stdout, stderr, err := s.run("apply", test.after+"managed_elsewhere: "+test.elsewhere, "--prune")
			if err != nil || stdout+stderr != fmt.Sprintf("project %s matches the file: nothing to change\n", name) || !s.allows("ben", "read", "/w/doc") {
				t.Errorf("managed elsewhere: %s%s%v", stdout, stderr, err)
			}
			s.apply(test.explicit, "--prune")
			if s.allows("ben", "read", "/w/doc") {
				t.Error("the explicit file keeps the access")
			}
		})
	}
}

func TestPruneKeepsWhatIsManagedElsewhere(t *testing.T) {
	t.Parallel()
	s := newSession(t).in(t, "others")
	s.apply("owns: /w\npermissions: {read: }\nroles: {idle: }\ngroups: {team: [ben]}\ngrants: {/w: {anna: {permission: read}}}\nclosed: /w/a")
	s.matches("owns: [permissions, roles, groups, /w]\nmanaged_elsewhere: [closed, stops, {permission: read, role: idle, group: team}]")
}

// The first page of links has only those that the file does not own.
func TestOmissionAfterManyOtherRecords(t *testing.T) {
	t.Parallel()
	s := newSession(t).in(t, "late")
	var links strings.Builder
	for i := range 1001 {
		fmt.Fprintf(&links, "  /w/%04d: /root\n", i)
	}
	s.apply("owns: /w\nlinks:\n" + links.String())
	s.says("diff", "owns: {exactly: [/w/*/x, /w/1000]}", []string{"--prune"}, "link /w/1000 to /root, because")
}

func TestContradictionsOfManagedElsewhere(t *testing.T) {
	for text, want := range map[string]string{
		"managed_elsewhere: links\nlinks: {}":                                         "lists links, but the file has that section",
		"managed_elsewhere: [stops]\nstops: []":                                       "lists stops, but the file has that section",
		"managed_elsewhere: {permission: p}\nowns: {grants_of: p}":                    "lists permission p, but the file has or owns direct grants",
		"managed_elsewhere: {permission: p}\nowns: /\neveryone: {/: {permission: p}}": "lists permission p, but the file has or owns direct grants",
		"managed_elsewhere: {role: r}\nroles: {r: }":                                  "lists role r, but the file defines it",
		"managed_elsewhere: {group: g}\ngroups: {g: []}":                              "lists group:g, but the file lists its members",
		"managed_elsewhere: [link]":                                                   "did you mean links?",
		"managed_elsewhere: [grants]":                                                 "cannot list grants: expected links,",
		"managed_elsewhere: [{}]":                                                     "but found a mapping",
		"managed_elsewhere:":                                                          "but found nothing",
	} {
		if _, wrong := read("f", []byte(text)); len(wrong) != 1 || !strings.Contains(wrong[0].text, want) {
			t.Errorf("%q: %v, want %q", text, wrong, want)
		}
	}
}
