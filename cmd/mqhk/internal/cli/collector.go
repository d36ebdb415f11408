package cli

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/collector"
	"github.com/mqhk/mqhk/core/mq"
)

var errNoMultiplatformsCollector = errors.New("there is no collector for multiplatforms; " +
	"copy mqhk to the queue manager's host and run mqhk init there, and then mqhk plan, or mqhk target record -o FILE for a transcript")

// collectorOptions holds the flags of mqhk collector.
type collectorOptions struct {
	collector.Options
	group          collector.GroupArgs
	groupFlagNames []string
}

// collectorCommand returns "mqhk collector". A collector is a script that an
// administrator runs on an IBM i or z/OS system that mqhk cannot connect to. It writes a
// transcript: a file of queries and responses from which mqhk can plan offline.
func (a *app) collectorCommand() *cobra.Command {
	var opts collectorOptions
	cmd := &cobra.Command{
		Use:   "collector PLATFORM",
		Short: "Print a script that records a transcript on IBM i or z/OS",
		Long: `Print a collector script for a system to which mqhk has no connection. Run the
script there manually. It changes nothing except its output file, a transcript
that you can copy to another machine and use with "mqhk plan --transcript".

  ibmi  an SQL script
  zos   a job (JCL) for a queue-sharing group

A z/OS job queries only the members, structures and data sets that it is given.
Without any names you get a short job that discovers most of them. Pass its
output to --transcript to generate the full job.

On Linux, AIX and Windows, run "mqhk target record" on the host instead.`,
		Example: `  mqhk collector ibmi --queue-manager ORDERS > orders.sql
  mqhk collector zos --group QSG1 --zone Europe/Berlin --output /u/me/first.mqt > first.jcl
  mqhk collector zos --transcript first.mqt --bsds 'MQP.*.BSDS01' --output /u/me/qsg1.mqt > qsg1.jcl`,
		Args:      cobra.ExactArgs(1),
		ValidArgs: []string{string(mq.IBMi), string(mq.ZOS)},
		RunE: func(cmd *cobra.Command, args []string) error {
			script, err := a.collectorScript(cmd, args[0], opts)
			if err != nil && cmd.Context().Err() != nil {
				return cliutil.Failed(err)
			}
			if err != nil {
				return cliutil.Usage(err)
			}
			if _, err := io.WriteString(a.Stdout, script); err != nil {
				return cliutil.Failed(err)
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&opts.QueueManager, "queue-manager", "", "queue manager `NAME` (required, except on z/OS: the member that "+
		"the job connects to, default any member on its z/OS image)")
	cmd.Flags().StringVar(&opts.Library, "library", "", "queue manager `LIBRARY` (ibmi; default QM followed by the name, if the name allows it)")
	cmd.Flags().StringVar(&opts.Zone, "zone", "", "time zone of the system, as `AREA/CITY` (required on z/OS)")
	cmd.Flags().StringVar(&opts.Output, "output", "", "`PATH` of the transcript on the system; the file must not exist (default "+
		"mqhk-NAME.mqt in the user's /home directory on IBM i; required on z/OS, as a z/OS UNIX file)")
	opts.groupFlagNames = registerGroupFlags(cmd, &opts.group)
	return cmd
}

// collectorScript checks the flags for a platform and returns its script.
func (a *app) collectorScript(cmd *cobra.Command, platform string, opts collectorOptions) (string, error) {
	switch mq.Platform(strings.ToLower(platform)) {
	case mq.IBMi:
		if i := slices.IndexFunc(opts.groupFlagNames, cmd.Flags().Changed); i >= 0 {
			return "", fmt.Errorf("--%s is valid only for zos", opts.groupFlagNames[i])
		}
		if opts.QueueManager == "" {
			return "", errors.New("--queue-manager is required")
		}
		return collector.IBMiScript(opts.Options)
	case mq.ZOS:
		if opts.Library != "" {
			return "", errors.New("--library is valid only for ibmi")
		}
		warnings, err := opts.SetGroup(cmd.Context(), opts.group)
		for _, warning := range warnings {
			a.Log.Warn("names missing from the transcript", "reason", warning)
		}
		if err != nil {
			return "", err
		}
		return collector.ZOSJobs(opts.Options)
	case mq.Multiplatforms:
		return "", errNoMultiplatformsCollector
	default:
		return "", fmt.Errorf("unknown platform %q; use ibmi or zos", platform)
	}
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
	flags.StringArrayVar(&group.Structures, "structure", nil,
		"structure with shared message data sets and their generic name, as `NAME[=DSGROUP]`; repeatable (zos)")
	flags.StringArrayVar(&group.BSDS, "bsds", nil, "bootstrap data set, as `MEMBER=NAME` or a name with one * in place of the member; repeatable (zos)")
	flags.StringArrayVar(&group.Archives, "archives", nil, "archive log prefix (ARCPFX1, ARCPFX2), as `MEMBER=PREFIX` or "+
		"with one * in place of the member; repeatable (zos)")
	flags.StringArrayVar(&group.Syslog, "syslog", nil,
		"data set with a member's console log, as `MEMBER=NAME` or with one * in place of the member; repeatable (zos)")
	flags.StringVar(&group.Repository, "repository", "", "data set `NAME` with the rows of CSQ.ADMIN_B_STRBACKUP as CSV (zos)")
	flags.StringVar(&group.Libraries, "hlq", "", "`PREFIX` of the SCSQANLE and SCSQAUTH libraries (zos; default a placeholder to edit in the job)")
	return []string{"group", "transcript", "member", "backup-queue-manager", "structure", "bsds", "archives", "syslog", "repository", "hlq"}
}
