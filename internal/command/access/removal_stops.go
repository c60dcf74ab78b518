package access

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/sources"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// latest is the freshness of a read that sees every earlier write.
var latest = api.Freshness{Consistency: permissionsv1.Consistency_FULLY_CONSISTENT}

// A stoppedPart has the stops on and below a resource that is removed or moved.
type stoppedPart struct {
	sources.Stops
	moves, lifts bool
}

// stoppedThere reads the stops where a change is. It fails if a move would leave one behind, unless mayLeave is set.
func stoppedThere(c *api.Connection, cmd *cobra.Command, change *changesv1.Change, mayLeave bool) (stoppedPart, error) {
	move, remove := change.GetMoveResource(), change.GetRemoveResource()
	if move == nil && remove == nil {
		return stoppedPart{}, nil
	}
	near := sources.ReadStops(c, cmd, latest, cmp.Or(move.GetResourceUri(), remove.GetResourceUri()))
	there := stoppedPart{Stops: near.Within(), moves: move != nil, lifts: remove.GetRemoveStops()}
	if move == nil || mayLeave {
		near.WarnIfUnknown(cmd)
		return there, nil
	}
	if near.Err != nil && !api.IsDenied(near.Err) { // the node itself rejects a key that may not lift the stops
		return there, near.Err
	}
	above := near.Applying()
	above.All = slices.DeleteFunc(above.All, func(s *accessv1.ResourceStop) bool { return slices.Contains(there.All, s) })
	return there, rejectLeftStops(c, cmd, move, above)
}

// rejectLeftStops fails if a stop above the source of a move has no equal at its destination.
func rejectLeftStops(c *api.Connection, cmd *cobra.Command, move *changesv1.MoveResourceRequest, above sources.Stops) error {
	if len(above.All) == 0 {
		return nil
	}
	arriving := sources.ReadStops(c, cmd, latest, move.GetNewResourceUri())
	if arriving.Err != nil {
		return arriving.Err
	}
	applying := arriving.Applying().All
	left := slices.DeleteFunc(above.All, func(s *accessv1.ResourceStop) bool {
		return slices.ContainsFunc(applying, func(other *accessv1.ResourceStop) bool {
			return cli.HolderOf(other) == cli.HolderOf(s) && (len(other.Permissions) == 0 || slices.Equal(other.Permissions, s.Permissions))
		})
	})
	name := cli.Name(move.GetResourceUri())
	var problem string
	switch {
	case len(left) > 0:
		problem = fmt.Sprintf("this would move %s out from under the stop of %s", name, sources.Stopped(left[0]))
	case above.More:
		problem = fmt.Sprintf("there are too many stops above %s to tell whether the move leaves one", name)
	default:
		return nil
	}
	return &cli.Failure{
		Message: "nothing was moved: " + problem,
		Hint:    above.List(c) + " lists the stops: repeat them at the new path, or add --leave-stops to move it anyway",
	}
}

// String names the one stop, or counts them.
func (p stoppedPart) String() string {
	if len(p.All) == 1 && !p.More {
		return "the stop of " + sources.Stopped(p.All[0])
	}
	return atLeast(len(p.All), "stop", p.More)
}

// before says what a removal or move does to the stops, with the verbs for it, such as "would move" and "would lift".
func (p stoppedPart) before(c *api.Connection, move, lift string) []string {
	switch {
	case len(p.All) == 0:
		return nil
	case p.moves:
		return []string{move + " " + p.String()}
	case p.lifts:
		return []string{lift + " " + p.String()}
	case len(p.All) == 1 && !p.More:
		return []string{p.String() + " stays; --remove-stops lifts it"}
	}
	return []string{fmt.Sprintf("%s there stay: %s lists them, and --remove-stops lifts them", p, p.List(c))}
}

// after says what has become of them. The response counts those that were lifted.
func (p stoppedPart) after(c *api.Connection) []string {
	if p.lifts {
		return nil
	}
	return p.before(c, "moved", "")
}
