# Runs one command of the documents, as TestDocumentCommands asks. What the command needs is prepared
# here, and what would take hours is made shorter. Status 77 means that it was not run.

command=$1
top=$(cd "$(dirname "$0")/.." && pwd)

skip() {
	echo "not run: $*"
	exit 77
}

need() {
	for program; do
		command -v "$program" >/dev/null || skip "there is no $program"
	done
}

# long ends a short run. A target of make is at least there then.
long() {
	[ -z "$LONG" ] || return 0
	case $command in make*) MAKEFLAGS=n sh -c "$command" ;; esac >/dev/null
	skip "it takes long, so only make commands runs it"
}

# endless runs a command that does not end by itself, and ends it when it has printed a text.
endless() {
	mkfifo "$TMPDIR/out"
	sh -c "$1" >"$TMPDIR/out" 2>&1 &
	{
		until case $line in *"$2"*) ;; *) false ;; esac do
			read -r line || exit 1
			echo "$line"
		done
		trap '' TERM
		kill -TERM 0
		cat # until it has ended
	} <"$TMPDIR/out"
	exit 0
}

case $command in
"make test" | "make test-long" | "make commands" | "go test ./...") skip "it runs this test too" ;;

# Long ones
"make up") long; endless "$command" "Running until" ;;
"cd examples/shop && go run .") long; endless "$command" "Open http" ;;
"make sim") long; export SEEDS=1 ;;
"make search") long; export SEARCH_MAX=30000 ;;
"make chaos") long; export ARGS="-short" ;;
"make lint")
	long
	need gofumpt staticcheck govulncheck curl
	curl -sf https://vuln.go.dev/index/db.json || skip "the list of vulnerabilities cannot be reached"
	;;
"make dist"* | "make deb" | "make test-dist") long; need goreleaser ;;
"make micro") long; need benchstat ;;
"make update "*TRACES=*) long; skip "the traces are only examples" ;;
*" -search.only "*) ;;
"go run ./burst" | "go run ./change" | *"-tags long "*) long ;;
"make beside "* | "make turns "*) long; skip "it needs a tag, which a clone may lack" ;;
*" -traces "*) long; command=${command% -traces *} ;;
*" -bench . ./outbox") long; cd "$top/tests/frameworks" ;;
"make bench"* | "make update "*) long; export ARGS="-quick -out results/quick" ;;
"make one "* | "make -C bench one "*) long; export ARGS="-quick" ;;
"make "* | *" -bench "* | *./tests/chaos* | *./tests/demo | *TestSimGrowth* | *./tests/tools/replay/go* | *"'TestSearch$' ./internal/protocol") long ;;

# Those that need something
*=NAME) long; command=${command%NAME}clear-does-not-wait ;;
"git clone"*)
	long
	cd "$TMPDIR"
	export GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0="url.$top.insteadOf" GIT_CONFIG_VALUE_0=https://github.com/peercache/peercache
	;;
"go get "*)
	mkdir "$TMPDIR/app"
	cd "$TMPDIR/app"
	cp "$top/go.sum" .
	go mod init example.com/app
	go mod edit -replace "github.com/peercache/peercache=$top"
	export GOPROXY=off
	printf 'package main\nimport _ "github.com/peercache/peercache/cluster"\nfunc main() {}\n' >main.go
	command="$command && go build"
	;;
"go mod init "*) cd "$TMPDIR" ;;
"go mod edit "*) mkdir "$TMPDIR/app"; cd "$TMPDIR/app"; go mod init example.com/app ;;
"go install "*) export GOBIN="$TMPDIR" ;;
demo-node*)
	go build -o "$TMPDIR" ./cmd/demo-node
	PATH="$TMPDIR:$PATH"
	demo-node >"$TMPDIR/log" 2>&1 &
	node=$!
	trap "kill $node; wait" EXIT
	until demo-node status >/dev/null 2>&1; do
		kill -0 $node || { cat "$TMPDIR/log"; exit 1; }
		sleep 0.1
	done
	;;
apt-get*)
	need apt-get
	export APT_CONFIG="$TMPDIR/apt.conf"
	echo 'APT::Get::Simulate "true";' >"$APT_CONFIG"
	;;
"docker build"*) long; need docker; docker info || skip "there is no Docker engine" ;;
"docker compose"*) skip "it needs the image of an application" ;;
"go mod tidy") skip "it is for the module of an application, which would fetch this one from its host" ;;
"docker push"*) skip "the registry is only an example" ;;
"kubectl exec"*) skip "it needs a cluster that runs the pods" ;;
kubectl*) long; need etcd kube-apiserver kubectl openssl; . "$top/testdata/kubernetes.sh" ;;
openssl*) need openssl ;;
esac

eval "$command"
