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
				var unsupported *collector.UnsupportedError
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

// sharingFlags are what the command line says of a queue-sharing group.
type sharingFlags struct {
	transcript                                  string
	group, hlq, repository, backup              string
	members, structures, bsds, archives, syslog []string
}

// flags adds the flags, and gives their names.
func (f *sharingFlags) flags(cmd *cobra.Command) []string {
	flags := cmd.Flags()
	flags.StringVar(&f.group, "group", "", "`NAME` of the queue-sharing group (zos; required there, unless --transcript tells it)")
	flags.StringVar(&f.transcript, "transcript", "", "take names of members, structures, data sets and archives from `FILE`, which an earlier job wrote (zos)")
	flags.StringArrayVar(&f.members, "member", nil, "`NAME` of a queue manager of the group; may be given several times (zos)")
	flags.StringVar(&f.backup, "backup-queue-manager", "", "`NAME` of the member that takes the backups of structures: who is connected to it is asked (zos)")
	flags.StringArrayVar(&f.structures, "structure", nil, "`NAME[=DSGROUP]` of a structure with shared message data sets, and their generic name; may be given several times (zos)")
	flags.StringArrayVar(&f.bsds, "bsds", nil, "bootstrap data set, as `MEMBER=NAME`, or a name with one asterisk for the member; may be given several times (zos)")
	flags.StringArrayVar(&f.archives, "archives", nil, "prefix of archive logs (ARCPFX1, ARCPFX2), as `MEMBER=PREFIX`, or with one asterisk for the member; may be given several times (zos)")
	flags.StringArrayVar(&f.syslog, "syslog", nil, "data set with the console's log of a member, as `MEMBER=NAME`, or with one asterisk for the member; may be given several times (zos)")
	flags.StringVar(&f.repository, "repository", "", "data set `NAME` with the rows of CSQ.ADMIN_B_STRBACKUP as CSV (zos)")
	flags.StringVar(&f.hlq, "hlq", "", "`PREFIX` of the libraries SCSQANLE and SCSQAUTH (zos; default one to be adapted in the job)")
	return []string{"group", "transcript", "member", "backup-queue-manager", "structure", "bsds", "archives", "syslog", "repository", "hlq"}
}

// sharing completes the options of a job for a queue-sharing group.
func (a *app) sharing(ctx context.Context, options *collector.Options, f sharingFlags) error {
	g := &options.Group
	g.Name, g.Libraries, g.Repository, g.Members, g.Backup = f.group, f.hlq, f.repository, f.members, f.backup
	var facts *zos.Group
	if f.transcript != "" {
		target, known, err := a.learned(ctx, f)
		if err != nil {
			return err
		}
		facts, g.Name = &known, known.Name
		if options.Zone == "" {
			options.Zone = target.Zone
		}
		for _, m := range known.Members {
			g.Members = append(g.Members, m.Name)
		}
	}
	var err error
	if g.Archives, err = collector.ByMember(g.Members, f.archives); err != nil {
		return cliutil.Usagef("--archives: %w", err)
	}
	if g.BSDS, err = one(g.Members, f.bsds); err != nil {
		return cliutil.Usagef("--bsds: %w", err)
	}
	if g.Syslog, err = one(g.Members, f.syslog); err != nil {
		return cliutil.Usagef("--syslog: %w", err)
	}
	for _, text := range f.structures {
		name, generic, found := strings.Cut(text, "=")
		g.Structures = append(g.Structures, name)
		if !found {
			continue
		}
		if err := g.SetDataSets(name, generic); err != nil {
			return cliutil.Usagef("--structure: %w", err)
		}
	}
	if facts == nil {
		return nil
	}
	if err := g.AddObserved(facts); err != nil {
		return cliutil.Usagef("%s: %w", f.transcript, err)
	}
	return nil
}

// one takes what was said of members where each has but one name.
func one(members, said []string) (map[string]string, error) {
	all, err := collector.ByMember(members, said)
	found := map[string]string{}
	for member, given := range all {
		if len(given) > 1 {
			return nil, fmt.Errorf("%s has two: %s and %s", member, given[0], given[1])
		}
		found[member] = given[0]
	}
	return found, err
}

// learned reads the names that a transcript of the group has. Names that are only
// a part would make a job that asks only a part, so nothing may be missing of
// members and structures; of what else is not known the user is told.
func (a *app) learned(ctx context.Context, f sharingFlags) (mq.Target, zos.Group, error) {
	script, err := transcript.Open(f.transcript)
	if err != nil {
		return mq.Target{}, zos.Group{}, cliutil.Usage(err)
	}
	target, err := groupOf(script, f)
	if err != nil {
		return target, zos.Group{}, err
	}
	known, err := zos.Read(ctx, script.Player(), target, zos.Structures|zos.Archives)
	if err != nil {
		return target, known, cliutil.Failed(err)
	}
	for _, open := range known.Open {
		if open.Severity == finding.Critical {
			return target, known, cliutil.Usagef("%s does not tell all names: %s", f.transcript, open.Text)
		}
		a.Log.Warn("not learned", "why", open.Text)
	}
	inventories, err := zos.Read(ctx, script.Player(), target, zos.BSDS) // which the first job has not
	if err != nil {
		return target, known, cliutil.Failed(err)
	}
	for i := range known.Members {
		if m, ok := inventories.Member(known.Members[i].Name); ok {
			known.Members[i].BSDS = m.BSDS
		}
	}
	return target, known, nil
}

// groupOf gives the group of a transcript: the one that is named, else the only
// one.
func groupOf(script *transcript.Transcript, f sharingFlags) (mq.Target, error) {
	var groups []mq.Target
	for _, target := range script.Targets() {
		if target.Group && (f.group == "" || target.Name == f.group) {
			groups = append(groups, target)
		}
	}
	switch len(groups) {
	case 0:
		return mq.Target{}, cliutil.Usagef("transcript %s has no such queue-sharing group, but %s", f.transcript, service.JoinTargets(script.Targets()))
	case 1:
		return groups[0], nil
	}
	return mq.Target{}, cliutil.Usagef("transcript %s has several queue-sharing groups: %s; --group says which", f.transcript, service.JoinTargets(groups))
}
