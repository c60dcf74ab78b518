package remit

import (
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// RequireGrant fails the transaction unless a principal has all of these permissions and roles by a direct
// grant on exactly this resource. If both lists are empty, any grant matches. It sees the preceding changes,
// and its error reason is CONDITION_NOT_MET.
type RequireGrant struct {
	Principal, Resource string
	Permissions, Roles  []string
}

// RequireNoGrant is like [RequireGrant], but fails the transaction if the principal has any of them.
type RequireNoGrant RequireGrant

// RequireUnchanged fails the transaction with CHANGED_SINCE if anything that it touches has changed since the
// read that returned the token.
type RequireUnchanged struct{ Token string }

// RequireEffectUnchanged is like [RequireUnchanged], but also fails if the changes would now result in
// different access. It takes the token of a [Client.DryRun].
type RequireEffectUnchanged struct{ Token string }

func require(condition *changesv1.Condition) *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_Require{Require: condition}}
}

func (c RequireGrant) condition() *changesv1.GrantCondition {
	return &changesv1.GrantCondition{PrincipalId: c.Principal, ResourceUri: c.Resource, Permissions: c.Permissions, Roles: c.Roles}
}

func (c RequireGrant) message() *changesv1.Change {
	return require(&changesv1.Condition{Condition: &changesv1.Condition_GrantExists{GrantExists: c.condition()}})
}

func (c RequireNoGrant) message() *changesv1.Change {
	return require(&changesv1.Condition{Condition: &changesv1.Condition_GrantMissing{GrantMissing: RequireGrant(c).condition()}})
}

func (c RequireUnchanged) message() *changesv1.Change {
	return require(&changesv1.Condition{Condition: &changesv1.Condition_UnchangedSince{UnchangedSince: c.Token}})
}

func (c RequireEffectUnchanged) message() *changesv1.Change {
	return require(&changesv1.Condition{Condition: &changesv1.Condition_EffectUnchangedSince{EffectUnchangedSince: c.Token}})
}
