package sim

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/core/format/cl"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/ibmi"
	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/shell"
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

func (s *simulated) clCommand() *cobra.Command {
	var file, user string
	cmd := &cobra.Command{
		Use:   "cl QUEUE-MANAGER [COMMAND]...",
		Short: "Give CL commands on the system of a queue manager, in one batch job",
		Long: `Cl gives commands one after the other and stops at the first that fails: what
CHGJOB sets holds for those behind it. An inquiry such as CPA7025 leaves the job
waiting (MSGW) until SNDRPY answers it or ENDJOB ends it.`,
		Example: `  mqhk sim cl ORDERS 'CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(*GEN)'
  mqhk sim cl ORDERS 'CHGJOB INQMSGRPY(*DFT)' 'DLTJRNRCV JRNRCV(QMORDERS/AMQA000000)'
  mqhk plan --estate estate --policy conservative --format script | mqhk sim cl ORDERS --file -`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			commands := args[1:]
			if (file == "") == (len(commands) == 0) {
				return cliutil.Usagef("say which commands, or --file which file has them")
			}
			if file != "" {
				var err error
				if commands, err = script(cmd.InOrStdin(), file); err != nil {
					return err
				}
			}
			return s.work(cmd.Context(), func(e *sim.Estate) error { return s.cl(cmd.Context(), e, args[0], user, commands) })
		},
	}
	cmd.Flags().StringVar(&user, "user", "", "user `PROFILE` whose job it is (default QMQM, who may do everything)")
	cmd.Flags().StringVar(&file, "file", "", "give the commands in `FILE`, one a line as a plan's script has them; - for standard input")
	return cmd
}

// script reads the commands of a file. It is read whole, and all of it must be
// CL, before the first is given.
func script(stdin io.Reader, file string) ([]string, error) {
	if file != "-" {
		opened, err := os.Open(filepath.Clean(file))
		if err != nil {
			return nil, cliutil.Usage(err)
		}
		defer opened.Close()
		stdin = opened
	}
	text, err := io.ReadAll(stdin)
	if err != nil {
		return nil, cliutil.Failed(fmt.Errorf("reading the commands: %w", err))
	}
	parsed, err := cl.ParseScript(string(text))
	if err != nil {
		return nil, cliutil.Usage(fmt.Errorf("%s: %w", file, err))
	}
	commands := make([]string, len(parsed))
	for i, c := range parsed {
		commands[i] = c.String()
	}
	return commands, nil
}

func (s *simulated) cl(ctx context.Context, e *sim.Estate, manager, user string, commands []string) error {
	job := e.JobOf(user)
	for _, text := range commands {
		result, err := e.CL(ctx, manager, job, text)
		if printed := s.Print(answer(result)); printed != nil {
			return printed
		}
		var waiting *os400.Waiting
		if errors.As(err, &waiting) {
			return fmt.Errorf("job %s waits (MSGW): %w; SNDRPY MSGKEY(%d) RPY(I or C) answers it", job.Name, waiting, waiting.Key)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", text, err)
		}
	}
	return nil
}

// answer gives what a command said, as a job log shows it, and its print.
func answer(result ibmi.Result) string {
	var b strings.Builder
	for _, note := range result.Messages {
		fmt.Fprintf(&b, "%s: %s\n", note.ID, note.Text)
	}
	b.WriteString(result.Output)
	return b.String()
}

func (s *simulated) commandsCommand() *cobra.Command {
	var system, self string
	cmd := &cobra.Command{
		Use:   "commands DIR",
		Short: "Write runmqsc, dspmq, rcdmqimg and the others as scripts that talk to the simulator",
		Long: `Commands writes the control commands of a simulated machine to a folder. Where it
is the bin of connection "local", or the first of PATH, a simulated queue manager
is used exactly as a real one. Each script is a mqhk sim control of this program
on this estate, with the same output and exit status; one that changes something
waits until others let go of the estate.`,
		Example: `  mqhk sim commands mqm/bin
  PATH=$PWD/mqm/bin:$PATH rcdmqimg -m QM1 -t all '*'`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if self == "" {
				var err error
				if self, err = os.Executable(); err != nil {
					return cliutil.Failed(fmt.Errorf("finding this program: %w", err))
				}
			}
			return s.look(cmd.Context(), func(e *sim.Estate) error {
				site, err := e.SiteNamed(system)
				if err != nil {
					return err
				}
				return s.writeCommands(args[0], self, site)
			})
		},
	}
	cmd.Flags().StringVar(&system, "system", "", "`NAME` of the system (default the only one)")
	cmd.Flags().StringVar(&self, "program", "", "`PATH` of mqhk that the scripts run (default this program)")
	return cmd
}

// writeCommands writes the scripts and says how they are used.
func (s *simulated) writeCommands(dir, self string, site sim.Site) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("writing the commands: %w", err)
	}
	for _, name := range sim.ControlCommands() {
		line, ok := shell.Line(absolute(self), "--log-level", "error", "sim", "--estate", absolute(s.dir), "control", "--system", site.Name(), "--", name)
		if !ok {
			return cliutil.Usagef("a script can't name %q and %q: they hold what can't be shown", absolute(self), absolute(s.dir))
		}
		err := writeScript(filepath.Join(dir, name), "#!/bin/sh\nexec "+line+" \"$@\"\n")
		if errors.Is(err, fs.ErrExist) {
			return cliutil.Usagef("%s holds a command %s that is another: name a folder of its own", dir, name)
		}
		if err != nil {
			return fmt.Errorf("writing the commands: %w", err)
		}
	}
	return s.Print(fmt.Sprintf("%d commands are in %s.\n\nconnection \"local\" {\n  bin  = %q\n  data = %q\n}\n",
		len(sim.ControlCommands()), dir, absolute(dir), site.DataRoot()))
}

// writeScript writes a script, or leaves it as it is where it says the same. A
// file that says something else is somebody's own, or that of another estate.
func writeScript(path, script string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o700) //nolint:gosec // it is to be run
	if errors.Is(err, fs.ErrExist) {
		if there, read := os.ReadFile(path); read == nil && string(there) == script {
			return nil
		}
		return err
	}
	if err != nil {
		return err
	}
	_, err = f.WriteString(script)
	return errors.Join(err, f.Close())
}
