package rpc

import (
	"testing"

	"github.com/remit-io/remit/fsm"
)

// A state may grow as far as operators were told to plan for: twice the state and 100 MiB more, or eight thirds of
// it where that is less.
func TestPlannedMemorySuffices(t *testing.T) {
	for _, c := range []struct{ limit, state uint64 }{
		{0, 0}, {64 << 20, 24 << 20}, {400 << 20, 150 << 20}, {700 << 20, 300 << 20}, {4 << 30, 1998 << 20},
	} {
		if got := MaxStateBytes(c.limit); got != int64(c.state) {
			t.Errorf("with %d MiB of memory, a state may take %d bytes, want %d MiB", c.limit>>20, got, c.state>>20)
		}
	}
}

// A list of several pages goes on while others write, also with the largest state that the memory is planned for.
func TestRoomForLists(t *testing.T) {
	const writes, replaced = 100, 32 << 10 // bytes of each
	for _, limit := range []uint64{0, 256 << 20, 700 << 20, 4 << 30} {
		if room := RoomForVersions(limit, MaxStateBytes(limit)); room < writes*replaced {
			t.Errorf("with %d MiB of memory, versions may take %d bytes", limit>>20, room)
		}
	}
}

func TestRoomFor(t *testing.T) {
	const mark, small, large, overfull = 3200, 100, 3000, 3401
	deactivated := &fsm.PushedFields{Deactivated: true}
	transaction := func(parts ...fsm.Body) fsm.Body {
		all := &fsm.Transaction{}
		for _, part := range parts {
			all.Parts = append(all.Parts, &fsm.Command{Body: part})
		}
		return all
	}
	revokes := &fsm.ChangeGrants{Rights: []fsm.SharedRights{{Revoked: true}}}
	mixed := &fsm.ChangeGrants{Rights: []fsm.SharedRights{{Revoked: true}, {}}}
	for _, test := range []struct {
		name      string
		command   fsm.Body
		own, want int64
	}{
		{"a grant", &fsm.PutGrant{}, small, 3600},
		{"a grant of the largest organisation", &fsm.PutGrant{}, large, mark},
		{"a stop", &fsm.Stop{}, small, 3800},
		{"a stop of the largest organisation", &fsm.Stop{}, large, 3800},
		{"a stop of an organisation that has used up its reserve", &fsm.Stop{}, overfull, mark},
		{"a key of that organisation", &fsm.CreateKey{}, overfull, 3500},
		{"a key", &fsm.CreateKey{}, small, 3900},
		{"a start", &fsm.StopOnResource{Started: true}, large, mark},
		{"a SCIM deactivation", &fsm.Push{Fields: deactivated}, large, 3800},
		{"a SCIM deletion", &fsm.DeletePushed{}, large, 3800},
		{"a new inactive SCIM user", &fsm.Push{IsNew: true, Fields: deactivated}, large, mark},
		{"a change of a SCIM group", &fsm.Push{IsGroup: true}, large, mark},
		{"a relay's revocations", transaction(revokes, &fsm.CloseResource{}, &fsm.SetCursor{}), large, 3800},
		{"a deployment's revocations", transaction(revokes, &fsm.UpdateDeployment{}), large, 3800},
		{"a new declaration", &fsm.UpdateDeployment{Added: []fsm.Declaration{{Kind: fsm.DeclaredRole}}}, large, mark},
		{"a restriction with a grant", transaction(mixed, &fsm.CloseResource{}), large, mark},
	} {
		if got := roomFor(test.command, test.own, mark); got != test.want {
			t.Errorf("%s: got %d, want %d", test.name, got, test.want)
		}
	}
}
