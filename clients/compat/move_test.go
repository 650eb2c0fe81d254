//go:build unix

package compat

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"
)

// keptNode is a node with a data folder, which can be stopped and started again.
type keptNode struct {
	addresses
	dir string
	cmd *exec.Cmd
	out io.Reader
	log strings.Builder // read it only after cmd.Wait
}

// launch does not wait until the node serves, because after a stop of all each waits for the other.
func (n *keptNode) launch(t *testing.T, bind, join string) {
	program, err := buildNode()
	check(t, err)
	cmd := child(t.Context(), program, "-bind", bind, "-join", join, "-redis", "127.0.0.1:0", "-http", "off", "-data-dir", n.dir,
		"-request-timeout", "30s", "-leave-timeout", "1m", "-redis-cache", "PHPREDIS_SESSION:*=logins,keep-deleted=10m")
	cmd.Env, cmd.Stderr = []string{"PEERCACHE_REDIS_PASSWORD=" + password}, &n.log
	n.out, err = cmd.StdoutPipe()
	check(t, err)
	check(t, cmd.Start())
	n.cmd = cmd
	t.Cleanup(func() {
		if _ = cmd.Wait(); t.Failed() && cmd == n.cmd { // the end of the test has killed it
			t.Logf("the log of %s:\n%s", n.dir, &n.log)
		}
	})
}

func (n *keptNode) await(t *testing.T) {
	t.Helper()
	process := n.cmd.Process
	defer time.AfterFunc(patience, func() { _ = process.Kill() }).Stop()
	line, err := bufio.NewReader(n.out).ReadBytes('\n')
	check(t, err)
	check(t, json.Unmarshal(line, &n.addresses))
}

// A site follows docs/moving.md to two nodes, stops both at once, starts them again, and goes back to a Redis.
func TestMoveInStopAndMoveOut(t *testing.T) {
	t.Parallel()
	onlyPeercache(t)
	need(t, "install the Debian packages php-cli and php-redis", "php", "--ri", "redis")
	const script, users = "php/logins.php", 200
	loggedInFrom := func(site pair, first int) {
		t.Helper()
		var want []string
		for user := first; user <= users; user++ {
			want = append(want, fmt.Sprint(user))
		}
		for _, instance := range []string{"REDIS_A", "REDIS_B"} {
			site.expect(t, strings.Join(want, " "), "php", script, instance, "whoami", "1", fmt.Sprint(users))
		}
	}

	old := startRedis(t)
	site := pair{a: old, b: old}
	site.expect(t, "ok", "php", script, "REDIS_A", "login", "1", fmt.Sprint(users))
	site.expect(t, "ok", "php", script, "REDIS_A", "logout", "1", "1")

	a, b := &keptNode{dir: t.TempDir()}, &keptNode{dir: t.TempDir()}
	a.launch(t, "127.0.0.1:0", "")
	a.await(t)
	b.launch(t, "127.0.0.1:0", a.Gossip)
	b.await(t)
	runTool(t, 0, []string{"import", "-dry-run", "-join", a.Gossip, "redis://" + old}, " 199  would be copied")
	runTool(t, 0, []string{"import", "-join", a.Gossip, "redis://" + old}, " 199  copied")
	site = pair{a: a.Redis, b: b.Redis}
	loggedInFrom(site, 2)
	site.expect(t, "ok", "php", script, "REDIS_B", "logout", "2", "20")

	for _, n := range []*keptNode{a, b} {
		check(t, n.cmd.Process.Signal(syscall.SIGTERM))
	}
	check(t, a.cmd.Wait())
	check(t, b.cmd.Wait())
	b.launch(t, b.Gossip, a.Gossip)
	a.launch(t, a.Gossip, b.Gossip)
	a.await(t)
	b.await(t)
	site = pair{a: a.Redis, b: b.Redis}
	loggedInFrom(site, 21)

	runTool(t, 0, []string{"import", "-merge", "-join", a.Gossip, "redis://" + old}, " 0  copied", " 19  not copied: deleted")
	runTool(t, 4, []string{"export", "-join", a.Gossip, "redis://" + old}, "has keys")
	do(t, database(t, old, 0), "FLUSHALL")
	runTool(t, 0, []string{"export", "-join", a.Gossip, "redis://" + old}, " 180  copied")
	loggedInFrom(pair{a: old, b: old}, 21)
}
