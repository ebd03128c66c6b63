#!/usr/bin/env bash
# run-tier.sh TIER [FLAGS OF go test]: run tests with the build tag "integration".
#
#   smoke, core  the tests that scripts/ci-labs.txt lists for `make test` and for CI, one lab for each core
#   core-alone   those of its tests for CI that need the whole machine, one at a time
#   routing, clients, package
#                *_integration_test.go without one of the suffixes below, two labs for each core.
#                The three divide the packages, so that none takes too long. The labs of "package" have a core each.
#   alone-routing, alone-clients, alone-others
#                *_alone_integration_test.go, one test at a time: tight bounds, and whatever loads the machine
#   week-bgp, week-ospf, week-others
#                *_week_integration_test.go, one test at a time: the reference deployment's week, and its other long tests
#   compat       *_compat_integration_test.go: this tree beside the latest release
#   release      *_release_integration_test.go: MySQL 8 and the files of `make release`, one test at a time
#   measure      *_measure_integration_test.go and the files of "alone", one test at a time,
#                with a table of the figures. RHID_RUNS is the repetition count (default 10),
#                and RHID_FULL=1 adds the long forms.
#
# Each package runs in a network namespace of its own. RHID_LABS limits the labs that run at once.
set -euo pipefail
cd "$(dirname "$0")/.."
tier=$1
shift

all=$(find . -name '*_integration_test.go' -not -path './bin/*' | sort)
of() { grep -E "_($1)_integration_test\.go\$" <<<"$all" || true; }
side_by_side() { grep -vE '_(alone|week|compat|release|measure)_integration_test\.go$' <<<"$all"; }
routing_packages='^\./(announce|internal/test/(lab|e2e/(announcing|bfd|bgp|migration|ospf|routed|routertext|wan)))/'
alone_routing_packages=$routing_packages'|^\./internal/test/e2e/(planned|routers)/'
alone_clients_packages='^\./internal/(observe/clientwatch|test/e2e/(clients|workloads))/'
# Most tests of these install the package.
installing_packages='^\./(packaging|internal/test/e2e/(deployment|manual|proxy|rollout|terminals))(/|$)'
names() { xargs -r grep -ohE '^func Test[A-Z][A-Za-z0-9_]*\(t ' | sed -E 's/^func (.*)\(t /\1/' | sort -u; }

# select_files FILES sets tests and pkgs. Tests are selected by name, so another tier must not have the same.
select_files() {
	local both
	tests=$(names <<<"$1")
	pkgs=$(xargs -n1 dirname <<<"$1" | sort -u)
	both=$(comm -12 <(echo "$tests") <(comm -23 <(echo "$all") <(echo "$1") | names))
	[ -z "$both" ] || { echo "run-tier: in two tiers:" $both >&2; exit 2; }
}

labs=${RHID_LABS:-$((2 * $(nproc)))} listed=
case $tier in
smoke | core | core-alone)
	labs=${RHID_LABS:-$(nproc)} # some of the listed tests need spare CPU time
	listed=$(awk -v tier="$tier" '$1 == tier' scripts/ci-labs.txt)
	tests=$(awk '{print $3}' <<<"$listed")
	pkgs=$(awk '{print $2}' <<<"$listed" | sort -u)
	;;
routing) select_files "$(side_by_side | grep -E "$routing_packages")" ;;
package)
	labs=${RHID_LABS:-$(nproc)} # more of these whole deployments would stall their daemons
	select_files "$(side_by_side | grep -E "$installing_packages")"
	;;
clients) select_files "$(side_by_side | grep -vE "$routing_packages|$installing_packages")" ;;
alone-routing) select_files "$(of alone | grep -E "$alone_routing_packages")" ;;
alone-clients) select_files "$(of alone | grep -E "$alone_clients_packages")" ;;
alone-others) select_files "$(of alone | grep -vE "$alone_routing_packages|$alone_clients_packages")" ;;
week-bgp | week-ospf)
	select_files "$(of week)"
	protocol=${tier#week-}
	tests=TestWeek/${protocol^^}
	;;
week-others)
	select_files "$(of week)"
	tests=$(grep -vx TestWeek <<<"$tests")
	;;
compat)
	labs=${RHID_LABS:-$(nproc)} # these are whole deployments too
	select_files "$(of compat)"
	;;
release) select_files "$(of release)" ;;
measure)
	export RHID_RUNS=${RHID_RUNS:-10}
	select_files "$(of 'measure|alone')"
	;;
*) echo "run-tier: no tier $tier" >&2; exit 2 ;;
esac
serial=false
case $tier in
core-alone | alone-* | week-* | release | measure) serial=true labs=1 ;;
esac
export RHID_LABS=$labs
mapfile -t pkgs <<<"$pkgs"

# Build everything first: a compiler beside the labs would stall their daemons, and the
# tests' namespaces have no network for downloading modules.
test=("${GO:-go}" test -tags integration -vet=off) # make lint runs vet
"${test[@]}" -exec true "${pkgs[@]}" >/dev/null 2>&1 || true # what does not compile is reported below
case $tier in
smoke | core | core-alone | release) ;;
*)
	scripts/build-release.sh >/dev/null
	# A test names an older release by a constant such as positionalRelease.
	for commit in $(grep -rhoP --include='*_test.go' '^\s*\w+Release = "\K[0-9a-f]{7,8}(?=")' "${pkgs[@]}" | sort -u); do
		scripts/build-release.sh "$commit" >/dev/null
	done
	;;
esac
if [ "$tier" = release ] && [ -z "${RHID_MYSQLD:-}" ] && command -v micromamba >/dev/null; then # Debian has no MySQL 8
	export RHID_MYSQLD=$PWD/bin/mysql8/bin/mysqld
	[ -x "$RHID_MYSQLD" ] || micromamba create -qy -p "$PWD/bin/mysql8" -c conda-forge 'mysql-server=8.*'
fi
if grep -rq --include='*_test.go' 'hostlab\.BuildPackages' "${pkgs[@]}"; then # Their tests find the builds in the cache
	export RHID_PACKAGES=$PWD/bin/prebuilt
	rm -rf "$RHID_PACKAGES/dist"
	version=$(sed -n 's/.*TestVersion *= "\(.*\)".*/\1/p' internal/test/hostlab/packages.go)
	build=("${MAKE:-make}" --no-print-directory "VERSION=v$version" "PKG_VERSION=$version" BIN=bin/prebuilt/bin)
	"${build[@]}" package DIST=bin/prebuilt/dist >/dev/null
	! grep -qx TestPackages <<<"$tests" || "${build[@]}" packages DIST=bin/prebuilt/all >/dev/null
	! grep -qx TestSignedRelease <<<"$tests" || "${GO:-go}" tool -modfile=tools/sbom/go.mod -n cyclonedx-gomod >/dev/null
	! grep -qx TestMakeVuln <<<"$tests" || "${GO:-go}" tool -modfile=tools/vuln/go.mod -n govulncheck >/dev/null
fi

pattern=$(sed 's|/|$/^|g; s|.*|^&$|' <<<"$tests" | paste -sd'|')
test+=(-count=1 -parallel "$labs" -exec "$PWD/scripts/in-namespace.sh" -run "$pattern" "$@")
[ -z "$listed" ] && [ "$tier" != measure ] || test+=(-v)

# Tests that call lab.Start wait for a slot themselves. Packages that start their own servers
# run one after another, and hold one slot meanwhile.
run_concurrently() {
	local pkg with_labs=() others=() status=0 slots=/run/lock/rhid-lab
	for pkg in "${pkgs[@]}"; do
		if [[ $pkg == ./internal/test/e2e/* ]] || grep -qE 'lab(cluster)?\.Start' "$pkg"/*_test.go; then
			with_labs+=("$pkg")
		else
			others+=("$pkg")
		fi
	done
	if ((${#others[@]} > 0)); then
		mkdir -p $slots
		flock --close $slots/0 "${test[@]}" -p 1 "${others[@]}" >"$log.others" 2>&1 &
	fi
	((${#with_labs[@]} == 0)) || "${test[@]}" -p ${#with_labs[@]} "${with_labs[@]}" || status=$?
	if ((${#others[@]} > 0)); then
		wait $! || status=$?
		cat "$log.others"
	fi
	return "$status"
}

log=$(mktemp)
trap 'rm -f "$log" "$log.others"' EXIT
status=0
if $serial; then "${test[@]}" -p 1 "${pkgs[@]}"; else run_concurrently; fi 2>&1 | tee "$log" || status=$?

[ "$tier" != measure ] || awk -f scripts/figures.awk "$log"
if ((status != 0)); then
	awk -f scripts/failures.awk "$log"
elif [ -n "$listed" ]; then
	for name in $tests; do # go test passes if a pattern matches nothing
		grep -qF -- "--- PASS: $name (" "$log" || { echo "run-tier: $name of scripts/ci-labs.txt did not run" >&2; status=1; }
	done
fi
exit "$status"
