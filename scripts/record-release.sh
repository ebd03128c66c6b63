#!/usr/bin/env bash
# record-release.sh COMMIT [FLAGS OF go test]: build a released commit and record its
# compatibility fixtures in testdata/COMMIT of the compat package. It needs root.
set -euo pipefail
cd "$(dirname "$0")/.."
commit=${1:?usage: record-release.sh COMMIT [FLAGS OF go test]}
shift
binary=$(scripts/build-release.sh "$commit")
source=$(mktemp -d)
trap 'rm -rf "$source"' EXIT
git archive "$commit" | tar -x -C "$source"
"${GO:-go}" list -C "$source" -deps ./... >/dev/null # downloads the modules while there is a network
package=$(find ./internal -type d -name compat)
# The recorded state names the daemons' directories, so keep the caller's TMPDIR out of it.
# The network namespace keeps out the host's addresses, which can raise alarms.
TMPDIR=/tmp "${GO:-go}" test -count=1 -exec "$PWD/scripts/in-namespace.sh" "$package" "$@" \
	-args -record "$commit" -binary "$binary" -source "$source"
# Labs record the other files: a push needs hosts with systemd, nftables and HAProxy, and address probes need a network.
"${GO:-go}" tool -modfile=tools/nfpm/go.mod -n nfpm >/dev/null
"${GO:-go}" test -tags integration -count=1 -p 1 -exec "$PWD/scripts/in-namespace.sh" -run '^TestStored(Pushes|Addresses)$' \
	./internal/test/e2e/proxy ./internal/test/e2e/gslb "$@" -args -record "$commit"
