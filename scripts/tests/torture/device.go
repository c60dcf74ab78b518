package main

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

const (
	deviceName = "device"
	sector     = 512
	// flushWait is how long a power cut waits for the worst moment.
	flushWait = 300 * time.Millisecond
)

// A mood says how a device behaves from now on. The zero one is that of a good device.
type mood struct {
	Slow     time.Duration // a flush takes up to so long
	Hang     time.Duration // for so long, no flush ends
	ReadOnly bool
	PowerCut bool // at the next flush, which then never happens
}

// A device is a drive with a cache: only what was flushed is safe. It is a file of FUSE, below a loop device and a real file system.
// It has a process of its own, which holds no mount of that file system: so the kernel never waits for it in vain, however the run ends.
type device struct {
	fs.Inode
	image *os.File

	mu        sync.Mutex
	mood      mood
	hangs     time.Time     // until
	unflushed []overwritten // in the order of the writes
	off       chan struct{} // closed once the power is cut
}

// overwritten is what the image had before a write.
type overwritten struct {
	offset int64
	old    []byte
}

// serveDevice serves an image on the mount of FUSE that is its file 3. It reads moods, and answers each once it holds.
func serveDevice(image string) error {
	file, err := os.OpenFile(image, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	d, root := &device{image: file, off: make(chan struct{})}, &fs.Inode{}
	_, err = fs.Mount("/dev/fd/3", root, &fs.Options{OnAdd: func(ctx context.Context) {
		root.AddChild(deviceName, root.NewPersistentInode(ctx, d, fs.StableAttr{}), false)
	}})
	for moods := json.NewDecoder(os.Stdin); err == nil; {
		var m mood
		if err = moods.Decode(&m); err == nil {
			err = json.NewEncoder(os.Stdout).Encode(d.become(m))
		}
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// become changes the mood. After a power cut, it returns how many writes were not flushed.
func (d *device) become(m mood) (torn int) {
	d.mu.Lock()
	d.mood, d.hangs, d.off = m, time.Now().Add(m.Hang), make(chan struct{})
	d.mu.Unlock()
	if !m.PowerCut {
		return 0
	}
	select {
	case <-d.off:
	case <-time.After(flushWait):
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.switchOff()
	return d.tear()
}

func (d *device) isOff() bool {
	select {
	case <-d.off:
		return true
	default:
		return false
	}
}

func (d *device) switchOff() {
	if !d.isOff() {
		close(d.off)
	}
}

// tear takes back a share of the sectors that were not flushed. Each stays whole, as drives guarantee.
func (d *device) tear() int {
	share, torn := rand.Float64(), len(d.unflushed)
	for _, w := range slices.Backward(d.unflushed) {
		for at := 0; at < len(w.old); at += sector {
			if rand.Float64() < share {
				if _, err := d.image.WriteAt(w.old[at:min(at+sector, len(w.old))], w.offset+int64(at)); err != nil {
					panic(err)
				}
			}
		}
	}
	d.unflushed = nil
	return torn
}

func (d *device) Getattr(_ context.Context, _ fs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	out.Mode, out.Size = 0o600, diskBytes
	return 0
}

// Open keeps the kernel from caching, so each write comes here.
func (d *device) Open(context.Context, uint32) (fs.FileHandle, uint32, syscall.Errno) {
	return nil, fuse.FOPEN_DIRECT_IO, 0
}

func (d *device) Read(_ context.Context, _ fs.FileHandle, to []byte, offset int64) (fuse.ReadResult, syscall.Errno) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.isOff() {
		return nil, syscall.EIO
	}
	size, _ := d.image.ReadAt(to, offset)
	return fuse.ReadResultData(to[:size]), 0
}

func (d *device) Write(_ context.Context, _ fs.FileHandle, data []byte, offset int64) (uint32, syscall.Errno) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.isOff() || d.mood.ReadOnly {
		return 0, syscall.EIO
	}
	old := make([]byte, len(data))
	if _, err := d.image.ReadAt(old, offset); err != nil {
		return 0, fs.ToErrno(err)
	}
	d.unflushed = append(d.unflushed, overwritten{offset, old})
	size, err := d.image.WriteAt(data, offset)
	return uint32(size), fs.ToErrno(err)
}

// Fsync is a flush of the drive. The image itself is never synced: the machine that it is on stays up.
func (d *device) Fsync(context.Context, fs.FileHandle, uint32) syscall.Errno {
	d.mu.Lock()
	wait := max(rand.N(d.mood.Slow+1), time.Until(d.hangs))
	d.mu.Unlock()
	time.Sleep(wait)
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.mood.PowerCut && len(d.unflushed) > 0 {
		d.switchOff()
	}
	if d.isOff() || d.mood.ReadOnly {
		return syscall.EIO
	}
	d.unflushed = nil
	return 0
}
