package freeport

import (
	"net"
	"testing"
)

func TestTake(t *testing.T) {
	given := map[int]bool{}
	for range 10 * blockSize / 40 { // more than one block
		first, err := Take(40)
		if err != nil {
			t.Fatal(err)
		}
		for port := first; port < first+40; port++ {
			if given[port] {
				t.Fatalf("port %d was given twice", port)
			}
			given[port] = true
		}
	}
}

// A port in use is left out, also if it is used over UDP alone.
func TestTakeLeavesOutPortsInUse(t *testing.T) {
	before, err := Take(1)
	if err != nil {
		t.Fatal(err)
	}
	used, err := net.ListenPacket("udp", address(before+1))
	if err != nil {
		t.Skipf("port %d is in use by another process: %v", before+1, err)
	}
	defer used.Close()
	if port, err := Take(1); err != nil || port == before+1 {
		t.Errorf("Take gives port %d, which is in use (%v)", port, err)
	}
}
