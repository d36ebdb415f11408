package multidriver

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/local"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/queries"
)

// scriptHost is a runmqsc for QM1 whose responses show which process has printed them.
type scriptHost struct {
	faulty string // the command that misbehaves
	reply  string // its response; if empty, it hangs
	code   int    // the exit code that it causes

	scripts [][]string // the commands of each process
}

func (h *scriptHost) Run(ctx context.Context, argv []string, stdin io.Reader) (connect.ExecResult, error) {
	if argv[0] != "runmqsc" {
		return connect.ExecResult{ExitCode: 1}, nil
	}
	input, _ := io.ReadAll(stdin)
	commands := strings.Split(strings.TrimSuffix(string(input), "\nend\n"), "\n")
	h.scripts = append(h.scripts, commands)

	var result connect.ExecResult
	text := "Starting MQSC for queue manager QM1.\n\n"
	for i, command := range commands {
		reply := fmt.Sprintf("AMQ8408I: Display details.\n   QMNAME(QM1)   PROCESS(%d)", len(h.scripts))
		if command == h.faulty {
			reply = h.reply
			result.ExitCode = h.code
		}
		if reply == "" {
			<-ctx.Done()
			return connect.ExecResult{}, ctx.Err()
		}
		text += fmt.Sprintf("%6d : %s\n%s\n", i+1, command, reply)
	}
	// The summary never admits a failure, so that the other checks must find it.
	text += fmt.Sprintf("%6d : end\n%d MQSC commands read.\n", len(commands)+1, len(commands))
	text += "No commands have a syntax error.\nAll valid MQSC commands were processed.\n"

	output, err := connect.ReadAll(ctx, strings.NewReader(text))
	result.Stdout = output
	return result, err
}

func (h *scriptHost) reader() reader {
	host := connect.Host{Exec: h, Files: local.FS{}, Timeout: time.Minute, Now: time.Now}
	return reader{&session{host: host, cache: newHostCache()}}
}

func mqscQuery(text string) mq.Query {
	return mq.Query{Language: mq.MQSC, QueueManager: "QM1", Text: text}
}

// The status is never taken from an earlier process, and no response is used twice or after the
// next status.
func TestBatchesAreFresh(t *testing.T) {
	const listing = "listing"
	host := &scriptHost{}
	r := host.reader()
	ctx := connect.ExpectBatches(t.Context(), queries.PlanBatches())
	for i, step := range []struct {
		text    string
		process int
	}{
		{queries.Status, 1},
		{queries.QMID, 1},
		{listing, 0},
		{queries.Status, 2},
		{queries.QueueImages, 2},
		{queries.QueueImages, 3},
		{queries.Status, 4},
		{queries.QueueStatus, 5},
		{queries.QMID, 4},
	} {
		if step.text == listing {
			_, err := r.Query(ctx, mq.Query{Language: mq.LogDir, QueueManager: "QM1", Text: t.TempDir()})
			must(t, err)
			continue
		}
		response, err := r.Query(ctx, mqscQuery(step.text))
		must(t, err)
		body := string(response.Body)
		if !strings.Contains(body, "1 : "+step.text+"\n") || !strings.Contains(body, fmt.Sprintf("PROCESS(%d)", step.process)) {
			t.Errorf("step %d: want the response to %s from process %d, got:\n%s", i, step.text, step.process, body)
		}
	}

	_, err := r.Query(t.Context(), mqscQuery(queries.Status))
	must(t, err)
	if last := host.scripts[len(host.scripts)-1]; len(last) != 1 {
		t.Errorf("outside an observation, runmqsc received %q, want only the status", last)
	}
}

// Whatever happens to one command of a batch, each query has the result that it has alone.
func TestBatchWithFaultyCommand(t *testing.T) {
	commands := []string{queries.Status, queries.QueueImages, queries.QueueStatus}
	batches := queries.Batches{BeforeListing: commands[1:]}
	for name, test := range map[string]struct {
		host  scriptHost
		fails bool
	}{
		"refused, ID without severity": {scriptHost{faulty: queries.QueueImages, reply: "AMQ8135: Not authorized.", code: 10}, true},
		"error with exit code 0":       {scriptHost{faulty: queries.QueueImages, reply: "AMQ8149S: IBM MQ object damaged."}, true},
		"connection broken":            {scriptHost{faulty: queries.QueueImages, reply: "AMQ8145E: IBM MQ connection broken.", code: 20}, true},
		"hangs":                        {scriptHost{faulty: queries.QueueImages}, true},
		"too long for a batch":         {scriptHost{faulty: queries.QueueImages, reply: strings.Repeat(strings.Repeat("x", 1023)+"\n", 17<<10)}, false},
		"too long for a status":        {scriptHost{faulty: queries.Status, reply: strings.Repeat("x\n", 10_000)}, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := test.host.reader()
				ctx := connect.ExpectBatches(t.Context(), batches)
				for _, text := range slices.Concat(commands, commands) {
					response, err := r.Query(ctx, mqscQuery(text))
					wantsError := test.fails && text == test.host.faulty
					if (err != nil) != wantsError || (len(response.Body) == 0) != wantsError {
						t.Errorf("%s: got %d bytes and error %v; want an error: %t", text, len(response.Body), err, wantsError)
					}
				}
				if got, want := len(test.host.scripts), 1+2*len(commands); got != want {
					t.Errorf("runmqsc ran %d times, want %d: one batch, and then each query alone", got, want)
				}
			})
		})
	}
}

// The simulator prints fewer attributes for a queue than IBM MQ does.
func TestBatchOfManyQueuesIsSentOnce(t *testing.T) {
	const line = "   LGETDATE(2026-01-05)                    LGETTIME(10.15.00)                 \n"
	queue := "AMQ8450I: Display queue status details.\n" + strings.Repeat(line, 12)
	host := &scriptHost{faulty: queries.QueueStatus, reply: strings.Repeat(queue, 10_000)}
	r := host.reader()
	ctx := connect.ExpectBatches(t.Context(), queries.Batches{BeforeListing: []string{queries.QueueStatus}})
	for _, text := range []string{queries.Status, queries.QueueStatus} {
		_, err := r.Query(ctx, mqscQuery(text))
		must(t, err)
	}
	if len(host.scripts) != 1 {
		t.Errorf("runmqsc received %q, want one batch", host.scripts)
	}
}

func TestBatchSendsOnlyDisplayCommands(t *testing.T) {
	for _, text := range []string{"ALTER QMGR", "DISPLAY QMGR\nALTER QMGR"} {
		host := &scriptHost{}
		ctx := connect.ExpectBatches(t.Context(), queries.Batches{BeforeListing: []string{text}})
		_, err := host.reader().Query(ctx, mqscQuery(queries.Status))
		if err != nil || len(host.scripts) != 1 || len(host.scripts[0]) != 1 {
			t.Errorf("runmqsc received %q (error: %v), want only the status", host.scripts, err)
		}
	}
}

// Plugins and transcripts cannot tell whether a response came from a batch.
func TestBatchResponsesEqualSingleOnes(t *testing.T) {
	fx := newFixture(t, defaultManager())
	commands := []string{queries.Status, queries.QMID, queries.QueueImages, queries.QueueStatus}
	ctx := connect.ExpectBatches(t.Context(), queries.Batches{BeforeListing: commands[1:]})
	r, err := fx.dialer.Reader(ctx)
	fx.must(err)
	for _, text := range commands {
		response, err := r.Query(ctx, mq.Query{Language: mq.MQSC, QueueManager: fx.name, Text: text})
		alone, aloneErr := fx.query(mq.MQSC, text)
		fx.must(errors.Join(err, aloneErr))
		if !bytes.Equal(response.Body, alone) {
			t.Errorf("%s: got\n%s\nwant\n%s", text, response.Body, alone)
		}
	}
	fx.must(r.Close())
	if got, want := len(fx.calls()), 1+len(commands); got != want {
		t.Errorf("%d commands ran, want %d", got, want)
	}
}

// A writer locates the log with the status of the last minute, and otherwise reads it again.
func TestWriterReadsOldStatusAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		host, w := newFaultyHost()
		_, err := reader{w.session}.Query(t.Context(), mqscQuery(queries.Status))
		must(t, err)
		host.status = strings.Replace(linearStatus, "/log/", "/moved/", 1)
		_, err = w.openLogDir(t.Context(), "QM1")
		must(t, err)
		time.Sleep(maxStatusAge + time.Second)
		if _, err := w.openLogDir(t.Context(), "QM1"); !errors.Is(err, connect.ErrNotLogDir) {
			t.Errorf("got error %v, want %v", err, connect.ErrNotLogDir)
		}
	})
}

type hungExecutor struct{}

func (hungExecutor) Run(ctx context.Context, _ []string, _ io.Reader) (connect.ExecResult, error) {
	<-ctx.Done()
	return connect.ExecResult{}, ctx.Err()
}

// A hold must reach mqhk.json even if the queue manager hangs, because a failover may follow.
func TestHungManagerLeavesTimeForTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, w := newFaultyHost()
		w.host.Exec = hungExecutor{}
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		_, err := w.openLogDir(ctx, "QM1")
		must(t, err)
	})
}
