package remit

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// A Subject identifies whose access is checked.
type Subject struct {
	// Principal is a user or a service. It is required unless Everyone is set.
	Principal string
	// Everyone checks the access of an anonymous user.
	Everyone bool
	// Groups lists additional groups that the principal belongs to, such as those from your identity
	// provider. Each name starts with "group:".
	Groups []string
	// Actor acts on behalf of the principal, as an agent does. Access is allowed only if both have the
	// permission.
	Actor string
}

// Principal returns the subject for a user or a service, with optional groups from your identity provider.
func Principal(name string, groups ...string) Subject {
	return Subject{Principal: name, Groups: groups}
}

// Everyone returns the subject for an anonymous user.
func Everyone() Subject { return Subject{Everyone: true} }

// fields returns the subject as requests have it.
func (s *Subject) fields() (principal string, everyone bool, acting *permissionsv1.Acting) {
	if s.Actor != "" {
		return "", false, &permissionsv1.Acting{PrincipalId: s.Principal, Everyone: s.Everyone, ActorId: s.Actor}
	}
	return s.Principal, s.Everyone, nil
}

// A Question is one check in a call to [Client.CheckMany].
type Question struct {
	Subject    Subject
	Permission string
	Resource   string
	// Values are the inputs to role conditions. If empty, those of the [Values] option are used.
	Values map[string]string
	// Parents are links for this check, in addition to those of the [Parents] and [Links] options.
	Parents []Link
}

// A QuestionOption configures a check or another read.
type QuestionOption func(*questionOptions)

type questionOptions struct {
	token        string
	consistent   bool
	freshMapping string
	values       map[string]string
	parents      []Link
	below        string
	actor        string
	prefix       string
	fixed        map[string]any
	maxValues    int
	expected     []bool
	extraParents []Link

	expandGroups, conditional, inherited bool
	acceptStops, acceptIncomplete        bool
}

// AtLeast requests data at least as fresh as a revision token. An empty token has no effect.
func AtLeast(token string) QuestionOption { return func(o *questionOptions) { o.token = token } }

// Consistent requests a fully consistent read, which reflects every previously acknowledged write by any
// client.
func Consistent() QuestionOption { return func(o *questionOptions) { o.consistent = true } }

// Values supplies the values against which role conditions are evaluated. Write numbers in decimal, such as
// 12.50. Leave out a value that is NULL: an empty string is a value, and can meet a condition with !=.
func Values(values map[string]string) QuestionOption {
	return func(o *questionOptions) { o.values = values }
}

// Below limits the result of [Client.ListFilter], [ListPage], [Client.Where] or [Client.PrincipalGrants] to a
// resource and its descendants.
func Below(resource string) QuestionOption { return func(o *questionOptions) { o.below = resource } }

var noOptions questionOptions

func questionOptionsOf(options []QuestionOption) *questionOptions {
	if len(options) == 0 {
		return &noOptions
	}
	o := new(questionOptions)
	for _, set := range options {
		set(o)
	}
	return o
}

// Check reports whether a subject has a permission on a resource. It returns false on error.
func (c *Client) Check(ctx context.Context, who Subject, permission, resource string, options ...QuestionOption) (bool, error) {
	o := questionOptionsOf(options)
	r, q := c.reading(o), Question{who, permission, resource, o.values, o.parents}
	if len(o.expected) > 0 {
		return single(c.CheckMany(ctx, []Question{{Subject: who, Permission: permission, Resource: resource}}, options...))
	}
	var local [1]bool
	if ok, err := replicaOf(c).decide(ctx, &r, oneCheck, local[:], func(int) Question { return q }); ok {
		return local[0], asError(err)
	}
	if allowed, known := c.cache.get(&r, &q); known {
		return allowed, nil
	}
	request := &permissionsv1.CheckPermissionRequest{
		ProjectName: c.project, Groups: who.Groups, Permissions: []string{permission}, ResourceUris: []string{resource}, Values: o.values,
		Parents: linkMessages(o.parents),
	}
	request.PrincipalId, request.Everyone, request.Acting = who.fields()
	answer := new(permissionsv1.CheckPermissionResponse)
	if err := r.ask(ctx, permissionsv1.PermissionsService_Check_FullMethodName, request, &request.Consistency, &request.Token, answer); err != nil {
		return false, err
	}
	c.cache.put(&r, &q, answer.Passed, answer.Token)
	return answer.Passed, nil
}

// What one call may carry. A node takes more texts and bytes.
const maxQuestions, maxTexts, maxBytes = 1000, 10_000, 1 << 20

// CheckMany evaluates any number of checks and returns the results in order. It is much faster than one call
// per check. If a check is invalid, the error's metadata has its index under "question".
func (c *Client) CheckMany(ctx context.Context, questions []Question, options ...QuestionOption) ([]bool, error) {
	o := questionOptionsOf(options)
	return c.compare(ctx, o, len(questions), func(ctx context.Context) ([]bool, error) { return c.checkMany(ctx, questions, o) })
}

func (c *Client) checkMany(ctx context.Context, questions []Question, o *questionOptions) ([]bool, error) {
	r := c.reading(o)
	r.isCompared = len(o.expected) > 0
	question := func(i int) Question {
		q := questions[i]
		if len(q.Values) == 0 {
			q.Values = o.values
		}
		if len(o.parents) > 0 {
			q.Parents = slices.Concat(o.parents, q.Parents)
		}
		return q
	}
	return c.decide(ctx, &r, manyChecks, len(questions), question, func(places []int) ([]bool, string, *Error) {
		request := &accessv1.BatchCheckRequest{ProjectName: c.project}
		texts, bytes := 0, 0
		for _, i := range places {
			q := question(i)
			m := &accessv1.Question{Groups: q.Subject.Groups, Permission: q.Permission, ResourceUri: q.Resource, Values: q.Values, Parents: linkMessages(q.Parents)}
			m.PrincipalId, m.Everyone, m.Acting = q.Subject.fields()
			m.Expected = o.expectedAt(i)
			texts, bytes = texts+5+len(m.Groups)+3*len(m.Values)+3*len(m.Parents), bytes+proto.Size(m)
			if len(request.Checks) > 0 && (texts > maxTexts || bytes > maxBytes) {
				break
			}
			request.Checks = append(request.Checks, m)
		}
		answer := new(accessv1.BatchCheckResponse)
		if err := r.ask(ctx, accessv1.AccessService_BatchCheck_FullMethodName, request, &request.Consistency, &request.Token, answer); err != nil {
			return nil, "", err
		}
		c.noteMapping(ctx, answer.GetHasMapping())
		if len(answer.Results) != len(request.Checks) {
			return nil, "", unexpected("got %d results for %d checks", len(answer.Results), len(request.Checks))
		}
		allowed := make([]bool, len(answer.Results))
		for i, result := range answer.Results {
			if p := result.Error; p != nil {
				err := &Error{Code: codes.Code(p.Code), Reason: p.Reason, Message: p.Message, Metadata: p.Metadata}
				return nil, "", err.inCheck(places[i])
			}
			allowed[i] = result.Allowed
		}
		return allowed, answer.Token, nil
	})
}

// inCheck makes the error of one check that of the whole call.
func (e *Error) inCheck(place int) *Error {
	e.Message = fmt.Sprintf("check %d: %s", place, e.Message)
	return e.with("question", strconv.Itoa(place))
}

// Filter takes any number of resources and returns those on which a subject has a permission, in their
// original order.
func (c *Client) Filter(ctx context.Context, who Subject, permission string, resources []string, options ...QuestionOption) ([]string, error) {
	o := questionOptionsOf(options)
	if len(o.expected) > 0 {
		return nil, invalidArgument("INCOMPLETE_REQUEST", "Expected is not an option of Filter: use CheckMany")
	}
	r := c.reading(o)
	question := func(i int) Question { return Question{who, permission, resources[i], o.values, o.parents} }
	allowed, err := c.decide(ctx, &r, filterCall, len(resources), question, func(places []int) ([]bool, string, *Error) {
		request := &accessv1.FilterRequest{ProjectName: c.project, Groups: who.Groups, Permission: permission, Values: o.values, Parents: linkMessages(o.parents)}
		request.PrincipalId, request.Everyone, request.Acting = who.fields()
		bytes := 0
		for _, i := range places {
			if bytes += len(resources[i]); len(request.ResourceUris) > 0 && bytes > maxBytes {
				break
			}
			request.ResourceUris = append(request.ResourceUris, resources[i])
		}
		answer := new(accessv1.FilterResponse)
		if err := r.ask(ctx, accessv1.AccessService_Filter_FullMethodName, request, &request.Consistency, &request.Token, answer); err != nil {
			return nil, "", err
		}
		allowed, left := make([]bool, len(request.ResourceUris)), answer.ResourceUris
		for i, resource := range request.ResourceUris {
			if allowed[i] = len(left) > 0 && left[0] == resource; allowed[i] {
				left = left[1:]
			}
		}
		if len(left) > 0 {
			return nil, "", unexpected("it allows %q, which was not in the request", left[0])
		}
		return allowed, answer.Token, nil
	})
	if err != nil {
		return nil, err
	}
	kept := []string{}
	for i, resource := range resources {
		if allowed[i] {
			kept = append(kept, resource)
		}
	}
	return kept, nil
}

// decide answers questions from the replica or the cache, and the others by ask. That answers the first ones of some places, one at least.
func (c *Client) decide(
	ctx context.Context, r *reading, call checkCall, count int, question func(int) Question,
	ask func(places []int) (allowed []bool, token string, err *Error),
) ([]bool, error) {
	all := make([]bool, count)
	if ok, err := replicaOf(c).decide(ctx, r, call, all, question); err != nil {
		return nil, err
	} else if ok {
		return all, nil
	}
	var open []int
	for i := range all {
		q, known := question(i), false
		if all[i], known = c.cache.get(r, &q); !known {
			open = append(open, i)
		}
	}
	for len(open) > 0 {
		allowed, token, err := ask(open[:min(len(open), maxQuestions)])
		if err != nil {
			return nil, err
		}
		for i, place := range open[:len(allowed)] {
			q := question(place)
			all[place] = allowed[i]
			c.cache.put(r, &q, allowed[i], token)
		}
		open = open[len(allowed):]
	}
	return all, nil
}

// Where returns the resources on which a subject has a permission, for filtering a database query. The API
// key needs the admin role viewer.
func (c *Client) Where(ctx context.Context, who Subject, permission string, options ...QuestionOption) (List, error) {
	if permission == "" { // to a node, that means any
		return List{}, &Error{Code: codes.InvalidArgument, Reason: "INCOMPLETE_REQUEST", Message: "permission is required, such as document.read"}
	}
	o := questionOptionsOf(options)
	request := &accessv1.ListResourcesRequest{
		ProjectName: c.project, Groups: who.Groups, Permission: permission, Below: o.below, Values: o.values, Parents: linkMessages(o.parents),
		AcceptClosedResources: true, AcceptPagedClosedResources: true,
	}
	request.PrincipalId, request.Everyone, request.Acting = who.fields()
	pages, err := readPages[accessv1.ListResourcesResponse](ctx, c.reading(o), accessv1.AccessService_ListResources_FullMethodName, request, pageSize)
	var list List
	for _, p := range pages {
		list.Resources, list.Closed = append(list.Resources, p.ResourceUris...), append(list.Closed, p.ClosedResources...)
	}
	return list, asError(err)
}
