package workload

import (
	"encoding/base64"
	"encoding/binary"

	"google.golang.org/grpc/codes"

	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/scripts/framework/checker"
)

// A token is a revision token. Other clients take it as opaque text: it has a version, the cluster, the epoch, the revision and a sum.
type token struct {
	checker.Token
	text string
}

func parseToken(text string) (token, error) {
	const epoch, revision, sum = 17, 33, 41
	b, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || len(b) != sum+4 {
		return token{}, nonsense("the response has the token " + text)
	}
	// The first epoch may be all zeros, which the checker takes for none.
	return token{checker.Token{Epoch: binary.BigEndian.Uint64(b[epoch:]) | 1, Revision: binary.BigEndian.Uint64(b[revision:])}, text}, nil
}

// nonsense is the error of a response that cannot be right. The checker reports its reason.
func nonsense(what string) error { return reason.Error(codes.DataLoss, "NONSENSE", what, nil) }
