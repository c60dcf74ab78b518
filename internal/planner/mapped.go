package planner

import "github.com/remit-io/remit/fsm"

// recordTypes has the kinds that a row can yield.
var recordTypes = map[Kind]fsm.RecordType{
	Grant: fsm.TypeGrant, Membership: fsm.TypeMembership, Link: fsm.TypeLink, Group: fsm.TypeGroup,
	Role: fsm.TypeRole, DisplayName: fsm.TypeDisplayName, PrincipalName: fsm.TypePrincipalName,
	Closed: fsm.TypeResource, Stopped: fsm.TypePrincipal, StoppedOn: fsm.TypeResourceStop,
}

// Mapped returns a record as the nodes name it. Its kind is empty unless a row can yield it.
func Mapped(r Record) fsm.MappedRecord {
	return fsm.MappedRecord{
		Kind: fsm.MappedKind(recordTypes[r.Kind]), Principal: r.Principal, Resource: r.Resource, Name: r.Name, IsRole: r.IsRole,
		HoldersOf: r.HoldersOf, UpTo: r.UpTo,
	}
}

// Unmapped is the inverse of Mapped.
func Unmapped(r fsm.MappedRecord) Record {
	record := Record{Principal: r.Principal, Resource: r.Resource, Name: r.Name, IsRole: r.IsRole, HoldersOf: r.HoldersOf, UpTo: r.UpTo}
	for kind, recordType := range recordTypes {
		if fsm.MappedKind(recordType) == r.Kind {
			record.Kind = kind
		}
	}
	return record
}
