#!/usr/bin/env bash
# Builds a release into DIST; called by `make release`, which sets the variables below.
# Without RHID_SIGNING_KEY, the result depends only on the commit and the toolchain: see maintainers/releasing.md.
set -euo pipefail
cd "$(dirname "$0")/.."
: "${MAKE:?}" "${BIN:?}" "${DIST:?}" "${ARCHES:?}" "${PKG_VERSION:?}" "${SBOM:?}"
export LC_ALL=C
umask 022

die() {
	echo "make release: $*" >&2
	exit 1
}

[ "$(git rev-parse --show-toplevel)" = "$(pwd -P)" ] || die "needs a git clone: the version and the file times come from the commit"
# Whole directories are packaged, so ignored files in them count too.
changes=$({
	git status --porcelain --untracked-files=normal
	git status --porcelain --untracked-files=normal --ignored -- docs maintainers lab packaging
} | sort -u)
[ -z "$changes" ] || die "the working tree differs from the commit; commit or remove these files:"$'\n'"$changes"

# sign FILE... signs the files if the publisher has a key.
sign() {
	[ -z "${RHID_SIGNING_KEY:-}" ] || packaging/sign.sh "$@"
}
sign --check

SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)
export SOURCE_DATE_EPOCH

# DIST receives nothing until every file is built.
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
out=$work/out

for arch in $ARCHES; do
	name=rhid_${PKG_VERSION}_linux_$arch
	"$MAKE" --no-print-directory package ARCH="$arch" DIST="$out"
	cp "$BIN/$arch/THIRD_PARTY_NOTICES" "$out/$name.notices.txt"

	# shellcheck disable=SC2086 # SBOM is a command with arguments
	$SBOM bin -json -std -licenses -noserial -notimestamp -version "v$PKG_VERSION" "$BIN/$arch/rhid" |
		"${GO:-go}" run ./packaging/sbom -date "$SOURCE_DATE_EPOCH" >"$out/$name.cdx.json"

	# The archive holds what `make install` puts into /usr/local.
	BINARY=$BIN/$arch/rhid PREFIX=/usr/local DESTDIR=$work/$arch packaging/install.sh >/dev/null
	mv "$work/$arch/usr/local" "$work/$name"
	cp "$BIN/$arch/THIRD_PARTY_NOTICES" "$work/$name/share/doc/rhid/"
	tar --create --directory "$work" --format=gnu --sort=name --mtime="@$SOURCE_DATE_EPOCH" \
		--owner=0 --group=0 --numeric-owner --mode=u=rwX,go=rX,a-s "$name" | gzip -n >"$out/$name.tar.gz"
done

cp packaging/vex/rhid.openvex.json "$out/rhid_$PKG_VERSION.openvex.json"

# A signature changes a package, so the checksums come after it.
sign "$out"/*.deb "$out"/*.rpm
(cd "$out" && sha256sum -- *) >"$work/SHA256SUMS"
sign "$work/SHA256SUMS"

mkdir -p "$DIST"
rm -f "$DIST/SHA256SUMS.asc" # the signature of an earlier release would not match
install -m 644 -t "$DIST" "$out"/* "$work"/SHA256SUMS*
echo "Release $PKG_VERSION is in $DIST:"
cat "$DIST/SHA256SUMS"
