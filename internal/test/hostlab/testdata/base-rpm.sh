#!/bin/sh
# base-rpm.sh RPM DIR writes DIR/base.rpm, the smallest system that satisfies RPM. It has this
# machine's copies of the programs that RPM requires, their libraries, and the accounts of root.
set -eu
package=$1 dir=$2
root=$dir/root
mkdir -p "$root/etc" "$root/dev" "$root/run" "$root/var/lib"
for program in $(rpm -qp --requires "$package" | grep '^/'); do
	for file in "$program" $(ldd "$program" | grep -o '/[^ ]*'); do
		install -D "$file" "$root$file"
	done
done
echo 'root:x:0:0::/root:/bin/sh' >"$root/etc/passwd"
echo 'root:x:0:' >"$root/etc/group"

cat >"$dir/base.spec" <<SPEC
Name: base
Version: 1
Release: 1
Summary: The programs that rhid requires
License: various
AutoReqProv: no
%description
%files
/*
SPEC
rpmbuild --quiet -bb --buildroot "$root" --define "_topdir $dir" --define "_rpmdir $dir" --define '_rpmfilename base.rpm' \
	--define '_build_id_links none' --define '_binary_payload w0.ufdio' "$dir/base.spec"
