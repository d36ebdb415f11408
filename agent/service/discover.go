package service

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"

	"github.com/mqhk/mqhk/agent/connect/mqweb"
	"github.com/mqhk/mqhk/agent/connect/sim"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/platform/drivers"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
	"github.com/mqhk/mqhk/policies"
)

// DiscoverRequest is the input of [Service.Discover]. It has either a connection or a target.
type DiscoverRequest struct {
	Connection *policies.Connection
	Target     string // the configured target whose connection is used
	Zone       string // the system's time zone; optional
	// IgnoreConfig is set if the result is for a new configuration.
	IgnoreConfig bool
}

// Discovery is the result of [Service.Discover].
type Discovery struct {
	QueueManagers []platform.QueueManager
	Connections   []*policies.Connection // the blocks through which they are reached
	Host          string                 // this machine's name, if a local connection must specify it
	Configured    []policies.Target      // the targets in the configuration
}

// Discover returns the queue managers and queue-sharing groups behind a connection. It
// changes nothing. If a host has no IBM MQ, the error wraps [platform.ErrNotInstalled].
func (s *Service) Discover(ctx context.Context, request DiscoverRequest) (Discovery, error) {
	config := &policies.Configuration{}
	if !request.IgnoreConfig {
		config = s.loadEmergencyConfig()
	}
	via := policies.Target{Connection: request.Connection}
	if request.Target != "" {
		i := slices.IndexFunc(config.Targets, func(t policies.Target) bool {
			return t.Connection != nil && (t.Name == request.Target || t.String() == request.Target)
		})
		if i < 0 {
			return Discovery{}, InvalidErrorf("%q is not a configured target; for another host, specify ssh://USER@HOST or https://HOST:PORT", request.Target)
		}
		via = config.Targets[i]
	}
	result := Discovery{Connections: via.Connections(), Configured: config.Targets}
	if config.Ledger.At.Line > 0 && via.Connection.Kind == localKind {
		result.Host, _ = os.Hostname() // if it is unknown, validation asks for it
	}
	var err error
	result.QueueManagers, err = discover(ctx, via, s.newTransports())
	for i := range result.QueueManagers {
		result.QueueManagers[i].Zone = cmp.Or(request.Zone, via.Zone, result.QueueManagers[i].Zone)
	}
	return result, err
}

// discover lists the queue managers behind the connection of via, which may have no name.
func discover(ctx context.Context, via policies.Target, shared *transports) (found []platform.QueueManager, err error) {
	block := via.Connection
	settings, err := policies.DecodeConfig(block.Settings, connectionSchemas()[block.Kind])
	if err != nil {
		return nil, InvalidError(err)
	}
	switch block.Kind {
	case localKind:
		if err := checkTargetHost(via.Target, settings.String("host")); err != nil {
			return nil, InvalidError(err)
		}
		found, err = drivers.Discover(ctx, localTransport(settings))
	case simKind:
		var targets []mq.Target
		targets, err = sim.Targets(ctx, resolvePath(block.Settings.Dir(), settings.String("estate")))
		for _, t := range targets {
			found = append(found, platform.QueueManager{Name: t.Name, Platform: t.Platform, Members: t.Members, BackupQueueManager: t.Backup, Zone: t.Zone})
		}
	case sshKind:
		return discoverSSH(ctx, block, settings, shared)
	case mqwebKind:
		server, setupErr := shared.mqwebServer(block, settings)
		if setupErr != nil {
			return nil, InvalidError(setupErr)
		}
		found, err = discoverMQWeb(ctx, server)
	default:
		return nil, InvalidErrorf("a connection of kind %q cannot list queue managers", block.Kind)
	}
	if err != nil {
		return nil, failedError(err)
	}
	return found, nil
}

// discoverSSH detects the platform of a host and lists its queue managers.
func discoverSSH(ctx context.Context, block *policies.Connection, settings schema.Value, shared *transports) ([]platform.QueueManager, error) {
	client, err := shared.sshClient(block, settings)
	if err != nil {
		return nil, InvalidError(err)
	}
	// Only IBM i has the program getjobid.
	result, err := client.Run(ctx, []string{"sh", "-c", `test "$(uname)" = OS400 || command -v getjobid`}, nil)
	if err != nil {
		return nil, failedError(err)
	}
	detected := mq.Multiplatforms
	if result.ExitCode == 0 {
		detected = mq.IBMi
	}
	transport, err := sshTransport(client, detected, block, settings)
	if err != nil {
		return nil, InvalidError(err)
	}
	found, err := drivers.Discover(ctx, transport)
	if err != nil {
		return nil, failedError(fmt.Errorf("%s: %w", settings.String("host"), err))
	}
	return found, nil
}

// discoverMQWeb lists each queue-sharing group once, instead of its members.
func discoverMQWeb(ctx context.Context, server mqweb.Server) (found []platform.QueueManager, err error) {
	list, err := server.ListQueueManagers(ctx)
	for _, m := range list {
		manager := platform.QueueManager{Name: m.Name, Status: m.State, Platform: m.Platform, Problem: m.Problem}
		switch {
		case m.Group != "":
			manager.Name, manager.Status, manager.Members = m.Group, "", m.Members
			if len(m.Members) == 0 { // DISPLAY GROUP failed
				manager.Members = []string{m.Name}
			}
		case m.Platform == "":
			manager.Problem = cmp.Or(m.Problem, "it is not running, so its platform and group are unknown")
		}
		if !slices.ContainsFunc(found, func(other platform.QueueManager) bool { return other.Name == manager.Name }) {
			found = append(found, manager)
		}
	}
	return found, err
}
