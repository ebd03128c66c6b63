#!/usr/bin/env bash
# Compares the effects of the working tree's failover engine with those of a commit, and lists the runs in which they differ.
#
#   scripts/compare-digests.sh CACHE COMMIT [REGEXP]
#
# The runs are named script/NAME and matrix/CASE, and REGEXP selects some of them. The directory CACHE keeps the commit's digests.
set -euo pipefail
cd "$(dirname "$0")/.."

mkdir -p "$1"
cache=$(realpath "$1")
commit=$(git rev-parse --verify --short=12 "$2^{commit}")
only=${3:-}
before=$cache/$commit${only:+-$(cksum <<<"$only" | cut -d' ' -f1)}.txt
after=$cache/working-tree.txt

# write_digests TREE FILE
write_digests() {
  "${GO:-go}" test -C "$1" -vet=off -count=1 -timeout 0 -run '^TestDigest$' ./internal/test/sim -digest "$2" -digest-only "$only"
}

if [ ! -s "$before" ]; then
  if ! git grep -q '^func TestDigest(' "$commit" -- internal/test/sim; then
    echo "digest: $commit has no TestDigest; choose a later commit" >&2
    exit 2
  fi
  tree=$(mktemp -d)
  trap 'rm -rf "$tree"' EXIT
  git archive "$commit" | tar -x -C "$tree"
  echo "== $commit"
  write_digests "$tree" "$tree/digests.txt"
  mv "$tree/digests.txt" "$before"
fi
echo '== the working tree'
write_digests . "$after"

if cmp -s "$before" "$after"; then
  awk -F '\t' -v commit="$commit" '{steps += $2} END {printf "digest: %d runs with %d steps are the same as at %s\n", NR, steps, commit}' "$after"
  exit
fi
differing=$(LC_ALL=C comm -3 "$before" "$after" | sed 's/^\t//' | cut -f1 | uniq)
sed -n 1,20p <<<"$differing"
echo "digest: $(wc -l <<<"$differing") of $(wc -l <"$after") runs differ from $commit; to see all: diff $before $after" >&2
exit 1
