package collector

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// Group describes the queue-sharing group that a z/OS job queries. The names are written
// into JCL and must be valid on z/OS. Anything omitted is not queried, and plans report
// it as missing.
type Group struct {
	// Name is the group name. It is required.
	Name string
	// Members are the group's queue managers.
	Members []string
	// Backup is the member that backs up structures. If it is set, the job lists that
	// member's connections.
	Backup string
	// Structures are the coupling facility structures that have shared message data sets.
	Structures []string
	// DataSets are the shared message data sets, which hold messages that are too large
	// for their structure.
	DataSets []string
	// BSDS maps each member to one of the two copies of its bootstrap data set, the
	// inventory of its logs.
	BSDS map[string]string
	// Archives maps each member to the name prefixes of its archive log data sets (the MQ
	// parameters ARCPFX1 and ARCPFX2).
	Archives map[string][]string
	// Syslog maps each member to a data set with its part of the system log.
	Syslog map[string]string
	// Repository is a data set that holds the rows of CSQ.ADMIN_B_STRBACKUP, the Db2
	// table of structure backups, as CSV with a header line.
	Repository string
	// Libraries is the name prefix of the MQ product libraries SCSQANLE and SCSQAUTH. The
	// default is [DefaultLibraries].
	Libraries string
}

// DefaultLibraries is the placeholder for the prefix of the MQ libraries.
const DefaultLibraries = "MQ.HLQ"

// Maximum name lengths (z/OS MVS JCL Reference, DSNAME; CSQ6ARVP, ARCPFX1).
const (
	maxDataSetLength = 44
	maxPrefixLength  = 35
)

var (
	// subsystemNamePattern matches a z/OS queue manager or group name.
	subsystemNamePattern = lazyregexp.New(`^[A-Z@#$][A-Z0-9@#$]{0,3}$`)
	// structureNamePattern matches a structure name as in DEFINE CFSTRUCT. It excludes
	// the administration structure CSQ_ADMIN, which the job's commands do not accept.
	structureNamePattern = lazyregexp.New(`^[A-Z][A-Z0-9]{0,11}$`)
	// dataSetNamePattern matches a qualified data set name.
	dataSetNamePattern = lazyregexp.New(`^[A-Z@#$][A-Z0-9@#$-]{0,7}(\.[A-Z@#$][A-Z0-9@#$-]{0,7})*$`)
)

// isDataSetName reports whether text is a data set name of at most maxLength characters.
func isDataSetName(text string, maxLength int) bool {
	return len(text) <= maxLength && dataSetNamePattern.MatchString(text)
}

// forZOS validates the options for z/OS and fills in defaults.
func (o Options) forZOS() (Options, error) {
	g := o.Group
	switch {
	case !subsystemNamePattern.MatchString(g.Name):
		return o, fmt.Errorf("invalid queue-sharing group %q: must be 1 to 4 of A-Z 0-9 @ # $", g.Name)
	case o.QueueManager != "" && !subsystemNamePattern.MatchString(o.QueueManager):
		return o, fmt.Errorf("invalid z/OS queue manager %q: must be 1 to 4 of A-Z 0-9 @ # $", o.QueueManager)
	case o.Zone == "":
		return o, errors.New("the zone is missing: the group reports backup times in local time, and the job cannot determine the zone")
	case o.Output == "":
		return o, errors.New("the output is missing: specify a new z/OS UNIX file in a directory that you own")
	case !outputPathPattern.MatchString(o.Output) || len(o.Output) > maxOutputLength:
		return o, fmt.Errorf("output %q is not an absolute path of 2 to %d letters, digits and . _ - /", o.Output, maxOutputLength)
	}
	if err := validateZone(o.Zone); err != nil {
		return o, err
	}
	if o.QueueManager == "" {
		o.QueueManager = g.Name // CSQUTIL then connects to any member on its system
	}
	if g.Libraries == "" {
		g.Libraries = DefaultLibraries
	}
	g.Members = sortedUnique(g.Members)
	g.Structures = sortedUnique(g.Structures)
	g.DataSets = sortedUnique(g.DataSets)
	o.Group = g
	return o, g.validate()
}

func sortedUnique(names []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// validate checks all names in g.
func (g Group) validate() error {
	if !isDataSetName(g.Libraries, maxPrefixLength) {
		return fmt.Errorf("invalid prefix for the MQ libraries %q: must be a data set prefix", g.Libraries)
	}
	if g.Repository != "" && !isDataSetName(g.Repository, maxDataSetLength) {
		return fmt.Errorf("repository %q is not a valid data set name", g.Repository)
	}
	if g.Backup != "" && !subsystemNamePattern.MatchString(g.Backup) {
		return fmt.Errorf("invalid backup queue manager %q: must be 1 to 4 of A-Z 0-9 @ # $", g.Backup)
	}
	for _, name := range g.Members {
		if !subsystemNamePattern.MatchString(name) || name == g.Name {
			return fmt.Errorf("invalid member %q: must be 1 to 4 of A-Z 0-9 @ # $ and differ from the group name", name)
		}
	}
	for _, name := range g.Structures {
		if !structureNamePattern.MatchString(name) {
			return fmt.Errorf("invalid structure %q: must be 1 to 12 of A-Z 0-9", name)
		}
	}
	for _, name := range g.DataSets {
		if !isDataSetName(name, maxDataSetLength) {
			return fmt.Errorf("shared message data set %q is not a valid data set name", name)
		}
	}
	for member, prefixes := range g.Archives {
		for _, prefix := range prefixes {
			if !isDataSetName(prefix, maxPrefixLength) {
				return fmt.Errorf("invalid prefix %q of the archive logs of %s: must be a data set prefix of at most %d characters", prefix, member, maxPrefixLength)
			}
		}
	}
	for option, names := range map[string]map[string]string{"BSDS": g.BSDS, "system log": g.Syslog} {
		for member, name := range names {
			if !isDataSetName(name, maxDataSetLength) {
				return fmt.Errorf("%s %q of %s is not a valid data set name", option, name, member)
			}
		}
	}
	return g.validateMemberKeys()
}

// validateMemberKeys checks that the per-member maps refer only to members.
func (g Group) validateMemberKeys() error {
	named := slices.Collect(maps.Keys(g.BSDS))
	named = slices.AppendSeq(named, maps.Keys(g.Archives))
	named = slices.AppendSeq(named, maps.Keys(g.Syslog))
	for _, name := range sortedUnique(named) {
		if !slices.Contains(g.Members, name) {
			return fmt.Errorf("%s is not a listed member of %s", name, g.Name)
		}
	}
	return nil
}

// ByMember expands command line arguments into a list of data set names for each member.
// An argument is either MEMBER=NAME, or a name with one asterisk, which is replaced by
// each member's name in turn: MQP.*.ARC gives MQP.QMA1.ARC for member QMA1. A member that
// has a MEMBER=NAME argument gets no names from arguments with an asterisk.
func ByMember(members, args []string) (map[string][]string, error) {
	explicit := map[string][]string{}
	generic := map[string][]string{}
	for _, text := range args {
		member, name, isExplicit := strings.Cut(text, "=")
		switch {
		case isExplicit:
			explicit[member] = append(explicit[member], name)
		case strings.Count(text, "*") == 1:
			for _, member := range members {
				generic[member] = append(generic[member], strings.Replace(text, "*", member, 1))
			}
		default:
			return nil, fmt.Errorf("%q is neither MEMBER=NAME nor a name with one asterisk for the member", text)
		}
	}
	maps.Copy(generic, explicit)
	return generic, nil
}

// AddDataSets adds every member's shared message data set for a structure. pattern is the
// structure's DSGROUP attribute: a data set name with one asterisk for the member's name.
func (g *Group) AddDataSets(structure, pattern string) error {
	if strings.Count(pattern, "*") != 1 {
		return fmt.Errorf("%q of structure %s must have exactly one asterisk for the member", pattern, structure)
	}
	for _, member := range g.Members {
		g.DataSets = append(g.DataSets, strings.Replace(pattern, "*", member, 1))
	}
	return nil
}

// AddObserved adds the names from an observed group: members, structures with shared
// message data sets, those data sets, archive prefixes and bootstrap data sets. Names
// that are already set are kept.
func (g *Group) AddObserved(observed *zos.Group) error {
	for i := range observed.Members {
		g.Members = append(g.Members, observed.Members[i].Name)
	}
	g.Members = sortedUnique(g.Members)
	for _, m := range observed.Members {
		if prefixes := sortedUnique(m.ArchivePrefixes()); len(g.Archives[m.Name]) == 0 && len(prefixes) > 0 {
			g.Archives = setEntry(g.Archives, m.Name, prefixes)
		}
		if m.BSDS != nil && m.BSDS.DataSet != "" && g.BSDS[m.Name] == "" {
			g.BSDS = setEntry(g.BSDS, m.Name, m.BSDS.DataSet)
		}
	}
	for _, s := range observed.Structures {
		if !s.Offloads() {
			continue
		}
		g.Structures = append(g.Structures, s.Name)
		if s.Defined.DSGroup == "" {
			continue
		}
		if err := g.AddDataSets(s.Name, s.Defined.DSGroup); err != nil {
			return err
		}
	}
	return nil
}

// setEntry sets m[key], allocating m if necessary, and returns m.
func setEntry[V any](m map[string]V, key string, value V) map[string]V {
	if m == nil {
		m = map[string]V{}
	}
	m[key] = value
	return m
}
