// Package startup postpones the first garbage collection of the program that imports it. Otherwise the initialisation of libraries causes
// three, which take a third of a short command's CPU time.
//
// Go initialises a package as soon as its imports are initialised, in order of import path. So this one must import next to nothing.
package startup

import (
	"os"
	"runtime"
	"runtime/debug"
)

// firstPercent lets the heap grow to 32 MiB, because Go scales its minimum of 4 MiB by this setting.
const firstPercent = 800

func init() {
	if os.Getenv("GOGC") != "" {
		return
	}
	usual := debug.SetGCPercent(firstPercent)
	runtime.AddCleanup(new([64]byte), func(percent int) { debug.SetGCPercent(percent) }, usual)
}
