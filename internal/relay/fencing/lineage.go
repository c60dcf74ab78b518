package fencing

// A Lineage is what tells a clone that replication has kept current from its source. The two have the same system identifier, object IDs
// and deliveries, and can have the same timeline. But each counts its own transaction IDs, so the source's floor and markers mean nothing
// on the clone. A physical standby has none of this evidence, because it continues its primary's transaction IDs.
type Lineage struct {
	// IsNoted means that the state says so itself. A subscriber's triggers note that, and so does a relay that has found other evidence.
	IsNoted bool
	// NextXID follows all finished transactions.
	NextXID int64
	// Floor and Open are the stored ones, and StateXmin is the xmin of the row that has them.
	Floor, StateXmin int64
	Open             []int64
	// HasFutureMarkers means that a committed marker names a transaction from NextXID on.
	HasFutureMarkers bool
	// RecordedSeal is that of the handover, and Seal is that of the same row now. Without a handover, both are zero.
	RecordedSeal, Seal Seal
}

// A Seal says where and by which transaction a row was stored. That of a row which is never updated changes only with its table's file,
// unless the row is copied.
type Seal struct {
	File int64 `json:"file"`
	Xmin int64 `json:"xmin"`
}

// IsCopy is never true of the database in which the state was written, whatever maintenance it has had.
func (l Lineage) IsCopy() bool {
	precedesFloor := nearestXID(l.StateXmin, l.NextXID) < l.firstPossibleWriter()
	isResealed := l.Seal.File == l.RecordedSeal.File && l.Seal.Xmin != l.RecordedSeal.Xmin
	return l.IsNoted || precedesFloor || l.HasFutureMarkers || isResealed
}

// firstPossibleWriter returns the lowest transaction that can have written the state row. Any before the floor had finished when a relay
// stored that, unless it is open: a deployment gets its ID before it updates the row. A subtransaction follows its parent, and maintenance
// keeps or raises a row's xmin.
func (l Lineage) firstPossibleWriter() int64 {
	first := l.Floor
	for _, xid := range l.Open {
		if xid > 0 { // the others are the relay's own queues
			first = min(first, xid)
		}
	}
	return first
}

// nearestXID extends the 32 bits of an xmin to a full transaction ID. A row that is over two billion transactions old seems newer than it is.
func nearestXID(xmin, current int64) int64 { return current + int64(int32(xmin-current)) }
