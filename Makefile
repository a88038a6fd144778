# redraft. `make` builds the program, and `make help` lists the targets.

.DEFAULT_GOAL := build

GO      ?= go
PREFIX  ?= /usr/local
BIN     := bin/redraft
VERSION ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo unknown)
LDFLAGS := -s -w
# The linker drops debug information, so the compiler need not make any.
# The top package of go-redis has thousands of method wrappers, and nodes do not use it, so it is compiled without inlining.
BUILD_FLAGS := -trimpath -gcflags=all=-dwarf=false '-gcflags=github.com/redis/go-redis/v9=-dwarf=false -l'
# The tests, the programs that they build and the linters all compile as `make build` does, so each package is compiled once. Only the
# race detector needs a second build. The compiler and the linker trade memory for CPU time.
SHARED_FLAGS := $$GOFLAGS $(BUILD_FLAGS) '-toolexec=env GOGC=400'
GO_SHARED := CGO_ENABLED=0 GOFLAGS="$(SHARED_FLAGS)" $(GO)
IMAGE   ?= redraft
FUZZTIME ?= 60s
FUZZFLAGS ?=
DETERMINISM_COMMANDS ?= 200000
DIFFERENTIAL_COMMANDS ?= 1000000

BASE      ?=
ENTRIES   ?= 100000
FSMDIGEST := cmd/internal/fsmdigest
COMPARED  := .cache/compare-fsm

REFERENCES ?= .cache/references
SUITE      ?= redis-7.0 redis-8.6 valkey-9.1

DOCDIR     ?= $(PREFIX)/share/doc/redraft
NATIVE_BIN ?= $(BIN)

DIST       ?= dist
DIST_ARCHS ?= amd64 arm64
DIST_IMAGE ?= yes

FAULTS_RUNS ?=
FAULTS_FOR  ?= 30s
FAULTS_FROM ?= 0
FAULTS_SEED ?= 1
FAULTS_KEEP ?=
FAULTS_KINDS ?=
FAULTS_OLD  ?=

SEEDS  ?= 1-100
REPEAT ?= 1
WITH   ?=
KEEP   ?=
BUG    ?=
BUGS   ?=

STATICCHECK := honnef.co/go/tools/cmd/staticcheck@v0.8.2
ERRCHECK    := github.com/kisielk/errcheck@v1.30.0
INEFFASSIGN := github.com/gordonklaus/ineffassign@v0.2.0

HELM_VERSION := v4.3.3
HELM         := .cache/helm-$(HELM_VERSION)/helm

.PHONY: help
help: ## list the targets
	@grep -hE '^[a-z-]+:.*##' $(MAKEFILE_LIST) | sed -E 's/^([a-z-]+):.*## (.*)/  \1\t\2/' | expand -t 18

.PHONY: build
build: ## build bin/redraft, a static binary
	@echo 'Building $(BIN). Each package is listed as it is compiled; the first build has several hundred, and takes a few minutes.'
	@$(GO_SHARED) build -v -ldflags '$(LDFLAGS)' -o $(BIN) ./cmd/redraft

.PHONY: run
run: build ## start a node on 127.0.0.1:6379, its data in ./data
	@mkdir -p data
	$(BIN) --dir data

.PHONY: cluster
cluster: build ## start three nodes on 127.0.0.1:7001-7003, with HTTP on 8001-8003; Ctrl-C stops them
	@mkdir -p data
	$(BIN) dev --nodes 3 --dir data/dev

# path quotes a path for the shell, which still expands ~/ at its beginning.
path = $(subst '~/,~/','$(subst ','\'',$(1))')

.PHONY: install
install: $(BIN) ## install the binary, install_server.sh, the manual, the man page and the completions under PREFIX (/usr/local)
	BIN='$(BIN)' NATIVE_BIN='$(NATIVE_BIN)' PREFIX=$(call path,$(DESTDIR)$(PREFIX)) DOCDIR=$(call path,$(DESTDIR)$(DOCDIR)) \
	  docs/deploy/install_files.sh

# After `make`, `sudo make install` must not call Go, which is not in the PATH of sudo.
$(BIN): go.mod go.sum $(shell find cmd cluster fsm server snapshot -name testdata -prune -o -type f ! -name '*_test.go' -print)
	@$(MAKE) --no-print-directory build

.PHONY: dist
dist: ## archives, Debian packages and images for DIST_ARCHS (amd64 arm64), with checksums, in DIST (dist); DIST_IMAGE=no needs no Docker
	@DIST='$(DIST)' DIST_ARCHS='$(DIST_ARCHS)' DIST_IMAGE='$(DIST_IMAGE)' VERSION='$(VERSION)' GO='$(GO)' IMAGE='$(IMAGE)' docs/deploy/dist.sh

.PHONY: image
image: build ## build the container image from the binary
	docker build --target runtime -t $(IMAGE) .

# --- tests -------------------------------------------------------------------------------------

GO_RACE   := CGO_ENABLED=1 GOFLAGS="$(SHARED_FLAGS)" $(GO)
GO_TEST   := $(GO_SHARED) test -vet=off
E2E       := ./cmd/redraft/internal/e2e

# HEAVY is a module of its own, with the tests that need a browser or the libraries of Kubernetes. Only the nightly run compiles it.
HEAVY := $(E2E)/heavy

# LAZY_GC lets the linters trade memory for CPU time. Tests must not inherit it, because some of them measure memory.
LAZY_GC := GOGC=400 GOMEMLIMIT=4GiB

# GOTEST is go test with a line for each package as soon as that has ended.
GOTEST := run ./cmd/internal/gotest -vet=off

# go test starts packages in the order in which they are named. The slow ones come first, so that none of them runs alone at the end.
SLOW_FIRST := $(E2E)/spread ./fsm ./cluster ./server $(E2E)/routing $(E2E)/... ./fsm/lua ./fsm/value ./...

# Many tests wait, so more of them run at once than a small machine has cores.
.PHONY: test
test: ## the tests, as a user would run them
	$(GO_SHARED) $(GOTEST) -p 3 -parallel 6 -timeout 15m $(SLOW_FIRST)

# The sequences run side by side. The first needs most of the CPU time, and the others often wait. The linters come last,
# when most of the tests that they load have been compiled.
CHECK_SEQUENCES ?= 'test race' 'test-operations simulate-short' 'test-interop test-clients test-upgrade lint'

# CI compiles the program three times: as `make build` does, with the race detector, and as of the latest release. A further build tag,
# system or commit costs minutes, and belongs in the nightly run.
.PHONY: check
check: ## what CI runs, side by side: test, race, lint, simulate-short and test-{operations,clients,interop,upgrade}
	$(GO_SHARED) build ./...
	@.ci/side-by-side $(CHECK_SEQUENCES)

# PORTABLE are the packages that have a fallback for other systems than Linux. The build tag portable selects it on Linux too.
PORTABLE = $(sort $(dir $(shell grep -rl --include='*.go' '^//go:build.*portable' ./cluster ./cmd ./fsm ./server ./snapshot)))

.PHONY: test-portable
test-portable: ## the fallback for other systems than Linux: its packages, and clusters of processes
	REDRAFT_PROCESSES=1 $(GO_SHARED) $(GOTEST) -tags portable -short -p 1 -parallel 3 -timeout 15m $(PORTABLE) $(E2E)/cluster

.PHONY: darwin
darwin: ## build and vet for macOS on arm64
	GOOS=darwin GOARCH=arm64 $(GO_SHARED) build -o /dev/null ./cmd/redraft
	GOOS=darwin GOARCH=arm64 $(GO_SHARED) vet ./...

# These packages import much of the program, which a tag would compile again. So lint names their files instead.
PORTABLE_BY_FILE := ./cmd/redraft/ ./server/internal/info/
tagged-files = $(addprefix $(2),$(shell $(GO) list -tags $(1) -f '{{join .GoFiles " "}} {{join .TestGoFiles " "}}' $(2)))

.PHONY: lint
lint: ## gofmt, vet and the linters, also for tests and for files with build tags
	@out=$$(gofmt -l cmd fsm server snapshot cluster); test -z "$$out" || { echo "gofmt: $$out"; exit 1; }
	$(call lint-packages,,./...)
	$(call lint-packages,poison,./fsm/arena)
	$(call lint-packages,seededbug,./cluster/internal/seeded ./server/internal/seeded ./fsm/internal/seeded)
	$(call lint-packages,,$(call tagged-files,seededbug,./server/mover/))
	$(call lint-packages,portable,$(filter-out $(PORTABLE_BY_FILE),$(PORTABLE)))
	$(foreach dir,$(PORTABLE_BY_FILE),$(call lint-packages,,$(call tagged-files,portable,$(dir))))

.PHONY: lint-heavy
lint-heavy: ## vet and the linters for the module of the browser and Kubernetes tests
	cd $(HEAVY) && $(GO) mod tidy -diff
	$(call lint-packages,,./...,cd $(HEAVY) &&)

.PHONY: tidy
tidy: ## go mod tidy in both modules
	$(GO) mod tidy
	cd $(HEAVY) && $(GO) mod tidy

# lint-packages checks the packages or files $(2) with the build tag $(1). $(3) precedes each command. Error texts are Redis' own (ST1005).
# Tests may ignore the error of Close. The empty line separates the calls of a foreach.
define lint-packages
$(3) $(LAZY_GC) $(GO_SHARED) vet -tags=$(1) $(2)
$(3) $(LAZY_GC) $(GO_SHARED) run $(STATICCHECK) -tags=$(1) -checks inherit,-ST1005 $(2)
$(3) $(LAZY_GC) $(GO_SHARED) run $(ERRCHECK) -tags=$(1) -ignoretests $(2)
$(3) $(LAZY_GC) $(GO_SHARED) run $(ERRCHECK) -tags=$(1) -ignore '^Close$$' $(2)
$(3) $(LAZY_GC) CGO_ENABLED=0 GOFLAGS="$(SHARED_FLAGS) -tags=$(1)" $(GO) run -tags= $(INEFFASSIGN) $(2)

endef

.PHONY: test-clients
test-clients: ## client libraries and job queues against three nodes (Debian: python3-celery, python3-rq, ruby-sidekiq)
	REDRAFT_CLIENTS=1 $(GO_TEST) -count 1 -run TestClients -parallel 1 -v -timeout 20m $(E2E)/clients

.PHONY: test-interop
test-interop: ## data to and from redis-server: files, replicas, migration, backups
	REDRAFT_INTEROP=1 $(GO_TEST) -count 1 -run TestInterop -parallel 3 -v -timeout 20m $(E2E)/interop

.PHONY: test-upgrade
test-upgrade: ## upgrades from the latest release, which it builds from the git history, and all old data directories
	REDRAFT_UPGRADE=1 $(GO_TEST) -count 1 -parallel 3 -v -timeout 20m $(E2E)/upgrade

.PHONY: test-operations
test-operations: ## stock clients through failovers, the tutorial, the handbook, packages, metrics and redraft top; needs root
	$(GO) mod download
	REDRAFT_OPERATIONS=1 $(GO_TEST) -count 1 -run TestOperations -p 2 -parallel 2 -v -timeout 30m \
	  $(sort $(dir $(shell grep -rl --include='*_test.go' '^func TestOperations' ./cmd)))

.PHONY: test-poison
test-poison: ## the keyspace's tests with freed memory overwritten
	$(GO_TEST) -tags poison -timeout 25m ./fsm/...

# RACE_PACKAGES are what CI checks with the race detector: consensus, and whole nodes with all their features under faults.
RACE_PACKAGES := ./cluster ./cluster/internal/... ./cmd/faults/internal/simulator ./server/node ./server/eventloop

# RACE_SLOW are tests that move a lot of data or try many cases, which the race detector makes very slow. CI runs them without it, and
# race-all runs them with it.
RACE_SLOW_TESTS := CatchUpWithLargeEntries LogBounded ShortDisks
RACE_SLOW := '^Test($(subst $() ,|,$(RACE_SLOW_TESTS)))$$'

RACE_TEST := GORACE="atexit_sleep_ms=0 $$GORACE" $(GO_RACE) $(GOTEST) -race -short -p 3 -parallel 2 -timeout 30m

.PHONY: race
race: ## cluster, whole nodes and the simulator under the race detector, without the longest tests
	$(RACE_TEST) -skip $(RACE_SLOW) $(RACE_PACKAGES)

# Under the race detector, this test keeps its limit on latency only on an idle machine. So test-timed runs it.
RACE_TIMED := '^TestNeverReading$$'

.PHONY: race-all
race-all: ## the same for all packages and tests
	$(RACE_TEST) -skip $(RACE_TIMED) $(SLOW_FIRST)

.PHONY: race-fsm
race-fsm: ## the same for fsm alone
	$(RACE_TEST) ./fsm/...

.PHONY: determinism
determinism: ## DETERMINISM_COMMANDS (200000) random commands on two machines, one of them restored now and then
	$(GO_TEST) -run Determinism -timeout 60m ./fsm -determinism.commands $(DETERMINISM_COMMANDS)

# Both builds use the program of the working tree, so BASE need not have it. The two runs go side by side.
.PHONY: compare-fsm
compare-fsm: ## check that package fsm behaves as in the commit BASE, on ENTRIES (100000) random entries at each of five feature levels
	@test -n '$(BASE)' || { echo 'usage: make compare-fsm BASE=<commit> [ENTRIES=n]' >&2; exit 2; }
	@set -e; source=$$(mktemp -d); trap 'rm -rf "$$source"' EXIT; \
	  git archive -o "$$source/base.tar" '$(BASE)'; \
	  tar -x -f "$$source/base.tar" -C "$$source"; \
	  rm -rf "$$source/$(FSMDIGEST)"; \
	  mkdir -p "$$source/$(FSMDIGEST)" $(COMPARED); \
	  cp -r $(FSMDIGEST)/. "$$source/$(FSMDIGEST)"; \
	  $(GO_SHARED) build -C "$$source" -buildvcs=false -o '$(CURDIR)/$(COMPARED)/base' ./$(FSMDIGEST)
	@$(GO_SHARED) build -buildvcs=false -o $(COMPARED)/tree ./$(FSMDIGEST)
	@cd $(COMPARED) || exit; status=0; \
	  ./base -entries '$(ENTRIES)' >base.txt & base=$$!; trap 'kill $$base' INT TERM; \
	  ./tree -entries '$(ENTRIES)' >tree.txt || status=1; \
	  wait $$base || status=1; exit $$status
	@cd $(COMPARED) && cmp -s base.txt tree.txt || { \
	  diff base.txt tree.txt | awk '/^[<>]/ && !seen[$$1 $$3]++'; \
	  echo 'fsm differs from $(BASE). The first differing episode of each level is above; see $(COMPARED).' >&2; exit 1; }
	@grep total $(COMPARED)/tree.txt
	@echo 'fsm behaves as in $(BASE).'

# go test shows the output of a package while it runs only with -v.
SIMULATE       := $(GO_TEST) -count 1 -v -timeout 0
KEEP_PATH      := $(if $(KEEP),$(call path,$(if $(filter /% ~/%,$(firstword $(KEEP))),,$(CURDIR)/)$(KEEP)))
SIMULATOR      := ./cmd/faults/internal/simulator -simulate.keep=$(KEEP_PATH)
SIMULATE_SEEDS := $(SIMULATE) $(if $(BUG),-tags seededbug) -run 'TestSimulate$$' $(SIMULATOR) -simulate.seeds

.PHONY: simulate
simulate: ## whole clusters under faults in simulated time: SEEDS (1-100), each REPEAT (1) times; also WITH, BUG and KEEP
	$(SIMULATE_SEEDS) '$(SEEDS)' -simulate.repeat '$(REPEAT)' -simulate.with '$(WITH)' -simulate.bug '$(BUG)'

.PHONY: simulate-short
simulate-short: ## the short batch that CI runs
	$(SIMULATE_SEEDS) 4-9,11,12,130 -simulate.workers 1

# COMMIT_NUMBER is a shell expression that differs from commit to commit.
COMMIT_NUMBER := $$(printf %d 0x$$(git rev-parse --short=7 HEAD 2>/dev/null || date +%y%j))

.PHONY: simulate-nightly
simulate-nightly: ## 100 seeds that follow from the commit
	n=$(COMMIT_NUMBER) && $(SIMULATE_SEEDS) $$n-$$((n + 99)) -simulate.workers 1

.PHONY: simulate-bugs
simulate-bugs: ## check that the simulator finds the seeded bugs, or those in BUGS, each with one of 200 seeds
	$(SIMULATE) -tags seededbug -run TestFindBugs $(SIMULATOR) -simulate.bugs '$(BUGS)'

.PHONY: faults
faults: ## FAULTS_RUNS (100) runs of FAULTS_FOR (30s) with processes under faults, from number FAULTS_FROM of seed FAULTS_SEED
	$(GO_TEST) -count 1 -run 'TestFaults$$' -v -timeout 0 ./cmd/faults -faults.runs $(or $(FAULTS_RUNS),100) -faults.for $(FAULTS_FOR) \
	  -faults.from $(FAULTS_FROM) -faults.seed $(FAULTS_SEED) -faults.keep '$(FAULTS_KEEP)' \
	  -faults.kinds '$(FAULTS_KINDS)' -faults.old '$(abspath $(FAULTS_OLD))'

SHORT_FAULTS := $(GO_TEST) -count 1 -run 'TestFaults$$' -v -timeout 30m ./cmd/faults -faults.seed $(COMMIT_NUMBER)

# LATEST_RELEASE is the last of harness.Releases.
LATEST_RELEASE := debbec15
RELEASE_BIN    := .cache/release-$(LATEST_RELEASE)/redraft

$(RELEASE_BIN):
	mkdir -p $(@D)/source
	git archive $(LATEST_RELEASE) | tar -x -C $(@D)/source
	cd $(@D)/source && $(GO_SHARED) build -buildvcs=false -o ../redraft ./cmd/redraft
	rm -r $(@D)/source

.PHONY: faults-short
faults-short: $(RELEASE_BIN) ## one run with processes of each kind, with bbolt, and beside the latest release; the commit decides the seed
	$(SHORT_FAULTS) -faults.runs 11 -faults.for 12s
	$(SHORT_FAULTS) -faults.runs 6 -faults.for 20s -faults.spread
	$(SHORT_FAULTS) -faults.runs 1 -faults.for 12s -faults.kinds power -faults.from 1
	$(SHORT_FAULTS) -faults.runs 2 -faults.for 12s -faults.kinds mixed,rolling-replace -faults.old $(abspath $(RELEASE_BIN))

.PHONY: faults-spread
faults-spread: ## as faults, with spread clusters whose slots move all the time; FAULTS_RUNS is 200 by default
	$(GO_TEST) -count 1 -run 'TestFaults$$' -v -timeout 0 ./cmd/faults -faults.spread -faults.runs $(or $(FAULTS_RUNS),200) \
	  -faults.for $(FAULTS_FOR) -faults.from $(FAULTS_FROM) -faults.seed $(FAULTS_SEED) -faults.keep '$(FAULTS_KEEP)' \
	  -faults.kinds '$(FAULTS_KINDS)' -faults.old '$(abspath $(FAULTS_OLD))'

.PHONY: fuzz
fuzz: ## every fuzz target for FUZZTIME (60s)
	@.ci/fuzz env REDRAFT_NIGHTLY=1 $(GO_TEST) $(FUZZFLAGS) -fuzztime $(FUZZTIME)

.PHONY: fuzz-short
fuzz-short: ## every fuzz target for a thousand inputs
	@.ci/fuzz env $(GO_TEST) $(FUZZFLAGS) -fuzztime 1000x

# test-timed needs the machine to itself. So does faults-short, whose runs count only at a minimum rate.
# The fuzzer gets one worker, so that it leaves time for the other sequences.
.PHONY: nightly
nightly: references ## what CI leaves out: limits on wall time, long forms, older releases, other systems, more passes over fsm, the simulator, faults with processes, the browser, the chart, a real S3 server, fuzzing
	@status=0; .ci/side-by-side 'test-timed faults-short' || status=1; \
	  DETERMINISM_COMMANDS=2000000 FUZZFLAGS=-parallel=1 .ci/side-by-side 'test-long race-all test-poison determinism' \
	  'simulate-bugs simulate-nightly differential test-browser test-chart test-object-store lint-heavy test-portable darwin' fuzz || status=1; exit $$status

WITH_REFERENCES := REDRAFT_REFERENCES=$(abspath $(REFERENCES))
ALL_TESTS := $(WITH_REFERENCES) REDRAFT_NIGHTLY=1 REDRAFT_PROCESSES=1 REDRAFT_CLIENTS=1 REDRAFT_INTEROP=1 REDRAFT_OPERATIONS=1

.PHONY: test-timed
test-timed: references ## the tests with limits on wall time, one at a time; needs an idle machine
	@.ci/timed-tests env $(ALL_TESTS) $(GO_TEST) -count 1 -parallel 1 -timeout 60m
	$(RACE_TEST) -count 1 -run $(RACE_TIMED) $(E2E)/program

.PHONY: test-long
test-long: references ## all tests in their long forms, with nodes as processes, without limits on wall time
	$(GO) mod download
	$(ALL_TESTS) REDRAFT_TIMED=0 $(GO_SHARED) $(GOTEST) -count 1 -p 2 -parallel 2 -timeout 120m $(SLOW_FIRST)

.PHONY: test-compose
test-compose: build ## the end-to-end test on docker-compose, where a Docker engine answers
	REDRAFT_COMPOSE=1 $(GO_TEST) -count 1 -run TestCompose -v -timeout 20m $(E2E)/cluster

# A test of whole nodes runs here if it has "Bucket" in its name. Package operations must stay in the network namespace of the server.
BUCKET_TESTS ?= RealServer|Bucket|Drill|Archive|ShardedByCommand|DisasterRecovery
BUCKET_PACKAGES = $(sort $(dir $(shell grep -rl --include='*_test.go' 'StartBucket()' ./cmd)))

.PHONY: test-object-store
test-object-store: ## the S3 client and the tests with buckets against Ceph's radosgw; needs root (Debian: radosgw, ceph-mon, ceph-osd)
	$(GO) mod download
	cmd/redraft/testdata/radosgw.sh env REDRAFT_PROCESSES=1 REDRAFT_OPERATIONS=1 REDRAFT_TEST_ISOLATED=1 \
	  $(GO_TEST) -count 1 -run '$(BUCKET_TESTS)' -p 1 -parallel 2 -v -timeout 30m ./cmd/redraft/internal/objects $(BUCKET_PACKAGES)

.PHONY: test-browser
test-browser: ## the console in a browser (Debian: chromium)
	cd $(HEAVY) && $(GO_TEST) -count 1 -parallel 2 -v -timeout 20m ./browser

# Helm takes minutes to build, so CI does without it. It builds faster without optimisation.
$(HELM):
	GOBIN=$(abspath $(@D)) $(GO_SHARED) install -gcflags='all=-N -l -dwarf=false' -ldflags='-s -w' helm.sh/helm/v4/cmd/helm@$(HELM_VERSION)

CHART_TEST := cd $(HEAVY) && REDRAFT_HELM=$(abspath $(HELM)) $(GO_TEST) -count 1 -timeout 20m ./kubernetes

.PHONY: test-chart
test-chart: $(HELM) ## the Helm chart and the manifest: their objects, upgrades, and with root and Docker its pods through a rolling restart
	$(CHART_TEST) -v

# The components of Kubernetes are tools of the heavy module. They take a quarter of an hour to build on two cores.
KUBERNETES_VERSION := $(shell awk '$$1 == "k8s.io/kubernetes" { print $$2 }' $(HEAVY)/go.mod)
KUBERNETES         := .cache/kubernetes-$(KUBERNETES_VERSION)
ON_KUBERNETES      := $(abspath $(HEAVY))/testdata/kubernetes/cluster.sh $(abspath $(KUBERNETES))
KUBERNETES_TESTS   ?= .

$(KUBERNETES)/helm: $(HELM) $(wildcard $(HEAVY)/internal/*/*.go)
	cd $(HEAVY) && $(GO_SHARED) build -ldflags '-s -w -X k8s.io/component-base/version.gitVersion=$(KUBERNETES_VERSION)' \
	  -o $(abspath $(@D))/ tool ./internal/coredns ./internal/pause
	mv $(@D)/server $(@D)/etcd
	cp $(HELM) $@

DEPLOYED_TEST := env REDRAFT_RELEASE_BIN=$(abspath $(RELEASE_BIN)) $(GO_TEST) -count 1 -v -timeout 90m ./deployed -run

# The first cluster rolls out as Kubernetes does by default up to 1.36, and the second as it does from 1.37 on.
.PHONY: test-kubernetes
test-kubernetes: $(KUBERNETES)/helm $(RELEASE_BIN) ## the Helm chart on a real Kubernetes cluster, or only KUBERNETES_TESTS; needs root and Docker
	$(GO) mod download && cd $(HEAVY) && $(GO_TEST) -run '^$$' ./deployed
	cd $(HEAVY) && GATES=MaxUnavailableStatefulSet=false $(ON_KUBERNETES) $(DEPLOYED_TEST) '$(KUBERNETES_TESTS)'
	$(if $(filter . %Rollout,$(KUBERNETES_TESTS)),cd $(HEAVY) && GATES=MaxUnavailableStatefulSet=true $(ON_KUBERNETES) $(DEPLOYED_TEST) TestRollout)

.PHONY: kubernetes-shell
kubernetes-shell: $(KUBERNETES)/helm image ## a shell next to a new Kubernetes cluster that has the image; needs root and Docker
	$(ON_KUBERNETES) sh -c 'load-image $(IMAGE):latest && exec $${SHELL:-sh}'

.PHONY: manifest
manifest: $(HELM) ## write docs/deploy/kubernetes.yaml from the Helm chart, and copy the alerts into the chart
	cp docs/deploy/alerts.yml docs/deploy/chart/alerts.yml
	$(CHART_TEST) -run TestChartManifest -rewrite

.PHONY: references
references: ## unpack Redis 8.6 and Valkey 9.1 from Debian's packages into REFERENCES (.cache/references)
	./cmd/redraft/testdata/references.sh $(REFERENCES)

.PHONY: differential
differential: references ## DIFFERENTIAL_COMMANDS (1000000) random commands on a machine and on Redis 8.6, and as many each on streams and vector sets
	$(WITH_REFERENCES) $(GO_TEST) -count 1 -run Differential86 -v -timeout 60m ./fsm -differential.commands $(DIFFERENTIAL_COMMANDS)

.PHONY: conformance
conformance: build $(if $(filter-out redis-7.0,$(SUITE)),references) ## the suites of Redis and Valkey; SUITE=redis-8.6 UNITS="unit/sort …" NODES=3 AT=follower
	for suite in $(SUITE); do SUITE=$$suite $(WITH_REFERENCES) ./cmd/redraft/testdata/conformance.sh $(BIN) || exit; done

.PHONY: conformance-cluster
conformance-cluster: build ## Redis' own tests of Redis Cluster; REDIS_SRC is the source of 7.0.15, LATER_SRC of 7.4.1; FILES="cli 02 …"
	./cmd/redraft/testdata/conformance-cluster.sh $(BIN)

PEERS ?= $(REFERENCES)/redis-8.6/redis-server,$(REFERENCES)/valkey-9.1/valkey-server

.PHONY: bench
bench: build references ## what docs/reference/performance.md reports, beside Redis and Valkey: about an hour on an idle machine
	$(GO) run ./cmd/bench -rounds 7 -for 1s -peers '$(PEERS)' throughput redis-wait,redraft W1 W2 W3 W4 W5 L1 R3
	$(GO) run ./cmd/bench -rounds 7 -for 1s -peers '$(PEERS)' throughput redis-none,redraft R1 R2 M1
	$(GO) run ./cmd/bench -rounds 7 -for 1s -peers '$(PEERS)' throughput redis-wait,redraft A1 A1c A2m A3x A8m A8x A2p
	$(GO) run ./cmd/bench -rounds 7 -for 1s -peers '$(PEERS)' -rtt 1ms throughput redis-wait,redraft A1 A2m A3x
	$(GO) run ./cmd/bench -rounds 7 -for 1s -peers '$(PEERS)' -rtt 10ms throughput redis-wait,redraft W2
	$(GO) run ./cmd/bench -rounds 7 -for 1s -peers '$(PEERS)' throughput redis-always,redraft-one W2 W4
	$(GO) run ./cmd/bench throughput redraft,redraft-3,redraft-6 W2 W4 W5
	$(GO) run ./cmd/bench -rounds 7 across redraft-3
	$(GO) run ./cmd/bench -for 2s -rtt 10ms across redraft-3 X0 X1 X6
	$(GO) run ./cmd/bench -rounds 7 -for 2s changes redraft W2 W4
	$(GO) run ./cmd/bench -for 2s changes-delay redraft
	$(GO) run ./cmd/bench -rounds 5 -for 2s once redraft W2
	$(GO) run ./cmd/bench node-memory redraft,redraft-3,redraft-6
	$(GO) run ./cmd/bench -redis-version 8.6 memory redis-none=$(REFERENCES)/redis-8.6/redis-server,redraft-one
	$(GO) run ./cmd/bench -rounds 11 files redis-none,redraft-one
	$(GO) run ./cmd/bench -rounds 5 latency redis-none,redis-always,redraft-one
	$(GO) run ./cmd/bench sizes redis-none,redraft-one,redraft
	$(GO) run ./cmd/bench -for 2s json redraft
	$(GO) run ./cmd/bench json-memory redraft-one
	$(GO) run ./cmd/bench -for 1s vectors redraft-one
	$(GO) run ./cmd/bench -rounds 1 indexing redraft-one
	$(GO) run ./cmd/bench -for 1s ranking redraft-one
	$(GO) run ./cmd/bench -rounds 5 -for 2s other-indexes redraft W2 W4
	$(GO) run ./cmd/bench -rounds 5 -for 6s type-rates redraft
	$(GO) run ./cmd/bench type-growth redraft-one
	$(GO) run ./cmd/bench -rounds 5 -for 2s changes-waiting redraft W2 W4
	$(GO) run ./cmd/bench index-recovery redraft-one
	$(GO) run ./cmd/bench -touch 3000 index-recovery redraft-one
	$(GO) run ./cmd/bench failover redraft
	$(GO) run ./cmd/bench restart redraft
	$(GO) run ./cmd/bench -rounds 1 join redraft
	$(GO) run ./cmd/bench -rounds 1 -for 60s -keys 1000 idle redraft
	$(GO) run ./cmd/bench -rounds 1 -for 60s -keys 1000 idle redraft-one
