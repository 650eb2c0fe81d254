// Package sim plays plans of faults on whole clusters, while workloads use every feature and check its promises.
//
// A plan is a short text. A seed draws one, and you can write your own:
//
//	go test -tags long -v -run 'TestSim$' ./tests/cluster/sim -plan 'start a b c; partition c; 3s; start d; heal'
//
// "make sim" runs seeds so that they replay, and shrinks a plan that fails. Once the fault is mended, keep
// that plan as a .txt file in testdata.
//
//	sim_test.go         runs seeds and plans, and shrinks them
//	grammar_test.go     lists and explains all steps and settings
//	parse_test.go       reads the text of a plan
//	plan_test.go        a plan, and its settings
//	steps_test.go       plays a step, and has the faults of processes
//	calls_test.go       the steps that make calls, and expect something
//	audits_test.go      the steps that demand something at one point of a run
//	reports_test.go     the steps that check Stats and logs
//	stops_test.go       the steps that stop all nodes, and start them again
//	bursts_test.go      draws bursts of large values on narrow links, and counts the loads
//	written_test.go     plays the plans in testdata
//	draw_test.go        draws a plan from a seed
//	draw_usual_test.go  draws what users run, and the faults that the guarantees cover
//	draw_pods_test.go   adds the ends of pods and wrong lookups to a drawn plan
//	draw_tcp_test.go    turns its partitions into faults that let gossip through
//	lasting_test.go     draws plans whose faults never end
//	world_test.go       one run, from its start to its verdict
//	processes_test.go   starts, pauses and ends the nodes
//	network_test.go     the faults of links
//	lookups_test.go     what Discover returns, and its faults
//	monitor_test.go     notes when the cluster splits, and when it is whole again
//	exceptions_test.go  says when docs/guarantees.md does not promise something
//	excuses_test.go     tests that those exceptions end where the guarantees do
//	edges_test.go       plants a fault just inside and just outside each exception
//	binding_test.go     counts the checks that no exception excuses
//	symptoms_test.go    lists what has gone wrong, even with an excuse
//	heal_test.go        checks that the cluster heals
//	majority_test.go    heals only a majority, and checks that it serves
//	census_test.go      says from the faults alone whether that majority has a quorum
//	outages_test.go     plays both sides of each case in which it may stop, and the remedies
//	workload_test.go    what a workload is, and the list of all
//	history_test.go     checks that the calls on a key are linearizable
//	inbox_test.go       checks what a subscriber gets
//	logouts_test.go     races logouts against slow requests
//	long_*_test.go      locks and sessions that outlast faults
//	sliding_test.go     page views that only extend a session
//	old_values_test.go  removes values that are older than a fault
//	source_test.go      a database, and its transactions
//	work_*_test.go      one workload each
package sim

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
