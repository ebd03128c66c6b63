#!/usr/bin/env bash
# compare-matrix.sh COMMIT [FLAGS OF THE MATRIX]: run this tree's fault matrix with the engine of COMMIT, and then with this tree's.
# It lists the cases in which clients now wait longer or lose more connections, and fails if there is one.
# The results of COMMIT are cached in bin/matrix, until the simulator's code or the flags change.
set -euo pipefail
cd "$(dirname "$0")/.."
commit=$(git rev-parse --verify --short=12 "${1:?usage: compare-matrix.sh COMMIT [FLAGS OF THE MATRIX]}^{commit}")
shift
simulator=internal/test/sim
export RHID_WHOLE_MATRIX=1

# matrix TREE FLAGS...: run the matrix in a source tree.
matrix() { "${GO:-go}" test -C "$1" -vet=off -count=1 -v -timeout 0 -run '^TestMatrix$' "./$simulator" "${@:2}"; }

# install_simulator TREE: give an old source tree the newest simulator that compiles with its engine. That is this tree's,
# unless it uses an input that the old engine lacks.
install_simulator() {
	local version
	for version in '' $(git rev-list HEAD -- $simulator); do
		rm -rf "${1:?}/$simulator"
		if [ -z "$version" ]; then
			cp -r $simulator "$1/$simulator"
		else
			git archive "$version" $simulator | tar -x -C "$1"
		fi
		[ -f "$1/$simulator/matrix_compare_test.go" ] || break
		if "${GO:-go}" test -C "$1" -vet=off -c -o /dev/null "./$simulator" 2>/dev/null; then
			[ -z "$version" ] || echo "compare-matrix: the engine of $commit needs the older simulator of ${version:0:12}"
			return
		fi
	done
	echo "compare-matrix: no simulator that records results compiles with the engine of $commit; choose a later commit" >&2
	exit 1
}

cases=$({ cat $simulator/*.go && echo "$@"; } | sha256sum | cut -c-12)
results=$PWD/bin/matrix/$commit-$cases.json
if [ ! -s "$results" ]; then
	mkdir -p "$(dirname "$results")"
	source=$(mktemp -d)
	trap 'rm -rf "$source"' EXIT
	git archive "$commit" | tar -x -C "$source"
	install_simulator "$source"
	echo "compare-matrix: running the matrix with the engine of $commit; its log is ${results%.json}.log"
	# A case that breaks an invariant of the simulator fails the run, but is recorded like any other.
	matrix "$source" "$@" -record "$results" >"${results%.json}.log" 2>&1 || [ -s "$results" ] ||
		{ tail -n 20 "${results%.json}.log" >&2; exit 1; }
fi
matrix . "$@" -against "$results"
