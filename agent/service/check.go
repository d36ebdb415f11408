package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/shellfs"
	"github.com/mqhk/mqhk/agent/connect/ssh"
	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/internal/stall"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/storekind"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// CheckReport is the result of [Service.CheckTargets].
type CheckReport struct {
	Schema  string                 `json:"schema"`
	Targets []TargetCheck          `json:"targets"`
	Host    []platform.CheckResult `json:"host"` // this machine's state directory and stores
}

// TargetCheck is what "mqhk check" reports of one target.
type TargetCheck struct {
	Name         string                 `json:"name"`
	Unresponsive bool                   `json:"unresponsive,omitempty"` // no check got a response
	Checks       []platform.CheckResult `json:"checks"`
}

// Failed reports whether a target was unresponsive or a required check failed.
func (r CheckReport) Failed() bool {
	isFailure := func(c platform.CheckResult) bool { return c.Verdict == platform.No && !c.Optional }
	return slices.ContainsFunc(r.Host, isFailure) || slices.ContainsFunc(r.Targets, func(t TargetCheck) bool {
		return t.Unresponsive || slices.ContainsFunc(t.Checks, isFailure)
	})
}

// CheckTargets tests whether the data, authorities and directories that the configured tasks
// require are available. It changes nothing but its own probe object in a bucket. user is an optional
// IBM i profile in an estate.
func (s *Service) CheckTargets(ctx context.Context, source Source, patterns []string, user string) (CheckReport, error) {
	result := CheckReport{Schema: "mqhk.check/v1"}
	if user != "" && source.Estate == "" {
		return result, InvalidErrorf("--user is for --estate: in a configuration, set the user in the connection block")
	}
	sess, err := s.open(ctx, source.selecting(patterns...), thisHost|deferRemoteErrors)
	if err != nil {
		return result, err
	}
	defer sess.close()
	var ledgerErr error
	sess.state.Ledger, ledgerErr = sess.openLedgerReadOnly(ctx)
	logDirs := make(map[string][]string) // for each store in use; "" for a log on another machine
	for _, target := range sess.targets.list {
		needs, storeNames := sess.requirements(target)
		conn := sess.targets.connections[target.Name]
		if user != "" {
			conn.dialer = connect.WithUser(conn.dialer, user)
		}
		checks, logDir, err := sess.checkTarget(ctx, conn, target, needs)
		if err != nil {
			return result, failedError(err)
		}
		for _, name := range storeNames {
			logDirs[name] = appendNew(logDirs[name], logDir)
			if target.Platform == mq.IBMi && sess.storeInfos[name].Library == "" {
				checks = append(checks, checkResult("store "+name, errors.New(`set "library" in the store, for the save files`), platform.ForSave))
			}
		}
		responded := slices.ContainsFunc(checks, func(c platform.CheckResult) bool { return c.Verdict != platform.Unknown })
		checks = append(checks, checkLogout(conn)...)
		checks = append(checks, sess.checkScripts(target)...)
		checks = append(checks, sess.checkSandboxes(target)...)
		result.Targets = append(result.Targets, TargetCheck{Name: target.String(), Unresponsive: !responded, Checks: checks})
	}

	dir, _, err := sess.findLedger()
	if err != nil {
		return result, err
	}
	result.Host = append(result.Host,
		platform.CheckDirectory("state directory", dir, platform.ForDelete, platform.ForSave, platform.ForImages, platform.ForRestore))
	if ledgerErr != nil {
		result.Host = append(result.Host, checkResult("ledger", ledgerErr, platform.ForDelete, platform.ForSave, platform.ForImages))
	}
	for _, f := range sess.networkLedgerFindings() {
		check := checkResult("ledger on a local disk", errors.New(f.Message+". "+f.Remedy), platform.ForDelete, platform.ForSave, platform.ForImages)
		check.Optional = true
		result.Host = append(result.Host, check)
	}
	for _, block := range sess.Config.Stores { // one that no task uses any more may still have copies
		isRead := slices.ContainsFunc(sess.targets.list, func(t mq.Target) bool { return sess.readsAnythingIn(ctx, t, block.Name) })
		if isRead || len(logDirs[block.Name]) > 0 || len(sess.selection.Targets) == 0 {
			result.Host = append(result.Host, sess.checkStoreAccess(ctx, block, logDirs[block.Name])...)
		}
	}
	return result, nil
}

// requirements returns what the user's own policies need on a target, and the stores that
// they use. A target without tasks is checked for every kind of access and every store.
func (s *Session) requirements(target mq.Target) (needs platform.Needs, storeNames []string) {
	for _, task := range tasksOn(target, SitePolicies(s.Config)...) {
		needs.Uses = append(needs.Uses, platform.ForPlan)
		builtin, isBuiltin := s.Builtins[task.Plugin]
		deletes := !isBuiltin && !task.IsForFiles() || isBuiltin && slices.Contains(builtin.Plugin.Describe().Actions, sdk.KindDelete)
		if target.Platform == mq.ZOS { // without a permission, the task only lists archive logs
			deletes = slices.ContainsFunc(policies.Actions(policies.AllowDeleteArchiveLogs, policies.AllowMigrateArchiveLogs), task.Allow.Has)
		}
		if deletes {
			needs.Uses = append(needs.Uses, platform.ForDelete)
		}
		if task.Allow.Has(policies.Actions(policies.AllowDeleteFile)[0]) {
			needs.Uses = append(needs.Uses, platform.ForFiles)
			needs.Directories = append(needs.Directories, task.Directories...)
			needs.SavesFiles = needs.SavesFiles || task.Store != "" && !storekind.Of(s.storeInfos[task.Store].Kind).IsExternal
		}
		if task.Allow.Has(policies.Commands("BACKUP CFSTRUCT")[0]) {
			needs.Uses = append(needs.Uses, platform.ForBackup)
		}
		if recordsImages, _ := task.Config.Get(sdk.SettingRecordImages).(bool); recordsImages {
			needs.Uses = append(needs.Uses, platform.ForImages)
		}
		if info, ok := s.storeInfos[task.Store]; ok && !storekind.Of(info.Kind).IsExternal {
			if !task.IsForFiles() {
				needs.Uses = append(needs.Uses, platform.ForSave, platform.ForRestore)
			}
			storeNames = appendNew(storeNames, task.Store)
		}
	}
	if len(needs.Uses) == 0 {
		storeNames = slices.Sorted(maps.Keys(s.storeInfos))
	}
	for _, name := range storeNames {
		needs.Stores = append(needs.Stores, s.storeInfos[name])
	}
	return needs, storeNames
}

// checkTarget checks one target over a read-only connection. If a connection fails, the
// checks that depend on it are omitted. logDir is empty unless the target's log is on this
// machine.
func (s *Session) checkTarget(ctx context.Context, conn connection, target mq.Target, needs platform.Needs) (checks []platform.CheckResult, logDir string, err error) {
	gate := connect.NewGate(connect.Plan, map[string]connect.Dialer{target.Name: conn.dialer})
	reader, err := gate.Reader(ctx, target)
	if err != nil {
		description := "connection"
		if len(conn.remote) > 0 {
			description = describeConnection(conn.remote[0])
		}
		// The gate's wrapper only adds the name of the target.
		return []platform.CheckResult{checkResult(description, errors.Unwrap(err), platform.ForPlan)}, "", ctx.Err()
	}
	defer func() { err = errors.Join(err, reader.Close()) }()
	var querier mq.Querier = reader
	for _, block := range conn.remote {
		_, err := reader.Query(ctx, probeQuery(block.Kind, target))
		check := checkResult(describeConnection(block), err, platform.ForPlan)
		checks = append(checks, check)
		if err != nil && block.Kind != zosmfKind {
			return checks, "", ctx.Err()
		} else if err != nil {
			querier = mqscOnly{reader}
		}
	}
	if conn.shell != nil {
		checks = append(checks, checkResult("shell and tools of the host",
			checkTools(ctx, conn.shell), needs.Filter(platform.ForPlan, platform.ForDelete, platform.ForSave, platform.ForRestore)...))
	}
	if conn.ssh != nil && target.Platform == mq.IBMi {
		checks = append(checks, checkResult("SFTP, which copies save files and "+connect.SidecarName, checkSFTP(ctx, conn.ssh), platform.ForPlan))
	}
	results, err := platform.Check(ctx, drivers.For(target), target, querier, needs)
	_, isMQSCOnly := querier.(mqscOnly)
	for _, c := range results {
		if logDir == "" {
			logDir = c.LogDir
		}
		if !isMQSCOnly || c.MQSC {
			checks = append(checks, c)
		}
	}
	if logDir != "" || target.Platform == mq.IBMi {
		if _, err := operation.ReadSidecar(ctx, reader, target.ManagerName()); err != nil {
			checks = append(checks, checkResult("read "+connect.SidecarName, err, platform.ForPlan))
		}
	}
	return append(checks, s.checkFileTasks(ctx, target)...), gate.LocalLogPath(target, logDir), err
}

// checkFileTasks plans the tasks that save or delete other files than the log. Only their
// plugins know what they read.
func (s *Session) checkFileTasks(ctx context.Context, target mq.Target) (checks []platform.CheckResult) {
	ctx, cancel := context.WithTimeout(ctx, policies.DefaultTimeout)
	defer cancel()
	for _, policy := range SitePolicies(s.Config) {
		for _, task := range tasksOn(target, policy) {
			if !task.IsForFiles() {
				continue
			}
			policy.Tasks = []policies.Task{task}
			result, err := run.Plan(ctx, s.Only(target, policy).RunOptions(connect.Plan))
			for _, t := range result.Targets {
				problem := t.Error
				for _, f := range t.Findings {
					if problem == "" && (f.Code == finding.BackupIncomplete || f.Code == finding.ActionRefused) {
						problem = f.Message
					}
				}
				if problem != "" {
					err = errors.New(problem)
				}
			}
			checks = append(checks, checkResult("dry run of "+task.Plugin, err, platform.ForFiles))
		}
	}
	return checks
}

// checkScripts checks that the scripts of a target's tasks may be started. It starts none.
func (s *Session) checkScripts(target mq.Target) (checks []platform.CheckResult) {
	own := policies.Policy{Tasks: tasksOn(target, SitePolicies(s.Config)...)}
	for _, name := range scriptNames([]policies.Policy{own}) {
		_, err := s.registryFor(s.Config).Program(name)
		checks = append(checks, checkResult("script "+name, err, platform.ForPlan))
	}
	return checks
}

// checkSandboxes says how far the scripts and third-party plugins of a target's tasks are confined.
func (s *Session) checkSandboxes(target mq.Target) (checks []platform.CheckResult) {
	var names []string
	for _, task := range tasksOn(target, SitePolicies(s.Config)...) {
		if name, ok := task.Script(); ok {
			names = appendNew(names, name)
		} else if _, isBuiltin := s.Builtins[task.Plugin]; !isBuiltin {
			names = appendNew(names, task.Plugin)
		}
	}
	plugins := s.registryFor(s.Config)
	for _, name := range names {
		_, err := plugins.SandboxFor(name)
		check := checkResult("sandbox of "+name, err, platform.ForPlan)
		if err == nil {
			status := plugins.SandboxStatus(name)
			check.Optional = true
			if status.InForce {
				check.Description += ": " + status.String()
			} else {
				check.Verdict = platform.No
				check.Detail = status.String()
			}
		}
		checks = append(checks, check)
	}
	return checks
}

func checkTools(ctx context.Context, transport connect.HostTransport) error {
	host, err := transport.OpenHost(ctx, connect.Plan)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, host.Timeout)
	defer cancel()
	return errors.Join(shellfs.CheckTools(ctx, host.Exec), host.Close())
}

// checkSFTP checks that a server offers SFTP.
func checkSFTP(ctx context.Context, client *ssh.Client) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	_, release, err := client.SFTP(ctx)
	if err == nil {
		release()
	}
	return err
}

// probeQuery returns a query that needs what most queries over a kind of connection need.
func probeQuery(kind string, target mq.Target) mq.Query {
	q := mq.Query{Language: mq.MQSC, QueueManager: target.ManagerName()}
	switch {
	case kind == zosmfKind: // the job succeeds even if the data set does not exist
		q.Language = mq.IDCAMS
		q.Text = "LISTCAT ENTRIES('SYS1.PARMLIB')"
	case target.Group:
		q.Text = "DISPLAY GROUP"
	case target.Platform == mq.ZOS:
		q.Text = "DISPLAY SYSTEM"
	case target.Platform == mq.IBMi:
		q.Language = mq.Space
		q.Text = "*SYSTEM"
	default:
		q.Language = mq.CTL
		q.Text = "id"
	}
	return q
}

// describeConnection returns the kind, address and user of a remote connection.
func describeConnection(block *policies.Connection) string {
	text := "connection " + block.Kind
	for _, part := range []struct{ setting, format string }{
		{"url", " to %v"}, {"host", " to %v"}, {"port", " port %v"}, {"jump_host", " through %v"},
		{"user", " as %v"}, {"cert_file", " with certificate %v"}, {"sudo_user", ", sudo to %v"},
	} {
		// An invalid address may hold a password, as in https://user:password@host.
		if value := block.Settings.Get(part.setting); value != nil && !userinfoPassword.MatchString(fmt.Sprint(value)) {
			text += fmt.Sprintf(part.format, value)
		}
	}
	return text
}

var userinfoPassword = lazyregexp.New(`:.*@`)

// mqscOnly sends only MQSC queries, so that the checks do not wait for a z/OSMF that has
// already failed.
type mqscOnly struct{ mq.Querier }

func (m mqscOnly) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	if q.Language != mq.MQSC {
		return mq.Response{}, &mq.NoResponseError{Query: q}
	}
	return m.Querier.Query(ctx, q)
}

func checkResult(description string, err error, uses ...platform.Use) platform.CheckResult {
	if err != nil {
		return platform.CheckResult{Description: description, Uses: uses, Verdict: platform.No, Detail: platform.FailureText(err)}
	}
	return platform.CheckResult{Description: description, Uses: uses, Verdict: platform.Yes}
}

// checkStoreAccess checks that a store can be reached, has the copies that the ledger records
// and their keys, and shares no file system with the logs that are archived to it.
func (s *Session) checkStoreAccess(ctx context.Context, block policies.Store, logDirs []string) (checks []platform.CheckResult) {
	backend := s.state.Stores[block.Name]
	label := "store " + block.Name
	location := block.Path
	var err error
	remote, isRemote := backend.(store.Remote)
	if isRemote {
		location = remote.Location()
		err = remote.Ping(ctx)
	}
	for _, t := range s.targets.list {
		if err != nil {
			break
		}
		err = s.state.CheckStore(ctx, block.Name, t)
		for _, listErr := range backend.List(ctx, t.ManagerName()) {
			if errors.Is(listErr, store.ErrNoKey) || errors.Is(listErr, stall.ErrHung) {
				err = listErr
			}
		}
	}
	if isRemote || err != nil {
		checks = append(checks, checkResult(label+" "+location, err, platform.ForSave, platform.ForRestore))
		checks[0].Detail = cmp.Or(checks[0].Detail, "can be listed")
		if err == nil && len(logDirs) > 0 { // a task writes to it
			checks = append(checks, checkStoreWrite(ctx, remote))
		}
	} else if block.Path != "" && len(logDirs) > 0 {
		checks = append(checks, platform.CheckDirectory(label, block.Path, platform.ForSave, platform.ForRestore))
	}
	if err := checkEncryption(backend); err != nil && len(logDirs) > 0 {
		checks = append(checks, checkResult(label+" takes new copies", err, platform.ForSave))
	}
	for _, dir := range logDirs {
		if local, ok := backend.(store.Local); ok && dir != "" && !block.SameFilesystem {
			checks = append(checks, checkResult(label+" is on a different file system from the log in "+dir, local.CheckLog(dir), platform.ForSave))
		}
	}
	return checks
}

// checkStoreWrite makes the only change of "mqhk target check", to an object of its own.
func checkStoreWrite(ctx context.Context, remote store.Remote) platform.CheckResult {
	hasConditions, err := remote.TestWrite(ctx)
	description := "conditional write of a probe object, which is then deleted"
	if err == nil && !hasConditions {
		description = "write of a probe object, which is then deleted; the server has no conditional writes, so its hosts should share a ledger"
	}
	return checkResult("store "+remote.Name()+": "+description, err, platform.ForSave)
}
