package runbook

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/internal/columns"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

const (
	pageSize   = 4096 // of a page set page and of a log control interval
	maxColumn  = 71   // of a JCL statement
	maxDataSet = 44   // characters in a data set name
	// defaultMegabytes is the space of a data set of unknown size, and the least secondary space.
	defaultMegabytes = 100
	// maxBasicMegabytes is the limit of a VSAM data set without extended addressability.
	maxBasicMegabytes = 4096
	// jobParameter matches one parameter of a JOB statement. The keywords exclude RESTART,
	// which could skip the step that protects existing data sets.
	jobParameter = `(?:(?:CLASS|LINES|MEMLIMIT|MSGCLASS|MSGLEVEL|NOTIFY|PRTY|REGION|SCHENV|SYSAFF|SYSTEM|TIME|TYPRUN|USER)=)?(?:[A-Z0-9@#$&*.-]{1,40}|'[\x20-\x26\x28-\x7E]{1,40}'|\([A-Z0-9@#$,.'-]{1,40}\))`
)

// nameRule is the syntax of a name that goes into a job or command.
type nameRule struct {
	pattern *lazyregexp.Regexp
	form    string // the syntax in words, for an error message
}

func newNameRule(pattern, form string) nameRule {
	return nameRule{lazyregexp.New(`^` + pattern + `$`), form}
}

var (
	subsystemRule = newNameRule(`[A-Z@#$][A-Z0-9@#$]{0,3}`, "1 to 4 capital letters or digits, starting with a letter")
	longNameRule  = newNameRule(`[A-Z@#$][A-Z0-9@#$]{0,7}`, "1 to 8 capital letters or digits, starting with a letter")
	structureRule = newNameRule(`[A-Z][A-Z0-9]{0,11}`, "1 to 12 capital letters or digits, starting with a letter")
	volumeRule    = newNameRule(`[A-Z0-9@#$]{1,6}`, "1 to 6 capital letters or digits")
	unitRule      = newNameRule(`[A-Z0-9@#$/-]{1,8}`, "1 to 8 capital letters or digits")
	prefixRule    = newNameRule(`[^\s\pC]{1,8}`, "1 to 8 characters without blanks")
	dataSetRule   = newNameRule(`[A-Z@#$][A-Z0-9@#$-]{0,7}(\.[A-Z@#$][A-Z0-9@#$-]{0,7})*`,
		"at most 44 characters, in qualifiers of 1 to 8 capital letters or digits")
	jobCardRule   = newNameRule(`,?`+jobParameter+`(,`+jobParameter+`)*`, "the form (ACCOUNT),'NAME',CLASS=A; the keywords are CLASS, LINES, MEMLIMIT, MSGCLASS, MSGLEVEL, NOTIFY, PRTY, REGION, SCHENV, SYSAFF, SYSTEM, TIME, TYPRUN and USER")
	jobParameters = lazyregexp.New(`^,?` + jobParameter + `|` + jobParameter)
)

func (b *builder) checkName(member, what, name string, r nameRule) {
	if !r.pattern.MatchString(name) || r == dataSetRule && len(name) > maxDataSet {
		b.refuse(member, "use "+r.form, "%s %q is not valid", what, name)
	}
}

func (b *builder) checkDataSet(member, what, name string) {
	b.checkName(member, what, name, dataSetRule)
}

// checkSettings validates the settings and fills in their defaults.
func (b *builder) checkSettings() {
	if !slices.Contains([]Method{Logs, FastCopy, Mirror}, b.Method) {
		b.refuse("", "use logs, fast-copy or mirror", "method %q is unknown", b.Method)
	}
	if b.Site.Library == "" && (b.Method == Logs || b.DB2Group != "") {
		b.unchecked("The IBM MQ libraries are assumed to be MQM.SCSQANLE and MQM.SCSQAUTH.")
	}
	if b.Site.DB2Library == "" && b.DB2Group != "" {
		b.unchecked("The Db2 library is assumed to be DSN.SDSNLOAD.")
	}
	b.Site.Library = cmp.Or(b.Site.Library, "MQM")
	b.Site.DB2Library = cmp.Or(b.Site.DB2Library, "DSN")
	b.Site.JobCard = cmp.Or(b.Site.JobCard, "(ACCOUNT),'MQHK',CLASS=A,MSGCLASS=X")
	b.checkDataSet("", "IBM MQ library", b.Site.Library+".SCSQAUTH")
	b.checkDataSet("", "Db2 library", b.Site.DB2Library+".SDSNLOAD")
	b.checkName("", "job card", b.Site.JobCard, jobCardRule)
	if b.Site.Volume != "" {
		b.checkName("", "volume", b.Site.Volume, volumeRule)
	}
	if b.Site.DataClass != "" {
		b.checkName("", "data class", b.Site.DataClass, longNameRule)
	}
	if b.Group != "" {
		b.checkName("", "queue-sharing group name", b.Group, subsystemRule)
	}
	if b.DB2Group != "" || b.DB2Subsystem != "" {
		b.checkName("", "Db2 data-sharing group", b.DB2Group, longNameRule)
		b.checkName("", "Db2 subsystem", b.DB2Subsystem, subsystemRule)
	}
}

// wrap joins parameters with commas. It continues a statement after a comma, as both JCL
// and CSQJU003 require (IBM topic "Invoking the CSQJU003 utility on z/OS").
func wrap(start, continuation string, parameters ...string) string {
	layout := columns.Layout{Width: maxColumn, Start: len(start), Indent: continuation, Separator: ",", Continuation: ","}
	return start + strings.Join(layout.Fill(parameters), "\n") + "\n"
}

func statement(name, operation string, parameters ...string) string {
	return wrap(fmt.Sprintf("//%-8s %s ", name, operation), "//             ", parameters...)
}

func inputDD(name, dataSet string, more ...string) string {
	return statement(name, "DD", append([]string{"DISP=SHR", "DSN=" + dataSet}, more...)...)
}

func sysin(text string) string { return "//SYSIN    DD *\n" + text + "/*\n" }

const (
	sysprint = "//SYSPRINT DD SYSOUT=*\n"
	// ifSuccessful bypasses a step unless all earlier steps ended with return code 0.
	ifSuccessful = "COND=(0,NE)"
)

func (b *builder) job(name string, steps ...string) *Job {
	return &Job{Name: name, JCL: statement(name, "JOB", jobParameters.FindAllString(b.Site.JobCard, -1)...) +
		"//* Generated by mqhk. Run at the alternative site only.\n//* Untested on z/OS: review this job before you submit it.\n" + strings.Join(steps, "")}
}

func (b *builder) steplib() string {
	return inputDD("STEPLIB", b.Site.Library+".SCSQANLE") + inputDD("", b.Site.Library+".SCSQAUTH")
}

func defineStep(commands string) string {
	return statement("DEFINE", "EXEC", "PGM=IDCAMS") + sysprint + sysin(commands)
}

func reproStep(dds, commands string) string {
	return statement("REPRO", "EXEC", "PGM=IDCAMS", ifSuccessful) + sysprint + dds + sysin(commands)
}

// defineCluster returns an IDCAMS command. Members read each other's logs, BSDSs and
// shared message data sets, which needs SHAREOPTIONS(2 3).
func (b *builder) defineCluster(name, attributes string, components ...string) string {
	if b.Site.Volume != "" {
		attributes += " VOLUMES(" + b.Site.Volume + ")"
	}
	lines := append([]string{"  DEFINE CLUSTER", "(NAME(" + name + ")", " " + attributes, " SHAREOPTIONS(2 3))"}, components...)
	return strings.Join(lines, " -\n    ") + "\n"
}

// defineLinear defines a data set that can expand. IDCAMS names its data component.
func (b *builder) defineLinear(name string, bytes int64) string {
	size := (bytes + 1<<20 - 1) >> 20
	if size <= 0 {
		size = defaultMegabytes
	}
	attributes := fmt.Sprintf("LINEAR MEGABYTES(%d %d)", size, max(size/10, defaultMegabytes))
	if b.Site.DataClass != "" {
		attributes += " -\n     DATACLASS(" + b.Site.DataClass + ")"
	} else if size >= maxBasicMegabytes {
		b.book.Warnings = append(b.book.Warnings, name+" has 4 GB or more. Its job fails unless SMS assigns a data class with extended addressability; name one with --data-class.")
	}
	return b.defineCluster(name, attributes)
}

func (b *builder) pageSetJob(m *member) *Job {
	var defines, copies string
	for _, p := range m.PageSets {
		defines += b.defineLinear(p.DataSet, p.Pages*pageSize)
		copies += fmt.Sprintf("  REPRO -\n    INDATASET(%s) -\n    OUTDATASET(%s)\n", p.copyName(), p.DataSet)
	}
	return b.job(m.Name+"PAGE", defineStep(defines), reproStep("", copies))
}

// activeLogs returns the sorted names of the active logs of copy c+1.
func (m *member) activeLogs(c int) []string {
	var names []string
	for _, log := range m.Print.Active[c] {
		names = append(names, log.DataSet)
	}
	slices.Sort(names)
	return names
}

// activeLogJob sizes all active logs like the largest log in the print, because the range
// of a truncated or unused log does not show its capacity.
func (b *builder) activeLogJob(m *member) *Job {
	var pages uint64
	for log := range m.Print.Logs {
		if !log.End.IsOpenEnd() {
			pages = max(pages, (log.End.Value()-log.Start.Value())/pageSize+1)
		}
	}
	var defines string
	for _, name := range slices.Concat(m.activeLogs(0), m.activeLogs(1)) {
		defines += b.defineCluster(name, fmt.Sprintf("LINEAR RECORDS(%d)", max(pages, 1)))
	}
	return b.job(m.Name+"LOGS", defineStep(defines))
}

// bsdsJob restores and changes the BSDS in one job, so that CSQJU003 runs only on a BSDS
// that the job defined. One run must change both copies, or their time stamps differ and
// the restart fails with CSQJ120E.
func (b *builder) bsdsJob(m *member) *Job {
	var defines, copies, dds string
	for i, name := range m.BSDS {
		defines += b.defineCluster(name, "INDEXED",
			"DATA(RECORDS(850 60) RECORDSIZE(4089 4089) KEYS(4 0)", " CONTROLINTERVALSIZE(4096) FREESPACE(0 20))",
			"INDEX(RECORDS(5 5) CONTROLINTERVALSIZE(1024))")
		copies += fmt.Sprintf("  REPRO INFILE(ARCHIVE) -\n    OUTDATASET(%s)\n", name)
		dds += inputDD(fmt.Sprintf("SYSUT%d", i+1), name)
	}
	var location []string
	if from := m.archivedBSDS; from.Catalogued != bsds.Yes {
		location = []string{"UNIT=" + from.Unit, "VOL=SER=" + from.Volume, "LABEL=(1,SL)"}
	}
	printStep := func(name string) string {
		return statement(name, "EXEC", "PGM=CSQJU004", ifSuccessful) + b.steplib() + sysprint + inputDD("SYSUT1", m.BSDS[0])
	}
	return b.job(m.Name+"BSDS", defineStep(defines), reproStep(inputDD("ARCHIVE", m.archivedBSDS.DataSet, location...), copies), printStep("BEFORE"),
		statement("CHANGE", "EXEC", "PGM=CSQJU003", ifSuccessful), b.steplib(), statement("SYSPRINT", "DD", "SYSOUT=*", "DCB=BLKSIZE=629"), dds, sysin(b.changeStatements(m)),
		printStep("AFTER"))
}

// changeStatements returns the input of CSQJU003.
func (b *builder) changeStatements(m *member) string {
	text := "* Register the newest archive log\n"
	var deletes, adds string
	for c, volumes := range m.newest {
		for _, log := range volumes {
			parameters := []string{"DSNAME=" + log.DataSet, fmt.Sprintf("COPY%dVOL=%s", c+1, log.Volume), "UNIT=" + log.Unit, "STARTRBA=" + shortRBA(log.Start), "ENDRBA=" + shortRBA(log.End)}
			if b.Group != "" {
				parameters = append(parameters, "STRTLRSN="+log.StartLRSN.String(), "ENDLRSN="+log.EndLRSN.String())
			}
			catalogued := cmp.Or(log.Catalogued, bsds.No)
			parameters = append(parameters, "CATALOG="+catalogued.String())
			text += wrap("NEWLOG ", "  ", parameters...)
		}
		for _, name := range m.activeLogs(c) {
			deletes += "DELETE DSNAME=" + name + "\n"
			adds += fmt.Sprintf("NEWLOG DSNAME=%s,COPY%d\n", name, c+1)
		}
	}
	return text + "* Remove the lost active logs\n" + deletes + "* Add the empty active logs\n" + adds +
		"* Truncate the log at the recovery point\nCRESTART CREATE," + b.restartParameter() + "\n"
}

func (b *builder) restartParameter() string {
	if b.Group != "" {
		return "ENDLRSN=" + b.book.RecoveryPoint.EndLRSN.String()
	}
	return "ENDRBA=" + shortRBA(b.book.RecoveryPoint.EndRBA)
}

// shortRBA omits leading zero bytes. It keeps two bytes, because CSQJU003 checks the last
// three digits.
func shortRBA(rba bsds.RBA) string {
	text := rba.String()
	for len(text) > 4 && strings.HasPrefix(text, "00") {
		text = text[2:]
	}
	return text
}

func (b *builder) smdsNames(s Structure) []string {
	var names []string
	for _, m := range b.members {
		if s.DSGroup != "" {
			names = append(names, strings.Replace(s.DSGroup, "*", m.Name, 1))
		}
	}
	return names
}

func (b *builder) addQueueManagerJob(m *member) *Job {
	parm := fmt.Sprintf("PARM='ADD QMGR,%s,%s,%s,%s'", m.Name, b.Group, b.DB2Group, b.DB2Subsystem)
	job := b.job(m.Name+"AQM", statement("ADDQMGR", "EXEC", "PGM=CSQ5PQSG", "REGION=4M", parm), b.steplib(), inputDD("", b.Site.DB2Library+".SDSNLOAD"), sysprint)
	job.MaxReturnCode = 4
	return job
}
