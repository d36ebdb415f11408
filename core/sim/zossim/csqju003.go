package zossim

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/sim/internal/mqscsim"
)

const (
	sysinRecordLength = 80
	maxActiveLogs     = 310 // per copy
	utilityFailed     = 8   // return code
)

// inventoryOperations holds the supported operations. A keyword that ends in "=" takes an
// argument.
var inventoryOperations = map[string]struct {
	keywords string
	run      func(*memberLog, *statement) error
}{
	"NEWLOG": {"DSNAME= COPY1 COPY2 COPY1VOL= COPY2VOL= STARTRBA= ENDRBA= STARTIME= ENDTIME= STRTLRSN= ENDLRSN= UNIT= CATALOG= PASSWORD=",
		(*memberLog).newLog},
	"DELETE":   {"DSNAME= COPY1VOL= COPY2VOL=", (*memberLog).deleteLog},
	"CRESTART": {"CREATE CANCEL ENDRBA= ENDLRSN=", (*memberLog).changeRestartRecords},
}

// RunCSQJU003 runs the statements of SYSIN against the BSDS data sets of SYSUT1 and,
// optionally, SYSUT2. It returns SYSPRINT and the return code, 0 or 8. The statements
// before an error take effect; those after it are only checked for syntax.
//
// CSQJU003 is the change log inventory utility. See the IBM topic "Invoking the CSQJU003
// utility on z/OS" and those on NEWLOG, DELETE and CRESTART.
func (g *Group) RunCSQJU003(bsdsNames []string, statements string) (lines []string, returnCode int, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.resumed {
		return nil, 0, ErrSuspended
	}
	const unsuccessful = "CSQJ201I CSQJU003 CHANGE LOG INVENTORY UTILITY PROCESSING WAS UNSUCCESSFUL"
	l, err := g.openInventory(bsdsNames)
	if err != nil {
		return []string{err.Error(), unsuccessful}, utilityFailed, nil
	}
	for _, s := range parseStatements(statements) {
		lines = append(lines, s.records...)
		switch {
		case s.operation == "": // only comments
		case s.err == nil && returnCode != 0:
			lines = append(lines, "CSQJ221I PREVIOUS ERROR CAUSED "+s.operation+" OPERATION TO BE BYPASSED")
		case s.err == nil && s.run(l):
			lines = append(lines, "CSQJ225I "+s.operation+" OPERATION SUCCESSFULLY COMPLETED")
		default:
			lines = append(lines, s.err.Error())
			returnCode = utilityFailed
		}
	}
	g.LRSN = max(g.LRSN, l.bsds.LRSN)
	l.bsds.Utility = g.nextLRSN()
	for _, name := range bsdsNames {
		if err := writeJSON(g.disk, dataSetPath(name), &l.bsds); err != nil {
			return nil, 0, err
		}
		g.reloadBSDS(name)
	}
	if returnCode != 0 {
		return append(lines, unsuccessful), returnCode, nil
	}
	return append(lines, "CSQJ200I CSQJU003 CHANGE LOG INVENTORY UTILITY PROCESSING COMPLETED SUCCESSFULLY"), 0, nil
}

// openInventory reads the copies of a BSDS, which must be equal.
func (g *Group) openInventory(names []string) (*memberLog, error) {
	if len(names) == 0 || len(names) > bsds.Copies {
		return nil, mqscsim.Errorf("CSQJ201I", "SPECIFY THE BSDS AS SYSUT1 AND ITS SECOND COPY AS SYSUT2")
	}
	var first *memberLog
	for i, name := range names {
		l, err := g.readBSDS(name)
		if errors.Is(err, fs.ErrNotExist) {
			err = errors.New("not found")
		} else if g.inUse(name) {
			err = ErrInUse
		}
		switch {
		case err != nil:
			return nil, mqscsim.Errorf("CSQJ100E", "ERROR OPENING BSDS%d DSNAME=%s: %v", i+1, name, err)
		case first == nil:
			first = l
		case !reflect.DeepEqual(first.bsds, l.bsds):
			return nil, errUnequalBSDS
		}
	}
	return first, nil
}

var errUnequalBSDS = mqscsim.Errorf("CSQJ120E", "DUAL BSDS DATA SETS HAVE UNEQUAL TIME STAMPS")

// statement is a control statement. The methods that read its parameters record the first
// error in err.
type statement struct {
	records    []string // as given, with the comments before the statement
	operation  string
	parameters map[string]string
	err        error
}

// parseStatements splits SYSIN into statements. An asterisk in column 1 starts a comment.
// The parameters end at the first blank, and continue on the next record after a comma.
func parseStatements(sysin string) []*statement {
	var all []*statement
	s := &statement{parameters: map[string]string{}}
	for record := range strings.Lines(sysin) {
		record = strings.TrimRight(record, " \r\n")
		s.records = append(s.records, " "+record)
		fields := strings.Fields(record[:min(len(record), sysinRecordLength)])
		if len(fields) == 0 || record[0] == '*' {
			continue
		}
		if s.operation == "" {
			s.operation = fields[0]
			fields = append(fields[1:], "")
		}
		list, continued := strings.CutSuffix(fields[0], ",")
		for parameter := range strings.SplitSeq(list, ",") {
			s.add(parameter)
		}
		if !continued {
			all = append(all, s)
			s = &statement{parameters: map[string]string{}}
		}
	}
	s.fail("CSQJ211E", "UNEXPECTED END OF DATA ON SYSIN DATA SET") // not shown if s has only comments
	return append(all, s)
}

func (s *statement) fail(id, format string, args ...any) {
	if s.err == nil {
		s.err = mqscsim.Errorf(id, format, args...)
	}
}

func (s *statement) add(parameter string) {
	operation, known := inventoryOperations[s.operation]
	keywords := strings.Fields(operation.keywords)
	keyword, value, hasArgument := strings.Cut(parameter, "=")
	needsArgument := slices.Contains(keywords, keyword+"=")
	switch {
	case !known:
		s.fail("CSQJ203E", "%s OPERATION IS INVALID: the simulator supports %s", s.operation, strings.Join(slices.Sorted(maps.Keys(inventoryOperations)), ", "))
	case !needsArgument && !slices.Contains(keywords, keyword):
		s.fail("CSQJ204E", "'%s' PARAMETER IS INVALID", keyword)
	case needsArgument && value == "":
		s.fail("CSQJ205E", "%s PARAMETER HAS NO ARGUMENT", keyword)
	case !needsArgument && hasArgument:
		s.fail("CSQJ206E", "%s PARAMETER REQUIRES NO ARGUMENT", keyword)
	case s.count(keyword) > 0:
		s.fail("CSQJ224E", "%s PARAMETER APPEARS TOO OFTEN", keyword)
	case needsArgument && !validArgument(keyword, value):
		s.fail("CSQJ222E", "INVALID SPECIFICATION OF %s PARAMETER ARGUMENT", keyword)
	}
	s.parameters[keyword] = value
}

func validArgument(keyword, value string) bool {
	number, err := strconv.ParseUint(value, 16, 64)
	switch keyword {
	case "DSNAME":
		return checkDataSetName(value) == nil
	case "STARTRBA", "ENDRBA":
		return err == nil && len(value) <= 16
	case "STRTLRSN", "ENDLRSN":
		return err == nil && len(value) <= 16 && number > 0 && number <= maxLRSN
	case "STARTIME", "ENDTIME": // yyyydddhhmmsst
		return len(value) == 14 && strings.Trim(value, "0123456789") == ""
	case "CATALOG":
		return value == "YES" || value == "NO"
	case "COPY1VOL", "COPY2VOL":
		return len(value) <= 6
	}
	return len(value) <= 8 // UNIT and PASSWORD
}

// run applies the statement to the BSDS and reports whether it succeeded.
func (s *statement) run(l *memberLog) bool {
	s.err = inventoryOperations[s.operation].run(l, s)
	return s.err == nil
}

// count returns how many of the keywords the statement has.
func (s *statement) count(keywords ...string) int {
	return len(slices.DeleteFunc(slices.Clone(keywords), func(keyword string) bool {
		_, given := s.parameters[keyword]
		return !given
	}))
}

// require records an error unless the parameters fit the operation.
func (s *statement) require(consistent bool, rule string) {
	if !consistent {
		s.fail("CSQJ207E", "PARAMETERS INCONSISTENT WITH SPECIFIED OPERATION: %s", rule)
	}
}

// hex returns the value of a hexadecimal parameter, or 0 if it is absent. The value must
// end with the given digits.
func (s *statement) hex(keyword, suffix string) uint64 {
	n, _ := strconv.ParseUint(s.parameters[keyword], 16, 64) // validArgument has checked it
	if s.count(keyword) > 0 && !strings.HasSuffix(fmt.Sprintf("%03X", n), suffix) {
		s.fail("CSQJ438E", "THE %s VALUE MUST END WITH '%s'", keyword, suffix)
	}
	return n
}

// findLogName returns the place where the BSDS lists a log data set, or nil. It gives every
// archive log its names, so that each copy can be changed by itself.
func (l *memberLog) findLogName(dataSet string) *string {
	var entries []*logNames
	for i := range l.bsds.Active {
		entries = append(entries, &l.bsds.Active[i].Names)
	}
	for i := range l.bsds.Archives {
		a := &l.bsds.Archives[i]
		a.Names = l.archiveNames(*a)
		entries = append(entries, &a.Names)
	}
	for _, names := range entries {
		if c := slices.Index(names[:], dataSet); c >= 0 {
			return &names[c]
		}
	}
	return nil
}

// deleteLog runs DELETE, which removes an active or archive log from the BSDS. The data
// set itself stays.
func (l *memberLog) deleteLog(s *statement) error {
	s.require(s.count("DSNAME") == 1 && s.count("COPY1VOL", "COPY2VOL") < 2, "specify DSNAME and at most one volume")
	if s.err != nil {
		return s.err
	}
	name := l.findLogName(s.parameters["DSNAME"])
	if name == nil {
		return mqscsim.Errorf("CSQJ217E", "SPECIFIED DSNAME DOES NOT EXIST IN BSDS, DDNAME=SYSUT1")
	}
	*name = ""
	b := &l.bsds
	b.Archives = slices.DeleteFunc(b.Archives, func(a archiveLog) bool { return a.Names == logNames{} })
	b.Active = slices.DeleteFunc(b.Active, func(a activeLog) bool { return a.Names == logNames{} })
	b.Current = max(0, slices.IndexFunc(b.Active, activeLog.open))
	return nil
}

// newLog runs NEWLOG, which adds one copy of an active or archive log to the BSDS.
func (l *memberLog) newLog(s *statement) error {
	name := s.parameters["DSNAME"]
	archived := s.count("COPY1VOL", "COPY2VOL") > 0
	hasRange := s.count("STARTRBA", "ENDRBA") > 0
	s.require(name != "" && s.count("COPY1", "COPY2", "COPY1VOL", "COPY2VOL") == 1, "specify DSNAME and one of COPY1, COPY2, COPY1VOL and COPY2VOL")
	s.require(s.count("STARTRBA", "ENDRBA") != 1 && s.count("STRTLRSN", "ENDLRSN") != 1 && s.count("STARTIME", "ENDTIME") != 1, "specify both ends of a range")
	s.require(!archived || hasRange && s.count("UNIT") == 1, "an archive log needs STARTRBA, ENDRBA and UNIT")
	s.require(archived || s.count("UNIT", "CATALOG", "STRTLRSN") == 0, "an active log takes no UNIT, CATALOG or LRSN")
	var r logRange
	if hasRange {
		r = logRange{Start: s.hex("STARTRBA", "000"), End: s.hex("ENDRBA", "FFF") + 1, StartLRSN: s.hex("STRTLRSN", ""), EndLRSN: s.hex("ENDLRSN", "")}
		s.require(r.Start < r.End && r.StartLRSN <= r.EndLRSN, "a range must not end before it starts")
	}
	c := s.count("COPY2", "COPY2VOL") // index of the copy
	switch {
	case s.err != nil:
		return s.err
	case l.findLogName(name) != nil:
		return mqscsim.Errorf("CSQJ214E", "SPECIFIED DSNAME ALREADY EXISTS IN BSDS, DDNAME=SYSUT1")
	case archived:
		l.bsds.addArchive(name, c, r)
		return nil
	}
	// The other copy of the log may be listed already.
	b := &l.bsds
	i := slices.IndexFunc(b.Active, func(a activeLog) bool { return a.Names[c] == "" && a.used() == hasRange && a.Start == r.Start })
	switch {
	case i >= 0:
	case hasRange:
		return mqscsim.Errorf("CSQJ207E", "PARAMETERS INCONSISTENT WITH SPECIFIED OPERATION: the simulator accepts RBAs only to replace one copy of an active log")
	case len(b.Active) == maxActiveLogs:
		return mqscsim.Errorf("CSQJ216E", "BSDS ACTIVE LOG DATA SET RECORD IS FULL, DDNAME=SYSUT1")
	default:
		i = len(b.Active)
		b.Active = append(b.Active, activeLog{})
	}
	b.Active[i].Names[c] = name
	return nil
}

// addArchive lists a data set as the copy with index c of an archive log.
func (b *bsdsContent) addArchive(name string, c int, r logRange) {
	i := slices.IndexFunc(b.Archives, func(a archiveLog) bool { return a.Names[c] == "" && a.Start == r.Start && a.End == r.End })
	if i < 0 {
		for i = len(b.Archives); i > 0 && b.Archives[i-1].Start > r.Start; {
			i--
		}
		b.Archives = slices.Insert(b.Archives, i, archiveLog{logRange: r})
	}
	b.Archives[i].Names[c] = name
	if archiveDataSet.MatchString(name) { // the next offload must not reuse the name
		number, _ := strconv.Atoi(name[len(name)-7:])
		b.Offloads = max(b.Offloads, number)
	}
}

// changeRestartRecords runs CRESTART CREATE and CRESTART CANCEL.
func (l *memberLog) changeRestartRecords(s *statement) error {
	s.require(s.count("CREATE", "CANCEL") == 1 && s.count("CANCEL", "ENDRBA", "ENDLRSN") < 2, "specify CANCEL alone, or CREATE with ENDRBA or ENDLRSN")
	created := restartRecord{Active: true, EndRBA: s.hex("ENDRBA", "000"), EndLRSN: s.hex("ENDLRSN", "")}
	s.require(s.count("ENDRBA") == 0 || created.EndRBA > 0, "ENDRBA must be above 0")
	if s.err != nil {
		return s.err
	}
	if previous := l.bsds.lastRestart(); previous.Active {
		previous.Active = false
	} else if s.count("CANCEL") == 1 {
		return mqscsim.Errorf("CSQJ406E", "EXISTING CRCR CANNOT BE CANCELLED: none is active")
	}
	if s.count("CREATE") == 1 {
		l.bsds.Restarts = append(l.bsds.Restarts, created)
	}
	return nil
}
