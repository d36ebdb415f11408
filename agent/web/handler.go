package web

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/plaintext"
)

const (
	// requestTimeout limits the ledger queries of one request.
	requestTimeout = 30 * time.Second
	// statusTimeout is shorter, for the responses that are useful without the ledger.
	statusTimeout = 10 * time.Second
	// maxConcurrentPages limits the memory and the ledger connections that readers of the
	// dashboard can take from the runs. Health checks and metrics do not count.
	maxConcurrentPages = 4

	apiPrefix = "/api/v1"
	// securityPolicy allows no scripts. writeReport replaces it for the report of a run.
	securityPolicy = "default-src 'none'; style-src 'self'; img-src 'self'; base-uri 'none'; form-action 'self'" + noFraming
	noFraming      = "; frame-ancestors 'none'"
)

type handler struct {
	daemon  *daemon.Daemon
	stopErr func() error // not nil once the agent is stopping
	pages   *semaphore.Weighted
	stores  *storeReader
}

// NewHandler returns the handler of all paths. ctx is the context of the daemon's scheduler.
func NewHandler(ctx context.Context, d *daemon.Daemon, metrics http.Handler) http.Handler {
	h := &handler{daemon: d, stopErr: ctx.Err, pages: semaphore.NewWeighted(maxConcurrentPages), stores: newStoreReader(d.StoreContents)}
	mux := http.NewServeMux()
	mux.HandleFunc("/livez", h.serveLiveness)
	mux.HandleFunc("/readyz", h.serveReadiness)
	mux.Handle("/metrics", metrics)
	mux.Handle("/style.css", asset("text/css; charset=utf-8", report.StyleSheet()+styleSheet))
	mux.Handle("/favicon.ico", asset("image/svg+xml", icon))

	mux.Handle("/{$}", endpoint(h, h.fleet, asPage[fleetData]("fleetPage")))
	mux.Handle("/targets/{name}", endpoint(h, h.target, asPage[targetData]("targetPage")))
	mux.Handle("/runs", endpoint(h, h.runsPage, asPage[runsData]("runsPage")))
	mux.Handle("/runs/{id}", endpoint(h, h.run, writeReport))

	mux.Handle(apiPrefix+"/fleet", endpoint(h, h.fleet, asJSON))
	mux.Handle(apiPrefix+"/targets/{name}", endpoint(h, h.target, asJSON))
	mux.Handle(apiPrefix+"/runs", endpoint(h, h.runs, asJSON))
	mux.Handle(apiPrefix+"/runs/{id}", endpoint(h, h.run, asJSON))
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		h.writeError(w, r, errorf(http.StatusNotFound, "%s does not exist", r.URL.Path))
	})

	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Security-Policy", securityPolicy)
		w.Header().Set("X-Content-Type-Options", "nosniff")
		w.Header().Set("Referrer-Policy", "no-referrer")
		w.Header().Set("Cache-Control", "no-store")
		if r.Method != http.MethodGet && r.Method != http.MethodHead {
			w.Header().Set("Allow", "GET, HEAD")
			h.writeError(w, r, errorf(http.StatusMethodNotAllowed, "this server is read-only; use GET or HEAD"))
			return
		}
		mux.ServeHTTP(w, r)
	})
}

func (h *handler) serveLiveness(w http.ResponseWriter, _ *http.Request) {
	if h.daemon.IsHung() {
		writeText(w, http.StatusServiceUnavailable, "the scheduler hangs; restart the agent")
		return
	}
	writeText(w, http.StatusOK, "ok")
}

// serveReadiness answers "ok", or lists the reasons why the agent cannot do its work.
func (h *handler) serveReadiness(w http.ResponseWriter, r *http.Request) {
	var problems []string
	if h.stopErr() != nil {
		problems = append(problems, "the agent is stopping")
	}
	for _, f := range h.status(r).Findings {
		if f.Code == finding.LedgerBroken || f.Code == finding.LedgerUnavailable {
			problems = append(problems, f.Message)
		}
	}
	if err := h.daemon.ConfigError(); err != nil {
		problems = append(problems, "the configuration is invalid, so deletions are suspended: "+err.Error())
	}
	if len(problems) > 0 {
		writeText(w, http.StatusServiceUnavailable, strings.Join(problems, "\n"))
		return
	}
	writeText(w, http.StatusOK, "ok")
}

// endpoint returns a handler that reads data with load and sends it with write. If write
// fails, it must not have sent anything, so that an error response can follow.
func endpoint[T any](h *handler, load func(*http.Request) (T, error), write func(http.ResponseWriter, T) error) http.Handler {
	serve := func(w http.ResponseWriter, r *http.Request) error {
		ctx, cancel := context.WithTimeout(r.Context(), requestTimeout)
		defer cancel()
		if h.pages.Acquire(ctx, 1) != nil {
			return errorf(http.StatusServiceUnavailable, "too many requests are in progress; try again later")
		}
		defer h.pages.Release(1)
		data, err := load(r.WithContext(ctx))
		if err != nil {
			return err
		}
		return write(w, data)
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := serve(w, r); err != nil {
			h.writeError(w, r, err)
		}
	})
}

// httpError is the body of an error response.
type httpError struct {
	Status  int    `json:"status"`
	Message string `json:"error"`
}

func (e *httpError) Error() string { return e.Message }

func errorf(status int, format string, args ...any) *httpError {
	return &httpError{status, fmt.Sprintf(format, args...)}
}

func (h *handler) writeError(w http.ResponseWriter, r *http.Request, err error) {
	response, ok := errors.AsType[*httpError](err)
	switch {
	case ok:
	case errors.Is(err, ledger.ErrNoRun):
		response = errorf(http.StatusNotFound, "%v", err)
	case errors.Is(err, daemon.ErrNoLedger):
		response = errorf(http.StatusServiceUnavailable, "%v", err)
	default:
		response = errorf(http.StatusInternalServerError, "%v", err)
		if r.Context().Err() == nil {
			h.daemon.Log.Warn("cannot answer a request", "path", r.URL.Path, "err", err)
		}
	}
	// An httpError can always be rendered.
	if strings.HasPrefix(r.URL.Path, "/api/") {
		_ = writeJSON(w, response.Status, response)
	} else {
		_ = writePage(w, response.Status, "errorPage", response)
	}
}

func asJSON[T any](w http.ResponseWriter, data T) error { return writeJSON(w, http.StatusOK, data) }

func writeJSON(w http.ResponseWriter, status int, data any) error {
	body, err := json.MarshalIndent(data, "", "  ")
	if err == nil {
		send(w, status, "application/json", string(body)+"\n")
	}
	return err
}

func writeText(w http.ResponseWriter, status int, text string) {
	send(w, status, "text/plain; charset=utf-8", plaintext.EscapeLines(text)+"\n")
}

func asset(contentType, body string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { send(w, http.StatusOK, contentType, body) })
}

func send(w http.ResponseWriter, status int, contentType, body string) {
	w.Header().Set("Content-Type", contentType)
	w.WriteHeader(status)
	_, _ = io.WriteString(w, body) // fails only if the client has disconnected
}
