package main

import (
	"strings"
	"testing"

	"github.com/remit-io/remit/cmd/remit/cli"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// A revoke, and a removal from a group, name the access that remains in other ways.
func TestRemainingAccessIsNoted(t *testing.T) {
	f := startFake(t)
	stage(t, "permission create read", "group create team ben", "grant ben --permission read --on /p")
	reader := []*historyv1.NamedRecord{{Name: "reader"}}
	f.access.resources = &accessv1.ListResourcesResponse{Holders: []*accessv1.Holder{
		{ResourceUri: "/p", Sources: []*accessv1.Source{
			{ResourceUri: "/p", Roles: reader},
			{ResourceUri: "/", Roles: reader, Everyone: true},
			{ResourceUri: "/*", Roles: reader, Groups: []string{"group:corp/staff"}},
			{ResourceUri: "/p", Roles: reader, Groups: []string{"group:team"}},
		}},
		{ResourceUri: "/p/1", Sources: []*accessv1.Source{{ResourceUri: "/", Roles: reader, Everyone: true}}},
	}}
	const (
		own    = "note: ben still has role reader on /p\n"
		shared = "note: ben still has role reader on / for everyone\nnote: ben still has role reader on /* through group:corp/staff\n"
		team   = "note: ben still has role reader on /p through group:team\n"
	)
	for _, c := range []struct{ command, want string }{
		{"revoke ben --permission read --on /p", shared + team},
		{"revoke ben --on /p/*/x --yes", shared + team},
		{"revoke ben --permission read --on /q", ""},
		{"revoke ben --permission read --on /p -o json", ""},
		{"group remove team ben --yes", own + shared},
	} {
		got, notes := remit(t, strings.Fields(c.command)...), ""
		for line := range strings.Lines(got.stderr) {
			if strings.Contains(line, "still has") {
				notes += line
			}
		}
		if got.code != cli.ExitOK || notes != c.want {
			t.Errorf("%s: %+v", c.command, got)
		}
	}
}
