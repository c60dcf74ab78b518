package fsm

import (
	"slices"
	"strconv"
	"strings"
)

// An actingModel has the stopped principals, and what the current question says about itself.
type actingModel struct {
	stopped map[string]bool
	asked   Subject
}

// modelConditions are those that roles get, and modelValues what questions say. Some are odd.
var (
	modelConditions = []string{"amount <= 2", "amount >= 1.5", "region = eu", "region in eu, us"}
	// moreConditions can contradict each other, which previews do not detect.
	moreConditions = []string{
		"amount < 2", "amount > 1", "region != eu", "region not in eu, us",
		"region is principal", "region is not principal", "amount is $region", "amount is not $region", "amount < $region",
	}
	modelValues = map[string][]string{"amount": {"1", "1.50", "2.000", "3", "-1", "1e0", "x", " 1"}, "region": {"eu", "us", "EU", "u", "3"}}
)

// isMet decides a condition for the question.
func (m *actingModel) isMet(condition string) bool {
	words := strings.Fields(strings.ReplaceAll(condition, ",", ""))
	operator, last := words[1], &words[len(words)-1]
	value, ok := m.asked.Values[words[0]]
	hasRight := true
	if *last == "principal" {
		*last, hasRight = m.asked.Principal, m.asked.Principal != Everyone
	} else if name, isName := strings.CutPrefix(*last, "$"); isName {
		*last, hasRight = m.asked.Values[name]
	}
	if !ok || !hasRight {
		return false
	}
	if !strings.ContainsAny(operator, "<>") {
		return slices.Contains(words[2:], value) != (operator == "!=" || slices.Contains(words, "not"))
	}
	number, err := strconv.ParseFloat(value, 64)
	limit, wrong := strconv.ParseFloat(*last, 64)
	return err == nil && wrong == nil && !strings.Contains(value, "e") &&
		(operator[0] == '<' && number < limit || operator[0] == '>' && number > limit || len(operator) == 2 && number == limit)
}

// counts reports whether a role gives its permissions to the question.
func (m *rightsModel) counts(role ID) bool {
	return m.asked.OnConditions || !slices.ContainsFunc(m.roles[role].conditions, func(c string) bool { return !m.isMet(c) })
}

func (m *rightsModel) isUnconditional(role ID) bool { return len(m.roles[role].conditions) == 0 }

// answer decides a question, also about somebody who acts for somebody else.
func (m *rightsModel) answer(who Subject, uri, permission string) bool {
	m.asked = who
	defer func() { m.asked = Subject{} }()
	check := m.check
	if who.WithoutEveryone {
		check = m.checkWithoutEveryone
	}
	if m.stopped[who.Principal] || who.Actor != "" && (m.stopped[who.Actor] || !check(who.Actor, uri, permission)) {
		return false
	}
	return check(who.Principal, uri, permission, who.Groups...)
}

func (m *rightsModel) setConditions(c *SetConditions) Code {
	role, ok := m.roles[c.Role]
	if !ok {
		return CodeNotFound
	}
	role.conditions = c.Conditions
	return 0
}

func (m *rightsModel) stop(c *Stop) Code {
	if strings.HasPrefix(c.Principal, "group:") {
		return CodeInvalidArgument
	}
	if m.stopped[c.Principal] = true; c.Started {
		delete(m.stopped, c.Principal)
	}
	return 0
}

// nextOfActing draws a command about conditions or stops.
func (h *projectHistory) nextOfActing(roles []ID) projectOperation {
	if h.r.IntN(3) == 0 {
		c := &Stop{h.scope, pick(h.r, modelPrincipals), h.r.IntN(3) > 0}
		return projectOperation{c, func(m *rightsModel) Code { return m.stop(c) }}
	}
	c := &SetConditions{Scope: h.scope, Role: h.id()}
	if len(roles) > 0 {
		c.Role = pick(h.r, roles)
	}
	for range h.r.IntN(3) {
		c.Conditions = append(c.Conditions, pick(h.r, slices.Concat(modelConditions, h.moreConditions)))
	}
	return projectOperation{c, func(m *rightsModel) Code { return m.setConditions(c) }}
}

// drawActing adds an actor and values to a question.
func (h *projectHistory) drawActing(m *rightsModel, who *Subject) {
	if !h.acting {
		return
	}
	if h.r.IntN(3) == 0 {
		if who.Actor = pick(h.r, modelPrincipals); h.r.IntN(2) == 0 {
			if grants := m.sortedGrants(); len(grants) > 0 {
				who.Actor = pick(h.r, grants)[0]
			}
		}
		if IsGroup(who.Actor) { // everyone is one, too
			who.Actor = "stranger"
		}
	}
	who.Values = map[string]string{}
	for _, name := range []string{"amount", "region"} {
		if h.r.IntN(4) > 0 {
			who.Values[name] = pick(h.r, modelValues[name])
		}
	}
}
