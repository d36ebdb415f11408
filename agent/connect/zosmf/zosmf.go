// Package zosmf reaches z/OS through the REST services of z/OSMF. It runs IDCAMS, TSO and
// CSQJU004 as batch jobs, and reads console messages from the operations log. It serves
// neither MQSC nor Db2.
package zosmf

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/internal/rest"
	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Settings configure a [Transport]. Errors refer to them by their names in a connection block.
type Settings struct {
	JobCard   string // the parameters of the JOB statement
	Libraries string // the prefix of the MQ libraries
	// BSDS and MemberSystems give each member's bootstrap data set and z/OS system, in the forms
	// that collector.ByMember accepts.
	BSDS, MemberSystems []string
	ConsoleLookback     time.Duration // how far back console messages are read
	Consoles            *Consoles
}

// Transport implements [connect.SubmitTransport]. It connects only when it is used.
type Transport struct {
	client       *rest.Client
	target       mq.Target
	settings     Settings
	log          *slog.Logger
	firstPoll    time.Duration // the first wait for a job; later ones are longer
	startTimeout time.Duration // how long a job may stay queued
}

// New validates the settings and returns a transport to the target's sysplex.
func New(client *rest.Client, target mq.Target, s Settings, log *slog.Logger) (*Transport, error) {
	return &Transport{client, target, s, log, 100 * time.Millisecond, client.Settings().Timeout}, s.validate(target)
}

// Reader returns a reader that submits only jobs that change nothing.
func (t *Transport) Reader(context.Context) (connect.Reader, error) {
	return &reader{Transport: t}, nil
}

// OpenSubmitter returns a submitter that deletes and migrates data sets.
func (t *Transport) OpenSubmitter(context.Context) (connect.Submitter, error) {
	return submitter{t}, nil
}

type reader struct {
	*Transport
	predict            connect.Predictor // may be nil
	earlier            mq.Querier        // for predict
	unread             queryJobs
	failedSteps        atomic.Int32 // of shared jobs
	jobPause, logPause pause

	readingMu sync.Mutex
	reading   reading // the last one of the console log
}

func (r *reader) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	if q.Language != mq.IDCAMS && q.Language != mq.Syslog && (q.Language != mq.Job || q.Text != printLogMap) {
		return mq.Response{}, &mq.NoResponseError{Query: q}
	}
	if class, _, _ := classify.Classify(q.Language, q.Text); class != classify.Display {
		return mq.Response{}, &mq.RefusedError{Query: q, Reason: "it is not known to be read-only"}
	}
	if q.Language == mq.Syslog {
		return r.logPause.do(func() (mq.Response, error) { return r.readMessages(ctx, q) })
	}
	j, err := r.settings.buildJob(newJobName(), q.Language, q.QueueManager, q.Text)
	if err != nil {
		return mq.Response{}, &mq.RefusedError{Query: q, Reason: err.Error()}
	}
	response, err := r.jobPause.do(func() (mq.Response, error) { return r.runQuery(ctx, q, j) })
	if rejected := new(connect.MessageError); errors.As(err, &rejected) {
		q.Text = strings.Fields(q.Text)[0] // a LISTCAT can have a hundred lines
		return mq.Response{}, &mq.QueryError{Query: q, Body: []byte(rejected.ID + ": " + rejected.Text)}
	} else if err != nil {
		return mq.Response{}, err
	}
	return response, nil
}

// pause makes queries fail at once for a minute after one has timed out. Otherwise the
// timeouts of an observation's many queries would add up, and delay structure backups.
type pause struct {
	mu    sync.Mutex
	until time.Time
	err   error
}

func (p *pause) do(query func() (mq.Response, error)) (mq.Response, error) {
	p.mu.Lock()
	until := p.until
	err := p.err
	p.mu.Unlock()
	if time.Now().Before(until) {
		return mq.Response{}, err
	}
	response, err := query()
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, errNotStarted) {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.until = time.Now().Add(time.Minute)
		p.err = err
	}
	return response, err
}

type submitter struct{ *Transport }

func (submitter) Close() error { return nil }

// resultMessage captures a message of IDCAMS or DFSMShsm without its carriage control character.
var resultMessage = regexp.MustCompile(`(?m)^[ 01+-]? *((?:IDC|ARC)[0-9]{4}[A-Z].*)$`)

// Submit runs IDCAMS DELETE or HMIGRATE as a job, and returns the program's messages.
func (s submitter) Submit(ctx context.Context, c sdk.Command) (mq.Response, error) {
	replies, err := s.SubmitJob(ctx, []sdk.Command{c})
	return replies[0], err
}

// SubmitJob implements [connect.JobSubmitter].
func (s submitter) SubmitJob(ctx context.Context, commands []sdk.Command) ([]mq.Response, error) {
	replies := make([]mq.Response, len(commands))
	c := commands[0]
	if c.Language != mq.IDCAMS && c.Language != mq.TSO {
		return replies, connect.NotSent(&mq.NoResponseError{Query: mq.Query{Language: c.Language, QueueManager: c.QueueManager, Text: c.Text}})
	}
	texts := make([]string, len(commands))
	for i, command := range commands {
		texts[i] = command.Text
	}
	j, err := s.settings.buildJob(modifyPrefix(s.target.Name)+rand.Text()[:2], c.Language, c.QueueManager, texts...)
	if err != nil {
		return replies, connect.NotSent(err)
	}
	if len(texts) > 1 {
		j.text = fmt.Sprintf("%s of %d data sets", strings.Fields(c.Text)[0], len(texts))
	}
	outputs, err := s.run(ctx, j)
	if len(outputs) < len(commands) {
		outputs = splitOutput(outputs[0], texts)
	}
	for i, output := range outputs {
		replies[i].At = output.At
		for _, match := range resultMessage.FindAllSubmatch(output.Body, -1) {
			replies[i].Body = fmt.Appendf(replies[i].Body, "%s\n", match[1])
		}
	}
	return replies, err
}

// commandEnd matches the message with which IDCAMS ends a command that it has completed or given up.
var commandEnd = regexp.MustCompile(`IDC(?:0001|3003)I .*\n`)

// splitOutput returns what IDCAMS has printed between the echo and the end of each command. It
// stops at the first command that lacks either, so that none gets the messages of another.
func splitOutput(output mq.Response, commands []string) []mq.Response {
	var parts []mq.Response
	rest := output.Body
	for _, command := range commands {
		_, rest, _ = bytes.Cut(rest, []byte(command))
		end := commandEnd.FindIndex(rest)
		if len(end) == 0 || bytes.Contains(rest[:end[0]], []byte("DELETE '")) {
			break
		}
		parts = append(parts, mq.Response{Body: rest[:end[1]], At: output.At})
	}
	return parts
}

// statusError is an HTTP response that reports a failure.
type statusError struct {
	status int
	text   string
}

func (e *statusError) Error() string { return fmt.Sprintf("HTTP %d: %s", e.status, e.text) }

// call sends a request, and decodes the response into result unless that is nil. authority
// names the access that the service needs, for the error after status 403.
func (t *Transport) call(ctx context.Context, method, path, body, authority string, result any) (rest.Response, error) {
	header := http.Header{}
	header.Set("X-CSRF-ZOSMF-HEADER", "true")
	switch {
	case method == http.MethodDelete:
		header.Set("X-IBM-Job-Modify-Version", "2.0") // synchronous
	case strings.HasPrefix(body, "//"):
		header.Set("Content-Type", "text/plain") // by default, z/OSMF then submits records of 80 columns
	case body != "":
		header.Set("Content-Type", "application/json")
	}
	response, err := t.client.Do(ctx, rest.Request{Method: method, Path: path, Header: header, Body: []byte(body)})
	if err != nil {
		return rest.Response{}, err
	}
	if response.Status < 200 || response.Status > 299 {
		// The jobs service explains an error in "message", and the console service in "reason".
		var report struct {
			Message string
			Reason  any
		}
		_ = json.Unmarshal(response.Body, &report) // a proxy may respond with HTML
		reason, _ := report.Reason.(string)
		text := oneLine(mq.Shorten(cmp.Or(report.Message, reason, http.StatusText(response.Status))))
		switch response.Status {
		case http.StatusForbidden:
			text += "; the user must be connected to the z/OSMF user group (IZUUSER) and needs " + authority
		case http.StatusNotFound:
			text += `; check that "url" in connection "zosmf" is the address of z/OSMF`
		}
		return rest.Response{}, &statusError{response.Status, text}
	}
	if result != nil {
		if err := json.Unmarshal(response.Body, result); err != nil {
			return rest.Response{}, fmt.Errorf("cannot parse the response of z/OSMF: %w", err)
		}
	}
	return response, nil
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }
