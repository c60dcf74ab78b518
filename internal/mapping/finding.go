package mapping

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/remit-io/remit/internal/policy"
)

// A Severity says what a finding can do to access.
type Severity int

const (
	// Doubtful can only give less access than the rows say. It is a warning.
	Doubtful Severity = iota
	// Broken is a rule that gives nothing for any row.
	Broken
	// Unsafe can give more access than the rows say.
	Unsafe
	// Misfit is a rule that the given policy breaks. It is an error even if the rule is deployed, because the policy may not be.
	Misfit
)

// A Finding is what is wrong with a rule, and what to do about it.
type Finding struct {
	Severity Severity
	// IsDeployed means that the file does not introduce it.
	IsDeployed bool

	problem, remedy string
	line            int
	// cause and rules identify it in any version of the file. The cause is a constant, such as "list race".
	cause string
	rules []ruleID
	// topic is the same for findings that need only one message. It is empty for one that stands alone.
	topic string
	// evidence is a query for an example. If it is set, there is a finding only if the query has a result.
	evidence string
}

func (f Finding) String() string {
	message := f.problem
	if f.remedy != "" {
		message += ": " + f.remedy
	}
	return at(f.line, errors.New(message)).Error()
}

// rejects takes the lowest severity that a new or changed rule must not have.
func (f Finding) rejects(limit Severity) bool {
	return f.Severity == Misfit || f.Severity >= limit && !f.IsDeployed
}

// Findings are those of one mapping.
type Findings []Finding

// An Examination has what findings depend on, beside the mapping. Only the catalog is required.
type Examination struct {
	Catalog  Catalog
	Times    DatabaseTimes
	Policies []*policy.Policy
	// Conflicts are nil if the resource types are unknown.
	Conflicts []Declaration
	Deployed  Deployed
	// FindExample returns the result of a query for evidence, or nothing. isDecisive means that a result would reject the file.
	FindExample func(sql string, isDecisive bool) (string, error)
}

// Examine returns the findings of the tables that fit the catalog. New and Bind accept such rules, because a relay must follow whatever is
// installed.
func (m *Mapping) Examine(e Examination) Findings {
	all := e.suspect(m.Sources(e.Catalog))
	known := e.knownFindings()
	for i, f := range all {
		all[i].IsDeployed = e.Deployed.HasFile || slices.ContainsFunc(known, func(k knownFindings) bool { return k.has(f) })
	}
	return e.confirm(all)
}

// suspect returns the findings that there would be if rows had all the evidence.
func (e Examination) suspect(sources []*Source) (all Findings) {
	for _, s := range sources {
		for _, r := range s.rules {
			all = append(all, ruleCheck{source: s, rule: r, policies: e.Policies}.run()...)
			all = append(all, ruleCheck{source: s, rule: r}.timeFindings(e.Times)...)
		}
	}
	return append(all, identityFindings(sources, e.Conflicts)...)
}

// confirm keeps the gravest finding of each topic that has its evidence. A failure to read that hides no other finding.
func (e Examination) confirm(suspected Findings) (all Findings) {
	weight := func(f Finding) int {
		if f.rejects(Unsafe) {
			return int(Misfit)
		}
		return int(f.Severity)
	}
	slices.SortStableFunc(suspected, func(a, b Finding) int { return cmp.Compare(weight(b), weight(a)) })
	var failure error
	isReported := map[string]bool{}
	examples := map[string]string{} // by query, because rules repeat their placeholders
	for _, f := range suspected {
		if isReported[f.topic] || f.evidence != "" && e.FindExample == nil {
			continue
		}
		if f.evidence != "" {
			example, isKnown := examples[f.evidence]
			if !isKnown {
				var err error
				example, err = e.FindExample(f.evidence, f.rejects(Unsafe))
				examples[f.evidence] = example
				failure = cmp.Or(failure, err)
			}
			if example == "" {
				continue
			}
			f.problem += fmt.Sprintf(" (a row yields %.100q)", example)
		}
		isReported[f.topic] = f.topic != ""
		all = append(all, f)
	}
	if failure != nil {
		all = append(all, Finding{problem: "could not verify that each row has one name in remit, so run the command again: " + failure.Error()})
	}
	return all
}

// Verdict fails if a new or changed rule has a finding of a severity, or a graver one. The other findings are warnings.
func (all Findings) Verdict(limit Severity) (warnings []string, _ error) {
	var rejections []error
	for _, f := range all {
		switch {
		case f.rejects(limit):
			rejections = append(rejections, errors.New(f.String()))
		case f.Severity == Unsafe:
			warnings = append(warnings, f.String()+" (this is unsafe, and accepted only because it has been deployed)")
		default:
			warnings = append(warnings, f.String())
		}
	}
	return warnings, errors.Join(rejections...)
}

// Messages returns those of the unsafe findings, and those of the others.
func (all Findings) Messages() (unsafe, others []string) {
	for _, f := range all {
		if f.Severity == Unsafe {
			unsafe = append(unsafe, f.String())
		} else {
			others = append(others, f.String())
		}
	}
	return unsafe, others
}
