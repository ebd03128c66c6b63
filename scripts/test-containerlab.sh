#!/usr/bin/env bash
# test-containerlab.sh CACHE [ospf|bgp]: deploy the reference lab with containerlab and Docker in QEMU, and drain a node.
#
# Emulation is slow and the guest has no network, so this script prepares containerlab, the lab's image and the
# guest's root in CACHE on first use. containerlab-in-vm.sh is the test itself. RHID_BIN is the binary.
set -euo pipefail
cd "$(dirname "$0")/.."
cache=$(realpath -m "$1")
variant=${2:-ospf}
version=v0.81.0
dockerfile=lab/containerlab/image/Dockerfile
containerlab=$cache/containerlab-$version/containerlab
guest=$cache/docker-$(sha256sum $dockerfile | cut -c-12)

# run_in ROOT COMMAND runs a shell command in a chroot. Its mounts and processes end with it.
run_in() {
	TMPDIR=/tmp DEBIAN_FRONTEND=noninteractive unshare --pid --fork --root "$1" --mount-proc /bin/sh -c "$2"
}

# build_guest makes a Debian system with Docker, and with the lab's image in /image.tar.
# The image is the result of the Dockerfile's RUN instruction on a debootstrap base, so no registry is needed.
build_guest() {
	local root=$guest.partial mirror instruction
	# shellcheck disable=SC2016 # apt expands the field.
	mirror=${DEBIAN_MIRROR:-$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)}
	instruction=$(sed -n '/^ *#/d; /^RUN /,/[^\\]$/p' $dockerfile)

	rm -rf "$root"
	unshare --mount debootstrap --variant=minbase bookworm "$root" "$mirror"
	# As in Debian's own images, installing a package starts no server.
	printf '#!/bin/sh\nexit 101\n' >"$root/usr/sbin/policy-rc.d"
	chmod 755 "$root/usr/sbin/policy-rc.d"
	run_in "$root" "${instruction#RUN } && apt-get clean"
	touch "$root/image.tar"
	tar --create --file "$root/image.tar" --directory "$root" --numeric-owner \
		--exclude=./image.tar --exclude=./usr/share/{doc,locale,man} .
	run_in "$root" 'apt-get update && apt-get install -y --no-install-recommends docker.io apparmor kmod openssl && apt-get clean'
	mv -T "$root" "$guest"
}

EXTRA_PACKAGES='qemu-system-x86:qemu-system-x86_64 kmod:depmod xz-utils:xz debootstrap:debootstrap' scripts/install-test-deps.sh
scripts/fetch-routers.sh "$cache/linux-6.1" bookworm linux-image-amd64 busybox-static
[ -x "$containerlab" ] || GOBIN=$(dirname "$containerlab") "${GO:-go}" install -ldflags='-s -w' "github.com/srl-labs/containerlab@$version"
[ -d "$guest" ] || build_guest

install "$containerlab" "$guest/usr/bin/"
rm -rf "$guest/src"
install -D "${RHID_BIN:-bin/rhid}" "$guest/src/bin/rhid"
cp -r --parents lab/containerlab/reference packaging/monitoring scripts/containerlab-in-vm.sh "$guest/src"

echo "test-containerlab: starting the guest; its output follows when it ends"
VM_MEMORY=6144 VM_TIMEOUT=${VM_TIMEOUT:-3h} scripts/vm.sh "$cache/linux-6.1" "$guest" env -u RHID_BIN /src/scripts/containerlab-in-vm.sh "$variant"
