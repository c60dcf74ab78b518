package main

import (
	"bufio"
	_ "embed"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
)

// acceptedFile has a difference that breaks no promise in each line: a regular expression, two spaces, # and the reason.
//
//go:embed accepted.txt
var acceptedFile string

// A report collects what was compared with one release, and what is broken.
type report struct {
	since    string
	accepted []*acceptance
	places   []string // in the order in which they came
	compared map[string]int
	broken   []string
}

type acceptance struct {
	difference *regexp.Regexp
	occurred   bool
}

func readAccepted() ([]*acceptance, error) {
	var all []*acceptance
	for lines := bufio.NewScanner(strings.NewReader(acceptedFile)); lines.Scan(); {
		if lines.Text() == "" || strings.HasPrefix(lines.Text(), "#") {
			continue
		}
		expression, reason, _ := strings.Cut(lines.Text(), "  # ")
		if reason == "" {
			return nil, fmt.Errorf("accepted.txt: %q gives no reason: add two spaces, # and the reason", lines.Text())
		}
		difference, err := regexp.Compile(expression)
		if err != nil {
			return nil, fmt.Errorf("accepted.txt: %w", err)
		}
		all = append(all, &acceptance{difference: difference})
	}
	return all, nil
}

// count notes that something was compared.
func (r *report) count(place string, n int) {
	if _, ok := r.compared[place]; !ok {
		r.places = append(r.places, place)
	}
	r.compared[place] += n
}

// breaks notes a broken promise, unless it is accepted.
func (r *report) breaks(place, format string, args ...any) {
	line := place + ": " + fmt.Sprintf(format, args...)
	for _, a := range r.accepted {
		if a.difference.MatchString(line) {
			a.occurred = true
			return
		}
	}
	if !slices.Contains(r.broken, line) {
		r.broken = append(r.broken, line)
	}
}

// write prints what was compared, and each broken promise.
func (r *report) write(w io.Writer) {
	for _, place := range r.places {
		fmt.Fprintf(w, "%8d %s\n", r.compared[place], place)
	}
	const most = 12 // of one place: what is broken once may show in many answers
	shown := map[string]int{}
	for _, line := range r.broken {
		place, _, _ := strings.Cut(line, ": ")
		if shown[place]++; shown[place] <= most {
			fmt.Fprintf(w, "BROKEN since %s: %s\n", r.since, line)
		}
	}
	for place, n := range shown {
		if n > most {
			fmt.Fprintf(w, "BROKEN since %s: %s: %d more\n", r.since, place, n-most)
		}
	}
}
