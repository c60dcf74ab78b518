package linuxpackage

import (
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

const rootKey = "0123456789abcdef0123456789abcdef"

// fillIn does what a settings file asks for: it takes away the # before settings, and writes their values.
func (m *machine) fillIn(path string, settings map[string]string) {
	m.t.Helper()
	text := m.read(path)
	for name, value := range settings {
		line := regexp.MustCompile("(?m)^#?" + name + "=.*$")
		place := line.FindStringIndex(text)
		if place == nil {
			m.t.Fatalf("%s has no line for %s", path, name)
		}
		text = text[:place[0]] + name + "=" + value + text[place[1]:]
	}
	m.write(path, text)
}

const ready = "curl --silent --fail --max-time 5 http://127.0.0.1:7600/readyz"

func TestService(t *testing.T) {
	needMachines(t)
	remit, err := filepath.Abs("../../../bin/remit")
	if err != nil {
		t.Fatal(err)
	}
	dist := t.TempDir()
	for _, version := range []string{"0.1.0", "0.2.0"} {
		if err := Build(program(t, remit, version), dist); err != nil {
			t.Fatal(err)
		}
	}
	layNetwork(t)
	t.Run("deb", func(t *testing.T) {
		t.Parallel()
		m := newMachine(t, "debian", "10.0.0.10")
		m.copy(dist+"/remit_0.1.0_amd64.deb", "/root")
		m.copy(dist+"/remit_0.2.0_amd64.deb", "/root")
		// In a container, nobody runs services.
		m.run(`unshare --mount sh -ec "mount -t tmpfs run /run
			dpkg --install /root/remit_0.1.0_amd64.deb
			test -e /etc/remit/remit.env
			dpkg --install /root/remit_0.2.0_amd64.deb
			dpkg --purge remit"`)
		m.run("test ! -e /etc/remit && test ! -e /var/lib/remit")
		m.live("dpkg --install /root/remit_0.1.0_amd64.deb", "dpkg --install /root/remit_0.2.0_amd64.deb")

		m.removed(m.run("dpkg --remove remit 2>&1"))
		m.want("stat --format '%U:%G %a' /etc/remit/remit.env", "root:remit 640")
		m.removed(m.run("dpkg --purge remit 2>&1"))
		m.run("test ! -e /etc/remit")
	})
	t.Run("rpm", func(t *testing.T) {
		t.Parallel()
		m := newMachine(t, "fedora", "10.0.0.20")
		m.copy(dist+"/remit-0.1.0-1.x86_64.rpm", "/root")
		m.copy(dist+"/remit-0.2.0-1.x86_64.rpm", "/root")
		// The machine is a Debian, whose packages rpm does not know.
		m.live("rpm --install --nodeps /root/remit-0.1.0-1.x86_64.rpm", "rpm --upgrade --nodeps /root/remit-0.2.0-1.x86_64.rpm")

		m.removed(m.run("rpm --erase remit 2>&1"))
		m.want("stat --format '%U:%G %a' /etc/remit/remit.env", "root:remit 640")
	})
	t.Run("by hand", func(t *testing.T) {
		t.Parallel()
		m := newMachine(t, "byhand", "10.0.0.30")
		m.copy(dist+"/remit_0.2.0_amd64.deb", "/root")
		m.replaceInstallationByHand(remit, "dpkg --install /root/remit_0.2.0_amd64.deb")
	})
	t.Run("cluster", func(t *testing.T) { testUpgradeOfCluster(t, remit, dist+"/remit_0.2.0_amd64.deb") })
}

// live plays the life of a node on one machine.
func (m *machine) live(install, upgrade string) {
	m.t.Helper()
	m.run(install)
	m.want("systemctl is-enabled remit", "disabled")
	m.want("systemctl is-active remit", "inactive")
	m.want("stat --format '%n %U:%G %a' /etc/remit /etc/remit/remit.env /var/lib/remit /var/log/remit", strings.Join([]string{
		"/etc/remit root:remit 750", "/etc/remit/remit.env root:remit 640", "/var/lib/remit remit:remit 700", "/var/log/remit remit:remit 750",
	}, "\n"))
	m.run("systemd-analyze verify /usr/lib/systemd/system/remit.service")

	// Without settings, the node says what it needs, and waits for it.
	m.run("systemctl start remit")
	m.await("the journal says what is missing", "journalctl --unit remit | grep 'belongs to no cluster yet'")
	m.want("systemctl show remit --property NRestarts,ActiveState", "NRestarts=0\nActiveState=active")
	m.await("systemctl status says it, too", "systemctl show remit --property StatusText | grep 'not ready: .*cluster'")

	m.fillIn("/etc/remit/remit.env", map[string]string{
		"REMIT_BOOTSTRAP_EXPECT": "1", "REMIT_ROOT_KEY": rootKey, "REMIT_AUDIT_LOG": "/var/log/remit/audit.jsonl",
	})
	m.run("systemctl restart remit && systemctl enable remit")
	m.await("the node is ready", ready)
	m.run("remit permission create document.read --key " + rootKey)
	m.secure("remit")

	process := m.run("systemctl show remit --property MainPID")
	m.run("systemctl reload remit")
	m.await("the node is ready after a reload", ready)
	m.want("systemctl show remit --property MainPID", process)
	m.rotate()
	m.backUp()

	m.reboot()
	m.await("the node is ready after a restart of the machine", ready)
	m.run("remit permission get document.read --key " + rootKey)

	m.run("systemctl stop remit && mv /var/lib/remit /var/lib/unmounted && systemctl start remit")
	m.await("the node waits for its disk", "journalctl --unit remit | grep 'although it has held a cluster'")
	m.run("systemctl stop remit && rm -r /var/lib/remit && mv /var/lib/unmounted /var/lib/remit && systemctl start remit")
	m.await("the node is ready with its disk", ready)

	m.startRelay()
	relay := m.run("systemctl show remit-relay --property MainPID")

	settings := m.run("cat /etc/remit/*.env")
	process = m.run("systemctl show remit --property MainPID")
	m.run(upgrade + " </dev/null")
	m.await("the node is ready after an upgrade", ready)
	if m.run("systemctl show remit --property MainPID") == process {
		m.t.Error("the upgrade left the old program running")
	}
	if m.run("systemctl show remit-relay --property MainPID") == relay {
		m.t.Error("the upgrade left the old relay running")
	}
	m.deliver("ben")
	if m.run("cat /etc/remit/*.env") != settings {
		m.t.Error("the upgrade changed the settings")
	}
	m.run("remit permission get document.read --key " + rootKey)
}

// replaceInstallationByHand changes to the package as docs/operations/upgrade.md says. The node has its data on another disk,
// and gets a port below 1024.
func (m *machine) replaceInstallationByHand(remit, install string) {
	m.t.Helper()
	m.run("useradd --system --create-home remit && mkdir -p /etc/remit /data/remit && chown remit /etc/remit /data/remit")
	m.copy(remit, "/usr/local/bin")
	m.run("chmod 755 /usr/local/bin/remit")
	m.write("/etc/remit/node.env", "REMIT_DATA_DIR=/data/remit\nREMIT_BOOTSTRAP_EXPECT=1\nREMIT_ROOT_KEY="+rootKey+"\n")
	m.write("/etc/systemd/system/remit.service", `[Service]
User=remit
EnvironmentFile=/etc/remit/node.env
ExecStart=/usr/local/bin/remit serve
Restart=always
[Install]
WantedBy=multi-user.target
`)
	m.run("systemctl daemon-reload && systemctl enable --now remit")
	m.await("the old service is ready", ready)
	m.run("/usr/local/bin/remit permission create document.read --key " + rootKey)

	process := m.run("systemctl show remit --property MainPID")
	m.run(install)
	m.want("systemctl show remit --property MainPID", process)

	m.run("mkdir /etc/systemd/system/remit.service.d")
	m.write("/etc/systemd/system/remit.service.d/override.conf", `[Unit]
RequiresMountsFor=/data
[Service]
ReadWritePaths=/data/remit
CapabilityBoundingSet=CAP_NET_BIND_SERVICE
AmbientCapabilities=CAP_NET_BIND_SERVICE
`)
	m.run(`set -e
		mv /etc/remit/node.env /etc/remit/remit.env
		echo REMIT_HTTP_ADDR=127.0.0.1:80 >>/etc/remit/remit.env
		chown -R root:remit /etc/remit && chmod -R u=rwX,g=rX,o= /etc/remit
		rm /etc/systemd/system/remit.service /usr/local/bin/remit
		systemctl daemon-reload && systemctl reenable remit && systemctl restart remit`)
	m.await("the service of the package is ready", "curl --silent --fail --max-time 5 http://127.0.0.1/readyz")
	m.run("/usr/bin/remit permission get document.read --key " + rootKey)
	m.want("systemctl show remit --property FragmentPath,UnitFileState", "FragmentPath=/lib/systemd/system/remit.service\nUnitFileState=enabled")
}

// secure reads how much the service may do: from 0, nothing, to 10.
func (m *machine) secure(unit string) {
	m.t.Helper()
	report := m.output("systemd-analyze security --no-pager " + unit)
	level := regexp.MustCompile(`exposure level for \S+: ([0-9.]+)`).FindStringSubmatch(report)
	if level == nil {
		m.t.Fatalf("systemd-analyze security: %s", report)
	}
	if exposure, err := strconv.ParseFloat(level[1], 64); err != nil || exposure > 2 {
		m.t.Errorf("the service may do more than it needs: %s", report)
	}
}

// rotate lets logrotate rename the audit log, and waits until the node writes a new one.
func (m *machine) rotate() {
	m.t.Helper()
	m.await("the audit log has a change", "grep document.read /var/log/remit/audit.jsonl")
	m.run("logrotate --force /etc/logrotate.d/remit")
	// The node may write to the old file for a second.
	m.await("there is a new audit log", "remit permission create p$(date +%s%N) --key "+rootKey+" && test -s /var/log/remit/audit.jsonl")
	m.run("grep document.read /var/log/remit/audit.jsonl.1")
}

// backUp turns on backups to the directory that the service's sandbox allows, and verifies them.
func (m *machine) backUp() {
	m.t.Helper()
	m.run("install -d -o remit -g remit /var/backups/remit")
	m.fillIn("/etc/remit/remit.env", map[string]string{
		"REMIT_BACKUP_URL": "/var/backups/remit", "REMIT_BACKUP_RETENTION": "14d",
		"REMIT_BACKUP_PUBLIC_KEY": m.run("remit backup keygen /root/backup-key.txt 2>/dev/null"),
	})
	m.run("systemctl restart remit")
	m.await("the node is ready with backups", ready)
	m.run("remit permission create backed.up --key " + rootKey)
	m.await("the backup has a log segment", "ls /var/backups/remit/*/*/log/*.age")
	m.await("the backup is valid", "remit backup verify /var/backups/remit --private-key /root/backup-key.txt --key "+rootKey)
}

// removed looks at what is left, and at what the package said about it.
func (m *machine) removed(said string) {
	m.t.Helper()
	m.want("pgrep --exact remit", "")
	m.want("find /etc/systemd/system -name 'remit*'", "")
	m.run("test ! -e /usr/bin/remit && test -s /var/lib/remit/raft.db && test -s /var/log/remit/audit.jsonl && getent passwd remit")
	if !strings.Contains(said, "rm -r /var/lib/remit") {
		m.t.Errorf("it does not say where the data is:\n%s", said)
	}
}
