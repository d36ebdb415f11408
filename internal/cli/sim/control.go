package sim

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/internal/cli/cliutil"
)

func (s *simulated) mqscCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "mqsc QUEUE-MANAGER [COMMAND]...",
		Short: "Issue MQSC commands on a Multiplatforms or z/OS queue manager",
		Long: `Mqsc gives commands, or the standard input where there are none, to a queue
manager and prints what runmqsc prints. The exit status is that of runmqsc: 10
when a command failed, 20 when the queue manager could not be asked.
On z/OS it prints the replies and messages that the console would show.`,
		Example: `  mqhk sim mqsc QM1 'DISPLAY QMSTATUS ALL'
  mqhk sim mqsc QM1 'ALTER QMGR IMGSCHED(AUTO) IMGINTVL(60)' 'DEFINE QLOCAL(PAYMENTS)'
  mqhk sim mqsc QM1 < queues.mqsc
  mqhk sim mqsc QM01 'DISPLAY CFSTATUS(APP1) TYPE(BACKUP)'`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			script := []byte(strings.Join(args[1:], "\n") + "\n")
			if len(args) == 1 {
				var err error
				if script, err = io.ReadAll(cmd.InOrStdin()); err != nil {
					return cliutil.Failed(fmt.Errorf("reading the commands: %w", err))
				}
			}
			argv := []string{"runmqsc", args[0]}
			return s.control(cmd.Context(), argv, script, func(e *sim.Estate) (sim.Ended, error) {
				if e.Group(args[0]) != nil {
					return e.Console(cmd.Context(), args[0], script)
				}
				site, err := e.Site(args[0])
				if err != nil {
					return sim.Ended{}, err
				}
				return site.Run(cmd.Context(), argv, script)
			})
		},
	}
}

func (s *simulated) controlCommand() *cobra.Command {
	var system string
	cmd := &cobra.Command{
		Use:   "control -- COMMAND [ARGUMENT]...",
		Short: "Give a control command on a system of Multiplatforms: strmqm, rcdmqimg, dmpmqlog, ...",
		Long: `Control carries out a control command as the administrator of a machine would,
with the output and the exit status of the command. Runmqsc reads its commands
from the standard input. In an estate with several systems it goes to that of the
queue manager which it names; --system says which one where it names none.`,
		Example: `  mqhk sim control -- rcdmqimg -m QM1 -t all '*'
  mqhk sim control -- endmqm -i QM1
  mqhk sim control -- dmpmqlog -m QM1 -b`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			var script []byte
			if args[0] == "runmqsc" {
				var err error
				if script, err = io.ReadAll(cmd.InOrStdin()); err != nil {
					return cliutil.Failed(fmt.Errorf("reading the commands: %w", err))
				}
			}
			return s.control(cmd.Context(), args, script, func(e *sim.Estate) (sim.Ended, error) {
				site, err := e.SiteOf(args)
				if system != "" {
					site, err = e.SiteNamed(system)
				}
				if err != nil {
					return sim.Ended{}, err
				}
				return site.Run(cmd.Context(), args, script)
			})
		},
	}
	cmd.Flags().StringVar(&system, "system", "", "`NAME` of the system (default that of the queue manager in the command, or the only one)")
	return cmd
}

// control carries out a control command: one that only shows something beside
// others who have the estate.
func (s *simulated) control(ctx context.Context, argv []string, stdin []byte, run func(*sim.Estate) (sim.Ended, error)) error {
	with := s.work
	if sim.Shows(argv, stdin) {
		with = s.look
	}
	return with(ctx, func(e *sim.Estate) error {
		ended, err := run(e)
		if err != nil {
			return err
		}
		return s.pass(ended)
	})
}

// pass hands on what a control command came to: its output as it is, since
// programs read it, and its exit code.
func (s *simulated) pass(ended sim.Ended) error {
	if _, err := s.Stdout.Write(ended.Out); err != nil {
		return cliutil.Failed(fmt.Errorf("writing the result: %w", err))
	}
	if _, err := s.Stderr.Write(ended.Err); err != nil {
		return cliutil.Failed(fmt.Errorf("writing the result: %w", err))
	}
	if ended.Code != 0 {
		return cliutil.Exit(ended.Code, nil)
	}
	return nil
}
