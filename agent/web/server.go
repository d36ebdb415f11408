// Package web is the agent's HTTP server. It serves health checks, metrics, a read-only
// dashboard, and the dashboard's data as JSON. See docs/dashboard.md.
package web

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/http"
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
}

// Listen validates the options and opens the port. It refuses an address that other hosts
// can reach, unless both TLS and authentication are configured.
func Listen(options Options, logger *slog.Logger) (*Server, error) {
	s := &Server{options: options, log: logger}
	if options.ConfigFile != "" {
		var err error
		if s.security, err = validateConfig(options.ConfigFile); err != nil {
			return nil, fmt.Errorf("--web-config %s: %s; see docs/dashboard.md", options.ConfigFile, sanitize(err.Error()))
		}
	}
	// A name is resolved only once, so the address that is checked is the one that is opened.
	address, err := net.ResolveTCPAddr("tcp", options.Address)
	if err != nil {
		return nil, fmt.Errorf("--listen %s: %w; use HOST:PORT, such as 127.0.0.1:9464", options.Address, err)
	}
	if missing := s.security.missing(); missing != "" && !address.IP.IsLoopback() {
		return nil, fmt.Errorf("--listen %s: other hosts can reach this address; configure %s with --web-config (see docs/dashboard.md), or listen on 127.0.0.1",
			options.Address, missing)
	}
	if s.listener, err = net.ListenTCP("tcp", address); err != nil {
		if opErr, ok := errors.AsType[*net.OpError](err); ok {
			err = opErr.Err // without the address, which the message already has
		}
		return nil, fmt.Errorf("--listen %s: %w; choose another address or port", options.Address, err)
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

// Close closes the port. It is needed only if Serve is not called.
func (s *Server) Close() error { return s.listener.Close() }

// Serve answers requests until ctx is canceled, and then closes the port.
func (s *Server) Serve(ctx context.Context, handler http.Handler) error {
	defer s.Close()
	errorLog := logWriter{s.log}
	server := &http.Server{
		Handler:           s.checkAccess(handler),
		ReadHeaderTimeout: 10 * time.Second,
		ReadTimeout:       30 * time.Second,
		WriteTimeout:      2 * requestTimeout,
		IdleTimeout:       2 * time.Minute,
		MaxHeaderBytes:    64 << 10,
		ErrorLog:          log.New(errorLog, "", 0),
	}
	// All requests are reads, so there is no reason to delay the agent's exit for them.
	defer server.Close()
	defer context.AfterFunc(ctx, func() { _ = s.Close() })()
	s.log.Info("serving the dashboard and metrics", "url", s.URL())
	toolkitLog := slog.New(slog.NewTextHandler(errorLog, &slog.HandlerOptions{Level: slog.LevelWarn}))
	err := toolkit.Serve(s.listener, server, &toolkit.FlagConfig{WebConfigFile: &s.options.ConfigFile}, toolkitLog)
	if ctx.Err() != nil {
		return nil
	}
	return fmt.Errorf("--listen %s: the server stopped: %s", s.options.Address, sanitize(err.Error()))
}

// logWriter logs the messages of net/http and of the toolkit, which can quote the web
// configuration file.
type logWriter struct{ log *slog.Logger }

func (w logWriter) Write(message []byte) (int, error) {
	w.log.Warn("web server error", "err", sanitize(string(message)))
	return len(message), nil
}
