package main

import (
	cryptorand "crypto/rand"
	"encoding/binary"
	"encoding/json"
	"fmt"
	mathrand "math/rand"
	"math/rand/v2"
	"os"
	"runtime/pprof"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"github.com/remit-io/remit/scripts/framework/checker"
)

// jobVariable makes the program a worker. It holds a job, as JSON.
const jobVariable = "REMIT_SIMULATION_JOB"

// workerSettings let one goroutine run at a time, keep the garbage collector from changing their order, and let Raft's
// and memberlist's timeouts be seeded.
var workerSettings = []string{"GOMAXPROCS=1", "GOGC=off", "GOMEMLIMIT=2GiB", "GODEBUG=randseednop=0"}

// A job is one schedule. Each has a process of its own: so none finds pools and caches as another has left them, and a
// panic ends only that one.
type job struct {
	Seed    uint64
	Profile string // a file for a profile of the processor; empty for none
}

// An outcome is what came of a schedule.
type outcome struct {
	Problem    string // empty if there is none
	Virtual    time.Duration
	Calls      int
	Guarantees map[checker.Guarantee]int
	Checked    checkCounts
	Messages   int
	Trace      uint64 // the same in two runs that went the same way
}

// workIfAsked runs a job and ends the process, if it was started for that. The nodes have their data in the
// working folder. The diary goes to stderr, and the outcome to stdout.
func workIfAsked() {
	text, asked := os.LookupEnv(jobVariable)
	if !asked {
		return
	}
	var j job
	must(json.Unmarshal([]byte(text), &j))
	if j.Profile != "" {
		file, err := os.Create(j.Profile)
		must(err)
		must(pprof.StartCPUProfile(file))
	}
	seedLibraries(j.Seed)
	end := func(o outcome) {
		pprof.StopCPUProfile()
		must(json.NewEncoder(os.Stdout).Encode(o))
		os.Exit(0) // quicker than to close the nodes
	}
	inBubble := func(t *testing.T) { synctest.Test(t, func(*testing.T) { runSchedule(j.Seed, end) }) }
	// Only a test can have a bubble.
	testing.Main(func(_, _ string) (bool, error) { return true, nil }, []testing.InternalTest{{Name: "Schedule", F: inBubble}}, nil, nil)
}

// seedLibraries makes timeouts, ids and secrets come from the seed.
func seedLibraries(seed uint64) {
	//lint:ignore SA1019 Raft and memberlist draw from the global generator.
	mathrand.Seed(int64(seed))
	var key [32]byte
	binary.LittleEndian.PutUint64(key[:], seed)
	cryptorand.Reader = &seededBytes{random: rand.NewChaCha8(key)}
	uuid.SetRand(cryptorand.Reader)
}

type seededBytes struct {
	mu     sync.Mutex
	random *rand.ChaCha8
}

func (s *seededBytes) Read(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.random.Read(b)
}

func must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "simulation:", err)
		os.Exit(2)
	}
}
