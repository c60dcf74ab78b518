package e2e

import (
	"net/http"
	"os"
	"strings"
	"syscall"
	"testing"
)

// TestJoinersAfterUpgrade: as long as one node is of an earlier release, names with joiners are refused, and the error
// says why. Then they work.
func TestJoinersAfterUpgrade(t *testing.T) {
	if os.Getenv("REMIT_NIGHTLY") == "" {
		t.Skip("builds an old remit: set REMIT_NIGHTLY")
	}
	f := newFleet(t, 3)
	f.binary = binaryOf(t, "df1630d0e27a23d6de377263a23c39c744f7f20c")
	f.form(inOrder(3))
	const (
		roles   = "/permissions-service/v1/roles"
		persian = `{"project_name":"production","name":"نویسنده` + "\u200c" + `ها","reason":"two\nlines"}`
	)
	upgrade := func(n *fleetNode) {
		f.binary = ""
		n.signal(syscall.SIGTERM)
		n.exits()
		f.start(n).ready()
	}
	upgrade(f.nodes[0])
	upgrade(f.nodes[1])
	for i, node := range f.nodes {
		status, answer := node.restCall("POST", roles, rootKey, persian, nil)
		problem, _ := answer["error"].(map[string]any)
		message, _ := problem["message"].(string)
		if status != http.StatusBadRequest || problem["reason"] != "INVALID_NAME" || i < 2 && !strings.Contains(message, "once its upgrade is finished") {
			t.Errorf("node %d answers %d %v", i, status, answer)
		}
	}
	upgrade(f.nodes[2])
	eventually(t, "the name is taken", func() bool {
		status, _ := f.nodes[2].restCall("POST", roles, rootKey, persian, nil)
		return status == http.StatusOK
	})
	for _, node := range f.nodes {
		node.mustCall("GET", roles+"/%D9%86%D9%88%DB%8C%D8%B3%D9%86%D8%AF%D9%87%E2%80%8C%D9%87%D8%A7?project_name=production", rootKey, "",
			map[string]string{"Remit-Consistency": "fully_consistent"})
	}
	f.end()
}
