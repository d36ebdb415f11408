package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/platform/drivers"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/core/collector"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/internal/cli/cliutil"
)

func (a *app) collectorCommand() *cobra.Command {
	var options collector.Options
	var group groupFlags
	var groupFlagNames []string
	cmd := &cobra.Command{
		Use:   "collector PLATFORM",
		Short: "Print a script that records a transcript on the target system",
		Long: `Print a collector script for a system that mqhk cannot connect to. Run the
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
			switch i := slices.IndexFunc(groupFlagNames, cmd.Flags().Changed); {
			case drivers.For(mq.Target{Platform: platform}).Info().SharingGroups:
				if err := a.setGroupOptions(cmd.Context(), &options, group); err != nil {
					return err
				}
			case i >= 0:
				return cliutil.Usagef("--%s is valid only for zos", groupFlagNames[i])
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
	cmd.Flags().StringVar(&options.QueueManager, "queue-manager", "", "queue manager `NAME` (required, except on zos: the member that "+
		"the job connects to, default any member on its z/OS image)")
	cmd.Flags().StringVar(&options.Library, "library", "", "queue manager `LIBRARY` (ibmi; default QM followed by the name, if the name allows it)")
	cmd.Flags().StringVar(&options.Zone, "zone", "", "time zone of the system, as `AREA/CITY` (required on zos)")
	cmd.Flags().StringVar(&options.Output, "output", "", "`PATH` of the transcript on the system; the file must not exist (default "+
		"mqhk-NAME.mqt, in the user's /home directory on ibmi and in the working "+
		"directory on multiplatforms; required on zos, as a z/OS UNIX file)")
	cmd.Flags().StringVar(&options.DataRoot, "data-root", "", "`PATH` of the directory that contains mqs.ini (multiplatforms; default /var/mqm)")
	cmd.Flags().BoolVar(&options.MQSC, "mqsc", false, "print only the runmqsc commands (multiplatforms)")
	groupFlagNames = group.register(cmd)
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

// groupFlags holds the collector flags that describe a queue-sharing group.
type groupFlags struct {
	transcript                                  string
	group, hlq, repository, backup              string
	members, structures, bsds, archives, syslog []string
}

// register adds the flags to cmd and returns their names.
func (f *groupFlags) register(cmd *cobra.Command) []string {
	flags := cmd.Flags()
	flags.StringVar(&f.group, "group", "", "`NAME` of the queue-sharing group (zos; required without --transcript)")
	flags.StringVar(&f.transcript, "transcript", "", "read the names of members, structures, data sets and archive "+
		"logs from `FILE`, the output of an earlier job (zos)")
	flags.StringArrayVar(&f.members, "member", nil, "`NAME` of a member of the group; repeatable (zos)")
	flags.StringVar(&f.backup, "backup-queue-manager", "", "`NAME` of the member that backs up the structures; the job lists its connections (zos)")
	flags.StringArrayVar(&f.structures, "structure", nil, "structure with shared message data sets and their generic name, as `NAME[=DSGROUP]`; repeatable (zos)")
	flags.StringArrayVar(&f.bsds, "bsds", nil, "bootstrap data set, as `MEMBER=NAME` or a name with one * in place of the member; repeatable (zos)")
	flags.StringArrayVar(&f.archives, "archives", nil, "archive log prefix (ARCPFX1, ARCPFX2), as `MEMBER=PREFIX` or "+
		"with one * in place of the member; repeatable (zos)")
	flags.StringArrayVar(&f.syslog, "syslog", nil, "data set with a member's console log, as `MEMBER=NAME` or with one * in place of the member; repeatable (zos)")
	flags.StringVar(&f.repository, "repository", "", "data set `NAME` with the rows of CSQ.ADMIN_B_STRBACKUP as CSV (zos)")
	flags.StringVar(&f.hlq, "hlq", "", "`PREFIX` of the SCSQANLE and SCSQAUTH libraries (zos; default a placeholder to edit in the job)")
	return []string{"group", "transcript", "member", "backup-queue-manager", "structure", "bsds", "archives", "syslog", "repository", "hlq"}
}

// setGroupOptions fills in options for a queue-sharing group from the flags and the
// transcript that they name, if any.
func (a *app) setGroupOptions(ctx context.Context, options *collector.Options, flags groupFlags) error {
	groupOptions := &options.Group
	groupOptions.Name, groupOptions.Libraries, groupOptions.Repository, groupOptions.Members, groupOptions.Backup = flags.group, flags.hlq, flags.repository, flags.members, flags.backup
	var observed *zos.Group
	if flags.transcript != "" {
		target, group, err := a.readGroup(ctx, flags)
		if err != nil {
			return err
		}
		observed, groupOptions.Name = &group, group.Name
		if options.Zone == "" {
			options.Zone = target.Zone
		}
		for _, m := range group.Members {
			groupOptions.Members = append(groupOptions.Members, m.Name)
		}
	}
	var err error
	if groupOptions.Archives, err = collector.ByMember(groupOptions.Members, flags.archives); err != nil {
		return cliutil.Usagef("--archives: %w", err)
	}
	if groupOptions.BSDS, err = singleByMember(groupOptions.Members, flags.bsds); err != nil {
		return cliutil.Usagef("--bsds: %w", err)
	}
	if groupOptions.Syslog, err = singleByMember(groupOptions.Members, flags.syslog); err != nil {
		return cliutil.Usagef("--syslog: %w", err)
	}
	for _, text := range flags.structures {
		name, generic, found := strings.Cut(text, "=")
		groupOptions.Structures = append(groupOptions.Structures, name)
		if !found {
			continue
		}
		if err := groupOptions.AddDataSets(name, generic); err != nil {
			return cliutil.Usagef("--structure: %w", err)
		}
	}
	if observed == nil {
		return nil
	}
	if err := groupOptions.AddObserved(observed); err != nil {
		return cliutil.Usagef("%s: %w", flags.transcript, err)
	}
	return nil
}

// singleByMember is like [collector.ByMember] but allows only one name per member.
func singleByMember(members, values []string) (map[string]string, error) {
	all, err := collector.ByMember(members, values)
	single := map[string]string{}
	for member, names := range all {
		if len(names) > 1 {
			return nil, fmt.Errorf("member %s has more than one data set: %s and %s", member, names[0], names[1])
		}
		single[member] = names[0]
	}
	return single, err
}

// readGroup reads the group's names from the file given with --transcript. An incomplete
// list of members or structures is an error, because the job would then query only part
// of the group. Other missing names are logged as warnings.
func (a *app) readGroup(ctx context.Context, flags groupFlags) (mq.Target, zos.Group, error) {
	recorded, err := transcript.Open(flags.transcript)
	if err != nil {
		return mq.Target{}, zos.Group{}, cliutil.Usage(err)
	}
	target, err := selectGroup(recorded, flags)
	if err != nil {
		return target, zos.Group{}, err
	}
	group, err := zos.Read(ctx, recorded.Player(), target, zos.Structures|zos.Archives)
	if err != nil {
		return target, group, cliutil.Failed(err)
	}
	for _, problem := range group.Findings {
		if problem.Severity == finding.Critical {
			return target, group, cliutil.Usagef("transcript %s is incomplete: %s", flags.transcript, problem.Text)
		}
		a.Log.Warn("names missing from the transcript", "why", problem.Text)
	}
	inventories, err := zos.Read(ctx, recorded.Player(), target, zos.BSDS) // not in the output of the short first job
	if err != nil {
		return target, group, cliutil.Failed(err)
	}
	for i := range group.Members {
		if m, ok := inventories.Member(group.Members[i].Name); ok {
			group.Members[i].BSDS = m.BSDS
		}
	}
	return target, group, nil
}

// selectGroup returns the group that --group names, or else the only group in the
// transcript.
func selectGroup(recorded *transcript.Transcript, flags groupFlags) (mq.Target, error) {
	var groups []mq.Target
	for _, target := range recorded.Targets() {
		if target.Group && (flags.group == "" || target.Name == flags.group) {
			groups = append(groups, target)
		}
	}
	switch len(groups) {
	case 0:
		return mq.Target{}, cliutil.Usagef("transcript %s has no matching queue-sharing group; it contains %s", flags.transcript, service.JoinTargets(recorded.Targets()))
	case 1:
		return groups[0], nil
	}
	return mq.Target{}, cliutil.Usagef("transcript %s has several queue-sharing groups: %s; select one with --group", flags.transcript, service.JoinTargets(groups))
}
