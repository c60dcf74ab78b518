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

var eitherWay = Direction{true, true}

// directions has, for each type of record, the action that can only give access, the one that can only take it away, and the direction of
// all others.
var directions = map[journal.RecordType]struct {
	adding, removing journal.Action
	others           Direction
}{
	journal.TypeGrant:        {journal.Granted, journal.Revoked, eitherWay},
	journal.TypeMembership:   {journal.Granted, journal.Revoked, eitherWay},
	journal.TypeLink:         {journal.Linked, journal.Unlinked, eitherWay},
	journal.TypeResource:     {journal.Opened, journal.Closed, eitherWay},
	journal.TypePrincipal:    {journal.Started, journal.Stopped, eitherWay},
	journal.TypeResourceStop: {journal.Started, journal.Stopped, eitherWay},
	journal.TypeKey:          {journal.Created, journal.Invalidated, eitherWay},
	journal.TypeRole:         {journal.Created, journal.Deleted, eitherWay},
	journal.TypePermission:   {journal.Created, journal.Deleted, eitherWay},
	journal.TypeGroup:        {removing: journal.Deleted},

	// No decision reads these.
	journal.TypeDisplayName: {}, journal.TypePrincipalName: {}, journal.TypeReview: {}, journal.TypeResourceTypes: {}, journal.TypeNode: {},

	// These reach beyond one project.
	journal.TypeCluster:          {others: eitherWay},
	journal.TypeOrganisation:     {others: eitherWay},
	journal.TypeProject:          {others: eitherWay},
	journal.TypeBackup:           {others: eitherWay},
	journal.TypeProvider:         {others: eitherWay},
	journal.TypePushedUser:       {others: eitherWay},
	journal.TypePushedGroup:      {others: eitherWay},
	journal.TypePushedMembership: {others: eitherWay},
}

// DirectionOfAction returns the direction of an action on any record of a type. An unknown type can go either way.
func DirectionOfAction(t journal.RecordType, a journal.Action) Direction {
	switch row, isKnown := directions[t]; {
	case !isKnown || a == "":
		return eitherWay
	case a == row.adding || a == row.removing:
		return Direction{MayAdd: a == row.adding, MayRemove: a == row.removing}
	default:
		return row.others
	}
}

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

// directionOf is DirectionOfAction, made more precise by the two versions of the record.
func (e *Effect) directionOf(c *Change) Direction {
	switch c.Type {
	case journal.TypeGrant, journal.TypeMembership, journal.TypeKey, journal.TypeLink:
		switch {
		case c.Action == journal.Updated:
			return Direction{project.IsLater(c.Until, c.Before.Until), project.IsLater(c.Before.Until, c.Until)}
		case c.Action == journal.Deleted && c.Type == journal.TypeKey: // it was invalidated earlier
			return Direction{}
		}
	case journal.TypeResourceStop:
		if stopped := c.Grant.Permissions; len(stopped) > 0 && !slices.ContainsFunc(stopped, e.existed) {
			return Direction{} // nobody had these, and what gives them is among the changes
		}
	case journal.TypeRole:
		return e.directionOfRole(c.ID)
	case journal.TypePermission:
		// The permission of a split is new, but already in roles and grants that no change names.
		return e.directionOfPermission(c.ID).or(Direction{MayAdd: journal.IsUndeleted(c)})
	}
	return DirectionOfAction(c.Type, c.Action)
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
	return Direction{MayAdd: e.after.project.Loosens(now, e.before.project.Project), MayRemove: e.before.project.Loosens(was, e.after.project.Project)}
}

// directionOfRole compares the two versions of a role. The roles that include it can only follow, on whatever conditions.
func (e *Effect) directionOfRole(id ID) (d Direction) {
	was, existed := e.before.project.RoleTable().ByID(id)
	now, exists := e.after.project.RoleTable().ByID(id)
	if !existed || !exists {
		return Direction{MayAdd: exists && !e.isNew(project.NumberOf(now)), MayRemove: existed}
	}
	if now.TenantGrantable && !was.TenantGrantable { // nobody gains access yet, but tenants can hand it out
		return Direction{MayAdd: true, MayRemove: exceeds(project.RuleOf(was), project.RuleOf(now))}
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
