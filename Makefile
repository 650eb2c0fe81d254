# "make help" lists the targets. CONTRIBUTING.md says which tests run when.

GO ?= go
export GO
# Only a debugger needs DWARF, and writing it takes an eighth of the compiler's time. Programs that tests build inherit this.
export GOFLAGS := $(shell $(GO) env GOFLAGS) -gcflags=all=-dwarf=false
# The commits of the releases, oldest first. What they have stored stays readable.
RELEASED ?= 2a4b806 edcd6f76 1c2f73c4 7c2e5f11 e118b8c5 f2bc55a9 daa9a544 614dbeec 338b518b 904861ce da0d2a72 a8e857fe 75d93770 59f45d89 532e9e99 61cb0ad6

TEST = $(GO) test -vet=off -count=1
# The go command, with the deliberate mistakes of testdata/mistakes built in.
MISTAKES = $(GO) run ./tests/tools/mistakes/go
VENDURE = clients/vendure
NPM_INSTALL = [ node_modules/.package-lock.json -nt package-lock.json ] || npm ci --prefer-offline --no-audit --no-fund --loglevel error

.PHONY: help demo up vet test test-long test-nightly test-frameworks test-vendure test-clients test-dist upgrade \
	sim chaos search commands lint dist deb vendure-build vendure-packages
.DEFAULT_GOAL = test

help: ## this list
	@awk -F ':.* ## ' '/^[a-z-]+:.* ## / { printf "  %-18s%s\n", $$1, $$2 }' Makefile

demo: ## three processes play a story and check it; in a terminal, make up follows
	$(GO) run ./tests/demo -go "$(GO)"

up: ## the same three nodes, kept running, with a web page that shows them
	$(GO) run ./tests/demo -go "$(GO)" -up

vet: ## all code and all tests build and pass vet
	$(GO) vet -tags long ./...
	cd examples/shop && $(GO) vet ./...

# Many tests only wait, so more packages run at a time than there are processors. GOGC saves a sixth of the time.
PACKAGES_AT_ONCE ?= $(shell expr $$(nproc 2>/dev/null || getconf _NPROCESSORS_ONLN) + 2)
test: ## the quick tests, as go test ./... runs them; a second run repeats only what has changed
	GOGC=400 $(GO) test -vet=off -p $(PACKAGES_AT_ONCE) $(ARGS) ./...

test-long: ## the tests with the tag long, and the race detector on the core; JOBS picks parts of .ci/long
	.ci/long $(JOBS)

test-nightly: ## what takes too long for each change; JOBS picks parts of .ci/nightly
	.ci/nightly $(JOBS)

# The tag leaves out a part of Gin that takes long to compile. .ci/common.sh says why there is one thread.
test-frameworks: ## services on Gin, Fiber and other frameworks under the race detector, and the tests with databases
	cd examples/frameworks && $(TEST) -timeout 1h -race -cpu 1 -tags nomsgpack ./... $(ARGS)
	cd tests/frameworks && $(TEST) -timeout 1h -race -cpu 1 -tags nomsgpack . $(ARGS)
	cd tests/frameworks && $(TEST) -timeout 1h -tags nomsgpack ./... $(ARGS)
	cd tests/frameworks/others && $(TEST) -timeout 1h -tags nomsgpack .

test-vendure: vendure-build ## the plugin's lint and tests, and a real shop; needs Node.js and PostgreSQL
	$(GO) build -o $(VENDURE)/build/peercache ./cmd/peercache
	cd $(VENDURE) && npm run lint && npm test
	$(VENDURE)/e2e/run.sh $(ARGS)

test-clients: ## other people's Redis clients use two nodes, and random commands are compared with redis-server
	cd clients/compat && if command -v npm >/dev/null; then $(NPM_INSTALL); fi
	cd clients/compat && $(GO) test -vet=all -count=1 -timeout 20m -parallel 3 -v . $(ARGS)
	cd clients/compat/oldgoredis && $(GO) test -vet=all -count=1 .

test-dist: ## make dist for this machine's platform, and its packages in use; needs Linux, and what test-clients needs
	tests/dist/run.sh

upgrade: ## processes of RELEASED change to this version: through all releases, there and back, and over a stop of all
	$(GO) run ./tests/chaos -go "$(GO)" -from "$(RELEASED)" -parallel 3 $(ARGS)

SEEDS ?= 100
SEED ?= $(shell date +%s)
MINUTES ?= 0
REPLAY = $(GO) run ./tests/tools/replay/go test -vet=off -count=1 -timeout 24h -v ./tests/cluster/sim
given = $(if $(filter file,$(origin $(1))),,$(2) $($(1)))
sim: ## the simulator plays SEEDS (100) seeds from SEED on, with at least MINUTES virtual minutes of faults, or one PLAN; ENDING=majority heals only a majority
ifdef PLAN
	$(REPLAY) -run '^TestSim$$' -plan "$$PLAN" $(call given,SEED,-seed) $(call given,SEEDS,-seeds) $(ARGS)
else
	$(REPLAY) -run '^TestSim$(if $(filter majority,$(ENDING)),Majority)$$' -seed $(SEED) -seeds $(SEEDS) -for $(MINUTES)m -shrink 100 $(ARGS)
endif

chaos: ## real processes are killed, paused, restarted and partitioned for MINUTES (0: every trial once)
	$(GO) run ./tests/chaos -go "$(GO)" -minutes $(MINUTES) $(ARGS)

# 20 million states of a case take up to 7 GB of memory. All cases can take hours.
SEARCH_MAX ?= 20000000
SEARCH_TIMEOUT ?= 12h
search: ## the model checker, to the end or for SEARCH_MAX states of each case (0: no limit)
	$(GO) test -tags long -count=1 -timeout $(SEARCH_TIMEOUT) -v -run TestSearch ./internal/protocol -search.full -search.max $(SEARCH_MAX)
	$(MISTAKES) test -count=1 -timeout $(SEARCH_TIMEOUT) -v -run TestRulesNeeded ./internal/protocol -search.full
	.ci/nightly search

commands: ## every command in the documents, also those that take long
	$(GO) test -tags long -count=1 -timeout 24h -v -run TestDocumentCommands ./tests/docs -all

lint: ## needs gofumpt, staticcheck and govulncheck
	test -z "$$(gofumpt -l .)"
	$(GO) vet -tags long ./...
	$(MISTAKES) vet ./cluster ./internal/node/... ./tests/cluster/... ./internal/protocol ./internal/wire ./dashboard
	staticcheck -tags long ./...
	for module in bench examples/shop examples/frameworks clients/compat clients/compat/oldgoredis tests/frameworks tests/frameworks/others; do (cd $$module && $(GO) vet ./... && staticcheck ./...) || exit; done
	govulncheck ./...

dist: vendure-build ## archives, Debian packages, images and npm packages in dist, for all PLATFORMS or a list like "linux-x64"
	deploy/dist.sh

deb: ## only the Debian packages and the archives for Linux, without Node.js or a container engine
	PLATFORMS="$(or $(PLATFORMS),linux-x64 linux-arm64)" ENGINE=none PLUGIN=none deploy/dist.sh

vendure-build: ## compiles the Vendure plugin, if it has changed
	cd $(VENDURE) && { $(NPM_INSTALL); }
	cd $(VENDURE) && { [ -e build/.done ] && [ -z "$$(find src test scripts *.json -newer build/.done)" ] || { npm run build && touch build/.done; }; }

vendure-packages: vendure-build ## the Vendure plugin's npm packages in OUT, with binaries for all PLATFORMS or a list like "linux-x64 darwin-arm64"
	node $(VENDURE)/build/scripts/pack.js "$(or $(OUT),$(VENDURE)/packages)" $(PLATFORMS)
