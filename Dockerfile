# Go's image is pinned by its version, and the last stage's by digest. To see a digest: docker buildx imagetools inspect IMAGE:TAG

# The build can't see Git. Pass --build-arg VERSION="$(make -s version)" --build-arg REVISION="$(git rev-parse HEAD)".
ARG VERSION=0.7.0-dev
ARG REVISION=unknown

# The binaries are static, so the last stage needs no C library, shell or package manager.
FROM golang:1.27.5 AS go
WORKDIR /src

# For the chart's helm.rollback. This stage runs beside the next, and again only if the pin changes.
FROM go AS helm
COPY tools/helm ./
RUN --mount=type=cache,target=/go/pkg/mod --mount=type=cache,target=/root/.cache/go-build \
    CGO_ENABLED=0 go build -trimpath -ldflags '-s -w' helm.sh/helm/v4/cmd/helm && \
    cp "$(go list -m -f '{{.Dir}}' helm.sh/helm/v4)/LICENSE" .

FROM go AS build
COPY go.mod go.sum ./
RUN --mount=type=cache,target=/go/pkg/mod go mod download
COPY . .
ARG VERSION
ARG REVISION
RUN --mount=type=cache,target=/go/pkg/mod --mount=type=cache,target=/root/.cache/go-build \
    make build VERSION="$VERSION" REVISION="$REVISION" && mkdir -p /empty

FROM gcr.io/distroless/static-debian12:nonroot@sha256:afa5c872c891853ca7fcf1f12c3edb23f7eeef36189728842dd51042ff57f7ab
ARG VERSION
ARG REVISION
LABEL org.opencontainers.image.title="Bakewatch" \
      org.opencontainers.image.description="Watches each deployment while it bakes, and rolls it back when its rollback plan says so" \
      org.opencontainers.image.source="https://github.com/bakewatch/bakewatch" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="$VERSION" \
      org.opencontainers.image.revision="$REVISION"

COPY --from=helm /src/helm /usr/bin/helm
COPY --from=helm /src/LICENSE /licenses/HELM_LICENSE
COPY --from=build /src/bin/bakewatch /usr/bin/bakewatch
# The only place that is written to: the root file system may be read-only. The daemon's
# file says so: [nats] store = "/var/lib/bakewatch/nats".
COPY --from=build --chown=65532:65532 --chmod=0700 /empty /var/lib/bakewatch
VOLUME /var/lib/bakewatch
ENV BAKEWATCH_STORE=/var/lib/bakewatch/nats
USER 65532:65532

# A program that can't start here fails the build. The exec form needs no shell.
# For another platform, these run under the same emulation as the stages above.
RUN ["/usr/bin/bakewatch", "--version"]
RUN ["/usr/bin/helm", "version"]

# Unready is not unhealthy: a restart would not bring a Prometheus back. The file says
# where the daemon listens, and whether with TLS.
HEALTHCHECK --interval=15s --timeout=5s --start-period=30s --retries=3 \
    CMD ["/usr/bin/bakewatch", "health", "--config", "/etc/bakewatch/bakewatch.toml"]
ENTRYPOINT ["/usr/bin/bakewatch"]
CMD ["run", "--config", "/etc/bakewatch/bakewatch.toml"]
