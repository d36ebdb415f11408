package collector

import (
	_ "embed"
	"fmt"
	"slices"
	"strings"
	"text/template"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/queries"
	"github.com/mqhk/mqhk/internal/columns"
)

// zosTemplate is the template of the z/OS job. The job needs only the standard programs
// IEBGENER (copies data), BPXBATCH (runs a UNIX command) and IDCAMS (lists the catalog),
// and the MQ utilities CSQUTIL (runs MQSC commands) and CSQJU004 (prints the log
// inventory).
//
//go:embed zos.jcl.tmpl
var zosTemplate string

const (
	// jclWidth is the maximum line length. JCL reads 71 columns, CSQUTIL and IDCAMS 72.
	jclWidth = 71
	// maxSteps limits the steps per job. JCL allows 255.
	maxSteps = 250
	// maxOutputLength is the longest output path that fits in the job's statement SET
	// OUT='...'.
	maxOutputLength = jclWidth - len("// SET OUT=''")
	// setupSteps is the number of steps that create the output file and record the time.
	setupSteps = 2
	// stepsPerQuery is the number of steps for a query: one writes the header, and one
	// the response.
	stepsPerQuery = 2
)

// jobQuery describes one transcript block that the job writes.
type jobQuery struct {
	Header string // the block's header line without the ">>> " prefix
	About  string // comment in the job; empty continues the previous section
	// Proc is the JCL procedure to call: ASK runs an MQSC command, CAT lists the catalog,
	// MAP prints a log inventory, and COPY copies a data set.
	Proc   string
	Params string   // parameters of the EXEC statement
	Input  []string // input statements
	DD     string   // name of the DD statement that supplies Input
	Number int      // position among all queries, counted from 1
}

// Step returns the name of the step that calls the procedure.
func (q jobQuery) Step() string { return fmt.Sprintf("Q%04d", q.Number) }

// blockHeader formats a transcript header without the ">>> " prefix.
func blockHeader(language mq.Language, name, text string) string {
	return strings.TrimSuffix(mq.Query{Language: language, QueueManager: name, Text: text}.String(), ": ")
}

// mqscQuery returns an MQSC query. CSQUTIL reads the command from the DD statement CMDS.
func (g Group) mqscQuery(text, about string) jobQuery {
	return jobQuery{Header: blockHeader(mq.MQSC, g.Name, text), About: about, Proc: "ASK", Input: []string{text}, DD: "CMDS"}
}

// allMembers is the command suffix that routes a command to all active members.
const allMembers = " CMDSCOPE(*)"

// queries returns the job's queries, most volatile data first. g.Backup is the member
// that backs up structures, if one is known.
func (g Group) queries() []jobQuery {
	var list []jobQuery
	for _, q := range queries.CollectedOnZOS(g.Structures) {
		switch {
		case q.Scope == queries.AnyMember:
			list = append(list, g.mqscQuery(q.Text, q.Section))
		case q.Scope == queries.EachMember:
			list = append(list, g.mqscQuery(q.Text+allMembers, q.Section))
		case g.Backup != "":
			list = append(list, g.backupMemberQuery(q))
		}
	}
	list = append(list, g.bsdsQueries()...)
	list = append(list, g.catalogQueries()...)
	list = append(list, g.copyQueries()...)
	for i := range list {
		list[i].Number = i + 1
	}
	return list
}

// backupMemberQuery returns a query for the member that backs up structures. The full command
// may be too long for one line. The transcript header therefore has only its verb and object,
// and the job's input splits the command over lines that end in "+".
func (g Group) backupMemberQuery(row queries.ZOS) jobQuery {
	q := g.mqscQuery(classify.VerbObject(mq.MQSC, row.Text), row.Section)
	q.Input = append(wrapSentences([]string{row.Text}, jclWidth-len(" +")), "  CMDSCOPE("+g.Backup+")")
	for i := range q.Input[:len(q.Input)-1] {
		q.Input[i] += " +"
	}
	return q
}

// bsdsQueries returns the queries that print each member's bootstrap data set (BSDS), the
// inventory of its logs.
func (g Group) bsdsQueries() []jobQuery {
	var list []jobQuery
	for _, member := range g.Members {
		if name := g.BSDS[member]; name != "" {
			list = append(list, jobQuery{Header: blockHeader(mq.Job, member, "CSQJU004"), Proc: "MAP", Params: ",BSDS=" + name})
		}
	}
	return withComment(list, "Each member's log inventory.")
}

// catalogQueries returns the queries that look up the shared message data sets and each
// member's archive logs in the z/OS catalog. The data set names do not fit in a
// transcript header, so the first block's header is just LISTCAT. When the transcript is
// replayed, that block answers any LISTCAT query for the group.
func (g Group) catalogQueries() []jobQuery {
	var list []jobQuery
	if len(g.DataSets) > 0 {
		list = append(list, jobQuery{Header: blockHeader(mq.IDCAMS, g.Name, "LISTCAT"), Proc: "CAT", Input: listcatCommands(g.DataSets), DD: "SYSIN"})
	}
	for _, member := range g.Members {
		for _, prefix := range g.Archives[member] {
			text := "LISTCAT LEVEL(" + prefix + ") ALL"
			list = append(list, jobQuery{Header: blockHeader(mq.IDCAMS, member, text), Proc: "CAT", Input: []string{" " + text}, DD: "SYSIN"})
		}
	}
	return withComment(list, "The catalog: shared message data sets, archive logs.")
}

// copyQueries returns the queries that copy data sets into the transcript. The
// administrator prepares these data sets beforehand: the rows of the Db2 table of
// structure backups, and the system logs.
func (g Group) copyQueries() []jobQuery {
	var list []jobQuery
	if g.Repository != "" {
		list = append(list, jobQuery{Header: blockHeader(mq.DB2, g.Name, zos.BackupTable), Proc: "COPY", Params: ",FROM=" + g.Repository})
	}
	for _, member := range g.Members {
		if name := g.Syslog[member]; name != "" {
			list = append(list, jobQuery{Header: blockHeader(mq.Syslog, member, ""), Proc: "COPY", Params: ",FROM=" + name})
		}
	}
	return withComment(list, "Data sets prepared by the site: Db2 rows and system logs.")
}

// withComment sets the comment of the first query in list.
func withComment(list []jobQuery, text string) []jobQuery {
	if len(list) > 0 {
		list[0].About = text
	}
	return list
}

// maxEntries limits the names per LISTCAT, since a command may have at most 32 KB.
const maxEntries = 100

// listcatCommands formats LISTCAT ENTRIES commands for IDCAMS, which reads columns 2 to
// 72 and continues a line that ends with "-".
func listcatCommands(names []string) []string {
	var lines []string
	for i, name := range names {
		before, after := "   '", "' -"
		if i%maxEntries == 0 {
			lines = append(lines, " LISTCAT ENTRIES( -")
		}
		if i%maxEntries == maxEntries-1 || i == len(names)-1 {
			after = "') ALL"
		}
		lines = append(lines, before+name+after)
	}
	return lines
}

// job is one JCL job with as many queries as fit.
type job struct {
	Number  int // from 1
	Queries []jobQuery
}

// splitJobs distributes the queries over jobs.
func splitJobs(list []jobQuery) []job {
	const perJob = (maxSteps - setupSteps) / stepsPerQuery
	var all []job
	for len(list) > 0 {
		n := min(len(list), perJob)
		all = append(all, job{len(all) + 1, list[:n]})
		list = list[n:]
	}
	return all
}

// Uses reports whether the job calls the procedure.
func (j job) Uses(proc string) bool {
	return slices.ContainsFunc(j.Queries, func(q jobQuery) bool { return q.Proc == proc })
}

// ZOSJobs returns one or more batch jobs for a queue-sharing group, in JCL (job control
// language). The error for an invalid option names the option.
//
// A job is a sequence of steps, each of which runs one program. A procedure is a reusable
// sequence of steps, and a DD statement names one of a program's inputs or outputs. For each
// query, the job appends a block to the transcript: a header line and the response.
func ZOSJobs(o Options) (string, error) {
	o, err := o.forZOS()
	if err != nil {
		return "", err
	}
	t, err := template.New("zos").Parse(zosTemplate)
	if err != nil {
		return "", fmt.Errorf("collector for zos: %w", err)
	}
	var out strings.Builder
	err = t.Execute(&out, struct {
		Options
		Group
		JobName string
		Jobs    []job
		Omitted []string
	}{o, o.Group, "MQHK" + o.Group.Name, splitJobs(o.Group.queries()), o.Group.omissions()})
	if err != nil {
		return "", fmt.Errorf("collector for zos: %w", err)
	}
	return out.String(), nil
}

// omissions returns comment lines that list the data the job does not collect. Each item
// names the missing data and, after a colon, gives the reason or the consequence.
func (g Group) omissions() []string {
	const width = jclWidth - len("//*   ")
	sentences := []string{"D XCF,STR: no standard program prints a console display. Plans do not require it."}
	if g.Repository == "" {
		sentences = append(sentences, "the Db2 table CSQ.ADMIN_B_STRBACKUP: without it a plan cannot "+
			"confirm that RECOVER CFSTRUCT would work. See docs/reference/zos.md.")
	}
	if len(g.Members) == 0 {
		sentences = append(sentences, "data that requires member, structure and data set names: mqhk collector "+
			"zos --transcript generates a second job from this job's output.")
		return wrapSentences(sentences, width)
	}
	noteMissing := func(item string, has func(member string) bool) {
		if without := slices.DeleteFunc(slices.Clone(g.Members), has); len(without) > 0 {
			sentences = append(sentences, item+" of "+strings.Join(without, ", ")+": no name was specified.")
		}
	}
	noteMissing("the BSDS", func(member string) bool { return g.BSDS[member] != "" })
	noteMissing("the archive logs in the catalog", func(member string) bool { return len(g.Archives[member]) > 0 })
	noteMissing("the system log", func(member string) bool { return g.Syslog[member] != "" })
	if len(g.Structures) == 0 || len(g.DataSets) == 0 {
		sentences = append(sentences, "shared message data sets or their extents: no names were specified.")
	}
	return wrapSentences(sentences, width)
}

// wrapSentences word-wraps each sentence, and indents its continuation lines.
func wrapSentences(sentences []string, width int) []string {
	var lines []string
	for _, sentence := range sentences {
		lines = append(lines, columns.Layout{Width: width, Indent: "  "}.Wrap(sentence)...)
	}
	return lines
}
