package signin

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/remit-io/remit/fsm"
)

const (
	// skew is how much the clocks of a provider and of a node may differ.
	skew = time.Minute
	// maxGroups is how many groups of a token count.
	maxGroups = 1000
	// lastSecond is the end of the year 9999, and of what the API can say.
	lastSecond = 253402300799 - 60
)

type claims map[string]any

// person returns who the claims of a verified token stand for.
func (c claims) person(p *fsm.Provider, now time.Time) (*fsm.Person, error) {
	until, err := c.until(now)
	if err != nil {
		return nil, err
	}
	principal, err := c.principal(p)
	if err != nil {
		return nil, err
	}
	for _, required := range p.RequiredClaims {
		name, want, _ := strings.Cut(required, "=")
		if !matches(c.find(name), want) {
			return nil, fmt.Errorf("the token for %s does not have the required claim %s", quote(principal), quote(required))
		}
	}
	person := &fsm.Person{
		Organisation: p.Organisation, Principal: principal, Fingerprint: p.Fingerprint, Name: c.name(p), Until: until.UnixMilli(),
	}
	if p.GroupsClaim != "" && p.SCIMKey == (fsm.ID{}) {
		person.Groups, person.GroupsUnknown = c.groups(p)
	}
	return person, nil
}

// until returns when the token is not taken any more. It fails if it is not taken now.
func (c claims) until(now time.Time) (time.Time, error) {
	if c["exp"] == nil {
		return time.Time{}, errors.New("the token has no expiry (exp claim)")
	}
	end, err := c.time("exp")
	if err != nil {
		return time.Time{}, err
	}
	if !now.Before(end.Add(skew)) {
		return time.Time{}, fmt.Errorf("the token expired at %s (node time: %s): get a new token", stamp(end), stamp(now))
	}
	for _, name := range []string{"nbf", "iat"} {
		if c[name] == nil {
			continue
		}
		begin, err := c.time(name)
		if err != nil {
			return time.Time{}, err
		}
		if begin.After(now.Add(skew)) {
			return time.Time{}, fmt.Errorf("the token is not valid yet: its %s is %s (node time: %s)", name, stamp(begin), stamp(now))
		}
	}
	return end.Add(skew), nil
}

func (c claims) time(name string) (time.Time, error) {
	seconds, ok := c[name].(float64)
	if !ok || seconds < 0 || seconds > lastSecond {
		return time.Time{}, fmt.Errorf("invalid %s claim: expected a Unix time in seconds", name)
	}
	return time.Unix(int64(seconds), 0), nil
}

func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }

func (c claims) principal(p *fsm.Provider) (string, error) {
	subject, _ := c.find(p.SubjectClaim).(string)
	if subject == "" {
		return "", fmt.Errorf("the subject claim %s is missing, empty or not a string: configure the provider to send it, or set another --subject-claim", quote(p.SubjectClaim))
	}
	principal := p.Person(subject)
	if isGarbled(subject) {
		return "", fmt.Errorf("the token's subject %s is not valid UTF-8", quote(subject))
	}
	if err := fsm.ValidatePrincipal(principal, fsm.MaxLevel); err != nil {
		return "", fmt.Errorf("the token's subject is not a valid principal: %s", err.Message)
	}
	// Some providers never send this claim. Some send it as a text.
	if verified := c["email_verified"]; p.SubjectClaim == "email" && verified != nil && !matches(verified, "true") {
		return "", fmt.Errorf("the provider has not verified the email address %s (email_verified)", quote(subject))
	}
	return principal, nil
}

// isGarbled reports whether JSON may have replaced something in a text. Two names would then be one.
func isGarbled(text string) bool { return strings.Contains(text, "\uFFFD") }

// name returns how people know the person, as far as the history can keep it.
func (c claims) name(p *fsm.Provider) string {
	names := []string{"email", "preferred_username", "name"}
	if p.NameClaim != "" {
		names = []string{p.NameClaim}
	}
	for _, claim := range names {
		name, _ := c.find(claim).(string)
		name = strings.Join(strings.Fields(strings.Map(visible, name)), " ")
		if len(name) > fsm.MaxNameBytes {
			name = strings.Clone(strings.ToValidUTF8(name[:fsm.MaxNameBytes], "")) // the cut can be inside a character
		}
		if fsm.ValidateKeyName(name, fsm.MaxLevel) == nil {
			return name
		}
	}
	return ""
}

func visible(r rune) rune {
	switch {
	case unicode.IsSpace(r):
		return ' '
	case fsm.IsInvisible(r):
		return -1
	}
	return r
}

// groups returns those of the token, and whether the person may have others.
func (c claims) groups(p *fsm.Provider) (groups []string, unknown bool) {
	names, ok := texts(c.find(p.GroupsClaim))
	for _, name := range names {
		// A group that cannot be named has no grants, so nothing is lost.
		if group := p.Group(name); name != "" && !isGarbled(name) && fsm.ValidateGroup(group, fsm.MaxLevel) == nil {
			groups = append(groups, group)
		}
	}
	slices.Sort(groups)
	groups = slices.Compact(groups)
	if len(groups) > maxGroups {
		groups, ok = groups[:maxGroups], false
	}
	// Entra says in these two ways that somebody has too many.
	elsewhere, _ := c["_claim_names"].(map[string]any)
	unknown = !ok || elsewhere["groups"] != nil || elsewhere[p.GroupsClaim] != nil || matches(c["hasgroups"], "true")
	return slices.Clone(groups), unknown // without the room of those that were dropped
}

// find returns the claim that has a name. If there is none, dots lead into objects, as in realm_access.roles.
func (c claims) find(name string) any {
	if value, ok := c[name]; ok {
		return value
	}
	for i := range len(name) {
		if name[i] != '.' {
			continue
		}
		if inner, ok := c[name[:i]].(map[string]any); ok {
			if value := claims(inner).find(name[i+1:]); value != nil {
				return value
			}
		}
	}
	return nil
}

// texts returns a text, or those of a list. ok says that there was nothing else.
func texts(value any) (all []string, ok bool) {
	switch value := value.(type) {
	case string:
		return []string{value}, true
	case []any:
		for _, member := range value {
			if text, ok := member.(string); ok {
				all = append(all, text)
			}
		}
		return all, len(all) == len(value)
	}
	return nil, false
}

// matches reports whether a claim is a text, a bool that is written so, or a list with that text.
func matches(value any, want string) bool {
	if truth, ok := value.(bool); ok {
		return strconv.FormatBool(truth) == want
	}
	all, _ := texts(value)
	return slices.Contains(all, want)
}
