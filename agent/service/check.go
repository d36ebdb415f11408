package service

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/shell"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// checkSchema identifies the JSON format of [CheckReport]. Fields may be added to
// v1, but not renamed or removed.
const checkSchema = "mqhk.check/v1"

// CheckRequest is the input of [Service.CheckTargets].
type CheckRequest struct {
	Source
	Targets []string // patterns; default all
	User    string   // IBM i user profile to check; only with Source.Estate
}

// CheckReport is the result of [Service.CheckTargets].
type CheckReport struct {
	Schema  string                 `json:"schema"`
	Targets []TargetCheck          `json:"targets"`
	Host    []platform.CheckResult `json:"host"` // this machine's state directory and stores
}

// TargetCheck holds the checks of one target.
type TargetCheck struct {
	Name         string                 `json:"name"`
	Unresponsive bool                   `json:"silent,omitempty"` // no check got a response; "silent" is the key in the published JSON format
	Checks       []platform.CheckResult `json:"checks"`
}

// Failed reports whether a target was unresponsive or a required check failed. If strict
// is set, a failed optional check or an unknown result also counts as a failure.
func (r CheckReport) Failed(strict bool) bool {
	isFailure := func(c platform.CheckResult) bool {
		if strict {
			return c.Verdict != platform.Yes
		}
		return c.Verdict == platform.No && !c.Optional
	}
	return slices.ContainsFunc(r.Host, isFailure) || slices.ContainsFunc(r.Targets, func(t TargetCheck) bool {
		return t.Unresponsive || slices.ContainsFunc(t.Checks, isFailure)
	})
}

// CheckTargets implements "mqhk target check". It tests whether the data, authorities and
// directories that the configured tasks require are available. It changes nothing.
func (s *Service) CheckTargets(ctx context.Context, request CheckRequest) (CheckReport, error) {
	s = s.forSource(request.Source)
	result := CheckReport{Schema: checkSchema}
	if request.User != "" && request.Estate == "" {
		return result, InvalidErrorf("--user is for --estate: in a configuration, set the user in the connection block")
	}
	config, err := s.LoadConfig()
	if err != nil {
		return result, err
	}
	request.deferRemoteErrors = true
	targets, err := s.resolveTargets(ctx, config, request.Source, request.Targets)
	if err != nil {
		return result, err
	}
	if targets, err = targets.onThisHost(request.Targets); err != nil {
		return result, err
	}
	infos, err := storeInfos(config)
	if err != nil {
		return result, err
	}
	var storeUses []storeUse
	for _, target := range targets.list {
		requirements, storeNames, err := s.requirements(config, target)
		if err != nil {
			return result, InvalidError(err)
		}
		for _, name := range storeNames {
			requirements.Stores = append(requirements.Stores, infos[name])
		}
		conn := targets.connections[target.Name]
		if request.User != "" {
			conn.dialer = connect.WithUser(conn.dialer, request.User)
		}
		checks, logDir, err := checkTarget(ctx, conn, target, requirements)
		if err != nil {
			return result, failedError(err)
		}
		for _, name := range storeNames {
			storeUses = append(storeUses, storeUse{store: name, logDir: logDir})
		}
		responded := slices.ContainsFunc(checks, func(c platform.CheckResult) bool { return c.Verdict != platform.Unknown })
		result.Targets = append(result.Targets, TargetCheck{Name: target.String(), Unresponsive: !responded, Checks: checks})
	}
	result.Host, err = s.checkHost(ctx, config, targets.list, storeUses)
	return result, err
}

// requirements returns the kinds of access that the user's own (not bundled) policies
// need on a target, and the names of the stores that they use. If no task matches the
// target, requirements.Uses is empty, which means that every kind of access is checked,
// and storeNames lists all stores.
func (s *Service) requirements(config *policies.Configuration, target mq.Target) (requirements platform.Needs, storeNames []string, err error) {
	for _, policy := range SitePolicies(config) {
		for _, task := range policy.Tasks {
			if !target.Matches(task.Targets) {
				continue
			}
			requirements.Uses = append(requirements.Uses, platform.ForPlan)
			builtin, isBuiltin := s.Builtins[task.Plugin]
			if !isBuiltin || slices.Contains(builtin.Plugin.Describe().Actions, sdk.KindDelete) {
				requirements.Uses = append(requirements.Uses, platform.ForDelete)
			}
			if task.Allow.Has(policies.Commands("BACKUP CFSTRUCT")[0]) {
				requirements.Uses = append(requirements.Uses, platform.ForBackup)
			}
			if isBuiltin { // only the schemas of built-in plugins are known here
				settings, err := policies.DecodeConfig(task.Config, builtin.Plugin.Describe().Schema)
				if err != nil {
					return requirements, nil, err
				}
				if settings.Bool("record_images") {
					requirements.Uses = append(requirements.Uses, platform.ForImages)
				}
			}
			if block, ok := config.Store(task.Store); ok && block.Kind != externalKind {
				requirements.Uses = append(requirements.Uses, platform.ForSave, platform.ForRestore)
				storeNames = append(storeNames, block.Name)
			}
		}
	}
	if len(requirements.Uses) == 0 {
		for _, block := range config.Stores {
			storeNames = append(storeNames, block.Name)
		}
	}
	slices.Sort(storeNames)
	return requirements, slices.Compact(storeNames), nil
}

// storeUse is a store and the log directory of a target that uses it. logDir is
// empty unless the log is on this machine.
type storeUse struct{ store, logDir string }

// checkHost checks the directories of the ledger and the stores on this machine, and that
// no store shares a file system with a log that is archived to it.
func (s *Service) checkHost(ctx context.Context, config *policies.Configuration, targets []mq.Target, storeUses []storeUse) ([]platform.CheckResult, error) {
	dir, err := s.ledgerDir()
	if err != nil {
		return nil, err
	}
	stores, err := newStores(config, false /* noRateLimit */)
	if err != nil {
		return nil, err
	}
	ledgerUses := []platform.Use{platform.ForDelete, platform.ForSave, platform.ForImages, platform.ForRestore}
	saveAndRestore := []platform.Use{platform.ForSave, platform.ForRestore}
	checks := []platform.CheckResult{checkDirectory("state directory", dir, ledgerUses)}
	// checked holds the pairs of store and log directory that have been checked. A key
	// with an empty logDir stands for the check of the store's own directory.
	checked := map[storeUse]bool{}
	l, err := s.openLedgerReadOnly(ctx)
	if err != nil {
		checks = append(checks, platform.CheckResult{Description: "ledger", Uses: []platform.Use{platform.ForDelete, platform.ForSave, platform.ForImages}, Verdict: platform.No, Detail: err.Error()})
	}
	defer s.CloseLedger(l)
	state := run.AgentState{Ledger: l, Stores: stores}
	// A store may have copies even if no task uses it any more, so check all of them.
	for _, block := range config.Stores {
		check, ok := checkStoreContents(ctx, state, block, targets)
		if ok {
			check.Uses = saveAndRestore
			checks = append(checks, check)
			checked[storeUse{store: block.Name}] = true
		}
	}
	for _, use := range storeUses {
		block, _ := config.Store(use.store)
		if block.Path == "" || checked[use] {
			continue
		}
		if !checked[storeUse{store: use.store}] {
			checks = append(checks, checkDirectory("store "+block.Name, block.Path, saveAndRestore))
		}
		checked[use], checked[storeUse{store: use.store}] = true, true
		if check, ok := checkSeparateFileSystem(block, stores[block.Name], use.logDir); ok {
			checks = append(checks, check)
		}
	}
	return checks, nil
}

// checkStoreContents checks that a store can be reached, that it has the copies that the
// ledger records, and that their keys are configured. ok is false if the store is local
// and there is no problem.
func checkStoreContents(ctx context.Context, state run.AgentState, block policies.Store, targets []mq.Target) (check platform.CheckResult, ok bool) {
	backend := state.Stores[block.Name]
	check = platform.CheckResult{Description: "store " + block.Name + " " + block.Path}
	var err error
	remote, isRemote := backend.(store.Remote)
	if isRemote {
		check = platform.CheckResult{
			Description: "store " + block.Name + " " + remote.Location(),
			Verdict:     platform.Yes, Detail: "can be listed; writing is not tested",
		}
		err = remote.Ping(ctx)
	}
	for _, t := range targets {
		if err != nil {
			break
		}
		err = state.CheckStore(ctx, block.Name, t)
		for _, listErr := range backend.List(ctx, t.ManagerName()) {
			if errors.Is(listErr, store.ErrNoKey) {
				err = listErr
			}
		}
	}
	if err != nil {
		check.Verdict, check.Detail = platform.No, err.Error()
	}
	return check, isRemote || err != nil
}

// checkDirectory checks that a directory is private and writable, or can be created.
// Private means that only its owner has access, as with mode 0700, which the ledger and
// the stores use. uses lists the operations that depend on the directory.
func checkDirectory(label, path string, uses []platform.Use) platform.CheckResult {
	check := platform.CheckResult{Description: label + " " + path, Uses: uses, Verdict: platform.No}
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		parent := existingAncestor(path)
		check.Verdict = checkWritable(parent)
		check.Detail = "does not exist yet; it will be created in " + parent
		if check.Verdict == platform.No {
			check.Detail = "does not exist and cannot be created in " + parent
			check.Grant = shellCommand("mkdir", "-p", "-m", "700", path)
		}
	case err != nil:
		check.Verdict, check.Detail = platform.Unknown, err.Error()
	case !info.IsDir():
		check.Detail = "not a directory"
	case runtime.GOOS != "windows" && info.Mode().Perm()&0o077 != 0:
		check.Detail = fmt.Sprintf("mode %04o gives other users access", info.Mode().Perm())
		check.Grant = shellCommand("chmod", "700", path)
	default:
		if check.Verdict = checkWritable(path); check.Verdict == platform.No {
			check.Detail = "not writable"
		}
	}
	return check
}

// shellCommand returns a value for CheckResult.Grant, the commands that fix a problem:
// one quoted command line, or nil if an argument has unprintable characters.
func shellCommand(args ...string) []string {
	line, ok := shell.Line(args...)
	if !ok {
		return nil
	}
	return []string{line}
}

// existingAncestor returns the nearest directory above path that exists.
func existingAncestor(path string) string {
	for {
		parent := filepath.Dir(path)
		if _, err := os.Stat(parent); err == nil || parent == path {
			return parent
		}
		path = parent
	}
}

// checkSeparateFileSystem checks that a store is not on the same file system as the log.
// ok is false if the check does not apply: the store or the log is not on this machine,
// or the store sets same_filesystem.
func checkSeparateFileSystem(block policies.Store, backend store.Store, logDir string) (check platform.CheckResult, ok bool) {
	localStore, ok := backend.(store.Local)
	if !ok || logDir == "" || block.SameFilesystem {
		return platform.CheckResult{}, false
	}
	check = platform.CheckResult{
		Description: fmt.Sprintf("store %s is on a different file system from the log in %s", block.Name, logDir), Uses: []platform.Use{platform.ForSave},
		Verdict: platform.Yes,
	}
	switch same, err := localStore.SharesFilesystem(logDir); {
	case err != nil:
		check.Verdict, check.Detail = platform.Unknown, err.Error()
	case same:
		check.Verdict, check.Detail = platform.No, "both are on one file system, and the store does not set same_filesystem = true"
	}
	return check, true
}
