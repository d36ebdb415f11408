package jobtest

import (
	"fmt"
	"regexp"
	"strings"
)

// This file parses the subset of JCL that the collector generates. A job is a sequence of
// steps. Each step begins with an EXEC statement that names a program. The DD (data
// definition) statements after it name the program's inputs and outputs; "in-stream data"
// is input that is written in the job itself. A procedure (PROC ... PEND) is a reusable
// sequence of steps, and a symbol (&NAME) is a variable, defined by SET or as a
// procedure's parameter.

// Limits of JCL ("z/OS MVS JCL Reference").
const (
	lastColumn = 71 // of a statement
	recordSize = 80 // characters in a line of in-stream data
	maxSteps   = 255
)

// job is a parsed job.
type job struct {
	name  string
	steps []step
}

// step is one EXEC PGM statement with its DD statements.
type step struct {
	name, program, parm string
	runsAfterAbend      bool // COND=EVEN: the step runs even if an earlier one ended abnormally
	dds                 []dd
}

// dd is a DD statement for in-stream data, a data set or a z/OS UNIX file.
type dd struct {
	name    string
	params  map[string]string // the NAME=value parameters
	records []string          // in-stream data
}

// dd returns the DD statement with the given name.
func (s step) dd(name string) (dd, bool) {
	for _, d := range s.dds {
		if d.name == name {
			return d, true
		}
	}
	return dd{}, false
}

// statement is a JCL statement with its continuation lines and in-stream data.
type statement struct {
	line             int
	name, kind, text string // as in "//NAME KIND TEXT"; kind is JOB, EXEC, DD, PROC, PEND or SET
	records          []string
}

var (
	// statementPattern matches "//STEP1 EXEC PGM=IDCAMS" and captures name, kind and text.
	statementPattern = regexp.MustCompile(`^//(\S*) +(JOB|EXEC|DD|PROC|PEND|SET)(?: +(\S.*))?$`)
	// namePattern matches a name of up to eight characters, such as STEP1.
	namePattern = regexp.MustCompile(`^[A-Z@#$][A-Z0-9@#$]{0,7}$`)
	// ddNamePattern matches SYSIN or STEP1.SYSIN.
	ddNamePattern = regexp.MustCompile(`^([A-Z@#$][A-Z0-9@#$]{0,7}\.)?[A-Z@#$][A-Z0-9@#$]{0,7}$`)
	// symbolPattern matches &QMGR, including a period that ends it, and captures QMGR.
	symbolPattern = regexp.MustCompile(`&([A-Z@#$][A-Z0-9@#$]{0,7})\.?`)
	// paramPattern matches a leading PGM=IDCAMS, PARM='A B' or DISP=(NEW,KEEP) and captures
	// the name and the value.
	paramPattern = regexp.MustCompile(`^([A-Z]+)=('[^']*'|\([^()]*\)|[^',()]*)(?:,|$)`)
)

// parseStatements splits JCL into statements.
func parseStatements(text string) ([]statement, error) {
	var all []statement
	rows := strings.Split(strings.TrimSuffix(text, "\n"), "\n")
	for i := 0; i < len(rows); i++ {
		row := rows[i]
		switch {
		case len(row) > lastColumn:
			return nil, fmt.Errorf("line %d has %d columns: %s", i+1, len(row), row)
		case strings.HasPrefix(row, "//*"), row == "//": // a comment, or the end of a job
			continue
		}
		parts := statementPattern.FindStringSubmatch(row)
		if parts == nil {
			return nil, fmt.Errorf("line %d is not a JCL statement: %q", i+1, row)
		}
		stmt := statement{line: i + 1, name: parts[1], kind: parts[2], text: parts[3]}
		// A statement that ends with a comma continues on the next line, whose text must
		// start in column 16 or earlier.
		for strings.HasSuffix(stmt.text, ",") && i+1 < len(rows) {
			i++
			rest, ok := strings.CutPrefix(rows[i], "// ")
			indent := len(rows[i]) - len(strings.TrimLeft(rest, " "))
			if !ok || indent > 15 || len(rows[i]) > lastColumn {
				return nil, fmt.Errorf("line %d is not a valid continuation of line %d", i+1, i)
			}
			stmt.text += strings.TrimLeft(rest, " ")
		}
		// DD * is followed by in-stream data, up to a line "/*".
		if stmt.kind == "DD" && (stmt.text == "*" || strings.HasPrefix(stmt.text, "*,")) {
			for i++; i < len(rows) && rows[i] != "/*" && !strings.HasPrefix(rows[i], "//"); i++ {
				if len(rows[i]) > recordSize {
					return nil, fmt.Errorf("record in line %d has %d characters", i+1, len(rows[i]))
				}
				stmt.records = append(stmt.records, rows[i])
			}
			if i == len(rows) || rows[i] != "/*" {
				return nil, fmt.Errorf("unterminated in-stream data after line %d", stmt.line)
			}
		}
		all = append(all, stmt)
	}
	return all, nil
}

// jobBuilder assembles statements into a job.
type jobBuilder struct {
	job         job
	symbols     map[string]string
	procs       map[string][]statement // including the PROC statement
	currentProc string                 // the procedure being read
}

// parseJobs parses one or more jobs.
func parseJobs(text string) ([]job, error) {
	statements, err := parseStatements(text)
	if err != nil {
		return nil, err
	}
	var jobs []job
	var builder *jobBuilder
	for _, stmt := range statements {
		if stmt.kind == "JOB" {
			if !namePattern.MatchString(stmt.name) {
				return nil, fmt.Errorf("line %d: invalid job name %q", stmt.line, stmt.name)
			}
			if builder != nil {
				jobs = append(jobs, builder.job)
			}
			builder = &jobBuilder{job: job{name: stmt.name}, symbols: map[string]string{}, procs: map[string][]statement{}}
			continue
		}
		if builder == nil {
			return nil, fmt.Errorf("line %d precedes the JOB statement", stmt.line)
		}
		if err := builder.add(stmt); err != nil {
			return nil, fmt.Errorf("line %d: %w", stmt.line, err)
		}
		if len(builder.job.steps) > maxSteps {
			return nil, fmt.Errorf("job %s has more than %d steps", builder.job.name, maxSteps)
		}
	}
	return append(jobs, builder.job), nil
}

// add adds a statement to the job, or to the procedure that is being defined.
func (r *jobBuilder) add(stmt statement) error {
	switch {
	case stmt.kind == "PROC":
		r.currentProc, r.procs[stmt.name] = stmt.name, []statement{stmt}
	case stmt.kind == "PEND":
		r.currentProc = ""
	case r.currentProc != "":
		r.procs[r.currentProc] = append(r.procs[r.currentProc], stmt)
	case stmt.kind == "SET":
		params, err := r.parseParams(stmt.text)
		if err != nil {
			return err
		}
		for name, value := range params {
			r.symbols[name] = value
		}
	case stmt.kind == "EXEC":
		return r.addSteps(stmt)
	default:
		return r.addDD(stmt)
	}
	return nil
}

// addSteps handles an EXEC statement. It adds one step, or all steps of a procedure.
func (r *jobBuilder) addSteps(stmt statement) error {
	if !namePattern.MatchString(stmt.name) {
		return fmt.Errorf("invalid step name %q", stmt.name)
	}
	procName, rest, _ := strings.Cut(stmt.text, ",")
	if strings.HasPrefix(stmt.text, "PGM=") {
		params, err := r.parseParams(stmt.text)
		r.job.steps = append(r.job.steps, step{name: stmt.name, program: params["PGM"], parm: params["PARM"], runsAfterAbend: params["COND"] == "EVEN"})
		return err
	}
	body := r.procs[procName]
	if body == nil {
		return fmt.Errorf("unknown procedure %s", procName)
	}
	args, err := r.parseParams(rest)
	if err != nil {
		return err
	}
	// The arguments of the call override the job's symbols until the procedure ends.
	outer := r.symbols
	defer func() { r.symbols = outer }()
	r.symbols = map[string]string{}
	for name, value := range outer {
		r.symbols[name] = value
	}
	for name, value := range args {
		if !strings.Contains(body[0].text, name+"=") {
			return fmt.Errorf("procedure %s has no parameter %s", procName, name)
		}
		r.symbols[name] = value
	}
	for _, inner := range body[1:] {
		if inner.kind == "EXEC" {
			inner.name = stmt.name + "." + inner.name
			params, err := r.parseParams(inner.text)
			if err != nil {
				return err
			}
			r.job.steps = append(r.job.steps, step{name: inner.name, program: params["PGM"], parm: params["PARM"], runsAfterAbend: params["COND"] == "EVEN"})
			continue
		}
		if err := r.addDD(inner); err != nil {
			return err
		}
	}
	return nil
}

// addDD adds a DD statement to the current step. If its name has the form STEP.NAME, it
// is added to that step of the latest procedure call instead.
func (r *jobBuilder) addDD(stmt statement) error {
	if stmt.name == "" { // a DD without a name adds a data set to the previous DD; it is ignored
		return nil
	}
	if !ddNamePattern.MatchString(stmt.name) {
		return fmt.Errorf("invalid DD name %q", stmt.name)
	}
	if len(r.job.steps) == 0 {
		return fmt.Errorf("DD %s precedes the first step", stmt.name)
	}
	text := stmt.text
	if strings.HasPrefix(text, "*") {
		text = strings.TrimPrefix(strings.TrimPrefix(text, "*"), ",")
	}
	if text == "DUMMY" {
		text = ""
	}
	params, err := r.parseParams(text)
	if err != nil {
		return err
	}
	i := len(r.job.steps) - 1
	stepName, name, qualified := strings.Cut(stmt.name, ".")
	if qualified {
		for i >= 0 && !strings.HasSuffix(r.job.steps[i].name, "."+stepName) {
			i--
		}
	} else {
		name = stmt.name
	}
	if i < 0 {
		return fmt.Errorf("unknown step %s", stepName)
	}
	r.job.steps[i].dds = append(r.job.steps[i].dds, dd{name, params, stmt.records})
	return nil
}

// parseParams parses comma-separated NAME=value parameters and substitutes symbols.
func (r *jobBuilder) parseParams(text string) (map[string]string, error) {
	params := map[string]string{}
	for text != "" {
		parts := paramPattern.FindStringSubmatch(text)
		if parts == nil {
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
		if missing != "" {
			return nil, fmt.Errorf("the symbol %s has no value", missing)
		}
		text = text[len(parts[0]):]
	}
	return params, nil
}
