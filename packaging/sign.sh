#!/usr/bin/env bash
# Signs the files of a release in place, with the GnuPG key that RHID_SIGNING_KEY names; called by release.sh.
# Only gpg uses the private key, so the key may have a passphrase or be on a hardware token.
#
#   sign.sh --check   fail unless the key and the tools are there
#   sign.sh FILE...   add a signature to each .deb and .rpm, and write FILE.asc for any other file
set -euo pipefail
: "${RHID_SIGNING_KEY:?}"

die() {
	echo "make release: $*" >&2
	exit 1
}

# detach_sign prints a signature of standard input.
detach_sign() {
	gpg --local-user "$RHID_SIGNING_KEY" --digest-algo SHA256 --detach-sign "$@"
}

if [ "$1" = --check ]; then
	for tool in gpg rpmsign ar; do
		command -v $tool >/dev/null || die "signing needs $tool: install gnupg, binutils and rpm (rpm-sign on Red Hat)"
	done
	detach_sign </dev/null >/dev/null ||
		die "gpg cannot sign with RHID_SIGNING_KEY: set it to a fingerprint from 'gpg --list-secret-keys', or leave it empty"
	exit
fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
for file; do
	case $file in
	*.deb)
		# This is the format that debsig-verify checks: a last member, which signs all the others.
		ar p "$file" | detach_sign >"$work/_gpgorigin"
		ar qD "$file" "$work/_gpgorigin"
		;;
	*.rpm)
		rpmsign --addsign --define "__gpg $(command -v gpg)" --define "_gpg_name $RHID_SIGNING_KEY" \
			--define '_gpg_digest_algo sha256' "$file" >/dev/null
		;;
	*) detach_sign --armor <"$file" >"$file.asc" ;;
	esac
done
