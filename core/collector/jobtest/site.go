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

// Failure is what goes wrong in the step that answers a question.
type Failure uint8

// The failures.
const (
	Abend        Failure = iota + 1 // it prints nothing, as without its library
	NotConnected                    // CSQUTIL finds no queue manager
	Refused                         // the command is not authorized
	Torn                            // the print breaks off in its middle
)

// Site is a system on which jobs run.
type Site struct {
	// Facts are those of its group; what its data sets hold is told by them.
	Facts zos.Group
	// Asker answers for the group as its transcript does.
	Asker mq.Asker
	// Now is the time of the clock.
	Now time.Time
	// Fails says which questions fail, by their headers.
	Fails map[string]Failure
	// Files are those in z/OS UNIX, by their paths.
	Files map[string][]byte
	// Codes are the highest condition codes of the jobs that were submitted.
	Codes []int
}

// ErrAllocation says that a data set could not be had: the job ends with a JCL error.
var ErrAllocation = errors.New("JCL error: not allocated")

// Submit runs jobs one after the other.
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
			if r.abended && !step.even {
				continue
			}
			if err := r.step(step); err != nil {
				return fmt.Errorf("job %s, step %s: %w", j.name, step.name, err)
			}
		}
		s.Codes = append(s.Codes, r.code)
	}
	return nil
}

// Programs reads jobs without running them, and gives the programs that they
// start, in order.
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

// run is a job that runs.
type run struct {
	*Site
	ctx     context.Context
	header  string // the last that was written
	code    int
	abended bool
}

// step starts a program.
func (r *run) step(s step) error {
	programs := map[string]func(step) ([]string, int, error){
		"IEBGENER": r.copy, "BPXBATCH": r.batch, "CSQUTIL": r.commands, "CSQJU004": r.inventory, "IDCAMS": r.catalog,
	}
	program := programs[s.program]
	if program == nil {
		return fmt.Errorf("there is no program %s", s.program)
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
	answers := output == "SYSPRINT" || from.params["DSN"] != "" // and no header
	if r.Fails[r.header] == Abend && answers {
		r.abended = true
		return nil
	}
	lines, code, err := program(s)
	if err != nil {
		return err
	}
	if r.Fails[r.header] == Torn && answers {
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

// open opens a file of z/OS UNIX.
func (r *run) open(to dd) error {
	path, options := to.params["PATH"], strings.Split(strings.Trim(to.params["PATHOPTS"], "()"), ",")
	_, there := r.Files[path]
	switch {
	case !strings.HasPrefix(path, "/"):
		return fmt.Errorf("%q is no path", path)
	case !slices.Contains(options, "OWRONLY"):
		return fmt.Errorf("%s is not opened to be written", path)
	case slices.Contains(options, "OEXCL") && slices.Contains(options, "OCREAT"):
		if there {
			return fmt.Errorf("%s is there already: %w", path, ErrAllocation)
		}
		r.Files[path] = nil
	case !there:
		return fmt.Errorf("%s is not there: %w", path, ErrAllocation)
	case !slices.Contains(options, "OAPPEND"):
		return fmt.Errorf("%s would be written over", path)
	}
	return nil
}

// copy is IEBGENER. Its records have one length.
func (r *run) copy(s step) ([]string, int, error) {
	from, ok := s.dd("SYSUT1")
	if !ok {
		return nil, 0, errors.New("SYSUT1 is missing")
	}
	if name := from.params["DSN"]; name != "" {
		language, rest, _ := strings.Cut(r.header, " ")
		member, question, _ := strings.Cut(rest, ":")
		answer, err := r.Asker.Ask(r.ctx, mq.Question{Language: mq.Language(language), QueueManager: member, Text: strings.TrimSpace(question)})
		var lines []string
		for line := range strings.Lines(string(answer.Body)) {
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

// batch is BPXBATCH, which starts date.
func (r *run) batch(s step) ([]string, int, error) {
	parm, ok := s.dd("STDPARM")
	if !ok || len(parm.records) != 1 {
		return nil, 0, errors.New("STDPARM is not one line")
	}
	words := strings.Fields(parm.records[0])
	if len(words) != 4 || words[0] != "PGM" || words[1] != "/bin/date" || words[2] != "-u" || words[3][0] != '+' {
		return nil, 0, fmt.Errorf("%q is no call of date", parm.records[0])
	}
	now := r.Now.UTC()
	form := strings.NewReplacer("%t", "\t", "%Y", now.Format("2006"), "%m", now.Format("01"), "%d", now.Format("02"),
		"%H", now.Format("15"), "%M", now.Format("04"), "%S", now.Format("05"))
	return []string{form.Replace(words[3][1:])}, 0, nil
}
