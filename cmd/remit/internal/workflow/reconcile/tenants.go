package reconcile

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/remit-io/remit/cmd/remit/internal/cli"
	"github.com/remit-io/remit/cmd/remit/internal/planner"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/syncing"
	"github.com/remit-io/remit/index"
)

const (
	maxErrorsShown = 20
	// shared stands for everything outside the tenants: stops, unscoped groups, and grants above or across tenants.
	shared = ""
	// everyTenant inherits through a link whose child is above tenants.
	everyTenant = "*"
)

// Tenants is a canonical pattern such as /ws/*. If it is empty, everything is shared.
type Tenants string

// of returns the tenant of a path, whose later segments need not be valid.
func (t Tenants) of(path string) string {
	if t == "" {
		return shared
	}
	n := strings.Count(string(t), "/")
	segments := strings.SplitN(strings.TrimPrefix(path, "/"), "/", n+1)
	if len(segments) < n {
		return shared
	}
	tenant := "/" + strings.Join(segments[:n], "/")
	if uri, err := index.ParseURI(tenant); err != nil || uri != tenant || !index.Covers(string(t), tenant) {
		return shared
	}
	return tenant
}

// areBelow reports whether a resource can have tenants below it.
func (t Tenants) areBelow(uri string) bool {
	pattern, n := strings.Split(string(t), "/"), strings.Count(uri, "/")+1
	return n < len(pattern) && index.Covers(strings.Join(pattern[:n], "/"), uri)
}

// A graph has edges between tenants.
type graph map[string][]string

// from returns the tenants that one or more edges lead to.
func (g graph) from(tenants ...string) []string {
	var next []string
	for _, tenant := range tenants {
		next = append(next, g[tenant]...)
	}
	return planner.PostOrder(next, func(tenant string) []string { return g[tenant] })
}

// A Skipped is a tenant that does not get all of its changes.
type Skipped struct {
	// Tenant is empty for the data outside the tenants.
	Tenant string   `json:"tenant"`
	Errors []string `json:"errors"`
	// More counts the errors that are not listed.
	More int `json:"more_errors,omitempty"`
}

func (s *Skipped) list(separator string) string {
	if s.More > 0 {
		return strings.Join(s.Errors, separator) + fmt.Sprintf("%sand %d more", separator, s.More)
	}
	return strings.Join(s.Errors, separator)
}

func (s *Skipped) String() string {
	if s.Tenant == shared {
		return "outside the tenants: " + s.list("\n    ")
	}
	return cli.Name(s.Tenant) + ": " + s.list("\n    ")
}

// failures decides which changes are still applied after errors.
//
// A failed tenant gets no further changes. If it still lacks one that takes access away, access added elsewhere could combine with that:
// a grant on / would reach a resource that it should have closed. So shared data, and the tenants that it inherits from or that inherit
// from it, are then held: they only lose access.
type failures struct {
	tenants Tenants
	failed  map[string]*Skipped
	// restrictions counts, by tenant, the changes that take access away and are not applied yet.
	restrictions   map[string]int
	sources, heirs graph // by links
	heldBy         map[string]string
	withheld       map[string]int

	typeErrors           *TypeErrors
	leftOut              map[*planner.Difference]bool
	onlyLoses, contained map[string]bool // by tenant
}

func newFailures(tenants Tenants) *failures {
	return &failures{
		tenants: tenants, failed: map[string]*Skipped{}, restrictions: map[string]int{}, sources: graph{}, heirs: graph{},
		heldBy: map[string]string{}, withheld: map[string]int{}, leftOut: map[*planner.Difference]bool{}, onlyLoses: map[string]bool{},
		contained: map[string]bool{},
	}
}

func (f *failures) tenantOf(d *planner.Difference) string {
	return f.tenants.of(syncing.PlaceOf(d.Record))
}

// add fails the tenant of a path, unless the error is nil.
func (f *failures) add(path string, err error) {
	if err == nil {
		return
	}
	tenant := f.tenants.of(path)
	s := cmp.Or(f.failed[tenant], &Skipped{Tenant: tenant})
	if f.failed[tenant] = s; len(s.Errors) == maxErrorsShown {
		s.More++
	} else {
		s.Errors = append(s.Errors, cli.Printable(err.Error()))
	}
}

// fatal returns the errors in shared data, on which every tenant can depend.
func (f *failures) fatal(on string) error {
	s := f.failed[shared]
	if s == nil {
		return nil
	}
	failure := &cli.Failure{
		Message: fmt.Sprintf("nothing was changed: %s in the results of the queries:\n  %s", cli.Count(len(s.Errors)+s.More, "error"), s.list("\n  ")),
	}
	if f.tenants != "" {
		failure.Hint = fmt.Sprintf("these rows belong to no tenant that matches %s, so they can affect all tenants: fix them first", f.tenants)
	} else if on == "/" {
		failure.Hint = "to skip only the tenants with errors, add a pattern such as --tenants '/ws/*'"
	}
	return failure
}

// connect notes which tenants inherit from each other.
func (f *failures) connect(side planner.State) {
	seen := map[[2]string]bool{}
	for r := range side.Records {
		if r.Kind != planner.Link {
			continue
		}
		heir := f.tenants.of(r.Resource)
		if f.tenants.areBelow(r.Resource) {
			heir = everyTenant
		}
		if source := f.tenants.of(r.Name); source != heir && !seen[[2]string{heir, source}] {
			seen[[2]string{heir, source}] = true
			f.sources[heir], f.heirs[source] = append(f.sources[heir], source), append(f.heirs[source], heir)
		}
	}
}

// contain holds what could combine with the missing restrictions of a failed tenant.
func (f *failures) contain(failed string) {
	if f.restrictions[failed] == 0 {
		return
	}
	for _, tenant := range slices.Concat(f.sources.from(failed, everyTenant), f.heirs.from(failed), []string{shared}) {
		f.heldBy[tenant] = cmp.Or(f.heldBy[tenant], failed)
	}
}

func (f *failures) holder(tenant string) string {
	return cmp.Or(f.heldBy[tenant], f.heldBy[everyTenant])
}

// allows reports whether a difference may be applied.
func (f *failures) allows(d *planner.Difference) bool {
	tenant := f.tenantOf(d)
	return f.failed[tenant] == nil && (f.holder(tenant) == "" || !addsAccess(d)) && !f.leftOut[d] && !f.waitsForTypes(d)
}

// drop notes a difference that is not applied.
func (f *failures) drop(d *planner.Difference) {
	switch tenant := f.tenantOf(d); {
	case f.failed[tenant] != nil, f.leftOut[d]:
	case f.waitsForTypes(d):
		f.typeErrors.Withheld++
	default:
		f.withheld[tenant]++
	}
}

func (f *failures) skipped() (all []*Skipped) {
	for _, tenant := range slices.Sorted(maps.Keys(f.failed)) {
		all = append(all, f.failed[tenant])
	}
	for _, tenant := range slices.Sorted(maps.Keys(f.withheld)) {
		if f.failed[tenant] == nil {
			all = append(all, &Skipped{Tenant: tenant, Errors: []string{fmt.Sprintf("withheld %s that would add access, because %s lacks restrictions that could limit it",
				cli.Count(f.withheld[tenant], "change"), cli.Name(f.holder(tenant)))}})
		}
	}
	return all
}
