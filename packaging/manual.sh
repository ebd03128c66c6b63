#!/usr/bin/env bash
# manual.sh DIR copies the manual to DIR, for the packages and for `make install`.
# The layout is that of the source tree, so that the links between pages work.
set -euo pipefail
mkdir -p "$1"
target=$(cd "$1" && pwd)
cd "$(dirname "$0")/.."
umask 022

# The labs are installed to be read, so their keys and passwords stay in the source tree.
# A play that ran from this tree leaves *.pyc files.
find README*.md CHANGELOG.md CONTRIBUTING.md SECURITY.md LICENSE docs maintainers lab packaging/{ansible,monitoring} \
	packaging/nfpm/rpmlint.toml packaging/vex/rhid.openvex.json \
	-type f ! -name '*.pyc' ! -name '*.keys' ! -name '*.pw' | while read -r file; do
	install -D -m 644 "$file" "$target/$file"
done
find "$target/lab" -name '*.conf' -exec sed -i 's/lab-only-password/<password>/' {} +

# The source is not installed, so the links to it become plain paths.
sed -i -E 's#\[(`[^`]+`)\]\(\.\./([^)]+\.go)\)#\1 in \2#' "$target/maintainers/rules.md"

install -D -m 644 -t "$target/examples" packaging/examples/*.yaml
