# An image of the server with its embedded web client, and the load harness. From the repository root:
#   docker build -f deploy/Dockerfile -t hubbub .
# Dockerfile.dockerignore selects the build context.

# `distroless`, or `ffmpeg` for an image that also converts video and HEIC photos.
ARG VARIANT

FROM node:26-bookworm-slim AS web
WORKDIR /build/web
# Dependencies get their own layer, because they rarely change.
COPY web/package.json web/package-lock.json web/.npmrc* ./
COPY web/sdk/package.json sdk/
COPY web/app/package.json app/
COPY web/e2e/package.json e2e/
RUN npm ci --ignore-scripts --no-audit --no-fund
COPY web/ ./
RUN npm run build --workspace=app && node app/build/compress.mjs

# To skip compilation, replace this stage with a directory that holds `hubbub`, `hubbub-bench` and an empty `data`:
#   docker build -f deploy/Dockerfile --build-context server=DIRECTORY -t hubbub .
FROM rust:1.100-bookworm AS server
RUN rustup component add llvm-tools
WORKDIR /build
COPY . .
COPY --from=web /build/web/app/dist /web
ENV HUBBUB_EMBED_WEB=/web
# The profile-guided build runs the server under load on loopback, and needs two cores.
# The target directory is a cache mount, so the binaries are copied out. The final stage has no shell to create /data.
RUN --mount=type=cache,target=/usr/local/cargo/registry --mount=type=cache,target=/build/target \
    cargo xtask dist && cp target/dist/hubbub target/dist/hubbub-bench / && mkdir /data

# Provides libc, libgcc, CA certificates and user 65532, from the Debian release that the binary was linked on.
FROM gcr.io/distroless/cc-debian12:nonroot AS runtime-distroless

# The node starts ffmpeg and libvips through a shell, to limit their memory and priority.
FROM debian:12-slim AS runtime-ffmpeg
RUN apt-get update && apt-get install --yes --no-install-recommends ca-certificates ffmpeg libvips-tools && rm -rf /var/lib/apt/lists/* \
    && groupadd --gid 65532 nonroot && useradd --uid 65532 --gid 65532 nonroot

# The default is here because Buildah 1.28 ignores that of ARG when it selects the stages to build.
FROM runtime-${VARIANT:-distroless}
COPY --from=server /hubbub* /usr/local/bin/
COPY deploy/web-dir.txt /usr/share/hubbub/web/README
COPY --from=server --chown=65532:65532 /data /data
# The admin port stays on loopback. Set HUBBUB_LISTEN_ADMIN to expose it to probes and Prometheus.
ENV HUBBUB_NODE_DATA_DIR=/data \
    HUBBUB_LISTEN_HTTP=0.0.0.0:8080
# The only writable path; the root file system may be read-only.
VOLUME /data
# Use 0 on platforms whose volumes belong to root.
ARG RUN_AS=65532
USER ${RUN_AS}
EXPOSE 8080
# Queries the readiness probe. The start period allows for crash recovery.
HEALTHCHECK --interval=10s --timeout=5s --start-period=90s --retries=3 CMD ["hubbub", "health"]
ENTRYPOINT ["hubbub"]
CMD ["serve"]
