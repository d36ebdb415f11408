package simconn

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/user"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/local"
	"github.com/mqhk/mqhk/agent/internal/localdisk"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/sim"
)

// IsLocal returns true: the files of a simulated host are files of this machine.
func (Transport) IsLocal() bool { return true }

// OpenHost opens the host of the transport's queue manager. Outside apply mode it
// runs display commands only.
func (t Transport) OpenHost(ctx context.Context, mode connect.Mode) (connect.Host, error) {
	open := t.shared.openRead
	run := sim.Host.Display
	if mode == connect.Apply {
		open = t.shared.openWrite
		run = sim.Host.Run
	}
	s, err := open(ctx)
	if err != nil {
		return connect.Host{}, err
	}
	simHost, err := s.estate.HostOf(t.target)
	if err != nil {
		return connect.Host{}, errors.Join(err, s.Close()) //nolint:contextcheck // Close must release the estate after cancellation too
	}
	return connect.Host{
		Exec:     executor{s, simHost, run},
		Files:    quotaFS{system: simHost.Name(), quota: simHost.DiskSpace},
		DataRoot: simHost.DataRoot(),
		Now:      simHost.Now,
		Clock:    s,
		Close:    s.Close,
	}, nil
}

// executor runs the MQ control commands, such as dspmq and runmqsc, of one simulated
// host.
type executor struct {
	*session
	simHost sim.Host
	// [sim.Host.Run], or [sim.Host.Display] if the host is read-only
	run func(simHost sim.Host, ctx context.Context, argv []string, input []byte) (sim.CommandResult, error)
}

func (e executor) Run(ctx context.Context, argv []string, stdin io.Reader) (connect.ExecResult, error) {
	var input []byte
	if stdin != nil {
		var err error
		input, err = io.ReadAll(stdin)
		if err != nil {
			return connect.ExecResult{}, fmt.Errorf("%w: %w", connect.ErrNotSent, err)
		}
	}
	if err := intercept(ctx, strings.TrimSpace(strings.Join(argv, " ")+" "+string(input))); err != nil {
		return connect.ExecResult{}, err
	}
	result, err := sim.RunProgram(ctx, e.runLocked, argv, input)
	switch {
	case errors.Is(err, sim.ErrUsage):
		return connect.ExecResult{}, fmt.Errorf("%w: %w", connect.ErrNotSent, err)
	case err == nil && len(result.Stdout) > connect.MaxOutput:
		err = connect.ErrOutputTooLong
	}
	return connect.ExecResult{Stdout: result.Stdout, Stderr: result.Stderr[:min(len(result.Stderr), connect.MaxStderr)], ExitCode: result.ExitCode}, err
}

func (e executor) runLocked(ctx context.Context, argv []string, input []byte) (sim.CommandResult, error) {
	if err := e.lock(ctx); err != nil {
		return sim.CommandResult{}, err
	}
	defer e.unlock()
	if len(argv) == 1 && argv[0] == "id" {
		return sim.CommandResult{Stdout: []byte(idOutput())}, nil
	}
	return e.run(e.simHost, ctx, argv, input)
}

// idOutput imitates the output of id(1). The user of this process owns the files of a
// simulated host and counts as a member of mqm, the group of MQ administrators.
func idOutput() string {
	uid, gid := max(os.Getuid(), 0), max(os.Getgid(), 0) // -1 on Windows
	name := strconv.Itoa(uid)
	if u, err := user.Current(); err == nil {
		name = u.Username
	}
	return fmt.Sprintf("uid=%d(%s) gid=%d groups=%d,1414(mqm)\n", uid, name, gid, gid)
}

// quotaFS is the local file system. It reports the simulated host's disk size and
// free space if the host has a quota.
type quotaFS struct {
	local.FS
	system string
	quota  func() (size, free int64, isLimited bool)
}

func (f quotaFS) Disks(ctx context.Context, paths ...string) (disk.List, error) {
	if size, free, isLimited := f.quota(); isLimited {
		return slices.Repeat(disk.List{{Size: size, Free: free, FileSystem: fileSystemName(f.system)}}, len(paths)), nil
	}
	return f.FS.Disks(ctx, paths...)
}

func fileSystemName(system string) string { return "simulated " + system }

// MeasureWith returns a function like [localdisk.Measure], for a machine with these estates. A path on the
// disk of a simulated system is on another file system than all other paths.
func MeasureWith(estateDirs []string) func(path string) (disk.Disk, error) {
	return func(path string) (disk.Disk, error) {
		measured, err := localdisk.Measure(path)
		if err != nil {
			return measured, err
		}
		for _, dir := range estateDirs {
			simulated, isOnSystem, err := sim.DiskOf(dir, path)
			if err != nil {
				return disk.Disk{Name: path, Error: err.Error()}, err
			}
			if !isOnSystem {
				continue
			}
			measured.FileSystem = fileSystemName(simulated.System)
			if simulated.Size > 0 {
				measured.Space = disk.Space{Size: simulated.Size, Free: simulated.Free}
			}
		}
		return measured, nil
	}
}
