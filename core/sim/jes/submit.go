package jes

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/sim"
)

// Outcome is the result of a job that [Submit] ran.
type Outcome struct {
	Name   string      `json:"name"`
	Result string      `json:"result"` // such as "CC 0004", "JCL ERROR" or "ABEND S806"
	Files  []SpoolFile `json:"files"`
}

// Code returns the highest condition code of the job's steps. It returns false if the job
// ended abnormally.
func (o Outcome) Code() (int, bool) {
	code, err := strconv.Atoi(strings.TrimPrefix(o.Result, "CC "))
	return code, err == nil
}

// Output returns the job's spool files, without the listing of its JCL and without
// printer control characters.
func (o Outcome) Output() string {
	var b strings.Builder
	for _, f := range o.Files {
		for line := range strings.Lines(f.Text) {
			if f.DD == "JESJCL" {
				break
			}
			if line[0] == '0' || line[0] == '1' || line[0] == ' ' {
				line = line[1:]
			}
			b.WriteString(line)
		}
	}
	return b.String()
}

// Submit runs the jobs in jcl, one after the other, on an estate that is open for changes.
// If the JCL is invalid, it returns an error and runs nothing.
func Submit(ctx context.Context, e *sim.Estate, jcl string) ([]Outcome, error) {
	jobs, err := Parse(strings.ReplaceAll(jcl, "\r\n", "\n"), "MQADMIN")
	if err != nil {
		return nil, err
	}
	outcomes := make([]Outcome, len(jobs))
	for i, job := range jobs {
		s := Submission{Job: job, ID: fmt.Sprintf("JOB%05d", i+1), JCL: jcl}
		result, files := s.Run(ctx, func(_ context.Context, _ bool, do func(*sim.Estate) error) error { return do(e) })
		outcomes[i] = Outcome{job.Name, result, files}
	}
	return outcomes, ctx.Err()
}
