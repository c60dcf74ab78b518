package outbox

import (
	"slices"
	"strings"
	"testing"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

func TestChangesThatAreAppliedEarly(t *testing.T) {
	early := strings.Fields(`revoke remove_members remove_principal remove_principal_from_resource unlink_resource close_resource
		stop_principal stop_on_resource invalidate_key`)
	fields := new(changesv1.Change).ProtoReflect().Descriptor().Oneofs().ByName("change").Fields()
	for i := range fields.Len() {
		change, field := &changesv1.Change{}, fields.Get(i)
		change.ProtoReflect().Mutable(field)
		if got := restrictionOf(change) != nil; got != slices.Contains(early, string(field.Name())) {
			t.Errorf("%s: applied early is %t. A new restriction needs its subjects in restricted, or an exception in restrictionOf", field.Name(), got)
		}
	}
}
