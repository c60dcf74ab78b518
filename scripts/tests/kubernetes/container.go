package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// containerCommand is the argument with which this program becomes a container.
const containerCommand = "container"

// A start is all that a container needs to know.
type start struct {
	Dir       string // for itself, on the node
	Root      string // the unpacked image
	Hostname  string
	Mounts    []mount
	ReadOnly  bool // the root
	UID, GID  int
	Groups    []int
	Escalates bool
	Command   []string
	Env       []string
}

type mount struct {
	Source, Target string
	ReadOnly       bool
}

// run starts a command that becomes a container, in the network of a pod. It ends with this program.
func (n *network) run(s start, output *os.File) (*harness.Process, error) {
	spec, err := json.Marshal(s)
	if err != nil {
		return nil, err
	}
	cmd := exec.Command("/proc/self/exe", containerCommand, string(spec))
	cmd.Env = []string{"GOMAXPROCS=1"}
	cmd.Stdout, cmd.Stderr = output, output
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: unix.CLONE_NEWNS | unix.CLONE_NEWPID | unix.CLONE_NEWUTS | unix.CLONE_NEWIPC}
	return harness.StartIn(n.enter, cmd)
}

// becomeContainer is what a new process does first: it takes the place of the runtime, and then runs the command.
func becomeContainer(text string) error {
	runtime.LockOSThread()
	var s start
	if err := json.Unmarshal([]byte(text), &s); err != nil {
		return err
	}
	if err := s.mountAll(); err != nil {
		return err
	}
	if err := unix.Sethostname([]byte(s.Hostname)); err != nil {
		return err
	}
	if !s.Escalates {
		if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
			return err
		}
	}
	if err := os.Chdir("/"); err != nil {
		return err
	}
	if err := errors.Join(syscall.Setgroups(s.Groups), syscall.Setgid(s.GID), syscall.Setuid(s.UID)); err != nil {
		return err
	}
	syscall.Umask(0o022)
	for _, v := range s.Env {
		if path, found := strings.CutPrefix(v, "PATH="); found {
			os.Setenv("PATH", path)
		}
	}
	path, err := exec.LookPath(s.Command[0])
	if err != nil {
		return err
	}
	return fmt.Errorf("%s: %w", path, syscall.Exec(path, s.Command, s.Env))
}

// mountAll builds the root of the container, and makes it the root of this process.
func (s *start) mountAll() error {
	root := filepath.Join(s.Dir, "root")
	for _, dir := range []string{root, filepath.Join(s.Dir, "upper"), filepath.Join(s.Dir, "work")} {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
	}
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return err
	}
	layers := fmt.Sprintf("lowerdir=%s,upperdir=%s/upper,workdir=%[2]s/work", s.Root, s.Dir)
	if err := unix.Mount("overlay", root, "overlay", 0, layers); err != nil {
		return fmt.Errorf("overlay: %w", err)
	}
	system := []struct {
		kind, target string
		flags        uintptr
		data         string
	}{
		{"proc", "/proc", unix.MS_NOSUID | unix.MS_NODEV | unix.MS_NOEXEC, ""},
		{"sysfs", "/sys", unix.MS_NOSUID | unix.MS_NODEV | unix.MS_NOEXEC | unix.MS_RDONLY, ""},
		{"tmpfs", "/dev", unix.MS_NOSUID, "mode=755,size=64k"},
	}
	for _, m := range system {
		if err := os.MkdirAll(root+m.target, 0o755); err != nil {
			return err
		}
		if err := unix.Mount(m.kind, root+m.target, m.kind, m.flags, m.data); err != nil {
			return fmt.Errorf("%s: %w", m.target, err)
		}
	}
	all := slices.Clone(s.Mounts)
	for _, device := range []string{"/dev/null", "/dev/zero", "/dev/random", "/dev/urandom"} {
		all = append(all, mount{Source: device, Target: device})
	}
	// What is mounted into another volume comes after that.
	slices.SortStableFunc(all, func(a, b mount) int { return strings.Count(a.Target, "/") - strings.Count(b.Target, "/") })
	for _, m := range all {
		if err := m.bind(root); err != nil {
			return fmt.Errorf("mount %s: %w", m.Target, err)
		}
	}
	if s.ReadOnly {
		if err := unix.Mount("", root, "", unix.MS_REMOUNT|unix.MS_BIND|unix.MS_RDONLY, ""); err != nil {
			return err
		}
	}
	if err := os.Chdir(root); err != nil {
		return err
	}
	if err := unix.PivotRoot(".", "."); err != nil {
		return fmt.Errorf("pivot_root: %w", err)
	}
	return unix.Unmount(".", unix.MNT_DETACH)
}

func (m mount) bind(root string) error {
	info, err := os.Stat(m.Source)
	if err != nil {
		return err
	}
	target := filepath.Join(root, m.Target)
	if info.IsDir() {
		err = os.MkdirAll(target, 0o755)
	} else if err = os.MkdirAll(filepath.Dir(target), 0o755); err == nil {
		var f *os.File
		if f, err = os.OpenFile(target, os.O_CREATE|os.O_RDONLY, 0o644); err == nil {
			f.Close()
		}
	}
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	if err := unix.Mount(m.Source, target, "", unix.MS_BIND, ""); err != nil || !m.ReadOnly {
		return err
	}
	return unix.Mount("", target, "", unix.MS_REMOUNT|unix.MS_BIND|unix.MS_RDONLY, "")
}

// exec runs a command in the container of a process, as its user and with its variables, and returns its stdout.
func (s *start) exec(ctx context.Context, pid int, command ...string) (stdout string, err error) {
	err = harness.OnThread(func() error {
		if err := unix.Unshare(unix.CLONE_FS); err != nil {
			return err
		}
		var spaces []*os.File
		for _, name := range []string{"net", "uts", "ipc", "pid", "mnt"} {
			space, err := os.Open(fmt.Sprintf("/proc/%d/ns/%s", pid, name))
			if err != nil {
				return err
			}
			defer space.Close()
			spaces = append(spaces, space)
		}
		for _, space := range spaces {
			if err := unix.Setns(int(space.Fd()), 0); err != nil {
				return fmt.Errorf("%s: %w", space.Name(), err)
			}
		}
		groups := []uint32{}
		for _, group := range s.Groups {
			groups = append(groups, uint32(group))
		}
		cmd := exec.CommandContext(ctx, command[0], command[1:]...) // only now, so that it is looked up in the container
		cmd.Env, cmd.Dir = s.Env, "/"
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(s.UID), Gid: uint32(s.GID), Groups: groups}}
		stdout, err = harness.Run(cmd)
		return err
	})
	return stdout, err
}
