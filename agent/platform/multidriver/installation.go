package multidriver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"runtime"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/shell"
)

const (
	installationList = "/etc/opt/mqm/mqinst.ini"
	maxInstallations = 128
	maxPathBytes     = 4096
	exitNotFound     = 127 // of a shell
)

// Installation is an installation of IBM MQ, as dspmqver describes it.
type Installation struct {
	Version  string
	Path     string // InstPath
	DataPath string
	Bin      string // the directory of its commands; empty for PATH
}

// FindInstallation returns the installation whose commands are in host.Bin or, if that is
// empty, the first that it finds. If there is none, the error is [platform.ErrNotInstalled].
func FindInstallation(ctx context.Context, host connect.Host) (Installation, error) {
	if host.Bin != "" {
		return readInstallation(ctx, host, host.Bin)
	}
	for _, dir := range searchDirs(ctx, host) {
		found, err := readInstallation(ctx, host, dir)
		if errors.Is(err, platform.ErrNotInstalled) {
			continue
		}
		// Unless the installation is the primary one, /usr/bin has only dspmqver. But PATH may
		// also hold wrappers for an installation that is not visible here.
		if own := binDir(found.Path); own != "" && own != dir {
			if _, err := readInstallation(ctx, host, own); err == nil {
				found.Bin = own
			}
		}
		return found, err
	}
	return Installation{}, platform.ErrNotInstalled
}

// defaultBins are the directories of MQ's commands on Linux and AIX.
var defaultBins = []string{"/opt/mqm/bin", "/usr/mqm/bin"}

// searchDirs returns the directories that may have dspmqver, after "" for PATH.
func searchDirs(ctx context.Context, host connect.Host) []string {
	dirs := append([]string{""}, defaultBins...)
	if runtime.GOOS == "windows" {
		dirs = append(dirs, `C:\Program Files\IBM\MQ\bin64`)
	}
	list, _ := host.Files.ReadFile(ctx, installationList) // Windows and containers have none
	for _, stanza := range mqini.Parse(list).Stanzas {
		installation, _ := stanza.Get("FilePath")
		if dir := binDir(installation); !slices.Contains(dirs, dir) && len(dirs) < maxInstallations {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

var versionField = lazyregexp.New(`(?m)^(Version|InstPath|DataPath): +(.*\S)`)

// readInstallation runs the dspmqver in dir.
func readInstallation(ctx context.Context, host connect.Host, dir string) (Installation, error) {
	result, err := runFrom(ctx, host, dir, []string{"dspmqver"}, nil)
	if isMissing(result, err) {
		return Installation{}, platform.ErrNotInstalled
	}
	fields := map[string]string{}
	for _, match := range versionField.FindAllSubmatch(result.Stdout, 3) {
		fields[string(match[1])] = plainText(string(match[2]))
	}
	if err == nil && result.ExitCode != 0 && fields["Version"] == "" {
		err = connect.NewExitError(result)
	}
	if err != nil {
		return Installation{}, fmt.Errorf("dspmqver: %w", err)
	}
	return Installation{Version: fields["Version"], Path: fields["InstPath"], DataPath: fields["DataPath"], Bin: dir}, nil
}

// plainText returns text from a host, or "" if it is unprintable or too long for a path.
func plainText(text string) string {
	if len(text) > maxPathBytes || !shell.Printable(text) {
		return ""
	}
	return text
}

// binDir returns the directory of an installation's commands, or "" if the path of the
// installation is unknown.
func binDir(installation string) string {
	installation = plainText(installation)
	switch {
	case mq.IsWindowsPath(installation):
		return strings.TrimRight(installation, `\`) + `\bin64`
	case path.IsAbs(installation):
		return path.Join(installation, "bin")
	}
	return ""
}

// runFrom runs a program in dir, or from PATH if dir is empty.
func runFrom(ctx context.Context, host connect.Host, dir string, argv []string, stdin io.Reader) (connect.ExecResult, error) {
	if dir != "" {
		argv = slices.Clone(argv)
		argv[0] = mq.JoinPath(mq.CleanPath(dir), argv[0])
	}
	return host.Exec.Run(ctx, argv, stdin)
}

// isMissing reports whether the host could not start a program.
func isMissing(result connect.ExecResult, err error) bool {
	return result.ExitCode == exitNotFound || errors.Is(err, connect.ErrNotSent) && !errors.Is(err, connect.ErrUnreachable)
}

// bin returns the directory in which the queue manager's commands were last found.
func (s *session) bin(queueManager string) string {
	s.cache.mu.Lock()
	defer s.cache.mu.Unlock()
	return cmp.Or(s.cache.bins[queueManager], s.host.Bin)
}

// runMQCommand runs a command of the queue manager's installation. setmqm can change that at
// any time, so the installation is looked up whenever a command fails. The command is repeated
// only if it cannot have reached the queue manager: it was missing, or belongs to another
// installation. stdin, which may be nil, returns the input for one attempt.
func (s *session) runMQCommand(ctx context.Context, queueManager string, argv []string, stdin func() io.Reader) (connect.ExecResult, error) {
	if stdin == nil {
		stdin = func() io.Reader { return nil }
	}
	tried := s.bin(queueManager)
	result, err := runFrom(ctx, s.host, tried, argv, stdin())
	var dir string
	switch {
	case isMissing(result, err) && !s.isExecutable(ctx, tried, argv[0]): // a wrapper can exit with 127 after its work
		dir = s.searchBin(ctx, queueManager, tried)
	case err == nil && result.ExitCode != exitSuccess && result.ExitCode != exitCommandFailed:
		dir = s.movedBin(ctx, queueManager, tried)
	}
	if dir == "" || dir == tried {
		return result, err
	}
	second, secondErr := runFrom(ctx, s.host, dir, argv, stdin())
	if isMissing(second, secondErr) {
		return result, err
	}
	s.cache.mu.Lock()
	defer s.cache.mu.Unlock()
	s.cache.bins[queueManager] = dir
	return second, secondErr
}

func (s *session) isExecutable(ctx context.Context, dir, program string) bool {
	return connect.QueryAccess(ctx, s.host.Exec, mq.Query{Language: connect.Executable}, path.Join(dir, program)) == nil
}

// searchBin returns the directory of the queue manager's commands, or else of any
// installation's, or "".
func (s *session) searchBin(ctx context.Context, queueManager, tried string) string {
	if dir := s.associatedBin(ctx, queueManager, tried); dir != "" {
		return dir
	}
	host := s.host
	host.Bin = "" // that installation may have been removed
	found, err := FindInstallation(ctx, host)
	if err != nil {
		return ""
	}
	if dir := s.associatedBin(ctx, queueManager, found.Bin); dir != "" {
		return dir
	}
	return found.Bin
}

// movedBin returns the directory of the queue manager's commands if those in tried belong to
// another installation, and otherwise "". Links and a site's wrappers thus stay in use.
func (s *session) movedBin(ctx context.Context, queueManager, tried string) string {
	dir := s.associatedBin(ctx, queueManager, tried)
	if dir == "" || dir == tried {
		return ""
	}
	used, err := readInstallation(ctx, s.host, tried)
	if err != nil || used.Path == "" || binDir(used.Path) == dir {
		return ""
	}
	return dir
}

// instPath allows parentheses, as in C:\Program Files (x86).
var instPath = lazyregexp.New(`\bINSTPATH\(((?:[^()\n]|\([^()\n]*\))*)\)`)

// associatedBin asks the dspmq in dir, which knows the queue managers of all installations,
// for the directory of the queue manager's commands. It returns "" if there is no answer.
func (s *session) associatedBin(ctx context.Context, queueManager, dir string) string {
	if queueManager == "" {
		return ""
	}
	result, err := runFrom(ctx, s.host, dir, []string{"dspmq", "-m", queueManager, "-o", "installation"}, nil)
	match := instPath.FindSubmatch(result.Stdout)
	if err != nil || len(match) < 2 || checkQMNames(result.Stdout, queueManager) != nil {
		return ""
	}
	return binDir(string(match[1]))
}

// relocation says where MQ's files are. A field is empty if it has the default value.
type relocation struct{ dataRoot, mqsIni string }

// relocation returns the connection's settings, or else the variables that commands inherit
// from a container's image or a login script.
func (s *session) relocation(ctx context.Context) (relocation, error) {
	if s.isLocal { // the transport knows this machine's variables
		return relocation{s.host.DataRoot, s.host.MQSIni}, nil
	}
	if known := s.cache.relocation.Load(); known != nil {
		return *known, nil
	}
	const script = `printf '%s\n' "$` + connect.EnvDataRoot + `" "$` + connect.EnvMQSIni + `"`
	result, err := s.host.Exec.Run(ctx, []string{"sh", "-c", script}, nil)
	if err == nil && result.ExitCode != 0 {
		err = connect.NewExitError(result)
	}
	if err != nil {
		return relocation{}, fmt.Errorf("locating MQ's data: %w", err)
	}
	dataRoot, mqsIni, _ := strings.Cut(strings.TrimSuffix(string(result.Stdout), "\n"), "\n")
	found := relocation{cmp.Or(s.host.DataRoot, plainText(dataRoot)), cmp.Or(s.host.MQSIni, plainText(mqsIni))}
	s.cache.relocation.Store(&found)
	return found, nil
}

func (s *session) dataRoot(r relocation) string {
	switch {
	case r.dataRoot != "":
		return r.dataRoot
	case s.isLocal:
		return localDataRoot()
	}
	return connect.DefaultDataRoot
}

// readMQSIni reads the mqs.ini that MQ's commands use.
func (s *session) readMQSIni(ctx context.Context) ([]byte, error) {
	r, err := s.relocation(ctx)
	if err != nil {
		return nil, err
	}
	if r.mqsIni == "" {
		return s.readWithQMIni(ctx, mq.JoinPath(s.dataRoot(r), mqsIniName))
	}
	content, err := s.readWithQMIni(ctx, r.mqsIni)
	if err != nil { // IBM's "location" may also mean the directory
		if content, dirErr := s.host.Files.ReadFile(ctx, mq.JoinPath(r.mqsIni, mqsIniName)); dirErr == nil {
			return content, nil
		}
	}
	return content, err
}
