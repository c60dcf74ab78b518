package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// diskBytes is the size of each disk. Its image takes only what has been written.
const diskBytes = 1 << 30

// A disk is ext4 on a device that can be made to fail.
type disk struct {
	image, fuse, folder string
	moods               *json.Encoder
	answers             *json.Decoder
}

// newDisks makes one for each folder, and mounts it there. This program has to have mounts of its own.
func newDisks(ctx context.Context, folders []string) ([]*disk, error) {
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return nil, err
	}
	var disks []*disk
	for _, folder := range folders {
		d := &disk{image: folder + ".img", fuse: folder + ".fuse", folder: folder}
		if err := d.start(ctx); err != nil {
			return nil, err
		}
		disks = append(disks, d)
	}
	for _, d := range disks { // only now, so that no device has the mount of another
		if err := d.mount(ctx); err != nil {
			return nil, err
		}
	}
	return disks, nil
}

func (d *disk) start(ctx context.Context) error {
	connection, err := os.OpenFile("/dev/fuse", os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer connection.Close()
	if err := os.Mkdir(d.fuse, 0o700); err != nil {
		return err
	}
	if _, err := harness.Exec(ctx, "", "mkfs.ext4", "-q", "-m", "0", "-N", "2048", "-J", "size=8", "-E", "nodiscard", d.image, fmt.Sprint(diskBytes>>10, "k")); err != nil {
		return err
	}
	if err := unix.Mount("torture", d.fuse, "fuse", 0, fmt.Sprintf("fd=%d,rootmode=40000,user_id=0,group_id=0", connection.Fd())); err != nil {
		return fmt.Errorf("mount FUSE: %w", err)
	}
	cmd := exec.Command(self, deviceCommand, d.image)
	cmd.ExtraFiles, cmd.Stderr = []*os.File{connection}, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNS, Setpgid: true}
	moods, _ := cmd.StdinPipe()
	answers, _ := cmd.StdoutPipe()
	d.moods, d.answers = json.NewEncoder(moods), json.NewDecoder(answers)
	if err := cmd.Start(); err != nil {
		return err
	}
	_, err = d.become(mood{})
	return err
}

func (d *disk) mount(ctx context.Context) error {
	_, err := harness.Exec(ctx, "", "mount", "-t", "ext4", "-o", "loop,errors=remount-ro,noinit_itable", filepath.Join(d.fuse, deviceName), d.folder)
	return err
}

// become is that of the device.
func (d *disk) become(m mood) (torn int, err error) {
	if err := d.moods.Encode(m); err != nil {
		return 0, err
	}
	return torn, d.answers.Decode(&torn)
}

// reboot forgets all that the kernel has of a disk that has failed, and mounts what the device has. No process may use it.
func (d *disk) reboot(ctx context.Context) error {
	if _, err := harness.Exec(ctx, "", "umount", d.folder); err != nil {
		return err
	}
	if _, err := d.become(mood{}); err != nil {
		return err
	}
	return d.mount(ctx)
}

// fill takes all space but some bytes, until the function is called that it returns.
func (d *disk) fill(leave int64) (free func() error, err error) {
	filler, err := os.Create(filepath.Join(d.folder, "filler"))
	if err != nil {
		return nil, err
	}
	defer filler.Close()
	var space unix.Statfs_t
	if err := unix.Statfs(d.folder, &space); err != nil {
		return nil, err
	}
	if err = unix.Fallocate(int(filler.Fd()), 0, 0, max(int64(space.Bavail)*space.Bsize-leave, 1)); errors.Is(err, unix.ENOSPC) {
		err = nil // it has taken what there was
	}
	return func() error { return errors.Join(os.Remove(filler.Name()), syncFolder(d.folder)) }, err
}

// syncFolder keeps a power cut from bringing back what was removed there.
func syncFolder(path string) error {
	folder, err := os.Open(path)
	if err != nil {
		return err
	}
	defer folder.Close()
	return folder.Sync()
}
