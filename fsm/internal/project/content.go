package project

import "strings"

// Content is what a record says.
type Content struct {
	Name        string
	Description string        // of a permission or role
	Sensitive   bool          // of a permission
	Quotas      Quotas        // of an organisation
	History     HistoryLimits // of the cluster
	RateLimits  RateLimits    // of a key, an organisation or the cluster
	Review      Review
	Conditions  string // of a role, a line each
	Actor       string // of a key: who acts with it
	Parent      string // of a link
	Until       int64  // when a grant, a membership or a key expires; 0 if it does not
}

func (p *Permission) content() Content {
	return Content{Name: p.Name, Description: p.Description, Sensitive: p.Sensitive}
}

func (r *Role) content() Content {
	return Content{Name: r.Name, Description: r.Description, Conditions: strings.Join(ConditionTexts(r), "\n")}
}

func (o *OrganisationDraft) Content() Content {
	return Content{Name: o.Name, Quotas: o.quotas, RateLimits: o.rateLimits}
}

// StoredContent returns pointers to the fields of a content. The number of a field is its index plus one, so only append to them.
func StoredContent(c *Content) [19]any {
	return [...]any{
		&c.Name, &c.Description, &c.Sensitive, &c.Quotas.Grants, &c.Quotas.Bytes, &c.Quotas.Keys, &c.Quotas.Projects,
		&c.History.Bytes, &c.History.Age, &c.RateLimits.Checks, &c.RateLimits.Management, &c.RateLimits.Bulk,
		&c.Review.Report, &c.Review.Kept, &c.Review.Removed, &c.Until, &c.Conditions, &c.Actor, &c.Parent,
	}
}

// HistoryLimits say how much of the history the cluster keeps. 0 stands for the default.
type HistoryLimits struct {
	Bytes int64 `msgpack:"bytes,omitempty"`
	Age   int64 `msgpack:"age,omitempty"` // in milliseconds; without a limit by default
}

// A Review says what somebody decided about all who can reach a resource.
type Review struct {
	Report  [32]byte `msgpack:"report"` // SHA-256 of the report, which somebody else keeps
	Kept    int64    `msgpack:"kept"`
	Removed int64    `msgpack:"removed"`
}
