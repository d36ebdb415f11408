package collector

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/observe/zos"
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
	// Structures are the structures that have shared message data sets.
	Structures []string
	// DataSets are the shared message data sets.
	DataSets []string
	// BSDS maps each member to either copy of its bootstrap data set.
	BSDS map[string]string
	// Archives are the prefixes of each member's archive data sets (ARCPFX1 and
	// ARCPFX2 of CSQ6ARVP).
	Archives map[string][]string
	// Syslog maps each member to a data set with its part of the system log.
	Syslog map[string]string
	// Repository is a data set with the rows of CSQ.ADMIN_B_STRBACKUP as CSV, including a
	// header line.
	Repository string
	// Libraries is the prefix of SCSQANLE and SCSQAUTH. The default is the placeholder
	// MQ.HLQ.
	Libraries string
}

// Maximum name lengths (z/OS MVS JCL Reference, DSNAME; CSQ6ARVP, ARCPFX1).
const (
	maxDataSetLength = 44
	maxPrefixLength  = 35
)

var (
	// subsystemName matches a z/OS queue manager or group name.
	subsystemName = regexp.MustCompile(`^[A-Z@#$][A-Z0-9@#$]{0,3}$`)
	// structureName matches a structure name (DEFINE CFSTRUCT). CSQ_ADMIN is not valid in
	// the job's commands.
	structureName = regexp.MustCompile(`^[A-Z][A-Z0-9]{0,11}$`)
	// dataSetName matches a qualified data set name.
	dataSetName = regexp.MustCompile(`^[A-Z@#$][A-Z0-9@#$-]{0,7}(\.[A-Z@#$][A-Z0-9@#$-]{0,7})*$`)
)

// isDataSet reports whether text is a data set name of at most maxLength characters.
func isDataSet(text string, maxLength int) bool {
	return len(text) <= maxLength && dataSetName.MatchString(text)
}

// forZOS validates the options for z/OS and fills in defaults.
func (o Options) forZOS() (Options, error) {
	g := o.Group
	switch {
	case o.Library != "" || o.DataRoot != "" || o.MQSC:
		return o, errors.New("the library, data root and MQSC options are for other platforms")
	case !subsystemName.MatchString(g.Name):
		return o, fmt.Errorf("invalid queue-sharing group %q: must be 1 to 4 of A-Z 0-9 @ # $", g.Name)
	case o.QueueManager != "" && !subsystemName.MatchString(o.QueueManager):
		return o, fmt.Errorf("invalid z/OS queue manager %q: must be 1 to 4 of A-Z 0-9 @ # $", o.QueueManager)
	case o.Zone == "":
		return o, errors.New("the zone is missing: the group reports backup times in local time, and the job cannot determine the zone")
	case o.Output == "":
		return o, errors.New("the output is missing: specify a new z/OS UNIX file in a directory that you own")
	case !outputPath.MatchString(o.Output) || len(o.Output) > maxOutputLength:
		return o, fmt.Errorf("output %q is not an absolute path of 2 to %d letters, digits and . _ - /", o.Output, maxOutputLength)
	}
	if err := validateZone(o.Zone); err != nil {
		return o, err
	}
	if o.QueueManager == "" {
		o.QueueManager = g.Name // CSQUTIL then connects to any member on its system
	}
	if g.Libraries == "" {
		g.Libraries = "MQ.HLQ"
	}
	g.Members, g.Structures, g.DataSets = sortedUnique(g.Members), sortedUnique(g.Structures), sortedUnique(g.DataSets)
	o.Group = g
	return o, g.validate()
}

func sortedUnique(names []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// validate checks all names in g.
func (g Group) validate() error {
	if !isDataSet(g.Libraries, maxPrefixLength) {
		return fmt.Errorf("invalid prefix for the MQ libraries %q: must be a data set prefix", g.Libraries)
	}
	if g.Repository != "" && !isDataSet(g.Repository, maxDataSetLength) {
		return fmt.Errorf("repository %q is not a valid data set name", g.Repository)
	}
	if g.Backup != "" && !subsystemName.MatchString(g.Backup) {
		return fmt.Errorf("invalid backup queue manager %q: must be 1 to 4 of A-Z 0-9 @ # $", g.Backup)
	}
	for _, name := range g.Members {
		if !subsystemName.MatchString(name) || name == g.Name {
			return fmt.Errorf("invalid member %q: must be 1 to 4 of A-Z 0-9 @ # $ and differ from the group name", name)
		}
	}
	for _, name := range g.Structures {
		if !structureName.MatchString(name) {
			return fmt.Errorf("invalid structure %q: must be 1 to 12 of A-Z 0-9", name)
		}
	}
	for _, name := range g.DataSets {
		if !isDataSet(name, maxDataSetLength) {
			return fmt.Errorf("shared message data set %q is not a valid data set name", name)
		}
	}
	for member, prefixes := range g.Archives {
		for _, prefix := range prefixes {
			if !isDataSet(prefix, maxPrefixLength) {
				return fmt.Errorf("invalid prefix %q of the archive logs of %s: must be a data set prefix of at most %d characters", prefix, member, maxPrefixLength)
			}
		}
	}
	for option, names := range map[string]map[string]string{"BSDS": g.BSDS, "system log": g.Syslog} {
		for member, name := range names {
			if !isDataSet(name, maxDataSetLength) {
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

// ByMember expands per-member arguments. Each is either MEMBER=NAME, or a name with one
// asterisk that stands for every member, as in DSGROUP of DEFINE CFSTRUCT. An explicit
// member takes precedence.
func ByMember(members, args []string) (map[string][]string, error) {
	explicit, generic := map[string][]string{}, map[string][]string{}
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

// AddDataSets adds every member's shared message data set for a structure, given its
// DSGROUP pattern.
func (g *Group) AddDataSets(structure, generic string) error {
	if strings.Count(generic, "*") != 1 {
		return fmt.Errorf("%q of structure %s must have exactly one asterisk for the member", generic, structure)
	}
	for _, member := range g.Members {
		g.DataSets = append(g.DataSets, strings.Replace(generic, "*", member, 1))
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
