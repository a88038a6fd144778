# One static binary and an empty data directory, run by nobody.
#
#   make image          takes the binary that `make build` left in bin/, and pulls nothing
#   docker build .      builds the binary from source first
#
# The stage with the ready binary comes first, because Docker's older builder runs every stage in
# front of the target. It has to work without bin/ as well: a source that matches nothing is no
# error as long as another one does.

FROM scratch AS runtime
COPY LICENSE bin/redraft* /
# Without a shell, a directory of nobody's is made by copying a file. The older builder cannot copy
# an empty one from another stage when it builds for another architecture.
COPY --chown=65534:65534 LICENSE /data/
COPY --chown=65534:65534 LICENSE /secret/
USER 65534:65534
WORKDIR /data
VOLUME /data
EXPOSE 6379 16379
# The name reaches a node that listens only on IPv4, or only on IPv6.
HEALTHCHECK --interval=2s --timeout=2s --start-period=5s CMD ["/redraft", "ping", "--host", "localhost"]
ENTRYPOINT ["/redraft", "--dir", "/data"]

FROM golang:1.27 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN CGO_ENABLED=0 go build -trimpath -ldflags "-s -w" -o /redraft ./cmd/redraft

FROM runtime
COPY --from=build /redraft /redraft
