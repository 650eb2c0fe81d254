GO ?= go
BIN := $(or $(TMPDIR),/tmp)/peercache-bench

.PHONY: bench bench-all update vendure bench-quick tables one beside turns recovery base build-base build node small micro vet

bench: build node ## all published tables and charts, in about 30 minutes, or 40 with TRACES; rewrites results/ and both READMEs
	env -u GOGC -u GOMEMLIMIT $(BIN)/bench -publish -at-most $(if $(TRACES),41m -traces "$(TRACES)",34m) -node $(BIN)/peercache $(ARGS)

bench-all: build ## everything, 5 rounds; writes results/all/
	$(BIN)/bench -at-most 4h -out results/all $(ARGS)

update: build node ## replaces the tables of some benchmarks in results/ and both READMEs: make update BENCH=features,delay; replay needs TRACES=a.gz,b.gz
	env -u GOGC -u GOMEMLIMIT $(BIN)/bench -publish -update -bench $(or $(BENCH),$(error set BENCH to names, with commas between)) $(if $(TRACES),-traces "$(TRACES)") -node $(BIN)/peercache $(ARGS)

vendure: ## replaces only the table of the Vendure shop; needs Node.js 26
	$(MAKE) update BENCH=vendure

bench-quick: build ## one short round of everything (5 minutes); writes results/quick/
	$(BIN)/bench -quick -out results/quick $(ARGS)

tables: build ## measures nothing; regenerates results/latest.md, the charts and both READMEs' tables from the saved results
	$(BIN)/bench -tables $(ARGS)

one: build ## one of them: make one BENCH=sessions
	$(BIN)/bench -bench $(BENCH) -out results/one $(ARGS)

beside: build node build-base ## the same with the library of another commit first: make beside BASE=a8e857fe BENCH=misses
	$(BIN)/bench-base -bench $(BENCH) -node $(BIN)/peercache-base -out results/base $(ARGS)
	$(BIN)/bench -bench $(BENCH) -node $(BIN)/peercache -out results/one $(ARGS)

turns: build build-base ## the local caches of another commit take turns with ours: make turns BASE=a8e857fe BENCH=database12
	env -u GOGC -u GOMEMLIMIT $(BIN)/bench -bench $(BENCH) -base $(BIN)/bench-base -only local -out results/one $(ARGS)

recovery: $(if $(BASE),base) ## many replicas pause and resume; with BASE, the library of that commit is measured first
	$(if $(BASE),$(GO) run -modfile $(BIN)/base/bench/go.mod ./recovery $(ARGS))
	$(GO) run ./recovery $(ARGS)

base:
	rm -rf $(BIN)/base && mkdir -p $(BIN)/base
	git -C .. archive $(or $(BASE),$(error set BASE to a commit)) | tar -x -C $(BIN)/base
	cd $(BIN)/base/internal/node && { grep -q '^func Behind' access.go || echo 'func Behind[T any](f Facade[T]) *T { return Of(f) }' >>access.go; }
	cd $(BIN)/base/local && { grep -q '^func Share' *.go || echo 'func Share[V any](v V) V { return v }' >>options.go; }
	cd $(BIN)/base/scsstore && { grep -q '^type GobCodec' *.go || echo 'type GobCodec = scs.GobCodec' >>scsstore.go; }
	cp go.mod go.sum $(BIN)/base/bench
	$(GO) mod edit -replace github.com/peercache/peercache=$(BIN)/base $(BIN)/base/bench/go.mod

build-base: base
	$(GO) build -modfile $(BIN)/base/bench/go.mod -o $(BIN)/bench-base .
	$(GO) build -C $(BIN)/base -o $(BIN)/peercache-base ./cmd/peercache

build:
	$(GO) build -o $(BIN)/ .

node:
	$(GO) build -C .. -o $(BIN)/ ./cmd/peercache

small: ## the figures that README.md has in its text: hits of a shared cache, Change, snapshots and eviction
	$(GO) -C .. test -tags long -run '^$$' -bench Hit -benchtime 200000x -count 5 -cpu 1 ./tests/cluster/defaults
	$(GO) test -v ./change -table
	$(GO) run ./change
	$(GO) -C .. test -tags long -run '^$$' -bench 'File/^256MiB/^100B' -benchtime 1x -count 5 ./internal/node/state/datadir
	$(GO) run ./queries

micro: build ## the Go benchmarks of the library, 10 times, summed up by benchstat
	cd .. && $(GO) test -tags long -run '^$$' -bench . -count 10 -benchtime 200ms ./cache ./internal/wire > $(BIN)/micro.txt
	cd .. && $(GO) test -tags long -run '^$$' -bench 'Hit|Remote|Ring|Route' -count 10 -benchtime 200ms ./internal/node/... ./tests/cluster/calls >> $(BIN)/micro.txt
	benchstat $(BIN)/micro.txt

vet: ## everything that has to be green here
	$(GO) vet ./...
	$(GO) test -race -count=1 ./...
