package collector

import (
	"context"
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/transcript"
)

// GroupArgs describes a queue-sharing group in the form in which a user gives it to "mqhk
// collector zos". Errors about these values name the command's flags.
type GroupArgs struct {
	// Transcript is the path of the output of an earlier job, from which further names
	// are read. It is optional.
	Transcript string
	// Name, Backup, Repository, Libraries and Members are as in [Group].
	Name, Backup, Repository, Libraries string
	Members                             []string
	// Structures have the form NAME or NAME=DSGROUP. DSGROUP is the name pattern of the
	// structure's shared message data sets; see [Group.AddDataSets].
	Structures []string
	// BSDS, Archives and Syslog have the forms that [ByMember] accepts.
	BSDS, Archives, Syslog []string
}

// SetGroup sets o.Group from args. If o.Zone is empty, it is taken from the transcript.
// The warnings say which optional names the transcript lacks.
func (o *Options) SetGroup(ctx context.Context, args GroupArgs) (warnings []string, err error) {
	o.Group = Group{Name: args.Name, Libraries: args.Libraries, Repository: args.Repository, Members: args.Members, Backup: args.Backup}
	if args.Transcript == "" {
		return nil, o.Group.addDataSetArgs(args)
	}
	recorded, err := transcript.Open(args.Transcript)
	if err != nil {
		return nil, err
	}
	target, err := selectGroup(recorded, args)
	if err != nil {
		return nil, err
	}
	observed, err := observeGroup(ctx, recorded, target)
	if err != nil {
		return nil, err
	}
	for _, problem := range observed.Findings {
		// With an incomplete list of members or structures, the job would query only
		// part of the group. A member that has left it is a reason to generate a new job.
		if problem.BlocksDeletion && problem.Code != finding.MemberMismatch {
			return warnings, fmt.Errorf("transcript %s is incomplete: %s", args.Transcript, problem.Message)
		}
		warnings = append(warnings, problem.Message)
	}
	o.Group.Name = observed.Name
	if o.Zone == "" {
		o.Zone = target.Zone
	}
	for _, member := range observed.Members {
		o.Group.Members = append(o.Group.Members, member.Name)
	}
	if err := o.Group.addDataSetArgs(args); err != nil {
		return warnings, err
	}
	if err := o.Group.AddObserved(&observed); err != nil {
		return warnings, fmt.Errorf("%s: %w", args.Transcript, err)
	}
	return warnings, nil
}

// addDataSetArgs adds the data set names and structures in args to g. An asterisk in a
// name is replaced by the name of each of g's members.
func (g *Group) addDataSetArgs(args GroupArgs) error {
	archives, err := ByMember(g.Members, args.Archives)
	if err != nil {
		return fmt.Errorf("--archives: %w", err)
	}
	bsds, err := singleByMember(g.Members, args.BSDS)
	if err != nil {
		return fmt.Errorf("--bsds: %w", err)
	}
	syslog, err := singleByMember(g.Members, args.Syslog)
	if err != nil {
		return fmt.Errorf("--syslog: %w", err)
	}
	g.Archives = archives
	g.BSDS = bsds
	g.Syslog = syslog
	for _, text := range args.Structures {
		name, pattern, hasDataSets := strings.Cut(text, "=")
		g.Structures = append(g.Structures, name)
		if !hasDataSets {
			continue
		}
		if err := g.AddDataSets(name, pattern); err != nil {
			return fmt.Errorf("--structure: %w", err)
		}
	}
	return nil
}

// singleByMember is like [ByMember] but allows only one name per member.
func singleByMember(members, values []string) (map[string]string, error) {
	all, err := ByMember(members, values)
	single := map[string]string{}
	for member, names := range all {
		if len(names) > 1 {
			return nil, fmt.Errorf("member %s has more than one data set: %s and %s", member, names[0], names[1])
		}
		single[member] = names[0]
	}
	return single, err
}

// observeGroup reads a group's members, structures, archive logs and bootstrap data sets
// (BSDS) from a transcript. The BSDS are read in a second pass, whose findings are
// ignored: an earlier job that knew only the group's name could not print them, so their
// absence is no error.
func observeGroup(ctx context.Context, recorded *transcript.Transcript, target mq.Target) (zos.Group, error) {
	group, err := zos.Read(ctx, recorded.Player(), target, zos.Structures|zos.Archives)
	if err != nil {
		return group, err
	}
	withBSDS, err := zos.Read(ctx, recorded.Player(), target, zos.BSDS)
	if err != nil {
		return group, err
	}
	for i := range group.Members {
		if member, ok := withBSDS.Member(group.Members[i].Name); ok {
			group.Members[i].BSDS = member.BSDS
		}
	}
	return group, nil
}

// selectGroup returns the group that args names, or else the only group in the transcript.
func selectGroup(recorded *transcript.Transcript, args GroupArgs) (mq.Target, error) {
	var groups []mq.Target
	for _, target := range recorded.Targets() {
		if target.Group && (args.Name == "" || target.Name == args.Name) {
			groups = append(groups, target)
		}
	}
	switch len(groups) {
	case 0:
		return mq.Target{}, fmt.Errorf("transcript %s has no matching queue-sharing group; it contains %s", args.Transcript, mq.JoinTargets(recorded.Targets()))
	case 1:
		return groups[0], nil
	}
	return mq.Target{}, fmt.Errorf("transcript %s has several queue-sharing groups: %s; select one with --group", args.Transcript, mq.JoinTargets(groups))
}
