#!/usr/bin/env bash
# vm.sh KERNEL ROOT COMMAND...: run COMMAND as root in QEMU, and exit with its status (125 if it has none).
#
# KERNEL is a directory with an unpacked Debian kernel and busybox-static, for amd64 or arm64. The guest
# sees ROOT through a throwaway layer, has no network device, and gets the variables RHID_*.
# Its clock counts instructions: a busy host fires no timer in it, and times mean nothing.
# VM_MEMORY is its memory in MiB, and VM_TIMEOUT limits the run.
set -euo pipefail
kernel=$(realpath "$1") root=$(realpath "$2")
shift 2
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$work"/{job,initramfs/{bin,modules,dev,lower,upper,new}}
release=$(basename "$kernel"/boot/vmlinuz-* | cut -d- -f2-)
[ -d "$kernel/lib/modules/$release" ] || ln -s ../usr/lib/modules "$kernel/lib/modules"
[ -e "$kernel/lib/modules/$release/modules.dep" ] || depmod -b "$kernel" "$release"
busybox=$(find "$kernel/bin/" "$kernel/usr/bin/" -name busybox -print -quit)
cp "$busybox" "$work/initramfs/bin/"
cp "$busybox" "$work/job/"

# The initramfs has only the modules that mount the root.
modprobe -d "$kernel" -S "$release" -a --show-depends virtio_pci 9pnet_virtio 9p overlay |
	awk '$1 == "insmod" && !seen[$2]++ {print $2}' | while read -r module; do
	name=$(basename "$module" .xz)
	xz --decompress --force --stdout "$module" >"$work/initramfs/modules/$name"
	echo "insmod /modules/$name"
done >"$work/initramfs/load-modules"
cat >"$work/initramfs/init" <<'INIT'
#!/bin/busybox sh
/bin/busybox --install -s /bin
mount -t devtmpfs dev /dev
. /load-modules
share() { mkdir -p "$2" && mount -t 9p -o "trans=virtio,version=9p2000.L,msize=512000$3" "$1" "$2"; }
share root /lower ,ro,cache=loose
mount -t tmpfs -o mode=755 upper /upper
mkdir /upper/files /upper/work
mount -t overlay -o lowerdir=/lower,upperdir=/upper/files,workdir=/upper/work root /new
mkdir -p /new/sys
mount -t proc proc /new/proc
mount -t sysfs sys /new/sys
mount -t devtmpfs dev /new/dev
mount -t tmpfs -o mode=755 run /new/run
mkdir -m 1777 /new/run/tmp /new/dev/shm /new/dev/pts
mount -t devpts pts /new/dev/pts
ln -s /proc/self/fd /new/dev/fd
ln -s fd/0 /new/dev/stdin
ln -s fd/1 /new/dev/stdout
ln -s fd/2 /new/dev/stderr
share job /new/run/job
share modules "$(chroot /new /run/job/busybox realpath /lib | sed 's|^|/new|')/modules" ,ro,cache=loose
ip link set lo up
exec switch_root /new /run/job/busybox sh /run/job/init
INIT
chmod +x "$work/initramfs/init"
(cd "$work/initramfs" && find . | cpio --quiet --create --format=newc) >"$work/initrd"

{
	export -p | sed -n 's/^declare -x RHID_/export RHID_/p'
	echo 'export PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root TMPDIR=/run/tmp'
	printf 'cd %q 2>/dev/null\n' "$PWD"
	printf '%q ' /usr/bin/env "$@"
	echo '</dev/null >/run/job/output 2>&1; echo $? >/run/job/status; /run/job/busybox poweroff -f'
} >"$work/job/init"

case $release in
*-arm64) qemu=(qemu-system-aarch64 -machine virt -cpu cortex-a57) console=ttyAMA0 ;;
*) qemu=(qemu-system-x86_64 -cpu qemu64,+rdrand) console=ttyS0 ;;
esac
share() { qemu+=(-virtfs "local,mount_tag=$1,path=$2,security_model=none,multidevs=remap${3:-}"); }
share root "$root" ,readonly=on
share modules "$kernel/lib/modules/" ,readonly=on
share job "$work/job"
timeout --foreground "${VM_TIMEOUT:-60m}" "${qemu[@]}" -nodefaults -nic none -display none -no-reboot -serial "file:$work/console" \
	-accel tcg -icount shift=0,sleep=on -smp 1 -m "${VM_MEMORY:-2048}" -kernel "$kernel/boot/vmlinuz-$release" -initrd "$work/initrd" \
	-append "console=$console quiet panic=-1 mitigations=off cryptomgr.notests random.trust_cpu=on tsc=reliable no_timer_check" </dev/null || true

cat "$work/job/output" 2>/dev/null || true
grep -aE -A25 'BUG:|WARNING:|Oops|Kernel panic' "$work/console" >&2 || true
[ -s "$work/job/status" ] || { tail -n 20 "$work/console" >&2; exit 125; }
exit "$(cat "$work/job/status")"
