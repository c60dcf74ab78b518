package base

import (
	"fmt"

	"github.com/remit-io/remit/index"
)

// Levels below 4 store the message of an error, so it is part of snapshots and digests, and every release must produce
// the same bytes. This file has the original wording of each message that has since been reworded. Never edit these
// strings: testdata/stored_messages.txt pins them. Errors with CodeUnavailable are never stored.

func init() {
	DeletionNotKept.reworded("nothing with the id %s was deleted that could come back: create it anew")
	PrincipalNoKey.reworded("principal %q is no key of the organisation: principals that begin with %q are its API keys")
	ClusterExists.reworded("the cluster was initialised before")
	ProjectExists.reworded("project %q exists already")
	PermissionExists.reworded("permission %q exists already: choose another name, or delete it first")
	RoleExists.reworded("role %q exists already: choose another name, or delete it first")
	IdTaken.reworded("the id %s is that of %q: repeat the call with another")
	OrganisationIDTaken.reworded("the id %s is that of another organisation: repeat the call with another")
	ProjectIDTaken.reworded("the id %s is that of another project: repeat the call with another")
	KeyIDTaken.reworded("the id %s is that of another key: repeat the call with another")
	SecretTaken.reworded("another key has this secret: draw another")
	KeyInvalid.reworded("the API key is not valid any more")
	KeyStopped.reworded("Permission denied: the API key is stopped, or who acts with it")
	OperatorRequired.reworded("Permission denied: only operators of the cluster may do this")
	RightsBuiltIn.reworded("Permission denied: the permissions and roles of project %q are built in")
	ResourcesInBuiltIn.reworded("Permission denied: the resources of project %q stay: revoke single grants there")
	EveryoneInBuiltIn.reworded("Permission denied: nothing in project %q can be granted to everyone: grant to keys instead")
	RootNotClosed.reworded("'/' cannot be closed: everything is below it, so nothing would change")
	TooManyClosed.reworded(
		"project %q has %s closed resources already, which is the most: open some, or close one above them")
	TooManyMoved.reworded("'%s' has more than %s closed resources: move those below it first")
	GroupsInBuiltIn.reworded("Permission denied: project %q has no groups: grant to keys instead")
	ProjectBuiltIn.reworded("Permission denied: project %q is built in and stays")
	OutsideOrganisation.reworded("Permission denied: grants in project %q are on '%s' and below, not on '%s'")
	LastOperator.reworded("Permission denied: this is the cluster's last operator key: create another first")
	GivenTooLong.reworded("Permission denied: you have this yourself until %s: give it until then at most")
	HasOperatorKey.reworded("Permission denied: organisation %s has the operator key %q (%s): invalidate it first, with another operator's")
	ConditionWrong.reworded(
		"%q is no condition: write a value's name, then =, in, <= or >=, then what it has to be, as in 'amount <= 500' or 'region in eu, us'")
	ConditionTooLong.reworded("the condition %q has %s bytes, %s at most")
	TooManyOperands.reworded("the condition %q has %s values, %s at most")
	OperandNoNumber.reworded("the condition %q compares with %q, which is no number such as 500 or 12.50")
	TooManyConditions.reworded("a role has %s conditions, %s at most: use fewer, as 'region in eu, us' is one")
	ConditionIncluded.reworded("role %q cannot have conditions, since role %q includes it: a role gives all that it includes by its own conditions only")
	ConditionNotIncluded.reworded("role %q has conditions, so no role can include it: grant both roles")
	TooManyValues.reworded("the question has %s values, %s at most")
	ValueNameWrong.reworded("%q is no name of a value: it has letters, digits and the characters _ . -, and a letter or _ in front")
	ValueTooLong.reworded("the value %q has %s bytes, %s at most")
	GroupNotActing.reworded("%q is a group, and groups do not act: name who acts, such as agent:invoices")
	GroupNotStopped.reworded("%q is a group, which cannot be stopped: stop its members, or revoke what it has")
	TooManyStopped.reworded("project %q has %s stopped principals already, which is the most: start some, or remove those that are gone")
	ActorNotBound.reworded("no key of project %[2]q can be bound to %[1]q, and none to a group: bind a project key to a principal")
	TokenInvalid.reworded("the token is not valid: sign in again. If that does not help, an owner can see why")
	PersonStopped.reworded("Permission denied: this person is stopped, or the identity provider has not pushed them as an active user")
	ProviderNameWrong.reworded("%q is no name for a provider: take one such as corp, of up to %s lower-case letters, digits and hyphens")
	SettingWrong.reworded("%s is missing or wrong: it takes printable ASCII without blanks around it, up to %s texts in a list, and %s bytes in a text")
	RequiredClaimWrong.reworded("%q is no required claim: write one such as hd=example.com")
	AudienceNotNamed.reworded("the provider has no audience: name one, or a client")
	ScimKeyWrong.reworded("%s is no valid organisation key, or that of another provider: create one for SCIM")
	ProviderHasPushed.reworded(
		"provider %q has pushed %s users and %s groups: it has to keep a key for SCIM, and how they are named, until it has deleted them")
	NameInUse.reworded(
		"a provider cannot be called %q: its people would get what %q has in project %q. Choose another name, or remove that")
	OtherPeople.reworded(
		"with another issuer or subject claim, others at %q could get what %q has in project %q: add a new provider, or say that they are the same people")
	IssuerTaken.reworded("another provider takes the tokens of %q for %q already: register a client or an audience of your own")
	TooManyProviders.reworded("the organisation has %s providers, which is the most: delete one")
	GroupOfProvider.reworded("%q is a group of an identity provider: change it there")
	SpelledOtherwise.reworded("the identity provider spells %q as %q: use that")
	GroupOfProviderNested.reworded("%q is a group of an identity provider, and cannot be in another group: grant to it directly")
	ScimKeyRequired.reworded("Permission denied: this takes a provider's key for SCIM")
	PushedExists.reworded("the user or group %s has %q already: change that one, or delete it first")
	PushedChanged.reworded("the user or group %s has the version %s by now: read it again")
	AttributesWrong.reworded("the attributes have %s bytes: send up to %s, in UTF-8")
	GroupNotDeactivated.reworded("%q is a group, which cannot be deactivated: delete it")
	PushedMembersWrong.reworded("the call names %s members: only groups have them, and %s change at a time")
	TooManyPushed.reworded("the provider has pushed %s of this kind, which is the most: push only those who need remit")
	NameEmpty.reworded("the %s is empty")
	NameTooLong.reworded("the %s %q has %s bytes, %s at most")
	NameLikeID.reworded("the %s %q has the form of an id: choose another")
	PermissionNameEmpty.reworded("a permission needs a name, such as document.read")
	PermissionNameWrong.reworded(
		"invalid permission name %q: it must start with a letter or digit and have only letters, digits and '.', '_', ':', '-' (such as document.read)")
	PermissionNameReserved.reworded("the permission name %q is reserved: it is a path of the API")
	ProjectNameWrong.reworded("invalid project name %q: it has 1 to %s lower-case letters, digits and hyphens, and no hyphen in front (such as production)")
	GroupNameWrong.reworded("%q is not the name of a group: it begins with %q, such as group:engineering")
	DescriptionTooLong.reworded("the description has %s bytes, %s at most")
	DescriptionControl.reworded("the description contains the control character %s: leave it out")
	NoPerson.reworded("%q is a group or a key: delete the group, or invalidate the key")
	MoveIntoItself.reworded("%q cannot move to %q: one is in the other")
	ResourceIsRoot.reworded("/ is everything: name a resource below it")
	RightsNotNamed.reworded("name at least one permission or role")
	CheckNotNamed.reworded("a check needs at least one resource URI and one permission")
	TooManyAsserted.reworded("the call names %s groups of the principal, %s at most")
	MembersNotNamed.reworded("the call names %s members: name 1 to %s")
	ClusterIDNotNamed.reworded("the cluster needs an id")
	KeyIDNotNamed.reworded("the key needs an id")
	BackupIDNotNamed.reworded("the backup needs an id")
	EpochNotNew.reworded("a restore begins a new epoch: draw one")
	ProjectIDsEqual.reworded("two projects cannot have the id %s")
	OperatorKeyProject.reworded("an operator's key is of project %q, not of %q")
	EndPassed.reworded("%s is no time to end at: it is %s now, so choose a later one")
	EndUnsupported.reworded("only grants, memberships and keys can end by themselves: leave the end out")
	PartUnsupported.reworded("a command of kind %s has to be made alone")
	RequestIDReused.reworded("remit-request-id %s was used for another request: draw a new one")
	HistoryLimitWrong.reworded("the history cannot be limited to %s: choose at least %s, or 0 for the default")
	QuotaNegative.reworded("a quota cannot be %s: choose a positive one, or 0 for the default")
	RateLimitWrong.reworded("a rate limit cannot be %s: choose 1 to %s calls a minute, -1 for no limit, or 0 for that of the organisation or cluster")
	ReviewWrong.reworded("a review has a report, and how many accesses were kept and removed, not %s and %s")
	RateLimitMissing.reworded("the cluster needs a limit for each class of calls, since there is none above it: %s is no limit")
	KeyNotValid.reworded("there is no valid key with the id %s")
	LevelTooLow.reworded("this needs level %s, and the cluster is at level %s: upgrade every node")
	LevelTooLowOfBackup.reworded("the backup is of level %s, and the cluster is at level %s: upgrade every node")
	GroupInItself.reworded("%q cannot be in %q: it would be a member of itself")
	RoleInItself.reworded("role %q cannot include a role that is itself or includes it")
	CommandTooLarge.reworded("the request makes a command of %s bytes, %s at most: split it")
	HistoryEntryTooLarge.reworded("the changes would take %s bytes in the history, %s at most: make fewer of them together")
	CheckTooLarge.reworded("%s resources times %s permissions are too many pairs, %s at most: split the check")
	RoleTooLarge.reworded("role %q would have %s permissions, %s at most")
	GrantTooLarge.reworded("%q would hold %s permissions and roles on %q, %s at most: put them into a role")
	TooManyRights.reworded("project %q has had %s permissions and roles and can have no more: go on in a new project")
	TooManyKeys.reworded("project %q has %s keys and can have no more: invalidate those that are not used")
	TooManyGrants.reworded("%q holds %s assignments in project %q and can have no more: grant on what is above them")
	TooManyIncluded.reworded("a role cannot include %s roles, %s at most")
	TooManyComposed.reworded("project %q has %s roles that include others and can have no more: give the role the permissions themselves")
	TooManyGroups.reworded("project %q has %s groups and can have no more: delete those that nobody needs")
	TooManyMemberships.reworded("%q is in %s groups and can be in no more: remove it from some, or put groups into groups")
	TooManyNested.reworded("there are too many groups around %q (%s memberships at most): add fewer members at a time, or use fewer groups in groups")
	GroupTooDeep.reworded("with %q in %q, there would be %s groups in each other, %s at most: use fewer levels")
	TooManySensitive.reworded("project %q has %s sensitive permissions and can have no more: choose the most dangerous ones")
	TooManyWildcards.reworded("%q has too many grants with wildcards near %q (%s at most): grant on fewer resources")
	BackupSizeWrong.reworded("the backup has %s bytes, and should have 1 to %s")
	ChunkSizeWrong.reworded("a chunk has %s bytes, and should have 1 to %s")
	ChunkBeyondBackup.reworded("a chunk of %s bytes at %s is beyond the backup's %s bytes")
	BackupSumWrong.reworded("the backup arrived with SHA-256 %s, and should have %s: begin again")
	BackupDamaged.reworded("the backup is damaged, or no snapshot of remit: remit snapshot inspect says more")
	BackupNoOperator.reworded("the backup has no operator's key: nobody could run the cluster")
	RestoreEnded.reworded("backup %s is not being restored: another was begun, or its restore has ended: begin again")
	ChunkOutOfOrder.reworded("a chunk at %s came where that at %s is next")
	BackupIncomplete.reworded("%s of the backup's %s bytes have arrived: send the rest")
	GroupHasMembers.reworded("%q has members by now: remove them first")
	GroupIsMember.reworded("%q is a member of %q by now: remove it there first")
	ChangedSince.reworded("something that the changes are about was changed since revision %s, first at revision %s: look again")
	ChangesNotKnown.reworded("nobody knows any more what was changed since revision %s: look again")
	GrantExists.reworded("nothing was changed, since %q has a grant on %q")
	GrantMissing.reworded("nothing was changed, since %q does not have the grant on %q")
	CheckpointNotKept.reworded(
		"this node, at revision %s, does not keep the checkpoint of revision %s: it loaded a snapshot, or there is a newer checkpoint: make a new one")

	GrantQuotaExceeded.reworded(frozenQuotaFormat("grants", "revoke some"))
	BytesQuotaExceeded.reworded(frozenQuotaFormat("bytes of memory", "delete or revoke something"))
	KeyQuotaExceeded.reworded(frozenQuotaFormat("valid keys", "invalidate some"))
	ProjectQuotaExceeded.reworded(frozenQuotaFormat("projects", "delete some"))

	NameInvisible.formerly, UriWrong.formerly = frozenInvisibleMessage, frozenURIMessage
}

func frozenQuotaFormat(what, instead string) string {
	return "organisation %[1]s has %[3]s " + what + ", this needs %[4]s more, and its quota is %[5]s: " + instead + ", or ask an operator to raise the quota"
}

func frozenInvisibleMessage(values []string) string {
	return fmt.Sprintf("the %s %q contains the character %s, which cannot be seen: leave it out", values[0], values[1], values[2])
}

func frozenURIMessage(values []string) string {
	uri, problem, value := values[0], index.URIProblem(values[1]), values[2]
	var why string
	switch problem {
	case index.TooLong:
		why = fmt.Sprintf("it has %s bytes, %d at most", value, index.MaxURIBytes)
	case index.TooManySegments:
		why = fmt.Sprintf("it has %s segments, %d at most", value, index.MaxURISegments)
	case index.DotSegment:
		why = fmt.Sprintf("the segment %q is not allowed: name the resource itself", value)
	case index.WildcardNotHere:
		why = "the wildcard '*' is for grants: name one resource here"
	case index.WildcardNotAlone:
		why = fmt.Sprintf("in the segment %q the wildcard '*' is not alone: it stands for exactly one whole segment (write %%2A for a literal asterisk)", value)
	default:
		return UriWrong.format(values)
	}
	return fmt.Sprintf("invalid resource URI %q: %s", Excerpt(uri), why)
}
