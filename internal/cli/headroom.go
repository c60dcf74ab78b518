package cli

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// Headroom is how much garbage may gather before it is collected, however little else there
// is, but at most an eighth of the memory. On a small heap the collector would run all the time,
// and take a third of the processor from calls.
const Headroom = 256 << 20

// LeaveHeadroom makes it so after each collection, unless GOGC says what to do.
func LeaveHeadroom(memory uint64) {
	if os.Getenv("GOGC") != "" {
		return
	}
	room := uint64(Headroom)
	if memory > 0 {
		room = min(room, memory/8)
	}
	samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/gogc:percent"}}
	var collected func(struct{})
	collected = func(struct{}) {
		metrics.Read(samples)
		wanted := int(max(100, room*100/max(samples[0].Value.Uint64(), 4<<20)))
		percent := int(samples[1].Value.Uint64())         // which package startup sets too
		if wanted < percent*3/4 || wanted > percent*5/4 { // each change stops the world
			debug.SetGCPercent(wanted)
		}
		runtime.AddCleanup(new([64]byte), collected, struct{}{})
	}
	collected(struct{}{})
}
