package remittest_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/clients/remit/remittest"
)

// scripts/clients holds all else against a node.
func TestAccessEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in := func(hours time.Duration) time.Time { return time.Now().Add(hours * time.Hour) }
		client := remittest.New(t,
			remit.Grant{Principal: "anna", Resource: "/a", Permissions: []string{"read"}, Until: in(3)},
			remit.Grant{Principal: "anna", Resource: "/a", Permissions: []string{"read"}, Until: in(1)}, // the later end counts
			remit.Grant{Principal: "group:staff", Resource: "/b", Permissions: []string{"read"}},
			remit.CreateGroup{Name: "group:staff"}, remit.AddMembers{Group: "group:staff", Members: []string{"anna"}, Until: in(2)},
		)
		for hour, want := range []int{2, 2, 1, 0} {
			if allowed, err := client.Filter(t.Context(), remit.Principal("anna"), "read", []string{"/a", "/b"}); err != nil || len(allowed) != want {
				t.Errorf("after %d hours: %v, %v", hour, allowed, err)
			}
			time.Sleep(time.Hour)
		}
	})
}

func TestTheRootIsNotRemoved(t *testing.T) {
	if _, err := remittest.New(t).RemoveResource(t.Context(), "/"); remit.Reason(err) != "INVALID_RESOURCE_URI" {
		t.Errorf("got %v", err)
	}
}

func TestListFilterNeedsARealNode(t *testing.T) {
	_, err := remittest.New(t).ListFilter(t.Context(), remit.Principal("anna"), "read", remit.Table{Resource: "/doc/{id}"})
	if remit.Reason(err) != remit.ListFiltersUnsupported || !strings.Contains(err.Error(), "the fake") {
		t.Error(err)
	}
}
