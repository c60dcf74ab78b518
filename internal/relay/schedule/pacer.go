// Package schedule decides what the relay reads next: when a round runs, which markers it takes, and when scans, loads and repairs start
// and end. It does no I/O, and callers pass the time.
package schedule

import "time"

const (
	// Tick is the interval of retries, and of rounds without markers, which notice changes of the catalog.
	Tick = 500 * time.Millisecond
	// RoundTime is what a round with bulk work should take, because the next revocation waits for it to end.
	RoundTime     = 60 * time.Millisecond
	loadRoundTime = 500 * time.Millisecond
	// repairPatience is how long a repair gives way to other bulk work.
	repairPatience = 4 * Tick
)

// A budget is how many rows and records of bulk work a round takes.
const (
	MinBudget = 100
	// usualBudget is the limit outside a load, because a short round without much work says little about the next one.
	usualBudget = 500
	// changeBudget is the limit for a bulk change, in which each row can need both a revocation and an addition.
	changeBudget = 400
	MaxBudget    = 5000
	// fewRetries is the budget for retries while they fail one by one, since each rejection takes a call.
	fewRetries = 25
)

// A Kind says which work a round takes. Each includes that of the previous one.
type Kind int

const (
	// Brief takes small transactions.
	Brief Kind = iota + 1
	// Bulk also takes a part of the large transactions, rescans and loads.
	Bulk
	// Repair also searches for drift.
	Repair
)

// A Round is the pacer's order for one round. Its steps report what they have found.
type Round struct {
	Kind   Kind
	Budget int
	Began  time.Time

	hasMore, hasLoad, hasBacklog bool
	postponesBulk                bool
	yield                        Yield
}

// NoteMore reports that the round leaves work for the next one.
func (r *Round) NoteMore() { r.hasMore = true }

// HasMore reports whether a step has called NoteMore.
func (r *Round) HasMore() bool { return r.hasMore }

// NoteBacklog reports that the round leaves small transactions for the next one.
func (r *Round) NoteBacklog() {
	r.hasBacklog = true
	r.NoteMore()
}

// HasBacklog reports whether a step has called NoteBacklog.
func (r *Round) HasBacklog() bool { return r.hasBacklog }

// NoteLoad reports that the round reads or delivers a part of a load.
func (r *Round) NoteLoad() { r.hasLoad = true }

// HasLoad reports whether a step has called NoteLoad.
func (r *Round) HasLoad() bool { return r.hasLoad }

// Join takes over what a concurrent step has reported to a copy of the round, with NoteMore and NoteLoad.
func (r *Round) Join(fork *Round) {
	r.hasMore = r.hasMore || fork.hasMore
	r.hasLoad = r.hasLoad || fork.hasLoad
}

// PostponeBulk limits the round's further deliveries to the small lane.
func (r *Round) PostponeBulk() { r.postponesBulk = true }

// DeliversBulk reports whether a delivery takes more than the small lane.
func (r *Round) DeliversBulk() bool { return r.Kind != Brief && !r.postponesBulk }

// A Yield says how far a round's bulk work has led. The less, the cheaper each marker is.
type Yield int

const (
	// ChangedRecords is the usual case.
	ChangedRecords Yield = iota
	// OnlyRevocations, or a scan for them, are as urgent as those that wait for the round to end, so it may take longer.
	OnlyRevocations
	// OnlyRows have been evaluated, as in a reordered tree.
	OnlyRows
	// OnlyMarkers have been read, as for an import of rows that nothing refers to.
	OnlyMarkers
)

// minBudget keeps a busy machine from spending all of a round's time on its fixed costs.
func (y Yield) minBudget() int {
	return [...]int{ChangedRecords: MinBudget, OnlyRevocations: RoundMarkers / 2, OnlyRows: usualBudget, OnlyMarkers: RoundMarkers}[y]
}

// NoteYield reports that of the round.
func (r *Round) NoteYield(y Yield) { r.yield = y }

// AdditionBudget is the budget for sending additions, which other work does not raise.
func (r *Round) AdditionBudget() int { return min(r.Budget, usualBudget) }

// Demand is the work that the pacer does not know of by itself.
type Demand struct {
	HasMarkers  bool
	IsRepairing bool
}

// A workload is what the latest round with bulk work has left.
type workload int

const (
	idle workload = iota
	busy
	busyLoading
)

func (r *Round) workload() workload {
	switch {
	case !r.hasMore:
		return idle
	case r.hasLoad:
		return busyLoading
	default:
		return busy
	}
}

// A Pacer shares the relay's time between small transactions, bulk work and repairs.
type Pacer struct {
	previous Kind
	workload workload
	budget   int
	// repairAt is when a repair may continue.
	repairAt time.Time
	// tickAt is when a round is due even without work. That round retries up to maxRetries rejected records.
	tickAt     time.Time
	maxRetries int
}

// NewPacer assumes that the previous term has left work.
func NewPacer() *Pacer { return &Pacer{workload: busy, budget: usualBudget, maxRetries: MaxBudget} }

// IsBusy reports whether bulk work is waiting, so that the next round should follow at once.
func (p *Pacer) IsBusy() bool { return p.workload != idle }

// DueAt returns when the next round is due even without markers.
func (p *Pacer) DueAt(isRepairing bool) time.Time {
	switch {
	case p.IsBusy():
		return time.Time{}
	case isRepairing && p.repairAt.Before(p.tickAt):
		return p.repairAt
	default:
		return p.tickAt
	}
}

// Next returns the round to run now, or nil.
func (p *Pacer) Next(now time.Time, d Demand) *Round {
	isRepairDue := d.IsRepairing && now.After(p.repairAt)
	hasSlowWork := p.IsBusy() || isRepairDue
	isDue := d.HasMarkers || hasSlowWork || now.After(p.tickAt)
	if !isDue {
		return nil
	}
	round := &Round{Kind: Bulk, Budget: p.budget, Began: now}
	switch {
	case d.HasMarkers && hasSlowWork && p.previous != Brief: // they alternate, so neither starves
		round.Kind = Brief
	case p.mayRepair(now):
		round.Kind = Repair
	}
	return round
}

// mayRepair lets repairs give way to bulk work, but only a load stops them.
func (p *Pacer) mayRepair(now time.Time) bool {
	switch p.workload {
	case idle:
		return now.After(p.repairAt)
	case busy:
		return now.Sub(p.repairAt) > repairPatience
	default:
		return false
	}
}

// Finish sizes the next round by the time that this one has taken.
func (p *Pacer) Finish(r *Round, now time.Time, isRepairing bool) {
	p.previous = r.Kind
	if r.Kind == Brief {
		return
	}
	took := max(now.Sub(r.Began), time.Nanosecond)
	p.workload = r.workload()
	if r.Kind == Repair { // which thus gets at most a third of the time
		p.repairAt = now.Add(2 * took)
	}
	target, limit := RoundTime, usualBudget
	if r.hasLoad {
		target, limit = loadRoundTime, MaxBudget
	} else if r.yield != ChangedRecords && r.hasMore {
		limit = RoundMarkers
	} else if r.hasMore {
		limit = changeBudget
	}
	usedBudget := r.hasMore || r.Kind == Repair && isRepairing
	if usedBudget {
		fitting := int(time.Duration(p.budget) * target / took)
		bearable := int(time.Duration(p.budget) * loadRoundTime / took)
		p.budget = min(max(fitting, min(r.yield.minBudget(), bearable), MinBudget), 2*p.budget)
	}
	p.budget = min(p.budget, limit)
}

// Tick schedules the next tick if the current one is due. It then returns how many rejected records to retry, and otherwise zero.
func (p *Pacer) Tick(now time.Time) (retries int) {
	if !now.After(p.tickAt) {
		return 0
	}
	retries = min(p.budget, p.maxRetries)
	p.tickAt = now.Add(Tick)
	p.maxRetries = MaxBudget
	return retries
}

// NoteRejection reports that one call has shown some records to be rejected, at their given attempt.
func (p *Pacer) NoteRejection(now time.Time, attempt, records int) {
	switch {
	case attempt == 1: // which may only mean that a role or group came later in the round
		p.tickAt = now
	case records == 1:
		p.maxRetries = fewRetries
	}
}
