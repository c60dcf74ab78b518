package policy

import (
	"context"
	"slices"
	"time"

	"google.golang.org/grpc"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/planner"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// This file serves remit dev, which brings a policy and its dependencies into force together. In production, each team deploys by itself,
// and a change that spans files takes several deployments.

// Definitions returns the permissions, roles, groups and types that the file defines.
func (p *Policy) Definitions() Declarations {
	all := Declarations{}
	for r := range p.file.definitions() {
		all[Declaration{Record: r}] = true
	}
	for _, t := range p.file.types.own.Types {
		all[TypeDeclaration(t.Name)] = true
	}
	return all
}

// WithoutEnforcement returns a policy whose deployment leaves it to the caller whether the types are enforced.
func (p *Policy) WithoutEnforcement() *Policy {
	other := *p
	other.file = shallowCopy(p.file)
	other.file.types.enforced = nil
	other.file.types.defersEnforcement = true
	return &other
}

// IsSelfContained reports whether the policy and its dependencies need nothing from a project, so that all of them are known to be valid.
func (p *Policy) IsSelfContained() bool {
	return p.set.openTypes == nil && !p.awaitsProject && p.set.combined(p.file).references().areNone()
}

// A Knot is a change of several files that no order of their deployments can make: each needs a definition that another one adds, or drops
// what another one has used so far, or has types that fit only the other's new ones.
type Knot struct {
	set    *fileSet
	looker looker
	// deployed are the deployments of these files, and of their predecessors.
	deployed Deployments
}

// ReadKnot is for a policy that IsSelfContained.
func (p *Policy) ReadKnot(ctx context.Context, node grpc.ClientConnInterface, project string, deployed Deployments) (*Knot, error) {
	k := &Knot{set: p.set, looker: newLooker(ctx, node, project), deployed: deployed}
	return k, k.looker.lookAtTypes(resourceTypes{isDeclared: true})
}

// Obstacles returns what a deployment must release before Untie: its uses of what no file defines any more, and its types that change.
func (k *Knot) Obstacles(d Deployed) (all []Declaration) {
	defined := k.set.combined(k.set.files[0]).definitions()
	for declared := range d.Declares {
		_, isDefined := defined[declared.Record]
		if declared.Part == fsm.UsedPart && !isDefined && k.deployed.has(Declaration{Record: declared.Record}) {
			all = append(all, declared)
		}
	}
	for _, altered := range k.types().altered() {
		if d.Declares[altered] {
			all = append(all, altered)
		}
	}
	return all
}

// types replaces those of all deployments at once.
func (k *Knot) types() typesPlan {
	all := resourceTypes{own: k.set.files[0].types.schema.Declarations(), defersEnforcement: true}
	return all.plan(k.looker.types, k.deployed.has)
}

// Untie sets the types of all files, and creates the definitions to which one file refers before another has deployed them. Those are empty,
// and belong to no deployment yet. It takes the roles and permissions that the mapping names, which the files must define.
func (k *Knot) Untie(roles, permissions []string) error {
	needed := map[planner.Record]bool{}
	ofMapping := references{roles: namesOf(roles), permissions: namesOf(permissions)}
	for _, used := range append(mapped(k.set.files, (*file).references), ofMapping) {
		for kind, names := range map[planner.Kind][]name{planner.Permission: used.permissions, planner.Role: used.roles, planner.Group: used.groups} {
			for _, n := range names {
				needed[planner.Record{Kind: kind, Name: n.text}] = true
			}
		}
	}
	defined, _ := k.set.combined(k.set.files[0]).records(time.Now())
	empty := planner.NewState()
	for r := range needed {
		exists, err := k.looker.hasDefinition(r)
		if err != nil {
			return err
		}
		if !exists {
			empty.Put(r, &planner.Definition{IsUnscoped: defined.Records[r].Definition.IsUnscoped})
		}
	}
	creation := &plan{types: k.types(), comparison: planner.Comparison{Stored: planner.NewState(), Desired: empty, Boundary: empty.Has}}
	creation.compare(nil)
	for some := range slices.Chunk(creation.changes, maxChanges) {
		if _, err := k.looker.changes.Apply(k.looker.ctx, &changesv1.ApplyRequest{ProjectName: k.looker.name, Changes: some}); err != nil {
			return err
		}
	}
	return nil
}

// hasDefinition looks up a permission, role or group.
func (l looker) hasDefinition(definition planner.Record) (bool, error) {
	find := map[planner.Kind]func(string) (string, error){
		planner.Permission: l.names.Permissions.Find, planner.Role: l.names.Roles.Find, planner.Group: l.names.Groups.Find,
	}
	found, err := find[definition.Kind](definition.Name)
	return found == definition.Name, err
}
