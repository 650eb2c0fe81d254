# Two images. Run in the root of the repository:
#
#	docker build --pull -f deploy/Dockerfile --target peercache -t peercache .
#	docker build --pull -f deploy/Dockerfile -t demo-node .

# "make dist" replaces this stage by a folder with the program that it has built, and its licences.
FROM golang:1 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN CGO_ENABLED=0 go build -trimpath -o /out/ ./cmd/demo-node ./cmd/peercache
RUN cp LICENSE /out/ && deploy/notices.sh ./cmd/demo-node ./cmd/peercache >/out/THIRD-PARTY
RUN mkdir /volume && mkdir -m 1777 /volume/data

# A node for Redis clients. It listens on loopback until it gets a secret and a password.
FROM scratch AS peercache
COPY --from=build /out/peercache /out/LICENSE /out/THIRD-PARTY /
# Any user id may write to /data, and only that user can read its files. COPY keeps the mode only of an inner folder.
COPY --from=build --chown=65532:65532 /volume/ /
LABEL org.opencontainers.image.source=https://github.com/peercache/peercache
ENV PATH=/ PEERCACHE_REDIS=127.0.0.1:6379 PEERCACHE_HTTP=127.0.0.1:7948 PEERCACHE_DATA_DIR=/data
USER 65532:65532
VOLUME /data
EXPOSE 6379/tcp 7946/tcp 7946/udp 7947/tcp
# A start may wait 90 s for the nodes that have stopped with it, and then copy entries for 10 minutes.
HEALTHCHECK --interval=5s --timeout=5s --start-period=700s CMD ["/peercache", "health"]
ENTRYPOINT ["/peercache"]

# The default: demo-node, which is its entry point, and peercache.
FROM scratch
COPY --from=build /out/ /
USER 65532:65532
EXPOSE 7946/tcp 7946/udp 7947/tcp 8080/tcp
ENTRYPOINT ["/demo-node"]
