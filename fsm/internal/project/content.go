package project

import "strings"

// Content has the fields of a record that the history tracks.
type Content struct {
	Name        string
	Description string        // of a permission or role
	Sensitive   bool          // of a permission
	Quotas      Quotas        // of an organisation
	History     HistoryLimits // of the cluster
	RateLimits  RateLimits    // of a key, an organisation or the cluster
	Review      Review
	Conditions  string // of a role, one per line
	Actor       string // of a key: the actor that it is bound to
	Parent      string // of a link
	Until       int64  // when a grant, a membership or a key expires; 0 if it does not
	// Requirements are those of a permission, one per line: see RequirementsIn.
	Requirements string
	Reserved     bool   // of a permission
	Enforced     bool   // of resource types
	Backup       bool   // of a key
	Types        string // the JSON form of resource types: see ParseSchema
	Like         string // of a permission that a split has created: see SplitFrom
	OccurredAt   int64  // of a node: when it happened, in Unix milliseconds

	TenantGrantable bool // of a role
}

func (p *Permission) content() Content {
	return Content{Name: p.Name, Description: p.Description, Sensitive: p.Sensitive, Reserved: p.Reserved}
}

func (r *Role) content() Content {
	conditions := strings.Join(ConditionTexts(r), "\n")
	return Content{Name: r.Name, Description: r.Description, Conditions: conditions, TenantGrantable: r.TenantGrantable}
}

// Content returns what the history records of the organisation.
func (o *OrganisationDraft) Content() Content {
	return Content{Name: o.Name, Quotas: o.quotas, RateLimits: o.rateLimits}
}

// StoredContent returns pointers to the fields of a Content. A field's stored number is its index plus one, so only append to the list.
func StoredContent(c *Content) [27]any {
	return [...]any{
		&c.Name, &c.Description, &c.Sensitive, &c.Quotas.Grants, &c.Quotas.Bytes, &c.Quotas.Keys, &c.Quotas.Projects,
		&c.History.Bytes, &c.History.Age, &c.RateLimits.Checks, &c.RateLimits.Management, &c.RateLimits.Bulk,
		&c.Review.Report, &c.Review.Kept, &c.Review.Removed, &c.Until, &c.Conditions, &c.Actor, &c.Parent,
		&c.Requirements, &c.Reserved, &c.Types, &c.Enforced, &c.Backup, &c.Like, &c.OccurredAt, &c.TenantGrantable,
	}
}

// HistoryLimits limit how much history the cluster retains. 0 stands for the default.
type HistoryLimits struct {
	Bytes int64 `msgpack:"bytes,omitempty"`
	Age   int64 `msgpack:"age,omitempty"` // in milliseconds; without a limit by default
}

// A Review records the outcome of an access review of a resource.
type Review struct {
	Report  [32]byte `msgpack:"report"` // SHA-256 of the report, which is stored elsewhere
	Kept    int64    `msgpack:"kept"`
	Removed int64    `msgpack:"removed"`
}
