package main

import (
	"path/filepath"

	"github.com/remit-io/remit/scripts/framework/mutant"
)

// steadyRuntime returns edits of Go's runtime, for the workers alone. A bubble makes time virtual, but Go still decides by
// chance and by the real clock which goroutine runs next. With these edits a seed always takes the same course.
//
// No edit adds a line or a name. So the runtime exports what it did, and most packages are not compiled again.
func steadyRuntime(goroot string) []mutant.Edit {
	edit := func(file, old, new string) mutant.Edit {
		return mutant.Edit{File: filepath.Join(goroot, "src", "runtime", file), Old: old, New: new}
	}
	after := func(file, old, more string) mutant.Edit { return edit(file, old, old+more) }
	// The counter of bubbles is the state of the generator: a worker has only one bubble.
	const step = "bubbleGen.Add(0x61c8864680b583eb)"
	return []mutant.Edit{
		// Chance comes from one generator: for maps and math/rand/v2, for select, for timers that fire together, and for
		// when a goroutine runs that has let others go first.
		edit("rand.go", "globalRand.state.Init(*seed)", "globalRand.state.Init([32]byte{})"),
		after("rand.go", "func rand() uint64 {",
			" if getg().bubble != nil { x := "+step+"; hi, lo := math.Mul64(x, x^0xe7037ed1a0b428db); return hi ^ lo }"),
		edit("select.go", "cheaprandn(uint32(norder + 1))", "randn(uint32(norder + 1))"),
		edit("time.go", "t.rand = cheaprand()", "t.rand = uint32("+step+" >> 32)"),
		edit("proc.go", "pp.schedtick%61 == 0 &&", "bubbleGen.Load()%61 == 0 &&"),

		// The order of a map depends neither on the processor nor on where its keys lie in memory. All pointers to the heap
		// have one hash, so a map holds some 800 such keys at most.
		edit("alg.go", "useAeshash = true", "for i := range hashkey { hashkey[i] = uintptr(bootstrapRand()) }"),
		edit("hash64.go", "a := r8(p)\n\treturn mix(m5^8,",
			"a := r8(p); if len(allp) > 0 && a>>38 == uintptr(unsafe.Pointer(allp[0]))>>38 { a = 0 }\n\treturn mix(m5^8,"),

		// The real clock decides nothing: a goroutine runs until it waits, and no mutex hurries.
		after("proc.go", "func retake(now int64) uint32 {", " if now != 0 { return 0 }"),
		edit("sema.go", "func internal_sync_nanotime() int64 {\n\treturn nanotime()", "func internal_sync_nanotime() int64 {\n\treturn 1"),
		// So chance has to keep two goroutines that wake each other from running for ever.
		edit("proc.go", "if randomizeScheduler && next && randn(2) == 0 {", "if gp.bubble != nil && next && "+step+">>62 == 0 {"),

		// Virtual time goes on while a goroutine waits for a mutex. Nodes hold some while they ask other nodes.
		after("runtime2.go", "waitReasonSynctestSelect:        true,",
			" waitReasonSyncMutexLock: true, waitReasonSyncRWMutexLock: true, waitReasonSyncRWMutexRLock: true,"),
	}
}
