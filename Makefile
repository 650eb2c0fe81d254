GO ?= go

# What `make test` and `make search` leave out or go on for.
SEARCH_TIMEOUT ?= 12h
# One scenario is searched at a time, by two processors. 20 million states of it are
# up to 7 GB of memory; all scenarios take a quarter of an hour.
SEARCH_MAX ?= 20000000
COHERENCE_FOR ?= 60s
SEEDS ?= 100
# Virtual minutes of faults in each run of TestSim (0: as its seed says); real
# minutes of make chaos (0: every trial once).
MINUTES ?= 0
FUZZTIME ?= 30s
# The commit that counts as released. Its programs keep working, and its clusters can be upgraded.
RELEASED ?= 2a4b806

# Simulations of whole clusters see more with fewer slots (testdata/fewslots).
FEWSLOTS = -overlay testdata/fewslots.json
# The go command, with the deliberate mistakes of testdata/mistakes built in.
MISTAKES = $(GO) run ./tests/tools/mistakes/go

# What takes long, or depends on what else the machine does, is not in "go test ./...".
# "-run ." adds the slow tests (tests/tools/slow).
# TestModel uses one goroutine, so the race detector finds nothing there.
.PHONY: test
# With fewer collections, compiling and simulating take a sixth less time.
test: export GOGC = 400
test: export PEERCACHE_TESTS = slow
test: ## everything that has to be green
	GOFLAGS="$(GOFLAGS) -vet=all" $(GO) test -run . ./... # -vet=all: also what "go vet" finds
	$(GO) test -race -timeout 20m -run . -skip '^TestModel$$' ./gossip \
		$$($(GO) list ./... | grep -v -e /cluster$$ -e /ring$$ -e /protocol$$ -e /gossip$$) # gossip waits most, so it begins first
	$(MAKE) -j2 alone
	$(MISTAKES) test -timeout 20m -run TestSamplerFindsMistake ./dashboard
	$(GO) test -count=1 -v -p 1 -run 'TestBrowser|TestPromtool|TestDocument|TestNamespaces|Program$$|UnderLoad' \
		./dashboard ./metrics ./tests/docs ./tests/namespaces ./gossip # -v: they say what they skip, and why
	cd examples/shop && $(GO) test -count=1 -v
	GOGC=100 $(GO) test -count=1 -timeout 20m -run . -p 1 ./cmd/internal/daemon ./tests/demo ./tests/chaos

# These use one processor each, so two run at a time. The longest come first. With "-cpu 1" a
# simulation runs the same in a fifth less time; make sim uses all processors.
ALONE = race sim-long sim-seeds sim-mistakes sim-race search-short shop
.PHONY: alone $(ALONE)
alone: $(ALONE)
race:
	$(GO) test -race $(FEWSLOTS) -timeout 20m -run . -skip '^TestSim|^TestCosts|^TestIdleNode' ./cluster ./tests/cluster/...
sim-long:
	PEERCACHE_TESTS=long $(GO) test $(FEWSLOTS) -timeout 20m -cpu 1 -run '^TestSim|^TestWrongMessages|^TestInvented' -skip '^TestSim(Stops)?$$' ./cluster ./tests/cluster/...
sim-mistakes:
	$(MISTAKES) test -timeout 20m -cpu 1 -run 'TestSimNeedsRules|TestSimFindsFaults|TestCoherenceNeedsRules' ./cluster ./tests/cluster/coherence
sim-seeds:
	$(GO) test $(FEWSLOTS) -timeout 20m -cpu 1 -run '^TestSim(Stops)?$$' ./cluster ./tests/cluster/failures -sim.seeds 45
sim-race:
	PEERCACHE_TESTS=long $(GO) test -race $(FEWSLOTS) -timeout 20m -run '^TestSim(|Orderly|Churn|SplitClears|CrashesAndRestarts)$$' ./cluster ./tests/cluster/... -sim.seeds 2
search-short:
	$(GO) test -timeout 20m -run 'TestSearch$$|TestReductionsChangeNothing|TestFenceIsNeeded' ./internal/protocol -search.max 30000
	$(MISTAKES) test -timeout 20m -run 'TestRulesNeeded|TestReductionsHideNothing' ./internal/protocol
shop: # compiles its database too; the test follows when nothing else runs
	cd examples/shop && $(GO) vet ./...

# Without npm, the tests that need it skip and say so.
.PHONY: test-clients
test-clients: ## other people's Redis clients use two nodes, and random commands are compared with redis-server
	cd clients/compat && if command -v npm >/dev/null && [ ! node_modules/.package-lock.json -nt package-lock.json ]; \
		then npm ci --no-audit --no-fund --loglevel error; fi
	cd clients/compat && $(GO) test -vet=all -count=1 -timeout 20m -parallel 3 -v . $(ARGS)

.PHONY: sim
sim: ## whole clusters in simulation, SEEDS scenarios of each kind
	PEERCACHE_TESTS=long $(GO) test $(FEWSLOTS) -count=1 -timeout 24h -v -run TestSim ./cluster ./tests/cluster/... -sim.from 0 -sim.seeds $(SEEDS) -sim.minutes $(MINUTES)

.PHONY: chaos
chaos: ## real processes are killed, stopped, restarted and cut apart for MINUTES
	$(GO) run ./tests/chaos -go "$(GO)" -minutes $(MINUTES) $(ARGS)

.PHONY: upgrade
upgrade: ## three processes change from RELEASED to this version and back, one by one, under calls
	$(GO) run ./tests/chaos -go "$(GO)" -from $(RELEASED) $(ARGS)

.PHONY: demo
demo: ## three nodes as three processes play a story and check it; in a terminal, make up follows
	$(GO) run ./tests/demo -go "$(GO)"

.PHONY: up
up: ## the same three nodes, kept running, with a web page that shows them
	$(GO) run ./tests/demo -go "$(GO)" -up

.PHONY: search
search: ## the search through all interleavings, to the end or SEARCH_MAX states each (0: no limit)
	$(GO) test -count=1 -timeout $(SEARCH_TIMEOUT) -v -run TestSearch ./internal/protocol -search.full -search.max $(SEARCH_MAX)
	$(MISTAKES) test -count=1 -timeout $(SEARCH_TIMEOUT) -v -run TestRulesNeeded ./internal/protocol -search.full

.PHONY: coherence
coherence: ## random calls on nodes that come and go for COHERENCE_FOR, checked
	$(GO) test -race -count=1 -timeout 2h -v -run 'TestCoherence$$' ./tests/cluster/coherence -coherence.for $(COHERENCE_FOR)

.PHONY: commands
commands: ## every command in the documents, also those that take long
	PEERCACHE_TESTS=long $(GO) test -count=1 -timeout 24h -v -run TestDocumentCommands ./tests/docs

.PHONY: fuzz
fuzz: ## every fuzz target for FUZZTIME
	@set -e; for pkg in $$($(GO) list ./...); do \
		for f in $$($(GO) test -list '^Fuzz' $$pkg | grep '^Fuzz' || true); do \
			echo "$$pkg $$f"; \
			$(GO) test -run '^$$' -fuzz "^$$f\$$" -fuzztime $(FUZZTIME) $$pkg; \
		done; \
	done

.PHONY: lint
lint: ## needs gofumpt, staticcheck and govulncheck
	test -z "$$(gofumpt -l .)"
	$(GO) vet ./...
	$(MISTAKES) vet ./cluster/... ./internal/protocol ./internal/wire ./dashboard
	staticcheck ./...
	cd bench && $(GO) vet ./... && staticcheck ./...
	cd examples/shop && $(GO) vet ./... && staticcheck ./...
	cd clients/compat && $(GO) vet ./... && staticcheck ./...
	govulncheck ./...

# The plugin for Vendure. PLATFORMS is a list like "linux-x64 darwin-arm64"; the default is all.
VENDURE = clients/vendure
$(VENDURE)/node_modules/.package-lock.json: $(VENDURE)/package-lock.json
	cd $(VENDURE) && npm ci --prefer-offline --no-audit --no-fund --loglevel error

.PHONY: vendure-build vendure-packages test-vendure test-vendure-package
vendure-build: $(VENDURE)/node_modules/.package-lock.json
	cd $(VENDURE) && npm run build

vendure-packages: vendure-build ## the npm packages of the plugin and of its binaries for PLATFORMS, in OUT
	GO="$(GO)" node $(VENDURE)/build/scripts/pack.js "$(or $(OUT),$(VENDURE)/packages)" $(PLATFORMS)

test-vendure: test-vendure-package ## the plugin's lint and tests, and two real shops; needs Node and PostgreSQL
	$(MAKE) test-vendure-shop

test-vendure-package: vendure-build
	$(GO) build -o $(VENDURE)/build/peercache ./cmd/peercache
	cd $(VENDURE) && npm run lint && npm test

.PHONY: test-vendure-shop
test-vendure-shop: ## the packed plugin in a real shop with two servers and a worker
	GO="$(GO)" $(VENDURE)/e2e/run.sh $(ARGS)
