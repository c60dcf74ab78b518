package auditlog

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"time"
)

const dialTimeout = 5 * time.Second

// A Target is where the lines go: a path, a socket or standard output. The zero value is none.
type Target struct {
	network string // tcp, unix, or empty for a path
	address string
}

// standardOutput is the address of it.
const standardOutput = "-"

// ParseTarget reads a target: a path, "-" for standard output, unix:PATH or tcp:HOST:PORT.
func ParseTarget(text string) (Target, error) {
	if text == "" {
		return Target{}, errors.New("the target is empty: expected a path, - for standard output, unix:PATH or tcp:HOST:PORT")
	}
	if path, ok := strings.CutPrefix(text, "unix:"); ok {
		if path == "" {
			return Target{}, fmt.Errorf("invalid target %q: expected unix:PATH", text)
		}
		return Target{"unix", path}, nil
	}
	if address, ok := strings.CutPrefix(text, "tcp:"); ok {
		host, port, err := net.SplitHostPort(address)
		if err != nil || host == "" || port == "" || strings.Contains(host, "/") {
			return Target{}, fmt.Errorf("invalid target %q: expected tcp:HOST:PORT", text)
		}
		return Target{"tcp", address}, nil
	}
	return Target{"", text}, nil
}

// String is the text that ParseTarget reads.
func (t Target) String() string {
	if t.network == "" {
		return t.address
	}
	return t.network + ":" + t.address
}

// IsStandardOutput reports whether the lines go to standard output.
func (t Target) IsStandardOutput() bool { return t == Target{"", standardOutput} }

// Host is the machine that the lines go to over the network; empty if they stay on this one.
func (t Target) Host() string {
	if t.network != "tcp" {
		return ""
	}
	host, _, _ := net.SplitHostPort(t.address)
	return host
}

// A sink is an open target.
type sink interface {
	io.WriteCloser
	// settle makes sure of what was written up to a position. It returns the last position before
	// which nothing can be lost.
	settle(at position) (safe position, err error)
}

// open opens the target, and returns where to go on. A file knows that itself.
func (t Target) open(ctx context.Context, from position) (sink, position, error) {
	switch {
	case t.network != "":
		return dial(ctx, t, from)
	case t.IsStandardOutput():
		return openStandardOutput(ctx, from)
	case t.isFile():
		return openFile(t.address, from)
	}
	if info, err := os.Stat(t.address); err == nil && info.Mode()&os.ModeSocket != 0 {
		return nil, from, fmt.Errorf("%s is a socket: use unix:%[1]s", t.address)
	}
	pipe, err := os.OpenFile(t.address, os.O_WRONLY|syscall.O_NONBLOCK, 0)
	if errors.Is(err, syscall.ENXIO) {
		return nil, from, fmt.Errorf("no process is reading from the pipe %s", t.address)
	}
	if err != nil {
		return nil, from, err
	}
	return newStream(ctx, pipe, from), from, nil
}

// isFile reports whether the target is a regular file, or will be.
func (t Target) isFile() bool {
	if t.network != "" || t.IsStandardOutput() {
		return false
	}
	info, err := os.Stat(t.address)
	return err != nil || info.Mode().IsRegular() || info.IsDir()
}

func dial(ctx context.Context, t Target, from position) (sink, position, error) {
	dialer := net.Dialer{Timeout: dialTimeout, Control: limitSilence}
	conn, err := dialer.DialContext(ctx, t.network, t.address)
	if err != nil {
		return nil, from, err
	}
	return newStream(ctx, conn.(outlet), from), from, nil
}

// openStandardOutput opens it under another number. A write to a broken pipe with number 1 would end
// the process.
func openStandardOutput(ctx context.Context, from position) (sink, position, error) {
	conn, err := os.Stdout.SyscallConn()
	if err != nil {
		return nil, from, err
	}
	var number int
	var dupErr error
	if err := conn.Control(func(fd uintptr) { number, dupErr = syscall.Dup(int(fd)) }); err != nil {
		return nil, from, err
	}
	if dupErr != nil {
		return nil, from, fmt.Errorf("open standard output: %w", dupErr)
	}
	syscall.CloseOnExec(number)
	return newStream(ctx, os.NewFile(uintptr(number), "standard output"), from), from, nil
}
