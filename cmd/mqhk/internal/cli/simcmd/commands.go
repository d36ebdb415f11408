package simcmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/format/cl"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/ibmisim"
	"github.com/mqhk/mqhk/core/sim/multisim"
	"github.com/mqhk/mqhk/core/sim/pasesim"
	"github.com/mqhk/mqhk/core/sim/zossim"
	"github.com/mqhk/mqhk/internal/shell"
)

// helpList formats items as indented, comma-separated lines for a help text. It never
// breaks a line inside an item, which may contain spaces.
func helpList(items []string) string {
	const width = 78
	var lines []string
	for _, item := range items {
		if last := len(lines) - 1; last >= 0 && len(lines[last])+len(", ")+len(item) <= width {
			lines[last] += ", " + item
		} else {
			lines = append(lines, "  "+item)
		}
	}
	return strings.Join(lines, ",\n")
}

func (a *app) mqscCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "mqsc QUEUE-MANAGER [COMMAND]...",
		Short: "Issue MQSC commands on a Multiplatforms or z/OS queue manager",
		Long: `Send the commands, or standard input if none are given, to a queue manager
and print the runmqsc output. The exit status is that of runmqsc: 10 if a
command failed, 20 if the queue manager is not available.
On z/OS it prints the replies and messages that the console would show.

On Multiplatforms, the commands for queues, logs, media images, units of work
and object definitions are supported. On z/OS, these are supported:

` + helpList(zossim.Commands()) + `
  DISPLAY ARCHIVE, CFSTATUS, CFSTRUCT, CONN, GROUP, LOG, QMGR, QSTATUS, QUEUE,
    SMDS, SMDSCONN, SYSTEM, USAGE

Channels and queues other than local ones are not simulated, so DISPLAY finds none.

BACKUP CFSTRUCT only starts a backup; "mqhk sim advance 1m" lets it finish.`,
		Example: `  mqhk sim mqsc QM1 'DISPLAY QMSTATUS ALL'
  mqhk sim mqsc QM1 'ALTER QMGR IMGSCHED(AUTO) IMGINTVL(60)' 'DEFINE QLOCAL(PAYMENTS)'
  mqhk sim mqsc QM1 < queues.mqsc
  mqhk sim mqsc QM01 'DISPLAY CFSTATUS(APP1) TYPE(BACKUP)'`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			argv := []string{"runmqsc", args[0]}
			script := []byte(strings.Join(args[1:], "\n") + "\n")
			if len(args) == 1 {
				input, err := readInput(cmd, "-")
				if err != nil {
					return err
				}
				script = input
			}
			return a.runControl(cmd.Context(), argv, script, func(ctx context.Context, e *sim.Estate, argv []string, script []byte) (sim.CommandResult, error) {
				if e.Group(args[0]) != nil {
					return e.Console(ctx, args[0], script)
				}
				host, err := e.HostOf(args[0])
				if err != nil {
					return sim.CommandResult{}, err
				}
				return host.Run(ctx, argv, script)
			})
		},
	}
}

func (a *app) controlCommand() *cobra.Command {
	var system string
	cmd := &cobra.Command{
		Use:   "control -- COMMAND [ARGUMENT]...",
		Short: "Run a Multiplatforms control command: strmqm, rcdmqimg, dmpmqlog, ...",
		Long: `Run a control command on a simulated system and pass on its output and
exit status. runmqsc and amqsput read standard input. If the estate has
several systems, the command runs on the system of the queue manager it names.
Use --system for a command that names no queue manager.

Supported commands:

` + helpList(multisim.Commands()) + `

Flags for features that are not simulated are rejected. amqsget waits only on
SYSTEM.DEFAULT.MODEL.QUEUE, where it keeps a temporary queue open for 15 seconds.`,
		Example: `  mqhk sim control -- rcdmqimg -m QM1 -t all '*'
  mqhk sim control -- endmqm -i QM1
  mqhk sim control -- dmpmqlog -m QM1 -b`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			var script []byte
			if args[0] == "runmqsc" || args[0] == "amqsput" {
				input, err := readInput(cmd, "-")
				if err != nil {
					return err
				}
				script = input
			}
			return a.runControl(cmd.Context(), args, script, func(ctx context.Context, e *sim.Estate, argv []string, script []byte) (sim.CommandResult, error) {
				host, err := e.HostForCommand(argv)
				if system != "" {
					host, err = e.HostByName(system)
				}
				if err != nil {
					return sim.CommandResult{}, err
				}
				return host.Run(ctx, argv, script)
			})
		},
	}
	cmd.Flags().StringVar(&system, "system", "", "`NAME` of the system (default that of the queue manager in the command, or the only one)")
	return cmd
}

// controlFunc executes a control command in an open estate.
type controlFunc func(ctx context.Context, e *sim.Estate, argv []string, stdin []byte) (sim.CommandResult, error)

// runControl executes the control command argv with run, and forwards its result.
// For a command that only displays data, the estate is opened read-only, so that it does
// not wait for other users of the estate.
func (a *app) runControl(ctx context.Context, argv []string, stdin []byte, run controlFunc) error {
	runInEstate := func(ctx context.Context, argv []string, stdin []byte) (sim.CommandResult, error) {
		withEstate := a.updateEstate
		if sim.IsDisplayCommand(argv, stdin) {
			withEstate = a.viewEstate
		}
		var result sim.CommandResult
		err := withEstate(ctx, func(e *sim.Estate) (err error) {
			result, err = run(ctx, e, argv, stdin)
			return err
		})
		return result, err
	}
	result, err := sim.RunProgram(ctx, runInEstate, argv, stdin)
	if err != nil {
		return err
	}
	return a.forwardResult(result)
}

// forwardResult passes on a control command's exit code and its output. The output is not
// escaped, because programs parse it.
func (a *app) forwardResult(result sim.CommandResult) error {
	_, outErr := a.Stdout.Write(result.Stdout)
	if _, err := a.Stderr.Write(result.Stderr); err != nil || outErr != nil {
		return cliutil.Failed(fmt.Errorf("writing the result: %w", errors.Join(outErr, err)))
	}
	if result.ExitCode != 0 {
		return cliutil.Exit(result.ExitCode, nil)
	}
	return nil
}

func (a *app) clCommand() *cobra.Command {
	var file, user string
	cmd := &cobra.Command{
		Use:   "cl QUEUE-MANAGER [COMMAND]...",
		Short: "Run CL commands in one batch job on a queue manager's system",
		Long: `Run the commands in order in one job and stop at the first failure. CHGJOB
settings apply to the commands that follow. An inquiry such as CPA7025 leaves the
job waiting (MSGW) until SNDRPY replies to it or ENDJOB ends the job.

Supported commands:

` + helpList(ibmisim.Commands()) + `

CHGJRN with JRNRCV(*ASSOC) exists only in the simulator. It associates restored
receivers with the journal, like option 9 of WRKJRN.`,
		Example: `  mqhk sim cl ORDERS 'CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(*GEN)'
  mqhk sim cl ORDERS 'CHGJOB INQMSGRPY(*DFT)' 'DLTJRNRCV JRNRCV(QMORDERS/AMQA000000)'
  mqhk plan --estate estate --policy conservative --format script | mqhk sim cl ORDERS --file -`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			commands := args[1:]
			if (file == "") == (len(commands) == 0) {
				return cliutil.Usagef("specify either commands or --file")
			}
			if file != "" {
				script, err := readCLScript(cmd, file)
				if err != nil {
					return err
				}
				commands = script
			}
			return a.updateEstate(cmd.Context(), func(e *sim.Estate) error { return a.runCL(cmd.Context(), e, args[0], user, commands) })
		},
	}
	cmd.Flags().StringVar(&user, "user", "", "user `PROFILE` that runs the job (default QMQM, which has all authorities)")
	cmd.Flags().StringVar(&file, "file", "", "read the commands from `FILE`, one per line as in a plan's script; - for standard input")
	return cmd
}

// readCLScript reads and parses a whole file of CL commands, or standard input if file is
// "-", so that no command runs if any line is invalid.
func readCLScript(cmd *cobra.Command, file string) ([]string, error) {
	text, err := readInput(cmd, file)
	if err != nil {
		return nil, err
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

// runCL runs the commands in one job and stops at the first that fails or waits for an
// operator's reply (job status MSGW).
func (a *app) runCL(ctx context.Context, e *sim.Estate, manager, user string, commands []string) error {
	job := e.NewJobAs(user)
	for _, text := range commands {
		result, err := e.CL(ctx, manager, job, text)
		if printErr := a.Print(result); printErr != nil {
			return printErr
		}
		if waiting, ok := errors.AsType[*ibmisim.WaitError](err); ok {
			return fmt.Errorf("job %s is waiting (MSGW): %w; reply with SNDRPY MSGKEY(%d) RPY(I or C)", job.Name, waiting, waiting.Key)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", text, err)
		}
	}
	return nil
}

// generateScriptsCommand returns "mqhk sim commands", which writes shell scripts that
// imitate IBM MQ's control commands.
func (a *app) generateScriptsCommand() *cobra.Command {
	var system, program, user string
	cmd := &cobra.Command{
		Use:   "commands DIR",
		Short: "Generate runmqsc, dspmq, rcdmqimg and other scripts that call the simulator",
		Long: `Write the control commands of a simulated system to a directory. Set it
as "bin" of connection "local", or put it first in PATH, to use a simulated queue
manager like a real one. Each script calls mqhk sim control on this estate and has
the same output and exit status. A command that makes changes waits while another
process is using the estate.

For an IBM i system it writes the programs that connection "ssh" uses: system,
qsh, getjobid and sftp-server.`,
		Example: `  mqhk sim commands mqm/bin
  PATH=$PWD/mqm/bin:$PATH rcdmqimg -m QM1 -t all '*'`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if program == "" {
				self, err := os.Executable()
				if err != nil {
					return cliutil.Failed(fmt.Errorf("locating the mqhk executable: %w", err))
				}
				program = self
			}
			return a.viewEstate(cmd.Context(), func(e *sim.Estate) error {
				host, err := e.HostByName(system)
				if machine := e.IBMiSystem(system); err != nil && machine != nil {
					return a.writePASEScripts(args[0], program, machine.Name, user)
				}
				if err != nil {
					return err
				}
				return a.writeCommandScripts(args[0], program, host)
			})
		},
	}
	cmd.Flags().StringVar(&system, "system", "", "`NAME` of the system (default the only one)")
	cmd.Flags().StringVar(&user, "user", "QMQM", "IBM i: user `PROFILE` that runs the programs")
	cmd.Flags().StringVar(&program, "program", "", "`PATH` of mqhk that the scripts run (default this program)")
	return cmd
}

// writeCommandScripts writes one script per control command to dir, and prints a
// connection block that uses them.
func (a *app) writeCommandScripts(dir, program string, host sim.Host) error {
	if err := a.writeScripts(dir, program, multisim.Commands(), "control", "--system", host.Name()); err != nil {
		return err
	}
	return a.Print(fmt.Sprintf("Wrote %d commands to %s.\n\nconnection \"local\" {\n  bin  = %q\n  data = %q\n}\n",
		len(multisim.Commands()), dir, absPath(dir), host.DataRoot()))
}

// writePASEScripts writes the programs of an IBM i system to dir, and prints the settings
// with which an SSH server uses them.
func (a *app) writePASEScripts(dir, program, system, user string) error {
	if err := a.writeScripts(dir, program, pasesim.Programs(), "pase", system, strings.ToUpper(user)); err != nil {
		return err
	}
	return a.Print(fmt.Sprintf("Wrote %d commands to %s. Settings for sshd_config:\n\nSetEnv \"PATH=%s:/usr/bin:/bin\"\nSubsystem sftp %[3]s/sftp-server\n",
		len(pasesim.Programs()), dir, absPath(dir)))
}

// paseCommand returns the hidden command that the scripts of writePASEScripts run.
func (a *app) paseCommand() *cobra.Command {
	return &cobra.Command{
		Use:    "pase SYSTEM PROFILE -- PROGRAM [ARGUMENT]...",
		Short:  "Run a PASE program on an IBM i system",
		Hidden: true,
		Args:   cobra.MinimumNArgs(3),
		RunE: func(cmd *cobra.Command, args []string) error {
			process := pasesim.Process{Estate: a.dir, System: args[0], User: args[1], Stdin: cmd.InOrStdin(), Stdout: a.Stdout, Stderr: a.Stderr}
			code, err := process.Run(cmd.Context(), args[2:])
			if err != nil {
				return withExitCode(err)
			}
			return a.forwardResult(sim.CommandResult{ExitCode: code})
		},
	}
}

// writeScripts writes a script for each name. It runs a subcommand of mqhk sim, followed by
// the name and the script's arguments.
func (a *app) writeScripts(dir, program string, names []string, subcommand ...string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("writing the commands: %w", err)
	}
	for _, name := range names {
		argv := slices.Concat([]string{absPath(program), "--log-level", "error", "sim", "--estate", absPath(a.dir)}, subcommand, []string{"--", name})
		line, ok := shell.Line(argv...)
		if !ok {
			return cliutil.Usagef("cannot use %q and %q in a script: a path contains unprintable characters", absPath(program), absPath(a.dir))
		}
		script := "#!/bin/sh\nexec " + line + " \"$@\"\n"
		if runtime.GOOS == "windows" {
			name += ".cmd"
			script = `@"` + strings.ReplaceAll(strings.Join(argv, `" "`), "%", "%%") + "\" %*\r\n"
		}
		err := writeScript(filepath.Join(dir, name), script)
		if errors.Is(err, fs.ErrExist) {
			return cliutil.Usagef("%s already contains a different %s; choose an empty directory", dir, name)
		}
		if err != nil {
			return fmt.Errorf("writing the commands: %w", err)
		}
	}
	return nil
}

// writeScript creates a script unless an identical one exists. It returns [fs.ErrExist]
// rather than overwrite a different file, which may belong to the user or to another
// estate.
func writeScript(path, script string) error {
	err := cliutil.CreateFile(path, 0o700, strings.NewReader(script))
	if errors.Is(err, fs.ErrExist) {
		if existing, readErr := os.ReadFile(path); readErr == nil && string(existing) == script {
			return nil
		}
	}
	return err
}
