package cli

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/platform/drivers"
	"github.com/mqhk/mqhk/core/collector"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/cli/cliutil"
)

func (a *app) collectorCommand() *cobra.Command {
	var options collector.Options
	var group sharingFlags
	var ofGroups []string
	cmd := &cobra.Command{
		Use:   "collector PLATFORM",
		Short: "Print a script that writes a transcript on the system itself",
		Long: `Collector prints a script for systems that allow no connection at all: it is
run there by hand, changes nothing but its own output file, and writes a
transcript to carry away and plan on. For ibmi that is SQL, for multiplatforms
(Linux, AIX) a shell script, or with --mqsc the commands for runmqsc alone, for
a queue-sharing group on zos a job (JCL).

The job for a group asks what it was given the names of. Without any it is a short
one, whose transcript tells most names; with --transcript that file gives them to
the second, which asks everything.`,
		Example: `  mqhk collector ibmi --queue-manager ORDERS > orders.sql
  mqhk collector multiplatforms --queue-manager QM1 > qm1.sh
  mqhk collector zos --group QSG1 --zone Europe/Berlin --output /u/me/first.mqt > first.jcl
  mqhk collector zos --transcript first.mqt --bsds 'MQP.*.BSDS01' --output /u/me/qsg1.mqt > qsg1.jcl`,
		Args:      cobra.ExactArgs(1),
		ValidArgs: supported(),
		RunE: func(cmd *cobra.Command, args []string) error {
			platform, err := mq.ParsePlatform(args[0])
			if err != nil {
				return cliutil.Usage(err)
			}
			switch i := slices.IndexFunc(ofGroups, cmd.Flags().Changed); {
			case drivers.For(mq.Target{Platform: platform}).Info().SharingGroups:
				if err := a.sharing(cmd.Context(), &options, group); err != nil {
					return err
				}
			case i >= 0:
				return cliutil.Usagef("--%s is for zos", ofGroups[i])
			case options.QueueManager == "":
				return cliutil.Usagef("--queue-manager is missing")
			}
			script, err := collector.Script(platform, options)
			if err != nil {
				var unsupported *collector.ErrUnsupported
				if errors.As(err, &unsupported) {
					return cliutil.Usagef("%v", err)
				}
				return cliutil.Usage(fmt.Errorf("the collector script: %w", err))
			}
			if _, err := io.WriteString(a.Stdout, script); err != nil {
				return cliutil.Failed(err)
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&options.QueueManager, "queue-manager", "", "`NAME` of the queue manager (required; on zos the member to which the job connects, default any on its image)")
	cmd.Flags().StringVar(&options.Library, "library", "", "its `LIBRARY` (ibmi; default QM and the name, where that is the convention)")
	cmd.Flags().StringVar(&options.Zone, "zone", "", "time zone of the system, `AREA/CITY` (required on zos)")
	cmd.Flags().StringVar(&options.Output, "output", "", "`PATH` of the transcript on the system, which must not exist yet (default mqhk-NAME.mqt, on ibmi in /home of the user who runs the script, on multiplatforms in the working directory; required on zos, where it is a file of z/OS UNIX)")
	cmd.Flags().StringVar(&options.DataRoot, "data-root", "", "`PATH` of the folder with mqs.ini (multiplatforms; default /var/mqm)")
	cmd.Flags().BoolVar(&options.MQSC, "mqsc", false, "print the commands for runmqsc alone (multiplatforms)")
	ofGroups = group.flags(cmd)
	return cmd
}

// supported gives the platforms that there is a script for.
func supported() []string {
	var names []string
	for _, platform := range collector.Supported() {
		names = append(names, string(platform))
	}
	return names
}
