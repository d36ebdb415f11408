package cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/core/collector"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/internal/cli/cliutil"
)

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
	if err := g.Learn(facts); err != nil {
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
