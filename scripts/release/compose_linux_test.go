package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/types"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// The three services of compose.yaml become ready and form one cluster, with the secrets that the page tells to make.
func TestCompose(t *testing.T) {
	image, config := loadImage(t)
	root, folder := unpack(t, image), t.TempDir()
	project, err := loader.LoadWithContext(context.Background(), types.ConfigDetails{
		WorkingDir: folder, ConfigFiles: []types.ConfigFile{{Filename: "compose.yaml", Content: []byte(read(t, "compose.yaml"))}},
		Environment: types.Mapping{"REMIT_VERSION": testVersion},
	}, func(o *loader.Options) { o.SetProjectName("remit", true) })
	if err != nil {
		t.Fatal(err)
	}
	makeSecrets(t, &container{t: t, root: root, user: "1000:0", env: config.Config.Env}, filepath.Join(folder, "secrets"))

	names := project.ServiceNames()
	networks, hosts := connect(t, names)
	containers := map[string]*container{}
	processes := map[string]*exec.Cmd{}
	for _, name := range names {
		service := project.Services[name]
		if want := imageName + ":" + testVersion; service.Image != want || !service.ReadOnly {
			t.Errorf("%s: image %s, read-only %t", name, service.Image, service.ReadOnly)
		}
		c := &container{t: t, root: root, user: config.Config.User, env: config.Config.Env, network: networks[name]}
		for variable, value := range service.Environment {
			c.env = append(c.env, variable+"="+*value)
		}
		c.mount(hosts, "/etc/hosts", "ro")
		for _, secret := range service.Secrets {
			c.mount(project.Secrets[secret.Source].File, "/run/secrets/"+secret.Source, "ro")
		}
		for _, volume := range service.Volumes {
			data := t.TempDir() // as an engine does, it gives a new volume the owner of the image's folder
			command(t, "cp", "-a", "-T", filepath.Join(root, volume.Target), data)
			c.mount(data, volume.Target)
		}
		containers[name], processes[name] = c, start(t, c.command(append(config.Config.Entrypoint, config.Config.Cmd...)...))
	}
	for name, process := range processes {
		check := project.Services[name].HealthCheck.Test[1:]
		err := harness.Retry(t.Context(), 3*time.Minute, 200*time.Millisecond, name+" is not healthy", func() error {
			_, err := harness.Run(inside(process, containers[name].env, check...))
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	members := inside(processes["remit-1"], []string{
		"REMIT_KEY=" + strings.TrimSpace(read(t, folder, "secrets", "root-key")), "REMIT_TLS_CA=/run/secrets/ca.pem",
	}, "/usr/bin/remit", "members", "--addr", "localhost:7601")
	output, err := members.CombinedOutput()
	if err != nil || strings.Count(string(output), testVersion) != len(names) {
		t.Errorf("remit members: %v\n%s", err, output)
	}
}

// makeSecrets does what the first lines of compose.yaml say.
func makeSecrets(t *testing.T, c *container, folder string) {
	t.Helper()
	if err := os.Mkdir(folder, 0o700); err != nil {
		t.Fatal(err)
	}
	command(t, "sh", "-c", `cd "$0" && openssl rand -hex 32 >root-key && openssl rand -base64 32 >gossip-key && chown -R 1000 .`, folder)
	c.mount(folder, "/secrets")
	if output, err := c.command("/usr/bin/remit", "cert", "ca", "--dir", "/secrets").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	command(t, "sh", "-c", `chmod 644 "$0"/*`, folder)
}

// connect makes a network for each container, and one that connects them. The file hosts has their names.
func connect(t *testing.T, names []string) (networks map[string]string, hosts string) {
	t.Helper()
	if _, err := exec.LookPath("ip"); err != nil {
		t.Skip("there is no ip: install iproute2")
	}
	add := func(name string) string {
		network := fmt.Sprintf("remit-%d-%s", os.Getpid(), name)
		command(t, "ip", "netns", "add", network)
		t.Cleanup(func() { command(t, "ip", "netns", "delete", network) })
		return network
	}
	between := add("switch")
	command(t, "ip", "-n", between, "link", "add", "switch", "type", "bridge")
	command(t, "ip", "-n", between, "link", "set", "switch", "up")
	lines := "127.0.0.1 localhost\n"
	networks = map[string]string{}
	for i, name := range names {
		network, port, address := add(name), fmt.Sprintf("port%d", i), fmt.Sprintf("10.77.0.%d", i+1)
		command(t, "ip", "-n", network, "link", "add", "eth0", "type", "veth", "peer", "name", port, "netns", between)
		command(t, "ip", "-n", between, "link", "set", port, "master", "switch", "up")
		command(t, "ip", "-n", network, "address", "add", address+"/24", "dev", "eth0")
		command(t, "ip", "-n", network, "link", "set", "eth0", "up")
		command(t, "ip", "-n", network, "link", "set", "lo", "up")
		networks[name] = network
		lines += address + " " + name + "\n"
	}
	hosts = filepath.Join(t.TempDir(), "hosts")
	if err := os.WriteFile(hosts, []byte(lines), 0o644); err != nil {
		t.Fatal(err)
	}
	return networks, hosts
}

// start runs a command until the test ends, and shows its output if the test fails.
func start(t *testing.T, cmd *exec.Cmd) *exec.Cmd {
	t.Helper()
	process, err := harness.Start(cmd)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		process.Kill()
		if t.Failed() {
			t.Logf("%s%s", &process.Stdout, &process.Stderr)
		}
	})
	return cmd
}

// inside runs a program in a container that runs, as docker exec does.
func inside(process *exec.Cmd, env []string, args ...string) *exec.Cmd {
	enter := []string{"--target", fmt.Sprint(process.Process.Pid), "--mount", "--net", "--root", "--wd", "--setuid", "65532", "--setgid", "65532", "--"}
	cmd := exec.Command("nsenter", append(enter, args...)...)
	cmd.Env = env
	return cmd
}
