# "make help" lists the targets. CONTRIBUTING.md says which tests run when.

GO ?= go
# The commits of the releases, oldest first. Their programs keep working, and their clusters can be upgraded.
RELEASED ?= 2a4b806 edcd6f76 1c2f73c4 7c2e5f11 e118b8c5 f2bc55a9 daa9a544 614dbeec 338b518b 904861ce

# The go command, with the deliberate mistakes of testdata/mistakes built in.
MISTAKES = $(GO) run ./tests/tools/mistakes/go
# The node, and those of its packages whose tests run as tests of whole clusters.
NODE = ./internal/node $(addprefix ./internal/node/,client listing loading typedcache waiting)
# The tests of whole clusters. With fewer slots, their simulations see more.
CLUSTERS = $(NODE) ./tests/cluster/...
# The tests that make test leaves to make stories. With their build, they take over a third of go test ./...
STORIES = $(NODE) $(addprefix ./tests/cluster/,calls failures loads membership patience restart) ./internal/usersessions ./tests/chaos/...
except = $(GO) list ./... | grep -vxF "$$($(GO) list $(1))"
FEWSLOTS = -overlay testdata/fewslots.json

# A target whose name has only letters and hyphens is no file.
.PHONY: $(shell grep -oE '^[a-z-]+:' Makefile | tr -d :)
.DEFAULT_GOAL = test

EVERYDAY = demo|up|quick|test|stories|test-long|test-nightly|test-vendure|test-clients|sim|chaos|dist|deb|vendure-packages
help:
	@awk -F ':.* ## ' '/^($(if $(ALL),[a-z-]+,$(EVERYDAY))):.* ## / { printf "  %-22s%s\n", $$1, $$2 }' Makefile
	@$(if $(ALL),true,echo 'With ALL=1, this lists the rarer targets too.')

## See it work

demo: ## three processes play a story and check it; in a terminal, make up follows
	$(GO) run ./tests/demo -go "$(GO)"

up: ## the same three nodes, kept running, with a web page that shows them
	$(GO) run ./tests/demo -go "$(GO)" -up

## Test (CI or its scheduled job runs all of these)

quick: vet ## all code builds and passes vet, and the documents' examples and links are right
	PEERCACHE_TESTS=long $(GO) test -vet=off -count=1 -skip '^TestDocumentCommands$$' ./tests/docs

# Many tests only wait, so more packages run at a time than there are processors.
PACKAGES_AT_ONCE ?= $(shell expr $$(nproc 2>/dev/null || getconf _NPROCESSORS_ONLN) + 2)
test: ## the everyday tests, except the stories; a second run repeats only what has changed
	$(GO) test -vet=off -p $(PACKAGES_AT_ONCE) $(ARGS) $$($(call except,$(STORIES)))

stories: ## the rest of go test ./...: single cases of calls and faults in whole clusters
	$(GO) test -vet=off -p $(PACKAGES_AT_ONCE) $(ARGS) $(STORIES)

test-long: test stories ## make test, make stories, and the long tests
	$(MAKE) -j2 virtual-time vet
	$(MAKE) real-time

NIGHTLY = clusters seeds search mistakes race upgrade fuzz others
test-nightly: $(NIGHTLY:%=nightly-%) ## what takes too long for each change; nightly-clusters, -seeds, -search, -mistakes, -race, -upgrade, -fuzz and -others also run alone

nightly-clusters:
	PEERCACHE_TESTS=slow $(TEST) $(CLUSTERS)
	$(MAKE) sim-long

nightly-seeds: sim
	$(MAKE) sim-others SEEDS=4

nightly-search: search-long

nightly-mistakes: sim-mistakes real-mistakes

nightly-race:
	$(MAKE) sim-race race RACE_SEEDS=4 RACE_SKIP=

nightly-upgrade: upgrade

nightly-fuzz: fuzz

nightly-others: test-next-go vet-systems
	$(MAKE) -C bench vet
	cd tests/frameworks/others && $(TEST) -tags nomsgpack,nightly .

test-vendure: test-vendure-package ## the plugin's lint and tests, and a real shop; needs Node and PostgreSQL
	$(MAKE) test-vendure-shop

test-clients: ## other people's Redis clients use two nodes, and random commands are compared with redis-server
	cd clients/compat && if command -v npm >/dev/null && [ ! node_modules/.package-lock.json -nt package-lock.json ]; \
		then npm ci --no-audit --no-fund --loglevel error; fi
	cd clients/compat && $(GO) test -vet=all -count=1 -timeout 20m -parallel 3 -v . $(ARGS)

# The tag leaves out a part of Gin that takes long to compile. RACE says why there is one thread.
test-frameworks: ## services on Gin, Fiber and other frameworks, under the race detector
	cd tests/frameworks && $(RACE) -tags nomsgpack ./... $(ARGS)
	cd tests/frameworks/others && $(TEST) -tags nomsgpack .

# Since 1.27, encoding/json runs on encoding/json/v2. The go command fetches that version from the module proxy.
NEXT_GO ?= go1.27.3
test-next-go: ## the packages that encode values, with the Go version NEXT_GO
	GOTOOLCHAIN=$(NEXT_GO) $(GO) test -vet=off -count=1 ./internal/node/jsonvalue ./internal/node/allfields ./session ./redisfront/internal/script
	GOTOOLCHAIN=$(NEXT_GO) $(GO) test -vet=off -count=1 -run $(call tests,$(addprefix tests/cluster/calls/,value_test.go codec_test.go weight_test.go)) ./tests/cluster/calls

test-dist: ## make dist for this machine's platform, and its packages in use; needs Linux, and what test-clients needs
	GO="$(GO)" tests/dist/run.sh

upgrade: ## processes of each of RELEASED change to this version: one by one and back, and over a stop of all
	$(GO) run ./tests/chaos -go "$(GO)" -from "$(RELEASED)" -parallel 3 $(ARGS)

## The parts of test-long and test-nightly

# PEERCACHE_TESTS is the switch, see tests/tools/slow. With fewer collections, compiling and simulating
# take a sixth less time. With "-cpu 1" a simulation takes a fifth less, so two parts run at a time.
race race-core sim-seeds sim-mistakes real-mistakes search-short coherence search: export PEERCACHE_TESTS = slow
sim-once sim-long search-long clusters-long sim-race long sim-others: export PEERCACHE_TESTS = long
test stories test-long test-next-go $(NIGHTLY:%=nightly-%): export GOGC = 400
TEST = $(GO) test -vet=off -count=1 -timeout 1h

# The parts find their tests by what the files contain, so a new test needs no line here.
files = $(shell grep -rlE '$(1)' --include='*_test.go' --exclude-dir=bench --exclude-dir=clients --exclude-dir=examples --exclude-dir=frameworks .)
LONG = $(filter-out $(wildcard $(NODE:=/*.go)) ./tests/cluster/%,$(call files,slow\.(Is)?Long)) $(wildcard ./tests/namespaces/*_test.go)
MUTATING = $(filter-out ./internal/protocol/%,$(call files,^//go:build mistakes))
tests = '^($(shell sed -n 's/^func \(Test[A-Za-z0-9]*\).*/\1/p' $(1) | paste -sd'|' -))$$'

virtual-time: sim-once sim-seeds search-short ## the parts that a busy machine only slows down
real-time: long race-core clusters-long ## the parts with real timeouts, which need the processors
alone: sim-long sim-seeds search-short race clusters-long sim-mistakes real-mistakes sim-race vet

SIMULATE = $(TEST) $(FEWSLOTS) -cpu 1 -run '^TestSim' -skip '^TestSim$$' $(CLUSTERS)
sim-once: ## the long simulations of whole clusters, with one seed each
	$(SIMULATE) -seeds 1 $(ARGS)
	$(TEST) -cpu 1 -run '^TestSimMerge$$' ./internal/usersessions

sim-long: ## the same with all their seeds, and a larger handoff
	$(SIMULATE)
	$(TEST) -cpu 1 -run '^TestSimMerge$$' ./internal/usersessions
	$(TEST) -cpu 1 -run '^TestSimReadsGoOnDuringAHandoff$$' ./tests/cluster/failures -handoff.large

clusters-long: ## the other long tests of whole clusters
	$(TEST) $(FEWSLOTS) -cpu 1 -skip '^TestSim' $(CLUSTERS)

FIXED_SEEDS ?= 20
sim-seeds: ## the first FIXED_SEEDS (20) seeds of the simulator
	$(TEST) $(FEWSLOTS) -cpu 1 -run '^TestSim$$' ./tests/cluster/sim -seeds $(FIXED_SEEDS)

sim-mistakes: ## simulations and the dashboard find their deliberate mistakes
	$(MISTAKES) test -vet=off -timeout 1h -cpu 1 -run $(call tests,$(MUTATING)) -skip '^TestCoherence' $(sort $(dir $(MUTATING)))

real-mistakes: ## random calls over real sockets find theirs
	$(MISTAKES) test -vet=off -cpu 1 -run '^TestCoherenceNeedsRules$$' ./tests/cluster/coherence

# Go's race detector crashes if two threads fire timers of one synctest bubble at once (golang/go#78156).
# It finds races on one thread too. The store's hits take no lock, so its tests get all threads.
RACE = $(TEST) -race -cpu 1

# The tests of SEQUENTIAL use one goroutine, and so do TestModel and TestHitRatio. The samples of data folders have all slots.
SEQUENTIAL = protocol|roster|node/restart|rules|ring|codec|layout|glob|docs|mistakes/go
RACE_SKIP ?= ^TestSim
race: ## the race detector, on all but the simulations
	$(TEST) -race -skip '^(TestModel|TestHitRatio)$$' ./cache
	$(RACE) ./internal/node/datadir
	$(RACE) $(FEWSLOTS) -skip '$(RACE_SKIP)' $$($(call except,$(CLUSTERS)) | grep -vE '/(cache|datadir|pubsub|$(SEQUENTIAL))$$')
	$(RACE) $(FEWSLOTS) -skip '^TestSim|^TestCosts|^TestIdleNode' $(CLUSTERS) ./pubsub -for 1s

race-core: ## the race detector, on the store, the wire, local caches, and the calls of whole clusters
	$(TEST) -race -skip '^(TestModel|TestHitRatio)$$' ./cache
	$(RACE) $(FEWSLOTS) -skip '$(RACE_SKIP)' ./internal/wire ./local
	$(RACE) $(FEWSLOTS) -skip '^TestSim|^TestCosts|^TestIdleNode' ./tests/cluster/calls ./tests/cluster/coherence -for 1s

RACE_SEEDS ?= 1
sim-race: ## the race detector, on the simulations with the most calls
	$(RACE) $(FEWSLOTS) -run '^TestSim(SplitClears)?$$|^TestSimPlans$$/^(orderly|crashes|locks|losses)$$' ./tests/cluster/sim ./tests/cluster/failures -seeds $(RACE_SEEDS)

search-short: ## the model checker, for 30,000 states of each case
	$(TEST) -run 'TestSearch$$|TestReductionsChangeNothing|TestFenceIsNeeded' ./internal/protocol -search.max 30000
	$(MISTAKES) test -vet=off -timeout 1h -run $(call tests,internal/protocol/*mistakes_test.go) ./internal/protocol

search-long: ## the smaller model checkers, at full size
	$(TEST) -v -run '^TestSearch$$' ./internal/node/roster ./internal/node/restart ./pubsub/internal/rules

vet: ## go vet, also on the example shop
	$(GO) vet ./...
	cd examples/shop && $(GO) vet ./...

vet-systems: ## go vet for Windows, macOS, arm64 and 386
	for system in windows/amd64 darwin/arm64 linux/arm64 linux/386; do for module in . examples/shop clients/compat tests/frameworks; do \
		(cd $$module && GOOS=$${system%/*} GOARCH=$${system#*/} $(GO) vet ./...) || exit; done; done

shop: vet

# -v: these tests say what they skip, and why.
long: ## the other long tests, a package at a time: real processes, browsers, network namespaces
	GOGC=100 $(TEST) -v -p 1 -run $(call tests,$(LONG)) -skip '^TestSearch$$' $(sort $(dir $(LONG)))
	cd examples/shop && $(TEST) -v

## Run as long as you like

SEEDS ?= 100
SEED ?= $(shell date +%s)
MINUTES ?= 0
REPLAY = $(GO) run ./tests/tools/replay/go test -vet=off -count=1 -timeout 24h -v ./tests/cluster/sim
given = $(if $(filter file,$(origin $(1))),,$(2) $($(1)))
sim: ## the simulator plays SEEDS (100) seeds from SEED on, with at least MINUTES virtual minutes of faults, or one PLAN
ifdef PLAN
	$(REPLAY) -run '^TestSim$$' -plan "$$PLAN" $(call given,SEED,-seed) $(call given,SEEDS,-seeds) $(ARGS)
else
	$(REPLAY) -run '^TestSim$$' -seed $(SEED) -seeds $(SEEDS) -for $(MINUTES)m -shrink 100 $(ARGS)
endif

sim-others: ## the same seeds of each simulation, without replay
	$(GO) test $(FEWSLOTS) -count=1 -timeout 24h -v -run TestSim $(CLUSTERS) -seed $(SEED) -seeds $(SEEDS) -for $(MINUTES)m

chaos: ## real processes are killed, paused, restarted and partitioned for MINUTES (0: every trial once)
	$(GO) run ./tests/chaos -go "$(GO)" -minutes $(MINUTES) $(ARGS)

# 20 million states of a case take up to 7 GB of memory. All cases take a quarter of an hour.
SEARCH_MAX ?= 20000000
SEARCH_TIMEOUT ?= 12h
search: ## the model checker, to the end or for SEARCH_MAX states of each case (0: no limit)
	$(GO) test -count=1 -timeout $(SEARCH_TIMEOUT) -v -run TestSearch ./internal/protocol -search.full -search.max $(SEARCH_MAX)
	$(MISTAKES) test -count=1 -timeout $(SEARCH_TIMEOUT) -v -run TestRulesNeeded ./internal/protocol -search.full
	$(MAKE) search-long

COHERENCE_FOR ?= 60s
coherence: ## checked random calls on nodes that come and go, for COHERENCE_FOR
	$(GO) test -race -count=1 -timeout 2h -v -run 'TestCoherence$$' ./tests/cluster/coherence -for $(COHERENCE_FOR)

FUZZTIME ?= 30s
fuzz: ## every fuzz target for FUZZTIME
	@set -e; for pkg in $(sort $(dir $(call files,^func Fuzz))); do \
		for f in $$(grep -ho '^func Fuzz[A-Za-z0-9]*' $$pkg*_test.go | cut -c6-); do \
			echo "$$pkg $$f"; \
			$(GO) test -vet=off -run '^$$' -fuzz "^$$f\$$" -fuzztime $(FUZZTIME) $$pkg; \
		done; \
	done

## Check

commands: ## every command in the documents, also those that take long
	PEERCACHE_TESTS=long $(GO) test -count=1 -timeout 24h -v -run TestDocumentCommands ./tests/docs -all

lint: ## needs gofumpt, staticcheck and govulncheck
	test -z "$$(gofumpt -l .)"
	$(GO) vet ./...
	$(MISTAKES) vet ./cluster ./internal/node/... ./tests/cluster/... ./internal/protocol ./internal/wire ./dashboard
	staticcheck ./...
	for module in bench examples/shop clients/compat tests/frameworks tests/frameworks/others; do (cd $$module && $(GO) vet ./... && staticcheck ./...) || exit; done
	govulncheck ./...

## Release

dist: vendure-build ## archives, Debian packages, images and npm packages in dist, for all PLATFORMS or a list like "linux-x64"
	deploy/dist.sh

deb: ## only the Debian packages and the archives for Linux, without Node.js or a container engine
	PLATFORMS="$(or $(PLATFORMS),linux-x64 linux-arm64)" ENGINE=none PLUGIN=none deploy/dist.sh

## The plugin for Vendure

VENDURE = clients/vendure
$(VENDURE)/node_modules/.package-lock.json: $(VENDURE)/package-lock.json
	cd $(VENDURE) && npm ci --prefer-offline --no-audit --no-fund --loglevel error

vendure-build: $(VENDURE)/node_modules/.package-lock.json ## compiles the plugin
	cd $(VENDURE) && npm run build

vendure-packages: vendure-build ## the Vendure plugin's npm packages in OUT, with binaries for all PLATFORMS or a list like "linux-x64 darwin-arm64"
	GO="$(GO)" node $(VENDURE)/build/scripts/pack.js "$(or $(OUT),$(VENDURE)/packages)" $(PLATFORMS)

test-vendure-package: vendure-build ## its lint and tests
	$(GO) build -o $(VENDURE)/build/peercache ./cmd/peercache
	cd $(VENDURE) && npm run lint && npm test

test-vendure-shop: ## the packed plugin in a real shop with two servers and a worker
	GO="$(GO)" $(VENDURE)/e2e/run.sh $(ARGS)
