package main

import (
	"context"
	"fmt"
)

func Example_compare() {
	sequence := func(name string, values ...float64) *row {
		return &row{name: name, measure: func(context.Context) (metrics, error) {
			next := values[0]
			values = values[1:]
			return metrics{{"calls/s", next}}, nil
		}}
	}
	rows := []*row{sequence("new", 1, 1000, 2000, 3000, 4000, 5000), sequence("old", 1, 1000, 1000, 1500, 1000, 500)}
	if err := compare(context.Background(), 1, 5, comparedWithFirst(rows)); err != nil {
		fmt.Println(err)
	}
	// Output:
	// |  | calls/s | ratio | relative to |
	// | --- | --- | --- | --- |
	// | new | 3000 (1000 to 5000) |  |
	// | old | 1000 (500 to 1500) | 0.5 (0.25 to 0.5) | new |
}
