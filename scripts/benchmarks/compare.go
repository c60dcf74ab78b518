package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A metric is one measured value. Its name includes the unit, and becomes the heading of a column.
type metric struct {
	name  string
	value float64
}

type metrics []metric

// A row is a system or configuration in a table. All rows of a table have the same metrics.
type row struct {
	name     string
	baseline *row // what ratios refer to; may be nil
	measure  func(ctx context.Context) (metrics, error)
	rounds   []metrics
}

// comparedWithFirst makes the first row the baseline of the others.
func comparedWithFirst(rows []*row) []*row {
	for _, r := range rows[1:] {
		r.baseline = rows[0]
	}
	return rows
}

// alternate measures every row once per round, and discards the warm-up rounds. It reverses the order after each round, so that a change
// in the machine's speed affects all rows alike.
func alternate(ctx context.Context, warmUp, rounds int, rows []*row) error {
	order := slices.Clone(rows)
	for round := range warmUp + rounds {
		progress("round %d of %d", round+1, warmUp+rounds)
		for _, r := range order {
			measured, err := r.measure(ctx)
			if err != nil {
				return fmt.Errorf("%s: %w", r.name, err)
			}
			if round >= warmUp {
				r.rounds = append(r.rounds, measured)
			}
		}
		slices.Reverse(order)
	}
	return nil
}

// compare measures the rows in alternating rounds, and prints their table.
func compare(ctx context.Context, warmUp, rounds int, rows []*row) error {
	if err := alternate(ctx, warmUp, rounds, rows); err != nil {
		return err
	}
	printTable(rows)
	return nil
}

// printTable prints the median and the range of each metric. Ratios are computed per round, and shown as their median and quartiles.
func printTable(rows []*row) {
	compared := slices.ContainsFunc(rows, func(r *row) bool { return r.baseline != nil })
	line := func(cells []string) { fmt.Println("| " + strings.Join(cells, " | ") + " |") }
	headings := []string{""}
	for _, m := range rows[0].rounds[0] {
		if headings = append(headings, m.name); compared {
			headings = append(headings, "ratio")
		}
	}
	if compared {
		headings = append(headings, "relative to")
	}
	line(headings)
	line(slices.Repeat([]string{"---"}, len(headings)))
	for _, r := range rows {
		cells := []string{r.name}
		for i := range r.rounds[0] {
			if cells = append(cells, summary(r.values(i), 0)); compared {
				cells = append(cells, summary(r.ratios(i), 0.25))
			}
		}
		if r.baseline != nil {
			cells = append(cells, r.baseline.name)
		}
		line(cells)
	}
	fmt.Println()
}

// values returns one metric by round.
func (r *row) values(metric int) (values []float64) {
	for _, round := range r.rounds {
		values = append(values, round[metric].value)
	}
	return values
}

// ratios returns one metric by round, divided by the baseline's. Rounds in which that is zero are left out.
func (r *row) ratios(metric int) (ratios []float64) {
	if r.baseline == nil {
		return nil
	}
	for round, base := range r.baseline.values(metric) {
		if base != 0 {
			ratios = append(ratios, r.rounds[round][metric].value/base)
		}
	}
	return ratios
}

// summary returns the median, and the range that remains without a share of the values at each end.
func summary(values []float64, trim float64) string {
	n := len(values)
	if n == 0 {
		return ""
	}
	sorted, outer := slices.Sorted(slices.Values(values)), int(trim*float64(n))
	median := number((sorted[(n-1)/2] + sorted[n/2]) / 2)
	if n == 1 {
		return median
	}
	return fmt.Sprintf("%s (%s to %s)", median, number(sorted[outer]), number(sorted[n-1-outer]))
}

// number keeps at least three significant digits.
func number(value float64) string {
	if value >= 100 {
		return strconv.FormatFloat(value, 'f', 0, 64)
	}
	return strconv.FormatFloat(value, 'g', 3, 64)
}

func microseconds(d time.Duration) float64 { return float64(d) / float64(time.Microsecond) }

func milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

func gib(bytes int64) float64 { return float64(bytes) / (1 << 30) }
