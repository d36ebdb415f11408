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
)

// Failure is a fault to inject into the step that answers a query.
type Failure uint8

// Injectable failures.
const (
	Abend        Failure = iota + 1 // no output, as when a library is missing
	NotConnected                    // CSQUTIL cannot connect
	Refused                         // the command is not authorized
	Truncated                       // the output stops halfway
)

// Site is a fake z/OS system that runs jobs.
type Site struct {
	// Group describes the queue-sharing group and its data sets.
	Group zos.Group
	// Querier supplies the group's responses.
	Querier mq.Querier
	// Now is the system time.
	Now time.Time
	// Fails maps a query's transcript header, without the ">>> " prefix, to the failure
	// to inject into its step.
	Fails map[string]Failure
	// Files holds the z/OS UNIX files by path.
	Files map[string][]byte
	// Codes holds the highest condition code of each submitted job.
	Codes []int
}

// ErrAllocation reports the JCL error for a data set that cannot be allocated.
var ErrAllocation = errors.New("JCL error: not allocated")

// Submit runs the jobs in order.
func (s *Site) Submit(ctx context.Context, jcl string) error {
	jobs, err := readJobs(jcl)
	if err != nil {
		return err
	}
	if s.Files == nil {
		s.Files = map[string][]byte{}
	}
	for _, j := range jobs {
		r := run{Site: s, ctx: ctx}
		for _, step := range j.steps {
			if r.abended && !step.runsAfterAbend {
				continue
			}
			if err := r.runStep(step); err != nil {
				return fmt.Errorf("job %s, step %s: %w", j.name, step.name, err)
			}
		}
		s.Codes = append(s.Codes, r.code)
	}
	return nil
}

// Programs returns the programs that the jobs call, in order, without running them.
func Programs(jcl string) ([]string, error) {
	jobs, err := readJobs(jcl)
	var programs []string
	for _, j := range jobs {
		for _, s := range j.steps {
			programs = append(programs, s.program)
		}
	}
	return programs, err
}

// run is the state of a running job.
type run struct {
	*Site
	ctx     context.Context
	header  string // the last header written
	code    int
	abended bool
}

// runStep runs one step.
func (r *run) runStep(s step) error {
	programs := map[string]func(step) ([]string, int, error){
		"IEBGENER": r.iebgener, "BPXBATCH": r.bpxbatch, "CSQUTIL": r.csqutil, "CSQJU004": r.csqju004, "IDCAMS": r.idcams,
	}
	program := programs[s.program]
	if program == nil {
		return fmt.Errorf("unknown program %s", s.program)
	}
	output := map[string]string{"IEBGENER": "SYSUT2", "BPXBATCH": "STDOUT"}[s.program]
	if output == "" {
		output = "SYSPRINT"
	}
	to, ok := s.dd(output)
	if !ok {
		return fmt.Errorf("%s is missing", output)
	}
	if err := r.open(to); err != nil {
		return err
	}
	from, _ := s.dd("SYSUT1")
	writesResponse := output == "SYSPRINT" || from.params["DSN"] != "" // as opposed to a header
	if r.Fails[r.header] == Abend && writesResponse {
		r.abended = true
		return nil
	}
	lines, code, err := program(s)
	if err != nil {
		return err
	}
	if r.Fails[r.header] == Truncated && writesResponse {
		lines = lines[:len(lines)/2]
	}
	r.code = max(r.code, code)
	var b bytes.Buffer
	for _, line := range lines {
		b.WriteString(line + "\n")
	}
	r.Files[to.params["PATH"]] = append(r.Files[to.params["PATH"]], b.Bytes()...)
	return nil
}

// open opens a z/OS UNIX file for writing.
func (r *run) open(to dd) error {
	path, options := to.params["PATH"], strings.Split(strings.Trim(to.params["PATHOPTS"], "()"), ",")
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

// iebgener fakes IEBGENER with fixed-length records.
func (r *run) iebgener(s step) ([]string, int, error) {
	from, ok := s.dd("SYSUT1")
	if !ok {
		return nil, 0, errors.New("SYSUT1 is missing")
	}
	if name := from.params["DSN"]; name != "" {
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
	for _, record := range from.records {
		lines = append(lines, fmt.Sprintf("%-*s", recordSize, record))
		if header, ok := strings.CutPrefix(record, ">>> "); ok {
			r.header = header
		}
	}
	return lines, 0, nil
}

// bpxbatch fakes BPXBATCH, which may only run date.
func (r *run) bpxbatch(s step) ([]string, int, error) {
	parm, ok := s.dd("STDPARM")
	if !ok || len(parm.records) != 1 {
		return nil, 0, errors.New("STDPARM is not one line")
	}
	words := strings.Fields(parm.records[0])
	if len(words) != 4 || words[0] != "PGM" || words[1] != "/bin/date" || words[2] != "-u" || words[3][0] != '+' {
		return nil, 0, fmt.Errorf("%q is not a call of date", parm.records[0])
	}
	now := r.Now.UTC()
	form := strings.NewReplacer("%t", "\t", "%Y", now.Format("2006"), "%m", now.Format("01"), "%d", now.Format("02"),
		"%H", now.Format("15"), "%M", now.Format("04"), "%S", now.Format("05"))
	return []string{form.Replace(words[3][1:])}, 0, nil
}
