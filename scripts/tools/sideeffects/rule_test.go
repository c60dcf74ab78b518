package main

import "testing"

func TestRule(t *testing.T) {
	for _, test := range []struct{ statement, want string }{
		{"if f() {}", ""},
		{"if err := f(); err != nil {}", ""},
		{"if v, ok := m[k]; ok {}", ""},
		{"if a.n, err = f(); err != nil {}", ""},
		{"if got, want = f(), g(); got != want {}", ""},
		{"if a.x = f(); len(a.x.y) > 0 {}", ""},
		{"if counts[k]++; counts[k] == limit {}", ""},
		{"if left -= n; left > 0 {}", ""},
		{"if last := all[len(all)-1]; other { use(last) }", ""},
		{"switch n = f(); n {}", ""},
		{"switch err = f(); { case other: case err != nil: }", ""},
		{"switch v = f(); w := v.(type) {}", ""},
		{"for f(); other; {}", ""},

		{"if mu.Unlock(); err == nil {}", "mu.Unlock()"},
		{"if a.load(); a.ok {}", "a.load()"},
		{"if <-done; other {}", "<-done"},
		{"if c <- 1; len(c) > 0 {}", "the send to c"},
		{"if n++; other { use(n) }", "n++"},
		{"if n--; a.n > 0 {}", "n--"},
		{"if a.x, b = true, g(); b {}", "the assignment to a.x"},
		{"if b, a.x = g(), true; b {}", "the assignment to a.x"},
		{"if a.x = 1; a.y {}", "the assignment to a.x"},
		{"if m[i] = 1; m[j] > 0 {}", "the assignment to m[i]"},
		{"if all = append(all, x); err != nil {}", "the assignment to all"},
		{"if a, b = f(); other {}", "the assignment to a"},
		{"if err := save(); retries > 0 { log(err) }", "the assignment to err"},
		{"if next := <-c; other { use(next) }", "the assignment to next"},
		{"if _ = f(); other {}", "the assignment to _"},
		{"if _, ok := f(), g(); ok {}", "the assignment to _"},
		{"if a {} else if n++; b {}", "n++"},
		{"go func() { if n++; other {} }()", "n++"},
		{"switch w.Stop(); {}", "w.Stop()"},
		{"switch n++; { case other: use(n) }", "n++"},
		{"switch n++; v.(type) {}", "n++"},
	} {
		t.Run(test.statement, func(t *testing.T) {
			findings, err := find("a.go", []byte("package a; func _() { "+test.statement+" }"))
			if err != nil {
				t.Fatal(err)
			}
			got := ""
			for _, f := range findings {
				got += f.effect
			}
			if got != test.want {
				t.Errorf("got %q, want %q", got, test.want)
			}
		})
	}
}
