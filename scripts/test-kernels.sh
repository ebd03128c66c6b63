#!/usr/bin/env bash
# test-kernels.sh CACHE [KERNEL...]: run the tests with the build tag "kernels" under Debian's kernels, and print a table.
# The kernels are unpacked into CACHE on first use. RHID_BIN is the binary, and CASES a regular expression for the tests.
set -euo pipefail
cd "$(dirname "$0")/.."
cache=$(realpath -m "$1")
shift
kernels=("$@")
((${#kernels[@]})) || kernels=(5.10 6.1 6.12 6.1-arm64)
declare -A suites=([5.10]=bullseye [6.1]=bookworm [6.12]=trixie [6.1-arm64]=bookworm)

EXTRA_PACKAGES='qemu-system-x86:qemu-system-x86_64 qemu-system-arm:qemu-system-aarch64 kmod:depmod cpio:cpio xz-utils:xz
	ipvsadm:ipvsadm e2fsprogs:mkfs.ext4' scripts/install-test-deps.sh
work=$(mktemp -d -p /var/tmp)
trap 'rm -rf "$work"' EXIT
package=internal/test/e2e/hosts
"${GO:-go}" test -c -tags integration,kernels -vet=off -o "$work/hosts.test" "./$package"
mapfile -t cases < <(grep -hoP '^func TestKernel\K\w+' "$package"/kernels*_test.go | grep -E "${CASES:-.}")
# The client watch depends on how the kernel delivers datagrams, so one of its own tests runs too.
if [[ OneWayPort =~ ${CASES:-.} ]]; then
	"${GO:-go}" test -c -tags integration -vet=off -o "$work/clientwatch.test" ./internal/observe/clientwatch
	cases+=(OneWayPort)
fi

# The arm64 guest gets the binary of the package, and BIRD as its router.
run_arm64() {
	local root=$cache/linux-6.1-arm64
	ARCH=arm64 scripts/fetch-routers.sh "$root" bookworm linux-image-arm64 busybox-static bird2 iproute2 dash coreutils grep
	make --no-print-directory package ARCH=arm64 DIST="$work/dist" >/dev/null
	dpkg-deb --fsys-tarfile "$work"/dist/*.deb | tar --extract --directory "$root" ./usr/bin/rhid
	scripts/vm.sh "$root" "$root" sh -c "$(cat scripts/announce-in-vm.sh)" && echo '--- PASS: TestKernelAnnounce'
}

run_case() {
	if [ "$2" = OneWayPort ]; then
		scripts/vm.sh "$cache/linux-$1" / "$work/clientwatch.test" -test.v -test.run "^Test$2\$"
		return
	fi
	(cd "$package" && RHID_POLL=500ms ../../../../scripts/vm.sh "$cache/linux-$1" / "$work/hosts.test" -test.v -test.run "^TestKernel$2\$")
}

# Each case has a boot of its own, so that none depends on the modules of another.
# A guest often waits, so one more runs than there are processors.
start() {
	while (($(jobs -rp | wc -l) > $(nproc))); do wait -n || true; done
	"${@:2}" >"$work/$1.log" 2>&1 &
}

for kernel in "${kernels[@]}"; do
	[ -n "${suites[$kernel]:-}" ] || { echo "test-kernels: no kernel $kernel; there are ${!suites[*]}" >&2; exit 2; }
	if [[ $kernel = *-arm64 ]]; then
		start "$kernel.Announce" run_arm64
		continue
	fi
	scripts/fetch-routers.sh "$cache/linux-$kernel" "${suites[$kernel]}" linux-image-amd64 busybox-static
	scripts/vm.sh "$cache/linux-$kernel" / uname -r
	for name in "${cases[@]}"; do start "$kernel.$name" run_case "$kernel" "$name"; done
done
wait

status=0 table=
for log in "$work"/*.log; do
	run=$(basename "$log" .log) result=pass
	grep -q "^--- PASS: Test\(Kernel\)\?${run##*.}\b" "$log" || { result=FAIL status=1; echo "== $run"; cat "$log"; }
	table+=$(printf '%-10s %-15s %s' "${run%.*}" "${run##*.}" $result)$'\n'
	sed -n "s/.*figure: /${run%.*}: /p" "$log" # of a benchmark
done
printf '\n%s%d minutes\n' "$table" $(((SECONDS + 30) / 60))
exit $status
