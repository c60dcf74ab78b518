// Package machines runs the commands of the operations manual as they are written. The nodes are real and listen on loopback. Each has a
// directory in place of /etc/remit, and shell functions take the place of ssh, scp and systemctl.
package machines

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// A Site is an operator's workstation, and the machines that the manual calls 10.0.0.1, 10.0.0.2 and so on.
type Site struct {
	Binary string
	Dir    string // the workstation's working directory, which has the directory "cluster"
	Nodes  harness.Cluster[*harness.Node]
}

// withSettings starts a node with the secrets in its remit.env. The addresses are those of the harness.
const withSettings = `set -a; eval "$(grep -E '^REMIT_(TLS_|GOSSIP_KEY|REPLICA_KEY)' "$0/remit.env" | sed "s#/etc/remit#$0#")"; exec "$@"`

// functions keep the manual's commands on this machine. systemctl asks Run for the restart, on descriptor 3, and waits for it on 4.
const functions = `
ssh() { (machine=${1#root@10.0.0.}; shift; line="$*"; eval "${line//\/etc\/remit/$PWD/machine$machine}"); }
scp() { local target=${!#}; target=${target#root@10.0.0.}; cp "${@:1:$#-1}" "machine${target/:\/etc\/remit/}"; }
systemctl() { [ "$*" = "restart remit" ] && echo "$machine" >&3 && read -r <&4; }
sleep() { command sleep 0.1; }
remit() {
	local arg args=()
	for arg; do
		if [[ $arg =~ ^10\.0\.0\.([0-9]+):7601$ ]]; then arg=${addresses[BASH_REMATCH[1] - 1]}; fi
		args+=("$arg")
	done
	"$binary" "${args[@]}"
}
`

var shellBlock = regexp.MustCompile("(?s)```sh\n(.*?)```")

// SetUp runs remit setup for so many machines.
func SetUp(ctx context.Context, binary, dir string, count int) (*Site, error) {
	s := &Site{Binary: binary, Dir: dir}
	args := []string{"setup", "--dir", s.Cluster(), "--host", "127.0.0.1"}
	for i := range count {
		args = append(args, fmt.Sprint("10.0.0.", i+1))
	}
	_, err := harness.Exec(ctx, "", binary, args...)
	return s, err
}

// Cluster returns a path in the directory of remit setup.
func (s *Site) Cluster(names ...string) string {
	return filepath.Join(s.Dir, "cluster", filepath.Join(names...))
}

// File returns the path of a file in a node's /etc/remit.
func (s *Site) File(n *harness.Node, name string) string {
	return filepath.Join(s.Dir, fmt.Sprint("machine", s.number(n)), name)
}

func (s *Site) number(n *harness.Node) int { return slices.Index(s.Nodes, n) + 1 }

// Add puts a node on the next machine.
func (s *Site) Add(n *harness.Node) error {
	s.Nodes = append(s.Nodes, n)
	n.Wrapper = []string{"bash", "-c", withSettings, s.File(n, "")}
	return errors.Join(s.Install(n), s.Trust(n))
}

// Install replaces a node's /etc/remit with its files from the directory of remit setup.
func (s *Site) Install(n *harness.Node) error {
	if err := os.RemoveAll(s.File(n, "")); err != nil {
		return err
	}
	return os.CopyFS(s.File(n, ""), os.DirFS(s.Cluster(fmt.Sprint("node", s.number(n)))))
}

// Trust gives the current ca.pem to the clients of a node.
func (s *Site) Trust(n *harness.Node) error { return n.Trust(s.Cluster("ca.pem")) }

// Blocks returns the shell blocks in a section of a page.
func Blocks(page, heading string) (blocks []string, err error) {
	text, err := os.ReadFile(page)
	if err != nil {
		return nil, err
	}
	_, section, _ := strings.Cut(string(text), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for _, match := range shellBlock.FindAllStringSubmatch(section, -1) {
		blocks = append(blocks, match[1])
	}
	if len(blocks) == 0 {
		return nil, fmt.Errorf("%s has no commands under %q", page, heading)
	}
	return blocks, nil
}

// Run runs a block on the workstation, with its loops over all machines. The context also kills the nodes that it restarts.
func (s *Site) Run(ctx context.Context, block string) error {
	var numbers, addresses []string
	for i, n := range s.Nodes {
		numbers = append(numbers, strconv.Itoa(i+1))
		addresses = append(addresses, n.GRPC)
	}
	script := "binary=$0; addresses=(\"$@\")" + functions + strings.ReplaceAll(block, " in 1 2 3;", " in "+strings.Join(numbers, " ")+";")
	cmd := harness.Command(ctx, nil, "bash", append([]string{"-e", "-o", "pipefail", "-c", script, s.Binary}, addresses...)...)
	cmd.Dir = s.Dir
	var output bytes.Buffer
	cmd.Stdout = &output
	cmd.Stderr = &output

	requests, requestWriter, err := os.Pipe()
	if err != nil {
		return err
	}
	defer requests.Close()
	replyReader, replies, err := os.Pipe()
	if err != nil {
		return errors.Join(err, requestWriter.Close())
	}
	cmd.ExtraFiles = []*os.File{requestWriter, replyReader}
	if err := errors.Join(cmd.Start(), requestWriter.Close(), replyReader.Close()); err != nil {
		return errors.Join(err, replies.Close())
	}
	restartErr := s.serveRestarts(ctx, requests, replies)
	if err := errors.Join(restartErr, replies.Close(), cmd.Wait()); err != nil {
		return fmt.Errorf("%s\n%w:\n%s", block, err, &output)
	}
	return nil
}

// serveRestarts restarts nodes until the script ends.
func (s *Site) serveRestarts(ctx context.Context, requests, replies *os.File) error {
	lines := bufio.NewScanner(requests)
	for lines.Scan() {
		number, err := strconv.Atoi(lines.Text())
		if err != nil {
			return err
		}
		if err := s.Restart(ctx, s.Nodes[number-1]); err != nil {
			return err
		}
		if _, err := replies.WriteString("\n"); err != nil {
			return err
		}
	}
	return lines.Err()
}

// Restart shuts a node down gracefully, and starts it with the current files of its machine.
func (s *Site) Restart(ctx context.Context, n *harness.Node) error {
	if err := errors.Join(n.Stop(), s.Trust(n)); err != nil {
		return err
	}
	return n.StartReady(ctx)
}
