package transcript

import (
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

var (
	// dataSetForm matches a z/OS data set name: qualifiers separated by dots. A qualifier
	// may be an asterisk, as in the DSGROUP attribute of DEFINE CFSTRUCT, where it stands
	// for the owning queue manager.
	dataSetForm = lazyregexp.New(`^[A-Z@#$][A-Z0-9@#$-]{0,7}(\.([A-Z@#$][A-Z0-9@#$-]{0,7}|\*))+$`)
	// genericQualifier matches qualifiers that are kept because they only describe a data
	// set's purpose: log copies (LOGCOPY1), archive numbers and times (A0000007, D26148),
	// page sets (PSID00).
	genericQualifier = lazyregexp.New(`^(\*|LOGCOPY[12]|ARCLOG[12]|ARC[12]|BSDS[0-9]{0,2}|DS[0-9]{2,3}|SMDS|DATA|PSID[0-9]{2}|[ABDT][0-9]{5,7})$`)
	// logPosition matches hexadecimal text with at least two decimal digits, such as
	// 00000004F000. That is the form of a position in a z/OS log: a relative byte address
	// (RBA) or log record sequence number (LRSN).
	logPosition = lazyregexp.New(`^[0-9A-F]*[0-9][0-9A-F]*[0-9][0-9A-F]*$`)

	sizeValue = lazyregexp.New(`^[0-9]+[KMG]$`)

	// listcatField matches a field in the output of LISTCAT, the command that lists the
	// catalog of data sets, such as "VOLSER------MQV001". The submatches are the label,
	// the dashes and the value.
	listcatField = lazyregexp.New(`([A-Z][A-Z0-9/]*(?:-[A-Z0-9]+)*)( ?-{2,} ?)([^\s-]\S*)`)
	// hardcopyLinePrefix matches the start of a line of the z/OS hardcopy log (SYSLOG).
	// Submatch 2 is the system name (SYSA) and submatch 4 the job (STC00123):
	//
	//	N 4000000 SYSA     26148 02:00:01.10 STC00123 00000090  CSQM201I ...
	hardcopyLinePrefix = lazyregexp.New(`^( ?[NMWXO][A-Z]? +[0-9A-F]{7,8} +)([A-Z0-9@#$]{1,8})( +[0-9]{5,7} [0-9:.]{11} +)([A-Z0-9@#$]{1,8})( +[0-9A-F]{8} )`)
	// groupRow matches a row of DISPLAY GROUP. Submatch 2 is the Db2 subsystem name
	// (DB2P):
	//
	//	QMA1   1 !QMA1    ACTIVE      940 DB2P ACTIVE
	groupRow = lazyregexp.New(`^([A-Z0-9@#$]{1,4} +[0-9]{1,3} +\S{1,8} +(?:ACTIVE|INACTIVE|FAILED|CREATED|UNKNOWN) +[0-9]{3,4} +)([A-Z0-9@#$]{1,4})\b`)
	// volumeField matches the serial of a disk or tape volume, as in "COPY1VOL=ARC001".
	volumeField = lazyregexp.New(`\b((?:COPY[12])?VOL(?:UME|SER)?=)([A-Z0-9@#$]{1,6})\b`)
)

// These match the output of the z/OS command D XCF,STR, which displays coupling facility
// structures.
var (
	// xcfStructureField matches a structure name, as in "STRNAME: QSG1APPSTR1".
	xcfStructureField = lazyregexp.New(`(STRNAME ?[=:] ?)([A-Z0-9@#$_]+)`)
	// xcfFacilityField matches a coupling facility name, as in "CFNAME   : CF01".
	xcfFacilityField = lazyregexp.New(`(CFNAME *: )(\S+)`)
	// xcfConnectionRow matches a row of the table of connections. The submatches with
	// names are 2, the queue-sharing group (QSG1); 3, the queue manager (QMA1); 6, the
	// system (MVSA); and 8, the job (MQMSTR):
	//
	//	CSQEQSG1QMA101   01 00010001 MVSA     MQMSTR   0040 ACTIVE
	xcfConnectionRow = lazyregexp.New(`^( *)CSQE(\S{4})(\S{4})(\S{0,4})( +[0-9A-F]{1,3} +[0-9A-F]{8} +)(\S+)( +)(\S+)`)
)

// catalogNameFields lists the LISTCAT fields whose value is a simple name, without dots.
var catalogNameFields = wordSet(`VOLSER STORAGECLASS MANAGEMENTCLASS DATACLASS DATASET-OWNER`)

// isLogPositionOrSize reports whether word is an RBA or LRSN of 12 or 16 hexadecimal
// digits, or a size with a suffix, as in DSBLOCK(256K).
func isLogPositionOrSize(word string) bool {
	return (len(word) == 12 || len(word) == 16) && logPosition.MatchString(word) || sizeValue.MatchString(word)
}

// groupNames returns the names of the queue-sharing groups, and whether any target is on
// z/OS.
func (t *Transcript) groupNames() (names []string, zos bool) {
	for _, e := range t.entries {
		if declared, ok := e.(*target); ok {
			zos = zos || declared.platform == mq.ZOS
			if declared.group {
				names = append(names, strings.ToUpper(declared.name))
			}
		}
	}
	return names, zos
}

// rewriteDataSet rewrites a data set name one qualifier at a time, so that names with a
// common prefix still have one, and a name pattern with an asterisk still matches the
// same data sets.
func (s *anonymiser) rewriteDataSet(name string) string {
	parts := strings.Split(name, ".")
	for i, part := range parts {
		parts[i] = s.rewriteQualifier(part)
	}
	return strings.Join(parts, ".")
}

// rewriteQualifier rewrites one qualifier. A queue manager or group name inside it, such
// as QMA1 in QMA1LOGS, gets the same pseudonym as everywhere else, and the text around it
// is rewritten separately.
func (s *anonymiser) rewriteQualifier(part string) string {
	switch {
	case part == "" || genericQualifier.MatchString(part) || ibmSupplied[part] || !strings.ContainsFunc(part, isLetter):
		return part
	case s.pseudonyms.managers[part]:
		return s.rewriteName(part)
	}
	for _, manager := range s.pseudonyms.managersLongestFirst {
		if before, after, found := strings.Cut(part, manager); found {
			return s.rewriteQualifier(before) + s.rewriteName(manager) + s.rewriteQualifier(after)
		}
	}
	if s.collecting {
		s.pseudonyms.collectQualifier(part)
		return part
	}
	if pseudonym := s.pseudonyms.pseudonyms[part]; pseudonym != "" {
		return pseudonym
	}
	return s.pseudonyms.qualifierPseudonyms[part]
}

// collectQualifier records a qualifier that needs a pseudonym. A distinctive qualifier
// goes into fragments, which are replaced wherever they occur as a word in the
// transcript. A short or common qualifier, such as PROD, goes into qualifiers, which are
// replaced only in data set names, because elsewhere it is often an ordinary word.
func (l *pseudonymTable) collectQualifier(part string) {
	if len(part) >= minEmbeddedLength && !vocabulary[part] && !l.isExempt(part) {
		l.fragments[part] = true
		return
	}
	l.qualifiers[part] = true
}

// assignQualifiers assigns pseudonyms to the qualifiers that are replaced only in data
// set names. It tries up to maxAttempts candidates for each, to find one that is not a
// real name, another pseudonym or a generic qualifier.
func (l *pseudonymTable) assignQualifiers() {
	usedForQualifiers := map[string]bool{}
	parts := make([]string, 0, len(l.qualifiers))
	for part := range l.qualifiers {
		parts = append(parts, part)
	}
	slices.Sort(parts)
	for _, part := range parts {
		for attempt := range uint32(maxAttempts) {
			pseudonym := l.generate(part, attempt)
			isFree := !usedForQualifiers[pseudonym] && !l.names[pseudonym] && !l.assigned[pseudonym] && !l.qualifiers[pseudonym] &&
				!genericQualifier.MatchString(pseudonym)
			l.qualifierPseudonyms[part] = pseudonym
			if isFree {
				break
			}
		}
		usedForQualifiers[l.qualifierPseudonyms[part]] = true
	}
}

// initZOS records the queue manager and group names that may occur inside z/OS names.
func (l *pseudonymTable) initZOS(t *Transcript) {
	l.groups, l.zos = t.groupNames()
	if !l.zos {
		return
	}
	for manager := range t.managers() {
		l.managers[manager] = true
		l.managersLongestFirst = append(l.managersLongestFirst, manager)
	}
	slices.SortFunc(l.managersLongestFirst, func(a, b string) int {
		if len(a) != len(b) {
			return len(b) - len(a)
		}
		return strings.Compare(a, b)
	})
}

// rewriteListcatLine rewrites a line of a catalog listing (IDCAMS LISTCAT), in which
// dashes join each label to its value, as in VOLSER------MQV001.
func (s *anonymiser) rewriteListcatLine(line string) string {
	var out strings.Builder
	end := 0
	for _, m := range listcatField.FindAllStringSubmatchIndex(line, -1) { // m holds start and end offsets: of the match, label, dashes and value
		out.WriteString(s.rewriteFreeText(line[end:m[0]], lenient))
		label, value := line[m[2]:m[3]], line[m[6]:m[7]]
		switch {
		case value == "(NULL)":
		case dataSetForm.MatchString(value):
			value = s.rewriteDataSet(value)
		case catalogNameFields[label]:
			value = s.rewriteIfName(value)
		}
		out.WriteString(line[m[2]:m[6]] + value)
		end = m[7]
	}
	out.WriteString(s.rewriteFreeText(line[end:], lenient))
	return out.String()
}

// rewriteZOSLine rewrites the names that z/OS output identifies only by position, then
// treats the line like any other output.
func (s *anonymiser) rewriteZOSLine(line string) string {
	if m := hardcopyLinePrefix.FindStringSubmatch(line); m != nil {
		line = m[1] + s.rewriteIfName(m[2]) + m[3] + s.rewriteJob(m[4]) + m[5] + line[len(m[0]):]
	}
	if m := groupRow.FindStringSubmatch(line); m != nil {
		line = m[1] + s.rewriteIfName(m[2]) + line[len(m[0]):]
	}
	line = volumeField.ReplaceAllStringFunc(line, func(text string) string {
		label, serial, _ := strings.Cut(text, "=")
		return label + "=" + s.rewriteIfName(serial)
	})
	line = s.rewriteXCFLine(line)
	return s.rewriteOutputLine(line)
}

// rewriteJob rewrites a job name. A job number, such as STC01234 or JOB00042, is kept.
func (s *anonymiser) rewriteJob(name string) string {
	if rest := strings.TrimLeft(name, "STCJOBU"); strings.Trim(rest, "0123456789") == "" {
		return name
	}
	return s.rewriteIfName(name)
}

// rewriteXCFLine rewrites a line of output from D XCF,STR, which displays coupling
// facility structures. Structure names begin with the group name. A connection name
// consists of CSQE, the group, the queue manager and a number.
func (s *anonymiser) rewriteXCFLine(line string) string {
	line = xcfStructureField.ReplaceAllStringFunc(line, func(text string) string {
		m := xcfStructureField.FindStringSubmatch(text)
		return m[1] + s.rewriteXCFStructure(m[2])
	})
	line = xcfFacilityField.ReplaceAllStringFunc(line, func(text string) string {
		m := xcfFacilityField.FindStringSubmatch(text)
		return m[1] + s.rewriteIfName(m[2])
	})
	m := xcfConnectionRow.FindStringSubmatch(line)
	if m == nil {
		return line
	}
	return m[1] + "CSQE" + s.rewritePaddedName(m[2]) + s.rewritePaddedName(m[3]) + m[4] + m[5] + s.rewriteIfName(m[6]) + m[7] + s.rewriteIfName(m[8]) + line[len(m[0]):]
}

// rewriteXCFStructure rewrites a structure name as the coupling facility shows it: the
// group name, padded with @ to four characters, followed by MQ's name for the structure.
// For example, structure APP1 of group QS1 is QS1@APP1.
func (s *anonymiser) rewriteXCFStructure(name string) string {
	for _, group := range s.pseudonyms.groups {
		const groupWidth = 4
		prefix := group + strings.Repeat("@", max(0, groupWidth-len(group)))
		if rest, ok := strings.CutPrefix(name, prefix); ok {
			return s.rewritePaddedName(prefix) + s.rewriteName(rest)
		}
	}
	return s.rewriteIfName(name)
}

// rewritePaddedName rewrites a name that is padded with @.
func (s *anonymiser) rewritePaddedName(name string) string {
	unpadded := strings.TrimRight(name, "@")
	return s.rewriteName(unpadded) + name[len(unpadded):]
}
