#!/bin/sh
# host.sh DIR DEB NAME, as the first process of namespaces of its own: becomes a host with
# systemd and the package, on a throwaway layer over this machine's root. In DIR are the
# configuration and the gossip key. Without them the package is only copied to an empty /root.
set -eu
dir=$1 deb=$2 name=$3
mount --make-rprivate /
layer=$dir/$name root=$dir/$name/root
mkdir "$layer"
mount -t tmpfs rhid "$layer"
mkdir "$layer/upper" "$layer/work" "$root"
mount -t overlay rhid -o "lowerdir=/,upperdir=$layer/upper,workdir=$layer/work" "$root"
mount -t proc proc "$root/proc"
mount -t sysfs -o ro sysfs "$root/sys"
mount -t cgroup2 cgroup2 "$root/sys/fs/cgroup"
for d in run tmp dev; do mount -t tmpfs -o mode=755 "$d" "$root/$d"; done
chmod 1777 "$root/tmp"
for d in null zero full random urandom tty; do
	touch "$root/dev/$d"
	mount --bind "/dev/$d" "$root/dev/$d"
done
mkdir "$root/dev/pts" "$root/dev/shm"
mount -t devpts -o newinstance,ptmxmode=0666 devpts "$root/dev/pts"
ln -s pts/ptmx "$root/dev/ptmx"

# What this machine starts is none of the host's business, and nothing may set this
# machine's own kernel.
find "$root/etc/systemd/system" "$root/lib/systemd/system" -name '*.wants' -prune -exec rm -r {} +
mkdir "$root/lib/systemd/system/sysinit.target.wants"
ln -s ../systemd-journald.service "$root/lib/systemd/system/sysinit.target.wants/"
for u in default.target=/lib/systemd/system/basic.target systemd-sysctl.service=/dev/null; do
	ln -sf "${u#*=}" "$root/etc/systemd/system/${u%=*}"
done
hostname "$name"
echo "$name" >"$root/etc/hostname"

if [ -e "$dir/rhid.yaml" ]; then
	cp "$deb" "$root/rhid.deb"
	chroot "$root" env PATH=/usr/sbin:/usr/bin:/sbin:/bin dpkg -i /rhid.deb
	cp "$dir/rhid.yaml" "$root/etc/rhid/"
	chroot "$root" install -d -o rhid -g rhid -m 750 /var/lib/rhid
	cp "$dir/gossip.keys" "$root/var/lib/rhid/"
	chroot "$root" chown rhid:rhid /var/lib/rhid/gossip.keys
	chmod 600 "$root/var/lib/rhid/gossip.keys"
else
	mount -t tmpfs -o mode=700 root "$root/root"
	cp "$deb" "$root/root/"
fi

cd "$root"
mkdir old
pivot_root . old
umount -l /old
exec env -i container=rhid PATH=/usr/sbin:/usr/bin:/sbin:/bin /lib/systemd/systemd --log-target=journal
