package cli

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"slices"
	"syscall"

	"golang.org/x/sys/windows/svc"
	"golang.org/x/sys/windows/svc/eventlog"

	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
)

// executeAsService runs the agent if the service control manager started this process.
// Otherwise connecting to it fails.
func executeAsService(build cliutil.Build, args []string) (code int, isService bool) {
	s := &windowsService{build: build, args: args}
	isService = slices.Contains(args, "agent") && svc.Run("mqhk", s) == nil
	return s.code, isService
}

type windowsService struct {
	build cliutil.Build
	args  []string
	code  int
}

// Execute implements [svc.Handler]. The service is running once it has read its configuration, valid or not.
func (s *windowsService) Execute(startArgs []string, requests <-chan svc.ChangeRequest, status chan<- svc.Status) (isOwnCode bool, code uint32) {
	status <- svc.Status{State: svc.StartPending, WaitHint: 60_000}
	log := io.Discard // housekeeping matters more than its log
	if events, err := eventlog.Open("mqhk"); err == nil {
		defer events.Close()
		log = eventWriter{events}
	}
	a := newApp(s.build, log, log)
	a.onAgentReady = func() {
		// A shutdown would allow only five seconds; the notice before it allows more.
		status <- svc.Status{State: svc.Running, Accepts: svc.AcceptStop | svc.AcceptPreShutdown | svc.AcceptShutdown | svc.AcceptParamChange}
		if err := extendPreshutdown(startArgs[0]); err != nil { // the first is the name of the service
			a.Log.Warn("a shutdown of Windows may cut a run off", "err", err)
		}
	}
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	done := make(chan struct{})
	go a.exitAfterGrace(ctx, stop, done)
	go func() {
		defer close(done)
		s.code = a.finish(a.execute(ctx, append(s.args, "--log-format=json"), nil))
	}()
	for {
		select {
		case <-done:
			return s.code != 0, uint32(s.code)
		case request := <-requests:
			switch {
			case request.Cmd == svc.ParamChange && len(a.reloads) == 0:
				a.reloads <- syscall.SIGHUP
			case request.Cmd == svc.Stop, request.Cmd == svc.PreShutdown, request.Cmd == svc.Shutdown:
				status <- svc.Status{State: svc.StopPending, WaitHint: uint32(a.Grace().Milliseconds())}
				stop()
			}
		}
	}
}

// eventWriter writes each JSON log record to the Application event log. Any other text is the
// error that ended the agent.
type eventWriter struct{ *eventlog.Log }

func (w eventWriter) Write(text []byte) (int, error) {
	const eventID, maxLength = 1, 31_000
	var record struct{ Level slog.Level }
	report := w.Info
	switch err := json.Unmarshal(text, &record); {
	case err != nil || record.Level >= slog.LevelError:
		report = w.Error
	case record.Level >= slog.LevelWarn:
		report = w.Warning
	}
	return len(text), report(eventID, string(text[:min(len(text), maxLength)]))
}
