package main

import (
	"fmt"
	"time"
)

// backupCounts are given in turn to the trials that name none.
var backupCounts = []int{1, 2, 4}

// trials returns all trials.
func trials(short bool) []trial {
	many, some, restarts, most := 100_000, 100_000, 5, 7
	long, cuts := time.Minute, []time.Duration{5 * time.Second, time.Minute}
	if short {
		many, some, restarts, most = 20_000, 5_000, 3, 3
		long, cuts = 10*time.Second, cuts[:1]
	}
	// One cut ends while the minority is patient, and one after it has dropped the others.
	minorityCuts := []time.Duration{5 * time.Second, max(long, 20*time.Second)}
	return []trial{
		{name: "kill 1 of 7, backups 1", backups: 1, nodes: 7, keys: many, play: killBackups(1)},
		{name: "kill 2 of 7, backups 2", backups: 2, nodes: 7, keys: many, play: killBackups(2)},
		{name: "kill 4 of 6, backups 4", backups: 4, nodes: 6, keys: many, play: killBackups(4)},
		{name: fmt.Sprintf("rolling restart of %d", restarts), nodes: restarts, keys: many, rate: 2000, play: underLoad(rollingRestart)},
		{name: fmt.Sprintf("from 1 to %d and back to 1", most), nodes: 1, keys: some, rate: 2000, play: underLoad(scaleOutAndIn(most))},
		{name: "reboot of 3", nodes: 3, keys: many, rate: 2000, saves: true, play: stopAll},
		{name: "reboot of 3, fence 2", args: []string{"-fence", "2"}, nodes: 3, keys: some, rate: 1000, saves: true, play: stopAll},
		{name: "kill 1 of 5 under load", nodes: 5, keys: many, rate: 2000, play: underLoad(killOne)},
		{name: "broken release beside 5", nodes: 5, keys: some, rate: 500, play: brokenRelease},
		{name: "stop 1 of 5 and wake it", nodes: 5, keys: some, rate: 1000, play: underLoad(freeze(long))},
		{name: "busy machine, 5 nodes", nodes: 5, keys: some, rate: 500, alone: true, play: underLoad(busy(long))},
		{name: "split 3:3", args: []string{"-patience", "off"}, nodes: 6, keys: some, rate: 500, split: true, play: splitAt(3, cuts)},
		{name: "split 5:1", nodes: 6, keys: some, rate: 500, split: true, play: splitAt(5, minorityCuts)},
	}
}
