package reconcile

import (
	"cmp"
	"strings"

	"github.com/remit-io/remit/cmd/remit/api"
	"github.com/remit-io/remit/cmd/remit/cli"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// A Kind is a type of record.
type Kind string

// Closed and Stopped are named after what they restrict, so that a difference reads "close resource" or "stop principal".
const (
	Grant       Kind = "grant"
	Membership  Kind = "membership"
	Link        Kind = "link"
	Group       Kind = "group"
	Role        Kind = "role"
	Closed      Kind = "resource"
	Stopped     Kind = "principal"
	DisplayName Kind = "display_name"
)

// Kinds lists all kinds. Each can have a query.
var Kinds = []Kind{Grant, Group, Membership, Link, Role, Closed, Stopped, DisplayName}

// Flag is the name of the flag that has the query.
func (k Kind) Flag() string {
	return cmp.Or(map[Kind]string{Closed: "closed", Stopped: "stops", DisplayName: "display-names"}[k], string(k)+"s")
}

// Plural names the records of a kind.
func (k Kind) Plural() string {
	return cmp.Or(map[Kind]string{Role: "scoped roles", Closed: "closed resources", Stopped: "stops"}[k], k.Noun()+"s")
}

// Noun follows an action.
func (k Kind) Noun() string { return strings.ReplaceAll(string(k), "_", " ") }

// A Record identifies one thing that remit stores. A grant has one role or permission.
type Record struct {
	Kind       Kind   `json:"kind"`
	Group      string `json:"group,omitempty"`
	Principal  string `json:"principal,omitempty"`
	Everyone   bool   `json:"everyone,omitempty"`
	Resource   string `json:"resource,omitempty"`
	Role       string `json:"role,omitempty"`
	Permission string `json:"permission,omitempty"`
	Parent     string `json:"parent,omitempty"`
}

func (r Record) String() string {
	switch r.Kind {
	case Membership:
		return cli.Name(r.Principal) + " in " + cli.Name(r.Group)
	case Link:
		return cli.Name(r.Resource) + " to " + cli.Name(r.Parent)
	case Grant:
		granted := "role " + cli.Name(r.Role)
		if r.Role == "" {
			granted = "permission " + cli.Name(r.Permission)
		}
		return granted + " to " + cli.Principal(&changesv1.Row{PrincipalId: r.Principal, Everyone: r.Everyone}, cli.Name) + " on " + cli.Name(r.Resource)
	default:
		return cli.Name(cmp.Or(r.Group, r.Role, r.Resource, r.Principal))
	}
}

// place is the resource that a record belongs to.
func (r Record) place() string {
	return cmp.Or(r.Resource, api.ScopeInName(r.Group), api.ScopeInName(r.Role), "/")
}

func (r Record) compare(other Record) int {
	return cmp.Or(cmp.Compare(r.Kind, other.Kind), cmp.Compare(r.Group, other.Group), cmp.Compare(r.Principal, other.Principal),
		cmp.Compare(r.Resource, other.Resource), cmp.Compare(r.Role, other.Role), cmp.Compare(r.Permission, other.Permission), cmp.Compare(r.Parent, other.Parent))
}

// records exist until an expiry.
type records map[Record]Expiry

// add keeps the later expiry of duplicates, as remit does.
func (all records) add(r Record, until Expiry) { all[r] = max(all[r], until) }

// A side is the data of the database or of remit.
type side struct {
	records records // all kinds but the next two
	roles   map[string]*Definition
	names   map[string]string // display names, by resource
}

func newSide() side { return side{records{}, map[string]*Definition{}, map[string]string{}} }
