package rest

import (
	"context"
	"crypto/tls"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

const testPassword = "s3cret-pw"

// startServer returns a TLS server and settings that reach it. config may be nil.
func startServer(t *testing.T, config *tls.Config, handler http.HandlerFunc) (*httptest.Server, Settings) {
	t.Helper()
	server := httptest.NewUnstartedServer(handler)
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.TLS = config
	server.StartTLS()
	t.Cleanup(server.Close)
	caFile := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(caFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	return server, Settings{URL: server.URL, User: "MQHK", Password: testPassword, CAFile: caFile}
}

func newClient(t *testing.T, s Settings, logins *Logins) *Client {
	t.Helper()
	client, err := New(s, logins)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.CloseIdleConnections)
	return client
}

var post = Request{Method: http.MethodPost, Path: "/command", Body: []byte("{}")}

func TestRejectedPasswordIsSentOnce(t *testing.T) {
	var attempts atomic.Int32
	_, settings := startServer(t, nil, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != post.Path {
			http.NotFound(w, r)
		} else if _, password, _ := r.BasicAuth(); password != "correct" {
			attempts.Add(1)
			w.WriteHeader(http.StatusUnauthorized)
		}
	})
	var logins Logins
	// Status 404 does not show that the password is correct.
	if _, err := newClient(t, settings, &logins).Do(t.Context(), Request{Method: http.MethodGet, Path: "/missing"}); err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	for range 20 {
		client := newClient(t, settings, &logins)
		wg.Go(func() {
			_, err := client.Do(t.Context(), post)
			if !errors.Is(err, connect.ErrAuthentication) || !errors.Is(err, connect.ErrNotSent) || strings.Contains(err.Error(), testPassword) || !strings.Contains(err.Error(), "SIGHUP") {
				t.Errorf("error: %v", err)
			}
		})
	}
	testrun.Wait(t, &wg)
	if n := attempts.Load(); n != 1 {
		t.Errorf("the wrong password was sent %d times", n)
	}
	settings.Password = "correct"
	if _, err := newClient(t, settings, &logins).Do(t.Context(), post); err != nil {
		t.Errorf("with the correct password: %v", err)
	}
}

func TestUntrustedPeers(t *testing.T) {
	handler := func(http.ResponseWriter, *http.Request) { t.Error("the request reached the handler") }
	_, unknownCA := startServer(t, nil, handler)
	unknownCA.CAFile = ""
	_, noCertificate := startServer(t, &tls.Config{ClientAuth: tls.RequireAnyClientCert, MaxVersion: tls.VersionTLS12}, handler)
	for want, settings := range map[string]Settings{`"ca_file"`: unknownCA, `"cert_file"`: noCertificate} {
		_, err := newClient(t, settings, &Logins{}).Do(t.Context(), post)
		if !errors.Is(err, connect.ErrAuthentication) || !strings.Contains(err.Error(), want) {
			t.Errorf("error does not name %s: %v", want, err)
		}
	}
}

func TestBrokenResponseHasUnknownOutcome(t *testing.T) {
	for name, reply := range map[string]string{
		"no response":   "",
		"short body":    "HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\nabc",
		"no last chunk": "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n",
		"no length":     "HTTP/1.1 200 OK\r\n\r\nabc",
	} {
		t.Run(name, func(t *testing.T) {
			var requests atomic.Int32
			_, settings := startServer(t, nil, func(w http.ResponseWriter, r *http.Request) {
				_, _ = io.Copy(io.Discard, r.Body)
				if requests.Add(1) == 1 {
					return // net/http retries only on a connection that it has used before
				}
				conn, _, _ := http.NewResponseController(w).Hijack()
				fmt.Fprint(conn, reply)
				conn.Close()
			})
			client := newClient(t, settings, &Logins{})
			if _, err := client.Do(t.Context(), post); err != nil {
				t.Fatal(err)
			}
			if _, err := client.Do(t.Context(), post); err == nil || errors.Is(err, connect.ErrNotSent) {
				t.Errorf("error: %v", err)
			}
			if n := requests.Load(); n != 2 {
				t.Errorf("%d requests, want 2", n)
			}
		})
	}
}

func TestRedirectTimeoutAndRefusedConnection(t *testing.T) {
	at := time.Date(2026, 1, 6, 6, 0, 0, 0, time.UTC)
	server, settings := startServer(t, nil, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/hang" {
			testrun.Receive(t, r.Context().Done())
			return
		}
		w.Header().Set("Date", at.Format(http.TimeFormat))
		http.Redirect(w, r, "/hang", http.StatusTemporaryRedirect)
	})
	client := newClient(t, settings, &Logins{})
	if response, err := client.Do(t.Context(), post); err != nil || response.Status != http.StatusTemporaryRedirect || !response.At.Equal(at) {
		t.Errorf("redirect: %+v, %v", response, err)
	}
	settings.Timeout = 50 * time.Millisecond
	if _, err := newClient(t, settings, &Logins{}).Do(t.Context(), Request{Method: http.MethodGet, Path: "/hang"}); !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), `"timeout"`) {
		t.Errorf("timeout: %v", err)
	}
	client.CloseIdleConnections()
	server.Close()
	if _, err := client.Do(t.Context(), post); !errors.Is(err, connect.ErrNotSent) || !strings.Contains(err.Error(), `"url"`) {
		t.Errorf("closed port: %v", err)
	}
}

func TestInvalidSettings(t *testing.T) {
	for want, s := range map[string]Settings{
		"without a user or password": {URL: "https://me:" + testPassword + "@host"},
		"https://host:port":          {URL: "me:" + testPassword + "@host:9443"},
		`"url" must`:                 {URL: "http://host"},
		`both "user" and "password"`: {URL: "https://host", User: "me"},
		`or "cert_file"`:             {URL: "https://host"},
		`"ca_file": open`:            {URL: "https://host", User: "me", Password: testPassword, CAFile: "missing.pem"},
	} {
		if _, err := New(s, &Logins{}); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), testPassword) {
			t.Errorf("want an error with %q, got %v", want, err)
		}
	}
}

func TestEndlessResponse(t *testing.T) {
	for _, part := range []string{"x", "{},", `\n`, "\n"} {
		for _, status := range []int{http.StatusOK, http.StatusInternalServerError} {
			_, settings := startServer(t, nil, func(w http.ResponseWriter, _ *http.Request) {
				w.WriteHeader(status)
				chunk := []byte(strings.Repeat(part, 10_000))
				for err := error(nil); err == nil; {
					_, err = w.Write(chunk)
				}
			})
			testrun.LimitAllocation(t, 40<<20, func() {
				_, err := newClient(t, settings, new(Logins)).Do(t.Context(), post)
				if !errors.Is(err, connect.ErrOutputTooLong) || errors.Is(err, connect.ErrNotSent) {
					t.Errorf("%q, status %d: %v", part, status, err)
				}
			})
		}
	}
}
