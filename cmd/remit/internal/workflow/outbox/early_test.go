package outbox

import (
	"testing"

	"google.golang.org/protobuf/proto"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// The stop of a deleted permission has no effect early, so the row that brings its grants back must repeat it.
func TestUndeleteIsMaskedByLaterStop(t *testing.T) {
	const key = "/a"
	undelete := lifted([]*changesv1.Change{{Change: &changesv1.Change_Undelete{Undelete: &changesv1.UndeleteRequest{}}}})
	stop := &changesv1.Change{Change: &changesv1.Change_StopOnResource{
		StopOnResource: &accessv1.StopOnResourceRequest{PrincipalId: "anna", ResourceUri: "/a", Permissions: []string{"edit"}},
	}}
	b, wanted := &backlog{restrictions: map[int64]map[string]rowChange{}}, map[int64]bool{}
	for _, s := range undelete {
		wanted[s.in(key)] = true
	}
	if err := b.add(2, key, pack(earlyRecord{Restrictions: []storedChange{{Change: encode(stop)}}}), wanted); err != nil {
		t.Fatal(err)
	}
	if masks := b.restrictionsFrom(2, key, undelete); len(masks) != 1 || !proto.Equal(masks[0], stop) {
		t.Errorf("masks: %v", masks)
	}
}
