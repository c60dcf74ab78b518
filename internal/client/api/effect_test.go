package api

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// The counts leave groups out, but a group without stored members stands for those whose callers name it.
func TestEffectOnGroups(t *testing.T) {
	type rows = []*changesv1.Difference
	loses, other, gains := &changesv1.Difference{PrincipalId: "group:a"}, &changesv1.Difference{PrincipalId: "group:b"},
		&changesv1.Difference{PrincipalId: "group:c", Gained: true}
	for _, test := range []struct {
		effect      *changesv1.Effect
		words, loss string
	}{
		{&changesv1.Effect{}, "nobody gains or loses access", ""},
		{&changesv1.Effect{Differences: rows{loses, loses}}, "group:a loses access", "group:a loses access"},
		{&changesv1.Effect{Differences: rows{loses, other}}, "group:a and other groups lose access", "group:a and other groups lose access"},
		{&changesv1.Effect{Differences: rows{{PrincipalId: "group:a", PathOnly: new(true)}}}, "nobody gains or loses access", ""},
		{&changesv1.Effect{MovedDifferences: rows{gains}}, "group:c gains access", ""},
		{&changesv1.Effect{Gaining: 1, Differences: rows{loses}}, "1 principal gains access, group:a loses access", "group:a loses access"},
		{&changesv1.Effect{Losing: 2, Differences: rows{loses}}, "2 principals lose access", "2 principals lose access"},
		{&changesv1.Effect{ExpiryDifferences: rows{loses}}, "nobody gains or loses access now, access expires earlier for group:a", ""},
		{&changesv1.Effect{UnmetDifferences: rows{loses}}, "some principals may lose access", "some principals may lose access"},
		{&changesv1.Effect{UnmetDifferences: rows{gains}}, "some principals may gain access", ""},
	} {
		p := Preview{effect: test.effect}
		if words := EffectWords(test.effect); words != test.words || p.Loss() != test.loss || Loses(test.effect) != (test.loss != "") {
			t.Errorf("%v: got %q and the loss %q", test.effect, words, p.Loss())
		}
		var stderr strings.Builder
		cmd := &cobra.Command{}
		cmd.SetIn(strings.NewReader(""))
		cmd.SetErr(&stderr)
		if err := p.Agree(cmd, &cli.Confirmation{}); err != nil || !strings.Contains(stderr.String(), test.loss) {
			t.Errorf("%v without a terminal: %q, %v", test.effect, stderr.String(), err)
		}
	}
}

func TestEffectWithRequirements(t *testing.T) {
	got := strings.Join(EffectLines(&changesv1.Effect{
		More: true, DependsOnGroups: new(true),
		UnmetDifferences: []*changesv1.Difference{{PrincipalId: "anna", Permission: "read", ResourceUri: "/a", UnmetRequirement: new("enter")}},
	}, false), "\n")
	const want = `some principals may lose access
  anna loses read on /a, but only in requests that meet the requirement enter
  … the preview covers stored memberships: others may be affected through several groups sent with a request`
	if got != want {
		t.Error(got)
	}
}
