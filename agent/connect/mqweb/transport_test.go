package mqweb

import (
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/internal/rest"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

const password = "correct-horse"

var (
	group  = mq.Target{Name: "QSG1", Platform: mq.ZOS, Group: true, Members: []string{"QMA1", "QMA2", "QMBK"}}
	backup = sdk.Command{Language: mq.MQSC, QueueManager: "QMBK", Text: "BACKUP CFSTRUCT(APP1) CMDSCOPE(QMBK)"}
	queues = mq.Query{Language: mq.MQSC, QueueManager: "QSG1", Text: "DISPLAY QUEUE(*)"}
)

// fakeServer follows the IBM topics on /login, /admin/qmgr and .../mqsc. Its error objects
// have the layout recorded in KEDA's tests.
type fakeServer struct {
	settings rest.Settings

	mu        sync.Mutex
	version   string
	running   []string
	token     int // the number of the valid token
	respond   http.HandlerFunc
	requests  []string // method and path, and for commands also the text
	passwords int      // how often a password was sent
}

func startFake(t *testing.T) *fakeServer {
	t.Helper()
	f := &fakeServer{version: "v3", running: []string{"QMA1", "QMA2"}, respond: respondWith(http.StatusOK, envelope(0, displayed))}
	server := httptest.NewUnstartedServer(f)
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	t.Cleanup(server.Close)
	f.settings = rest.Settings{URL: server.URL, User: "MQHK", Password: password, CAFile: filepath.Join(t.TempDir(), "ca.pem")}
	if err := os.WriteFile(f.settings.CAFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	return f
}

func respondWith(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}
}

func errorObject(id string, reason int) string {
	return fmt.Sprintf(`{"error": [{"msgId": %q, "action": "Resubmit.", "completionCode": 2, "reasonCode": %d, "type": "rest", "message": "%[1]s: It failed.", "explanation": "..."}]}`, id, reason)
}

func (f *fakeServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	f.mu.Lock()
	defer f.mu.Unlock()
	path, ok := strings.CutPrefix(r.URL.EscapedPath(), "/ibmmq/rest/"+f.version)
	if !ok {
		http.NotFound(w, r)
		return
	}
	var body struct {
		Password, Type string
		Parameters     struct{ Command string }
	}
	_ = json.NewDecoder(r.Body).Decode(&body)
	_, sent, _ := r.BasicAuth()
	if sent += body.Password; sent != "" {
		f.passwords++
	}
	cookie, _ := r.Cookie("LtpaToken2_1700000000")
	switch {
	case sent != password && (cookie == nil || cookie.Value != fmt.Sprint("t+/=", f.token)):
		respondWith(http.StatusUnauthorized, errorObject("MQWB0112E", 0))(w, r)
		return
	case r.Method != http.MethodGet && r.Header["Ibm-Mq-Rest-Csrf-Token"] == nil:
		respondWith(http.StatusForbidden, errorObject("MQWB0100E", 0))(w, r)
	case path == "/login":
		f.token++
		w.Header().Set("Set-Cookie", fmt.Sprint("LtpaToken2_1700000000=t+/=", f.token, "; Path=/; Secure; HttpOnly; SameSite=Strict"))
		w.WriteHeader(http.StatusNoContent)
	case path == "/admin/qmgr":
		list := `{"name": "AAAA", "state": "running"}`
		for _, name := range []string{"QMA1", "QMA2"} {
			list += fmt.Sprintf(`, {"name": %q, "state": %q}`, name, map[bool]string{true: "running", false: "ended"}[slices.Contains(f.running, name)])
		}
		respondWith(http.StatusOK, `{"qmgr": [`+list+`]}`)(w, r)
		return
	case body.Type == "runCommand":
		f.requests = append(f.requests, strings.Split(path, "/")[4]+": "+body.Parameters.Command)
		f.respond(w, r)
		return
	}
	f.requests = append(f.requests, r.Method+" "+path)
}

func (f *fakeServer) update(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
}

func (f *fakeServer) checkRequests(t *testing.T, want ...string) {
	t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	if diff := cmp.Diff(want, f.requests); diff != "" {
		t.Errorf("requests (-want +got):\n%s", diff)
	}
}

func newServer(t *testing.T, settings rest.Settings, ltpa bool) Server {
	t.Helper()
	client, err := rest.New(settings, new(rest.Logins))
	if err != nil {
		t.Fatal(err)
	}
	return Server{Client: client, LTPA: ltpa}
}

func open(t *testing.T, server Server, target mq.Target) *targetSession {
	t.Helper()
	s, err := Transport{server, target}.open(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

func TestOlderVersions(t *testing.T) {
	for _, version := range []string{"v1", "v2", "v9"} {
		for _, ltpa := range []bool{false, true} {
			f := startFake(t)
			f.update(func() { f.version = version })
			reader, err := Transport{newServer(t, f.settings, ltpa), group}.Reader(t.Context())
			if err == nil {
				_, err = reader.Query(t.Context(), queues)
				err = errors.Join(err, reader.Close())
			}
			if wantErr := version == "v9"; (err != nil) != wantErr || wantErr && !strings.Contains(err.Error(), `set "url"`) {
				t.Errorf("%s, LTPA %v: %v", version, ltpa, err)
			}
		}
	}
}

func TestExpiredToken(t *testing.T) {
	f := startFake(t)
	s := open(t, newServer(t, f.settings, true), mq.Target{Name: "QMA1", Platform: mq.ZOS})
	command := sdk.Command{Language: mq.MQSC, QueueManager: "QMA1", Text: "ARCHIVE LOG"}
	for range 2 {
		if _, err := s.Submit(t.Context(), command); err != nil {
			t.Fatal(err)
		}
		f.update(func() { f.token++ })
	}
	f.update(func() { f.token-- })
	_ = s.Close()
	f.checkRequests(t, "POST /login", "QMA1: ARCHIVE LOG", "POST /login", "QMA1: ARCHIVE LOG", "DELETE /login")
}

func TestAuthenticationFailures(t *testing.T) {
	for name, test := range map[string]struct {
		change    func(*rest.Settings)
		ltpa      bool
		passwords int
		want      string
	}{
		"wrong password":           {change: func(s *rest.Settings) { s.Password = "wrong-horse" }, passwords: 1, want: `"password"`},
		"wrong password with LTPA": {change: func(s *rest.Settings) { s.Password = "wrong-horse" }, ltpa: true, passwords: 1, want: `"password"`},
		"unknown CA":               {change: func(s *rest.Settings) { s.CAFile = "" }, want: `"ca_file"`},
	} {
		t.Run(name, func(t *testing.T) {
			f := startFake(t)
			test.change(&f.settings)
			transport := Transport{newServer(t, f.settings, test.ltpa), group}
			for range 3 {
				_, err := transport.Reader(t.Context())
				if !errors.Is(err, connect.ErrAuthentication) || !strings.Contains(err.Error(), test.want) || strings.Contains(err.Error(), "horse") {
					t.Fatalf("got %v, want an authentication error that names %s", err, test.want)
				}
			}
			f.update(func() {
				if f.passwords != test.passwords {
					t.Errorf("the password was sent %d times, want %d", f.passwords, test.passwords)
				}
			})
		})
	}
}

func TestRouting(t *testing.T) {
	f := startFake(t)
	server := newServer(t, f.settings, false)
	s := open(t, server, group)
	submit := func(queueManager, text string) error {
		_, err := s.Submit(t.Context(), sdk.Command{Language: mq.MQSC, QueueManager: queueManager, Text: text})
		return err
	}
	err := errors.Join(submit("QSG1", "DISPLAY GROUP"), submit("QMA2", "ARCHIVE LOG"), submit("QMBK", backup.Text),
		submit("QMBK", "BACKUP CFSTRUCT(APP1)"), submit("QMBK", "backup cfstruct(app1) cmdscope(' ');"))
	f.update(func() { f.running = []string{"QMA2"} })
	if err := errors.Join(err, submit("QSG1", "DISPLAY GROUP"), submit("QMA1", "ARCHIVE LOG")); err != nil {
		t.Fatal(err)
	}
	f.update(func() { f.running = nil })
	if err := submit("QMBK", backup.Text); !errors.Is(err, connect.ErrNotSent) {
		t.Errorf("without a running member: %v", err)
	}
	if _, err := (Transport{server, group}).Reader(t.Context()); err == nil || !strings.Contains(err.Error(), "no member of QSG1") {
		t.Errorf("connecting without a running member: %v", err)
	}
	f.checkRequests(t, "QMA1: DISPLAY GROUP", "QMA2: ARCHIVE LOG", "QMA1: "+backup.Text, "QMA1: "+backup.Text, "QMA1: "+backup.Text,
		"QMA2: DISPLAY GROUP", "QMA2: ARCHIVE LOG CMDSCOPE(QMA1)")
}

// Each failure is an error of a query too, and no request is repeated.
func TestFailures(t *testing.T) {
	cut := func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", "9999")
		_, _ = io.WriteString(w, envelope(0, displayed))
	}
	for name, test := range map[string]struct {
		respond http.HandlerFunc
		state   sdk.State
		want    string
	}{
		"command failed":     {respondWith(200, envelope(0, rejected)), sdk.Failed, "CSQM125I"},
		"no RACF access":     {respondWith(200, envelope(2, notAuthorized)), sdk.Failed, "CONTROL access to the profile QSG1.BACKUP.CFSTRUCT in class MQCMDS"},
		"no role":            {respondWith(403, errorObject("MQWB0108E", 0)), sdk.Failed, "MQWB0108E: It failed; give the user the role MQWebUser"},
		"no queue access":    {respondWith(403, errorObject("MQWB0103E", 2035)), sdk.Failed, "SYSTEM.REST.REPLY.QUEUE"},
		"unknown name":       {respondWith(404, errorObject("MQWB0009E", 2058)), sdk.Failed, "MQWB0009E"},
		"no reply in time":   {respondWith(500, errorObject("MQWB0004E", 2033)), sdk.Unknown, "MQWB0004E"},
		"proxy timeout":      {respondWith(504, "<html>"), sdk.Unknown, "HTTP 504"},
		"only the first set": {respondWith(200, envelope(0, routed[0])), sdk.Unknown, "incomplete"},
		"wrong platform":     {respondWith(200, envelope(0, []string{"AMQ8006I: IBM MQ queue created."})), sdk.Unknown, "not from a queue manager on z/OS"},
		"body cut off":       {cut, sdk.Unknown, "incomplete"},
		"connection closed":  {func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, sdk.Unknown, "no response"},
	} {
		t.Run(name, func(t *testing.T) {
			f := startFake(t)
			f.update(func() { f.respond = test.respond })
			s := open(t, newServer(t, f.settings, false), group)
			if _, err := s.Submit(t.Context(), backup); connect.Outcome(err) != test.state || !strings.Contains(err.Error(), test.want) {
				t.Errorf("got %s, %v; want %s, %q", connect.Outcome(err), err, test.state, test.want)
			}
			if response, err := s.Query(t.Context(), queues); !errors.As(err, new(*mq.QueryError)) || response.Body != nil {
				t.Errorf("query: %q, %v", response.Body, err)
			}
			f.checkRequests(t, "QMA1: "+backup.Text, "QMA1: "+queues.Text)
		})
	}
}

func TestReaderSendsOnlyDisplayCommands(t *testing.T) {
	f := startFake(t)
	s := open(t, newServer(t, f.settings, false), group)
	for _, text := range []string{backup.Text, "DISPLAY GROUP\nARCHIVE LOG", "RESET QSTATS(*)", ""} {
		if _, err := s.Query(t.Context(), mq.Query{Language: mq.MQSC, QueueManager: "QSG1", Text: text}); !errors.As(err, new(*mq.RefusedError)) {
			t.Errorf("%q: %v", text, err)
		}
	}
	_, err := s.Submit(t.Context(), sdk.Command{Language: mq.IDCAMS, QueueManager: "QMA1", Text: "DELETE 'A.B'"})
	if !errors.Is(err, connect.ErrNotSent) || !strings.Contains(err.Error(), `connection "zosmf"`) {
		t.Errorf("IDCAMS: %v", err)
	}
	f.checkRequests(t)
}
