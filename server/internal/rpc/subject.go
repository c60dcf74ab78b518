package rpc

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/problem"
)

// A CheckRequest is a request about what a principal may do.
type CheckRequest interface {
	GetPrincipalId() string
	GetActing() *permissionsv1.Acting
	GetValues() map[string]string
}

// Subject returns who a request is about.
func (c *Call) Subject(q CheckRequest, groups []string) (fsm.Subject, error) {
	who := fsm.Subject{Principal: q.GetPrincipalId(), Groups: groups, Values: q.GetValues()}
	if acting := q.GetActing(); acting != nil {
		if who.Principal != "" {
			return who, problem.PrincipalBeside.With(fsm.InWords(who.Principal))
		}
		who.Principal, who.Actor = acting.PrincipalId, acting.ActorId
		switch {
		case acting.Everyone && acting.PrincipalId != "":
			return who, problem.EveryoneNamed.With(acting.PrincipalId)
		case acting.Everyone:
			who.Principal = fsm.Everyone
		case acting.PrincipalId == fsm.Everyone: // which no caller can name
			return who, fsm.ValidatePrincipal(acting.PrincipalId, fsm.MaxLevel)
		}
		if who.Actor == "" {
			return who, problem.ActorNotNamed.With()
		}
	}
	if person := c.Caller.Person(); person != nil && who.Principal == person.Principal {
		who.Groups = append(slices.Clip(person.Groups), groups...)
	}
	var err error
	who.Actor, err = c.Actor(who.Actor)
	if r, ok := q.(interface{ GetParents() []*permissionsv1.Link }); ok && err == nil && len(r.GetParents()) > 0 {
		who.Parents, err = convert.RequestLinks(r.GetParents(), resourcesOf(q)...)
	}
	return who, err
}

// resourcesOf returns the resources that a request is about. A list of resources has none.
func resourcesOf(q CheckRequest) []string {
	switch r := q.(type) {
	case interface{ GetResourceUris() []string }:
		return r.GetResourceUris()
	case interface{ GetResourceUri() string }:
		return []string{r.GetResourceUri()}
	}
	return nil
}

// Actor returns who acts in a request: whom it names, or to whom the caller's key is bound.
func (c *Call) Actor(named string) (string, error) {
	bound := c.Caller.Actor()
	if bound != "" && named != "" && named != bound {
		return "", problem.OtherActor.With(bound, named)
	}
	return cmp.Or(named, bound), nil
}

// DescribeSubject says what a list about a subject is about, for its cursors.
func DescribeSubject(who fsm.Subject, rest ...string) string {
	return strings.Join(append(append([]string{who.Principal}, rest...), who.Groups...), "\n") + ActorAndValues(who)
}

// ActorAndValues describes who acts, the values and the parents, for cursors.
func ActorAndValues(who fsm.Subject) (text string) {
	if who.Actor != "" || len(who.Values) > 0 {
		text = fmt.Sprintf("\n%q %q", who.Actor, who.Values) // in the order of their names
	}
	if who.Parents != nil {
		type ends struct{ Child, Parent string } // which is all that the parent of a request has
		links := convert.All(who.Parents.All(), func(l fsm.Link) ends { return ends{l.Child, l.Parent} })
		for i := len(links) - 1; i > 0; i-- {
			if links[i].Child == links[i-1].Child { // a long path with many parents would take far more memory than the request
				links[i].Child = ""
			}
		}
		text += fmt.Sprintf("\n%q", links)
	}
	if who.OnConditions {
		text += "\non conditions"
	}
	return text
}

// ValidateNames limits the names that a check asks for: responses repeat them, and the usage keeps them.
func ValidateNames(permissions []string) error {
	for _, name := range permissions {
		if len(name) > fsm.MaxNameBytes {
			return problem.NameTooLong.With(name, len(name), fsm.MaxNameBytes)
		}
	}
	return nil
}
