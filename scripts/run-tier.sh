#!/usr/bin/env bash
# run-tier.sh TIER [FLAGS OF go test]: run the tests of one tier. They are in files
# with the tag "integration"; the end of the file's name says which tier it is:
#
#   together  *integration_test.go: packages, and the tests in a package that say
#             so (t.Parallel), run at once
#   alone     *_alone_integration_test.go: one after another, on a quiet machine,
#             because they have bounds that other work would break; but two at once
#             of those that say so (t.Parallel)
#   compat    *_compat_integration_test.go: this tree beside the latest release
#   measure   *_measure_integration_test.go, and all files that speak of RHID_RUNS,
#             which is how often to measure: the same, with a table of the figures.
#             Tests with speed goals run too, and are held to them (lab.Deadline).
#             With RHID_FULL set also the files that speak of it: their long forms
#
# Each package runs in a network namespace of its own, so that nothing collides.
# JOBS overrides how many packages run at once (one for each core), and how many tests of each (two).
set -euo pipefail
tier=$1
shift

all=$(grep -rlE --include='*_test.go' --exclude-dir=.git '^//go:build .*integration' . | sort)
of() { grep -E "_$1_integration_test\.go\$" <<<"$all" || true; }
case $tier in
together) files=$(grep -vE '_(alone|compat|measure)_integration_test\.go$' <<<"$all") ;;
alone | compat) files=$(of "$tier") ;;
measure)
	export RHID_RUNS=${RHID_RUNS:-10}
	also='RHID_RUNS|lab\.Steady|lab\.Deadline|expectOutage'${RHID_FULL:+|RHID_FULL}
	files=$(sort -u <<<"$(of measure)"$'\n'"$(xargs grep -lE "$also" <<<"$all")")
	;;
*) echo "run-tier: no tier $tier" >&2; exit 2 ;;
esac
names() { xargs -r grep -ohE '^func Test[A-Z][A-Za-z0-9_]*\(t ' | sed -E 's/^func (.*)\(t /\1/' | sort -u; }
tests=$(names <<<"$files")
# They are chosen by name: one of another tier must not have the same.
both=$(comm -12 <(echo "$tests") <(comm -23 <(echo "$all") <(echo "$files") | names))
[ -z "$both" ] || { echo "run-tier: in two tiers:" $both >&2; exit 2; }
tests=$(paste -sd'|' <<<"$tests")
pkgs=$(xargs -n1 dirname <<<"$files" | sort -u)
# The longest first.
longest=$(printf './%s\n' internal/lab/scenarios internal/lab/twodc internal/lab/wan internal/daemon internal/lab packaging)
pkgs=$(grep -Fx "$pkgs" <<<"$longest" || true; grep -vFx "$longest" <<<"$pkgs" || true)

tests_at_once=1 packages=1
if [ "$tier" = together ]; then
	# A lab needs up to half a core. On a saturated machine its daemons miss their heartbeats.
	tests_at_once=${JOBS:-2} packages=${JOBS:-$(nproc)}
elif [ "$tier" = alone ]; then
	tests_at_once=2
fi
test=("${GO:-go}" test -tags integration -vet=off) # make lint has run vet
run=(scripts/run-tests.sh "${test[@]}" -count=1 -p "$packages" -parallel "$tests_at_once"
	-exec "$PWD/scripts/in-namespace.sh" -run "^($tests)\$" "$@")
mapfile -t pkgs <<<"$pkgs"
# The release may need modules downloaded, and the tests' namespaces have no network.
if [ -n "$(xargs grep -lE '(Build|Install)Release\(' <<<"$files")" ]; then
	scripts/build-release.sh >/dev/null
fi
# A compiler beside them takes a second away from daemons that must not stand still so long.
"${test[@]}" -exec true "${pkgs[@]}" >/dev/null 2>&1 || true # what does not compile is reported below
if printf '%s\n' "${pkgs[@]}" | grep -qx ./packaging; then # its tests find the builds in the cache
	"${MAKE:-make}" --no-print-directory packages BIN=bin/prebuilt DIST=bin/prebuilt >/dev/null 2>&1 || true
fi
[ "$tier" = measure ] || exec "${run[@]}" "${pkgs[@]}"

# What the tests logged, as a table: the test, what was measured, the figure.
log=$(mktemp)
trap 'rm -f "$log"' EXIT
status=0
"${run[@]}" -v "${pkgs[@]}" | tee "$log" || status=$?
printf '\n== figures\n'
awk '
	function row(text,  i, what, figure) {
		what = text; figure = ""
		if ((i = index(text, ": ")) > 0) { what = substr(text, 1, i - 1); figure = substr(text, i + 2) }
		printf "%-32s | %-60s | %s\n", test, what, figure
	}
	/^=== (RUN|CONT|NAME) / { test = $3; next }
	/^ *--- / { keep = 0 }
	/^ +[a-z0-9_]+\.go:[0-9]+: / {
		sub(/^ +[a-z0-9_]+\.go:[0-9]+: /, "")
		keep = !/^(lab .* is up after|measured again|==|time=)/
		if (keep) row($0)
		next
	}
	/^        / && keep && !/^ +(===?|---|time=|PASS)/ { sub(/^ +/, ""); row($0) }
' "$log"
exit "$status"
