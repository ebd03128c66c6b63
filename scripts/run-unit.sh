#!/usr/bin/env bash
# run-unit.sh MODE [FLAGS OF go test]: run the tests that need no root.
#
#   fast      the tables and scripts, and the fixtures of the latest release
#   slow      the matrix's sample, the random worlds, the whole daemons in the simulator,
#             and the race detector where goroutines matter
#   fixtures  the fixtures of every release
#   race      with the race detector, the concurrent scenes of which "slow" runs only a choice
#   seeds     the simulators' random tests on RHID_SEEDS new seeds, from RHID_FIRST_SEED
set -euo pipefail
cd "$(dirname "$0")/.."
mode=$1
shift

# The race detector makes these up to ten times slower. They compute in one goroutine, test
# a separate process, or repeat the same concurrent code in many scenes.
without_race='^rhid/(cluster|services|packaging|internal/(config|failover|monitoring/report|operate/setup/routerconf|test/compat|test/doclinks|test/rulepage|test/sim)(/.*)?)$'
# Of the last kind, these scenes run with it too.
cluster_scenes='ColdStartSettlesAtOnce|DeathAndRestart|QuickRestart|Leave|NodeAddedAndRemoved|Partition|Stall|IntentIsEverywhere'
cluster_scenes+='|RotateKey|Ask|ConcurrentRequestsAreLimited|GapInDeltasIsRepairedInOneRoundTrip|PublishNotifiesOnce|BusyPeerIsNotDeclaredDead'
sim_scenes='ActiveNodeWithoutRoutersIsReplaced|FreezeAndFailback|OperatorOverrides|OverridesOfServiceParts|LocalFailuresAreNotBraked'
sim_scenes+='|ReloadThatAddsACheckMovesNothing|StopWaitsForADrainedSuccessor|DrillKeepsConnections|LaterOverrideWins'
sim_scenes+='|ReloadThatTakesTheActiveNodeOutOfTheOrder'

# "fast" leaves out the tests that generate their cases, and the simulator of whole daemons.
generated='TestMatrix|TestRandom.*|TestMutatedMessages|TestLinkDetectionAndFalseAlarms|FuzzAcceptedFileRuns'
whole_daemons=internal/test/sim/daemons

# This trades memory for the time that the compiler and the tests spend collecting garbage.
export GOGC=${GOGC:-400}

# Without this each test binary, and each daemon that a test starts, sleeps a second at its end.
export GORACE=atexit_sleep_ms=20
log=$(mktemp)
trap 'rm -f "$log"' EXIT
flags=("$@") status=0
# Many tests wait for real sockets and timers, so two packages run on each processor.
run() { "${GO:-go}" test -vet=off -p $((2 * $(nproc))) "${flags[@]}" "$@" 2>&1 | tee -a "$log" || status=$?; }
race() { CGO_ENABLED=1 run -race "$@"; }
tested() { "${GO:-go}" list -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' ./...; }

case $mode in
fast)
	# The longest come first, so that they do not run alone at the end.
	run -short -skip "^($generated)\$" ./cluster ./internal/{operate/rollout,daemon} ./internal/test/{sim,compat} \
		$(tested | grep -v "$whole_daemons")
	;;
slow)
	run -run "^($generated)\$" $(grep -rlE --include='*_test.go' "^func ($generated)\(" . | xargs -n1 dirname | grep -v "$whole_daemons")
	run "./$whole_daemons"
	race ./internal/daemon ./announce/bgp $(tested | grep -vE "$without_race") # the longest first
	race -run "^Test($cluster_scenes|$sim_scenes)\$" ./cluster ./internal/test/sim/daemons
	;;
fixtures) run ./internal/test/compat ;;
race) race ./cluster "./$whole_daemons" ;;
seeds)
	# Each random test runs this many. The default gives each day other seeds, so no other mode may use it.
	export RHID_SEEDS=${RHID_SEEDS:-250}
	export RHID_FIRST_SEED=${RHID_FIRST_SEED:-$(date -u +%y%m%d)00000}
	echo "$RHID_SEEDS seeds for each test, from $RHID_FIRST_SEED"
	run -count=1 -v -run '^TestRandom(Faults|Triples)$' ./internal/test/sim
	run -count=1 -p 1 -run '^Test(Random|EveryPair)' -skip '^TestRandom(Faults|Triples)$' ./internal/test/sim/...
	;;
*) echo "run-unit: no mode $mode" >&2; exit 2 ;;
esac
((status == 0)) || awk -f scripts/failures.awk "$log"
exit "$status"
