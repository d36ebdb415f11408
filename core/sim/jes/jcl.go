// Package jes simulates batch jobs on z/OS, as the job entry subsystem (JES) runs them. It
// parses a subset of JCL (job control language), and runs a few utilities on an estate.
//
// A job is a sequence of steps. Each step begins with an EXEC statement that names a
// program. The DD (data definition) statements after it name the program's inputs and
// outputs; "in-stream data" is input that is written in the job itself. A procedure (PROC
// ... PEND) is a reusable sequence of steps, and a symbol (&NAME) is a variable, defined
// by SET or as a procedure's parameter.
package jes

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// Limits of JCL ("z/OS MVS JCL Reference").
const (
	lastColumn = 71 // of a statement
	maxSteps   = 255
	maxValue   = 255 // characters in the value of a parameter
)

// Job is a parsed job.
type Job struct {
	Name   string
	Params map[string]string // the NAME=value parameters
	Steps  []Step
}

// Step is one EXEC PGM statement with its DD statements.
type Step struct {
	Name, Program, Parm string
	DDs                 []DD
	cond                string
}

// DD is a DD statement for in-stream data, a data set, a spool file or a z/OS UNIX file.
type DD struct {
	Name    string
	Params  map[string]string // the NAME=value parameters
	Records []string          // in-stream data
}

// DD returns the DD statement with the given name.
func (s Step) DD(name string) (DD, bool) {
	for _, d := range s.DDs {
		if d.Name == name {
			return d, true
		}
	}
	return DD{}, false
}

// dataSet returns the name of the data set that a DD statement allocates, or "".
func (s Step) dataSet(ddName string) string {
	d, _ := s.DD(ddName)
	return cmp.Or(d.Params["DSN"], d.Params["DSNAME"])
}

// Bypassed reports whether the step's COND parameter prevents it from running. codes has
// the condition codes of the earlier steps, and abended is set if one ended abnormally.
func (s Step) Bypassed(codes []int, abended bool) bool {
	for _, test := range condTest.FindAllStringSubmatch(s.cond, -1) {
		n, _ := strconv.Atoi(test[1])
		if slices.ContainsFunc(codes, func(code int) bool { return compare(n, test[2], code) }) {
			return true
		}
	}
	return !strings.Contains(s.cond, "EVEN") && abended != strings.Contains(s.cond, "ONLY")
}

// compare evaluates a comparison of JCL or IDCAMS.
func compare(a int, operator string, b int) bool {
	return map[string]bool{
		"EQ": a == b, "NE": a != b, "GT": a > b, "GE": a >= b, "LT": a < b, "LE": a <= b,
		"=": a == b, ">": a > b, ">=": a >= b, "<": a < b, "<=": a <= b,
	}[operator]
}

// statement is a JCL statement with its continuation lines and in-stream data.
type statement struct {
	line             int
	name, kind, text string // as in "//NAME KIND TEXT"; kind is JOB, EXEC, DD, PROC, PEND or SET
	records          []string
}

var (
	// statementPattern matches "//STEP1 EXEC PGM=IDCAMS" and captures name, kind and text.
	statementPattern = lazyregexp.New(`^//(\S*) +(JOB|EXEC|DD|PROC|PEND|SET)(?: +(\S.*))?$`)
	// namePattern matches a name of up to eight characters, such as STEP1.
	namePattern = lazyregexp.New(`^[A-Z@#$][A-Z0-9@#$]{0,7}$`)
	// ddNamePattern matches SYSIN or STEP1.SYSIN.
	ddNamePattern = lazyregexp.New(`^([A-Z@#$][A-Z0-9@#$]{0,7}\.)?[A-Z@#$][A-Z0-9@#$]{0,7}$`)
	// symbolPattern matches &QMGR, including a period that ends it, and captures QMGR.
	symbolPattern = lazyregexp.New(`&([A-Z@#$][A-Z0-9@#$]{0,7})\.?`)
	// paramPattern matches a leading PGM=IDCAMS, PARM='A B', DISP=(NEW,KEEP) or DUMMY and
	// captures the name, if any, and the value.
	paramPattern = lazyregexp.New(`^(?:([A-Z][A-Z0-9]*)=)?((?:'[^']*'|\((?:\([^()]*\)|[^()])*\)|[^',()])*)(?:,|$)`)
	// operandsPattern matches up to the first blank outside apostrophes. A comment follows.
	operandsPattern = lazyregexp.New(`^(?:'[^']*'|[^ ])*`)
	// condTest matches a test of the COND parameter, such as (0,NE).
	condTest = lazyregexp.New(`\((\d{1,4}),(EQ|NE|GT|GE|LT|LE)\)`)
	// condPattern matches the supported COND parameters: tests without a step name.
	condPattern = lazyregexp.New(`^\(?(?:(?:` + condTest.String() + `|EVEN|ONLY),?)*\)?$`)
)

// parseStatements splits JCL into statements.
func parseStatements(text string) ([]statement, error) {
	var all []statement
	inData := false
	continued := false
	for i, record := range strings.Split(strings.TrimSuffix(text, "\n"), "\n") {
		row := strings.TrimRight(record[:min(len(record), lastColumn+1)], " ") // columns 73 to 80 hold a sequence number
		inData = inData && !strings.HasPrefix(row, "//") && !strings.HasPrefix(row, "/*")
		switch {
		case inData:
			all[len(all)-1].records = append(all[len(all)-1].records, record)
			continue
		case strings.HasPrefix(row, "//*"), strings.HasPrefix(row, "/*"), row == "//": // a comment, the end of data or of a job
			continue
		case len(row) > lastColumn:
			return nil, fmt.Errorf("line %d has more than %d columns: %s", i+1, lastColumn, row)
		case continued: // the text must start in column 16 or earlier
			rest := strings.TrimLeft(strings.TrimPrefix(row, "//"), " ")
			if !strings.HasPrefix(row, "// ") || len(row)-len(rest) > 15 {
				return nil, fmt.Errorf("line %d is not a valid continuation", i+1)
			}
			all[len(all)-1].text += operandsPattern.FindString(rest)
		default:
			parts := statementPattern.FindStringSubmatch(row)
			if parts == nil {
				return nil, fmt.Errorf("line %d is not a supported JCL statement: %q", i+1, row)
			}
			all = append(all, statement{line: i + 1, name: parts[1], kind: parts[2], text: operandsPattern.FindString(parts[3])})
		}
		stmt := all[len(all)-1]
		continued = strings.HasSuffix(stmt.text, ",")
		inData = !continued && stmt.kind == "DD" && strings.HasPrefix(stmt.text+",", "*,")
	}
	if continued {
		return nil, errors.New("the last statement ends with a comma")
	}
	return all, nil
}

// jobBuilder assembles statements into a job.
type jobBuilder struct {
	job         *Job
	symbols     map[string]string
	procs       map[string][]statement // including the PROC statement
	currentProc string                 // the procedure being read
}

// Parse parses one or more jobs. user is the value of the symbol &SYSUID.
func Parse(text, user string) ([]Job, error) {
	statements, err := parseStatements(text)
	if err != nil {
		return nil, err
	}
	if len(statements) == 0 || statements[0].kind != "JOB" {
		return nil, errors.New("the first statement is not a JOB statement")
	}
	var jobs []Job
	var builder *jobBuilder
	for _, stmt := range statements {
		if stmt.kind == "JOB" {
			if !namePattern.MatchString(stmt.name) {
				return nil, fmt.Errorf("line %d: invalid job name %q", stmt.line, stmt.name)
			}
			jobs = append(jobs, Job{Name: stmt.name})
			builder = &jobBuilder{job: &jobs[len(jobs)-1], symbols: map[string]string{"SYSUID": user}, procs: map[string][]statement{}}
		}
		if err := builder.add(stmt); err != nil {
			return nil, fmt.Errorf("line %d: %w", stmt.line, err)
		}
		if len(builder.job.Steps) > maxSteps {
			return nil, fmt.Errorf("job %s has more than %d steps", builder.job.Name, maxSteps)
		}
	}
	return jobs, nil
}

// add adds a statement to the job, or to the procedure that is being defined.
func (r *jobBuilder) add(stmt statement) (err error) {
	switch {
	case stmt.kind == "JOB":
		r.job.Params, err = r.parseParams(stmt.text, true)
		return err
	case stmt.kind == "PROC":
		r.currentProc = stmt.name
		r.procs[stmt.name] = []statement{stmt}
	case stmt.kind == "PEND":
		r.currentProc = ""
	case r.currentProc != "":
		r.procs[r.currentProc] = append(r.procs[r.currentProc], stmt)
	case stmt.kind == "SET":
		params, err := r.parseParams(stmt.text, false)
		maps.Copy(r.symbols, params)
		return err
	case stmt.kind == "EXEC":
		return r.addSteps(stmt)
	default:
		return r.addDD(stmt)
	}
	return nil
}

// addSteps handles an EXEC statement. It adds one step, or all steps of a procedure.
func (r *jobBuilder) addSteps(stmt statement) error {
	if stmt.name != "" && !namePattern.MatchString(stmt.name) {
		return fmt.Errorf("invalid step name %q", stmt.name)
	}
	procName, rest, _ := strings.Cut(stmt.text, ",")
	if strings.HasPrefix(stmt.text, "PGM=") {
		return r.addStep(stmt.name, stmt.text)
	}
	body := r.procs[procName]
	if body == nil {
		return fmt.Errorf("unknown procedure %s", procName)
	}
	args, err := r.parseParams(rest, false)
	if err != nil {
		return err
	}
	// The arguments of the call override the job's symbols until the procedure ends.
	outer := r.symbols
	defer func() { r.symbols = outer }()
	r.symbols = maps.Clone(outer)
	for name, value := range args {
		if !strings.Contains(body[0].text, name+"=") {
			return fmt.Errorf("procedure %s has no parameter %s", procName, name)
		}
		r.symbols[name] = value
	}
	for _, inner := range body[1:] {
		if inner.kind == "EXEC" {
			err = r.addStep(stmt.name+"."+inner.name, inner.text)
		} else {
			err = r.addDD(inner)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// addStep adds a step that runs a program.
func (r *jobBuilder) addStep(name, text string) error {
	params, err := r.parseParams(text, false)
	if !condPattern.MatchString(params["COND"]) {
		return fmt.Errorf("unsupported COND=%s", params["COND"])
	}
	r.job.Steps = append(r.job.Steps, Step{Name: name, Program: params["PGM"], Parm: params["PARM"], cond: params["COND"]})
	return err
}

// addDD adds a DD statement to the current step. If its name has the form STEP.NAME, it
// is added to that step of the latest procedure call instead.
func (r *jobBuilder) addDD(stmt statement) error {
	// Program libraries are not simulated. A DD without a name adds to the previous DD.
	if stmt.name == "JOBLIB" || stmt.name == "STEPLIB" || stmt.name == "" && stmt.records == nil {
		return nil
	}
	if !ddNamePattern.MatchString(stmt.name) {
		return fmt.Errorf("invalid DD name %q", stmt.name)
	}
	if len(r.job.Steps) == 0 {
		return fmt.Errorf("DD %s precedes the first step", stmt.name)
	}
	first, _, _ := strings.Cut(stmt.text, ",")
	params, err := r.parseParams(stmt.text, first == "*" || first == "DUMMY")
	if err != nil {
		return err
	}
	i := len(r.job.Steps) - 1
	stepName, name, qualified := strings.Cut(stmt.name, ".")
	if qualified {
		for i >= 0 && !strings.HasSuffix(r.job.Steps[i].Name, "."+stepName) {
			i--
		}
	} else {
		name = stmt.name
	}
	if i < 0 {
		return fmt.Errorf("unknown step %s", stepName)
	}
	r.job.Steps[i].DDs = append(r.job.Steps[i].DDs, DD{name, params, stmt.records})
	return nil
}

// parseParams parses comma-separated NAME=value parameters and substitutes symbols. If
// positional is set, parameters without a name are allowed, and ignored.
func (r *jobBuilder) parseParams(text string, positional bool) (map[string]string, error) {
	params := map[string]string{}
	for text != "" {
		parts := paramPattern.FindStringSubmatch(text)
		if len(parts) == 0 || parts[1] == "" && !positional {
			return nil, fmt.Errorf("invalid parameters %q", text)
		}
		missing := ""
		params[parts[1]] = symbolPattern.ReplaceAllStringFunc(strings.Trim(parts[2], "'"), func(name string) string {
			value, ok := r.symbols[symbolPattern.FindStringSubmatch(name)[1]]
			if !ok {
				missing = name
			}
			return value
		})
		if len(params[parts[1]]) > maxValue {
			return nil, fmt.Errorf("the value of %s has more than %d characters", parts[1], maxValue)
		}
		if missing != "" && parts[1] != "" {
			return nil, fmt.Errorf("the symbol %s has no value", missing)
		}
		text = text[len(parts[0]):]
	}
	delete(params, "")
	return params, nil
}
