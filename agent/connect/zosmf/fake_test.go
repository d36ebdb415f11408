package zosmf

import (
	"encoding/pem"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/internal/rest"
	"github.com/mqhk/mqhk/core/mq"
)

const testPassword = "correct-horse"

var (
	testTarget   = mq.Target{Name: "QSG1", Platform: mq.ZOS, Group: true, Members: []string{"QMA1", "QMA2"}, Zone: "America/New_York"}
	testSettings = Settings{
		JobCard: DefaultJobCard, Libraries: "MQ940", ConsoleLookback: 24 * time.Hour,
		BSDS: []string{"MQ.*.BSDS01", "QMA2=OLD.BSDS"}, MemberSystems: []string{"QMA2=SYSB"},
	}
)

// newTransport returns a transport to a server that runs handler.
func newTransport(t *testing.T, handler http.Handler) *Transport {
	t.Helper()
	server := httptest.NewTLSServer(handler)
	t.Cleanup(server.Close)
	caFile := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(caFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	client, err := rest.New(rest.Settings{URL: server.URL, User: "MQHK", Password: testPassword, CAFile: caFile}, new(rest.Logins))
	if err != nil {
		t.Fatal(err)
	}
	transport, err := New(client, testTarget, testSettings, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	transport.settings.Consoles = consolesIn(nil)
	transport.firstPoll = time.Millisecond
	return transport
}

// fakeJES serves one job. Its documents follow "JSON document specifications for z/OS jobs
// REST interface requests" in the z/OSMF Programming Guide.
type fakeJES struct {
	code       string            // the job's retcode; empty if it stays queued
	spool      map[string]string // by DD name
	lostLines  int               // records that are counted but not sent
	cancelCode string            // the retcode after a cancel; empty if JES refuses to cancel
	// fault is called first with the kind of request, and reports whether it has responded.
	fault func(kind string, w http.ResponseWriter) bool

	mu       sync.Mutex
	name     string
	requests []string // their kinds
}

var ddNames = []string{2: "JESMSGLG", 3: "JESJCL", 4: "JESYSMSG", 101: "SYSTSPRT", 102: "SYSPRINT"}

func (f *fakeJES) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	f.mu.Lock()
	defer f.mu.Unlock()
	body, _ := io.ReadAll(r.Body)
	path := strings.Replace(strings.TrimPrefix(r.URL.RequestURI(), "/zosmf/restjobs/jobs"), "/"+f.name+"/JOB00042", "/job", 1)
	var file int
	if _, err := fmt.Sscanf(path, "/job/files/%d/records", &file); err == nil {
		path = "/records"
	}
	kind := map[string]string{
		"PUT ": "submit", "GET /job": "status", "GET ?prefix=" + f.name: "list", "GET /job/files": "files",
		fmt.Sprintf("GET ?owner=*&prefix=%.6s*", f.name): "list",
		"GET /records": "records", "PUT /job": "cancel", "DELETE /job": "purge",
	}[r.Method+" "+path]
	f.requests = append(f.requests, kind)
	if kind == "submit" {
		f.name = string(body[2:10])
	}
	if f.fault != nil && f.fault(kind, w) {
		return
	}
	switch {
	case kind == "" || r.Header.Get("X-CSRF-ZOSMF-HEADER") == "":
		http.Error(w, `{"rc":4,"reason":10,"category":6,"message":"No job found for reference"}`, http.StatusBadRequest)
	case kind == "submit":
		w.WriteHeader(http.StatusCreated)
		fmt.Fprint(w, f.document(""))
	case kind == "status":
		fmt.Fprint(w, f.document(f.code))
	case kind == "list":
		fmt.Fprint(w, "["+f.document(f.code)+"]")
	case kind == "files":
		fmt.Fprint(w, f.files())
	case kind == "records":
		fmt.Fprint(w, f.spool[ddNames[file]])
	case kind == "cancel" && f.cancelCode == "":
		fmt.Fprint(w, `{"jobid":"JOB00042","status":4,"internal-code":"128","message":"Not authorized"}`)
	case kind == "cancel":
		f.code = f.cancelCode
		fallthrough
	default:
		fmt.Fprint(w, `{"jobid":"JOB00042","original-jobid":"JOB00042","member":"JES2","sysname":"SYSA","status":"0"}`)
	}
}

func (f *fakeJES) document(code string) string {
	state := `"status":"INPUT","retcode":null,"phase":130,"reason-not-running":"Job class is held"`
	if code != "" {
		state = `"status":"OUTPUT","retcode":"` + code + `","phase":20`
	}
	return `{"jobid":"JOB00042","jobname":"` + f.name + `","subsystem":null,"owner":"MQHK","type":"JOB","class":"A",` + state + `}`
}

func (f *fakeJES) files() string {
	var files []string
	for id, name := range ddNames {
		if text, ok := f.spool[name]; ok {
			files = append(files, fmt.Sprintf(`{"id":%d,"ddname":%q,"stepname":"RUN","procstep":null,"recfm":"VBA","record-count":%d}`, id, name, strings.Count(text, "\n")+f.lostLines))
		}
	}
	return "[" + strings.Join(files, ",") + "]"
}

func (f *fakeJES) count(kind string) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return strings.Count(strings.Join(f.requests, " "), kind)
}

// cut returns a fault that breaks the responses to the given kinds of request.
func cut(kinds string) func(string, http.ResponseWriter) bool {
	return func(kind string, w http.ResponseWriter) bool {
		if !strings.Contains(kinds, kind) {
			return false
		}
		w.Header().Set("Content-Length", "1000")
		fmt.Fprint(w, " IDC0002I IDCAMS PROCESSING COMPLETE. MAXIMUM CONDITION CODE WAS 0\n")
		return true
	}
}

// respond returns a fault that gives one kind of request a fixed response.
func respond(kind string, status int, body string) func(string, http.ResponseWriter) bool {
	return func(k string, w http.ResponseWriter) bool {
		if k == kind {
			http.Error(w, body, status)
		}
		return k == kind
	}
}
