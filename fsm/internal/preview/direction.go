package preview

import (
	"slices"

	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/journal"
	"github.com/remit-io/remit/fsm/internal/project"
)

// A Direction says which way changes can alter access, for any request and at any time. An earlier expiry removes access, and a later one
// adds it. A field that is false is a guarantee. One that is true does not mean that anybody is affected.
type Direction struct{ MayAdd, MayRemove bool }

var (
	removes   = Direction{MayRemove: true}
	eitherWay = Direction{true, true}
)

func (d Direction) or(other Direction) Direction {
	return Direction{d.MayAdd || other.MayAdd, d.MayRemove || other.MayRemove}
}

// DirectionOf returns the direction of changes that led from one version of an organisation to another. It reads only the records that
// change: there are no deny rules, so each record works in one direction, whatever the others are. With less budget, it is less precise.
//
// It compares each path with itself, so it does not cover what a moved resource inherits.
func DirectionOf(before, after *project.Organisation, changes []Change, budget *Budget) (d Direction) {
	effects := map[ID]*Effect{}
	for i := 0; i < len(changes) && d != eitherWay; i++ {
		c := &changes[i]
		e := cached(effects, c.Project, func() *Effect {
			was, existed := before.ProjectByID(c.Project)
			now, exists := after.ProjectByID(c.Project)
			if !existed || !exists {
				return nil
			}
			return newEffect(was.WithBudget(budget), now.WithBudget(budget))
		})
		if e == nil {
			return eitherWay
		}
		d = d.or(e.directionOf(c))
	}
	return d
}

// directionOf returns the direction of one change. Whatever it does not know can go either way.
func (e *Effect) directionOf(c *Change) Direction {
	switch c.Type {
	case journal.TypeGrant, journal.TypeMembership:
		if c.Action == journal.Updated {
			return Direction{project.IsLater(c.Until, c.Before.Until), project.IsLater(c.Before.Until, c.Until)}
		}
		return byAction(c, journal.Granted, journal.Revoked)
	case journal.TypeLink:
		return byAction(c, journal.Linked, journal.Unlinked)
	case journal.TypeResource:
		return byAction(c, journal.Opened, journal.Closed)
	case journal.TypePrincipal, journal.TypeResourceStop:
		if stopped := c.Grant.Permissions; len(stopped) > 0 && !slices.ContainsFunc(stopped, e.existed) {
			return Direction{} // nobody had these, and what gives them is among the changes
		}
		return byAction(c, journal.Started, journal.Stopped)
	case journal.TypeGroup:
		if c.Action == journal.Deleted {
			return removes
		}
		return Direction{}
	case journal.TypeKey:
		return directionOfKey(c)
	case journal.TypeRole:
		return e.directionOfRole(c.ID)
	case journal.TypePermission:
		// The permission of a split is new, but already in roles and grants that no change names.
		return e.directionOfPermission(c.ID).or(Direction{MayAdd: journal.IsUndeleted(c)})
	case journal.TypeDisplayName, journal.TypePrincipalName, journal.TypeReview, journal.TypeResourceTypes: // no decision reads them
		return Direction{}
	}
	return eitherWay
}

func byAction(c *Change, adding, removing journal.Action) Direction {
	return Direction{MayAdd: c.Action != removing, MayRemove: c.Action != adding}
}

func directionOfKey(c *Change) Direction {
	switch c.Action {
	case journal.Updated:
		return Direction{project.IsLater(c.Until, c.Before.Until), project.IsLater(c.Before.Until, c.Until)}
	case journal.Deleted: // it was invalidated earlier
		return Direction{}
	}
	return byAction(c, journal.Created, journal.Invalidated)
}

func (e *Effect) existed(p *Permission) bool {
	return !e.before.project.IsDeleted(project.NumberOf(p)) && !e.isNew(project.NumberOf(p))
}

// isNew reports whether the changes create a permission or role. Then all that refers to it is among them, unlike for an undeleted one.
func (e *Effect) isNew(n number) bool { return n/2 >= e.before.project.NextNumber() }

// directionOfPermission compares the two versions of a permission, so it does not matter how many changes lead from one to the other.
func (e *Effect) directionOfPermission(id ID) Direction {
	was, existed := e.before.project.PermissionTable().ByID(id)
	now, exists := e.after.project.PermissionTable().ByID(id)
	switch {
	case !existed || !exists:
		return Direction{MayAdd: exists && !e.isNew(project.NumberOf(now)), MayRemove: existed}
	case was.Name != now.Name: // requests use the name
		return eitherWay
	}
	had, has := e.before.project.Requirements(was), e.after.project.Requirements(now)
	hasOthers := func(these, others []project.RequiredPermission) bool {
		return slices.ContainsFunc(these, func(r project.RequiredPermission) bool { return !slices.Contains(others, r) })
	}
	return Direction{MayAdd: hasOthers(had, has), MayRemove: hasOthers(has, had)}
}

// directionOfRole compares the two versions of a role. The roles that include it can only follow, on whatever conditions.
func (e *Effect) directionOfRole(id ID) (d Direction) {
	was, existed := e.before.project.RoleTable().ByID(id)
	now, exists := e.after.project.RoleTable().ByID(id)
	if !existed || !exists {
		return Direction{MayAdd: exists && !e.isNew(project.NumberOf(now)), MayRemove: existed}
	}
	had, has := project.RuleOf(was), project.RuleOf(now)
	byRecord := Direction{MayAdd: exceeds(has, had), MayRemove: exceeds(had, has)}
	if !byRecord.MayAdd && !byRecord.MayRemove {
		return byRecord
	}
	// What it gives is more precise, such as when a permission moves into an included role.
	for _, shift := range e.shiftsOf(project.NumberOf(was), anyPermission) {
		d = d.or(Direction{MayAdd: shift.gained, MayRemove: !shift.gained})
	}
	if e.before.project.Budget().Err() != nil {
		return byRecord
	}
	return Direction{d.MayAdd && byRecord.MayAdd, d.MayRemove && byRecord.MayRemove}
}

// exceeds reports whether one version of a role has a permission or an included role that the other lacks, or may apply where it does not.
func exceeds(this, other eval.Role) bool {
	return !isSubset(this.Permissions, other.Permissions) || !isSubset(this.Includes, other.Includes) || !eval.Implies(this.Conditions, other.Conditions)
}

func isSubset(these, sorted []number) bool {
	return !slices.ContainsFunc(these, func(n number) bool { return !contains(sorted, n) })
}

func contains(sorted []number, n number) bool {
	_, ok := slices.BinarySearch(sorted, n)
	return ok
}
