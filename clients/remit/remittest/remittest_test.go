package remittest_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/clients/remit/remittest"
)

// scripts/tests/clients holds all else against a node.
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

func TestSeedLargerThanATransaction(t *testing.T) {
	var grants []remit.Change
	for i := range 10_001 {
		grants = append(grants, &remit.Grant{Principal: "anna", Resource: fmt.Sprint("/doc/", i), Permissions: []string{"read"}})
	}
	client := remittest.New(t, grants...)
	if list, err := client.Where(t.Context(), remit.Principal("anna"), "read"); err != nil || len(list.Resources) != len(grants) {
		t.Errorf("got %d resources: %v", len(list.Resources), err)
	}
}

// A bubble also fails if a goroutine is left behind.
func TestNeverWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		grant := remit.Grant{Principal: "anna", Permissions: []string{"read"}}
		client, end := remittest.New(t, remit.CreatePermission{Name: "read"}), time.Now().AddDate(10, 0, 0)
		time.Sleep(time.Until(end))
		for i := range 1100 { // beyond the default rate limits, and lists have several pages
			grant.Resource = fmt.Sprint("/doc/", i)
			_, err := client.Grant(t.Context(), grant, remit.Everywhere())
			if err == nil && i%100 == 0 {
				_, err = client.Where(t.Context(), remit.Principal("anna"), "read")
			}
			if err != nil || !time.Now().Equal(end) {
				t.Fatalf("round %d waited %v: %v", i, time.Since(end), err)
			}
		}
	})
}

func TestNodeThatCannotStart(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	for binary, want := range map[string]string{filepath.Join(dir, "remit"): "REMIT_BINARY", "false": "it exited"} {
		if _, err := remittest.StartNode(binary); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", binary, err, want)
		}
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
}

func BenchmarkNew(b *testing.B) {
	for b.Loop() {
		remittest.New(b, remit.Grant{Principal: "anna", Resource: "/a", Permissions: []string{"read"}})
	}
}
