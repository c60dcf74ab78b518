package project

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/basetest"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// TestBytesOfExpiries_Long compares what expiries count with the heap, alone: in a state, what expires itself would hide a mistake.
func TestBytesOfExpiries_Long(t *testing.T) {
	testsize.Slow(t)
	long := func(i, bytes int) string { return fmt.Sprintf("%09d", i) + strings.Repeat("n", bytes-9) }
	for _, c := range []struct {
		name string
		make func(i int) ExpiryName
	}{
		{"grants", func(i int) ExpiryName {
			return GrantExpiry(fmt.Sprint("user:", i/10), fmt.Sprint("/project/", i%100, "/documents/", i), 3)
		}},
		{"short grants", func(i int) ExpiryName { return GrantExpiry("u", "/", number(i)) }},
		{"long grants", func(i int) ExpiryName { return GrantExpiry(long(i, 256), "/"+long(i, 1000), 3) }},
		{"memberships", func(i int) ExpiryName { return MembershipExpiry(fmt.Sprint("user:", i), "group:a") }},
		{"keys", func(i int) ExpiryName {
			return KeyExpiry(&Key{ID: ID{byte(i), byte(i >> 8)}, Name: "ci"})
		}},
		{"keys with long names", func(i int) ExpiryName {
			return KeyExpiry(&Key{ID: ID{byte(i), byte(i >> 8)}, Name: long(i, base.MaxNameBytes)})
		}},
	} {
		for order, end := range map[string]func(i int) int64{
			"at once":     func(int) int64 { return MaxExpiry },
			"one by one":  func(i int) int64 { return int64(1 + i) },
			"out of turn": func(i int) int64 { return int64(1 + i*7919%10_007) },
		} {
			t.Run(c.name+" "+order, func(t *testing.T) {
				const n = 10_000
				before := int64(basetest.HeapBytes())
				x := newExpiries()
				for i := range n {
					if i%64 == 0 { // a batch changes a copy
						x = &expiries{x.times.Copy(), x.queue.Copy(), x.bytes}
					}
					x.set(c.make(i), end(i))
				}
				for i := range n / 2 { // which leaves pages half empty
					x.set(c.make(2*i), 0)
				}
				taken := int64(basetest.HeapBytes()) - before
				ratio := float64(x.bytes) / float64(taken)
				t.Logf("%d bytes each, %.2f of them", taken/(n/2), ratio)
				if ratio < 1 || ratio > 1.6 {
					t.Errorf("%d bytes are said to be %d", taken, x.bytes)
				}
				runtime.KeepAlive(x)
			})
		}
	}
}

// TestLimitsNeverChange has the private limits of this package. Package fsm has a test of the same name for the others.
func TestLimitsNeverChange(t *testing.T) {
	for what, limit := range map[string][2]int64{ // what it is, and has to be
		"grants of an organisation, by default":   {defaultQuotas.Grants, 10_000_000},
		"bytes of an organisation, by default":    {defaultQuotas.Bytes, 4 << 30},
		"keys of an organisation, by default":     {defaultQuotas.Keys, 100_000},
		"projects of an organisation, by default": {defaultQuotas.Projects, 10_000},
		"bytes that count for an organisation":    {organisationBytes, 500},
		"bytes that count for a project":          {projectBytes, 1100},
		"bytes that count for a key":              {keyBytes, 500},
		"bytes that count for a permission":       {permissionBytes, 350},
		"bytes that count for a role":             {roleBytes, 350},
		"bytes that count for a group":            {groupBytes, 350},
		"bytes that count for a provider":         {providerBytes, 2500},
		"bytes that count for an entry":           {provisionedBytes, 650},
		"bytes that count for a mapping":          {mappingBytes, 132_072},
		"bytes for each of its expression":        {expressionFactor, 150},
		"bytes that count for a redirect":         {redirectBytes, 500},
		"bytes that count for a deployment":       {deploymentBytes, 2000},
		"bytes that count for a declaration":      {declarationBytes, 64},
		"deployments of a project":                {MaxDeployments, 100},
		"declarations of a deployment":            {MaxDeclarations, 1_000_000},
		"bytes of a declaration":                  {MaxDeclarationBytes, 32 << 10},
		"earlier names of a mapped record":        {maxSources, 256},
	} {
		if limit[0] != limit[1] {
			t.Errorf("%s: %d, and in earlier releases %d", what, limit[0], limit[1])
		}
	}
}
