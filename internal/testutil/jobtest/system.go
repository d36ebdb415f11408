package jobtest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim/jes"
)

// Failure is a fault to inject into the step that answers a query.
type Failure uint8

// Injectable failures.
const (
	Abend        Failure = iota + 1 // the program ends abnormally without output, as when a library is missing
	NotConnected                    // CSQUTIL cannot connect
	Refused                         // the command is not authorized
	Truncated                       // the output stops halfway
)

// System is a fake z/OS system that runs the jobs of the collector. A job is written in
// JCL (job control language) and consists of steps. Each step runs one program, and its
// DD statements name the program's files: SYSUT1 is the input of a copy, SYSUT2 its
// output, and SYSPRINT the report of a utility.
type System struct {
	// Group describes the queue-sharing group and its data sets.
	Group zos.Group
	// Querier supplies the group's responses.
	Querier mq.Querier
	// Now is the system time.
	Now time.Time
	// Failures maps a query's transcript header, without the ">>> " prefix, to the
	// failure to inject into its step.
	Failures map[string]Failure
	// Files holds the z/OS UNIX files by path.
	Files map[string][]byte
	// ConditionCodes holds the highest condition code (exit status) of each submitted
	// job.
	ConditionCodes []int
}

// ErrAllocation reports the JCL error for a data set that cannot be allocated.
var ErrAllocation = errors.New("JCL error: not allocated")

// Submit runs the jobs in order.
func (s *System) Submit(ctx context.Context, jcl string) error {
	jobs, err := parseJobs(jcl)
	if err != nil {
		return err
	}
	if s.Files == nil {
		s.Files = map[string][]byte{}
	}
	for _, j := range jobs {
		r := jobRun{System: s, ctx: ctx}
		for _, step := range j.Steps {
			if step.Bypassed(nil, r.abended) {
				continue
			}
			if err := r.runStep(step); err != nil {
				return fmt.Errorf("job %s, step %s: %w", j.Name, step.Name, err)
			}
		}
		s.ConditionCodes = append(s.ConditionCodes, r.code)
	}
	return nil
}

// parseJobs parses JCL, and rejects a line whose end z/OS would ignore.
func parseJobs(jcl string) ([]jes.Job, error) {
	for line := range strings.SplitSeq(jcl, "\n") {
		if len(line) > recordSize || strings.HasPrefix(line, "//") && len(line) > statementSize {
			return nil, fmt.Errorf("line has %d columns: %s", len(line), line)
		}
	}
	return jes.Parse(jcl, "MQADM")
}

// Programs returns the programs that the jobs call, in order, without running them.
func Programs(jcl string) ([]string, error) {
	jobs, err := parseJobs(jcl)
	var programs []string
	for _, j := range jobs {
		for _, s := range j.Steps {
			programs = append(programs, s.Program)
		}
	}
	return programs, err
}

// jobRun is the state of a running job.
type jobRun struct {
	*System
	ctx     context.Context
	header  string // the last transcript header written, which identifies the current query
	code    int    // the highest condition code so far
	abended bool   // a step has ended abnormally
}

// runStep runs one step's program, injects any failure, and appends the output to the
// step's output file. Each fake program reads the step's DD statements, which name its inputs
// (SYSIN is the standard input), and returns its output lines and condition code (exit status).
func (r *jobRun) runStep(s jes.Step) error {
	programs := map[string]func(jes.Step) ([]string, int, error){
		"IEBGENER": r.iebgener, "BPXBATCH": r.bpxbatch, "CSQUTIL": r.csqutil, "CSQJU004": r.csqju004, "IDCAMS": r.idcams,
	}
	program := programs[s.Program]
	if program == nil {
		return fmt.Errorf("unknown program %s", s.Program)
	}
	outputDD := map[string]string{"IEBGENER": "SYSUT2", "BPXBATCH": "STDOUT"}[s.Program]
	if outputDD == "" {
		outputDD = "SYSPRINT"
	}
	output, ok := s.DD(outputDD)
	if !ok {
		return fmt.Errorf("%s is missing", outputDD)
	}
	if err := r.open(output); err != nil {
		return err
	}
	input, _ := s.DD("SYSUT1")
	// Failures apply only to a step that writes the response to a query: one that runs a
	// utility or copies a data set (DSN). Other steps write text such as a header.
	writesResponse := outputDD == "SYSPRINT" || input.Params["DSN"] != ""
	if r.Failures[r.header] == Abend && writesResponse {
		r.abended = true
		return nil
	}
	lines, code, err := program(s)
	if err != nil {
		return err
	}
	if r.Failures[r.header] == Truncated && writesResponse {
		lines = lines[:len(lines)/2]
	}
	r.code = max(r.code, code)
	var b bytes.Buffer
	for _, line := range lines {
		b.WriteString(line + "\n")
	}
	r.Files[output.Params["PATH"]] = append(r.Files[output.Params["PATH"]], b.Bytes()...)
	return nil
}

// open checks that the z/OS UNIX file of a DD statement can be created or appended to,
// and creates it if requested. The values of PATHOPTS correspond to the flags of open(2):
// OWRONLY is O_WRONLY, and so on.
func (r *jobRun) open(output jes.DD) error {
	path := output.Params["PATH"]
	options := strings.Split(strings.Trim(output.Params["PATHOPTS"], "()"), ",")
	_, exists := r.Files[path]
	switch {
	case !strings.HasPrefix(path, "/"):
		return fmt.Errorf("invalid path %q", path)
	case !slices.Contains(options, "OWRONLY"):
		return fmt.Errorf("%s is not opened for writing", path)
	case slices.Contains(options, "OEXCL") && slices.Contains(options, "OCREAT"):
		if exists {
			return fmt.Errorf("%s already exists: %w", path, ErrAllocation)
		}
		r.Files[path] = nil
	case !exists:
		return fmt.Errorf("%s does not exist: %w", path, ErrAllocation)
	case !slices.Contains(options, "OAPPEND"):
		return fmt.Errorf("%s would be overwritten", path)
	}
	return nil
}

// iebgener fakes IEBGENER, which copies the input SYSUT1 as fixed-length records. The
// input is either in-stream data, such as a transcript header, or a data set. The content
// of a data set is the response to the query in the current header.
func (r *jobRun) iebgener(s jes.Step) ([]string, int, error) {
	from, ok := s.DD("SYSUT1")
	if !ok {
		return nil, 0, errors.New("SYSUT1 is missing")
	}
	if name := from.Params["DSN"]; name != "" {
		language, rest, _ := strings.Cut(r.header, " ")
		member, query, _ := strings.Cut(rest, ":")
		response, err := r.Querier.Query(r.ctx, mq.Query{Language: mq.Language(language), QueueManager: member, Text: strings.TrimSpace(query)})
		var lines []string
		for line := range strings.Lines(string(response.Body)) {
			lines = append(lines, fmt.Sprintf("%-*s", printWidth, strings.TrimSuffix(line, "\n")))
		}
		return lines, 0, err
	}
	var lines []string
	for _, record := range from.Records {
		lines = append(lines, fmt.Sprintf("%-*s", recordSize, record))
		if header, ok := strings.CutPrefix(record, ">>> "); ok {
			r.header = header
		}
	}
	return lines, 0, nil
}

// bpxbatch fakes BPXBATCH, which runs a UNIX command. The fake supports only "PGM
// /bin/date -u +FORMAT".
func (r *jobRun) bpxbatch(s jes.Step) ([]string, int, error) {
	parm, ok := s.DD("STDPARM")
	if !ok || len(parm.Records) != 1 {
		return nil, 0, errors.New("STDPARM is not one line")
	}
	words := strings.Fields(parm.Records[0])
	if len(words) != 4 || words[0] != "PGM" || words[1] != "/bin/date" || words[2] != "-u" || words[3][0] != '+' {
		return nil, 0, fmt.Errorf("%q is not a call of date", parm.Records[0])
	}
	now := r.Now.UTC()
	form := strings.NewReplacer("%t", "\t", "%Y", now.Format("2006"), "%m", now.Format("01"), "%d", now.Format("02"),
		"%H", now.Format("15"), "%M", now.Format("04"), "%S", now.Format("05"))
	return []string{form.Replace(words[3][1:])}, 0, nil
}
