package main

import (
	"strings"
	"testing"
)

func TestExplainNamesClosedParent(t *testing.T) {
	t.Parallel()
	startNode(t)
	stage(t, "grant anna --role viewer --on /f")
	says(t, 0, strings.Fields("resource close /f/1 --yes"), "closed /f/1")
	says(t, 1, strings.Fields("check anna document.read --on /d/7 --parent /f/1/a --explain"),
		"/f/1 is closed, which blocks role viewer on /f via /d/7 -> /f/1/a")
}
