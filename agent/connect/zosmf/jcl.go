package zosmf

import (
	"crypto/rand"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/collector"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// DefaultJobCard is the default of [Settings.JobCard].
const DefaultJobCard = "(ACCOUNT),'MQHK',CLASS=A,MSGCLASS=X"

const (
	printLogMap = "CSQJU004"
	// maxColumns is the last column of a JCL statement. Column 72 would continue it.
	maxColumns = 71
	// jobValue matches a JCL value: a word, a string, or a list of those in parentheses.
	// It excludes symbols other than the user ID, because they could expand to anything.
	jobValue = `(?:[A-Z0-9@#$.-]+|&SYSUID|'[\x20-\x25\x28-\x7e]*'|\((?:[A-Z0-9@#$.,-]|'[\x20-\x25\x28-\x7e]*')*\))`
	// jobKeyword matches the allowed keywords. Others could delay the job (TYPRUN), or put
	// a password into it.
	jobKeyword = `(?:CLASS|MSGCLASS|NOTIFY|PRTY|REGION|SCHENV|TIME)=`
	dataSet    = `'([A-Z0-9@#$.-]+)'`
)

var (
	// jobCardPattern matches the accounting information and the programmer's name, which
	// are optional, and then keyword parameters. Each ends with a comma.
	jobCardPattern = lazyregexp.New(`^(?:` + jobValue + `,|` + jobValue + `?,` + jobValue + `,)?(?:` + jobKeyword + jobValue + `,)*$`)
	jobParameter   = lazyregexp.New(`,?(?:` + jobKeyword + `)?` + jobValue + `,`)
	namePattern    = lazyregexp.New(`^[A-Z@#$][A-Z0-9@#$]{0,7}$`)
	systemPattern  = lazyregexp.New(`^[A-Z0-9@#$]{1,8}$`)

	// listcatPattern matches one LISTCAT. Every line but the last ends in a hyphen, which
	// continues the command.
	listcatPattern = lazyregexp.New(`^LISTCAT (?:[A-Z0-9@#$.*'() -]+ -\n)*[A-Z0-9@#$.*'() -]*[A-Z)]$`)
	deletePattern  = lazyregexp.New(`^DELETE ` + dataSet + `(?: NONVSAM)? NOPURGE$`)
	migratePattern = lazyregexp.New(`^HMIGRATE ` + dataSet + ` WAIT$`)

	idcamsEnd  = lazyregexp.New(`IDC0002I `)
	logMapEnd  = lazyregexp.New(`CSQJ200I |CHECKPOINT QUEUE`) // either follows the log tables
	migrateEnd = lazyregexp.New(`READY`)                      // the prompt of TSO; the catalog shows the result
)

// stopAtFailure follows a DELETE. IDCAMS ignores the rest of its input after condition code 16.
const stopAtFailure = " IF LASTCC > 0 THEN SET MAXCC = 16"

// job has steps that all read, or all modify.
type job struct {
	name     string
	text     string // the first command
	jcl      string
	steps    []step
	modifies bool
}

// step is one run of a program.
type step struct {
	text       string // the first command
	program    string
	statements []string           // the DD statements
	input      []string           // the in-stream data of the last one
	output     string             // the DD name of the program's output
	end        *lazyregexp.Regexp // matches the message that the program prints last
	system     string             // where it must run, or ""
	modifies   bool
}

func stepName(index int) string { return fmt.Sprint("RUN", index+1) }

// newJobName returns a random name. JES2 does not run jobs of the same name concurrently,
// and only the name identifies a job whose submission got no response.
func newJobName() string { return "MQHK" + rand.Text()[:4] }

// modifyPrefix returns the first six characters of the names of the jobs that modify a
// target. No name from newJobName has such a digit. Two targets rarely share a prefix, and
// canceling the other's queued job only postpones its action.
func modifyPrefix(target string) string {
	sum := crc32.ChecksumIEEE([]byte(target))
	return fmt.Sprintf("MQHK%c%c", "0189"[sum%4], 'A'+sum/4%26)
}

// buildJob returns the job that runs commands for a member. DELETE commands share a step, which
// ends at the first failure. Any other command has its own.
func (s Settings) buildJob(name string, language mq.Language, member string, texts ...string) (job, error) {
	var steps []step
	for _, text := range texts {
		next, err := s.buildStep(language, member, text)
		if err != nil {
			return job{}, err
		}
		if len(steps) > 0 && language == mq.IDCAMS && next.modifies {
			steps[0].input = append(steps[0].input, stopAtFailure, next.input[0])
		} else {
			steps = append(steps, next)
		}
	}
	return s.joinSteps(name, steps)
}

// buildStep accepts only the commands that mqhk needs. All steps come from here.
func (s Settings) buildStep(language mq.Language, member, text string) (step, error) {
	// In-stream lines start with a blank, so none can be read as JCL or as the delimiter.
	input := []string{" " + strings.ReplaceAll(text, "\n", "\n ")}
	switch {
	case language == mq.IDCAMS && (listcatPattern.MatchString(text) || namesDataSet(deletePattern, text)):
		return step{
			text: text, program: "IDCAMS", input: input, output: "SYSPRINT", end: idcamsEnd, modifies: deletePattern.MatchString(text),
			statements: []string{"//SYSPRINT DD SYSOUT=*", "//SYSIN    DD *"},
		}, nil
	case language == mq.TSO && namesDataSet(migratePattern, text):
		return step{
			text: text, program: "IKJEFT1A", input: input, output: "SYSTSPRT", end: migrateEnd, modifies: true,
			statements: []string{"//SYSTSPRT DD SYSOUT=*", "//SYSTSIN  DD *"},
		}, nil
	case language == mq.Job && text == printLogMap:
		bsds, system, err := s.memberSettings(member)
		if err != nil {
			return step{}, err
		} else if bsds == "" {
			return step{}, fmt.Errorf(`the BSDS of %s is not configured; set "bsds" in connection "zosmf"`, member)
		}
		statements := []string{
			"//STEPLIB  DD DISP=SHR,DSN=" + s.Libraries + ".SCSQANLE",
			"//         DD DISP=SHR,DSN=" + s.Libraries + ".SCSQAUTH",
			"//SYSPRINT DD SYSOUT=*",
			"//SYSUT1   DD DISP=SHR,DSN=" + bsds,
		}
		return step{text: text, program: printLogMap, statements: statements, output: "SYSPRINT", end: logMapEnd, system: system}, nil
	}
	return step{}, fmt.Errorf("%s %.80q cannot be submitted as a job", language, text)
}

// joinSteps returns a job that runs on the system of its first step. A step runs whatever the
// condition codes of the earlier ones are, but not after an abend or a JCL error.
func (s Settings) joinSteps(name string, steps []step) (job, error) {
	card := s.JobCard + ","
	if !namePattern.MatchString(name) || !jobCardPattern.MatchString(card) {
		return job{}, fmt.Errorf(`"job_card" must have the form %s, with no other keywords than CLASS, MSGCLASS, NOTIFY, PRTY, REGION, SCHENV and TIME`, DefaultJobCard)
	}
	parameters := jobParameter.FindAllString(card, -1)
	if system := steps[0].system; system != "" {
		parameters = append(parameters, "SYSTEM="+system+",")
	}
	lines := []string{"//" + name + " JOB " + strings.TrimSuffix(strings.Join(parameters, "\n//             "), ",")}
	for i, step := range steps {
		lines = append(lines, fmt.Sprintf("//%-8s EXEC PGM=%s", stepName(i), step.program))
		lines = append(lines, step.statements...)
		if len(step.input) > 0 {
			lines = append(lines, strings.Join(step.input, "\n"), "/*")
		}
	}
	j := job{name: name, text: steps[0].text, jcl: strings.Join(lines, "\n") + "\n", steps: steps, modifies: steps[0].modifies}
	for line := range strings.SplitSeq(j.jcl, "\n") {
		if len(line) > maxColumns {
			return job{}, fmt.Errorf(`the line %q of the job is longer than %d columns; shorten the command or "job_card"`, line, maxColumns)
		}
	}
	return j, nil
}

// namesDataSet reports whether text matches the pattern and the captured name is valid.
func namesDataSet(pattern *lazyregexp.Regexp, text string) bool {
	match := pattern.FindStringSubmatch(text)
	return len(match) > 1 && isDataSetName(match[1])
}

func isDataSetName(name string) bool {
	_, err := idcams.Quote(name)
	return err == nil
}

// memberSettings returns a member's BSDS and system, each "" if it is not configured. It
// validates them and the prefix of the libraries.
func (s Settings) memberSettings(member string) (bsds, system string, err error) {
	if !isDataSetName(s.Libraries + ".SCSQAUTH") {
		return "", "", fmt.Errorf(`"hlq": %q is not a data set prefix`, s.Libraries)
	}
	lookUp := func(setting string, values []string, isValid func(string) bool) (string, error) {
		all, err := collector.ByMember([]string{member}, values)
		name := strings.Join(all[member], ", ")
		if err != nil {
			return "", fmt.Errorf("%q: %w", setting, err)
		} else if len(all[member]) > 0 && !isValid(name) {
			return "", fmt.Errorf("%q must give one valid name for %s, not %q", setting, member, name)
		}
		return name, nil
	}
	bsds, err = lookUp("bsds", s.BSDS, isDataSetName)
	if err != nil {
		return "", "", err
	}
	system, err = lookUp("member_systems", s.MemberSystems, systemPattern.MatchString)
	return bsds, system, err
}

func (s Settings) validate(target mq.Target) error {
	members := target.Members
	if len(members) == 0 {
		members = []string{target.Name}
	}
	for _, member := range members {
		if _, _, err := s.memberSettings(member); err != nil {
			return err
		}
	}
	for _, value := range slices.Concat(s.BSDS, s.MemberSystems) {
		if member, _, ok := strings.Cut(value, "="); ok && !target.Owns(member) {
			return fmt.Errorf(`%q in "bsds" or "member_systems": %s is not a member of %s; correct the name or add it to "members"`, value, member, target.Name)
		}
	}
	_, err := s.buildJob(newJobName(), mq.IDCAMS, target.Name, "LISTCAT ALL")
	return err
}
