package mapping

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
)

// A link rule has its holders_of in permissionSlot, and its up_to in roleSlot. Both identify the record, so a NULL yields no link.

// HoldersOf returns the alternative templates for the pass of a link rule, if it has one.
func (r *Rule) HoldersOf() []string { return r.Fields["holders_of"] }

// UpTo returns those for the role that limits it, if it has one.
func (r *Rule) UpTo() []string { return r.Fields["up_to"] }

func (r *Rule) hasLimits() bool { return len(r.HoldersOf()) > 0 || len(r.UpTo()) > 0 }

// HasLimitedLinks reports whether a rule can yield a link with a limit or an expiry.
func (m *Mapping) HasLimitedLinks() bool {
	return len(m.linkLimits()) > 0 || len(m.templatesOf(planner.Link, untilSlot)) > 0
}

// linkLimits returns the expressions for the permissions and roles that the link rules can name.
func (m *Mapping) linkLimits() planner.Set {
	var all []string
	for _, t := range m.templatesOf(planner.Link, permissionSlot) {
		all = append(all, "permission:"+t.pattern())
	}
	for _, t := range m.templatesOf(planner.Link, roleSlot) {
		all = append(all, "role:"+t.pattern())
	}
	return planner.SetOf(all)
}

// checkLimits fails for those that no link can have. remit could reject even the removal of such a link, which would hold its tenant.
func checkLimits(link planner.Record) error {
	if link.HoldersOf != "" {
		if err := fsm.ValidatePermissionName(link.HoldersOf); err != nil {
			return fmt.Errorf("holders_of: %w", messageOf(err))
		}
	}
	if link.UpTo == "" {
		return nil
	}
	if strings.TrimSpace(link.UpTo) == "" {
		return errors.New("up_to is blank: expected the name of a role")
	}
	if err := fsm.ValidateRoleName(link.UpTo, fsm.MaxLevel); err != nil {
		return fmt.Errorf("up_to: %w", messageOf(err))
	}
	if scope := api.ScopeInName(link.UpTo); scope != "" && !api.IsBelow(link.Resource, scope) {
		return fmt.Errorf("role %q cannot limit a link from %s: use a role whose scope contains that resource", link.UpTo, link.Resource)
	}
	return nil
}

// bypassedPass describes how other rules give everything that a link with limits is to keep from some, or returns "".
func (c ruleCheck) bypassedPass() string {
	if c.rule.kind != planner.Link || !c.rule.hasLimits() {
		return ""
	}
	if slices.ContainsFunc(c.source.rules, c.isVoidedBy) {
		return "restricts nothing, because another rule can link the same rows to the same parent without a limit: " +
			"give that rule an if that excludes the restricted rows, as in if: not restricted"
	}
	if !c.rule.has(permissionSlot) {
		return ""
	}
	return c.grantsAboveLink()
}

// isVoidedBy reports whether another rule yields a plain link between the same resources, and does not leave out this one's rows.
func (c ruleCheck) isVoidedBy(other *rule) bool {
	if other.kind != planner.Link || other.hasLimits() || other.has(untilSlot) {
		return false
	}
	if !c.rule.sharesTemplate(other, resourceSlot) || !c.rule.sharesTemplate(other, parentSlot) {
		return false
	}
	if other.If == "" || other.If == c.rule.If {
		return true
	}
	// A limited link for all rows is the default, to which the other rule makes its exceptions.
	return c.rule.If != "" && !c.canBeExcludedBy(other)
}

// sharesTemplate reports whether two rules have an alternative of a field in common.
func (r *rule) sharesTemplate(other *rule, s slot) bool {
	return slices.ContainsFunc(r.templates[s], func(own *template) bool {
		return slices.ContainsFunc(other.templates[s], func(t *template) bool { return t.text == own.text })
	})
}

// canBeExcludedBy reports whether the condition of another rule reads a column that decides whether a row has this rule's limited link.
func (c ruleCheck) canBeExcludedBy(other *rule) bool {
	s := c.source
	deciding := slices.Clone(s.outputs[s.ifs[c.rule]].reads)
	for _, t := range slices.Concat(c.rule.templates[permissionSlot], c.rule.templates[roleSlot]) {
		for _, p := range t.parts {
			deciding = append(deciding, s.outputs[s.placeholders[p.name]].reads...)
		}
	}
	return slices.ContainsFunc(s.outputs[s.ifs[other]].reads, func(read reference) bool {
		return slices.ContainsFunc(deciding, func(r reference) bool { return r.sql() == read.sql() })
	})
}
