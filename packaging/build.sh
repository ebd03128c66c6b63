#!/usr/bin/env bash
# Builds the packages from the binary and the licence notices in bin/ARCH; called by `make package`,
# which sets BIN, DIST, ARCH, PKG_VERSION and NFPM.
# The native bin/rhid writes the completions and the man page.
set -euo pipefail
cd "$(dirname "$0")/.."
: "${BIN:?}" "${DIST:?}" "${ARCH:?}" "${PKG_VERSION:?}" "${NFPM:?}"

STAGE=$(mktemp -d)
trap 'rm -rf "$STAGE"' EXIT
for shell in bash zsh fish; do
	"$BIN/rhid" completion "$shell" >"$STAGE/completion.$shell"
done

"$BIN/rhid" man | gzip -9n >"$STAGE/rhid.8.gz"

# A tree keeps its files' modes, which must not depend on the checkout's umask.
cp -R docs maintainers lab packaging/{ansible,monitoring} "$STAGE"
find "$STAGE/ansible" -name __pycache__ -prune -exec rm -r {} + # left by a play that ran from this tree
packaging/moved-pages.sh "$STAGE/docs"
chmod -R u=rwX,go=rX,a-s "$STAGE"/{docs,maintainers,lab,ansible,monitoring}

# The same commit gives the same package.
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || date +%s)}
export BIN ARCH PKG_VERSION STAGE SOURCE_DATE_EPOCH
find "$STAGE" -exec touch -d "@$SOURCE_DATE_EPOCH" {} +

mkdir -p "$DIST"
for format in deb rpm; do
	# shellcheck disable=SC2086 # NFPM is a command with arguments
	$NFPM package --config packaging/nfpm/nfpm.yaml --packager "$format" --target "$DIST/"
done
