package revocations

import (
	"cmp"
	"fmt"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server/seed"
)

// batchRemovals keeps a transaction short, because other writes wait for it.
const batchRemovals = 500

// apply repairs one organisation after the other. The caller's own comes first, because that verifies a key that was restored.
func (r *repair) apply() error {
	byOrganisation := map[string][]*removal{}
	for _, one := range r.Removals {
		byOrganisation[one.Organisation] = append(byOrganisation[one.Organisation], one)
	}
	operation := seed.NewID().String()
	for _, o := range r.organisations {
		all := byOrganisation[o.Id]
		pending := slices.DeleteFunc(slices.Clone(all), func(one *removal) bool { return !one.isPending() })
		if err := r.repeat(operation, pending); err != nil {
			return err
		}
		if slices.ContainsFunc(all, (*removal).hasProblem) {
			continue
		}
		if err := r.confirm(o.Id); err != nil {
			return err
		}
	}
	return nil
}

// repeat makes an organisation's removals in their order. It gives those that a node rejects a problem, and goes on.
func (r *repair) repeat(operation string, all []*removal) error {
	for _, one := range all {
		if one.role == nil {
			continue
		}
		// A role is written as a whole, which could give back what it has lost while the prompt was open.
		if now, err := r.readRole(scope{one.Organisation, one.Project}, one.role.Id); err != nil || !proto.Equal(now, one.role) {
			return cmp.Or(err, fmt.Errorf("the role %s has changed meanwhile", cli.Name(one.role.Name)))
		}
	}
	for len(all) > 0 {
		n := 1
		for n < min(len(all), batchRemovals) && all[n].Project == all[0].Project {
			n++
		}
		if err := r.send(operation, all[:n]); err != nil {
			return err
		}
		all = all[n:]
	}
	return nil
}

// send halves a transaction until it has found what is rejected.
func (r *repair) send(operation string, batch []*removal) (err error) {
	request := &changesv1.ApplyRequest{ProjectName: batch[0].Project, Operation: operation}
	for _, one := range batch {
		request.Changes = append(request.Changes, one.changes...)
	}
	if len(request.Changes) > 0 { // the deletion of a role revokes its grants
		_, err = changesv1.NewChangesServiceClient(r.c.Node()).Apply(r.contextIn(batch[0].Organisation), request)
	}
	switch {
	case err == nil:
		for _, one := range batch {
			one.IsRepeated = true
		}
	case api.IsPassing(err) || reason.Of(err) == "" || status.Code(err) == codes.Unauthenticated:
		return err
	case len(batch) == 1 && reason.Of(err) == "LAST_OWNER" && r.coversAll && !batch[0].hasNewOwner:
		batch[0].hasNewOwner = true
		if err := r.replaceLastOwner(batch[0].Organisation); err != nil {
			return err
		}
		return r.send(operation, batch)
	// This is the deletion of a group that has only mapped members or grants left. No relay would narrow a hand-made role.
	case len(batch) == 1 && api.IsMapped(err) && batch[0].role == nil:
		batch[0].IsMapped = true
	case len(batch) == 1:
		batch[0].Problem = cli.InShellWords(status.Convert(err).Message())
	default:
		if err := r.send(operation, batch[:len(batch)/2]); err != nil {
			return err
		}
		return r.send(operation, batch[len(batch)/2:])
	}
	return nil
}
