#!/usr/bin/env bash
# The steps of a release that need no network. See docs/contribute/releasing.md.
set -euo pipefail

usage="usage: release.sh COMMAND
  check TAG       Check TAG against the workspace, chart and SDK versions; print version=, prerelease= and latest=
  notes [URL]     Print this version's changelog section, with relative links resolved against URL
  package DIR     Write the archive and the Debian package of a finished \`cargo xtask dist\` to DIR
  checksums DIR   Check that DIR holds both architectures and the SDKs, and write DIR/SHA256SUMS"

root=$(realpath "$(dirname "$0")/../..")
version=$(sed -n '/^\[workspace\.package\]/,/^\[/ s/^version = "\([^"]*\)".*/\1/p' "$root/Cargo.toml")

fail() {
    echo "$*" >&2
    exit 1
}

is_prerelease() { [[ $version == *-* ]]; }

# File names keep the Cargo version. Debian's has a "~" in pre-releases, which GitHub would rename, breaking the checksums.
archive_name() { echo "hubbub-$version-linux-$1.tar.gz"; }
deb_name() { echo "hubbub_${version}_$1.deb"; }
# Python normalises a version: 1.2.3-beta.1 becomes 1.2.3b1.
wheel_name() { echo "hubbub_chat-$(sed 's/-alpha\./a/; s/-beta\./b/; s/-rc\./rc/' <<<"$version")-py3-none-any.whl"; }

check() {
    local tag=$1 stable='v[0-9]+\.[0-9]+\.[0-9]+' chart file newest prerelease=false latest=false
    # cargo-deb orders a pre-release before its release only if the suffix has both letters and digits.
    [[ $tag =~ ^$stable(-(alpha|beta|rc)\.[0-9]+)?$ ]] || fail "tag '$tag' must look like v1.2.3 or v1.2.3-rc.1 (alpha, beta or rc)"
    [ "$tag" = "v$version" ] || fail "tag $tag does not match the workspace version in Cargo.toml, $version"
    chart=$(sed -n 's/^appVersion: "\(.*\)"$/\1/p' "$root/deploy/helm/hubbub/Chart.yaml")
    [ "$chart" = "$version" ] || fail "the Helm chart's appVersion is '$chart'; set it to $version"
    for file in web/sdk/package.json web/server/package.json python/pyproject.toml kotlin/pom.xml; do
        grep -qF -e "\"version\": \"$version\"" -e "version = \"$version\"" -e "<version>$version<" "$root/$file" ||
            fail "$file has another version; set it to $version"
    done
    notes "" >/dev/null

    newest=$({ git -C "$root" tag --list && echo "$tag"; } | sed -En "/^$stable\$/p" | sort --version-sort | tail -n 1)
    if is_prerelease; then prerelease=true; fi
    if [ "$tag" = "$newest" ]; then latest=true; fi
    printf 'version=%s\nprerelease=%s\nlatest=%s\n' "$version" "$prerelease" "$latest"
}

changelog_section() {
    awk -v title="$1" '/^```/ { code = !code } !code && /^## / { inside = ($2 == title); next } inside' "$root/CHANGELOG.md" | sed '/./,$!d'
}

notes() {
    local url=${1:-} text
    text=$(changelog_section "$version")
    if [ -z "$text" ] && is_prerelease; then text=$(changelog_section "${version%%-*}"); fi
    if [ -z "$text" ] && is_prerelease; then text=$(changelog_section Unreleased); fi
    [ -n "$text" ] || fail "CHANGELOG.md has no text under '## $version'"
    if [ -n "$url" ]; then text=$(sed -E "s|\]\(([^):#][^):]*)\)|]($url/\1)|g; s|\]\(#|]($url/CHANGELOG.md#|g" <<<"$text"); fi
    printf '%s\n' "$text"
}

package() {
    local out arch built optimised
    out=$(realpath --canonicalize-missing "$1") arch=$(dpkg --print-architecture)
    cd "$root"
    built=$(realpath --canonicalize-missing "${CARGO_TARGET_DIR:-target}/dist")
    [ -x "$built/hubbub" ] || fail "$built/hubbub is missing; run: cargo xtask dist"
    [ "$("$built/hubbub" --version)" = "hubbub $version" ] || fail "$built/hubbub is not version $version; rebuild it"
    [ -x "$built/hubbub-bench" ] || fail "$built/hubbub-bench is missing; run: cargo xtask dist"
    # Any other build in the `dist` profile, such as that of `cargo xtask bench`, replaces the copy of this file.
    optimised="${CARGO_TARGET_DIR:-target}/$(rustc --print host-tuple)/dist/hubbub"
    if [ -e "$optimised" ] && ! cmp --silent "$optimised" "$built/hubbub"; then
        fail "$built/hubbub is not the server that \`cargo xtask dist\` built; run that command again"
    fi
    mkdir -p "$out"
    tar --create --gzip --owner=0 --group=0 --file "$out/$(archive_name "$arch")" -C "$built" hubbub hubbub-bench -C "$root" LICENSE
    # The profile decides what is stripped, so that the archive and the package hold the same binary.
    cargo deb --locked --profile dist --no-build --no-strip --output "$out/$(deb_name "$arch")"
}

checksums() {
    local arch file files=(hubbub-{sdk,chat,server}-"$version.tgz" "$(wheel_name)" "hubbub-$version.jar")
    cd "$1"
    for arch in amd64 arm64; do files+=("$(archive_name "$arch")" "$(deb_name "$arch")"); done
    for file in "${files[@]}"; do
        [ -s "$file" ] || fail "$1/$file is missing or empty"
    done
    sha256sum hubbub* | tee SHA256SUMS
}

case "${1:-}:$#" in
check:2 | notes:[12] | package:2 | checksums:2) "$@" ;;
*) fail "$usage" ;;
esac
