# Targets for people and for CI; `make help` lists them.

SHELL       := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.NOTPARALLEL:
.DEFAULT_GOAL := build

# Tests and linters compile as the binary does, so that all share one build cache, also between checkouts.
export CGO_ENABLED ?= 0
export GOFLAGS     := $(filter-out -trimpath,$(GOFLAGS)) -trimpath

GO       ?= go
BIN      ?= bin
DIST     ?= dist
PREFIX   ?= /usr/local
DESTDIR  ?=
FUZZTIME ?= 20s
# Further flags of go test for the parts labs-*, such as -v.
TESTFLAGS ?=
# Limits for one package, including its wait for lab slots. They only catch a hang.
UNIT_TIMEOUT        ?= 15m
INTEGRATION_TIMEOUT ?= 60m
MEASURE_TIMEOUT     ?= 6h
INTEROP_CACHE ?= /var/cache/rhid-interop
INTEROP_RUN   ?= .
LAB_TOPOLOGY ?= lab/containerlab/one-site/one-site.clab.yml

VERSION ?= $(shell sed -n 's/^const release = "\(.*\)"/\1/p' cmd/rhid/version.go)
COMMIT  ?= $(shell git rev-parse --short=12 HEAD 2>/dev/null || echo unknown)
# The commit's own time, so that the same commit gives the same binary.
DATE    ?= $(shell TZ=UTC git log -1 --date=format-local:%Y-%m-%dT%H:%M:%SZ --format=%cd 2>/dev/null || echo unknown)
LDFLAGS  = -s -w -X main.version=$(VERSION) -X main.commit=$(COMMIT) -X main.date=$(DATE)
BUILD    = CGO_ENABLED=0 $(GO) build -trimpath -buildvcs=false -ldflags '$(LDFLAGS)'

# The commit time makes apt and dnf treat a later commit of the same version as an upgrade.
PKG_VERSION ?= $(VERSION:v%=%)$(shell TZ=UTC git log -1 --date=format-local:%Y%m%d%H%M%S --format=+%cd.g%h --abbrev=7 2>/dev/null)
ARCH        ?= $(shell $(GO) env GOARCH)
ARCHES       = amd64 arm64

LINT = $(GO) tool -modfile=tools/lint/go.mod golangci-lint
NFPM = $(GO) tool -modfile=tools/nfpm/go.mod nfpm
SBOM = $(GO) tool -modfile=tools/sbom/go.mod cyclonedx-gomod
VULN = $(GO) tool -modfile=tools/vuln/go.mod govulncheck

# packages_with PATTERN FILES lists the packages that have a matching line in a matching file.
packages_with = $(shell grep -rlE --include='$(2)' --exclude-dir=.git '$(1)' . 2>/dev/null | xargs -r -n1 dirname | sort -u)

# Each part of test-all is a target, and a job of the nightly workflow.
LAB_PARTS = labs-routing labs-clients labs-package labs-alone-routing labs-alone-clients labs-alone-others
LAB_PARTS += labs-week-bgp labs-week-ospf labs-week-others
PARTS     = unit slow race matrix compat $(LAB_PARTS)

.PHONY: test test-all test-parts test-release unit slow race matrix scorecard digest seeds mutate smoke core-labs integration $(LAB_PARTS)
.PHONY: compat labs-release interop test-kernels test-containerlab measure soak
.PHONY: build install lint fmt fuzz bench demo lab package packages release vuln clean help check-root check-modules generate check-engine

FIRST_TARGETS = build demo test lint generate check-engine
# describe TARGETS prints the comment behind ## of each target.
describe = for target in $(1); do awk -F ':.*\#\# ' -v t=$$target '$$1 == t && NF == 2 {printf "  %-19s %s\n", t, $$2}' Makefile; done

help: ## list the targets
	@echo 'Start with these:'
	@$(call describe,$(FIRST_TARGETS))
	@printf '\nThe others:\n'
	@$(call describe,$(filter-out $(FIRST_TARGETS),$(shell sed -n 's/^\([a-z-]*\):.*## .*/\1/p' Makefile)))

build: ## build bin/rhid
	@mkdir -p $(BIN)
	$(BUILD) -o $(BIN)/rhid ./cmd/rhid

# sudo often has no go in its PATH: it then installs what `make build` has built.
install: $(if $(shell command -v $(GO)),build) ## install into PREFIX (/usr/local), below DESTDIR
	@BIN='$(BIN)' PREFIX='$(PREFIX)' DESTDIR='$(DESTDIR)' packaging/install.sh

IS_ROOT = $(filter 0,$(shell id -u))

RUN_PARTS = MAKE='$(MAKE)' scripts/run-parts.sh
TIER      = RHID_BIN='$(abspath $(BIN))/rhid' scripts/run-tier.sh

test: ## the unit tests and the simulator's scripts; as root also one lab with real routers
	@[ -z '$(IS_ROOT)' ] || scripts/install-test-deps.sh --smoke
	@$(RUN_PARTS) unit $(if $(IS_ROOT),smoke)
	@[ -n '$(IS_ROOT)' ] || printf '\n%s\n' \
	  '== The lab did NOT run: it needs root. Run "make smoke" as root on a throwaway machine.'

# Tests with the flag -update write the generated files. The descriptions of the keys come first, because other generators embed them.
# The packages run one at a time, because some write to the same page.
generate: ## write all generated pages, schemas and expected outputs again
	$(GO) test -vet=off -run '^TestKeyDescriptions$$' ./internal/config -update
	$(GO) test -vet=off -short -p 1 -skip '^Fuzz' $(call packages_with,flag\.Bool."update",*_test.go) -update
	$(GO) test -vet=off -run '^TestTestingPageCountsTheMatrix$$' ./internal/test/sim -update-known

check-engine: ## check a change of the failover engine: its unit tests, the rule page, the scripts and the scorecard
	$(GO) test -vet=off -short ./internal/failover/... ./services ./internal/test/rulepage
	$(GO) test -vet=off -run '^TestScripts$$' ./internal/test/sim
	@$(MAKE) --no-print-directory scorecard

test-all: check-root ## every part that test-parts lists, also after a failure, and a table (needs root)
	@scripts/install-test-deps.sh
	@$(RUN_PARTS) $(PARTS)

test-parts: ## list the parts of test-all; each is a target
	@printf '%s\n' $(PARTS)

test-release: check-root ## before a release: MySQL 8, signing, other routing daemons, other kernels, containerlab (needs root)
	@$(RUN_PARTS) labs-release interop test-kernels test-containerlab

unit: ## tables and scripts, no root needed
	@scripts/with-listed-programs.sh scripts/run-unit.sh fast -timeout $(UNIT_TIMEOUT)

slow: ## the matrix's sample, random worlds, and the race detector where goroutines matter
	@scripts/run-unit.sh slow -timeout $(INTEGRATION_TIMEOUT)

race: ## with the race detector, every scene of the cluster and of whole daemons
	@scripts/run-unit.sh race -timeout $(INTEGRATION_TIMEOUT)

matrix: ## the simulator's whole fault matrix; FAMILY=hours or SHARD=2/8 for a part; UPDATE=1 rewrites the known failures
	RHID_WHOLE_MATRIX=1 $(GO) test -vet=off -count=1 -v -timeout $(MEASURE_TIMEOUT) -run '^Test(Matrix|KnownFailuresAreCases)$$' \
	  ./internal/test/sim $(if $(FAMILY),-family $(FAMILY)) $(if $(SHARD),-shard $(SHARD)) $(if $(filter 1,$(UPDATE)),-update-known)

scorecard: ## compare the matrix's sample with the last release; RECORD=1 makes this tree that release
	$(GO) test -vet=off -count=1 -v -run '^Test(Matrix|NoNewLastingOutageOrMissingAlarmIsKnown)$$' ./internal/test/sim \
	  $(if $(filter 1,$(RECORD)),-record testdata/matrix/scorecard.txt -record-released) | grep -v 'excused: '

# COMMIT is HEAD unless it is given.
digest: ## prove that a refactoring leaves the engine's effects as at COMMIT=rev; ONLY=^script/ or another regexp for some runs
	@GO='$(GO)' scripts/compare-digests.sh '$(BIN)/digests' '$(COMMIT)' '$(value ONLY)'

# A search, not a test: it is part of no other target.
seeds: ## search the simulators' new seeds for failures; RHID_SEEDS=N, RHID_FIRST_SEED=N
	@scripts/run-unit.sh seeds -timeout 0

mutate: ## mutation test of the failover engine and the election; MUTATE='-rules REGEXP' or '-n 500 -seed 2'
	$(GO) run ./internal/test/mutate $(MUTATE)

smoke: build check-root ## one two-dc lab with the shipped configuration (needs root)
	@scripts/install-test-deps.sh --smoke
	@RHID_BIN='$(abspath $(BIN))/rhid' scripts/with-listed-programs.sh --smoke scripts/run-tier.sh smoke -timeout $(UNIT_TIMEOUT)

core-labs: build check-root ## the labs of CI, from scripts/ci-labs.txt (needs root)
	@scripts/install-test-deps.sh
	@$(TIER) core -timeout $(INTEGRATION_TIMEOUT)
	@$(TIER) core-alone -timeout $(INTEGRATION_TIMEOUT)

integration: check-root ## all tests with real routers and servers: the parts labs-*; TESTFLAGS=-v (needs root)
	@$(RUN_PARTS) $(LAB_PARTS)

labs-routing: ## side by side: BGP, OSPF and the kernel's routes (needs root)
labs-clients: ## side by side: clients, hosts, health checks and DNS (needs root)
labs-package: ## side by side: the package, and the manual's pages as printed (needs root)
labs-alone-routing: ## one at a time: tight bounds of BGP, BFD, OSPF, planned moves and failing routers (needs root)
labs-alone-clients: ## one at a time: tight bounds of failing clients and servers (needs root)
labs-alone-others: ## one at a time: the other tight bounds, and whatever loads the machine (needs root)
labs-week-bgp: ## a week of the reference deployment with BGP (needs root)
labs-week-ospf: ## the same week with OSPF (needs root)
labs-week-others: ## one at a time: that deployment's pushes, firewall and gaps between the sites (needs root)
labs-release: ## MySQL 8 (RHID_MYSQLD, or through micromamba), signing (needs root)
$(LAB_PARTS) labs-release: labs-%: build check-root
	@scripts/install-test-deps.sh
	@$(TIER) $* -timeout $(INTEGRATION_TIMEOUT) $(TESTFLAGS)

compat: build check-root ## the stored state of every release; rolling upgrade from the last one, and rollback (needs root)
	@scripts/install-test-deps.sh
	@scripts/run-unit.sh fixtures -timeout $(UNIT_TIMEOUT)
	@$(TIER) compat -v -timeout $(INTEGRATION_TIMEOUT)

interop: build check-root ## FRR and BIRD of Debian 11, 12 and 13, as a table, and newer HAProxy; INTEROP_RUN=regexp, INTEROP_CACHE=dir (needs root)
	@scripts/install-test-deps.sh
	@RHID_BIN='$(abspath $(BIN))/rhid' scripts/interop.sh '$(INTEROP_CACHE)' -run 'TestInterop/($(INTEROP_RUN))' -timeout $(INTEGRATION_TIMEOUT)

test-kernels: build check-root ## core labs under Debian's 5.10, 6.1 and 6.12 in QEMU, and arm64; KERNELS='6.1', CASES=regexp (needs root)
	@RHID_BIN='$(abspath $(BIN))/rhid' scripts/test-kernels.sh '$(INTEROP_CACHE)' $(KERNELS)

test-containerlab: build check-root ## deploy the reference lab with containerlab in QEMU, and drain a node; VARIANT=bgp (needs root)
	@RHID_BIN='$(abspath $(BIN))/rhid' scripts/test-containerlab.sh '$(INTEROP_CACHE)' $(VARIANT)

# A quiet machine, please: nothing else may run beside it.
measure: build check-root ## figures of real routers, as tables; RHID_RUNS=N, RHID_FULL=1 for long forms
	@scripts/install-test-deps.sh
	@$(TIER) measure -timeout $(MEASURE_TIMEOUT)

# Each step has its own deadline, so SOAK_TIME bounds the run. See maintainers/soak.md.
soak: build check-root ## seeded faults on two-dc; SOAK_TIME=1h, SOAK_SEED=N, SOAK_FAULTS=regexp (needs root)
	@scripts/install-test-deps.sh
	@scripts/build-release.sh >/dev/null
	RHID_BIN='$(abspath $(BIN))/rhid' $(GO) test -tags integration,soak -vet=off -count=1 -v -timeout 0 \
	  -exec '$(CURDIR)/scripts/in-namespace.sh' -run '^TestSoak' ./internal/test/e2e/twodc

lint: check-modules ## go vet, golangci-lint with the import walls, module files
	$(GO) vet -tags integration,bench,interop,soak,kernels ./...
	$(LINT) run --build-tags integration,bench,interop,soak,kernels

# Also: each direct module has its row, with its version, in maintainers/dependencies.md.
check-modules:
	$(GO) mod verify
	$(GO) mod tidy -diff
	@$(GO) list -m -f '{{if not (or .Main .Indirect)}}{{.Path}} {{.Version}}{{end}}' all | \
	while read -r path version; do \
	  grep -F "| $$path |" maintainers/dependencies.md | grep -qF "| $$version |" || \
	    { echo "make: maintainers/dependencies.md has no row for $$path with $$version" >&2; exit 1; }; \
	done

fmt: ## format the Go code
	$(LINT) fmt

# Each package is built once, with Go's cache of inputs that were interesting before.
fuzz: ## run each fuzz target for FUZZTIME (20s)
	@bin=$$(mktemp); trap 'rm -f "$$bin"' EXIT; cache=$$($(GO) env GOCACHE)/fuzz/rhid; \
	for dir in $(call packages_with,^func Fuzz,*_test.go); do \
	  $(GO) test -c -fuzz . -o "$$bin" "$$dir"; \
	  for name in $$(grep -hoE '^func Fuzz[A-Za-z0-9_]+' "$$dir"/*_test.go | cut -d' ' -f2 | sort); do \
	    printf '== %s in %s\n' "$$name" "$$dir"; \
	    (cd "$$dir" && "$$bin" -test.run '^$$' -test.fuzz "^$$name\$$" -test.fuzztime $(FUZZTIME) \
	      -test.fuzzminimizetime 10x -test.fuzzcachedir "$$cache/$$dir"); \
	  done; \
	done

# First the figures of the whole daemon, then Go's benchmarks of its parts.
bench: ## measure; figures with p50 and p99
	$(GO) test -tags bench -count=1 -v -timeout $(INTEGRATION_TIMEOUT) ./internal/test/perf/bench
	@pkgs='$(call packages_with,^func Benchmark,*_test.go)'; \
	if [ -z "$$pkgs" ]; then echo 'make bench: found no benchmark' >&2; exit 1; fi; \
	$(GO) test -run '^$$' -bench . -benchmem -p 1 -timeout $(INTEGRATION_TIMEOUT) $$pkgs

# The programs take turns, so all their labs are up at once.
.PHONY: bench-peers
bench-peers: build check-root ## compare with other programs and the last release; RHID_RUNS=N, UPDATE=1 writes the docs (needs root)
	@EXTRA_PACKAGES='exabgp:exabgp keepalived:keepalived netcat-openbsd:nc.openbsd gnuplot-nox:gnuplot' scripts/install-test-deps.sh
	@mkdir -p '$(DIST)'
	RHID_LABS=16 RHID_BIN='$(abspath $(BIN))/rhid' RHID_FIGURES='$(abspath $(DIST))' \
	  RHID_FIGURES_PAGE='$(if $(filter 1,$(UPDATE)),$(CURDIR)/docs/reference/figures.md)' \
	  $(GO) test -tags integration,bench -vet=off -count=1 -v -p 1 -timeout $(MEASURE_TIMEOUT) -exec '$(CURDIR)/scripts/in-namespace.sh' \
	  -run '^(TestHeadline|TestBusyProxy|TestCostOfConnections|TestPeers|TestDeployment|TestDeploymentAtRest|TestCostOfManyProxyChecks|TestFootprint|TestCost|TestCostOfEvidence|TestCostOfStandbyProbes|TestDNSEfficiencyBeside(Gdnsd|Release))$$' ./internal/test/perf/peers ./internal/test/perf/scale ./internal/dns/server

demo: build ## five failovers as a client sees them, in about a minute; no root needed
	$(BIN)/rhid demo

lab: build check-root ## bring up a topology in network namespaces (needs root)
	@scripts/install-test-deps.sh
	$(GO) run ./internal/test/lab/cmd/rhid-lab up $(LAB_TOPOLOGY)

package: build ## build a .deb and an .rpm for ARCH (this machine's) into dist/
	GOOS=linux GOARCH=$(ARCH) $(BUILD) -o $(BIN)/$(ARCH)/rhid ./cmd/rhid
	CGO_ENABLED=0 GOOS=linux GOARCH=$(ARCH) $(GO) list -deps -json=ImportPath,Dir,Standard,Module ./cmd/rhid | \
	  $(GO) run ./packaging/notices "$$($(GO) env GOROOT)" "$$($(GO) env GOVERSION)" >$(BIN)/$(ARCH)/THIRD_PARTY_NOTICES
	BIN='$(BIN)' DIST='$(DIST)' ARCH='$(ARCH)' PKG_VERSION='$(PKG_VERSION)' NFPM='$(NFPM)' packaging/build.sh

packages: ## build the packages for amd64 and arm64
	for arch in $(ARCHES); do $(MAKE) --no-print-directory package ARCH=$$arch; done

release: export MAKE := $(MAKE)
release: ## packages, archives, SBOMs, licence notices and checksums of a clean commit, into dist/; RHID_SIGNING_KEY=fingerprint signs them
	@BIN='$(BIN)' DIST='$(DIST)' ARCHES='$(ARCHES)' PKG_VERSION='$(PKG_VERSION)' SBOM='$(SBOM)' packaging/release.sh

# Not in CI: it needs the network, and its result changes without a commit.
vuln: ## fail for known vulnerabilities that have no OpenVEX statement; VULNFLAGS='-db file:///copy' works offline
	$(GO) test -count=1 -run '^TestStatementsAreTrue$$' ./packaging/vex
	$(VULN) -format json $(VULNFLAGS) ./cmd/rhid | $(GO) run ./packaging/vex

clean: ## remove what was built
	rm -rf $(BIN) $(DIST)

check-root:
	@if [ "$$(id -u)" -ne 0 ]; then \
	  echo 'make: needs root: it makes network namespaces and starts routing daemons in them' >&2; exit 1; fi
