package auditlog

import (
	"cmp"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// maxSilence is how long another machine may confirm nothing before its connection counts as broken.
const maxSilence = time.Minute

// unread returns how many of the written bytes the reader has not taken yet. Over TCP, those count
// as taken that the other machine has. Its error says that the connection has broken.
func unread(conn syscall.Conn) (left int, err error) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return 0, err
	}
	controlErr := raw.Control(func(fd uintptr) { left, err = unreadOf(int(fd)) })
	return left, cmp.Or(err, controlErr)
}

func unreadOf(fd int) (left int, err error) {
	var stat unix.Stat_t
	if err := unix.Fstat(fd, &stat); err != nil {
		return 0, os.NewSyscallError("fstat", err)
	}
	switch stat.Mode & unix.S_IFMT {
	case unix.S_IFIFO:
		left, err = unix.IoctlGetInt(fd, unix.TIOCINQ)
	case unix.S_IFSOCK:
		if left, err = unix.IoctlGetInt(fd, unix.SIOCOUTQ); err != nil {
			break
		}
		// A reader that ends drops what it has not read, after it has left this error. So the error is
		// asked for last.
		var failure int
		if failure, err = unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_ERROR); err == nil && failure != 0 {
			err = syscall.Errno(failure)
		}
	}
	return left, os.NewSyscallError("ask what was read", err)
}

// limitSilence sets maxSilence.
func limitSilence(network, _ string, conn syscall.RawConn) (err error) {
	if network == "unix" {
		return nil
	}
	controlErr := conn.Control(func(fd uintptr) {
		err = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(maxSilence.Milliseconds()))
	})
	return cmp.Or(err, controlErr)
}
