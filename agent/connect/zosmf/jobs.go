package zosmf

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/internal/stall"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

const (
	jobsPath      = "/zosmf/restjobs/jobs"
	jobsAuthority = "access to its own jobs MQHK* in the classes JESJOBS and JESSPOOL"

	noCode        = "no return code"
	cancelRequest = `{"request":"cancel","version":"2.0"}`
	// maxListed is the number of jobs after which z/OSMF truncates a list.
	maxListed = 1000

	maxPoll = 2 * time.Second
	// maxRunTime is the most that a job gets for each step. A migration to tape can take long.
	maxRunTime = time.Hour
	// cleanupTimeout limits canceling or purging a job, which goes on after the caller's
	// context has ended.
	cleanupTimeout = 30 * time.Second
	// maxAttempts limits consecutive failures to get a job's status, and attempts to cancel it.
	maxAttempts = 6
)

var errNotStarted = errors.New("it did not start")

// jobStatus is the job document of the z/OS jobs REST interface.
type jobStatus struct {
	Name    string `json:"jobname"`
	ID      string `json:"jobid"`   // empty if the submission got no response
	Status  string `json:"status"`  // INPUT, ACTIVE or OUTPUT
	Code    string `json:"retcode"` // such as "CC 0004", "ABEND S913" or "JCL ERROR"
	Waiting string `json:"reason-not-running"`
}

func (s jobStatus) String() string { return "job " + strings.TrimSuffix(s.Name+"("+s.ID+")", "()") }

func (s jobStatus) path() string {
	return jobsPath + "/" + url.PathEscape(s.Name) + "/" + url.PathEscape(s.ID)
}

func (s jobStatus) ended() bool { return s.Status == "OUTPUT" }

// interrupted reports whether the program ended abnormally, so that its effect is unknown.
func (s jobStatus) interrupted() bool {
	return strings.HasPrefix(s.Code, "ABEND") || s.Code == "SYS FAIL" || s.Code == noCode
}

// endedJob is a job whose output is on the spool.
type endedJob struct {
	job
	status   jobStatus
	files    []spoolFile
	filesErr error // why the files are unknown
}

// hasGoodCode reports whether all steps have ended well. Code 4 means that LISTCAT found no entry.
func (j endedJob) hasGoodCode() bool {
	return j.status.Code == "CC 0000" || j.status.Code == "CC 0004" && !j.modifies
}

// run submits a job, waits for it and returns the output of each step; see [Transport.readResult].
// It purges a successful job and keeps a failed one.
func (t *Transport) run(ctx context.Context, j job) ([]mq.Response, error) {
	ended, err := t.execute(ctx, j)
	if err != nil {
		return make([]mq.Response, len(j.steps)), err
	}
	outputs, err := t.readResult(ctx, ended)
	if err == nil || connect.IsPostponed(ctx) {
		t.purge(ctx, ended.status)
	}
	return outputs, err
}

// runStep is like run, for a job with one step.
func (t *Transport) runStep(ctx context.Context, j job) (mq.Response, error) {
	outputs, err := t.run(ctx, j)
	return outputs[0], err
}

// execute submits a job and waits until it has ended.
func (t *Transport) execute(ctx context.Context, j job) (endedJob, error) {
	if j.modifies { // the storage manager may be silent until the timeout
		resume := stall.Pause(ctx)
		defer resume()
	}
	start := time.Now()
	var status jobStatus
	_, err := t.call(ctx, http.MethodPut, jobsPath, j.jcl, jobsAuthority, &status)
	var failure *statusError
	switch {
	case errors.Is(err, connect.ErrNotSent):
		return endedJob{}, err
	case errors.As(err, &failure) && failure.status < http.StatusInternalServerError:
		return endedJob{}, &connect.MessageError{Request: j.text, ID: fmt.Sprint("HTTP ", failure.status), Text: "z/OSMF rejected the job: " + failure.text}
	case err != nil || status.Name == "" || status.ID == "":
		status = jobStatus{Name: j.name}
		if err == nil {
			err = errors.New("the response has no job ID")
		}
		err = fmt.Errorf("it may have been submitted: %w", err)
	default:
		status, err = t.wait(ctx, status, time.Duration(len(j.steps))*maxRunTime)
	}
	if err != nil {
		return endedJob{}, t.abandon(ctx, j, status, time.Since(start), err)
	}
	ended := endedJob{job: j, status: status}
	_, ended.filesErr = t.call(ctx, http.MethodGet, status.path()+"/files", "", jobsAuthority, &ended.files)
	return ended, nil
}

// wait polls until the job has ended.
func (t *Transport) wait(ctx context.Context, status jobStatus, timeout time.Duration) (jobStatus, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	startBy := time.Now().Add(t.startTimeout)
	failures := 0
	for poll := 0; ; poll++ {
		if err := t.sleep(ctx, poll); err != nil {
			return status, err
		}
		err := t.refresh(ctx, &status)
		switch {
		case err != nil:
			failures++
			if failures == maxAttempts || errors.Is(err, context.DeadlineExceeded) {
				return status, fmt.Errorf("cannot get its status: %w", err)
			}
		case status.ended():
			return status, nil
		case status.Status != "ACTIVE" && !time.Now().Before(startBy):
			return status, fmt.Errorf(`%w (%s); check that an initiator serves the class in "job_card" on the system in "member_systems", or increase "timeout"`,
				errNotStarted, cmp.Or(status.Waiting, "status "+status.Status))
		default:
			failures = 0
		}
	}
}

// sleep waits before the given attempt, which counts from 0.
func (t *Transport) sleep(ctx context.Context, attempt int) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(min(t.firstPoll*time.Duration(attempt*attempt), maxPoll)):
		return nil
	}
}

// refresh updates the status. If the job's ID is unknown, it looks for the name among the
// user's jobs.
func (t *Transport) refresh(ctx context.Context, status *jobStatus) error {
	found := make([]jobStatus, 1)
	path := status.path()
	var result any = &found[0]
	if status.ID == "" {
		path = jobsPath + "?prefix=" + url.QueryEscape(status.Name)
		result = &found
	}
	if _, err := t.call(ctx, http.MethodGet, path, "", jobsAuthority, result); err != nil {
		return err
	}
	if len(found) != 1 || found[0].Name != status.Name || status.ID != "" && found[0].ID != status.ID {
		return errors.New("z/OSMF did not identify the job")
	}
	*status = found[0]
	status.Code = cmp.Or(status.Code, noCode)
	return nil
}

// abandonedError means that a job's result is unknown. It wraps a [connect.TimeoutError],
// which tells the caller whether the job can still run.
type abandonedError struct {
	text    string
	timeout *connect.TimeoutError
}

func (e *abandonedError) Error() string { return e.text }
func (e *abandonedError) Unwrap() error { return e.timeout }

// abandon stops a job that will not be waited for. Otherwise a DELETE could run hours after
// the deletion guard approved it.
func (t *Transport) abandon(ctx context.Context, j job, status jobStatus, after time.Duration, cause error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	if !j.modifies {
		if status.ID != "" || t.refresh(ctx, &status) == nil {
			t.purge(ctx, status) // also cancels it
		}
		return fmt.Errorf("%s: %w", status, cause)
	}
	var cancelErr error
	canceled := false
	for attempt := 0; attempt < maxAttempts && t.sleep(ctx, attempt) == nil; attempt++ {
		_ = t.refresh(ctx, &status) // after an error, the last status applies
		if status.ended() {
			break
		}
		if status.ID != "" && !canceled {
			cancelErr = t.modify(ctx, http.MethodPut, status, cancelRequest)
			canceled = cancelErr == nil
		}
	}
	text := fmt.Sprintf("%s: %s: %v; ", j.text, status, cause)
	switch {
	case status.ended():
		text += "it has ended with " + status.Code
	case cancelErr != nil:
		text += fmt.Sprintf("canceling it failed (%v), so it may still run; cancel it yourself", cancelErr)
	default:
		text += "it may still run; cancel it yourself"
	}
	// An interrupted program may have passed its request to DFSMShsm, which continues it.
	ended := status.ended() && !status.interrupted()
	abandoned := &abandonedError{text, &connect.TimeoutError{Command: sdk.Command{Text: j.text}, After: after, JobEnded: ended, Err: errors.New(cause.Error())}}
	if errors.Is(cause, context.DeadlineExceeded) || errors.Is(cause, errNotStarted) {
		return stall.Timeout(abandoned)
	}
	return abandoned
}

// CancelJobs implements [connect.JobCanceler]. It includes the jobs of other users, because
// another agent may have submitted them.
func (s submitter) CancelJobs(ctx context.Context) error {
	pattern := modifyPrefix(s.target.Name) + "*"
	var jobs []jobStatus
	_, err := s.call(ctx, http.MethodGet, jobsPath+"?owner=*&prefix="+pattern, "", jobsAuthority, &jobs)
	if err != nil {
		return fmt.Errorf("cannot list the jobs %s: %w", pattern, err)
	} else if len(jobs) >= maxListed {
		return fmt.Errorf("there are too many jobs %s to list; purge them", pattern)
	}
	for _, status := range jobs {
		var cancelErr error
		if status.Status == "INPUT" {
			cancelErr = s.modify(ctx, http.MethodPut, status, cancelRequest)
			_ = s.refresh(ctx, &status) // after an error, the last status applies
		}
		if !status.ended() {
			err = errors.Join(err, fmt.Errorf("%s has status %s and may still run; cancel it yourself", status, status.Status), cancelErr)
		}
	}
	return err
}

// modify cancels or purges a job. The HTTP status is 200 even if JES refuses.
func (t *Transport) modify(ctx context.Context, method string, status jobStatus, body string) error {
	var feedback struct {
		Status  json.Number // a number or a string, depending on the release
		Message string
	}
	_, err := t.call(ctx, method, status.path(), body, jobsAuthority, &feedback)
	if err == nil && feedback.Status != "0" {
		return fmt.Errorf("status %s: %s", feedback.Status, oneLine(feedback.Message))
	}
	return err
}

func (t *Transport) purge(ctx context.Context, status jobStatus) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	if err := t.modify(ctx, http.MethodDelete, status, ""); err != nil {
		t.log.WarnContext(ctx, "cannot purge job; its output remains on the spool", "job", status.Name, "id", status.ID, "err", err)
	}
}

// spoolFile is the job file document of the z/OS jobs REST interface.
type spoolFile struct {
	ID      int    `json:"id"`
	Step    string `json:"stepname"`
	DDName  string `json:"ddname"`
	Records int    `json:"record-count"`
}

// refusal matches the messages of a request that failed although the condition code is at
// most 4: IDCAMS has no authority for an entry, or DFSMShsm did not migrate a data set.
var refusal = regexp.MustCompile(`IDC3018I |ARC1001I `)

// readResult returns the output of each step, as far as it can be read, also with an error. That
// is a [*connect.MessageError] if a step certainly failed.
func (t *Transport) readResult(ctx context.Context, j endedJob) ([]mq.Response, error) {
	status := j.status
	outputs := make([]mq.Response, len(j.steps))
	var all []byte
	var err error
	for i := 0; i < len(outputs) && err == nil; i++ {
		outputs[i], err = t.readOutput(ctx, j, i)
		all = append(all, outputs[i].Body...)
	}
	if j.hasGoodCode() && !refusal.Match(all) {
		if err != nil {
			// The job has run, so the error must not wrap connect.ErrNotSent.
			return outputs, fmt.Errorf("%s ended with %s, but its output is incomplete: %s", status, status.Code, err.Error())
		}
		return outputs, nil
	}
	jobLog, _ := t.readSpool(ctx, j, "", "JESMSGLG") // these only add to the explanation
	system, _ := t.readSpool(ctx, j, "", "JESYSMSG")
	text := explain(j.job, status.Code, slices.Concat(jobLog.Body, system.Body, all))
	if j.modifies && status.interrupted() {
		return outputs, fmt.Errorf("%s: %s: %s", j.text, status, text)
	}
	return outputs, &connect.MessageError{Request: j.text, ID: status.String(), Text: text}
}

// readOutput returns the output of a step, and an error unless it is complete.
func (t *Transport) readOutput(ctx context.Context, j endedJob, index int) (mq.Response, error) {
	s := j.steps[index]
	output, err := t.readSpool(ctx, j, stepName(index), s.output)
	if err == nil && !s.end.Match(output.Body) {
		err = fmt.Errorf("%s lacks the closing message %s", s.output, strings.Fields(s.end.String())[0])
	}
	return output, err
}

// readSpool returns a file of the named step or, without a name, of any.
func (t *Transport) readSpool(ctx context.Context, j endedJob, step, ddName string) (mq.Response, error) {
	if j.filesErr != nil {
		return mq.Response{}, j.filesErr
	}
	files := j.files
	isAnyStep := step == "" || len(j.steps) == 1
	i := slices.IndexFunc(files, func(f spoolFile) bool { return f.DDName == ddName && (isAnyStep || f.Step == step) })
	if i < 0 {
		return mq.Response{}, fmt.Errorf(`%s is not on the spool; set MSGCLASS in "job_card" to a held output class`, ddName)
	}
	response, err := t.call(ctx, http.MethodGet, fmt.Sprintf("%s/files/%d/records", j.status.path(), files[i].ID), "", jobsAuthority, nil)
	if err != nil {
		return mq.Response{}, err
	}
	body := append(bytes.TrimSuffix(response.Body, []byte("\n")), '\n')
	if n := bytes.Count(body, []byte("\n")); n < files[i].Records {
		return mq.Response{}, fmt.Errorf("%s has %d records, but z/OSMF sent %d", ddName, files[i].Records, n)
	}
	return mq.Response{Body: body, At: response.At}, nil
}

var (
	// racfMessage matches ICH408I and its continuation lines, which have no message ID.
	racfMessage = regexp.MustCompile(`ICH408I .*(?:\n[ 0-9]{8,}[^0-9 ].*|\n +[A-Z].*){0,4}`)
	racfMargin  = regexp.MustCompile(`(?m)^[ 0-9]+|  [0-9]{3} *$`)
	// errorMessage matches messages that say why a job failed: about JCL and allocation
	// (IEF, IEFC), modules (CSV), JES2 input processing, IDCAMS, TSO, DFSMShsm and CSQJU004.
	errorMessage = regexp.MustCompile(`(?:IEF(?:212|6[0-9]{2}|722)I|IEFC6[0-9]{2}I|IEFA107I|CSV003I|\$HASP11[09]|IDC3[0-9]{3}I|IKJ56[57][0-9]{2}I|ARC1[0-9]{3}I|CSQJ2[0-9]{2}[EI]) .*`)
)

// explain describes why a job failed, given its code and spool files.
func explain(j job, code string, spool []byte) string {
	text := "ended with " + code
	if racf := racfMessage.Find(spool); racf != nil {
		return text + ": " + oneLine(string(racfMargin.ReplaceAll(racf, nil))) + "; ask the security administrator for this access"
	}
	for _, message := range errorMessage.FindAll(spool, 2) {
		text += ": " + oneLine(string(message))
	}
	switch {
	case code == "SEC ERROR":
		text += "; the user needs READ access to SUBMIT.*.MQHK*.* in class JESJOBS, and to the job class"
	case j.text == printLogMap && (code == "JCL ERROR" || code == "ABEND S806"):
		text += `; check "hlq", "bsds", "member_systems" and "job_card" in connection "zosmf"`
	case code == "JCL ERROR":
		text += `; check "job_card" in connection "zosmf"`
	}
	return text
}
