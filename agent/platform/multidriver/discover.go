package multidriver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/observe/multi"
)

// Discover returns the queue managers of a host, sorted by name. It runs only display
// commands. dspmq lists the queue managers of all installations; each is then queried
// with the runmqsc of its own installation, because no other can connect to it.
func Discover(ctx context.Context, t connect.HostTransport) (_ []platform.QueueManager, err error) {
	s, err := dialer{t, newHostCache()}.open(ctx, connect.Plan)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	relocated, err := s.relocation(ctx)
	if err != nil {
		return nil, err
	}
	if relocated.dataRoot == "" {
		relocated = s.followInstallation(ctx, relocated)
	}
	listed, err := s.listQueueManagers(ctx, relocated)
	if err != nil {
		return nil, err
	}
	var found []platform.QueueManager
	zone := s.remoteZone(ctx)
	for _, name := range slices.Sorted(maps.Keys(listed)) {
		manager := s.describe(ctx, name, listed[name])
		manager.Zone = zone
		manager.Data = relocated.dataRoot
		manager.MQSIni = relocated.mqsIni
		found = append(found, manager)
	}
	return found, ctx.Err()
}

// followInstallation makes the session use the data directory that dspmqver shows. That of an
// installation without root, or behind a site's wrappers, is not the default one.
func (s *session) followInstallation(ctx context.Context, r relocation) relocation {
	ctx, cancel := context.WithTimeout(ctx, s.host.Timeout)
	defer cancel()
	found, err := FindInstallation(ctx, s.host)
	if err != nil || found.DataPath == "" || strings.EqualFold(mq.CleanPath(found.DataPath), mq.CleanPath(s.dataRoot(r))) {
		return r
	}
	r.dataRoot = found.DataPath
	s.host.DataRoot = found.DataPath
	s.cache.relocation.Store(&r)
	return r
}

// remoteZone returns the time zone of another host, or "" if it is unknown. AIX sets it in
// /etc/environment.
func (s *session) remoteZone(ctx context.Context) string {
	if s.isLocal {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, s.host.Timeout)
	defer cancel()
	const script = "readlink /etc/localtime || cat /etc/timezone || sed -n 's/^TZ=//p' /etc/environment"
	result, err := s.host.Exec.Run(ctx, []string{"sh", "-c", script}, nil)
	if err != nil {
		return ""
	}
	return platform.ZoneName(strings.TrimSpace(string(result.Stdout)))
}

// listQueueManagers returns the attributes that dspmq prints, by queue manager name.
func (s *session) listQueueManagers(ctx context.Context, relocated relocation) (map[string]mqsc.Object, error) {
	ctx, cancel := context.WithTimeout(ctx, s.host.Timeout)
	defer cancel()
	ini, iniErr := s.readMQSIni(ctx)
	dataRoot := s.dataRoot(relocated)
	if iniErr != nil && (relocated.mqsIni != "" || dataRoot != s.dataRoot(relocation{})) {
		return nil, fmt.Errorf("reading the list of queue managers: %w", iniErr)
	}
	output, err := s.runControl(ctx, "", "dspmq -o all")
	switch {
	case errors.Is(err, connect.ErrNotSent) && !errors.Is(err, fs.ErrPermission) && errors.Is(iniErr, fs.ErrNotExist):
		return nil, fmt.Errorf("%w: %s does not exist, and dspmq cannot be started", platform.ErrNotInstalled, mq.JoinPath(dataRoot, mqsIniName))
	case err != nil:
		return nil, fmt.Errorf("listing the queue managers with dspmq: %w", err)
	}
	listed := map[string]mqsc.Object{}
	// On Windows, dspmq knows only the data directory in the registry.
	for _, manager := range mqini.Managers(mqini.Parse(ini)) {
		if manager.Name != "" {
			listed[manager.Name] = mqsc.Object{}
		}
	}
	for line := range strings.Lines(string(output)) {
		response, err := mqsc.ParseResponse([]byte(line))
		if err != nil || len(response.Objects) != 1 {
			continue
		}
		name := observe.Attribute(response.Objects[0], "QMNAME")
		if _, isInIni := listed[name]; name != "" && (isInIni || iniErr != nil) {
			listed[name] = response.Objects[0]
		}
	}
	return listed, nil
}

// describe queries one queue manager. listing holds its attributes from dspmq.
func (s *session) describe(ctx context.Context, name string, listing mqsc.Object) platform.QueueManager {
	bin := binDir(observe.Attribute(listing, "INSTPATH"))
	found := platform.QueueManager{
		Name: name, Platform: mq.Multiplatforms, Status: observe.Attribute(listing, "STATUS"), Version: observe.Attribute(listing, "INSTVER"),
		Bin: cmp.Or(bin, s.host.Bin),
	}
	if !validQueueManagerName.MatchString(name) {
		found.Problem = "invalid queue manager name"
		return found
	}
	installation := &session{host: s.host, isLocal: s.isLocal, cache: s.cache}
	installation.host.Bin = found.Bin
	response, statusErr := installation.refreshStatus(ctx, name)
	if errors.Is(statusErr, connect.ErrNotSent) {
		// The given directory or PATH may hold wrappers for an installation that is not visible here.
		if fallback, err := s.refreshStatus(ctx, name); !errors.Is(err, connect.ErrNotSent) {
			installation = s
			found.Bin = s.host.Bin
			response = fallback
			statusErr = err
		}
	}
	settings, settingsErr := installation.readLogSettings(ctx, name)
	logType := s.latestStatus(name).logType
	found.LogType = strings.ToLower(cmp.Or(logType, string(settings.Type.Value)))
	if found.LogType == "linear" {
		found.LogManagement = strings.ToLower(string(settings.Management.Value))
	}
	isRunning := statusErr == nil && !slices.ContainsFunc(response.Objects, func(o mqsc.Object) bool {
		status, ok := o.Get("STATUS")
		return ok && status != "RUNNING"
	})
	advice := "; run mqhk as a member of group " + adminGroup
	if !s.isLocal {
		advice = "; the connection's user must be a member of group " + adminGroup
	}
	switch {
	case !isRunning && multi.HasSecondaryRole(listing):
		found.Problem = "on standby, as the secondary for disaster recovery"
	case !isRunning && found.Status != "" && found.Status != "Running":
		found.Problem = "not running on this host"
	case isLoginRefused(statusErr) && s.host.Login.User == "":
		found.Problem = `not authorized (AMQ8135)` + advice + `; if CHCKLOCL is REQUIRED or REQDADM, set "mq_user" and "mq_password" with --mq-user and --mq-password-file`
	case statusErr != nil:
		found.Problem = "runmqsc failed: " + mq.FirstLine([]byte(statusErr.Error()))
		if isDenied(statusErr) {
			found.Problem += advice
		}
	case !isRunning:
		found.Problem = "starting or ending"
	case settingsErr != nil:
		found.Problem = "cannot read qm.ini: " + mq.FirstLine([]byte(settingsErr.Error()))
		if isDenied(settingsErr) {
			found.Problem += advice
		}
	}
	return found
}
