package eval

// A Budget limits the work of one read. It is counted in steps of about 50 ns: one for each entry,
// permission or role that the read looks at, and more for slow operations. A nil Budget has no
// limit.
type Budget struct {
	left    int
	granted int
	more    func() (steps int, err error)
	err     error
}

// NewBudget returns a budget of some steps. When they are used up, it calls more, which returns
// further steps, or an error that ends the read.
func NewBudget(steps int, more func() (steps int, err error)) *Budget {
	return &Budget{left: steps, granted: steps, more: more}
}

// Spend takes steps and reports whether the read may continue.
func (b *Budget) Spend(steps int) bool {
	if b == nil {
		return true
	}
	b.left -= steps
	return b.left >= 0 || b.refill()
}

func (b *Budget) refill() bool {
	for b.err == nil && b.left < 0 {
		var steps int
		steps, b.err = b.more()
		b.left, b.granted = b.left+steps, b.granted+steps
	}
	return b.err == nil
}

// Left returns how many steps are left before the budget asks for more.
func (b *Budget) Left() int { return b.left }

// Used returns how many steps were spent. A nil Budget counts none.
func (b *Budget) Used() int {
	if b == nil {
		return 0
	}
	return b.granted - b.left
}

// Err returns why the read had to end early, or nil. After an error, what the read found is
// incomplete.
func (b *Budget) Err() error {
	if b == nil {
		return nil
	}
	return b.err
}
