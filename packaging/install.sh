#!/usr/bin/env bash
# Copies rhid, its units and its manual to $DESTDIR$PREFIX; called by `make install`.
# It writes nothing elsewhere: lib/rhid/setup creates the users and directories.
# BINARY names a binary of another architecture to install in place of $BIN/rhid.
set -euo pipefail
cd "$(dirname "$0")/.."
: "${BIN:?}" "${PREFIX:?}"
umask 022

die() {
	echo "make install: $*" >&2
	exit 1
}

# The prefix goes unquoted into unit files and scripts.
[[ $PREFIX =~ ^/[A-Za-z0-9._+/-]*$ ]] || die "PREFIX=$PREFIX: use an absolute path of letters, digits and . _ + -"
[ -x "$BIN/rhid" ] || die "$BIN/rhid is missing and go is not in PATH: run 'make build' first"
prefix=${PREFIX%/}
root=${DESTDIR:-}$prefix
mkdir -p "$root/bin" && [ -w "$root/bin" ] || die "cannot write to $root: use sudo, or set PREFIX or DESTDIR"

# put MODE TARGET installs standard input.
put() {
	mkdir -p "$(dirname "$root/$2")"
	cat >"$root/$2"
	chmod "$1" "$root/$2"
}

# relocate FILE prints a file of the package with rhid's own paths moved to the prefix.
relocate() {
	sed -E "s#/usr/(bin|lib|libexec|share/doc)/rhid#$prefix/\1/rhid#g" "packaging/$1"
}

install -m 755 "${BINARY:-$BIN/rhid}" "$root/bin/rhid"
put 755 bin/rhid-push-files <packaging/rhid-push-files
for unit in rhid.service rhid-dns.service rhid-exec.service rhid-exec.socket rhid-drill.service rhid-drill.timer; do
	relocate "systemd/$unit" | put 644 "lib/systemd/system/$unit"
done
relocate systemd/exec-user.conf | put 644 lib/rhid/exec-user.conf
relocate systemd/start-pre | put 755 libexec/rhid/start-pre
relocate systemd/stop-post | put 755 libexec/rhid/stop-post
relocate nfpm/postinstall.sh | put 755 lib/rhid/setup
put 644 lib/rhid/needrestart.conf <packaging/needrestart/rhid.conf
put 644 lib/sysusers.d/rhid.conf <packaging/systemd/sysusers.conf
put 644 lib/rhid/sysctl.conf <packaging/sysctl/60-rhid.conf

"$BIN/rhid" completion bash | put 644 share/bash-completion/completions/rhid
"$BIN/rhid" completion zsh | put 644 share/zsh/site-functions/_rhid
"$BIN/rhid" completion fish | put 644 share/fish/vendor_completions.d/rhid.fish
"$BIN/rhid" man | put 644 share/man/man8/rhid.8
relocate rhid-push-files.8 | put 644 share/man/man8/rhid-push-files.8
packaging/manual.sh "$root/share/doc/rhid"

echo "Installed $root/bin/rhid."
case $prefix in
/usr | /usr/local) echo "Before starting the systemd service, run $prefix/lib/rhid/setup as root." ;;
*) echo "systemd does not search $prefix: see docs/how-to/installing.md to run rhid as a service." ;;
esac
