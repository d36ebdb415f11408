// Package server serves an estate (a directory of simulated systems) over HTTPS, as the
// administrative REST API of IBM MQ (mqweb) and as z/OSMF. docs/development/evidence.md lists the
// sources of the formats.
//
// The estate is open only during a request, so other commands can use it in between.
package server

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/server/internal/requestlog"
	"github.com/mqhk/mqhk/core/sim/server/internal/zosmfsim"
)

const (
	maxRequestBytes = 1 << 20
	readTimeout     = time.Minute
	shutdownTimeout = 5 * time.Second
)

// Options configure a server.
type Options struct {
	Estate         string // directory
	Listen         string // host:port; port 0 selects a free port
	User, Password string
	// ClientCAs, if not nil, enables authentication with client certificates.
	ClientCAs *x509.CertPool
	// BackupDelay is the real time for which a structure backup stays in progress. The
	// default is one second.
	BackupDelay time.Duration
	// Log receives one record with the message "request" for each request.
	Log *slog.Logger
}

// Server serves one estate.
type Server struct {
	URL    string // https://host:port
	CAFile string // the certificate that clients must trust

	opts     Options
	listener net.Listener
	sessions sessions
	zosmf    *zosmfsim.Handler
	// estateLock orders the requests, which would otherwise poll for the estate's file lock.
	estateLock    sync.RWMutex
	stopped       bool // guarded by estateLock
	backupStarted chan struct{}
}

// Listen opens the listening socket. The caller must then call [Server.Serve].
func Listen(ctx context.Context, opts Options) (*Server, error) {
	if _, err := sim.ReadTime(opts.Estate); err != nil {
		return nil, err
	}
	host, _, err := net.SplitHostPort(opts.Listen)
	if err != nil {
		return nil, &net.OpError{Op: "listen", Net: "tcp", Err: err}
	}
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = "localhost"
	}
	certificate, caFile, err := issueCertificate(opts.Estate, host)
	if err != nil {
		return nil, fmt.Errorf("preparing the server certificate: %w", err)
	}
	config := &tls.Config{Certificates: []tls.Certificate{certificate}, ClientCAs: opts.ClientCAs}
	if opts.ClientCAs != nil {
		config.ClientAuth = tls.VerifyClientCertIfGiven
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", opts.Listen)
	if err != nil {
		return nil, err
	}
	_, port, _ := net.SplitHostPort(listener.Addr().String()) // a TCP address is always valid
	return &Server{
		URL: "https://" + net.JoinHostPort(host, port), CAFile: caFile,
		opts: opts, listener: tls.NewListener(listener, config), sessions: newSessions(), backupStarted: make(chan struct{}, 1),
	}, nil
}

// Serve handles requests until ctx ends. It returns when no command is running.
func (s *Server) Serve(ctx context.Context) error {
	s.zosmf = zosmfsim.New(s.withEstate, s.opts.User)
	server := &http.Server{
		Handler:     s.logRequests(s.routes()),
		ReadTimeout: readTimeout,
		ErrorLog:    slog.NewLogLogger(s.opts.Log.Handler(), slog.LevelWarn),
	}
	ctx, cancel := context.WithCancel(ctx)
	var background sync.WaitGroup
	background.Go(func() {
		s.completeBackups(ctx)
		grace, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownTimeout)
		defer cancel()
		if server.Shutdown(grace) != nil {
			server.Close()
		}
	})
	err := server.Serve(s.listener)
	cancel()
	background.Wait()
	s.zosmf.Close()
	// Wait for a command that outlasted the timeout: an exit now would leave the estate as
	// after a crash.
	s.estateLock.Lock()
	s.stopped = true
	s.estateLock.Unlock()
	if errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return err
}

func (s *Server) routes() http.Handler {
	mux := http.NewServeMux()
	for _, base := range []string{"/ibmmq/rest/v1", "/ibmmq/rest/v2", "/ibmmq/rest/v3"} {
		mux.Handle("POST "+base+"/login", handler(s.login))
		for pattern, h := range map[string]handler{
			"GET %s/login":                          s.currentUser,
			"DELETE %s/login":                       s.logout,
			"POST %s/admin/action/qmgr/{name}/mqsc": s.runMQSC,
			"GET %s/admin/qmgr":                     s.listManagers,
			"GET %s/admin/qmgr/{name...}":           s.listManagers,
		} {
			mux.Handle(fmt.Sprintf(pattern, base), s.protectMQWeb(h))
		}
	}
	mux.Handle("/zosmf/", s.protectZOSMF(s.zosmf))
	return mux
}

// withEstate opens the estate, calls do and closes the estate. If write is false, the
// estate is read-only. The context only limits the wait for the estate: do must not use
// the context of the request for a change, because the client may disconnect.
func (s *Server) withEstate(ctx context.Context, write bool, do func(*sim.Estate) error) (err error) {
	open := sim.OpenReadOnly
	lock := s.estateLock.RLocker()
	if write {
		open = sim.Open
		lock = &s.estateLock
		requestlog.FromContext(ctx).Changes = true
	}
	lock.Lock()
	defer lock.Unlock()
	if s.stopped {
		return http.ErrServerClosed
	}
	estate, err := open(ctx, s.opts.Estate)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, estate.Close(ctx)) }()
	err = do(estate)
	if write && estate.BackupRunning() {
		select {
		case s.backupStarted <- struct{}{}:
		default:
		}
	}
	return err
}

// completeBackups advances the clock by a minute after each BackupDelay, as long as a
// backup that a request started needs more time. It returns when ctx ends.
func (s *Server) completeBackups(ctx context.Context) {
	var due <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.backupStarted:
			if due == nil {
				due = time.After(cmp.Or(s.opts.BackupDelay, time.Second))
			}
		case <-due:
			due = nil
			err := s.withEstate(ctx, true, func(e *sim.Estate) (err error) {
				if e.BackupRunning() {
					_, err = e.Advance(context.WithoutCancel(ctx), time.Minute, nil)
				}
				return err
			})
			if err != nil && ctx.Err() == nil {
				s.opts.Log.Warn("cannot complete a structure backup; run mqhk sim advance 1m", "err", err)
			}
		}
	}
}

// logRequests logs each request before its response is sent, and sets the Date header to
// the estate's time unless the handler has set it.
func (s *Server) logRequests(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		entry := &requestlog.Entry{}
		hooked := &responseHook{ResponseWriter: w, before: func(status int) {
			if w.Header().Get("Date") == "" {
				if now, err := sim.ReadTime(s.opts.Estate); err == nil {
					setDate(w, now)
				}
			}
			attrs := []any{"user", entry.User, "method", r.Method, "path", r.URL.Path, "status", status, "changes", entry.Changes}
			if entry.Job != "" {
				attrs = append(attrs, "job", entry.Job)
			}
			if len(entry.Commands) > 0 {
				attrs = append(attrs, "command", entry.CommandText())
			}
			s.opts.Log.Info("request", attrs...)
		}}
		r = r.WithContext(requestlog.NewContext(r.Context(), entry))
		r.Body = http.MaxBytesReader(w, r.Body, maxRequestBytes)
		next.ServeHTTP(hooked, r)
		hooked.WriteHeader(http.StatusOK)
	})
}

func setDate(w http.ResponseWriter, t time.Time) {
	w.Header().Set("Date", t.UTC().Format(http.TimeFormat))
}

// responseHook calls a function once, before the header is written.
type responseHook struct {
	http.ResponseWriter
	before  func(status int)
	written bool
}

func (h *responseHook) WriteHeader(status int) {
	if !h.written {
		h.written = true
		h.before(status)
		h.ResponseWriter.WriteHeader(status)
	}
}

func (h *responseHook) Write(p []byte) (int, error) {
	h.WriteHeader(http.StatusOK)
	return h.ResponseWriter.Write(p)
}
