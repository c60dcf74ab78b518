package integration

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/clients/remit/internal/integration/authz"
)

// explainRows continues generatedCode, whose grants it needs.
func (s scenario) explainRows() {
	const team = "/ws/1/team/a%2Fb"
	user, maintainer := remit.Principal("user:5"), remit.Principal("user:9", "group:maintainers")
	s.apply("", remit.Grant{Principal: "agent:1", Resource: "/ws/2", Roles: reader})
	authorizer := func(who remit.Subject) remit.TypedAuthorizer[issue, authz.IssuePermission] {
		return issues.For(remit.NewAuthorizer(s.Client, remit.NoMapping(), who, remit.AuthorizerConfig{}))
	}
	for _, c := range []struct {
		who     remit.Subject
		row     issue
		options []remit.QuestionOption
		code    string // empty if it is allowed
	}{
		{user, rows[0], nil, ""},
		{user, rows[2], nil, "CONDITION_NOT_MET"},
		{user, rows[3], []remit.QuestionOption{remit.ExtraParents(team)}, ""},
		{maintainer, rows[0], []remit.QuestionOption{authz.WithMFA(true)}, ""},
		{maintainer, rows[0], []remit.QuestionOption{authz.WithMFA(false)}, "CONDITION_NOT_MET"},
		{remit.Subject{Principal: "user:5", Actor: "agent:1"}, rows[0], nil, "NOT_GRANTED"},
	} {
		for _, why := range []remit.ExplainedDecision{
			must(authorizer(c.who).Explain(s.ctx, authz.IssueRead, c.row, c.options...)),
			must(issues.Explain(s.ctx, s.Client, c.who, authz.IssueRead, c.row, c.options...)),
		} {
			details := why.StaffOnly()
			s.equal([]any{why.Allowed, details.Code}, []any{c.code == "", c.code})
			if why.Allowed {
				s.equal([]any{why.PublicMessage, len(details.Explanation.Sources)}, []any{"", 1})
				continue
			}
			cause := details.Explanation.Cause
			s.equal([]any{why.PublicMessage, details.Message}, []any{cause.PublicMessage, cause.Message})
			s.equal([]any{cause.Facts.Resource, cause.Facts.IsActor}, []any{must(issues.Path(c.row)), c.who.Actor != ""})
			s.equal(fmt.Sprintf("%+v", why), cause.PublicMessage)
			s.equal(string(must(json.Marshal(why))), fmt.Sprintf(`{"Allowed":false,"PublicMessage":%q}`, cause.PublicMessage))
		}
	}

	_, err := authorizer(user).Explain(s.ctx, authz.IssueRead, rows[0], remit.Parents(team))
	s.equal(remit.Reason(err), "INVALID_LINK")

	remembering := authorizer(user)
	s.equal(must(remembering.Check(s.ctx, authz.IssueEdit, rows[0])), false)
	s.apply("", remit.Grant{Principal: "user:5", Resource: team, Permissions: []string{"issue.edit"}})
	why := must(remembering.Explain(s.ctx, authz.IssueEdit, rows[0]))
	s.equal([]any{why.Allowed, why.StaffOnly().Code, why.StaffOnly().Explanation == nil}, []any{false, remit.AccessChanged, true})
}

func (s scenario) principalPrefix() {
	s.apply("", remit.Grant{Principal: "user:1", Resource: "/ws/1", Roles: reader}, remit.Grant{Principal: "link:1", Resource: "/ws/1", Roles: reader})
	for prefix, want := range map[string]string{"": "link:1 user:1", "user:": "user:1"} {
		var holders, people []string
		for _, holder := range must(s.Who(s.ctx, "/ws/1", "read", remit.PrincipalPrefix(prefix))).Items {
			holders = append(holders, holder.Principal)
		}
		for _, person := range must(s.People(s.ctx, "/ws/1", remit.PeopleQuery{}, remit.PrincipalPrefix(prefix))).People {
			people = append(people, person.Principal)
		}
		s.equal([]string{strings.Join(holders, " "), strings.Join(people, " ")}, []string{want, want})
	}
}
