package links

import (
	"fmt"
	"os/exec"
	"strings"
)

// The commands of this file change the network of the process that runs them. Each such process has its own.

// run runs commands whose words are separated by spaces.
func run(commands ...string) error {
	for _, command := range commands {
		words := strings.Fields(command)
		if out, err := exec.Command(words[0], words[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w: %s", command, err, out)
		}
	}
	return nil
}

func addressOf(index int) string { return fmt.Sprint("10.77.0.", index+1) }

func addSwitch() error { return run("ip link add name switch up type bridge") }

// addCable connects a process to the switch.
func addCable(index, pid int) error {
	return run(
		fmt.Sprintf("ip link add name port%d type veth peer name uplink netns %d", index, pid),
		fmt.Sprintf("ip link set dev port%d master switch up", index),
	)
}

// plugIn gives this process its address at the end of its cable.
func plugIn(index int) error {
	return run("ip link set dev lo up", "ip address add "+addressOf(index)+"/24 dev uplink", "ip link set dev uplink up")
}

// limit limits what this process sends.
func limit(megabits int) (any, error) {
	return nil, run(fmt.Sprintf("tc qdisc replace dev uplink root tbf rate %dmbit burst 64kb latency 50ms", megabits))
}
