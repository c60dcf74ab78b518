package outbox

import (
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"google.golang.org/grpc/codes"

	"github.com/remit-io/remit/proto/reason"
)

func TestIsMisconfigured(t *testing.T) {
	for err, want := range map[error]bool{
		ErrDiverged:                    true,
		&pgconn.PgError{Code: "42P01"}: true,
		&pgconn.PgError{Code: "25006"}: false,
		reason.Error(codes.NotFound, "PROJECT_NOT_FOUND", "no such project", nil):                                  true,
		reason.Error(codes.InvalidArgument, "REQUEST_TOO_LARGE", "a busy leader", map[string]string{"took": "3s"}): false,
	} {
		if got := IsMisconfigured(err); got != want {
			t.Errorf("%v: got %v", err, got)
		}
	}
}
