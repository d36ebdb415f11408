package server_test

import (
	"bytes"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/server"
	"github.com/mqhk/mqhk/internal/testutil/servetest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	_ "github.com/mqhk/mqhk/internal/testutil/testrun"
)

const (
	base = "/ibmmq/rest/v3"
	csrf = "ibm-mq-rest-csrf-token"
)

type client struct {
	*servetest.Server
	t    *testing.T
	http *http.Client
}

func start(t *testing.T, estate string, configure ...func(*server.Options)) client {
	s := servetest.Start(t, estate, configure...)
	return client{s, t, s.Client(t)}
}

func allPlatforms(t *testing.T) string {
	return servetest.NewEstate(t,
		sim.ZOS{Name: "QSG1", Members: []string{"QM01", "QM02"}},
		sim.Multi{Name: "QM1"},
		sim.IBMi{Name: "ORDERS"})
}

// request returns a request with the password and the CSRF header. headers are pairs of
// name and value; the value "-" removes a header.
func (c client) request(method, path, body string, headers ...string) *http.Request {
	r, _ := http.NewRequest(method, c.URL+path, strings.NewReader(body))
	r.SetBasicAuth(c.User, c.Password)
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set(csrf, "")
	for i := 0; i < len(headers); i += 2 {
		if r.Header.Set(headers[i], headers[i+1]); headers[i+1] == "-" {
			r.Header.Del(headers[i])
		}
	}
	return r
}

type response struct {
	*http.Response
	t    *testing.T
	body string // compact JSON
}

func (c client) do(method, path, body string, headers ...string) response {
	c.t.Helper()
	r, err := c.http.Do(c.request(method, path, body, headers...))
	if err != nil {
		c.t.Error(err)
		return response{&http.Response{}, c.t, ""}
	}
	defer r.Body.Close()
	content, _ := io.ReadAll(r.Body)
	var compact bytes.Buffer
	json.Compact(&compact, content)
	return response{r, c.t, compact.String()}
}

func mqscPath(manager string) string { return base + "/admin/action/qmgr/" + manager + "/mqsc" }

func textBody(command string) string {
	return fmt.Sprintf(`{"type":"runCommand","parameters":{"command":%q}}`, command)
}

func (c client) mqsc(manager, command string, headers ...string) response {
	c.t.Helper()
	return c.do("POST", mqscPath(manager), textBody(command), headers...)
}

func (r response) want(status int, parts ...string) response {
	r.t.Helper()
	if r.StatusCode != status {
		r.t.Errorf("status %d, want %d: %s", r.StatusCode, status, r.body)
	}
	for _, part := range parts {
		if !strings.Contains(r.body, part) {
			r.t.Errorf("body %s\ndoes not contain %s", r.body, part)
		}
	}
	return r
}

func (c client) advance(d time.Duration) {
	c.Update(c.t, func(e *sim.Estate) error { _, err := e.Advance(c.t.Context(), d, nil); return err })
}

func (c client) fault(manager, name string, args ...string) {
	c.Update(c.t, func(e *sim.Estate) error { _, err := e.InjectFault(c.t.Context(), manager, name, args...); return err })
}

const (
	succeeded = `"overallCompletionCode":0,"overallReasonCode":0`
	failed    = `"overallCompletionCode":2,"overallReasonCode":3008`
)

// The layouts are those of the IBM topics "POST - plain text MQSC command" and "Examples
// of commands and their replies", and of the replies recorded in Zowe's MQ plugin.
func TestRunCommand(t *testing.T) {
	t.Parallel()
	c := start(t, allPlatforms(t))
	c.mqsc("QM01", "DISPLAY CFSTRUCT(NONE)").want(200, succeeded,
		`"text":["CSQN205I   COUNT=       3, RETURN=00000000, REASON=00000000","CSQM297I +QM01 `)
	c.mqsc("QM01", "DEFINE QLOCAL(PRIVATE)").want(200, succeeded)
	c.mqsc("QM01", "DISPLAY QLOCAL(PRIV*) CURDEPTH").want(200, succeeded, `"text":["CSQN205I   COUNT=       3, RETURN=00000000, REASON=00000000",`+
		`"CSQM401I +QM01 QUEUE(PRIVATE`+strings.Repeat(" ", 41)+`) TYPE(QLOCAL    ) QSGDISP(QMGR      ) CURDEPTH(         0)",`+
		`"CSQ9022I +QM01 CSQMDRTS ' DISPLAY QLOCAL' NORMAL COMPLETION"]`)
	c.mqsc("QM01", "DISPLAY USAGE").want(200, succeeded, `Restart RBA for system as","configured=0000`)
	c.mqsc("QM01", "DISPLAY QMGR PLATFORM").want(200, succeeded, `"CSQM409I +QM01 QMNAME(QM01) PLATFORM(MVS) QSGNAME(QSG1) IGQ(DISABLED) SQQMNAME(USE) CFCONLOS(TERMINATE) DEADQ( ) MONQ(OFF)"`)
	c.mqsc("QM01", "DISPLAY LOG CMDSCOPE(*)").want(200, succeeded, "CSQJ370I +QM01", "CSQJ370I +QM02", "CSQN122I")
	c.mqsc("QM01", "BACKUP CFSTRUCT(NONE)").want(200, failed, "CSQ9023E")
	c.mqsc("QM1", "DEFINE QLOCAL(A)").want(200, succeeded, `"text":["AMQ8006I: IBM MQ queue created."]`)
	c.mqsc("QM1", "DEFINE QLOCAL(A)").want(200, failed, `"reasonCode":4001`)
	c.mqsc("QM1", "DEFINE QLOCAL(AB)").want(200, succeeded)
	c.mqsc("QM1", "DISPLAY QLOCAL(A*)").want(200, succeeded, `["AMQ8409I: Display Queue details.   QUEUE(A) `, `["AMQ8409I: Display Queue details.   QUEUE(AB) `)
	c.mqsc("QM1", "DISPLAY QLOCAL(A) CURDEPTH").want(200, succeeded, `TYPE(QLOCAL)   CURDEPTH(0)`+strings.Repeat(" ", 26)+`"]`)
	c.mqsc("QM1", "DELETE QLOCAL(A)\nDELETE QLOCAL(AB)").want(200, failed, "AMQ8405I")
	c.mqsc("QM1", "DISPLAY QLOCAL(A)").want(200, succeeded)
	c.mqsc("QM1", "END").want(200, failed, "AMQ8405I")
	c.mqsc("ORDERS", "DISPLAY QMGR PLATFORM").want(200, succeeded, "PLATFORM(OS400)")
	c.mqsc("ORDERS", "DISPLAY QLOCAL(NONE)").want(200, failed, `"reasonCode":2085`)
	c.mqsc("ORDERS", "DEFINE QLOCAL(A)").want(200, failed)
	for _, version := range []string{"v1", "v2"} {
		c.do("POST", strings.Replace(mqscPath("QM1"), "v3", version, 1), textBody("DISPLAY QMGR")).want(200, succeeded)
	}
}

func TestPaddedObjectsParseLikeTheConsoles(t *testing.T) {
	t.Parallel()
	c := start(t, servetest.NewEstate(t))
	attributes := func(reply string) (all [][]mqsc.Attribute) {
		parsed, err := mqsc.ParseResponse([]byte(reply))
		if err != nil || len(parsed.Objects) == 0 {
			t.Fatalf("error %v, or no objects in:\n%s", err, reply)
		}
		for _, o := range parsed.Objects {
			all = append(all, o.Attributes)
		}
		return all
	}
	for _, objects := range []string{"CFSTRUCT(*) ALL", "CFSTATUS(*)", "CFSTATUS(*) TYPE(BACKUP)", "SMDS(*) CFSTRUCT(APP1)", "SMDSCONN(*) CFSTRUCT(APP1) CMDSCOPE(*)"} {
		var served struct{ CommandResponse []struct{ Text []string } }
		if err := json.Unmarshal([]byte(c.mqsc("QM01", "DISPLAY "+objects).body), &served); err != nil {
			t.Fatal(err)
		}
		var lines []string
		for _, set := range served.CommandResponse {
			lines = append(lines, set.Text...)
		}
		c.Update(t, func(e *sim.Estate) error {
			console, err := e.Console(t.Context(), "QM01", []byte("DISPLAY "+objects))
			if diff := cmp.Diff(attributes(string(console.Stdout)), attributes(strings.Join(lines, "\n"))); diff != "" {
				t.Errorf("%s (-console +mqweb):\n%s", objects, diff)
			}
			return err
		})
	}
}

// The layouts are those that the IBM MQ scaler of KEDA reads, and that IBM's Ansible
// samples send.
func TestRunCommandJSON(t *testing.T) {
	t.Parallel()
	c := start(t, allPlatforms(t))
	run := func(manager, command, qualifier, rest string) response {
		return c.do("POST", mqscPath(manager), fmt.Sprintf(`{"type":"runCommandJSON","command":%q,"qualifier":%q,%s}`, command, qualifier, rest))
	}
	run("QM1", "define", "qlocal", `"name":"app.in","parameters":{"replace":"yes","usage":"xmitq","maxdepth":999999999,"descr":"It's (new)"}`).want(200, succeeded)
	run("QM1", "DISPLAY", "QUEUE", `"name":"app.*","parameters":{"where":"maxdepth gt 5000"},"responseParameters":["all"]`).want(200, succeeded,
		`"queue":"app.in"`, `"type":"QLOCAL"`, `"curdepth":0`, `"maxdepth":999999999`, `"usage":"XMITQ"`, `"descr":"It's (new)"`)
	run("QM1", "display", "qlocal", `"name":"NONE"`).want(200, failed,
		`{"completionCode":2,"reasonCode":2085,"message":["AMQ8147E: IBM MQ object NONE not found."]}`)
	run("QM01", "display", "cfstatus", `"name":"APP1","parameters":{"type":"backup"}`).want(200, succeeded, `"cfstatus":"APP1"`, `"bkupsrba":"0000000000000000"`)
	run("QM01", "backup", "cfstruct", `"name":"NONE"`).want(200, failed, `"message":["CSQN205I`)
	run("QM01", "display", "usage", `"name":""`).want(400, "not supported in JSON")
	run("QM1", "display", "qmgr", `"responseParameters":["all\nDELETE QLOCAL(A)"]`).want(400, "MQWB0120E")
}

// The error objects are those of the IBM topics "REST API error handling" and "REST API
// messages".
func TestQueueManagersAndErrors(t *testing.T) {
	t.Parallel()
	c := start(t, allPlatforms(t))
	c.fault("QM02", "crash")
	c.fault("QM1", "crash")
	for _, path := range []string{"/admin/qmgr", "/admin/qmgr/"} {
		c.do("GET", base+path, "", csrf, "-").want(200, `{"qmgr":[{"name":"QM01","state":"running"},{"name":"QM02","state":"ended"},`+
			`{"name":"QM1","state":"endedUnexpectedly"},{"name":"ORDERS","state":"running"}]}`)
	}
	c.do("GET", base+"/admin/qmgr/QM02", "").want(200, `{"qmgr":[{"name":"QM02","state":"ended"}]}`)
	c.do("GET", base+"/admin/qmgr/qm02", "").want(404, "MQWB0009E")
	c.mqsc("QSG1", "DISPLAY LOG").want(404, `{"error":[{`, `"msgId":"MQWB0009E"`, `"completionCode":2,"reasonCode":2058`)
	c.mqsc("QM02", "DISPLAY LOG").want(503, `"reasonCode":2059`)
	c.mqsc("QM1", "DEFINE QLOCAL(A)").want(503, `"reasonCode":2059`)
	c.mqsc("QM01", "DISPLAY LOG", csrf, "-").want(400, "MQWB0100E")
	c.mqsc("QM01", "DISPLAY LOG", "Content-Type", "text/plain").want(415)
	c.do("POST", mqscPath("QM01"), "{").want(400, "MQWB0107E")
	c.do("POST", mqscPath("QM01"), `{"type":"runCommand"}`).want(400)
	c.do("GET", mqscPath("QM01"), "").want(405)
}

func TestAuthentication(t *testing.T) {
	t.Parallel()
	logFile, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { logFile.Close() })
	c := start(t, servetest.NewEstate(t), func(o *server.Options) { o.Log = slog.New(slog.NewTextHandler(logFile, nil)) })
	login := func(user, password string) response {
		return c.do("POST", base+"/login", fmt.Sprintf(`{"username":%q,"password":%q}`, user, password), "Authorization", "-", csrf, "-")
	}
	with := func(cookie *http.Cookie, method, path string) response {
		return c.do(method, path, "", "Authorization", "-", "Cookie", cookie.Name+"="+cookie.Value, "X-CSRF-ZOSMF-HEADER", "")
	}
	wrong := c
	wrong.Server = &servetest.Server{URL: c.URL, User: c.User, Password: c.Password + "x"}
	wrong.mqsc("QM01", "DISPLAY LOG").want(401, "MQWB0105E")
	wrong.do("GET", "/zosmf/restjobs/jobs", "").want(401)
	c.mqsc("QM01", "DISPLAY LOG", "Authorization", "-").want(401, "MQWB0104E")
	login(c.User, "").want(401)
	login(c.Password, c.Password).want(401)

	first, second := login(c.User, c.Password).want(204).Cookies()[0], login(c.User, c.Password).Cookies()[0]
	with(first, "GET", base+"/login").want(200, `"name":"MQHK"`)
	with(first, "GET", "/zosmf/none").want(404)
	with(first, "DELETE", base+"/login").want(204)
	with(first, "GET", base+"/login").want(401, "MQWB0112E")
	with(first, "GET", "/zosmf/none").want(401)
	with(second, "GET", base+"/login").want(200)
	c.advance(2 * time.Hour)
	if cleared := with(second, "GET", base+"/login").want(401, "MQWB0112E").Cookies(); len(cleared) != 1 || cleared[0].Value != "" {
		t.Errorf("cookies after the token expired: %v, want one that is empty", cleared)
	}

	c.mqsc("QM01", "DEFINE CHANNEL(C) password ('channel-secret')")
	log, _ := os.ReadFile(logFile.Name())
	for _, secret := range []string{c.Password, first.Value, second.Value, "channel-secret"} {
		if !bytes.Contains(log, []byte("DEFINE CHANNEL(C)")) || bytes.Contains(log, []byte(secret)) {
			t.Errorf("the log lacks the command or contains %q:\n%s", secret, log)
		}
	}
}

func TestCertificates(t *testing.T) {
	t.Parallel()
	first := start(t, servetest.NewEstate(t))
	second := servetest.Start(t, first.Estate, func(o *server.Options) { o.Listen = "localhost:0" })
	client{second, t, first.http}.do("GET", base+"/login", "").want(200) // the CA is kept

	certificate, err := tls.LoadX509KeyPair(first.CertFile, first.KeyFile)
	if err != nil {
		t.Fatal(err)
	}
	first.http.Transport.(*http.Transport).TLSClientConfig.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &certificate, nil }
	first.do("GET", base+"/login", "", "Authorization", "-").want(200, `"name":"MQHK"`)
	first.http.CloseIdleConnections()
	if r, err := first.http.Get(second.URL + base + "/login"); err == nil {
		r.Body.Close()
		t.Errorf("a certificate of another CA got status %d", r.StatusCode)
	}
}

func TestReadsChangeNothing(t *testing.T) {
	t.Parallel()
	c := start(t, allPlatforms(t), func(o *server.Options) { o.BackupDelay = time.Hour })
	c.advance(time.Hour)
	c.mqsc("QM01", "BACKUP CFSTRUCT(APP1)").want(200, succeeded)
	files := func() map[string]string {
		all := map[string]string{}
		filepath.WalkDir(c.Estate, func(path string, d fs.DirEntry, _ error) error {
			info, _ := d.Info()
			all[path] = fmt.Sprint(info.Size(), info.ModTime())
			return nil
		})
		return all
	}
	before := files()
	now, _ := sim.ReadTime(c.Estate)
	for _, r := range []response{
		c.mqsc("QM01", "DISPLAY CFSTATUS(APP1)").want(200, "INBACKUP"),
		c.mqsc("QM1", "dis qmstatus"), c.mqsc("ORDERS", "DISPLAY QMSTATUS"),
		c.do("GET", base+"/admin/qmgr", ""), c.do("GET", base+"/login", "", "Authorization", "-"),
	} {
		if got, want := r.Header.Get("Date"), now.UTC().Format(http.TimeFormat); got != want {
			t.Errorf("%s: Date %s, want %s", r.Request.URL, got, want)
		}
	}
	if diff := cmp.Diff(before, files()); diff != "" {
		t.Errorf("the estate changed:\n%s", diff)
	}
	want := []servetest.Request{
		{User: c.User, Method: "POST", Path: mqscPath("QM01"), Status: 200, Command: "BACKUP CFSTRUCT(APP1)", Changes: true},
		{User: c.User, Method: "POST", Path: mqscPath("QM01"), Status: 200, Command: "DISPLAY CFSTATUS(APP1)"},
		{User: c.User, Method: "POST", Path: mqscPath("QM1"), Status: 200, Command: "dis qmstatus"},
		{User: c.User, Method: "POST", Path: mqscPath("ORDERS"), Status: 200, Command: "DISPLAY QMSTATUS"},
		{User: c.User, Method: "GET", Path: base + "/admin/qmgr", Status: 200},
		{Method: "GET", Path: base + "/login", Status: 401},
	}
	if diff := cmp.Diff(want, c.Requests()); diff != "" {
		t.Errorf("log:\n%s", diff)
	}
}

func TestBackupCompletesInRealTime(t *testing.T) {
	t.Parallel()
	c := start(t, servetest.NewEstate(t), func(o *server.Options) { o.BackupDelay = time.Millisecond })
	for _, member := range []string{"QMBK", "QM02"} {
		c.mqsc(member, "BACKUP CFSTRUCT(APP1)").want(200, succeeded)
		testrun.Until(t, "the backup completes", func() bool {
			return strings.Contains(c.mqsc("QM01", "DISPLAY CFSTATUS(APP1) TYPE(BACKUP)").body, "QMNAME("+member+" ") &&
				strings.Contains(c.mqsc("QM01", "DISPLAY CFSTATUS(APP1)").body, "STATUS(ACTIVE ")
		})
	}
}

func TestConcurrentRequests(t *testing.T) {
	t.Parallel()
	c := start(t, servetest.NewEstate(t))
	var clients sync.WaitGroup
	for i := range 8 {
		clients.Go(func() {
			c.mqsc("QM01", fmt.Sprintf("DEFINE QLOCAL(Q%d)", i)).want(200, succeeded)
			c.mqsc("QM01", fmt.Sprintf("DISPLAY QLOCAL(Q%d)", i)).want(200, "COUNT=       3", fmt.Sprintf("QUEUE(Q%d ", i))
		})
	}
	c.advance(time.Minute)
	testrun.Wait(t, &clients)
	c.mqsc("QM01", "DISPLAY QLOCAL(Q*)").want(200, "COUNT=      10")
}

func TestCommandRunsAfterDisconnect(t *testing.T) {
	t.Parallel()
	c := start(t, servetest.NewEstate(t))
	c.Update(t, func(*sim.Estate) error { // the request waits for the estate
		conn, err := tls.Dial("tcp", strings.TrimPrefix(c.URL, "https://"), c.http.Transport.(*http.Transport).TLSClientConfig)
		if err != nil {
			return err
		}
		t.Cleanup(func() { conn.Close() })
		if err := c.request("POST", mqscPath("QM01"), textBody("DEFINE QLOCAL(Q)")).Write(conn); err != nil {
			return err
		}
		defer time.Sleep(100 * time.Millisecond) // lets the server notice; the result is the same if it does not
		return conn.CloseWrite()
	})
	testrun.Until(t, "the request arrives", func() bool { return len(c.Requests()) > 0 })
	c.mqsc("QM01", "DISPLAY QLOCAL(Q)").want(200, "COUNT=       3", "QUEUE(Q ")
}
