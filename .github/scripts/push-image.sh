#!/usr/bin/env bash
# Pushes the local images hubbub:amd64 and hubbub:arm64 as one multi-architecture image, and prints its reference with the digest.
# A variant is a suffix of the local tags, of the version and of `latest`.
set -euo pipefail

if [ $# -lt 3 ] || [ $# -gt 4 ] || [[ ! $3 =~ ^(true|false)$ ]]; then
    echo "usage: push-image.sh IMAGE VERSION LATEST [VARIANT], where LATEST is true or false" >&2
    exit 1
fi
suffix=${4:+-$4}
# GitHub allows capitals in repository names, but registries do not.
image=${1,,} version=$2$suffix latest=$3

for arch in amd64 arm64; do
    docker tag "hubbub:$arch$suffix" "$image:$version-$arch" >&2
    docker push "$image:$version-$arch" >&2
done
tags=(--tag "$image:$version")
if [ "$latest" = true ]; then tags+=(--tag "$image:latest$suffix"); fi
docker buildx imagetools create "${tags[@]}" "$image:$version-amd64" "$image:$version-arm64" >&2

digest=$(docker buildx imagetools inspect "$image:$version" --format '{{json .Manifest.Digest}}' | tr -d '"')
echo "$image:$version@$digest"
