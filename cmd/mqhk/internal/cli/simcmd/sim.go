// Package simcmd implements "mqhk sim", which operates an estate: a directory of simulated
// systems with its own clock. It can also run the agent on that clock; see
// [AgentSimulation]. The simulator itself is in core/sim.
package simcmd

import (
	"context"
	"errors"
	"io"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/internal/textfile"
)

// app holds the state shared by the sim subcommands.
type app struct {
	*cliutil.App
	dir string // --estate
}

// NewCommand returns the command mqhk sim.
func NewCommand(a *cliutil.App) *cobra.Command {
	s := &app{App: a}
	cmd := cliutil.Group("sim", "Create and operate simulated queue managers")
	cmd.Long = `Sim operates on an estate: a directory of simulated queue managers with its own
clock. Their journals and logs are real files, so a recovery fails if a required
one is missing. Only these commands advance the clock. See docs/guides/simulator.md.`
	cmd.PersistentFlags().StringVar(&s.dir, "estate", "estate", "`DIR` of the estate")
	cmd.AddCommand(s.initCommand(), s.statusCommand(), s.advanceCommand(), s.workloadCommand(), s.faultCommand(), s.clCommand(),
		s.mqscCommand(), s.controlCommand(), s.messagesCommand(), s.paseCommand(), s.generateScriptsCommand(), s.serveCommand())
	zosCommands := []*cobra.Command{s.submitCommand(), s.consoleCommand(), s.shipCommand(), s.putCommand(), s.getCommand(), s.smfCommand(), s.db2Command()}
	var names []string
	for _, zosCommand := range zosCommands {
		zosCommand.Hidden = true
		zosCommand.Annotations = map[string]string{"documented": ""} // in docs/reference/cli.md
		names = append(names, zosCommand.Name())
	}
	cmd.AddCommand(zosCommands...)
	cmd.Long += "\n\nThese further commands are for z/OS, and each has its own help:\n" + strings.Join(names, ", ") + "."
	return cmd
}

// updateEstate opens the estate for writing, calls fn and closes the estate, even if fn
// fails.
func (a *app) updateEstate(ctx context.Context, fn func(*sim.Estate) error) error {
	// If another command has the estate open, Open blocks. Tell the user if that takes
	// more than a second.
	cancelNotice := func() bool { return false }
	if sim.InUse(a.dir) {
		cancelNotice = time.AfterFunc(time.Second, func() { a.Log.Info("waiting: the estate is in use by another command", "estate", a.dir) }).Stop
	}
	estate, err := sim.Open(ctx, a.dir)
	cancelNotice()
	if err != nil {
		return withExitCode(err)
	}
	logProblems(a.App, a.dir, estate)
	return withExitCode(errors.Join(fn(estate), estate.Close(ctx)))
}

func logProblems(a *cliutil.App, dir string, estate *sim.Estate) {
	for _, problem := range estate.Problems() {
		a.Log.Warn("problem in estate", "estate", dir, "err", problem)
	}
}

// Update opens the estate in dir, calls update and closes the estate.
func Update(ctx context.Context, a *cliutil.App, dir string, update func(*sim.Estate) error) error {
	return (&app{App: a, dir: dir}).updateEstate(ctx, update)
}

// viewEstate calls fn with the estate opened read-only.
func (a *app) viewEstate(ctx context.Context, fn func(*sim.Estate) error) error {
	estate, err := sim.OpenReadOnly(ctx, a.dir)
	if err != nil {
		return withExitCode(err)
	}
	return withExitCode(errors.Join(fn(estate), estate.Close(ctx)))
}

// withExitCode assigns an exit code to a simulator error that has none.
func withExitCode(err error) error {
	switch {
	case err == nil || cliutil.ExitCode(err) != 0:
		return err
	case errors.Is(err, sim.ErrUsage), errors.Is(err, sim.ErrNoManager), errors.Is(err, sim.ErrNoEstate):
		return cliutil.Usage(err)
	default:
		return cliutil.Failed(err)
	}
}

// absPath returns the absolute form of name, or name itself if that fails.
func absPath(name string) string {
	if path, err := filepath.Abs(name); err == nil {
		return path
	}
	return name
}

// readInput returns the content of a file, or of standard input if file is "-".
func readInput(cmd *cobra.Command, file string) ([]byte, error) {
	if file == "-" {
		content, err := io.ReadAll(cmd.InOrStdin())
		return textfile.Decode(content), withExitCode(err)
	}
	content, err := textfile.Read(file)
	if err != nil {
		return nil, cliutil.Usagef("%w; specify a readable file, or - for standard input", err)
	}
	return content, nil
}
