# An image with demo-node, which is its entry point, and peercache.
# Run in the root of the repository:
#
#	docker build -f deploy/Dockerfile -t demo-node .

FROM golang:1.25 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN CGO_ENABLED=0 go build -trimpath -o /out/ ./cmd/demo-node ./cmd/peercache

FROM scratch
COPY --from=build /out/ /
USER 65532:65532
EXPOSE 7946/tcp 7946/udp 7947/tcp 8080/tcp
ENTRYPOINT ["/demo-node"]
