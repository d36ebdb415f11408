// Package selftest implements "mqhk selftest", which tests mqhk against an installation of
// IBM MQ. Its bundle is a zip file with the anonymised results, to attach to an issue.
//
// The restart rule is IBM's statement that a restart needs no extent before RECLOG.
//
// Only this package creates, stops, damages and deletes real queue managers. It is internal
// to the command, so neither the agent nor a plugin can import it.
package selftest

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/setup"
)

// NewCommand returns the selftest command.
func NewCommand(app *cliutil.App) *cobra.Command {
	var output string
	var o options
	cmd := &cobra.Command{
		Use:   "selftest [ssh://USER@HOST[:PORT] | TARGET]",
		Short: "Test mqhk against your installation of IBM MQ",
		Long: `Create temporary queue managers on this host, over SSH or in a container, and run
the plugins on them. Then damage a queue, restore, recover, restart and compare
the messages. The test asks first, changes no existing queue manager, and deletes
its own, also after Ctrl-C. Run it as the user mqm.

With TARGET, send every query to a configured target and report which replies
were understood. This changes nothing, and also works for IBM i and z/OS.

The results are also written to an anonymised bundle that you can attach to an
issue. The exit status is 1 if a check failed.`,
		Example: `  mqhk selftest
  mqhk selftest ssh://mqhk@mq1.example.com --sudo-user mqm
  mqhk selftest --container qm1 --yes
  mqhk selftest ORDERS --config /etc/mqhk`,
		Args: cobra.MaximumNArgs(1),
	}
	hostFlags := setup.AddHostFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		o.address = strings.Join(args, "")
		isTarget := len(args) > 0 && !strings.Contains(o.address, "://")
		isSet := cmd.Flags().Changed
		switch {
		case len(args) > 0 && (o.simulator || isSet("container")), o.simulator && isSet("container"):
			return cliutil.Usagef("specify only one of an address, a target, --container and --simulator")
		case len(args) > 0 && !isTarget && !strings.HasPrefix(o.address, "ssh://"):
			return cliutil.Usagef("the address must begin with ssh://; for IBM i and z/OS, name a configured target")
		case (isTarget || o.simulator) && slices.ContainsFunc(hostFlags, isSet):
			return cliutil.Usagef("connection flags do not apply to a configured target or the simulator")
		case isSet("container") && (o.container == "" || o.container[0] == '-'):
			return cliutil.Usagef("--container needs the name of a container")
		case isSet("misreport") && (!o.simulator || o.misreport != "RECLOG" && o.misreport != "MEDIALOG"):
			return cliutil.Usagef("--misreport needs --simulator, and must be RECLOG or MEDIALOG")
		}
		r, err := newReporter(app, output)
		if err != nil {
			return err
		}
		if isTarget {
			err = testTarget(cmd.Context(), r, args[0])
		} else {
			err = testInstallation(cmd.Context(), cmd, r, o)
		}
		if err != nil {
			return err
		}
		return r.finish()
	}
	flags := cmd.Flags()
	flags.StringVarP(&output, "output", "o", "", "write the bundle to `FILE`, which must not exist (default mqhk-selftest-TIME.zip)")
	flags.StringVar(&o.container, "container", "", "test in the running docker or podman container `NAME`")
	flags.BoolVar(&o.simulator, "simulator", false, "test on the simulator, which proves nothing about IBM MQ")
	flags.StringVar(&o.misreport, "misreport", "", "make the simulator show `POINT` (RECLOG or MEDIALOG) one extent too late, so that the test fails")
	flags.BoolVar(&o.yes, "yes", false, "do not ask for confirmation")
	return cmd
}
