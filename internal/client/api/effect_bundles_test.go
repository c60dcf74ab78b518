package api

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

func TestSummaryKeepsKindsOfDifferencesApart(t *testing.T) {
	e := &changesv1.Effect{Gaining: 5, EveryoneGains: true, ExpiringLater: 4}
	for i := range 4 {
		user := fmt.Sprint("user:", i)
		e.Differences = append(e.Differences,
			&changesv1.Difference{PrincipalId: user, Permission: "read", ResourceUri: "/ws/1", Gained: true},
			&changesv1.Difference{PrincipalId: user, Permission: "pay", ResourceUri: "/ws/1", Gained: true, Conditions: []string{"amount < 5"}})
		e.ExpiryDifferences = append(e.ExpiryDifferences,
			&changesv1.Difference{PrincipalId: user, Permission: "read", ResourceUri: "/ws/2", Gained: true, PreviousUntil: timestamppb.New(time.Now())})
		e.UnmetDifferences = append(e.UnmetDifferences,
			&changesv1.Difference{PrincipalId: "anna", Permission: "read", ResourceUri: fmt.Sprint("/a/", i), Gained: true, UnmetRequirement: new("enter")})
	}
	e.Differences = append(e.Differences, &changesv1.Difference{Everyone: true, Permission: "read", ResourceUri: "/ws/1/doc/9", Gained: true})
	const want = `everyone gains access, access lasts longer for 4 principals
  everyone gains read on /ws/1/doc/9
  4 principals gain read on /ws/1 (such as user:0)
  4 principals gain pay on /ws/1 if amount < 5 (such as user:0)
  anna gains read on 4 resources, but only in requests that meet the requirement enter (such as /a/0)
  4 principals keep read on /ws/2 for longer (such as user:0)
  … --details lists every difference`
	if got := strings.Join(EffectLines(e, false), "\n"); got != want {
		t.Error(got)
	}
}

func TestSummaryNamesEveryPermission(t *testing.T) {
	e := &changesv1.Effect{Gaining: 12}
	for _, name := range strings.Split("abcdefghijkl", "") {
		e.Differences = append(e.Differences, &changesv1.Difference{PrincipalId: "user:" + name, Permission: name, ResourceUri: "/ws/1", Gained: true})
	}
	lines := EffectLines(e, false)
	const rest = "  5 principals gain some of h, i, j, k, l on /ws/1 (such as user:h)"
	if len(lines) != 10 || lines[7] != "  user:g gains g on /ws/1" || lines[8] != rest {
		t.Error(strings.Join(lines, "\n"))
	}
}

func TestIncompleteSummaryGivesLowerBounds(t *testing.T) {
	e := &changesv1.Effect{Gaining: 12, EveryoneGains: true, More: true}
	for i := range 11 {
		e.Differences = append(e.Differences, &changesv1.Difference{PrincipalId: fmt.Sprint("user:", i), Permission: "read", ResourceUri: "/ws/1", Gained: true})
	}
	e.Differences = append(e.Differences, &changesv1.Difference{Everyone: true, Permission: "read", ResourceUri: "/ws/2", Gained: true})
	const want = `everyone gains access
  everyone gains read on /ws/2
  at least 11 principals gain read on /ws/1 (such as user:0)
  … --details lists the differences that the preview has found`
	if got := strings.Join(EffectLines(e, false), "\n"); got != want {
		t.Error(got)
	}
}

func TestIncompleteLossesDoNotRuleOutGains(t *testing.T) {
	for onlyRemoves, warns := range map[bool]bool{false: true, true: false} {
		lines := EffectLines(&changesv1.Effect{Losing: 1000, More: true, OnlyRemoves: &onlyRemoves}, false)
		if got := strings.Join(lines, "\n"); strings.Contains(got, "others may gain access") != warns {
			t.Errorf("with only_removes %t: %s", onlyRemoves, got)
		}
	}
}
