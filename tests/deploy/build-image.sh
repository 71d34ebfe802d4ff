#!/usr/bin/env bash
# Builds deploy/Dockerfile with buildah and no registry: build-image.sh WORK_DIRECTORY HUBBUB_BINARY. Run it as root.
#
# The three base images are made from this machine's files. Every instruction runs, except that `rustup` and `cargo` are replaced.
# The stand-in for Cargo checks that it is asked for the profile-guided build and that Cargo can load the workspace from the build
# context, and then supplies the given binary and the hubbub-bench beside it.
set -euo pipefail
work=$1 binary=$(realpath "$2")
cd "$(dirname "$0")/../.."
buildah() { command buildah --root "$work/storage" --runroot "$work/run" --storage-driver vfs "$@"; }

# Both build stages see this machine's /usr, Node.js and Rust toolchain through read-only mounts.
toolchain=$(rustc --print sysroot) node=$(dirname "$(dirname "$(realpath "$(command -v node)")")")
builder=$(buildah from scratch)
root=$(buildah mount "$builder")
mkdir -p "$root"/{etc,tmp,root,stand-in,usr/local}
for directory in bin lib lib64; do ln -s "usr/$directory" "$root/$directory"; done
cat >"$root/stand-in/cargo" <<'SCRIPT'
#!/bin/sh -e
test "$*" = "xtask dist"
test -f "$HUBBUB_EMBED_WEB/index.html"
/toolchain/bin/cargo metadata --offline --no-deps --format-version 1 >/dev/null
mkdir -p target/dist
cp /prebuilt target/dist/hubbub
cp /prebuilt-bench target/dist/hubbub-bench
SCRIPT
chmod +x "$root/stand-in/cargo"
ln -s /usr/bin/true "$root/stand-in/rustup"
# `npm ci` installs from the cache that this machine's own installation filled.
buildah config --env PATH=/stand-in:/node/bin:/toolchain/bin:/usr/bin --env npm_config_offline=true --env npm_config_cache=/npm \
    --env "npm_config_registry=$(npm config get registry)" "$builder"
mounts=(-v "$toolchain:/toolchain:ro" -v "$node:/node:ro" -v "$binary:/prebuilt:ro" -v "$(npm config get cache):/npm")
mounts+=(-v "$(dirname "$binary")/hubbub-bench:/prebuilt-bench:ro")
for directory in /usr/{bin,lib,lib64,share}; do [ ! -d "$directory" ] || mounts+=(-v "$directory:$directory:ro"); done

# Like distroless, the runtime image has the C libraries and CA certificates, and no shell. The loader's cache finds a library
# outside the standard directories, such as that of a separately installed GCC.
runtime=$(buildah from scratch)
mapfile -t libraries < <(ldd "$binary" | grep -o '/[^ ]*')
cp --parents --dereference "${libraries[@]}" /etc/ld.so.cache /etc/ssl/certs/ca-certificates.crt "$(buildah mount "$runtime")"
buildah config --env PATH=/usr/local/bin "$runtime"

mapfile -t bases < <(awk '$1 == "FROM" { print $2 }' deploy/Dockerfile)
buildah commit --quiet "$builder" "docker.io/library/${bases[0]}"
buildah commit --quiet "$builder" "docker.io/library/${bases[1]}"
buildah commit --quiet "$runtime" "${bases[2]}"
TMPDIR=$work buildah build --pull-never --isolation chroot --format docker "${mounts[@]}" \
    --ignorefile deploy/Dockerfile.dockerignore --file deploy/Dockerfile --tag hubbub .
