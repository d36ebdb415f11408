package service

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/internal/acl"
	"github.com/mqhk/mqhk/internal/shell"
)

// DefaultConfigDir is the configuration directory that is looked for in the working
// directory.
const DefaultConfigDir = "mqhk.d"

// Package has the directories that the deb and rpm packages create. They need not exist. The zero
// value names none, so a test cannot reach an installation on the developer's machine.
type Package struct {
	Config string // the last of the default configuration directories
	State  string // the default state directory of Config, however Config was selected

	// OnlyIfNamed removes Config from the default configuration directories.
	OnlyIfNamed bool
}

// SystemPackage returns the package's directories on this operating system.
func SystemPackage() Package {
	if runtime.GOOS == "windows" {
		return Package{}
	}
	return Package{Config: "/etc/mqhk", State: "/var/lib/mqhk"}
}

// FindConfig returns the configuration that was named, or else the first default directory
// that exists.
func (s *Service) FindConfig() (path string, found bool) {
	if path := cmp.Or(s.ConfigPath, s.DefaultConfig); path != "" {
		return path, true
	}
	candidates := []string{DefaultConfigDir}
	if home, err := os.UserConfigDir(); err == nil {
		candidates = append(candidates, filepath.Join(home, "mqhk"))
	}
	hasPackage := isDir(s.Package.Config)
	for _, dir := range candidates {
		// "sudo -u mqhk" stays in the caller's directory, which the user mqhk often cannot search.
		if _, err := os.Lstat(dir); err != nil && hasPackage {
			continue
		}
		// Loading an unreadable directory reports the error.
		if _, err := os.Stat(dir); isDir(dir) || err != nil && !errors.Is(err, fs.ErrNotExist) {
			return dir, true
		}
	}
	if hasPackage && !s.Package.OnlyIfNamed {
		return s.Package.Config, true
	}
	return "", false
}

// UsesPackage reports whether the configuration is the package's directory, or a file in it.
func (s *Service) UsesPackage() bool {
	path, found := s.FindConfig()
	if !isDir(path) {
		path = filepath.Dir(path)
	}
	return found && IsSameDir(path, s.Package.Config)
}

// FallsBackToPackage reports whether the package's configuration is used without being named.
func (s *Service) FallsBackToPackage() bool {
	return s.ConfigPath == "" && s.DefaultConfig == "" && s.UsesPackage()
}

// PackageIsConfigured reports whether the package's directory has a configuration that this user can see.
func (s *Service) PackageIsConfigured() bool {
	files, _ := filepath.Glob(filepath.Join(s.Package.Config, "*.hcl")) // fails only for an invalid pattern
	return s.Package.Config != "" && len(files) > 0
}

// warnIfPackageIsHidden warns if a default configuration, other than a simulator's, takes the place of
// the agent's. A forgotten copy could lack the recovery window, and has a ledger of its own.
func (s *Service) warnIfPackageIsHidden() {
	path, found := s.FindConfig()
	isDefault := found && s.ConfigPath == "" && s.DefaultConfig == ""
	isSimulator := isDir(filepath.Join(path, SimulatorStateDirName))
	if isDefault && !isSimulator && !s.Package.OnlyIfNamed && !s.UsesPackage() && s.PackageIsConfigured() {
		s.Log.Warn("this is not the agent's configuration; remove it, or name the one that you mean with --config", "using", path, "agent", s.Package.Config)
	}
}

// CheckConfigUser returns an error that says which user to be, if the configuration is the
// package's and this user may not use it.
func (s *Service) CheckConfigUser() error {
	if !s.UsesPackage() {
		return nil
	}
	dir := s.Package.Config
	_, isOwn := acl.Owner(dir)
	if !isOwn && isForeign(dir) {
		return wrongUserError(dir, dir)
	}
	// Every user trusts a directory of root, but perhaps only the agent's user can read it.
	if !isUnreadable(dir) {
		return nil
	}
	if isForeign(s.Package.State) {
		return wrongUserError(dir, s.Package.State)
	}
	if !isOwn {
		return wrongUserError(dir, dir)
	}
	return nil
}

// CheckStateUser is like [Service.CheckConfigUser] for the package's state directory, if that is used by default.
func (s *Service) CheckStateUser() error {
	if !s.usesPackageState() {
		return nil
	}
	dir := s.Package.State
	if _, isOwn := acl.Owner(dir); !isOwn && (isForeign(dir) || isUnreadable(dir)) {
		return wrongUserError(dir, dir)
	}
	return nil
}

// wrongUserError says that only the owner of owned may use dir.
func wrongUserError(dir, owned string) error {
	owner, _ := acl.Owner(owned)
	word, _ := shell.Word(owner)
	return InvalidErrorf("%s is for the user %s, but mqhk runs as %s; "+
		"run it as that user (sudo -u %s mqhk ...), or name another configuration with --config", dir, owner, userName(), word)
}

// isForeign reports whether dir belongs to a user other than this one and root.
func isForeign(dir string) bool {
	accessErr, ok := errors.AsType[*acl.AccessError](acl.CheckWriters(dir))
	return ok && accessErr.IsForeign
}

// isUnreadable reports whether this user may not read dir, or a configuration file in it.
func isUnreadable(dir string) bool {
	files, _ := filepath.Glob(filepath.Join(dir, "*.hcl")) // fails only for an invalid pattern
	return slices.ContainsFunc(append(files, dir), func(path string) bool {
		file, err := os.Open(path)
		if err == nil {
			_ = file.Close() // nothing was written
		}
		return errors.Is(err, fs.ErrPermission)
	})
}

// SimulatorStateDirName is the name of a subdirectory that "mqhk init --simulator" creates
// in a configuration directory. If it exists, it is the default state directory, except
// with --transcript. The ledger identifies targets by name alone, so each estate needs a
// ledger of its own. This is not a setting, because holds must reach the right ledger even
// if the configuration has syntax errors.
const SimulatorStateDirName = "simulator-state"

// SimulatorStateDir returns the configuration's own state directory, if it is in use.
func (s *Service) SimulatorStateDir() (string, bool) {
	config, ok := s.FindConfig()
	dir := filepath.Join(lockFileDir(config), SimulatorStateDirName)
	return dir, ok && s.StateDir == "" && !s.ignoreSimulatorState && isDir(dir)
}

// stateDir returns the state directory, and an error if another user can change it.
func (s *Service) stateDir() (string, error) {
	dir, err := s.findStateDir()
	if err != nil {
		return "", err
	}
	if err := s.CheckStateUser(); err != nil {
		return dir, err
	}
	if err := acl.CheckWriters(dir); errors.As(err, new(*acl.AccessError)) { // opening the ledger reports other errors
		return dir, InvalidErrorf("the state directory is not trusted: %w", err)
	}
	return dir, nil
}

// findStateDir returns the directory that was named, that of a simulator configuration, that of
// the package's configuration, or the user's state directory.
func (s *Service) findStateDir() (string, error) {
	if dir, ok := s.SimulatorStateDir(); ok {
		return dir, nil
	}
	if dir := cmp.Or(s.StateDir, s.DefaultStateDir); dir != "" {
		return dir, nil
	}
	if dir, ok := s.earlierStateDir(); ok { // the ledger is refused, but a restore needs the documents
		return dir, nil
	}
	if s.usesPackageState() {
		return s.Package.State, nil
	}
	return userStateDir()
}

// usesPackageState reports whether the package's state directory is the default, and no other is named.
func (s *Service) usesPackageState() bool {
	_, isSimulator := s.SimulatorStateDir()
	return !isSimulator && s.StateDir == "" && s.DefaultStateDir == "" && s.UsesPackage() && isDir(s.Package.State)
}

// earlierStateDir returns the user's state directory if it has a ledger, and the package's, which
// would be used, has none.
func (s *Service) earlierStateDir() (string, bool) {
	if !s.usesPackageState() || ledger.Exists(filepath.Join(s.Package.State, LedgerDirName)) {
		return "", false
	}
	dir, err := userStateDir()
	return dir, err == nil && ledger.Exists(filepath.Join(dir, LedgerDirName))
}

// checkLedgerSwitch returns an error if a new ledger would take the place of the user's, whose holds
// and notes would then protect nothing.
func (s *Service) checkLedgerSwitch() error {
	dir, ok := s.earlierStateDir()
	if !ok {
		return nil
	}
	word, _ := shell.Word(dir)
	return InvalidErrorf("the state directory of %s is %s, which has no ledger, but %s has one; "+
		"to keep its holds and notes, add --state %s, or stop mqhk and move the contents of that directory to %[2]s; "+
		"to begin a new ledger without them, run mqhk run --state %[2]s", s.Package.Config, s.Package.State, dir, word)
}

func userStateDir() (string, error) {
	// The XDG Base Directory Specification says to ignore a relative path.
	if dir := os.Getenv("XDG_STATE_HOME"); filepath.IsAbs(dir) {
		return filepath.Join(dir, "mqhk"), nil
	}
	if dir := os.Getenv("LocalAppData"); runtime.GOOS == "windows" && dir != "" {
		return filepath.Join(dir, "mqhk"), nil
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return "", InvalidErrorf("cannot find a state directory: name one with --state (%w)", err)
	}
	return filepath.Join(home, ".local", "state", "mqhk"), nil
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// IsSameDir reports whether two paths lead to the same existing directory.
func IsSameDir(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}
