package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/peercache/peercache/tests/tools/fleet"
)

// errNoNetworks is why the trials with a split are skipped.
var errNoNetworks = errors.New("cannot create network namespaces: want Linux, root and the ip command")

// nowhere is a hardware address that no interface has. Packets to it are lost silently.
const nowhere = "02:00:00:00:00:fe"

// network has a namespace for each node of a trial, and a bridge that connects them and this process.
type network struct {
	prefix string // of all names
	group  string // of all links, to remove them together
	subnet string
	claim  net.Listener // keeps other trials from these three, also those of other processes
}

// claimNetwork finds a number that no trial uses. The kernel releases an abstract socket when its process ends.
func claimNetwork() (w *network, err error) {
	for number := 100; number < 200; number++ {
		// 198.18.0.0/15 is reserved for network tests (RFC 2544).
		w = &network{prefix: fmt.Sprint("pctrial", number), group: fmt.Sprint(77000 + number), subnet: fmt.Sprint("198.19.", number, ".")}
		w.claim, err = net.Listen("unix", "@"+w.prefix)
		if err == nil {
			return w, nil
		}
	}
	return nil, fmt.Errorf("no network is free: %w", err)
}

// createNetwork returns a network for so many nodes, or errNoNetworks if this machine does not allow it.
func createNetwork(ctx context.Context, count int) (*network, error) {
	if _, err := exec.LookPath("ip"); err != nil || os.Geteuid() != 0 {
		return nil, errNoNetworks
	}
	w, err := claimNetwork()
	if err != nil {
		return nil, err
	}
	_ = w.remove() // what an earlier run left
	if err := w.create(ctx, count); err != nil {
		_ = w.close() // fails if nothing was created
		return nil, err
	}
	return w, nil
}

func (w *network) create(ctx context.Context, count int) error {
	prefix, group, subnet := w.prefix, w.group, w.subnet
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
	return ip(ctx, commands...)
}

// placeOf returns the namespace and the address of node "n3", the third ones.
func (w *network) placeOf(node string) (namespace, addr string) {
	number := strings.TrimPrefix(node, "n")
	return w.prefix + number, w.subnet + number
}

// wrap runs a node in its namespace.
func (w *network) wrap(node string) (command []string, bind string) {
	namespace, addr := w.placeOf(node)
	return []string{"ip", "netns", "exec", namespace}, addr
}

// cut silently drops all packets between two sides.
func (w *network) cut(ctx context.Context, a, b []*fleet.Node) error {
	return w.changeAll(ctx, slices.Concat(a, b), func(n *fleet.Node) (commands string) {
		others := a
		if slices.Contains(a, n) {
			others = b
		}
		for _, other := range others {
			_, addr := w.placeOf(other.Name)
			commands += fmt.Sprintf("neigh replace %s dev eth0 lladdr %s nud permanent\n", addr, nowhere)
		}
		return commands
	})
}

// heal ends the cut.
func (w *network) heal(ctx context.Context, nodes []*fleet.Node) error {
	return w.changeAll(ctx, nodes, func(*fleet.Node) string { return "neigh flush dev eth0 nud permanent\n" })
}

// changeAll runs commands of ip in the namespaces of all nodes at once, so that a cut has one beginning and one end.
func (w *network) changeAll(ctx context.Context, nodes []*fleet.Node, commands func(*fleet.Node) string) error {
	errs := make([]error, len(nodes))
	var running sync.WaitGroup
	for i, n := range nodes {
		namespace, _ := w.placeOf(n.Name)
		cmd := exec.CommandContext(ctx, "ip", "-n", namespace, "-batch", "-")
		cmd.Stdin = strings.NewReader(commands(n))
		running.Go(func() { // ends with the command
			if out, err := cmd.CombinedOutput(); err != nil {
				errs[i] = fmt.Errorf("ip in %s: %w: %s", namespace, err, bytes.TrimSpace(out))
			}
		})
	}
	running.Wait()
	return errors.Join(errs...)
}

func (w *network) close() error { return errors.Join(w.remove(), w.claim.Close()) }

// remove removes all namespaces and links.
func (w *network) remove() error {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	err := ip(ctx, "link del group "+w.group) // the kernel would remove them some time after their namespaces
	list, listErr := exec.CommandContext(ctx, "ip", "netns", "list").Output()
	err = errors.Join(err, listErr)
	for line := range strings.Lines(string(list)) {
		if name := strings.Fields(line)[0]; strings.HasPrefix(name, w.prefix) {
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
