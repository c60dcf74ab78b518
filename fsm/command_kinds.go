package fsm

import (
	"fmt"
	"reflect"
)

// The kinds of commands.
const (
	KindInit Kind = iota + 1
	KindPutPermission
	KindUpdatePermission
	KindDeletePermission
	KindPutRole
	KindUpdateRole
	KindDeleteRole
	KindGrant
	KindRevoke
	KindSweep
	KindCreateOrganisation
	KindUpdateOrganisation
	KindDeleteOrganisation
	KindCreateProject
	KindDeleteProject
	KindCreateKey
	KindInvalidateKey
	KindSweepKeys
	KindRaiseLevel
	KindCheckpoint
	KindBeginRestore
	KindRestoreChunk
	KindCommitRestore
	KindSetQuotas
	KindSetHistoryLimits
	KindSetRateLimits
	KindPutGroup
	KindDeleteGroup
	KindAddMembers
	KindRemoveMembers
	KindSignReview
	KindTransaction
	KindEndAccess
	KindRemovePrincipal
	KindRemoveResource
	KindMoveResource
	KindUndeletePermission
	KindUndeleteRole
	KindRequire
	KindChangeGrants
	KindCloseResource
	KindSetConditions
	KindStop
	KindPutProvider
	KindDeleteProvider
	KindPush
	KindDeletePushed
	KindRemovePrincipalFrom
	KindPutScopedRole
	KindPutScopedGroup
	KindEndAccessInProjects
	KindLinkResource
	KindUnlinkResource
	KindSetDisplayName
	KindSetCursor
	KindChangeDeletedGrant
	KindUpdateRules
	KindStopOnResource
	KindSetResourceTypes
	KindSetPrincipalName
	KindCreateBackupKey
	KindSplitPermission
	KindUnsplitPermission
	KindChangeDeletedInRole
	KindSetMapping
	KindDeleteMapping
	KindHoldCluster
	KindReleaseCluster
	KindRevokeAll
	KindUpdateDeployment
	KindMarkMappingStale
	KindRecordNodeEvent
	KindConfirmRepair
	KindPutLink
	KindDeleteLink
)

// A commandTrait is a rule that apply follows for some kinds of commands.
type commandTrait byte

const (
	inTransaction commandTrait = 1 << iota // it can be a part of a Transaction
	withExpiry                             // its envelope can have Until
	notInHistory                           // another entry says it: the deletion that a sweep follows, or the restore that a chunk belongs to
)

// commandTypes has a row for each kind. Apply depends on the traits, so changing one needs a new level.
var commandTypes = [...]struct {
	body   Body
	traits commandTrait
}{
	KindInit:               {new(Init), 0},
	KindPutPermission:      {new(PutPermission), inTransaction},
	KindUpdatePermission:   {new(UpdatePermission), inTransaction},
	KindDeletePermission:   {new(DeletePermission), inTransaction},
	KindPutRole:            {new(PutRole), inTransaction},
	KindUpdateRole:         {new(UpdateRole), inTransaction},
	KindDeleteRole:         {new(DeleteRole), inTransaction},
	KindGrant:              {new(PutGrant), inTransaction | withExpiry},
	KindRevoke:             {new(Revoke), inTransaction | withExpiry},
	KindSweep:              {new(Sweep), notInHistory},
	KindCreateOrganisation: {new(CreateOrganisation), 0},
	KindUpdateOrganisation: {new(UpdateOrganisation), 0},
	KindDeleteOrganisation: {new(DeleteOrganisation), 0},
	KindCreateProject:      {new(CreateProject), 0},
	KindDeleteProject:      {new(DeleteProject), 0},
	KindCreateKey:          {new(CreateKey), inTransaction | withExpiry},
	KindInvalidateKey:      {new(InvalidateKey), inTransaction | withExpiry},
	KindSweepKeys:          {new(SweepKeys), notInHistory},
	KindRaiseLevel:         {new(RaiseLevel), 0},
	KindCheckpoint:         {new(Checkpoint), 0},
	KindBeginRestore:       {new(BeginRestore), 0},
	KindRestoreChunk:       {new(RestoreChunk), notInHistory},
	KindCommitRestore:      {new(CommitRestore), 0},
	KindSetQuotas:          {new(SetQuotas), 0},
	KindSetHistoryLimits:   {new(SetHistoryLimits), 0},
	KindSetRateLimits:      {new(SetRateLimits), 0},
	KindPutGroup:           {new(PutGroup), inTransaction},
	KindDeleteGroup:        {new(DeleteGroup), inTransaction},
	KindAddMembers:         {new(AddMembers), inTransaction | withExpiry},
	KindRemoveMembers:      {new(RemoveMembers), inTransaction | withExpiry},
	KindSignReview:         {new(SignReview), inTransaction},
	KindTransaction:        {new(Transaction), 0},
	KindEndAccess:          {new(EndAccess), 0},
	KindRemovePrincipal:    {new(RemovePrincipal), inTransaction},
	KindRemoveResource:     {new(RemoveResource), inTransaction},
	KindMoveResource:       {new(MoveResource), inTransaction},
	KindUndeletePermission: {new(UndeletePermission), inTransaction},
	KindUndeleteRole:       {new(UndeleteRole), inTransaction},
	KindRequire:            {new(Require), inTransaction},
	KindChangeGrants:       {new(ChangeGrants), 0},
	KindCloseResource:      {new(CloseResource), inTransaction},
	KindSetConditions:      {new(SetConditions), inTransaction},
	KindStop:               {new(Stop), inTransaction},
	KindPutProvider:        {new(PutProvider), 0},
	KindDeleteProvider:     {new(DeleteProvider), 0},
	KindPush:               {new(Push), 0},
	KindDeletePushed:       {new(DeletePushed), 0},

	KindRemovePrincipalFrom: {new(RemovePrincipalFrom), inTransaction},
	KindPutScopedRole:       {new(PutScopedRole), inTransaction},
	KindPutScopedGroup:      {new(PutScopedGroup), inTransaction},
	KindEndAccessInProjects: {new(EndAccessInProjects), 0},
	KindLinkResource:        {new(LinkResource), inTransaction},
	KindUnlinkResource:      {new(UnlinkResource), inTransaction},
	KindSetDisplayName:      {new(SetDisplayName), inTransaction},
	KindSetCursor:           {new(SetCursor), inTransaction},
	KindChangeDeletedGrant:  {new(ChangeDeletedGrant), inTransaction | withExpiry},
	KindUpdateRules:         {new(UpdateRules), inTransaction},
	KindStopOnResource:      {new(StopOnResource), inTransaction},
	KindSetResourceTypes:    {new(SetResourceTypes), inTransaction},
	KindSetPrincipalName:    {new(SetPrincipalName), inTransaction},
	KindCreateBackupKey:     {new(CreateBackupKey), inTransaction | withExpiry},
	KindSplitPermission:     {new(SplitPermission), 0},
	KindUnsplitPermission:   {new(UnsplitPermission), inTransaction},
	KindChangeDeletedInRole: {new(ChangeDeletedInRole), inTransaction},
	KindSetMapping:          {new(SetMapping), 0},
	KindDeleteMapping:       {new(DeleteMapping), 0},
	KindHoldCluster:         {new(HoldCluster), 0},
	KindReleaseCluster:      {new(ReleaseCluster), 0},
	KindRevokeAll:           {new(RevokeAll), inTransaction | withExpiry},
	KindUpdateDeployment:    {new(UpdateDeployment), inTransaction},
	KindMarkMappingStale:    {new(MarkMappingStale), 0},
	KindRecordNodeEvent:     {new(RecordNodeEvent), 0},
	KindConfirmRepair:       {new(ConfirmRepair), 0},
	KindPutLink:             {new(PutLink), inTransaction | withExpiry},
	KindDeleteLink:          {new(DeleteLink), inTransaction | withExpiry},
}

var kindsByType = func() map[reflect.Type]Kind {
	all := map[reflect.Type]Kind{}
	for kind, row := range commandTypes {
		all[reflect.TypeOf(row.body)] = Kind(kind)
	}
	return all
}()

// kindOf panics for a type without a row: no node could decode it, so it must not reach the log.
func kindOf(body Body) Kind {
	kind := kindsByType[reflect.TypeOf(body)]
	if kind == 0 {
		panic(fmt.Sprintf("fsm: commandTypes has no row for %T", body))
	}
	return kind
}

func hasTrait(k Kind, trait commandTrait) bool { return commandTypes[k].traits&trait != 0 }

// newBody returns an empty body of a kind, if this version knows it.
func newBody(kind Kind) (Body, bool) {
	if int(kind) >= len(commandTypes) || commandTypes[kind].body == nil {
		return nil, false
	}
	return reflect.New(reflect.TypeOf(commandTypes[kind].body).Elem()).Interface().(Body), true
}
