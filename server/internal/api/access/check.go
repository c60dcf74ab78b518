package access

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
)

// MaxBatch is how many checks one call can ask.
const MaxBatch = 1000

// BatchCheck decides many checks, each on its own.
func (s *Service) BatchCheck(ctx context.Context, req *accessv1.BatchCheckRequest) (*accessv1.BatchCheckResponse, error) {
	c := rpc.CallOf(ctx)
	resp := &accessv1.BatchCheckResponse{Token: s.TokenOf(c.State)}
	v, projectErr := c.Project(req.ProjectName)
	if projectErr == nil {
		resp.HasMapping = hasMapping(v.Project)
		rpc.Agreed(ctx, v.Project.ID, req.AgreedChecks)
	}
	if len(req.Checks) == 0 && req.AgreedChecks > 0 {
		return resp, projectErr
	}
	results, responses := make([]accessv1.Answer, len(req.Checks)), make([]*accessv1.Answer, len(req.Checks))
	err := s.decideAll(ctx, c, req.ProjectName, len(req.Checks), func(i int) batchItem {
		q := req.Checks[i]
		who, err := c.Subject(q, q.GetGroups())
		a := batchItem{who: who, err: err, permission: q.GetPermission(), uri: q.GetResourceUri()}
		if q != nil {
			a.expected = q.Expected
		}
		return a
	}, func(i int, allowed bool, err error) error {
		responses[i], results[i].Allowed = &results[i], allowed
		if err != nil {
			err = rpc.StatusOf(err)
			results[i].Error = &accessv1.Problem{
				Code: int32(status.Code(err)), Reason: reason.Of(err), Message: status.Convert(err).Message(), Metadata: reason.Metadata(err),
			}
		}
		return nil
	})
	resp.Results = responses
	return resp, err
}

// hasMapping is nil for false, so that other projects' responses stay as they are.
func hasMapping(p *fsm.Project) *bool {
	if !p.HasMappings() {
		return nil
	}
	return new(true)
}

func prepareBatch(c *rpc.Call) error {
	for _, q := range c.Request.(*accessv1.BatchCheckRequest).Checks {
		if err := rpc.NameEveryone(q); err != nil {
			return err
		}
		c.NameSelf(q)
	}
	return nil
}

// Filter returns the resources on which a principal has a permission.
func (s *Service) Filter(ctx context.Context, req *accessv1.FilterRequest) (*accessv1.FilterResponse, error) {
	c := rpc.CallOf(ctx)
	resp := &accessv1.FilterResponse{Token: s.TokenOf(c.State)}
	who, err := c.Subject(req, req.Groups)
	if err != nil {
		return nil, err
	}
	err = s.decideAll(ctx, c, req.ProjectName, len(req.ResourceUris), func(i int) batchItem {
		return batchItem{who: who, permission: req.Permission, uri: req.ResourceUris[i], sharesParents: true}
	}, func(i int, allowed bool, err error) error {
		if allowed {
			resp.ResourceUris = append(resp.ResourceUris, req.ResourceUris[i])
		}
		return err
	})
	return resp, err
}

// batchItem is one of many checks. Its error is what is wrong with it.
type batchItem struct {
	who             fsm.Subject
	permission, uri string
	expected        *bool // what another system answered
	sharesParents   bool  // with the other checks of the call
	err             error
}

// decideAll decides checks at the state of the call. tell gets each result, or what is wrong with the check, and may end it all.
func (s *Service) decideAll(
	ctx context.Context, c *rpc.Call, project string, count int,
	question func(i int) batchItem, tell func(i int, allowed bool, err error) error,
) error {
	if count == 0 || count > MaxBatch {
		return problem.BatchSizeWrong.With(count, MaxBatch)
	}
	v, err := c.Project(project)
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return err
	}
	w := s.Work(ctx, c)
	defer w.Done()
	v.Project = v.Project.WithBudget(w.Budget)
	consistency, decisions, names := c.Consistency, make([]rpc.Decision, 0, count), make([]string, 2*count)
	used := make([]index.Grant, 0, count) // of all decisions; a check mostly needs one grant
	use := func(holder, uri string) { used = append(used, index.Grant{Principal: holder, Pattern: uri}) }
	checker := v.Project.Checker()
	for i := range count {
		a := question(i)
		names[2*i], names[2*i+1] = a.permission, a.uri
		decisions = append(decisions, rpc.Decision{
			Project: v.Project.ID, ProjectName: v.Project.Name, Principal: a.who.Principal, Actor: a.who.Actor, Values: a.who.Values, Groups: a.who.Groups,
			Permissions: names[2*i : 2*i+1], Resources: names[2*i+1 : 2*i+2], Parents: a.who.Parents.All(),
			Consistency: consistency, Epoch: v.State.Epoch, Revision: v.State.Revision, Expected: a.expected,
		})
		d := &decisions[len(decisions)-1]
		var decision fsm.Decision
		err := cmp.Or(a.err, rpc.ValidateNames(d.Permissions))
		if typed := a.who; err == nil && v.Project.Schema() != nil {
			if a.sharesParents && i > 0 { // they were validated with the first
				typed.Parents = nil
			}
			err = s.TypeErrors.Note(v.Project, c.Name(), v.Project.CheckTypes(&typed, a.uri))
		}
		if err == nil {
			before := len(used)
			decision, err = checker.Check(a.who, d.Resources, d.Permissions, use)
			d.Used = used[before:len(used):len(used)]
		}
		if err == nil && a.sharesParents && d.Parents != nil {
			d.Parents, d.MoreParents = parentsAbove(v.Project, a.uri, a.who.Parents)
		}
		if w.Err() != nil {
			return w.Err()
		}
		err = cmp.Or(err, requirePermission(a.permission))
		if err == nil && !decision.Passed {
			err = c.RequireGroups(a.who.Principal)
		}
		if err := tell(i, decision.Passed, err); err != nil {
			return err
		}
		if err != nil {
			decisions = decisions[:len(decisions)-1]
			continue
		}
		if d.Passed = decision.Passed; !d.Passed {
			d.Missing = []*permissionsv1.MissingPermission{{ResourceUri: a.uri, MissingPermissions: d.Permissions}}
		}
	}
	rpc.AllDecided(ctx, decisions)
	return nil
}

func requirePermission(name string) error {
	if name == "" {
		return problem.PermissionNotNamed.With()
	}
	return nil
}

// maxRecordedParents is how many of a filter's links each of its decisions records.
const maxRecordedParents = 100

// parentsAbove returns the links of a request that start on or above a valid resource or one of its ancestors. A filter usually has a link
// for each resource, so recording all of them with each decision would take quadratic space.
func parentsAbove(p *fsm.Project, resource string, requested *fsm.RequestLinks) (found []fsm.Link, more bool) {
	uri, _ := index.ParseURI(resource)
	all, visited := requested.All(), map[string]bool{}
	for _, child := range append([]string{uri}, p.Ancestors(uri, requested)...) {
		for ; child != "" && !visited[child]; child = child[:strings.LastIndexByte(child, '/')] {
			visited[child] = true
			for i, _ := slices.BinarySearchFunc(all, fsm.Link{Child: child}, fsm.Link.Compare); i < len(all) && all[i].Child == child; i++ {
				if len(found) == maxRecordedParents {
					return found, true
				}
				found = append(found, all[i])
			}
			if p.IsClosed(child) {
				break
			}
		}
	}
	return found, false
}
