// Package nodeconfig has the settings of a node that remit serve and remit recover share.
package nodeconfig

import (
	"errors"
	"log/slog"
	"math"
	"runtime/debug"
	"sync"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"github.com/remit-io/remit/internal/cli"
)

// minMemoryLimit is what an empty node needs, in MiB.
const minMemoryLimit = 64

// ValidateMemoryLimit checks the value of --memory-limit.
func ValidateMemoryLimit(mib uint64) error {
	if mib > 0 && mib < minMemoryLimit {
		return cli.Usagef("--memory-limit %d: must be at least %d (MiB)", mib, minMemoryLimit)
	}
	return nil
}

// softPart of the memory is not for the Go heap: the system counts the program, sockets
// and files too, and the collector may be late.
const softPart = 6

// goMemLimit returns GOMEMLIMIT, or math.MaxInt64. It is read once, because LimitMemory replaces it, and tests call that repeatedly.
var goMemLimit = sync.OnceValue(func() int64 { return debug.SetMemoryLimit(-1) })

// LimitMemory returns how many bytes of memory the process may use: as many as given,
// or else the least of what the machine has, what its cgroup allows and GOMEMLIMIT; 0 if
// none is known. Close to it the garbage collector runs more often. Otherwise it would
// wait until the heap has doubled, and the system would end the node before that.
func LimitMemory(given uint64, logger *slog.Logger) uint64 {
	limit := given
	if machine, err := memlimit.FromSystem(); err == nil && given > machine {
		logger.Warn("--memory-limit exceeds the machine's memory: note that it is in MiB", "given_mib", given>>20, "machine_mib", machine>>20)
	}
	if limit == 0 {
		limit = uint64(goMemLimit())
		for _, provider := range []memlimit.Provider{memlimit.FromCgroup, memlimit.FromSystem} {
			switch found, err := provider(); {
			case err == nil:
				limit = min(limit, found)
			case !errors.Is(err, memlimit.ErrNoLimit) && !errors.Is(err, memlimit.ErrNoCgroup) && !errors.Is(err, memlimit.ErrCgroupsNotSupported):
				logger.Warn("cannot determine the node's memory limit: set it with --memory-limit", "error", err)
			}
		}
		if limit == math.MaxInt64 {
			return 0
		}
	}
	debug.SetMemoryLimit(int64(limit - limit/softPart))
	return limit
}
