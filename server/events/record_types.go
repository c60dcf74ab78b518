package events

import (
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// recordTypes has a row for each type of record.
var recordTypes = map[fsm.RecordType]struct {
	message historyv1.RecordType
	// mayRead reports whether a viewer has the admin permissions to read such a record. Without it, only audit.get shows the change.
	mayRead func(*Viewer, *fsm.Change) bool
	// namesGroup says that the record's name is that of a group, so a filter for that principal finds it.
	namesGroup bool
}{
	fsm.TypeCluster:          {historyv1.RecordType_CLUSTER, nil, false},
	fsm.TypeBackup:           {historyv1.RecordType_BACKUP, nil, false},
	fsm.TypeNode:             {historyv1.RecordType_NODE, nil, false},
	fsm.TypeOrganisation:     {historyv1.RecordType_ORGANISATION, onOrganisation("organisation.get"), false},
	fsm.TypeProject:          {historyv1.RecordType_PROJECT, onProject("project.get"), false},
	fsm.TypeKey:              {historyv1.RecordType_API_KEY, onProject("apiKeys.list"), false},
	fsm.TypePermission:       {historyv1.RecordType_PERMISSION, (*Viewer).readsPermission, false},
	fsm.TypeRole:             {historyv1.RecordType_ROLE, (*Viewer).readsRole, false},
	fsm.TypeGrant:            {historyv1.RecordType_GRANT, (*Viewer).readsResource, false},
	fsm.TypeReview:           {historyv1.RecordType_REVIEW, (*Viewer).readsResource, false},
	fsm.TypeResource:         {historyv1.RecordType_RESOURCE, (*Viewer).readsResource, false},
	fsm.TypeLink:             {historyv1.RecordType_LINK, (*Viewer).readsLink, false},
	fsm.TypeDisplayName:      {historyv1.RecordType_DISPLAY_NAME, (*Viewer).readsResource, false},
	fsm.TypePrincipalName:    {historyv1.RecordType_PRINCIPAL_NAME, onOrganisation("principal.list"), false},
	fsm.TypeResourceTypes:    {historyv1.RecordType_RESOURCE_TYPES, onOrganisation("permission.list"), false},
	fsm.TypeResourceStop:     {historyv1.RecordType_RESOURCE_STOP, (*Viewer).readsStop, false},
	fsm.TypePrincipal:        {historyv1.RecordType_PRINCIPAL, onOrganisation("principal.list"), false},
	fsm.TypeGroup:            {historyv1.RecordType_GROUP, (*Viewer).readsGroup, true},
	fsm.TypeMembership:       {historyv1.RecordType_MEMBERSHIP, (*Viewer).readsMembers, true},
	fsm.TypeProvider:         {historyv1.RecordType_PROVIDER, onOrganisation("organisation.get"), false},
	fsm.TypePushedUser:       {historyv1.RecordType_PROVIDER_USER, onOrganisation("principal.list"), false},
	fsm.TypePushedGroup:      {historyv1.RecordType_PROVIDER_GROUP, (*Viewer).readsGroup, true},
	fsm.TypePushedMembership: {historyv1.RecordType_PROVIDER_MEMBERSHIP, (*Viewer).readsMembers, true},
}

// TypeMessage returns the API's value for a type of record.
func TypeMessage(t fsm.RecordType) historyv1.RecordType { return recordTypes[t].message }

func onOrganisation(permission string) func(*Viewer, *fsm.Change) bool {
	return func(v *Viewer, _ *fsm.Change) bool { return v.holds(permission) }
}

func onProject(permission string) func(*Viewer, *fsm.Change) bool {
	return func(v *Viewer, c *fsm.Change) bool { return v.holds(permission, v.place(c)...) }
}

func (v *Viewer) readsPermission(c *fsm.Change) bool {
	return v.holds("permission.get", "permission", c.Name) && (c.Before.Name == "" || v.holds("permission.get", "permission", c.Before.Name))
}

func (v *Viewer) readsRole(c *fsm.Change) bool {
	if scope := v.scopeOf(c); scope != "" {
		return v.holdsOn("role.get", c, scope)
	}
	return v.holds("role.get", "role", c.ID.String())
}

func (v *Viewer) readsGroup(c *fsm.Change) bool {
	if scope := v.scopeOf(c); scope != "" {
		return v.holdsOn("principal.assignment.list", c, scope)
	}
	return v.holds("principal.assignment.list", "principal", c.Name)
}

func (v *Viewer) readsMembers(c *fsm.Change) bool {
	return v.holdsOn("principal.list", c, v.scopeOf(c)) && v.readsGroup(c)
}

func (v *Viewer) readsResource(c *fsm.Change) bool { return v.readsOn(c, c.Grant.URI) }

// readsStop also accepts a stop above what the viewer may read, since it applies there.
func (v *Viewer) readsStop(c *fsm.Change) bool {
	p, ok := v.Organisation.Project(c.ProjectName)
	return v.readsResource(c) ||
		ok && p.ID == c.Project && slices.ContainsFunc(v.ReadableSubtrees(p, c.Grant.URI), func(uri string) bool { return v.readsOn(c, uri) })
}

// readsLink accepts either end, since the owner of either can remove the link.
func (v *Viewer) readsLink(c *fsm.Change) bool { return v.readsResource(c) || v.readsOn(c, c.Parent) }

func (v *Viewer) readsOn(c *fsm.Change, uri string) bool {
	resource := fsm.ManagementURI(v.Organisation.ID, v.place(c)...)
	if v.exists(c) {
		resource += "/resource" + strings.TrimSuffix(uri, "/")
	}
	return v.holdsOn("principal.list", c, uri) && v.Holds("principal.assignment.get", resource)
}
