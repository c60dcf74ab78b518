package checker

import (
	"fmt"
	"math"
	"strings"
	"time"
)

// The project is small, so that clients conflict all the time.
const (
	Users     = 6
	Groups    = 3
	Resources = 5
	// Folder is the resource that moves. Each of the others can be its parent.
	Folder = Resources - 1

	grants = (Users + Groups) * Resources
	// Rows is how many facts an export can have: each principal's grant on each resource, each user in each group, and each group in the next.
	Rows = grants + Users*Groups + Groups - 1
	// Facts also counts the links: that of the second book to the page of the first, and those of the folder. They form no cycle.
	Facts = Rows + 1 + Folder
)

// A Fact is a grant, a membership or a link that may exist.
type Fact int

// Grant returns the fact that a principal was granted the one permission on a resource. Groups have the numbers after the users.
func Grant(principal, resource int) Fact { return Fact(principal*Resources + resource) }

// FolderIn returns the fact that the folder is linked to a resource.
func FolderIn(parent int) Fact { return Fact(Rows + 1 + parent) }

// IsLink reports whether it is a link.
func (f Fact) IsLink() bool { return f >= Rows }

// IsGrant reports whether it is a grant.
func (f Fact) IsGrant() bool { return f < grants }

// numbers returns who has it, and the resource or the group. For a link, these are the child and the parent.
func (f Fact) numbers() (principal, object int) {
	switch n := int(f) - grants; {
	case f == Rows:
		return 2, 1
	case f.IsLink():
		return Folder, int(f - FolderIn(0))
	case n < 0:
		return int(f) / Resources, int(f) % Resources
	case n < Users*Groups:
		return n / Groups, Users + n%Groups
	default:
		n -= Users * Groups
		return Users + n, Users + n + 1
	}
}

// Names returns who has it, and the resource or the group, as the API calls them.
func (f Fact) Names() (principal, object string) {
	p, o := f.numbers()
	if f.IsLink() {
		return Resource(p), Resource(o)
	}
	if f.IsGrant() {
		return Principal(p), Resource(o)
	}
	return Principal(p), Principal(o)
}

func (f Fact) String() string {
	principal, object := f.Names()
	return principal + "@" + object
}

var factsByName = func() map[[2]string]Fact {
	all := map[[2]string]Fact{}
	for f := range Fact(Facts) {
		principal, object := f.Names()
		all[[2]string{principal, object}] = f
	}
	return all
}()

// FactOf is the inverse of Names.
func FactOf(principal, object string) (Fact, error) {
	f, known := factsByName[[2]string{principal, object}]
	if !known {
		return 0, fmt.Errorf("no client has ever named %q together with %q", principal, object)
	}
	return f, nil
}

// Principal names a user or a group.
func Principal(number int) string {
	if number < Users {
		return fmt.Sprint("user", number)
	}
	return fmt.Sprint("group:", number-Users)
}

// Resource names a resource. Each odd one lies below the one before it.
func Resource(number int) string {
	if number == Folder {
		return "/folder"
	}
	if number%2 == 1 {
		return Resource(number-1) + "/page"
	}
	return fmt.Sprint("/book", number/2)
}

// Until says how long a fact holds, in Unix milliseconds.
type Until int64

const (
	Absent  Until = 0
	ForEver Until = math.MaxInt64
)

// At returns the expiry at a time.
func At(t time.Time) Until { return Until(t.UnixMilli()) }

// Time is the inverse of At.
func (u Until) Time() time.Time { return time.UnixMilli(int64(u)).UTC() }

func (u Until) String() string {
	switch u {
	case Absent:
		return "absent"
	case ForEver:
		return "for ever"
	}
	return "until " + u.Time().Format("15:04:05.000")
}

// A State is all that the project has.
type State [Facts]Until

// differences describes where another state differs.
func (s *State) differences(other *State) string {
	var all []string
	for f := range Fact(Facts) {
		if s[f] != other[f] {
			all = append(all, fmt.Sprintf("%s is %s and not %s", f, other[f], s[f]))
		}
	}
	return strings.Join(all, ", ")
}

// Decisions has a bit for each user on each resource.
type Decisions uint32

// Decision returns the bit of a user on a resource.
func Decision(user, resource int) Decisions { return 1 << Grant(user, resource) }

// decisions says who is allowed where: by a grant there or above, to the user or to a group that the user is in, or gets into by others.
// A linked resource also allows whoever its parent allows.
func (s *State) decisions() (allowed Decisions) {
	for user := range Users {
		var is [Users + Groups]bool
		is[user] = true
		for f := Fact(grants); f < Rows; f++ { // a group comes before the one that it can be in
			if member, group := f.numbers(); s[f] != Absent && is[member] {
				is[group] = true
			}
		}
		for f := range Fact(grants) {
			if principal, resource := f.numbers(); s[f] != Absent && is[principal] {
				allowed |= onAndBelow(user, resource)
			}
		}
		for f := Fact(Rows); f < Facts; f++ { // the links of a parent come before those to it
			if child, parent := f.numbers(); s[f] != Absent && allowed&Decision(user, parent) != 0 {
				allowed |= onAndBelow(user, child)
			}
		}
	}
	return allowed
}

func onAndBelow(user, resource int) Decisions {
	return Decision(user, resource) | Decision(user, min(resource|1, Folder))
}
