package main

import (
	"context"
	"strings"

	goplugin "github.com/hashicorp/go-plugin"
	"google.golang.org/grpc"

	"github.com/mqhk/mqhk/plugins/sdk/serve"
	"github.com/mqhk/mqhk/plugins/sdk/wire"
)

// serveRaw serves the gRPC protocol directly, in order to violate it in ways that the SDK
// (package serve) would prevent. behaviour is "wire: " followed by the name of a
// violation; see the methods of rawServer.
func serveRaw(behaviour string) {
	goplugin.Serve(&goplugin.ServeConfig{
		HandshakeConfig:  serve.Handshake(),
		VersionedPlugins: serve.Versions(&rawServer{behaviour: strings.TrimPrefix(behaviour, "wire: ")}),
		GRPCServer:       goplugin.DefaultGRPCServer,
	})
}

// rawServer implements every call according to its behaviour.
type rawServer struct {
	wire.UnimplementedPluginServer
	behaviour string
}

func (r *rawServer) Describe(context.Context, *wire.DescribeRequest) (*wire.DescribeReply, error) {
	reply := &wire.DescribeReply{Name: "misbehave", Version: "1.0.0", Languages: []string{"MQSC"}, HasPerform: true, HasConfirm: true, HasCheck: true}
	switch r.behaviour {
	case "an enormous description":
		reply.Doc = strings.Repeat("x", 64<<20)
	case "no name":
		reply.Name = ""
	}
	return reply, nil
}

func (r *rawServer) Check(context.Context, *wire.CheckRequest) (*wire.CheckReply, error) {
	return &wire.CheckReply{Diagnostics: []*wire.Diagnostic{{Text: strings.Repeat("x", 64<<20)}}}, nil
}

type stream = grpc.BidiStreamingServer[wire.FromHost, wire.FromPlugin]

func (r *rawServer) Plan(s stream) error { return r.handle(s) }

func (r *rawServer) Confirm(s stream) error { return r.handle(s) }

func (r *rawServer) Perform(s stream) error { return r.handle(s) }

// handle serves a streaming call. With an unknown behaviour, such as "hang", it never
// responds.
func (r *rawServer) handle(s stream) error {
	if _, err := s.Recv(); err != nil {
		return err
	}
	plan := func(part *wire.PlanPart) *wire.FromPlugin {
		return &wire.FromPlugin{Message: &wire.FromPlugin_Plan{Plan: part}}
	}
	switch r.behaviour {
	case "an enormous reply":
		return s.Send(plan(&wire.PlanPart{Json: make([]byte, 64<<20), Last: true}))
	case "an endless plan":
		for {
			part := &wire.PlanPart{Json: []byte(strings.Repeat("{},", 1000))}
			if err := s.Send(plan(part)); err != nil {
				return err
			}
		}
	case "endless progress":
		for {
			if err := s.Send(&wire.FromPlugin{Message: &wire.FromPlugin_Progress{Progress: &wire.Progress{Done: 1, Label: "on and on"}}}); err != nil {
				return err
			}
		}
	case "a million queries at once":
		for id := range uint64(1_000_000) {
			if err := s.Send(queryMessage(id, "DISPLAY QMSTATUS")); err != nil {
				return err
			}
		}
	case "one id twice":
		// An ID is free again once its query is answered, so repeat until two overlap.
		for s.Send(queryMessage(1, "DISPLAY QMSTATUS")) == nil {
		}
	case "a command in a plan":
		command := &wire.Command{Language: "MQSC", QueueManager: "QM1", Text: "DELETE QLOCAL(PAYROLL)"}
		if err := s.Send(&wire.FromPlugin{Message: &wire.FromPlugin_Execute{Execute: &wire.Execute{Id: 1, Command: command}}}); err != nil {
			return err
		}
		response, err := s.Recv()
		if err != nil {
			return err
		}
		return s.Send(&wire.FromPlugin{Message: &wire.FromPlugin_Failure{Failure: response.GetResponse().GetFailure()}})
	case "a plan instead of a result":
		return s.Send(plan(&wire.PlanPart{Last: true}))
	case "no result":
		return nil
	}
	<-s.Context().Done()
	return s.Context().Err()
}

func queryMessage(id uint64, text string) *wire.FromPlugin {
	query := &wire.Query{Id: id, Language: "MQSC", QueueManager: "QM1", Text: text}
	return &wire.FromPlugin{Message: &wire.FromPlugin_Query{Query: query}}
}
