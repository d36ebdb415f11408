# Used by go generate in this directory. protoc-gen-go matches the protobuf runtime
# in go.mod; the other tools are pinned in tools/proto.
version: v2
inputs:
  - directory: proto
plugins:
  - local: [go, run, google.golang.org/protobuf/cmd/protoc-gen-go]
    out: ../../..
    opt: module=github.com/mqhk/mqhk
  - local: [go, tool, -modfile=../../../tools/proto/go.mod, protoc-gen-go-grpc]
    out: ../../..
    opt: module=github.com/mqhk/mqhk
