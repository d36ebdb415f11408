package jobtest

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
)

// This file fakes the z/OS programs that answer queries. Each fake runs as one step of a
// batch job. It reads the step's DD statements, which name its inputs (see jcl.go); SYSIN
// is the standard input. It returns the lines that it prints and its condition code (exit
// status).

const (
	printWidth = 125 // record length of CSQUTIL and CSQJU004
	pageLines  = 60
)

// paginate formats lines as a z/OS print file: it adds page headings, pads each record,
// and prefixes a carriage control character ("1" starts a new page, and a blank starts a
// new line).
func paginate(heading, lines []string) []string {
	var all []string
	addRecord := func(text string) { all = append(all, fmt.Sprintf("%-*s", printWidth, text)) }
	for i, line := range lines {
		if i%pageLines == 0 {
			for n, headingLine := range heading {
				control := " "
				if n == 0 {
					control = "1"
				}
				addRecord(control + headingLine)
			}
		}
		addRecord(" " + line)
	}
	return all
}

var (
	// commandFunction matches CSQUTIL's input, such as "COMMAND DDNAME(CMDS) RESPTIME(30)",
	// and captures the name of the DD statement that holds the MQSC commands.
	commandFunction = regexp.MustCompile(`^COMMAND DDNAME\(([A-Z]{1,8})\)(?: RESPTIME\([0-9]{1,3}\))?(?: FAILURE\((IGNORE|CONTINUE|STOP)\))?$`)
	// listcatLevel matches a request for all data sets with a name prefix:
	// "LISTCAT LEVEL(QMA1.ARC1) ALL".
	listcatLevel = regexp.MustCompile(`^LISTCAT LEVEL\(([^()]+)\) ALL$`)
	// listcatEntries matches a request for named data sets: "LISTCAT ENTRIES('A.B''C.D') ALL".
	// The names are adjacent because idcams joins continued lines without a blank.
	listcatEntries = regexp.MustCompile(`^LISTCAT ENTRIES\((.*)\) ALL$`)
)

// csqutil fakes CSQUTIL, the MQ utility that runs MQSC commands. The step's parameter
// names the queue manager or group to connect to. If r.Failures has a failure for the
// current query, csqutil prints the messages of that failure.
func (r *jobRun) csqutil(s step) ([]string, int, error) {
	input, ok := s.dd("SYSIN")
	if !ok || len(input.records) != 1 {
		return nil, 0, errors.New("SYSIN is not one statement")
	}
	parts := commandFunction.FindStringSubmatch(input.records[0])
	if parts == nil {
		return nil, 0, fmt.Errorf("unknown CSQUTIL function %q", input.records[0])
	}
	commands, ok := s.dd(parts[1])
	if !ok {
		return nil, 0, fmt.Errorf("%s is missing", parts[1])
	}
	if s.parm != r.Group.Name && !slices.ContainsFunc(r.Group.Members, func(m zos.Member) bool { return m.Name == s.parm }) {
		return nil, 0, fmt.Errorf("%s is neither the group nor a member of it", s.parm)
	}
	heading := []string{" CSQU000I CSQUTIL IBM MQ for z/OS V9.4.0", " CSQU001I CSQUTIL Queue Manager Utility - " + r.Now.Format("2006-01-02 15:04:05"), ""}
	lines := []string{input.records[0], " CSQU127I  Executing COMMAND using input from " + parts[1] + " data set", " CSQU120I  Connecting to " + s.parm}
	if r.Failures[r.header] == NotConnected {
		lines = append(lines, " CSQU009E  MQCONN for "+s.parm+" failed. MQCC=2 MQRC=2058", " CSQU147I CSQUTIL Utility terminated, return code=12")
		return paginate(heading, lines), 12, nil
	}
	lines = append(lines, " CSQU121I  Connected to queue manager "+r.Group.Members[0].Name, " CSQU055I  Target queue manager is "+r.Group.Members[0].Name)
	code, failed := 0, 0 // a step has one command, so failed is 0 or 1
	for _, command := range commands.records {
		lines = append(lines, command)
		response, err := r.Querier.Query(r.ctx, mq.Query{Language: mq.MQSC, QueueManager: r.Group.Name, Text: command})
		switch {
		case r.Failures[r.header] == Refused || errors.As(err, new(*mq.NoResponseError)):
			code, failed = 8, 1
			lines = append(lines, "CSQN205I   COUNT=       3, RETURN=00000020, REASON=FFFFFFFF", "CSQ9016E "+r.Group.Members[0].Prefix+" ' DISPLAY' command request not authorized",
				"CSQ9023E "+r.Group.Members[0].Prefix+" CSQ9SCND ' DISPLAY' ABNORMAL COMPLETION")
		case err != nil:
			return nil, 0, err
		default:
			lines = append(lines, strings.Split(strings.TrimSuffix(string(response.Body), "\n"), "\n")...)
		}
	}
	lines = append(lines, fmt.Sprintf(" CSQU057I  %d commands read", len(commands.records)), fmt.Sprintf(" CSQU058I  1 commands issued and responses received, %d failed", failed),
		" CSQU143I  1 COMMAND statements attempted", fmt.Sprintf(" CSQU144I  %d  statements executed successfully", 1-failed),
		fmt.Sprintf(" CSQU148I CSQUTIL Utility completed, return code=%d", code))
	return paginate(heading, lines), code, nil
}

// csqju004 fakes CSQJU004, the MQ utility that prints a member's bootstrap data set
// (BSDS), the inventory of its logs. The DD statement SYSUT1 names the BSDS.
func (r *jobRun) csqju004(s step) ([]string, int, error) {
	data, ok := s.dd("SYSUT1")
	if !ok {
		return nil, 0, errors.New("SYSUT1 is missing")
	}
	for _, m := range r.Group.Members {
		if m.BSDS == nil || m.BSDS.DataSet != data.params["DSN"] {
			continue
		}
		response, err := r.Querier.Query(r.ctx, mq.Query{Language: mq.Job, QueueManager: m.Name, Text: "CSQJU004"})
		var lines []string
		for line := range strings.Lines(string(response.Body)) { // already has carriage control characters
			lines = append(lines, fmt.Sprintf("%-*s", printWidth, strings.TrimSuffix(line, "\n")))
		}
		return lines, 0, err
	}
	return nil, 0, fmt.Errorf("%s: %w", data.params["DSN"], ErrAllocation)
}

// idcams fakes IDCAMS, the z/OS utility whose LISTCAT command lists data sets in the
// catalog. Commands must not begin in column 1, and " -" continues a line.
func (r *jobRun) idcams(s step) ([]string, int, error) {
	input, ok := s.dd("SYSIN")
	if !ok {
		return nil, 0, errors.New("SYSIN is missing")
	}
	var lines []string
	command, code := "", 0
	for _, record := range input.records {
		lines = append(lines, record)
		if !strings.HasPrefix(record, " ") {
			return nil, 0, fmt.Errorf("%q begins in column 1", record)
		}
		text := strings.TrimSpace(record)
		if part, more := strings.CutSuffix(text, " -"); more {
			command += part
			continue
		}
		response, listCode, err := r.listcat(command + text)
		if err != nil {
			return nil, 0, err
		}
		lines, command, code = append(lines, response...), "", max(code, listCode)
	}
	if command != "" {
		return nil, 0, fmt.Errorf("unterminated command %q", command)
	}
	lines = append(lines, fmt.Sprintf("IDC0002I IDCAMS PROCESSING COMPLETE. MAXIMUM CONDITION CODE WAS %d", code))
	return paginate([]string{"IDCAMS  SYSTEM SERVICES                                           TIME: 02:00:00        05/28/26     PAGE      1", ""}, lines), code, nil
}

// listcat runs one LISTCAT against the catalog of a group or member. It takes the name
// from the transcript header that the job wrote last, such as "IDCAMS QMA1: LISTCAT". The
// condition code is 4 if something was not found.
func (r *jobRun) listcat(command string) ([]string, int, error) {
	queueManager := strings.TrimSuffix(strings.Fields(r.header)[1], ":")
	response, err := r.Querier.Query(r.ctx, mq.Query{Language: mq.IDCAMS, QueueManager: queueManager, Text: "LISTCAT"})
	if err != nil {
		return nil, 0, err
	}
	var wanted func(name string) bool
	var requestedNames []string
	if parts := listcatLevel.FindStringSubmatch(command); parts != nil {
		wanted = func(name string) bool { return strings.HasPrefix(name, parts[1]+".") }
	} else if parts := listcatEntries.FindStringSubmatch(command); parts != nil {
		requestedNames = strings.Split(strings.Trim(parts[1], "'"), "''")
		wanted = func(name string) bool { return slices.Contains(requestedNames, name) }
	} else {
		return nil, 0, fmt.Errorf("unsupported LISTCAT %q", command)
	}
	lines, found := selectEntries(strings.Split(string(response.Body), "\n"), wanted)
	code := 0
	for _, name := range requestedNames {
		if !slices.Contains(found, name) {
			lines, code = append(lines, "IDC3012I ENTRY "+name+" NOT FOUND", "IDC1566I ** "+name+" NOT LISTED"), 4
		}
	}
	if len(found) == 0 && requestedNames == nil {
		lines, code = append(lines, "IDC3012I ENTRY "+command+" NOT FOUND"), 4
	}
	return append(lines, "         THE NUMBER OF ENTRIES PROCESSED WAS:", fmt.Sprintf("IDC0001I FUNCTION COMPLETED, HIGHEST CONDITION CODE WAS %d", code)), code, nil
}

// selectEntries filters a LISTCAT listing, in which each catalog entry starts with a line
// such as "NONVSAM ------- QMA1.ARC1.A0000006". It returns the lines and the names of the
// wanted entries.
func selectEntries(lines []string, wanted func(name string) bool) (picked, found []string) {
	isSelected := false
	for _, line := range lines {
		fields := strings.Fields(line)
		switch {
		case strings.HasPrefix(line, "NONVSAM -------") || strings.HasPrefix(line, "CLUSTER -------"):
			if isSelected = wanted(fields[2]); isSelected {
				found = append(found, fields[2])
			}
		case strings.HasPrefix(line, "IDC"):
			isSelected = false
		}
		if isSelected {
			picked = append(picked, line)
		}
	}
	return picked, found
}
