// Package web is the agent's HTTP server. It serves health checks, metrics, a read-only
// dashboard, and the dashboard's data as JSON. See docs/guides/dashboard.md.
package web

import (
	"errors"
	"fmt"
	"io/fs"
	"log"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	toolkit "github.com/prometheus/exporter-toolkit/web"
)

// Options are the command-line flags of the server.
type Options struct {
	Address    string // --listen: HOST:PORT
	ConfigFile string // --web-config: an exporter-toolkit web configuration; may be empty
}

// Server is an open port and the rules for access to it.
type Server struct {
	options  Options
	listener net.Listener
	security security // as configured at startup
	log      *slog.Logger
	http     *http.Server
	serving  sync.WaitGroup
}

// UnavailableError is an error of [Listen] that may pass: another program has the port, or the
// network is not up yet.
type UnavailableError struct{ error }

// Listen validates the options and opens the port. It refuses an address that other hosts
// can reach, unless both TLS and authentication are configured.
func Listen(options Options, logger *slog.Logger) (*Server, error) {
	s := &Server{options: options, log: logger, http: &http.Server{
		ReadHeaderTimeout: 10 * time.Second,
		ReadTimeout:       30 * time.Second,
		WriteTimeout:      2 * requestTimeout,
		IdleTimeout:       2 * time.Minute,
		MaxHeaderBytes:    64 << 10,
		ErrorLog:          log.New(logWriter{logger}, "", 0),
	}}
	if options.ConfigFile != "" {
		security, err := validateConfig(options.ConfigFile)
		if err != nil {
			return nil, fmt.Errorf("--web-config %s: %s; see docs/guides/dashboard.md", options.ConfigFile, sanitize(err.Error()))
		}
		s.security = security
	}
	// A name is resolved only once, so the address that is checked is the one that is opened.
	address, err := net.ResolveTCPAddr("tcp", options.Address)
	if dnsErr, ok := errors.AsType[*net.DNSError](err); ok && !dnsErr.IsNotFound {
		return nil, UnavailableError{fmt.Errorf("--listen %s: %w", options.Address, err)}
	}
	if err != nil {
		return nil, fmt.Errorf("--listen %s: %w; use HOST:PORT, such as 127.0.0.1:9464", options.Address, err)
	}
	if missing := s.security.missing(); missing != "" && !address.IP.IsLoopback() {
		return nil, fmt.Errorf("--listen %s: other hosts can reach this address; configure %s with --web-config (see docs/guides/dashboard.md), or listen on 127.0.0.1",
			options.Address, missing)
	}
	s.listener, err = net.ListenTCP("tcp", address)
	if err != nil {
		if cause := errors.Unwrap(err); cause != nil {
			err = cause // without the address, which the message already has
		}
		if errors.Is(err, fs.ErrPermission) {
			return nil, fmt.Errorf("--listen %s: %w; choose another address or port", options.Address, err)
		}
		return nil, UnavailableError{fmt.Errorf("--listen %s: %w", options.Address, err)}
	}
	return s, nil
}

// URL returns the address of the dashboard.
func (s *Server) URL() string {
	if s.security.tls {
		return "https://" + s.listener.Addr().String()
	}
	return "http://" + s.listener.Addr().String()
}

// Start answers requests in the background until Close is called. If the server fails, it
// logs the error; scheduled runs are not affected.
func (s *Server) Start(handler http.Handler) {
	s.http.Handler = s.checkAccess(handler)
	s.log.Info("serving the dashboard and metrics", "url", s.URL())
	toolkitLog := slog.New(slog.NewTextHandler(logWriter{s.log}, &slog.HandlerOptions{Level: slog.LevelWarn}))
	s.serving.Go(func() {
		defer s.listener.Close()
		err := toolkit.Serve(s.listener, s.http, &toolkit.FlagConfig{WebConfigFile: &s.options.ConfigFile}, toolkitLog)
		if !errors.Is(err, http.ErrServerClosed) {
			s.log.Error("the web server stopped; restart the agent", "err", sanitize(err.Error()))
		}
	})
}

// Close closes the port. It cancels the requests in progress: they only read, so they need
// not delay the agent's exit.
func (s *Server) Close() {
	s.http.Close()
	s.listener.Close() // in case Start was not called
	s.serving.Wait()
}

// logWriter logs the messages of net/http and of the toolkit, which can quote the web
// configuration file.
type logWriter struct{ log *slog.Logger }

func (w logWriter) Write(message []byte) (int, error) {
	w.log.Warn("web server error", "err", sanitize(string(message)))
	return len(message), nil
}
