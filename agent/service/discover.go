package service

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/policies"
)

// Discover returns the queue managers and queue-sharing groups behind a connection of kind
// local, ssh or mqweb. It changes nothing. If a host has no IBM MQ, the error wraps
// [platform.ErrNotInstalled].
func Discover(ctx context.Context, block *policies.Connection) (found []platform.QueueManager, err error) {
	settings, err := decodeConnection(block)
	switch {
	case err != nil:
		return nil, InvalidError(err)
	case block.Kind == sshKind:
		found, err = discoverSSH(ctx, settings)
	case block.Kind == mqwebKind:
		found, err = discoverMQWeb(ctx, settings)
	default:
		found, err = drivers.Discover(ctx, localTransport(settings))
	}
	return found, failedError(err)
}

// discoverSSH detects the platform of a host and lists its queue managers.
func discoverSSH(ctx context.Context, settings connectionSettings) ([]platform.QueueManager, error) {
	client, err := new(transports).sshClient(settings)
	if err != nil {
		return nil, err
	}
	// Only IBM i has the program getjobid.
	result, err := client.Run(ctx, []string{"sh", "-c", `test "$(uname)" = OS400 || command -v getjobid`}, nil)
	if err != nil {
		return nil, err
	}
	detected := mq.Multiplatforms
	if result.ExitCode == 0 {
		detected = mq.IBMi
	}
	transport, err := sshTransport(client, detected, settings)
	if err != nil {
		return nil, err
	}
	found, err := drivers.Discover(ctx, transport)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", settings.String("host"), err)
	}
	return found, nil
}

// discoverMQWeb lists each queue-sharing group once, instead of its members.
func discoverMQWeb(ctx context.Context, settings connectionSettings) (found []platform.QueueManager, err error) {
	server, err := new(transports).mqwebServer(settings)
	if err != nil {
		return nil, err
	}
	list, err := server.ListQueueManagers(ctx)
	for _, m := range list {
		manager := platform.QueueManager{Name: m.Name, Status: m.State, Platform: m.Platform, Problem: m.Problem}
		switch {
		case m.Group != "":
			manager.Name = m.Group
			manager.Status = ""
			manager.Members = m.Members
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

// Reaches reports whether a configured connection, which may be nil, leads to the queue managers that
// [Discover] has found behind another. data is their data directory, if it is relocated.
func Reaches(configured, used *policies.Connection, data string) bool {
	if configured == nil {
		return false
	}
	address := configured.Address()
	if host, _ := configured.Settings.Get("host").(string); configured.Kind == localKind && checkTargetHost(mq.Target{}, host) == nil {
		address = configured.AddressOnThisHost()
	}
	return address == used.Address() || address == used.AddressWithData(data)
}
