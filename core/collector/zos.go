package collector

import (
	_ "embed"
	"fmt"
	"slices"
	"strings"
	"text/template"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
)

// zosTemplate is the job around the questions: JCL that needs nothing but
// IEBGENER, BPXBATCH, IDCAMS and the utilities of IBM MQ.
//
//go:embed zos.jcl.tmpl
var zosTemplate string

const (
	// jclWidth is how far a line goes: JCL reads 71 columns, CSQUTIL and IDCAMS 72.
	jclWidth = 71
	// mostSteps is how many steps a job gets; JCL takes 255.
	mostSteps = 250
	// longestOutput is the longest path that the statement SET OUT='...' holds.
	longestOutput = jclWidth - len("// SET OUT=''")
	// aheadSteps are those in front of the questions: the file, the clock.
	aheadSteps = 2
	// stepsEach are those of a question: its header, the program that answers.
	stepsEach = 2
)

// question is one block of the transcript.
type question struct {
	Header string   // without the mark
	About  string   // why it is asked; empty: as the one before
	Proc   string   // the procedure that asks: ASK (CSQUTIL), CAT (IDCAMS), MAP (CSQJU004), COPY
	With   string   // what the procedure is given on its EXEC statement
	Input  []string // statements
	DD     string   // of the program, which reads them
	Number int      // from 1
}

// Step names the step that calls the procedure.
func (q question) Step() string { return fmt.Sprintf("Q%04d", q.Number) }

// asked gives a header: the language, who is asked, and what.
func asked(language mq.Language, name, text string) string {
	return strings.TrimSuffix(mq.Question{Language: language, QueueManager: name, Text: text}.String(), ": ")
}

// command is a question to the queue managers. CSQUTIL reads it from CMDS.
func (g Group) command(text, about string) question {
	return question{Header: asked(mq.MQSC, g.Name, text), About: about, Proc: "ASK", Input: []string{text}, DD: "CMDS"}
}

// everywhere sends a command to all members that are active.
const everywhere = " CMDSCOPE(*)"

// questions lists what is asked, in order: what changes soonest first.
func (g Group) questions() []question {
	list := []question{
		g.command("DISPLAY GROUP", "Who belongs to the group. Any member that runs answers for all."),
		g.command("DISPLAY CFSTRUCT(*) ALL", "The structures: definitions, states, backups, connections."),
		g.command("DISPLAY CFSTATUS(*) TYPE(SUMMARY)", ""),
		g.command("DISPLAY CFSTATUS(*) TYPE(BACKUP)", ""),
		g.command("DISPLAY CFSTATUS(*) TYPE(CONNECT)", ""),
		g.command("DISPLAY CFSTATUS(*) TYPE(SMDS)", ""),
		g.command("DISPLAY USAGE TYPE(DATASET)"+everywhere, "From where on each member needs its log, and how the log stands."),
		g.command("DISPLAY LOG"+everywhere, ""),
		g.command("DISPLAY ARCHIVE"+everywhere, ""),
		g.command("DISPLAY SYSTEM"+everywhere, ""),
		g.command("DISPLAY USAGE TYPE(SMDS)"+everywhere, "How full the shared message data sets are."),
	}
	if g.Backup != "" {
		list = append(list, g.applications())
	}
	for i, name := range g.Structures {
		about := ""
		if i == 0 {
			about = "The shared message data sets of each structure; who has them open."
		}
		list = append(list, g.command("DISPLAY SMDS(*) CFSTRUCT("+name+") ALL", about), g.command("DISPLAY SMDSCONN(*) CFSTRUCT("+name+")"+everywhere, ""))
	}
	list = append(list, g.inventories()...)
	list = append(list, g.catalog()...)
	list = append(list, g.saved()...)
	for i := range list {
		list[i].Number = i + 1
	}
	return list
}

// applications asks who is connected to the member that takes the backups. The
// command is longer than a header holds, which names its verb and object alone.
func (g Group) applications() question {
	q := g.command(zos.UserConnections, "Who uses the member that takes the backups of structures.")
	q.Header = asked(mq.MQSC, g.Name, "DISPLAY CONN")
	q.Input = append(folded([]string{zos.UserConnections}, jclWidth-len(" +")), "  CMDSCOPE("+g.Backup+")")
	for i := range q.Input[:len(q.Input)-1] {
		q.Input[i] += " +"
	}
	return q
}

// inventories asks for the print of each member's BSDS.
func (g Group) inventories() []question {
	var list []question
	for _, member := range g.Members {
		if name := g.BSDS[member]; name != "" {
			list = append(list, question{Header: asked(mq.Job, member, "CSQJU004"), Proc: "MAP", With: ",BSDS=" + name})
		}
	}
	return about(list, "The inventory of logs of each member.")
}

// catalog asks for the shared message data sets and for the archives of each
// member. The first block answers every form of the question: its names are more
// than a header holds.
func (g Group) catalog() []question {
	var list []question
	if len(g.DataSets) > 0 {
		list = append(list, question{Header: asked(mq.IDCAMS, g.Name, "LISTCAT"), Proc: "CAT", Input: listEntries(g.DataSets), DD: "SYSIN"})
	}
	for _, member := range g.Members {
		for _, prefix := range g.Archives[member] {
			text := "LISTCAT LEVEL(" + prefix + ") ALL"
			list = append(list, question{Header: asked(mq.IDCAMS, member, text), Proc: "CAT", Input: []string{" " + text}, DD: "SYSIN"})
		}
	}
	return about(list, "The catalog: shared message data sets, archive logs.")
}

// saved copies what jobs of the site saved: rows of backups, logs of the console.
func (g Group) saved() []question {
	var list []question
	if g.Repository != "" {
		list = append(list, question{Header: asked(mq.DB2, g.Name, zos.BackupTable), Proc: "COPY", With: ",FROM=" + g.Repository})
	}
	for _, member := range g.Members {
		if name := g.Syslog[member]; name != "" {
			list = append(list, question{Header: asked(mq.Syslog, member, ""), Proc: "COPY", With: ",FROM=" + name})
		}
	}
	return about(list, "What jobs of the site saved: Db2 rows, logs of the console.")
}

// about says of the first of some questions why they are asked.
func about(list []question, text string) []question {
	if len(list) > 0 {
		list[0].About = text
	}
	return list
}

// mostEntries is how many names one LISTCAT gets, one a line: its command has at
// most 32 KB.
const mostEntries = 100

// listEntries writes LISTCAT for data sets by name, as access method services
// reads it: within columns 2 to 72, with - where a command goes on.
func listEntries(names []string) []string {
	var lines []string
	for i, name := range names {
		before, after := "   '", "' -"
		if i%mostEntries == 0 {
			lines = append(lines, " LISTCAT ENTRIES( -")
		}
		if i%mostEntries == mostEntries-1 || i == len(names)-1 {
			after = "') ALL"
		}
		lines = append(lines, before+name+after)
	}
	return lines
}

// part is a job: as many questions as it has steps for.
type part struct {
	Number    int // from 1
	Questions []question
}

// parts distributes the questions over jobs.
func parts(list []question) []part {
	const each = (mostSteps - aheadSteps) / stepsEach
	var all []part
	for len(list) > 0 {
		n := min(len(list), each)
		all = append(all, part{len(all) + 1, list[:n]})
		list = list[n:]
	}
	return all
}

// Uses tells whether some question of the job is asked by a procedure.
func (p part) Uses(proc string) bool {
	return slices.ContainsFunc(p.Questions, func(q question) bool { return q.Proc == proc })
}

// zosJobs gives the job, or the jobs, of a group.
func zosJobs(o Options) (string, error) {
	t, err := template.New("zos").Parse(zosTemplate)
	if err != nil {
		return "", fmt.Errorf("collector for zos: %w", err)
	}
	var out strings.Builder
	err = t.Execute(&out, struct {
		Options
		Group
		JobName string
		Parts   []part
		Unasked []string
	}{o, o.Group, "MQHK" + o.Group.Name, parts(o.Group.questions()), o.Group.unasked()})
	if err != nil {
		return "", fmt.Errorf("collector for zos: %w", err)
	}
	return out.String(), nil
}
