package deploy

import (
	"context"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/policy"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/server/declarations"
)

// A record is what the project has of one deployment.
type record struct {
	name string
	// Declarations are nil before its first deployment.
	policy.Declarations
	version *changesv1.DeploymentVersion
}

// splitRecords returns the record of a deployment, and the others.
func splitRecords(all policy.Deployments, name string) (own record, peers policy.Deployments) {
	own.name = name
	for _, deployed := range all {
		if deployed.Name != name {
			peers = append(peers, deployed)
			continue
		}
		own.Declarations = deployed.Declares
		own.version = deployed.Version
	}
	return own, peers
}

func (d *Deployer) readRecords(ctx context.Context) (own record, peers policy.Deployments, _ error) {
	all, err := policy.ReadDeployments(ctx, d.Node, d.Connection.Project)
	if err != nil {
		return own, nil, err
	}
	own, peers = splitRecords(all, d.Files.Deployment)
	if d.Retires && own.Declarations == nil {
		return own, nil, fsm.ErrDeploymentNotFound(own.name)
	}
	return own, peers, nil
}

// version returns that of the files. Without a database, the mapping stays as it was deployed.
func (d *Deployer) version(p *Plan) *changesv1.DeploymentVersion {
	v := &changesv1.DeploymentVersion{PolicyDigest: d.Files.Policy.Digest()}
	if p.mapping != nil {
		v.MappingDigest = p.mapping.target.Digest
	} else if d.Files.HasMapping() {
		v.MappingDigest = p.earlier.version.GetMappingDigest()
	}
	return v
}

func (r *record) is(all policy.Declarations, version *changesv1.DeploymentVersion) bool {
	return r.Equal(all) && proto.Equal(r.version, version)
}

// replace stores other declarations, in several calls if they are many. It adds before it drops, so an interruption forgets nothing.
func (r *record) replace(ctx context.Context, l *lock, all policy.Declarations, version *changesv1.DeploymentVersion) error {
	var requests []*changesv1.UpdateDeploymentRequest
	for _, some := range inCalls(all.Without(r.Declarations)) {
		requests = append(requests, &changesv1.UpdateDeploymentRequest{Added: some})
	}
	for _, some := range inCalls(r.Without(all)) {
		requests = append(requests, &changesv1.UpdateDeploymentRequest{Dropped: some})
	}
	if len(requests) == 0 {
		requests = append(requests, &changesv1.UpdateDeploymentRequest{})
	}
	if version.GetUnfinished() {
		requests[0].Version = version
	} else {
		requests[len(requests)-1].Version = version
	}
	for _, request := range requests {
		if err := r.update(ctx, l, request); err != nil {
			return err
		}
	}
	r.Declarations = all
	return nil
}

// delete leaves what the deployment has written.
func (r *record) delete(ctx context.Context, l *lock) error {
	return r.update(ctx, l, &changesv1.UpdateDeploymentRequest{Delete: true})
}

func (r *record) update(ctx context.Context, l *lock, request *changesv1.UpdateDeploymentRequest) error {
	request.Name = r.name
	return apply(ctx, l.project, l.guard(), &changesv1.Change{Change: &changesv1.Change_UpdateDeployment{UpdateDeployment: request}})
}

// inCalls splits declarations by a node's limits for a request.
func inCalls(all []policy.Declaration) (calls [][]*changesv1.Declaration) {
	const maxCount, maxBytes = 10_000, 1 << 20
	var call []*changesv1.Declaration
	bytes := 0
	for _, message := range declarations.Messages(cli.Map(all, policy.Declaration.Stored)) {
		if len(call) == maxCount || bytes > maxBytes {
			calls = append(calls, call)
			call = nil
			bytes = 0
		}
		call = append(call, message)
		bytes += proto.Size(message)
	}
	if len(call) > 0 {
		calls = append(calls, call)
	}
	return calls
}
