package cli

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/collector"
	"github.com/mqhk/mqhk/core/mq"
)

// collectorCommand returns "mqhk collector". A collector is a script that an
// administrator runs on a system that mqhk cannot connect to. It writes a transcript: a
// file of queries and responses from which mqhk can plan offline.
func (a *app) collectorCommand() *cobra.Command {
	var options collector.Options
	var group collector.GroupArgs
	var groupFlagNames []string
	cmd := &cobra.Command{
		Use:   "collector PLATFORM",
		Short: "Print a script that records a transcript on the target system",
		Long: `Print a collector script for a system to which mqhk has no connection. Run the
script there manually. It changes nothing except its output file, a transcript
that you can copy to another machine and use with "mqhk plan --transcript".

  ibmi            an SQL script
  multiplatforms  a shell script (Linux, AIX), or with --mqsc only runmqsc input
  zos             a job (JCL) for a queue-sharing group

A z/OS job queries only the members, structures and data sets that it is given.
Without any names you get a short job that discovers most of them. Pass its
output to --transcript to generate the full job.`,
		Example: `  mqhk collector ibmi --queue-manager ORDERS > orders.sql
  mqhk collector multiplatforms --queue-manager QM1 > qm1.sh
  mqhk collector zos --group QSG1 --zone Europe/Berlin --output /u/me/first.mqt > first.jcl
  mqhk collector zos --transcript first.mqt --bsds 'MQP.*.BSDS01' --output /u/me/qsg1.mqt > qsg1.jcl`,
		Args:      cobra.ExactArgs(1),
		ValidArgs: collectorPlatforms(),
		RunE: func(cmd *cobra.Command, args []string) error {
			platform, err := mq.ParsePlatform(args[0])
			if err != nil {
				return cliutil.Usage(err)
			}
			firstGroupFlag := slices.IndexFunc(groupFlagNames, cmd.Flags().Changed) // -1 if none was given
			switch {
			case platform == mq.ZOS:
				warnings, err := options.SetGroup(cmd.Context(), group)
				for _, warning := range warnings {
					a.Log.Warn("names missing from the transcript", "reason", warning)
				}
				if err != nil && cmd.Context().Err() != nil {
					return cliutil.Failed(err)
				} else if err != nil {
					return cliutil.Usage(err)
				}
			case firstGroupFlag >= 0:
				return cliutil.Usagef("--%s is valid only for zos", groupFlagNames[firstGroupFlag])
			case options.QueueManager == "":
				return cliutil.Usagef("--queue-manager is required")
			}
			script, err := collector.Script(platform, options)
			if err != nil {
				var unsupported *collector.UnsupportedError
				if errors.As(err, &unsupported) {
					return cliutil.Usagef("%v", err)
				}
				return cliutil.Usage(fmt.Errorf("generating the collector script: %w", err))
			}
			if _, err := io.WriteString(a.Stdout, script); err != nil {
				return cliutil.Failed(err)
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&options.QueueManager, "queue-manager", "", "queue manager `NAME` (required, except on z/OS: the member that "+
		"the job connects to, default any member on its z/OS image)")
	cmd.Flags().StringVar(&options.Library, "library", "", "queue manager `LIBRARY` (ibmi; default QM followed by the name, if the name allows it)")
	cmd.Flags().StringVar(&options.Zone, "zone", "", "time zone of the system, as `AREA/CITY` (required on z/OS)")
	cmd.Flags().StringVar(&options.Output, "output", "", "`PATH` of the transcript on the system; the file must not exist (default "+
		"mqhk-NAME.mqt, in the user's /home directory on IBM i and in the working "+
		"directory on Multiplatforms; required on z/OS, as a z/OS UNIX file)")
	cmd.Flags().StringVar(&options.DataRoot, "data-root", "", "`PATH` of MQ's data directory (multiplatforms; default MQ_OVERRIDE_DATA_PATH, else /var/mqm)")
	cmd.Flags().BoolVar(&options.MQSC, "mqsc", false, "print only the runmqsc commands (multiplatforms)")
	groupFlagNames = registerGroupFlags(cmd, &group)
	return cmd
}

// collectorPlatforms returns the platforms that have a collector script.
func collectorPlatforms() []string {
	var names []string
	for _, platform := range collector.Supported() {
		names = append(names, string(platform))
	}
	return names
}

// registerGroupFlags adds the flags that describe a z/OS queue-sharing group to cmd and
// returns their names.
func registerGroupFlags(cmd *cobra.Command, group *collector.GroupArgs) []string {
	flags := cmd.Flags()
	flags.StringVar(&group.Name, "group", "", "`NAME` of the queue-sharing group (zos; required without --transcript)")
	flags.StringVar(&group.Transcript, "transcript", "", "read the names of members, structures, data sets and archive "+
		"logs from `FILE`, the output of an earlier job (zos)")
	flags.StringArrayVar(&group.Members, "member", nil, "`NAME` of a member of the group; repeatable (zos)")
	flags.StringVar(&group.Backup, "backup-queue-manager", "", "`NAME` of the member that backs up the structures; the job lists its connections (zos)")
	flags.StringArrayVar(&group.Structures, "structure", nil, "structure with shared message data sets and their generic name, as `NAME[=DSGROUP]`; repeatable (zos)")
	flags.StringArrayVar(&group.BSDS, "bsds", nil, "bootstrap data set, as `MEMBER=NAME` or a name with one * in place of the member; repeatable (zos)")
	flags.StringArrayVar(&group.Archives, "archives", nil, "archive log prefix (ARCPFX1, ARCPFX2), as `MEMBER=PREFIX` or "+
		"with one * in place of the member; repeatable (zos)")
	flags.StringArrayVar(&group.Syslog, "syslog", nil, "data set with a member's console log, as `MEMBER=NAME` or with one * in place of the member; repeatable (zos)")
	flags.StringVar(&group.Repository, "repository", "", "data set `NAME` with the rows of CSQ.ADMIN_B_STRBACKUP as CSV (zos)")
	flags.StringVar(&group.Libraries, "hlq", "", "`PREFIX` of the SCSQANLE and SCSQAUTH libraries (zos; default a placeholder to edit in the job)")
	return []string{"group", "transcript", "member", "backup-queue-manager", "structure", "bsds", "archives", "syslog", "repository", "hlq"}
}
