// Package demo implements "mqhk demo": the agent runs every plugin on simulated IBM i,
// Linux and z/OS systems, and then each system fails and is recovered.
package demo

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/gofrs/flock"
	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/shell"
)

//go:embed demo.hcl
var configuration string

// extraShutdownGrace extends the time allowed for stopping after a signal, because a
// simulated queue manager with many messages is slow to write its state to disk.
const extraShutdownGrace = 15 * time.Second

// Names in the demo's directory. The lock file is created first and never removed, so it
// identifies the directory even of a demo that was killed.
const (
	lockFile   = "demo.lock"
	estateDir  = "estate"
	storesDir  = "stores"
	stateDir   = "state"
	reportsDir = "reports"
	configDir  = service.DefaultConfigDir
)

// ExecuteFunc runs an mqhk command line in this process and returns its exit code.
type ExecuteFunc func(ctx context.Context, args []string, stdout, stderr io.Writer) int

// session is one run of the demo.
type session struct {
	*cliutil.App
	execute     ExecuteFunc
	dir, estate string
}

// NewCommand returns the command mqhk demo.
func NewCommand(shared *cliutil.App, execute ExecuteFunc) *cobra.Command {
	s := &session{App: shared, execute: execute}
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Show all plugins and a recovery on simulated IBM i, Linux and z/OS systems",
		Long: `The demo creates three simulated systems: a queue manager on IBM i, one on Linux and
a queue-sharing group on z/OS. The agent runs all four plugins on schedule for
three nights of simulated time. Then each system fails and is recovered, and
every persistent message is compared.

All files stay in one directory. The next demo replaces them; a directory that
was not created by a demo is refused.`,
		Example: `  mqhk demo
  mqhk demo --dir elsewhere`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return s.runDemo(cmd.Context()) },
	}
	cmd.Flags().StringVar(&s.dir, "dir", "mqhk-demo", "`DIR` to create, or to replace if an earlier demo created it")
	return cmd
}

func (s *session) runDemo(ctx context.Context) error {
	switch format, err := s.ReportFormat(); {
	case err != nil:
		return err
	case format != report.Text:
		return cliutil.Usagef("--format %s: the demo prints only text; use mqhk history on its state directory for other formats", s.Format)
	case s.ConfigPath != "" || s.StateDir != "":
		return cliutil.Usagef("--config and --state cannot be used: the demo has its own configuration and state")
	}
	s.ExtendGrace(extraShutdownGrace)
	lock, err := s.lockDirectory()
	if err != nil {
		return err
	}
	defer lock.Close()
	started := time.Now()
	s.estate = s.path(estateDir)
	for _, step := range []func(context.Context) error{s.createSystems, s.runAgent, s.recoverSystems} {
		if err := step(ctx); ctx.Err() != nil {
			return ctx.Err()
		} else if err != nil {
			return cliutil.Failed(err)
		}
	}
	state, _ := shell.Word(s.path(stateDir))
	return s.Print(fmt.Sprintf(`
All recoveries were verified. The demo took %s.

  Policy        %s
  Full reports  %s
  Run history   mqhk history --state %s
  Step by step  docs/tutorial.md
`, humanize.Count(int(time.Since(started).Round(time.Second).Seconds()), "second"), s.path(configDir, "demo.hcl"), s.path(reportsDir), state))
}

// lockDirectory creates and locks the demo's directory. One that exists must be empty or
// belong to a demo.
func (s *session) lockDirectory() (*flock.Flock, error) {
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return nil, cliutil.Usagef("--dir: %w", err)
	}
	entries, err := os.ReadDir(s.dir)
	if err != nil {
		return nil, cliutil.Usagef("--dir: %w", err)
	}
	if _, err := os.Stat(s.path(lockFile)); err != nil && len(entries) > 0 {
		return nil, cliutil.Usagef("%s contains %s and was not created by a demo; choose another directory with --dir", s.dir, entries[0].Name())
	}
	lock := flock.New(s.path(lockFile), flock.SetPermissions(0o600))
	if locked, err := lock.TryLock(); err != nil {
		return nil, cliutil.Failed(fmt.Errorf("locking the demo directory: %w", err))
	} else if !locked {
		return nil, cliutil.Failed(fmt.Errorf("another demo is running in %s; wait for it or choose another directory with --dir", s.dir))
	}
	return lock, nil
}

// createSystems creates the simulated systems, their workloads and the configuration.
func (s *session) createSystems(ctx context.Context) error {
	err := s.Print(`mqhk demo: log housekeeping on three simulated IBM MQ systems

  ORDERS    IBM i   queue manager with journal receivers
  PAYMENTS  Linux   queue manager with a linear log
  QSG1      z/OS    queue-sharing group: applications on QM01 and QM02, backups on QMBK

The logs are real files. If mqhk deletes one that is needed, recovery fails.
`)
	if err != nil {
		return err
	}
	for _, name := range []string{estateDir, storesDir, stateDir, reportsDir, configDir} {
		if err := os.RemoveAll(s.path(name)); err != nil {
			return fmt.Errorf("removing the files of an earlier demo: %w", err)
		}
	}
	groupFlags := []string{"--log-size", "1MiB", "--active-logs", "20", "--dsblock", "32KiB", "--smds-primary", "2560KiB", "--smds-secondary", "1MiB"}
	if err := s.createEstate(ctx, demoZone, 120*time.Hour, groupFlags...); err != nil {
		return err
	}
	// The smdsexpand plugin will turn expansion back on.
	if err := s.run(ctx, s.simArgs("mqsc", "QM01", "ALTER CFSTRUCT("+demoStructure+") DSEXPAND(NO)")); err != nil {
		return err
	}
	return s.write(configuration, configDir, "demo.hcl")
}

// run runs mqhk command lines without showing them, and stops at the first that fails.
func (s *session) run(ctx context.Context, commands ...[]string) error {
	for _, args := range commands {
		var output bytes.Buffer
		status := s.execute(ctx, append([]string{"--log-level", "warn"}, args...), io.Discard, &output)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if status != 0 {
			return fmt.Errorf("mqhk %s: exit status %d: %s", strings.Join(args, " "), status, strings.TrimSpace(output.String()))
		}
	}
	return nil
}

// simArgs returns the arguments of an mqhk sim command on the demo's estate.
func (s *session) simArgs(args ...string) []string {
	return append([]string{"sim", "--estate", s.estate}, args...)
}

// silentApp returns an App for the demo's configuration that logs nothing.
func (s *session) silentApp() *cliutil.App {
	app := cliutil.NewApp(s.Build, s.Stdout, s.Stderr)
	app.ConfigPath = s.path(configDir)
	app.StateDir = s.path(stateDir)
	return app
}

func (s *session) path(parts ...string) string { return filepath.Join(s.dir, filepath.Join(parts...)) }

func (s *session) write(content, dir, name string) error {
	if err := errors.Join(fsys.Dir(s.path(dir)).MkdirAll("."), os.WriteFile(s.path(dir, name), []byte(content), 0o600)); err != nil {
		return fmt.Errorf("writing a demo file: %w", err)
	}
	return nil
}

func heading(title string) string {
	return "\n" + title + "\n" + strings.Repeat("=", len(title)) + "\n"
}
