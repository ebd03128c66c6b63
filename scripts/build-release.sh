#!/usr/bin/env bash
# build-release.sh [COMMIT]: build rhid as it was at a released commit and print the path of
# the binary. It is cached in bin/releases/COMMIT. The default is the latest release.
# Run it before tests whose network namespace cannot download modules.
set -euo pipefail
cd "$(dirname "$0")/.."

commit=${1:-$(sed -nE 's/^const LatestRelease = "([0-9a-f]+)"$/\1/p' internal/test/lab/release.go)}
[ -n "$commit" ] || { echo "build-release: lab/release.go names no release" >&2; exit 1; }
dir=$PWD/bin/releases/$commit
mkdir -p "$dir"

# Test packages run in parallel: one builds, the others wait.
exec 9>"$dir/lock"
flock 9
if [ ! -x "$dir/rhid" ]; then
	if ! git cat-file -e "$commit^{commit}"; then
		echo "build-release: $commit is not in this checkout: use a full clone, or run 'git fetch --unshallow'" >&2
		exit 1
	fi
	# Outside the checkout, where the Makefile and the scripts would find the release's tests.
	source=$(mktemp -d)
	trap 'rm -rf "$source"' EXIT
	git archive "$commit" | tar -x -C "$source"
	CGO_ENABLED=0 "${GO:-go}" build -C "$source" -trimpath -buildvcs=false \
		-ldflags "-s -w -X main.commit=$commit" -o "$dir/rhid.new" ./cmd/rhid
	mv "$dir/rhid.new" "$dir/rhid"
fi
echo "$dir/rhid"
