#!/usr/bin/env bash
# interop.sh CACHE [FLAGS OF go test]: test against FRR, BIRD, nft and HAProxy of Debian 11 to 13 and testing, which
# are unpacked into CACHE on first use. JOBS is how many tests run at once.
set -euo pipefail
cache=$(realpath -m "$1")
shift

scripts/fetch-routers.sh "$cache/11" bullseye frr bird2
scripts/fetch-routers.sh "$cache/12" bookworm frr bird2
scripts/fetch-routers.sh "$cache/13" trixie frr bird3
scripts/fetch-routers.sh "$cache/testing" testing frr bird3
scripts/fetch-routers.sh "$cache/nft-11" bullseye nftables
scripts/fetch-routers.sh "$cache/nft-13" trixie nftables
RHID_NFT_ROOTS=$cache/nft-11:$cache/nft-13 "${GO:-go}" test -tags integration -vet=off -count=1 -exec "$PWD/scripts/in-namespace.sh" \
	-run '^TestNftCanSaveAndLoadTheRules$' ./announce/forward

# Debian 12's HAProxy is the installed one, and Debian 11's is too old for the file of rhid init.
haproxy_tests='TestHAProxy.*|TestProxyExitsUnderSystemd|TestProxyFile.*|TestServicesFollowTheirServers|TestOrdinaryDayBehindHAProxy'
"${GO:-go}" mod download -modfile=tools/nfpm/go.mod # The labs build the package without a network.
for suite in trixie forky; do
	scripts/fetch-routers.sh "$cache/haproxy-$suite" "$suite" haproxy
	cat "$cache/haproxy-$suite/versions"
	RHID_HAPROXY_ROOT=$cache/haproxy-$suite "${GO:-go}" test -tags integration -vet=off -count=1 -p 1 -parallel 1 -timeout 30m \
		-exec "$PWD/scripts/in-namespace.sh" -run "^($haproxy_tests)\$" \
		./checks/haproxy ./internal/test/e2e/proxy ./internal/test/e2e/clients ./internal/test/e2e/workloads
done

export RHID_INTEROP_ROOTS=$cache/11:$cache/12:$cache/13:$cache/testing

# Without a package argument, go test prints the table of a run that passes too.
exec "${GO:-go}" test -C internal/test/e2e/interop -tags interop -vet=off -timeout 30m -parallel "${JOBS:-6}" \
	-exec "$PWD/scripts/in-namespace.sh" "$@"
