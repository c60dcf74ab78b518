package outbox

import (
	"context"
	"testing"

	"google.golang.org/grpc"

	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// A lastRequest is a connection that only records.
type lastRequest struct {
	grpc.ClientConnInterface
	request any
}

func (l *lastRequest) Invoke(_ context.Context, _ string, request, _ any, _ ...grpc.CallOption) error {
	l.request = request
	return nil
}

// A hold rejects any other read of a grant, and the relay would retry that instead of delivering revocations.
func TestPreconditionsReadStoredGrants(t *testing.T) {
	conn := &lastRequest{}
	var o Outbox
	o.Conn = conn
	_, err := o.readGrant(t.Context(), grantKey{Principal: "anna", URI: "/a"})
	if err != nil || !conn.request.(*permissionsv1.GetUserPermissionsAndRolesOnResourceRequest).GetStored() {
		t.Errorf("%v: %v", conn.request, err)
	}
}
