package setup

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
)

const (
	gossipCommand   = "gossip-key"
	gossipVariable  = "REMIT_GOSSIP_KEY"
	replicaVariable = "REMIT_REPLICA_KEY"
	keyBytes        = 32
	maxGossipKeys   = 8 // that a node accepts
	maxSettingsSize = 1 << 20
)

// keyVariables are the settings that rotate together.
var keyVariables = []string{gossipVariable, replicaVariable}

// keyRotation is the latest rotation of the gossip key, and of the replica key if the cluster has one.
type keyRotation struct {
	progress
	Keys map[string]keyChange `json:"keys,omitempty"` // by variable
	// Retired has the fingerprints of the keys that earlier rotations have removed.
	Retired []string `json:"retired,omitempty"`
}

func fingerprint(key string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(key))) }

func (r *keyRotation) retire(keys []string) {
	for _, key := range keys {
		if sum := fingerprint(key); key != "" && !slices.Contains(r.Retired, sum) {
			r.Retired = append(r.Retired, sum)
		}
	}
}

func splitKeys(value string) []string { return cli.Map(strings.Split(value, ","), strings.TrimSpace) }

// A keyChange replaces the keys of one setting.
type keyChange struct {
	Old []string `json:"old,omitempty"`
	New string   `json:"new"`
}

// after returns the keys that nodes have after a step, with the primary key first.
func (c keyChange) after(s step) []string {
	switch s {
	case stepAdd:
		return append(slices.Clone(c.Old), c.New)
	case stepUse:
		return append([]string{c.New}, c.Old...)
	}
	return []string{c.New}
}

func newKey() string {
	key := make([]byte, keyBytes)
	_, _ = rand.Read(key) // never fails
	return base64.StdEncoding.EncodeToString(key)
}

func newRotateGossipKeyCommand() *cobra.Command {
	var dir, current string
	cmd := &cobra.Command{
		Use:   gossipCommand + " STEP",
		Short: "Replace the gossip key and the replica key in three steps",
		Long: `Runs one step of a rotation of the gossip key, and of the replica key if the nodes have one. It
updates each remit.env in the directory of remit setup, and writes the changed lines to gossip.env.
Put those lines in the settings of every node, and restart the nodes one at a time, before you run
the next step.

The step add generates a key, use makes it the primary key, and retire removes the old one. The step
add takes the old keys from the settings of a running node, which you pass with --current, because
they may have been changed on the machines.`,
		Example: `  ssh root@10.0.0.1 cat /etc/remit/remit.env | remit rotate gossip-key add --dir cluster --current -
  remit rotate gossip-key use --dir cluster
  remit rotate gossip-key retire --dir cluster`,
		Args:      cli.ExactArgs("STEP"),
		ValidArgs: stepNames,
		RunE: func(cmd *cobra.Command, args []string) error {
			wanted, err := parseStep(args[0])
			if err != nil {
				return err
			}
			d, err := openDirectory(dir)
			if err != nil {
				return err
			}
			if err := d.checkOrder(gossipCommand, d.state.Gossip.progress, wanted); err != nil {
				return err
			}
			switch {
			case wanted == stepAdd:
				if err := d.state.Gossip.begin(cmd, current); err != nil {
					return err
				}
			case current != "":
				return cli.Usagef("--current applies only to the step add")
			}
			if err := d.commitKeys(wanted, nil); err != nil {
				return err
			}
			return cli.Printf(cmd, "wrote %s: put its lines in the settings of every node and replica, and restart them one at a time\n%s",
				cli.Name(d.file(keysFile)), d.nextStep(gossipCommand, d.state.Gossip.progress))
		},
	}
	addDirectoryFlag(cmd, &dir)
	cmd.Flags().StringVar(&current, "current", "", "`file` with the settings of a running voter, or - for standard input; required for add")
	cli.MarkFiles(cmd.Flags(), "current")
	return cmd
}

// begin chooses the keys of a rotation. The old ones come from a running node: the directory's could be ones that were retired by hand.
func (r *keyRotation) begin(cmd *cobra.Command, path string) error {
	if path == "" {
		return cli.Usagef("--current is required: pass the remit.env of a running voter, which has the keys that are in use")
	}
	text, err := cli.ReadTextFile(cmd, path, maxSettingsSize)
	if err != nil {
		return err
	}
	settings := envFile(text)
	if err := checkKeysAreInline(settings, "--current"); err != nil {
		return err
	}
	if settings.get(gossipVariable) == "" {
		return cli.Usagef("--current has no %s: pass the remit.env of a running voter", gossipVariable)
	}
	changes := map[string]keyChange{}
	for _, variable := range keyVariables {
		value := settings.get(variable)
		if value == "" {
			continue
		}
		change := keyChange{New: newKey()}
		if previous, ok := r.Keys[variable]; ok && r.Step == stepAdd {
			change.New = previous.New // the step is being repeated, and some nodes may have this key already
		}
		change.Old = slices.DeleteFunc(splitKeys(value), func(key string) bool { return key == change.New })
		if slices.ContainsFunc(change.Old, func(key string) bool { return slices.Contains(r.Retired, fingerprint(key)) }) {
			return cli.Usagef("--current has a retired key in %s: pass the remit.env of a running voter that has finished the last rotation", variable)
		}
		changes[variable] = change
	}
	if err := checkGossipKeys(changes[gossipVariable].Old); err != nil {
		return err
	}
	r.Keys = changes
	return nil
}

func checkGossipKeys(keys []string) error {
	if len(keys) >= maxGossipKeys {
		return cli.Usagef("--current has %d gossip keys, and nodes accept no more than %d: remove those of earlier rotations",
			len(keys), maxGossipKeys)
	}
	for i, key := range keys {
		if decoded, err := base64.StdEncoding.DecodeString(key); err != nil || len(decoded) != keyBytes {
			return cli.Usagef("--current: key %d of %s is invalid: expected %d bytes in base64", i+1, gossipVariable, keyBytes)
		}
	}
	return nil
}

// checkKeysAreInline rejects settings that read a key from a file, in which a retired key would remain.
func checkKeysAreInline(settings envFile, source string) error {
	for _, variable := range keyVariables {
		if settings.get(variable+"_FILE") != "" {
			return &cli.Failure{
				Message: fmt.Sprintf("%s sets %s_FILE, and this command cannot replace the key in that file", source, variable),
				Hint:    fmt.Sprintf("set %s instead, or change the file yourself", variable),
			}
		}
	}
	return nil
}

// commitKeys writes the keys of a step to the nodes' settings and to keysFile, together with other files.
func (d *directory) commitKeys(s step, files update) error {
	rotation := &d.state.Gossip
	if s == stepRetire {
		for variable, change := range rotation.Keys {
			rotation.retire(change.Old)
			rotation.Keys[variable] = keyChange{New: change.New}
		}
	}
	for _, dir := range d.nodeDirs {
		path := filepath.Join(dir, settingsFile)
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		if err := checkKeysAreInline(envFile(text), cli.Name(path)); err != nil {
			return err
		}
		files.addSecret(path, []byte(rotation.setKeys(envFile(text), s)))
	}
	files.addSecret(d.file(keysFile), []byte(rotation.setKeys("", s)))

	rotation.progress = progress{Step: s, Incomplete: true}
	if err := d.commit(files); err != nil {
		return err
	}
	rotation.Incomplete = false
	return d.commit(nil)
}

// setKeys returns settings with the keys of a step. It clears a key that the cluster no longer uses.
func (r *keyRotation) setKeys(settings envFile, s step) envFile {
	for _, variable := range keyVariables {
		if change, ok := r.Keys[variable]; ok {
			settings = settings.set(variable, strings.Join(change.after(s), ","))
		} else if settings.get(variable) != "" {
			settings = settings.set(variable, "")
		}
	}
	return settings
}
