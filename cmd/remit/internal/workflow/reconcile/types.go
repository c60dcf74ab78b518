package reconcile

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"

	"github.com/remit-io/remit/cmd/remit/internal/cli"
	"github.com/remit-io/remit/cmd/remit/internal/client/api"
	"github.com/remit-io/remit/cmd/remit/internal/planner"
	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// enforcedTypes finds the differences that remit would reject for its resource types. Finding them by rejections would take a batch each.
type enforcedTypes struct {
	schema *fsm.Schema // nil unless the project enforces one
	// used has the paths that fit no type, on or below which there are grants or links. remit accepts restrictions there.
	used map[string]bool
}

func (c *Comparison) enforcedTypes(ctx context.Context) (*enforcedTypes, error) {
	t := &enforcedTypes{used: map[string]bool{}}
	resp, err := accessv1.NewAccessServiceClient(c.Remit.Node()).GetResourceTypes(ctx,
		&accessv1.GetResourceTypesRequest{ProjectName: c.Remit.Project, Consistency: permissionsv1.Consistency_FULLY_CONSISTENT})
	switch code := status.Code(err); {
	case code == codes.Unimplemented, code == codes.PermissionDenied: // any rejections will tell
		return t, nil
	case err != nil || !resp.Enforced:
		return t, err
	}
	text, err := protojson.MarshalOptions{UseProtoNames: true}.Marshal(resp.ResourceTypes)
	if err == nil {
		t.schema, err = fsm.ParseSchema(string(text))
	}
	return t, err
}

// noteUse takes the pattern of a stored grant, or an end of a stored link.
func (t *enforcedTypes) noteUse(path string) {
	for ; path != "" && !t.used[path] && t.schema.CheckPath(path) != nil; path = path[:strings.LastIndexByte(path, '/')] {
		t.used[path] = true
	}
}

// check returns why remit would reject a difference, or nil.
func (t *enforcedTypes) check(d *planner.Difference) *fsm.Error {
	var e *fsm.TypeError
	switch {
	case t.schema == nil:
	case d.Kind == planner.Grant && !d.Restricts(), d.Kind == planner.DisplayName && d.DisplayName != "":
		e = t.schema.CheckPath(d.Resource)
	case d.Kind == planner.Link && !d.Restricts():
		e = t.schema.CheckLinks(fsm.Link{Child: d.Resource, Parent: d.Name})
	case (d.Kind == planner.Closed || d.Kind == planner.StoppedOn) && d.Restricts() && !t.used[d.Resource]:
		e = t.schema.CheckPath(d.Resource)
	case (d.Kind == planner.Role || d.Kind == planner.Group) && d.Action == planner.Add:
		e = t.schema.CheckPath(cmp.Or(api.ScopeInName(d.Name), "/"))
	}
	if e == nil && t.schema != nil && d.Kind == planner.Role && d.Action != planner.Remove {
		e = t.checkConditions(d)
	}
	return t.schema.Explain(e)
}

func (t *enforcedTypes) checkConditions(d *planner.Difference) *fsm.TypeError {
	for _, text := range d.Definition.Conditions {
		if d.StoredDefinition != nil && d.StoredDefinition.Conditions.Has(text) {
			continue
		}
		if condition, err := fsm.ParseCondition(text); err == nil {
			if e := fsm.CheckCondition(t.schema, condition); e != nil {
				return e
			}
		}
	}
	return nil
}

// withoutConditions returns what else a difference takes from a role whose new conditions do not fit, or nil.
func withoutConditions(d *planner.Difference) *planner.Difference {
	if d.Action != planner.Narrow {
		return nil
	}
	rest, role, was := *d, *d.Definition, d.StoredDefinition
	if len(was.Permissions.Minus(role.Permissions))+len(was.Includes.Minus(role.Includes)) == 0 {
		return nil
	}
	rest.Definition, role.Conditions = &role, was.Conditions
	return &rest
}

// TypeErrors reports the differences that are left out because they do not fit the enforced resource types. Unlike other errors, they do
// not stop a tenant's changes, so that they never hold back a removal.
type TypeErrors struct {
	Errors []string `json:"errors"`
	// More counts the errors that are not listed.
	More int `json:"more_errors,omitempty"`
	// Withheld counts the changes that fit, but could depend on a restriction, role or group that does not.
	Withheld int `json:"withheld,omitempty"`
}

// Lines describes them.
func (t *TypeErrors) Lines() []string {
	if t == nil {
		return nil
	}
	lines := slices.Clone(t.Errors)
	if t.More > 0 {
		lines = append(lines, fmt.Sprintf("and %d more that do not fit the resource types", t.More))
	}
	if t.Withheld > 0 {
		lines = append(lines, "withheld "+cli.Count(t.Withheld, "change")+" that could add access, until the restrictions, roles and groups fit")
	}
	return lines
}

// leaveOut notes a difference that does not fit. Without a grant or a link, there is only less access. Without anything else, new access
// could lack a restriction or a definition, so the tenant then only loses access.
func (f *failures) leaveOut(d *planner.Difference, why string) {
	if f.typeErrors == nil {
		f.typeErrors = new(TypeErrors)
	}
	if f.leftOut[d] = true; len(f.typeErrors.Errors) == maxErrorsShown {
		f.typeErrors.More++
	} else {
		f.typeErrors.Errors = append(f.typeErrors.Errors, cli.Printable(failure(d)+why))
	}
	tenant := f.tenantOf(d)
	if d.Kind != planner.Grant && d.Kind != planner.Link {
		f.onlyLoses[tenant] = true
	}
	if d.Restricts() && !f.contained[tenant] {
		f.contained[tenant] = true
		f.contain(tenant)
	}
}

// waitsForTypes reports whether a difference is withheld because of one that was left out.
func (f *failures) waitsForTypes(d *planner.Difference) bool {
	return (f.onlyLoses[shared] || f.onlyLoses[f.tenantOf(d)]) && !d.Restricts() && !d.Kind.IsName()
}
