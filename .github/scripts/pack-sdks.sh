#!/usr/bin/env bash
# Builds the SDK packages that a release attaches, and prints their paths. See docs/integrate/installing-sdks.md.
set -euo pipefail

usage="usage: pack-sdks.sh DIR [SDK...]
Writes the packages of each SDK to DIR. The default is all three:
  npm      Three tarballs; needs Node 26 or later, and npm
  python   A wheel; needs Python 3.15 or later, and pip
  kotlin   A jar; needs JDK 25 and Maven 3.10"

root=$(cd "$(dirname "$0")/../.." && pwd)

fail() {
    echo "$*" >&2
    exit 1
}

require() {
    local sdk=$1
    shift
    "$@" >/dev/null 2>&1 || fail "the $sdk SDK needs \`$*\` to work; install that tool, or name only the other SDKs"$'\n'"$usage"
}

# Each function builds in $work, which leaves the checkout unchanged, and writes its packages to $work/packages.

pack_npm() {
    node "$root/web/sdk/pack.mjs" "$work/packages" >/dev/null
}

pack_python() {
    cp -R "$root/python" "$work/python"
    cp "$root/LICENSE" "$work/python"
    python3 -m pip wheel --quiet --disable-pip-version-check --no-deps --wheel-dir "$work/packages" "$work/python"
}

pack_kotlin() {
    local library=$work/kotlin/library
    cp -R "$root/kotlin" "$work/kotlin"
    rm -rf "$library/target"
    mkdir -p "$library/src/main/resources/META-INF"
    cp "$root/LICENSE" "$library/src/main/resources/META-INF"
    (cd "$library" && mvn --batch-mode --quiet -Dmaven.test.skip -Dmaven.source.skip package)
    cp "$library"/target/hubbub-*.jar "$work/packages"
}

case "${1:-}" in
-h | --help) echo "$usage" && exit ;;
"" | -*) fail "$usage" ;;
npm | python | kotlin) fail "the first argument is the directory; for a directory named $1, write ./$1"$'\n'"$usage" ;;
esac
out=$1
shift
[ $# -gt 0 ] || set -- npm python kotlin

for sdk in "$@"; do
    case $sdk in
    npm) require npm node --version && require npm npm --version ;;
    python) require python python3 -m pip --version ;;
    kotlin) require kotlin mvn --version ;;
    *) fail "unknown SDK '$sdk'"$'\n'"$usage" ;;
    esac
done

mkdir -p "$out"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/packages"
for sdk in $(printf '%s\n' "$@" | sort -u); do
    echo "Building the $sdk SDK" >&2
    "pack_$sdk" >&2
done
for file in "$work"/packages/*; do
    install -m 644 "$file" "$out" # pip makes the wheel readable only by its owner.
    echo "${out%/}/${file##*/}"
done
