package jobtest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim/jes"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

const (
	printWidth    = 125 // record length of CSQUTIL and CSQJU004
	recordSize    = 80  // characters in a line of in-stream data
	statementSize = 71  // characters in a line of a JCL statement
)

// paginate adds carriage control characters, page headings and padding to lines.
func paginate(heading string, lines []string) []string {
	for i := range lines {
		lines[i] = " " + lines[i]
	}
	return pad(jes.Paginate(lines, func(int) string { return heading }))
}

func pad(records []string) []string {
	for i := range records {
		records[i] = fmt.Sprintf("%-*s", printWidth, records[i])
	}
	return records
}

var (
	// commandFunction matches CSQUTIL's input, such as "COMMAND DDNAME(CMDS) RESPTIME(30)",
	// and captures the name of the DD statement that holds the MQSC commands.
	commandFunction = lazyregexp.New(`^COMMAND DDNAME\(([A-Z]{1,8})\)(?: RESPTIME\([0-9]{1,3}\))?(?: FAILURE\((IGNORE|CONTINUE|STOP)\))?$`)
	// listcatLevel matches a request for all data sets with a name prefix:
	// "LISTCAT LEVEL(QMA1.ARC1) ALL".
	listcatLevel = lazyregexp.New(`^LISTCAT LEVEL\(([^()]+)\) ALL$`)
	// listcatEntries matches a request for named data sets: "LISTCAT ENTRIES('A.B' 'C.D') ALL".
	listcatEntries = lazyregexp.New(`^LISTCAT ENTRIES\((.*)\) ALL$`)
)

// csqutil fakes CSQUTIL, the MQ utility that runs MQSC commands. The step's parameter
// names the queue manager or group to connect to. If r.Failures has a failure for the
// current query, csqutil prints the messages of that failure.
func (r *jobRun) csqutil(s jes.Step) ([]string, int, error) {
	input, ok := s.DD("SYSIN")
	if !ok || len(input.Records) != 1 {
		return nil, 0, errors.New("SYSIN is not one statement")
	}
	parts := commandFunction.FindStringSubmatch(input.Records[0])
	if parts == nil {
		return nil, 0, fmt.Errorf("unknown CSQUTIL function %q", input.Records[0])
	}
	commands, ok := s.DD(parts[1])
	if !ok {
		return nil, 0, fmt.Errorf("%s is missing", parts[1])
	}
	if s.Parm != r.Group.Name && !slices.ContainsFunc(r.Group.Members, func(m zos.Member) bool { return m.Name == s.Parm }) {
		return nil, 0, fmt.Errorf("%s is neither the group nor a member of it", s.Parm)
	}
	heading := " CSQU000I CSQUTIL IBM MQ for z/OS V9.4.0\n  CSQU001I CSQUTIL Queue Manager Utility - " + r.Now.Format(time.DateTime) + "\n "
	lines := []string{input.Records[0], " CSQU127I  Executing COMMAND using input from " + parts[1] + " data set", " CSQU120I  Connecting to " + s.Parm}
	if r.Failures[r.header] == NotConnected {
		lines = append(lines, " CSQU009E  MQCONN for "+s.Parm+" failed. MQCC=2 MQRC=2058", " CSQU147I CSQUTIL Utility terminated, return code=12")
		return paginate(heading, lines), 12, nil
	}
	lines = append(lines, " CSQU121I  Connected to queue manager "+r.Group.Members[0].Name, " CSQU055I  Target queue manager is "+r.Group.Members[0].Name)
	code := 0
	failed := 0 // a step has one command, so failed is 0 or 1
	for _, command := range commands.Records {
		lines = append(lines, command)
		response, err := r.Querier.Query(r.ctx, mq.Query{Language: mq.MQSC, QueueManager: r.Group.Name, Text: command})
		switch {
		case r.Failures[r.header] == Refused || errors.As(err, new(*mq.NoResponseError)):
			code = 8
			failed = 1
			lines = append(lines, "CSQN205I   COUNT=       3, RETURN=00000020, REASON=FFFFFFFF", "CSQ9016E "+r.Group.Members[0].Prefix+" ' DISPLAY' command request not authorized",
				"CSQ9023E "+r.Group.Members[0].Prefix+" CSQ9SCND ' DISPLAY' ABNORMAL COMPLETION")
		case err != nil:
			return nil, 0, err
		default:
			lines = append(lines, strings.Split(strings.TrimSuffix(string(response.Body), "\n"), "\n")...)
		}
	}
	lines = append(lines, fmt.Sprintf(" CSQU057I  %d commands read", len(commands.Records)), fmt.Sprintf(" CSQU058I  1 commands issued and responses received, %d failed", failed),
		" CSQU143I  1 COMMAND statements attempted", fmt.Sprintf(" CSQU144I  %d  statements executed successfully", 1-failed),
		fmt.Sprintf(" CSQU148I CSQUTIL Utility completed, return code=%d", code))
	return paginate(heading, lines), code, nil
}

// csqju004 fakes CSQJU004, the MQ utility that prints a member's bootstrap data set
// (BSDS), the inventory of its logs. The DD statement SYSUT1 names the BSDS.
func (r *jobRun) csqju004(s jes.Step) ([]string, int, error) {
	data, ok := s.DD("SYSUT1")
	if !ok {
		return nil, 0, errors.New("SYSUT1 is missing")
	}
	for _, m := range r.Group.Members {
		if m.BSDS == nil || m.BSDS.DataSet != data.Params["DSN"] {
			continue
		}
		response, err := r.Querier.Query(r.ctx, mq.Query{Language: mq.Job, QueueManager: m.Name, Text: "CSQJU004"})
		var lines []string
		for line := range strings.Lines(string(response.Body)) { // already has carriage control characters
			lines = append(lines, fmt.Sprintf("%-*s", printWidth, strings.TrimSuffix(line, "\n")))
		}
		return lines, 0, err
	}
	return nil, 0, fmt.Errorf("%s: %w", data.Params["DSN"], ErrAllocation)
}

// idcams fakes IDCAMS, the z/OS utility whose LISTCAT command lists data sets in the
// catalog.
func (r *jobRun) idcams(s jes.Step) ([]string, int, error) {
	input, ok := s.DD("SYSIN")
	if !ok {
		return nil, 0, errors.New("SYSIN is missing")
	}
	lines, code, err := jes.IDCAMS(input.Records, r.Now, r.listcat)
	return pad(lines), code, err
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
		requestedNames = strings.Fields(strings.ReplaceAll(parts[1], "'", ""))
		wanted = func(name string) bool { return slices.Contains(requestedNames, name) }
	} else {
		return nil, 0, fmt.Errorf("unsupported LISTCAT %q", command)
	}
	lines, found := selectEntries(strings.Split(string(response.Body), "\n"), wanted)
	code := 0
	for _, name := range requestedNames {
		if !slices.Contains(found, name) {
			lines = append(lines, "IDC3012I ENTRY "+name+" NOT FOUND", "IDC1566I ** "+name+" NOT LISTED")
			code = 4
		}
	}
	if len(found) == 0 && requestedNames == nil {
		lines = append(lines, "IDC3012I ENTRY "+command+" NOT FOUND")
		code = 4
	}
	return append(lines, "         THE NUMBER OF ENTRIES PROCESSED WAS:"), code, nil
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
			isSelected = wanted(fields[2])
			if isSelected {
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
