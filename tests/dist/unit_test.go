//go:build long && linux

package dist

import (
	"bufio"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

const (
	nobody = 65534
	// postinst copies the template to the settings.
	template     = "/usr/share/peercache/settings"
	settingsFile = "/etc/default/peercache"
)

// assignments returns the lines NAME=VALUE of a unit or an environment file.
func assignments(t *testing.T, file string) map[string]string {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]string{}
	for line := range strings.Lines(string(b)) {
		if name, value, ok := strings.Cut(strings.TrimSpace(line), "="); ok && !strings.HasPrefix(name, "#") {
			if name == "Environment" { // a list, which each line adds to
				value = all[name] + " " + value
			}
			all[name] = strings.Trim(value, `"`)
		}
	}
	return all
}

// unitCommand does what systemd does with the package's unit, below root. Only the ports differ: they are free ones.
func unitCommand(t *testing.T, root string) *exec.Cmd {
	t.Helper()
	unit := assignments(t, root+"/lib/systemd/system/peercache.service")
	settings := assignments(t, root+template)
	data := "/var/lib/" + unit["StateDirectory"]
	if unit["Type"] != "notify" || unit["User"] != "peercache" || unit["EnvironmentFile"] != settingsFile || settings["PEERCACHE_DATA_DIR"] != data {
		t.Fatalf("the unit has %v, and the settings are %v", unit, settings)
	}
	settings["PEERCACHE_DATA_DIR"] = root + data
	for _, name := range []string{"PEERCACHE_REDIS", "PEERCACHE_HTTP", "PEERCACHE_BIND"} {
		if !strings.HasPrefix(settings[name], "127.0.0.1:") {
			t.Fatalf("%s is %q: want loopback", name, settings[name])
		}
		settings[name] = "127.0.0.1:0"
	}
	args := strings.Fields(unit["ExecStart"])
	cmd := exec.CommandContext(t.Context(), root+args[0], root+args[1])
	cmd.Dir, cmd.Stderr = root, t.Output()
	cmd.Env = strings.Fields(strings.ReplaceAll(unit["Environment"], "%H", "host"))
	for name, value := range settings {
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	if err := os.MkdirAll(root+data, 0o755); err != nil {
		t.Fatal(err)
	}
	if os.Getuid() == 0 {
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
		if err := os.Chown(root+data, nobody, nobody); err != nil {
			t.Fatal(err)
		}
	}
	return cmd
}

// startUnit returns when the node has told systemd that it is ready, with the address for Redis clients.
func startUnit(t *testing.T, root string, settings ...string) (addr string, stop func()) {
	t.Helper()
	socket := filepath.Join(root, rand.Text())
	systemd, err := net.ListenPacket("unixgram", socket)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = systemd.Close() })
	cmd := unitCommand(t, root)
	cmd.Env = append(cmd.Env, "NOTIFY_SOCKET="+socket)
	cmd.Env = append(cmd.Env, settings...)
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = os.Chmod(socket, 0o666)
	}
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // the test's context has killed it, unless stop has ended it
	var announced struct{ Redis string }
	if err := json.NewDecoder(out).Decode(&announced); err != nil {
		t.Fatalf("the node has not started: %v", err)
	}
	_ = systemd.SetReadDeadline(time.Now().Add(time.Minute))
	for message := make([]byte, 4096); !strings.Contains(string(message), "READY=1"); {
		if _, _, err := systemd.ReadFrom(message); err != nil {
			t.Fatalf("systemd is not told: %v", err)
		}
	}
	return announced.Redis, func() {
		if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
			t.Fatal(err)
		}
		if err := cmd.Wait(); err != nil {
			t.Fatalf("after SIGTERM: %v", err)
		}
	}
}

// expect sends a command of Redis, and compares the first line of the reply.
func expect(t *testing.T, addr, command, want string) {
	t.Helper()
	c, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(time.Minute))
	fmt.Fprint(c, command, "\r\n")
	if got, err := bufio.NewReader(c).ReadString('\n'); got != want+"\r\n" {
		t.Errorf("%s: %q, error %v, want %q", command, got, err, want)
	}
}

func TestUnitKeepsItsEntriesOverARestart(t *testing.T) {
	root := given(t, "PEERCACHE_ROOT")
	addr, stop := startUnit(t, root)
	expect(t, addr, "SET visits 41", "+OK")
	stop()
	addr, stop = startUnit(t, root, "PEERCACHE_DATA_TRUST=15m") // an upgrade keeps the settings of an earlier package
	expect(t, addr, "INCR visits", ":42")
	stop()
}

// Go's runtime ends the process after a SIGQUIT as it does after a panic, or when memory runs out.
func TestUnitRestartsAfterACrash(t *testing.T) {
	root := given(t, "PEERCACHE_ROOT")
	unit := assignments(t, root+"/lib/systemd/system/peercache.service")
	cmd := unitCommand(t, root)
	cmd.Env = append(cmd.Env, "PEERCACHE_DATA_DIR=")
	cmd.Stderr = nil
	cmd.Path, cmd.Args = "/bin/sh", append([]string{"sh", "-c", `ulimit -c "$0" && exec "$@"`, unit["LimitCORE"]}, cmd.Args...)
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err == nil {
		err = json.NewDecoder(out).Decode(new(any))
	}
	if err == nil {
		err = cmd.Process.Signal(syscall.SIGQUIT)
	}
	if err != nil {
		t.Fatal(err)
	}
	err = cmd.Wait()
	if status := fmt.Sprint(cmd.ProcessState.ExitCode()); err == nil || status == unit["RestartPreventExitStatus"] {
		t.Errorf("the node ended with %v, so the unit does not restart it", cmd.ProcessState)
	}
}

// Go's runtime prints a GOMEMLIMIT that it cannot parse, and crashes before the program runs. Without a closing
// quote, systemd gives that variable the rest of the settings.
func TestUnitEndsForGoodOnAWrongMemoryLimit(t *testing.T) {
	const secret = "nobody-may-see-this"
	unit := assignments(t, "../../deploy/debian/peercache.service")
	if unit["ExecStartPre"] != "" {
		t.Fatal("systemd restarts a unit after any failure of ExecStartPre")
	}
	script := "../../deploy/debian/" + filepath.Base(strings.Fields(unit["ExecStart"])[0])
	start := func(limit string) (status, output string) {
		cmd := exec.CommandContext(t.Context(), script, os.Args[0], "-test.run=^$") // any program in Go
		cmd.Env = append(strings.Fields(unit["Environment"]), "GOMEMLIMIT="+limit)
		out, _ := cmd.CombinedOutput() // the status says it
		return fmt.Sprint(cmd.ProcessState.ExitCode()), string(out)
	}
	for _, limit := range []string{"", "off", "448MiB", "1000000000", "900000000B", "900000KiB", "08GiB", "8388607TiB", "9223372036854775807"} {
		if status, out := start(limit); status != "0" || !strings.Contains(out, "PASS") {
			t.Errorf("with %q: status %s, %q", limit, status, out)
		}
	}
	for _, limit := range []string{"448MiB\nPEERCACHE_SECRET=" + secret, "448MB", "448M", "1.5GiB", "MiB", "-1", "Off", "8388608TiB", "9223372036854775808"} {
		status, out := start(limit)
		if status != unit["RestartPreventExitStatus"] || !strings.Contains(out, "want a size") || strings.Contains(out, secret) {
			t.Errorf("with %q: status %s, %q", limit, status, out)
		}
	}
}

func TestLintianFindsNoError(t *testing.T) {
	t.Log(run(t, "", "lintian", "--fail-on", "error", built(t, "*.deb")))
}

// The script runs below a root of its own, and the mount is seen only by it.
func TestPurge(t *testing.T) {
	control := t.TempDir()
	run(t, "", "dpkg-deb", "--control", built(t, "*.deb"), control)
	run(t, control, "ln", "-s", "/bin/true", "deb-systemd-helper") // the machine's own units stay as they are
	const purge = `touch data/entries && DPKG_ROOT=$PWD PATH=$0:$PATH "$0/postrm" purge && find var/lib -mindepth 1`
	newRoot := func() string {
		root := t.TempDir()
		run(t, root, "sh", "-c", "mkdir -p var/lib/peercache && ln -s var/lib/peercache data")
		return root
	}
	if left := run(t, newRoot(), "sh", "-c", purge, control); left != "" {
		t.Errorf("a purge leaves %q", left)
	}
	if err := exec.Command("unshare", "--map-root-user", "--mount", "true").Run(); err != nil {
		t.Skip("a mount point needs a namespace:", err)
	}
	left := run(t, newRoot(), "unshare", "--map-root-user", "--mount", "sh", "-c", "mount -t tmpfs none data && "+purge, control)
	if left != "var/lib/peercache\n" {
		t.Errorf("a purge of a mount point leaves %q", left)
	}
}

func TestPurgeBehindALinkRemovesOnlyOurFiles(t *testing.T) {
	postrm, err := filepath.Abs("../../deploy/debian/postrm")
	if err != nil {
		t.Fatal(err)
	}
	const script = `
		mkdir -p bin var/lib disk/other
		ln -s /bin/true bin/deb-systemd-helper
		(cd disk && touch lock note note.new entries unused-0123456789abcdef unused-photos notes other/entries)
		for target in disk nowhere; do
			ln -s ../../$target var/lib/peercache
			DPKG_ROOT=$PWD PATH=$PWD/bin:$PATH sh "$0" purge
		done
		find disk var ! -type d | sort`
	if left := run(t, t.TempDir(), "sh", "-ec", script, postrm); left != "disk/notes\ndisk/other/entries\ndisk/unused-photos\n" {
		t.Errorf("a purge leaves %q", left)
	}
}

// dpkg asks about a conffile that both the administrator and the package have changed, and fails without a terminal.
func TestSettingsAreNoConffile(t *testing.T) {
	control := t.TempDir()
	run(t, "", "dpkg-deb", "--control", built(t, "*.deb"), control)
	if got, _ := os.ReadFile(control + "/conffiles"); strings.Contains(string(got), settingsFile) { // the list may be absent
		t.Errorf("the conffiles are %q", got)
	}
	if _, err := os.Stat(given(t, "PEERCACHE_ROOT") + settingsFile); err == nil {
		t.Error("the package would overwrite the settings")
	}
}

// The scripts run below a root of their own, and the commands that would change this machine do nothing.
func TestSettingsArePrivateAndSurviveAnUpgrade(t *testing.T) {
	debian, err := filepath.Abs("../../deploy/debian")
	if err != nil {
		t.Fatal(err)
	}
	const script = `
		mkdir -p bin usr/share/peercache
		for command in adduser install systemctl deb-systemd-helper deb-systemd-invoke; do
			ln -s /bin/true bin/$command
		done
		export DPKG_ROOT=$PWD PATH=$PWD/bin:$PATH
		echo shipped >".$1"
		sh "$0/postinst" configure
		stat -c %a ".$2"
		echo edited >>".$2"
		echo newer >".$1"
		sh "$0/postinst" configure 0.13.0
		sh "$0/postrm" remove
		cat ".$2"
		sh "$0/postrm" purge
		find etc -type f`
	if got := run(t, t.TempDir(), "sh", "-ec", script, debian, template, settingsFile); got != "600\nshipped\nedited\n" {
		t.Errorf("the mode, the settings after an upgrade, and the files after a purge: %q", got)
	}
}
