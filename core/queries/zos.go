package queries

import (
	"strings"

	"github.com/mqhk/mqhk/core/finding"
)

// The queries for z/OS, in the order of the collector: the most volatile data first.
var (
	Group = addZOS(ZOS{Text: "DISPLAY GROUP", Subject: finding.GroupMembers, IsRequired: true,
		Section: "Group members. Any active member responds for the whole group."})
	Membership = addZOS(ZOS{Text: "DISPLAY SYSTEM", Subject: "queue-sharing group membership", IsRequired: true, isLiveOnly: true})

	Structures = addZOS(ZOS{Text: "DISPLAY CFSTRUCT(*) ALL", Subject: "definitions of structures", IsRequired: true,
		Section: "The structures: definitions, states, backups, connections."})
	StructureStates      = addZOS(ZOS{Text: "DISPLAY CFSTATUS(*) TYPE(SUMMARY)", Subject: "states of structures", IsRequired: true})
	StructureBackups     = addZOS(ZOS{Text: "DISPLAY CFSTATUS(*) TYPE(BACKUP)", Subject: "backups", IsRequired: true})
	StructureConnections = addZOS(ZOS{Text: "DISPLAY CFSTATUS(*) TYPE(CONNECT)", Subject: "connections to structures"})
	DataSetStates        = addZOS(ZOS{Text: "DISPLAY CFSTATUS(*) TYPE(SMDS)", Subject: "states of shared message data sets"})

	LogUsage = addZOS(ZOS{Text: "DISPLAY USAGE TYPE(DATASET)", Scope: EachMember, Subject: "oldest required log positions",
		Section: "Each member's required log range and log status."})
	Usage        = addZOS(ZOS{Text: "DISPLAY USAGE", Scope: EachMember, Subject: "offline page sets"})
	PageSets     = addZOS(ZOS{Text: "DISPLAY USAGE TYPE(PAGESET)", Scope: EachMember, Subject: "page sets", isLiveOnly: true})
	Log          = addZOS(ZOS{Text: "DISPLAY LOG", Scope: EachMember, Subject: "log status", IsAdvisory: true})
	Archive      = addZOS(ZOS{Text: "DISPLAY ARCHIVE", Scope: EachMember, Subject: "archive parameters", IsAdvisory: true})
	System       = addZOS(ZOS{Text: "DISPLAY SYSTEM", Scope: EachMember, Subject: "system parameters"})
	DataSetUsage = addZOS(ZOS{Text: "DISPLAY USAGE TYPE(SMDS)", Scope: EachMember, Subject: "usage of shared message data sets",
		Section: "Usage of the shared message data sets."})

	// DISPLAY CONN can be routed only to a single member (IBM topic q086140_).
	Applications = addZOS(ZOS{Text: "DISPLAY CONN(*) WHERE(APPLTYPE NE SYSTEM) TYPE(CONN) APPLTYPE APPLTAG CHANNEL", Scope: BackupMember,
		Section: "Applications connected to the member that backs up structures."})

	DataSets = addZOS(ZOS{Text: "DISPLAY SMDS(*) CFSTRUCT({structure}) ALL", Subject: "shared message data sets of {structure}",
		Section: "Each structure's shared message data sets and their connections."})
	DataSetConnections = addZOS(ZOS{Text: "DISPLAY SMDSCONN(*) CFSTRUCT({structure})", Scope: EachMember, Subject: "connections to the data sets of {structure}"})
)

// ZOS is a query for a queue-sharing group. If its text has the variable {structure}, it is
// sent once for each structure; see [ZOS.For].
type ZOS struct {
	Text    string
	Scope   Scope
	Subject string // what is unknown without a response
	Section string // a comment in the collector's job; empty continues the previous section

	IsRequired bool // for AnyMember: a missing or failed response is critical
	IsAdvisory bool // no required range comes from it, so an invalid response does not block deletion
	isLiveOnly bool // the collector does not record it
}

// Scope says which members of a group answer a query.
type Scope uint8

// The scopes.
const (
	AnyMember    Scope = iota // the result is the same on every member
	EachMember                // it differs by member
	BackupMember              // the member that backs up structures
)

const structureVariable = "{structure}"

// For returns the query about one structure.
func (q ZOS) For(structure string) ZOS {
	q.Text = strings.ReplaceAll(q.Text, structureVariable, structure)
	q.Subject = strings.ReplaceAll(q.Subject, structureVariable, structure)
	return q
}

var zosRows []ZOS

func addZOS(q ZOS) ZOS {
	zosRows = append(zosRows, q)
	return q
}

// CollectedOnZOS returns the queries that the collector records for a group with the given
// structures. Those about single structures come last.
func CollectedOnZOS(structures []string) []ZOS {
	var list, perStructure []ZOS
	for _, q := range zosRows {
		switch {
		case q.isLiveOnly:
		case strings.Contains(q.Text, structureVariable):
			perStructure = append(perStructure, q)
		default:
			list = append(list, q)
		}
	}
	for i, name := range structures {
		for _, q := range perStructure {
			if i > 0 {
				q.Section = ""
			}
			list = append(list, q.For(name))
		}
	}
	return list
}
