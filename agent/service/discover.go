package service

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"path/filepath"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/shell"
	"github.com/mqhk/mqhk/policies"
)

// Discover returns the queue managers and queue-sharing groups behind a connection of kind
// local, ssh or mqweb. It changes nothing. If a host has no IBM MQ, the error wraps
// [platform.ErrNotInstalled].
func Discover(ctx context.Context, block *policies.Connection, log *slog.Logger) (found []platform.QueueManager, err error) {
	settings, err := decodeConnection(block)
	switch {
	case err != nil:
		return nil, InvalidError(err)
	case block.Kind == sshKind:
		found, err = discoverSSH(ctx, settings, log)
	case block.Kind == mqwebKind:
		found, err = discoverMQWeb(ctx, settings)
	default:
		found, err = drivers.Discover(ctx, localTransport(settings))
	}
	return found, failedError(err)
}

// discoverSSH detects the platform of a host and lists its queue managers.
func discoverSSH(ctx context.Context, settings connectionSettings, log *slog.Logger) ([]platform.QueueManager, error) {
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
	if client.LogoutRemovesIPC() {
		log.Warn("logging out is not safe", "host", settings.String("host"), "err", errLogout)
	}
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

// howToAdd implements [fleet.Config.HowToAdd].
func (s *Session) howToAdd(beside policies.Target) (sentence, command string) {
	words, hasCommand := s.initCommand(beside)
	line, isPrintable := shell.Line(words...)
	if !hasCommand || !isPrintable {
		return "", ""
	}
	where := ""
	if s.isOnOtherHost(beside.Name) {
		where = " on that host"
	}
	return "To add it, run this command" + where + ", with --all if the queue manager is stopped or a standby:", line
}

// initCommand returns the mqhk init that uses the connection of a target. It returns false if flags
// cannot express that connection, or if the configuration is a single file.
func (s *Session) initCommand(t policies.Target) ([]string, bool) {
	settings, err := decodeConnection(t.Connection)
	configDir, _ := s.FindConfig()
	kind := t.Connection.Kind
	if err != nil || !isDir(configDir) || kind != sshKind && (kind != localKind || len(settings.Strings("prefix")) > 0) {
		return nil, false
	}
	words := []string{"mqhk", "init"}
	addFlag := func(name, value string, isPath bool) {
		if absolute, err := filepath.Abs(value); isPath && value != "" && err == nil {
			value = absolute
		}
		if value != "" {
			words = append(words, "--"+strings.ReplaceAll(name, "_", "-"), value)
		}
	}
	if kind == sshKind {
		hostPort := net.JoinHostPort(settings.String("host"), fmt.Sprint(settings.Int("port")))
		address := url.URL{Scheme: sshKind, User: url.User(settings.String("user")), Host: strings.TrimSuffix(hostPort, ":22")}
		words = append(words, address.String())
		addFlag("zone", t.Zone, false)
	}
	for _, field := range connectionSchemas()[kind].Fields {
		secret, isSecret := t.Connection.Settings.Get(field.Name).(policies.Secret)
		switch {
		case isSecret && secret.File() == "":
			return nil, false
		case isSecret:
			addFlag(field.Name+"_file", secret.File(), true)
		case field.Name == "key_file", field.Name == "known_hosts":
			addFlag(field.Name, settings.path(field.Name), true)
		case slices.Contains([]string{"jump_host", "sudo_user", "bin", "data", "mqs_ini", "mq_user"}, field.Name):
			addFlag(field.Name, settings.String(field.Name), false)
		}
	}
	addFlag("config", s.ConfigPath, true)
	addFlag("state", s.StateDir, true)
	return words, true
}
