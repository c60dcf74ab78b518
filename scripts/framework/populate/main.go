// Command populate adds a million grants to a snapshot, for tests of the console with much data: a resource with 100,000
// siblings, one that 100,000 principals can reach, and a principal with 100,000 grants.
package main

import (
	"flag"
	"fmt"
	"os"

	"github.com/remit-io/remit/scripts/framework/harness/fixture"
)

const many = 100_000

func main() {
	organisation := flag.String("organisation", "", "id of the organisation")
	project := flag.String("project", "production", "its project")
	permission := flag.String("permission", "document.read", "permission to grant")
	flag.Parse()
	err := fixture.Populate(flag.Arg(0), *organisation, *project, *permission, func(yield func(principal, uri string) bool) {
		for i := range many {
			wide, payroll, busy := fmt.Sprintf("/wide/%06d", i), fmt.Sprintf("usr_%06d", i), fmt.Sprintf("/busy/%d/documents/%d", i%1000, i)
			if !yield(fmt.Sprintf("usr_%06d", i), wide) || !yield(payroll, "/payroll") || !yield("busy", busy) {
				return
			}
			for j := range 7 {
				if !yield(fmt.Sprintf("usr_%06d", (i*7+j)%many), fmt.Sprintf("/project/%d/documents/%d", i%5000, i*7+j)) {
					return
				}
			}
		}
	})
	if err != nil {
		fmt.Fprintln(os.Stderr, "populate:", err)
		os.Exit(1)
	}
}
