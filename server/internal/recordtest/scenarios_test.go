package recordtest

import (
	"crypto/sha256"

	"github.com/remit-io/remit/fsm"
)

// A recordType has the scenarios of one type of record: at least one for each of its actions.
type recordType struct {
	// readWith are the admin permissions that a key needs, all of them, to see such a change without audit.get.
	readWith []string
	// who is the principal whose access the scenarios change. The default is anna.
	who       string
	except    exceptions // for all scenarios
	scenarios []scenario
}

// A scenario is one command, applied after the fixture and its own setup.
type scenario struct {
	name    string
	action  fsm.Action
	access  access
	setup   commands
	command fsm.Body
	except  exceptions
}

// access says what a command does to the permission doc.read on /docs/1. Let it change if the record can change access at all: most
// features have nothing to do otherwise.
type access string

const gains, loses, same access = "gains", "loses", "same"

// exceptions are the features that deliberately do not handle something, each with the reason. One that is not needed fails the test.
type exceptions map[feature]string

type commands = []fsm.Body

const (
	notInProject = "it works on one project, and this is not in one"
	ofProvider   = "the identity provider owns this record, and would push it again"
	noDryRun     = "a provider's commands cannot be part of a transaction, so they have no dry run"
	noSecrets    = "keys are secrets, which are not copied"
	noID         = "such records have no id, so all count as one. That is harmless, since nothing edits them"
	knownGap     = "a known gap: provisioning does not conflict with changes to the same principal. Apply has this rule, so a fix needs a level"
	revocation   = "it is a revocation, not a restriction: a restore brings back what was granted"
	onlyHistory  = "only the history has reviews"
	cutsOff      = "a full quota must not keep anybody from cutting off access"
	linkedPath   = "a path move is rejected where there are links"
	noPlacers    = "an export has a restriction once, whoever has placed it"
	cleanUp      = "it cleans up after a deletion, whose event says it all"
)

func nodeEvent(action fsm.Action, description string) fsm.Body {
	return &fsm.RecordNodeEvent{
		ID: fsm.ID{0xd1}, Action: action, Time: logTime.UnixMilli(), Node: fsm.ID{0xd0}, NodeName: "node4", Description: description,
		Key: rootKey, KeyName: "root",
	}
}

var recordTypes = map[fsm.RecordType]recordType{
	fsm.TypeGrant: {
		readWith: []string{"principal.list", "principal.assignment.get"},
		scenarios: []scenario{
			{"grant", fsm.Granted, gains, nil, grant("anna", "/docs"), nil},
			{"grant to everyone", fsm.Granted, gains, nil, grant(fsm.Everyone, "/docs"), nil},
			{"grant with an expiry", fsm.Granted, gains, nil, expiring{grant("anna", "/docs"), future}, nil},
			{"grant in bulk", fsm.Granted, gains, nil, &fsm.ChangeGrants{
				Scope: production, Rights: []fsm.SharedRights{{Roles: ids(reader)}}, Grants: []fsm.GrantChange{{Principal: "anna", URI: "/docs"}},
			}, nil},
			{"grant in a transaction", fsm.Granted, gains, nil, &fsm.Transaction{Parts: []*fsm.Command{{Body: grant("anna", "/docs")}}}, nil},
			{"revoke", fsm.Revoked, loses, annaReads, revoke, nil},
			{"set the expiry of a grant", fsm.Updated, same, annaReads, expiring{revoke, future}, nil},
			{"expire a grant", fsm.Revoked, loses, commands{expiring{grant("anna", "/docs"), past}}, expire, exceptions{undo: "it would expire again"}},
			{"remove a principal", fsm.Revoked, loses, annaReads, &fsm.RemovePrincipal{Scope: production, Principal: "anna"}, nil},
			{"remove a principal from a resource", fsm.Revoked, loses, annaReads, &fsm.RemovePrincipalFrom{Scope: production, Principal: "anna", URI: "/docs"}, nil},
			{"revoke all grants", fsm.Revoked, loses, annaReads, &fsm.RevokeAll{Scope: production, Principal: "anna", URI: "/docs"}, nil},
			{"revoke all grants below", fsm.Revoked, loses, annaReads, &fsm.RevokeAll{Scope: production, Principal: "anna", URI: "/", Below: true}, nil},
			{"remove a resource", fsm.Revoked, loses, annaReads, &fsm.RemoveResource{Scope: production, URI: "/docs"}, nil},
			{"move a resource", fsm.Revoked, loses, annaReads, &fsm.MoveResource{Scope: production, From: "/docs", To: "/archive"}, nil},
			{"sweep keys", fsm.Swept, same, commands{
				newKey(staging, newID, "old"), adminGrant(newID, "project.get"), &fsm.DeleteProject{Scope: staging},
			}, &fsm.SweepKeys{Limit: 100}, exceptions{history: cleanUp}},
		},
	},
	fsm.TypeMembership: {
		readWith: []string{"principal.list", "principal.assignment.list"},
		scenarios: []scenario{
			{"add a member", fsm.Granted, gains, nil, join, nil},
			{"remove a member", fsm.Revoked, loses, commands{join}, leave, nil},
			{"set the expiry of a membership", fsm.Updated, same, commands{join}, expiring{leave, future}, nil},
			{"expire a membership", fsm.Revoked, loses, commands{expiring{join, past}}, expireShared, exceptions{undo: "it would expire again"}},
		},
	},
	fsm.TypeGroup: {
		readWith: []string{"principal.assignment.list"},
		scenarios: []scenario{
			{"create a group", fsm.Created, same, nil, &fsm.PutGroup{Scope: production, Name: "group:ops"}, nil},
			{"create a scoped group", fsm.Created, same, nil, &fsm.PutScopedGroup{Scope: production, Name: "group:ops@/docs"}, nil},
			{"describe a group", fsm.Updated, same, nil, &fsm.PutGroup{Scope: production, Name: "group:eng", Description: "Engineers"}, nil},
			{"delete a group", fsm.Deleted, loses, commands{join}, &fsm.DeleteGroup{Scope: production, Name: "group:eng"}, exceptions{restores: revocation}},
		},
	},
	fsm.TypeResource: {
		readWith: []string{"principal.list", "principal.assignment.get"},
		scenarios: []scenario{
			{"close a resource", fsm.Closed, loses, annaReads, closeDoc, nil},
			{"open a resource", fsm.Opened, gains, commands{grant("anna", "/docs"), closeDoc},
				&fsm.CloseResource{Scope: production, URI: "/docs/1", Opened: true}, nil},
			{"open a resource that a mapping keeps closed", fsm.Updated, same, besideMapping(closeDoc, "", "/docs/1"),
				&fsm.CloseResource{Scope: production, URI: "/docs/1", Opened: true}, exceptions{export: noPlacers}},
		},
	},
	fsm.TypeLink: {
		readWith: []string{"principal.list", "principal.assignment.get"},
		scenarios: []scenario{
			{"link a resource", fsm.Linked, gains, commands{grant("anna", "/folders")}, linkDoc, exceptions{moves: linkedPath}},
			{"unlink a resource", fsm.Unlinked, loses, annaInherits, &fsm.UnlinkResource{Scope: production, URI: "/docs/1", Parent: "/folders/1"}, nil},
			{"move a resource to another parent", fsm.Unlinked, loses, annaInherits,
				&fsm.LinkResource{Scope: production, URI: "/docs/1", Parent: "/archive", Previous: new("/folders/1")}, exceptions{moves: linkedPath}},
			{"remove a parent", fsm.Unlinked, loses, annaInherits, &fsm.RemoveResource{Scope: production, URI: "/folders/1"}, nil},
			{"link a resource for the holders of a pass", fsm.Linked, gains, commands{grant("anna", "/folders"), grantPass},
				putLink(write, fsm.ID{}), exceptions{moves: linkedPath}},
			{"link a resource up to a role", fsm.Linked, gains, commands{grant("anna", "/folders")}, shareDoc, exceptions{moves: linkedPath}},
			{"link a resource with an expiry", fsm.Linked, gains, commands{grant("anna", "/folders")},
				expiring{putLink(fsm.ID{}, fsm.ID{}), future}, exceptions{moves: linkedPath}},
			{"limit a link", fsm.Unlinked, loses, annaInherits, &fsm.PutLink{
				Scope: production, URI: "/docs/1", Parent: "/folders/1", Pass: write, Role: reader, Previous: &fsm.PreviousLink{Parent: "/folders/1"},
			}, exceptions{moves: linkedPath}},
			{"delete a limited link", fsm.Unlinked, loses, commands{grant("anna", "/folders"), shareDoc}, unshareDoc, nil},
			{"set the expiry of a link", fsm.Updated, same, commands{grant("anna", "/folders"), shareDoc}, expiring{unshareDoc, future}, nil},
			{"expire a link", fsm.Unlinked, loses, commands{grant("anna", "/folders"), expiring{shareDoc, past}}, expire,
				exceptions{undo: "it would expire again"}},
		},
	},
	fsm.TypeDisplayName: {
		readWith: []string{"principal.list", "principal.assignment.get"},
		scenarios: []scenario{
			{"set a display name", fsm.Created, same, nil, nameDoc, nil},
			{"change a display name", fsm.Updated, same, commands{nameDoc}, &fsm.SetDisplayName{Scope: production, URI: "/docs/1", Name: "Payroll"}, nil},
			{"remove a display name", fsm.Deleted, same, commands{nameDoc}, &fsm.SetDisplayName{Scope: production, URI: "/docs/1"}, nil},
		},
	},
	fsm.TypePrincipalName: {
		readWith: []string{"principal.list"},
		scenarios: []scenario{
			{"name a principal", fsm.Created, same, nil, nameAnna, nil},
			{"change the name of a principal", fsm.Updated, same, commands{nameAnna}, &fsm.SetPrincipalName{Scope: production, Principal: "anna", Name: "Anna Lind"}, nil},
			{"remove the name of a principal", fsm.Deleted, same, commands{nameAnna}, &fsm.SetPrincipalName{Scope: production, Principal: "anna"}, nil},
			{"remove a named principal", fsm.Deleted, same, commands{nameAnna}, &fsm.RemovePrincipal{Scope: production, Principal: "anna"}, nil},
		},
	},
	fsm.TypeResourceTypes: {
		readWith: []string{"permission.list"},
		scenarios: []scenario{
			{"declare resource types", fsm.Created, same, nil, declareDoc, nil},
			{"change resource types", fsm.Updated, same, commands{declareDoc}, &fsm.SetResourceTypes{
				Scope: production, Types: new(`{"types":[{"name":"doc","path":"/docs/{id:int}","links":["folder"]},{"name":"folder","path":"/folders/{id:int}"}]}`),
			}, nil},
			{"enforce resource types", fsm.Updated, same, commands{declareDoc}, &fsm.SetResourceTypes{Scope: production, Enforced: new(true)}, nil},
			{"remove resource types", fsm.Deleted, same, commands{declareDoc}, &fsm.SetResourceTypes{Scope: production, Types: new("")}, nil},
		},
	},
	fsm.TypePrincipal: {
		readWith: []string{"principal.list"},
		scenarios: []scenario{
			{"stop a principal", fsm.Stopped, loses, annaReads, stop, exceptions{quotas: cutsOff}},
			{"start a principal", fsm.Started, gains, commands{grant("anna", "/docs"), stop}, &fsm.Stop{Scope: production, Principal: "anna", Started: true}, nil},
			{"start a principal whom a mapping keeps stopped", fsm.Updated, same, besideMapping(stop, "anna", ""),
				&fsm.Stop{Scope: production, Principal: "anna", Started: true}, exceptions{export: noPlacers}},
		},
	},
	fsm.TypeResourceStop: {
		readWith: []string{"principal.list", "principal.assignment.get"},
		scenarios: []scenario{
			{"stop a principal on a resource", fsm.Stopped, loses, annaReads, stopOn("anna"), exceptions{quotas: cutsOff}},
			{"stop a permission on a resource", fsm.Stopped, loses, annaReads, stopOn("anna", read, write), exceptions{quotas: cutsOff}},
			{"stop everyone on a resource", fsm.Stopped, loses, annaReads, stopOn(fsm.Everyone), exceptions{quotas: cutsOff}},
			{"stop a permission of everyone", fsm.Stopped, loses, annaReads, stopOn(fsm.Everyone, read), exceptions{quotas: cutsOff}},
			{"start a principal on a resource", fsm.Started, gains, commands{grant("anna", "/docs"), stopOn("anna")}, startOn("anna"), nil},
			{"start a permission on a resource", fsm.Started, gains, commands{grant("anna", "/docs"), stopOn("anna", read, write)}, startOn("anna", read), nil},
			{"start everyone on a resource", fsm.Started, gains, commands{grant("anna", "/docs"), stopOn(fsm.Everyone)}, startOn(fsm.Everyone), nil},
			{"start a permission of everyone", fsm.Started, gains, commands{grant("anna", "/docs"), stopOn(fsm.Everyone, read)}, startOn(fsm.Everyone, read), nil},
			{"lift a stop on a resource that a mapping keeps", fsm.Updated, same, besideMapping(stopOn("anna"), "anna", stopOn("anna").URI),
				startOn("anna"), exceptions{export: noPlacers}},
		},
	},
	fsm.TypePermission: {
		readWith: []string{"permission.get"},
		scenarios: []scenario{
			{"create a permission", fsm.Created, same, nil, &fsm.PutPermission{Scope: production, ID: newID, Name: "doc.share"}, nil},
			{"rename a permission", fsm.Updated, same, nil, &fsm.UpdatePermission{Scope: production, ID: write, Name: "doc.edit"}, nil},
			{"mark a permission as sensitive", fsm.Updated, same, nil, &fsm.UpdatePermission{Scope: production, ID: write, Sensitive: new(true)}, nil},
			{"add a requirement", fsm.Updated, loses, annaReads, requireWrite, nil},
			{"add a requirement on a path", fsm.Updated, loses, annaReads,
				&fsm.UpdateRules{Scope: production, Permission: read, Add: []fsm.RequiredPermission{{ID: write, On: "/*"}}}, nil},
			{"remove a requirement", fsm.Updated, gains, commands{grant("anna", "/docs"), requireWrite},
				&fsm.UpdateRules{Scope: production, Permission: read, Remove: requireWrite.Add}, nil},
			{"reserve a permission", fsm.Updated, same, nil, reserveWrite, nil},
			{"release a reserved permission", fsm.Updated, same, commands{reserveWrite},
				&fsm.UpdateRules{Scope: production, Permission: write, Reserved: new(false)}, nil},
			{"delete a permission with rules", fsm.Deleted, same, commands{
				&fsm.UpdateRules{Scope: production, Permission: write, Add: []fsm.RequiredPermission{{ID: read}}, Reserved: new(true)},
			}, &fsm.DeletePermission{Scope: production, ID: write}, nil},
			{"delete a permission", fsm.Deleted, loses, annaReads, deleteRead, exceptions{
				explain: "the denial says that there is no such permission", restores: revocation,
			}},
			{"undelete a permission", fsm.Created, gains, commands{grant("anna", "/docs"), deleteRead},
				&fsm.UndeletePermission{Scope: production, ID: read, Name: "doc.read"}, nil},
			{"split a permission", fsm.Created, same, annaReads, splitRead, nil},
			{"undo a split", fsm.Deleted, same, commands{splitRead}, &fsm.UnsplitPermission{Scope: production, ID: newID}, nil},
		},
	},
	fsm.TypeRole: {
		readWith: []string{"role.get"},
		scenarios: []scenario{
			{"create a role", fsm.Created, same, nil, &fsm.PutRole{Scope: production, ID: newID, Name: "writer", Permissions: ids(write)}, nil},
			{"create a scoped role", fsm.Created, same, nil, &fsm.PutScopedRole{Scope: production, ID: newID, Name: "writer@/docs", Permissions: ids(write)}, nil},
			{"narrow a role", fsm.Updated, loses, annaReads, &fsm.UpdateRole{Scope: production, ID: reader}, exceptions{restores: revocation}},
			{"set conditions", fsm.Updated, loses, annaReads, &fsm.SetConditions{Scope: production, Role: reader, Conditions: []string{"amount <= 500"}}, nil},
			{"delete a role", fsm.Deleted, loses, annaReads, deleteReader, exceptions{restores: revocation}},
			{"undelete a role", fsm.Created, gains, commands{grant("anna", "/docs"), deleteReader},
				&fsm.UndeleteRole{Scope: production, ID: reader, Name: "reader"}, nil},
		},
	},
	fsm.TypeKey: {
		readWith: []string{"apiKeys.list"},
		except:   exceptions{export: noSecrets},
		scenarios: []scenario{
			{"create a key", fsm.Created, same, nil, newKey(production, newID, "deploy"), nil},
			{"create a backup key", fsm.Created, same, nil, &fsm.CreateBackupKey{Scope: admin, ID: newID, Name: "backup", Hash: hashOf(newID)}, nil},
			{"set the expiry of a key", fsm.Updated, same, nil, expiring{invalidate, future}, exceptions{undo: "no call extends the life of a key"}},
			{"limit the rate of a key", fsm.Updated, same, nil, &fsm.SetRateLimits{Key: ciKey, Limits: fsm.RateLimits{Bulk: 7}},
				exceptions{undo: "limits are set by operators, and are no part of a transaction"}},
			{"invalidate a key", fsm.Invalidated, same, nil, invalidate, exceptions{undo: "its secret may have leaked"}},
		},
	},
	fsm.TypeReview: {
		readWith: []string{"principal.list", "principal.assignment.get"},
		except: exceptions{
			digest: onlyHistory, export: onlyHistory, usage: onlyHistory, undo: "a signature stays", unchangedSince: noID,
		},
		scenarios: []scenario{
			{"sign a review", fsm.Created, same, nil,
				&fsm.SignReview{Scope: production, URI: "/docs", Review: fsm.Review{Report: [32]byte{0xab}, Kept: 4, Removed: 1}}, nil},
		},
	},
	fsm.TypeProject: {
		readWith: []string{"project.get"},
		except:   exceptions{export: "it has what is in a project", undo: "it works inside a project"},
		scenarios: []scenario{
			{"create a project", fsm.Created, same, nil, &fsm.CreateProject{Scope: fsm.Scope{Organisation: organisation, Project: newID}, Name: "test"}, nil},
			{"delete a project", fsm.Deleted, same, nil, &fsm.DeleteProject{Scope: staging}, nil},
		},
	},
	fsm.TypeOrganisation: {
		readWith: []string{"organisation.get"},
		except:   exceptions{export: notInProject, undo: notInProject},
		scenarios: []scenario{
			{"create an organisation", fsm.Created, same, nil, newOrganisation(fsm.ID{0x70}, "globex", fsm.ID{0x73}),
				exceptions{visibility: "operators see it, and its own keys"}},
			{"rename an organisation", fsm.Updated, same, nil, &fsm.UpdateOrganisation{Organisation: organisation, Name: "initech"}, nil},
			{"set quotas", fsm.Updated, same, nil, &fsm.SetQuotas{Organisation: organisation, Quotas: fsm.Quotas{Projects: 9}}, nil},
			{"delete an organisation", fsm.Deleted, same, commands{newOrganisation(fsm.ID{0x70}, "globex", fsm.ID{0x73})},
				&fsm.DeleteOrganisation{Organisation: fsm.ID{0x70}}, exceptions{visibility: "only operators are left to see it"}},
		},
	},
	fsm.TypeCluster: {
		readWith: []string{"audit.get"},
		except:   exceptions{export: notInProject, undo: notInProject},
		scenarios: []scenario{
			{"create the cluster", fsm.Created, same, nil, initAt(fsm.MaxLevel), exceptions{
				visibility: "only operators see it", unchangedSince: "there is no token from before it",
			}},
			{"raise the level", fsm.Updated, same, commands{initAt(fsm.MaxLevel - 1)}, &fsm.RaiseLevel{Level: fsm.MaxLevel}, nil},
			{"limit the history", fsm.Updated, same, nil, &fsm.SetHistoryLimits{Limits: fsm.HistoryLimits{Bytes: 2 << 20}}, nil},
			{"hold the cluster", fsm.Stopped, same, nil, &fsm.HoldCluster{}, exceptions{
				visibility: "only operators see it", lists: "a hold rejects them", usage: "it belongs to no organisation",
			}},
			{"release the cluster", fsm.Started, same, commands{&fsm.HoldCluster{}}, &fsm.ReleaseCluster{}, exceptions{visibility: "only operators see it"}},
			{"confirm a repair", fsm.Updated, same, restoreOnHold, confirmRepair, exceptions{
				visibility: "only operators see it", lists: "a hold rejects them",
			}},
			{"limit the rates of the cluster", fsm.Updated, same, nil, &fsm.SetRateLimits{Limits: fsm.DefaultRateLimits},
				exceptions{visibility: "only operators see it"}},
		},
	},
	fsm.TypeNode: {
		except: exceptions{export: notInProject, undo: notInProject, visibility: "only operators see it"},
		scenarios: []scenario{
			{"add a node", fsm.Joined, same, nil, nodeEvent(fsm.Joined, "as a replica"), nil},
			{"remove a node", fsm.Left, same, nil, nodeEvent(fsm.Left, "forced"), nil},
			{"promote a node", fsm.Promoted, same, nil, nodeEvent(fsm.Promoted, ""), nil},
			{"demote a node", fsm.Demoted, same, nil, nodeEvent(fsm.Demoted, ""), nil},
			{"transfer leadership", fsm.Transferred, same, nil, nodeEvent(fsm.Transferred, ""), nil},
			{"download a snapshot", fsm.Downloaded, same, nil, nodeEvent(fsm.Downloaded, "revision 7"), nil},
			{"recover the cluster", fsm.Recovered, same, nil, nodeEvent(fsm.Recovered, ""), nil},
		},
	},
	fsm.TypeBackup: {
		except: exceptions{export: notInProject, undo: notInProject},
		scenarios: []scenario{
			{"begin a restore", fsm.Created, same, nil, beginRestore, exceptions{visibility: "only operators see it", usage: "nothing has arrived yet"}},
			{"upload a chunk", fsm.Updated, same, commands{beginRestore}, restoreChunk, exceptions{history: "a backup has thousands of chunks"}},
			{"abandon a restore", fsm.Deleted, same, commands{beginRestore}, commitRestore, exceptions{
				visibility: "only operators see it", digest: "it fails, so it cannot be tried without its entry in the history",
			}},
			{"restore", fsm.Restored, loses, commands{grant("anna", "/docs"), beginRestore, restoreChunk}, commitRestore, exceptions{
				preview: "State.AfterRestore previews it", explain: "what was before led to another state",
				unchangedSince: "it conflicts with everything", filters: "it matches every filter", restores: revocation,
				replicas: "they reload, because everything is replaced",
			}},
		},
	},
	fsm.TypeProvider: {
		readWith: []string{"organisation.get"},
		who:      "corp/anna",
		except: exceptions{
			export: notInProject, undo: "only an owner changes who can sign in, and on purpose",
			replicas: "they reload, because the settings decide which names are the provider's",
		},
		scenarios: []scenario{
			{"add a provider", fsm.Created, same, nil, provider("partner", "console", fsm.ID{}), nil},
			{"change a provider", fsm.Updated, same, nil, provider("corp", "portal", scimKey), nil},
			{"delete a provider", fsm.Deleted, same, commands{provider("partner", "console", fsm.ID{})},
				&fsm.DeleteProvider{Organisation: organisation, Name: "partner"}, nil},
		},
	},
	fsm.TypePushedUser: {
		readWith: []string{"principal.list"},
		who:      "corp/anna",
		except:   exceptions{export: ofProvider, undo: ofProvider, preview: noDryRun, unchangedSince: knownGap},
		scenarios: []scenario{
			{"provision a user", fsm.Created, same, nil, &fsm.Push{Organisation: organisation, ID: newID, IsNew: true, Fields: &fsm.PushedFields{Name: "ben"}}, nil},
			{"rename a user", fsm.Updated, same, nil, pushAnna(fsm.PushedFields{Name: "anne"}), nil},
			{"deactivate a user", fsm.Stopped, loses, commands{joinStaff}, deactivate, exceptions{quotas: cutsOff}},
			{"activate a user", fsm.Started, gains, commands{joinStaff, deactivate}, pushAnna(fsm.PushedFields{Name: "anna"}), nil},
			{"deprovision a user", fsm.Deleted, loses, commands{joinStaff}, &fsm.DeletePushed{Organisation: organisation, ID: corpAnna},
				exceptions{explain: "a known gap: the event does not list the provisioned memberships that ended with the user"}},
		},
	},
	fsm.TypePushedGroup: {
		readWith: []string{"principal.assignment.list"},
		who:      "corp/anna",
		except:   exceptions{export: ofProvider, undo: ofProvider},
		scenarios: []scenario{
			{"provision a group", fsm.Created, same, nil,
				&fsm.Push{Organisation: organisation, ID: newID, IsGroup: true, IsNew: true, Fields: &fsm.PushedFields{Name: "sales"}}, nil},
			{"rename a provisioned group", fsm.Updated, same, commands{joinStaff},
				&fsm.Push{Organisation: organisation, ID: corpStaff, IsGroup: true, Fields: &fsm.PushedFields{Name: "crew"}}, nil},
			{"deprovision a group", fsm.Deleted, loses, commands{joinStaff}, &fsm.DeletePushed{Organisation: organisation, ID: corpStaff, IsGroup: true},
				exceptions{restores: revocation}},
		},
	},
	fsm.TypePushedMembership: {
		readWith: []string{"principal.list", "principal.assignment.list"},
		who:      "corp/anna",
		except:   exceptions{export: ofProvider, undo: ofProvider, preview: noDryRun, unchangedSince: knownGap},
		scenarios: []scenario{
			{"provision a member", fsm.Granted, gains, nil, joinStaff, nil},
			{"deprovision a member", fsm.Revoked, loses, commands{joinStaff}, &fsm.Push{Organisation: organisation, ID: corpStaff, IsGroup: true, Leave: ids(corpAnna)}, nil},
		},
	},
	// Commands that have no event.
	"": {
		except: exceptions{history: "no visible record changes"},
		scenarios: []scenario{
			{"sweep", "", same, commands{deleteReader}, &fsm.Sweep{Scope: production, Limit: 100, All: true}, nil},
			{"grant a deleted role", "", same, commands{deleteReader},
				&fsm.ChangeDeletedGrant{Scope: production, Principal: "anna", URI: "/docs", ID: reader}, nil},
			{"take a deleted permission from a role", "", same, commands{&fsm.DeletePermission{Scope: production, ID: read}},
				&fsm.ChangeDeletedInRole{Scope: production, Role: reader, Remove: ids(read)}, nil},
			{"checkpoint", "", same, nil, &fsm.Checkpoint{}, nil},
			{"set a cursor", "", same, nil, &fsm.SetCursor{Scope: production, Name: "outbox", Value: "1"}, nil},
			{"record a deployment", "", same, nil, &fsm.UpdateDeployment{Scope: production, Name: "billing"}, nil},
			{"register a mapping", "", same, commands{mappingCursor}, registerMapping, nil},
			{"mark a mapping as stale", "", same, commands{mappingCursor, registerMapping}, &fsm.MarkMappingStale{Scope: production, Cursor: "mapping"}, nil},
			{"delete a mapping", "", same, commands{mappingCursor, registerMapping}, &fsm.DeleteMapping{Scope: production, Cursor: "mapping"}, nil},
			{"require", "", same, annaReads, &fsm.Require{Scope: production, Principal: "anna", URI: "/docs"}, nil},
		},
	},
}

// withoutScenario has the changes that deliberately have none, and why.
var withoutScenario = map[pair]string{
	{fsm.TypeKey, fsm.Deleted}: "a project forgets an invalid key only once it has 10,000 keys, which takes seconds to set up",
}

// The commands that several scenarios use.
var (
	annaReads    = commands{grant("anna", "/docs")}
	revoke       = &fsm.Revoke{Scope: production, Principal: "anna", URI: "/docs", Roles: ids(reader)}
	expire       = &fsm.EndAccess{Scope: production, Time: past.UnixMilli()}
	expireShared = &fsm.EndAccessInProjects{Organisation: production.Organisation, Projects: ids(production.Project), Time: past.UnixMilli()}
	join         = &fsm.AddMembers{Scope: production, Group: "group:eng", Members: []string{"anna"}}
	leave        = &fsm.RemoveMembers{Scope: production, Group: "group:eng", Members: []string{"anna"}}
	closeDoc     = &fsm.CloseResource{Scope: production, URI: "/docs/1"}
	linkDoc      = &fsm.LinkResource{Scope: production, URI: "/docs/1", Parent: "/folders/1"}
	annaInherits = commands{grant("anna", "/folders"), linkDoc}
	shareDoc     = putLink(fsm.ID{}, reader)
	unshareDoc   = &fsm.DeleteLink{Scope: production, URI: "/docs/1", Parent: "/folders/1", Role: reader}
	grantPass    = &fsm.PutGrant{Scope: production, Principal: "anna", URI: "/docs/1", Permissions: ids(write)}
	nameDoc      = &fsm.SetDisplayName{Scope: production, URI: "/docs/1", Name: "Salaries"}
	nameAnna     = &fsm.SetPrincipalName{Scope: production, Principal: "anna", Name: "Anna Berg"}
	declareDoc   = &fsm.SetResourceTypes{Scope: production, Types: new(`{"types":[{"name":"doc","path":"/docs/{id:int}"}]}`)}
	stop         = &fsm.Stop{Scope: production, Principal: "anna"}
	requireWrite = &fsm.UpdateRules{Scope: production, Permission: read, Add: []fsm.RequiredPermission{{ID: write}}}
	reserveWrite = &fsm.UpdateRules{Scope: production, Permission: write, Reserved: new(true)}
	splitRead    = &fsm.SplitPermission{Scope: production, ID: newID, Name: "doc.list", Like: read}
	deleteRead   = &fsm.DeletePermission{Scope: production, ID: read}
	deleteReader = &fsm.DeleteRole{Scope: production, ID: reader}
	invalidate   = &fsm.InvalidateKey{Scope: production, ID: ciKey}
	joinStaff    = &fsm.Push{Organisation: organisation, ID: corpStaff, IsGroup: true, Join: ids(corpAnna)}
	deactivate   = pushAnna(fsm.PushedFields{Name: "anna", Deactivated: true})

	mappingCursor   = &fsm.SetCursor{Scope: production, Name: "mapping", Value: "1"}
	registerMapping = &fsm.SetMapping{Scope: production, Cursor: "mapping", Digest: "1", Owned: "link\n.*"}

	backup        = backupOfFixture()
	beginRestore  = &fsm.BeginRestore{ID: newID, Size: uint64(len(backup))}
	restoreChunk  = &fsm.RestoreChunk{ID: newID, Data: backup}
	commitRestore = &fsm.CommitRestore{ID: newID, SHA256: sha256.Sum256(backup), Epoch: fsm.ID{0xe2}}
	restoreOnHold = commands{&fsm.HoldCluster{}, beginRestore, restoreChunk, commitRestore}
	confirmRepair = &fsm.ConfirmRepair{Organisation: organisation, Epoch: commitRestore.Epoch, LostEpoch: fsm.ID{0xe1}}
)

func putLink(pass, role fsm.ID) *fsm.PutLink {
	return &fsm.PutLink{Scope: production, URI: "/docs/1", Parent: "/folders/1", Pass: pass, Role: role}
}

// besideMapping has a mapping place a restriction of anna's access, and then an operator.
func besideMapping(place fsm.Body, principal, uri string) commands {
	claim := &fsm.SetCursor{Scope: production, Name: fsm.ClaimName(principal, uri, ""), Value: "mapping"}
	return commands{grant("anna", "/docs"), mappingCursor, registerMapping, place, claim, place}
}
