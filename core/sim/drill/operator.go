package drill

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/runbook"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/jes"
	"github.com/mqhk/mqhk/core/sim/zossim"
)

// Status is the outcome of a step.
type Status string

// The outcomes of a step.
const (
	Done    Status = "done"
	Skipped Status = "skipped" // a manual step that has no equivalent in the simulator
	Failed  Status = "failed"
)

// StepResult is a step of the runbook with its outcome.
type StepResult struct {
	ID      string `json:"id"`
	Member  string `json:"member,omitempty"`
	Primary bool   `json:"primary,omitempty"`
	Title   string `json:"title"`
	Status  Status `json:"status"`
	Result  string `json:"result,omitempty"` // of the job, such as "CC 0004", or "manual"
	Output  string `json:"output,omitempty"` // of the job or the commands
}

// operator runs the steps of a runbook at one site.
type operator struct {
	estate *sim.Estate
	group  *zossim.Group
	// manual holds, by step ID, the actions that follow a step's commands.
	manual map[string]func() error
}

// run runs the steps until one fails.
func (o operator) run(ctx context.Context, steps []runbook.Step) (results []StepResult, _ error) {
	for _, step := range steps {
		r := StepResult{ID: step.ID, Member: step.Member, Primary: step.Primary, Title: step.Title, Status: Done}
		if step.Job == nil && step.Commands == nil && o.manual[step.ID] == nil {
			r.Status = Skipped
			r.Result = "manual"
		} else if err := o.runStep(ctx, step, &r); err != nil {
			r.Status = Failed
			return append(results, r), fmt.Errorf("step %q failed: %w", step.Title, err)
		}
		results = append(results, r)
	}
	return results, nil
}

func (o operator) runStep(ctx context.Context, step runbook.Step, r *StepResult) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if step.Job != nil {
		if err := o.runJob(ctx, step.Job, r); err != nil {
			return err
		}
	}
	for _, command := range step.Commands {
		if id := o.group.ReplyID(step.Member); id != "" {
			command = strings.Replace(command, "R nn,", "R "+id+",", 1)
		}
		lines, err := o.group.Console(command)
		r.Output += strings.Join(slices.Concat([]string{command}, lines, []string{""}), "\n")
		if err != nil {
			return fmt.Errorf("%s: %w", command, err)
		}
	}
	if action := o.manual[step.ID]; action != nil {
		started := o.estate.Now()
		err := action()
		o.group.EachMessage(func(_ string, at time.Time, text string) {
			if at.After(started) {
				r.Output += text + "\n"
			}
		})
		if err != nil {
			return err
		}
	}
	for _, message := range step.Expect {
		if id, _, _ := strings.Cut(message, " "); !strings.Contains(r.Output, id) {
			return fmt.Errorf("message %s did not appear", id)
		}
	}
	return nil
}

func (o operator) runJob(ctx context.Context, job *runbook.Job, r *StepResult) error {
	outcome, err := submit(ctx, o.estate, job.JCL)
	if err != nil {
		return fmt.Errorf("job %s: %w", job.Name, err)
	}
	r.Result = outcome.Result
	r.Output = outcome.Output()
	if strings.Contains(job.JCL, "PGM=CSQ5PQSG") {
		if class, reason := classifyCSQ5PQSG(r.Output); class == utilityFailed {
			return fmt.Errorf("job %s: %s", job.Name, reason)
		}
	}
	if code, ok := outcome.Code(); !ok || code > job.MaxReturnCode {
		return fmt.Errorf("job %s ended with %s", job.Name, outcome.Result)
	}
	return nil
}

func submit(ctx context.Context, e *sim.Estate, jcl string) (jes.Outcome, error) {
	outcomes, err := jes.Submit(ctx, e, jcl)
	if err != nil {
		return jes.Outcome{}, err
	}
	if len(outcomes) > 1 {
		return jes.Outcome{}, errors.New("the JCL contains several jobs")
	}
	return outcomes[0], nil
}
