package access

import (
	"strconv"
	"strings"
	"unicode"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/lookalike"
)

// A namer names records as a caller may see them.
type namer struct {
	call    *rpc.Call
	project *fsm.Project
	// seesProject is false for a tenant's key.
	seesProject bool
}

func newNamer(c *rpc.Call, p *fsm.Project) namer {
	return namer{call: c, project: p, seesProject: c.MaySee("principal.list")}
}

func (n namer) principal(id string) string {
	if name := n.project.PrincipalName(id); name != "" && n.seesProject {
		return name
	}
	return quoted(id)
}

func (n namer) resource(uri string) string {
	if name := n.project.DisplayName(uri); name != "" && n.call.Caller.ReadsGrantsOn(n.project, uri) {
		return `"` + name + `"`
	}
	return quoted(uri)
}

func (n namer) mapping(m *fsm.Mapping) string {
	if !n.seesProject {
		return ""
	}
	return m.Name()
}

// kindOf returns the name of a parent's type.
func (n namer) kindOf(uri string) string {
	if t := n.project.Schema().TypeOf(uri); t != nil {
		return t.Name
	}
	return "parent"
}

// quoted quotes a name if it could otherwise be misread in a sentence.
func quoted(name string) string {
	isUnclear := func(r rune) bool { return r == '"' || unicode.IsSpace(r) || !unicode.IsGraphic(r) }
	if name == "" || strings.ContainsFunc(name, isUnclear) {
		return strconv.Quote(name)
	}
	return name
}

// subject names who is denied, at the start of a clause.
func (d diagnosis) subject() string {
	switch {
	case d.who.Principal == fsm.Everyone:
		return d.opening("an anonymous user")
	case d.isActor:
		return d.opening("the actor ") + d.names.principal(d.who.Principal)
	}
	return d.names.principal(d.who.Principal)
}

// subjectInClause is subject within a clause.
func (d diagnosis) subjectInClause() string {
	d.continues = true
	return d.subject()
}

// subjectByID names who is denied within a clause, without a display name.
func (d diagnosis) subjectByID() string {
	if d.isActor {
		return "the actor " + quoted(d.who.Principal)
	}
	return quoted(d.who.Principal)
}

// opening capitalizes the first word of a clause, unless the clause continues the sentence about a requirement.
func (d diagnosis) opening(words string) string {
	if d.continues {
		return words
	}
	return strings.ToUpper(words[:1]) + words[1:]
}

// grant describes a grant of a role, or else of the permission. Without a holder, it is everyone's.
func (d diagnosis) grant(holder, role, uri string) string {
	what := d.permission
	if role != "" {
		what = "role " + quoted(role)
	}
	to := "everyone"
	if holder != "" {
		to = d.names.principal(holder)
	}
	return "the grant of " + what + " on " + d.names.resource(uri) + " to " + to
}

// didYouMean suggests the nearest name. It spells out one that looks the same as the given one.
func didYouMean(given string, similar []string) string {
	switch {
	case len(similar) == 0:
		return ""
	case lookalike.Are(given, similar[0]) && !strings.EqualFold(given, similar[0]):
		return "Did you mean " + strconv.QuoteToASCII(similar[0]) + " instead of " + strconv.QuoteToASCII(given) + "?"
	}
	return "Did you mean " + quoted(similar[0]) + "?"
}

// publicMessage tells denied users only about their own account and their own access. Any other cause could reveal a block, a private
// parent or a rule.
func publicMessage(f finding, isRequired bool) string {
	hasExpired := f.code == causeGrantExpired || f.code == causeMembershipExpired
	switch {
	case f.facts.Actor:
		return "This application does not have permission to do this for you."
	case isRequired || f.facts.RequiredBy != "":
	case f.code == causeStopped || f.code == causeDeactivated:
		return "Your account is suspended."
	case hasExpired && f.facts.Holder != "": // an expired grant to everyone would tell any user that the resource exists
		return "Your access has expired."
	}
	return "You do not have permission to do this."
}

// failureOf says why the values of a request do not meet a condition.
func failureOf(c fsm.Condition, who fsm.Subject) string {
	names := []string{c.Name}
	if c.Other != "" {
		names = append(names, c.Other)
	}
	var facts []string
	for _, name := range names {
		value, isSent := who.Values[name]
		fact := name + " is " + quoted(value)
		switch {
		case !isSent:
			return "the request has no value for " + name
		case c.ComparesNumbers() && !fsm.IsNumber(value):
			return fact + ", which is not a number such as 300 or 12.50"
		case c.ComparesAddresses() && !fsm.IsAddress(value):
			return fact + ", which is not an IP address such as 10.1.2.3"
		}
		facts = append(facts, fact)
	}
	if c.IsPrincipal && who.Principal == fsm.Everyone {
		return "an anonymous request has no principal"
	}
	return strings.Join(facts, " and ")
}
