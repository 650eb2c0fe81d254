package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/peercache/peercache/tests/tools/fleet"
)

// errNoNetworks is why the trials with a split are skipped.
var errNoNetworks = errors.New("cannot create network namespaces: want Linux, root and the ip command")

const (
	prefix = "pcchaos"
	group  = "77077" // of all links, to remove them together
	// 198.18.0.0/15 is reserved for network tests (RFC 2544).
	subnet = "198.18.77."
	// nowhere is a hardware address that no interface has. Packets to it are lost silently.
	nowhere = "02:00:00:00:00:fe"
)

// createNetworks creates a network namespace for each node, and a bridge that connects them and this
// process. It returns errNoNetworks if this machine does not allow it.
func createNetworks(ctx context.Context, count int) error {
	if _, err := exec.LookPath("ip"); err != nil || os.Geteuid() != 0 {
		return errNoNetworks
	}
	_ = removeNetworks() // what an earlier run left
	if err := ip(ctx, "netns add "+prefix+"1"); err != nil {
		return fmt.Errorf("%w: %w", errNoNetworks, err)
	}
	commands := []string{
		"link add " + prefix + " group " + group + " type bridge",
		"addr add " + subnet + "254/24 dev " + prefix,
		"link set " + prefix + " up",
	}
	for i := 1; i <= count; i++ {
		if i > 1 {
			commands = append(commands, fmt.Sprint("netns add ", prefix, i))
		}
		ns, port := fmt.Sprint(prefix, i), fmt.Sprint(prefix, "-", i)
		commands = append(commands,
			fmt.Sprintf("link add %s group %s type veth peer name eth0 netns %s", port, group, ns),
			fmt.Sprintf("link set %s master %s up", port, prefix),
			fmt.Sprintf("-n %s addr add %s%d/24 dev eth0", ns, subnet, i),
			fmt.Sprintf("-n %s link set eth0 up", ns),
			fmt.Sprintf("-n %s link set lo up", ns))
	}
	if err := ip(ctx, commands...); err != nil {
		return errors.Join(err, removeNetworks())
	}
	return nil
}

// placeOf returns the namespace and the address of node "n3", the third ones.
func placeOf(node string) (namespace, addr string) {
	number := strings.TrimPrefix(node, "n")
	return prefix + number, subnet + number
}

// inNetwork runs a node in its namespace.
func inNetwork(node string) (command []string, bind string) {
	namespace, addr := placeOf(node)
	return []string{"ip", "netns", "exec", namespace}, addr
}

// cut silently drops all packets between two sides.
func cut(ctx context.Context, a, b []*fleet.Node) error {
	var commands []string
	for _, x := range a {
		for _, y := range b {
			here, addr := placeOf(x.Name)
			there, other := placeOf(y.Name)
			for namespace, lost := range map[string]string{here: other, there: addr} {
				commands = append(commands, fmt.Sprintf("-n %s neigh replace %s dev eth0 lladdr %s nud permanent", namespace, lost, nowhere))
			}
		}
	}
	return ip(ctx, commands...)
}

// heal ends the cut.
func heal(ctx context.Context, nodes []*fleet.Node) error {
	var commands []string
	for _, n := range nodes {
		namespace, _ := placeOf(n.Name)
		commands = append(commands, "-n "+namespace+" neigh flush dev eth0 nud permanent")
	}
	return ip(ctx, commands...)
}

// removeNetworks removes all namespaces and links.
func removeNetworks() error {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	err := ip(ctx, "link del group "+group) // the kernel would remove them some time after their namespaces
	list, listErr := exec.CommandContext(ctx, "ip", "netns", "list").Output()
	err = errors.Join(err, listErr)
	for line := range strings.Lines(string(list)) {
		if name := strings.Fields(line)[0]; strings.HasPrefix(name, prefix) {
			err = errors.Join(err, ip(ctx, "netns del "+name))
		}
	}
	return err
}

// ip runs the ip command with each of these arguments, until one fails.
func ip(ctx context.Context, commands ...string) error {
	for _, c := range commands {
		if out, err := exec.CommandContext(ctx, "ip", strings.Fields(c)...).CombinedOutput(); err != nil {
			return fmt.Errorf("ip %s: %w: %s", c, err, bytes.TrimSpace(out))
		}
	}
	return nil
}
