package remittest

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/index"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// A state is one project.
type state struct {
	permissions, closed, stopped map[string]bool
	groups                       map[string]string // with their descriptions
	roles                        map[string]role
	grants                       map[grant]time.Time // with their ends
	members                      map[membership]time.Time
	links                        map[link]bool
	displayNames                 map[string]string
	usesScopes                   bool // until then, a name like reviewer@/ws/1 is plain text
}

// A role never changes: it is replaced.
type role struct {
	permissions, includes []string
	conditions            []condition
	description           string
}

// A grant has one permission or one role.
type grant struct{ principal, pattern, permission, role string }

type membership struct{ member, group string }

// never is the end of what does not end by itself.
var never = time.Unix(1<<40, 0)

func newState() *state {
	return &state{
		map[string]bool{}, map[string]bool{}, map[string]bool{}, map[string]string{},
		map[string]role{}, map[grant]time.Time{}, map[membership]time.Time{}, map[link]bool{}, map[string]string{}, false,
	}
}

func (s *state) clone() *state {
	return &state{
		maps.Clone(s.permissions), maps.Clone(s.closed), maps.Clone(s.stopped), maps.Clone(s.groups),
		maps.Clone(s.roles), maps.Clone(s.grants), maps.Clone(s.members), maps.Clone(s.links), maps.Clone(s.displayNames), s.usesScopes,
	}
}

// end removes what is due.
func (s *state) end(now time.Time) {
	maps.DeleteFunc(s.grants, func(_ grant, end time.Time) bool { return !end.After(now) })
	maps.DeleteFunc(s.members, func(_ membership, end time.Time) bool { return !end.After(now) })
}

// withGroups returns principals, and all groups that they are in.
func (s *state) withGroups(principals ...string) []string {
	for i := 0; i < len(principals); i++ {
		for m := range s.members {
			if m.member == principals[i] && !slices.Contains(principals, m.group) {
				principals = append(principals, m.group)
			}
		}
	}
	return principals
}

// reaches reports whether one of some roles, or a role in them, is one that is looked for.
func (s *state) reaches(roles []string, isFound func(name string) bool) bool {
	return slices.ContainsFunc(roles, func(name string) bool { return isFound(name) || s.reaches(s.roles[name].includes, isFound) })
}

func (s *state) rolesGive(roles []string, permission string, a attributes) bool {
	return slices.ContainsFunc(roles, func(name string) bool {
		r := s.roles[name]
		return !slices.ContainsFunc(r.conditions, func(isMet condition) bool { return !isMet(a) }) &&
			(slices.Contains(r.permissions, permission) || s.rolesGive(r.includes, permission, a))
	})
}

// A question is a request about a subject.
type question interface {
	GetPrincipalId() string
	GetEveryone() bool
	GetActing() *permissionsv1.Acting
	GetGroups() []string
	GetParents() []*permissionsv1.Link
	GetValues() map[string]string
}

// subjectOf returns who a question is about, and who acts.
func subjectOf(q question) (principal, actor string, err error) {
	acting := q.GetActing()
	if principal, err = principalOf(q.GetPrincipalId()+acting.GetPrincipalId(), q.GetEveryone() || acting.GetEveryone()); err != nil {
		return "", "", err
	}
	if actor = acting.GetActorId(); isGroup(actor) {
		err = refuse(codes.InvalidArgument, "GROUP_NOT_ACTING", "group %q cannot be an actor: specify an agent or a person", actor)
	} else if actor != "" {
		err = validateName(actor)
	}
	for name, value := range q.GetValues() {
		if !valueName.MatchString(name) || len(value) > 1024 {
			err = refuse(codes.InvalidArgument, "INVALID_VALUE", "invalid value %q: its name is not valid, or it exceeds 1,024 bytes", name)
		}
	}
	for _, group := range q.GetGroups() {
		err = cmp.Or(err, validateGroup(group))
	}
	return principal, actor, err
}

// patterns returns on what a principal was granted a permission.
func (s *state) patterns(principal string, groups []string, permission string, a attributes) (all []string) {
	if s.stopped[principal] {
		return nil
	}
	holders := s.withGroups(append([]string{principal}, groups...)...)
	if !isGroup(principal) {
		holders = append(holders, everyone)
	}
	for g := range s.grants {
		gives := g.role == "" && g.permission == permission || g.role != "" && s.rolesGive([]string{g.role}, permission, a)
		if gives && slices.Contains(holders, g.principal) {
			all = append(all, g.pattern)
		}
	}
	return all
}

// counts reports whether a grant on a pattern counts in each closed resource that another pattern begins with.
func (s *state) counts(pattern, on string) bool {
	for closed := range s.closed {
		if beginsWith(on, closed) && !beginsWith(pattern, closed) {
			return false
		}
	}
	return true
}

func beginsWith(pattern, resource string) bool {
	return resource == "/" || strings.HasPrefix(pattern+"/", resource+"/")
}

// held returns where the subject of a question has a permission, on a resource and below it.
func (s *state) held(q question, permission, below string) (list remit.List, err error) {
	links, err := s.linksFor(q, below)
	if err != nil {
		return list, err
	}
	principal, actor, err := subjectOf(q)
	below, wrong := resourceOf(index.ParseURI(below))
	if err := cmp.Or(err, wrong); err != nil {
		return list, err
	}
	a := attributes{q.GetValues(), principal}
	var actors []string
	if actor != "" {
		actors = s.withLinked(s.patterns(actor, nil, permission, a), links)
	}
	for _, own := range s.withLinked(s.patterns(principal, q.GetGroups(), permission, a), links) {
		narrow, meets := index.Meet(own, below)
		if meets && actor == "" && s.counts(own, narrow) {
			list.Resources = append(list.Resources, narrow)
		}
		for i := 0; meets && i < len(actors); i++ {
			if both, meet := index.Meet(narrow, actors[i]); meet && s.counts(own, both) && s.counts(actors[i], both) {
				list.Resources = append(list.Resources, both)
			}
		}
	}
	slices.Sort(list.Resources)
	list.Resources, list.Closed = slices.Compact(list.Resources), slices.Sorted(maps.Keys(s.closed))
	return list, nil
}

func (s *state) check(q question, permission, resource string) (bool, error) {
	list, err := s.held(q, permission, resource)
	return list.Covers(resource), err
}

func (s *state) where(q question, permission, below string) (remit.List, error) {
	list, err := s.held(q, permission, cmp.Or(below, "/"))
	return list, cmp.Or(err, s.require([]string{permission}, nil))
}
