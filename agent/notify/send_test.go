package notify

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"log/slog"
	"mime"
	"mime/multipart"
	"mime/quotedprintable"
	"net"
	"net/http"
	"net/http/httptest"
	"net/mail"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/emersion/go-sasl"
	"github.com/emersion/go-smtp"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/policies"
)

// secret is the value of every token and password, and part of the secret URLs.
const secret = "s3cr3t"

func loadChannel(t *testing.T, arguments ...string) policies.Channel {
	t.Helper()
	return loadConfig(t, "notify \"ops\" {\n"+strings.Join(arguments, "\n")+"\n}\n").Channels[0]
}

func testError(ctx context.Context, config policies.Channel) error {
	_, err := Test(ctx, config)
	return err
}

func wantError(t *testing.T, err error, parts ...string) {
	t.Helper()
	if err == nil {
		t.Fatal("got no error")
	}
	t.Log(err)
	wantText(t, err.Error(), append(parts, `notify "ops"`)...)
	if strings.Contains(err.Error(), secret) || strings.Contains(err.Error(), "\n") {
		t.Errorf("the error has a secret or a line break: %q", err)
	}
}

// startTLSServer returns a server, and the ca_file argument for its certificate.
func startTLSServer(t *testing.T, handler http.HandlerFunc) (*httptest.Server, string) {
	server := httptest.NewUnstartedServer(handler)
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	t.Cleanup(server.Close)
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	return server, fmt.Sprintf("ca_file = %q", writeFile(t, filepath.Join(t.TempDir(), "ca.pem"), string(certificate)))
}

func TestWebhook(t *testing.T) {
	var status atomic.Int64
	requests := make(chan map[string]any, 100)
	server, caFile := startTLSServer(t, func(w http.ResponseWriter, r *http.Request) {
		body := map[string]any{"request": r.Method + " " + r.URL.Path + " " + r.Header.Get("Content-Type") + " " + r.Header.Get("Authorization")}
		json.NewDecoder(r.Body).Decode(&body)
		requests <- body
		w.Header().Set("Location", "/other")
		http.Error(w, r.URL.Path, int(status.Load()))
	})
	t.Setenv("HOOK", server.URL+"/"+secret)
	t.Setenv("TOKEN", secret)
	arguments := []string{`kind = "webhook"`, `url = env("HOOK")`, `token = env("TOKEN")`}
	channel := loadChannel(t, append(arguments, caFile)...)

	status.Store(http.StatusOK)
	if err := testError(t.Context(), channel); err != nil {
		t.Fatal(err)
	}
	wantText(t, fmt.Sprint(testrun.Receive(t, requests)), "POST /s3cr3t application/json Bearer s3cr3t",
		"schema:mqhk.notification/v1", "type:test", "text:mqhk: test of channel ops", "events:[]")

	for _, c := range []struct {
		status int64
		want   string
	}{{307, "redirects"}, {401, `"token"`}, {404, `"url"`}, {429, "429"}, {503, "503"}} {
		status.Store(c.status)
		wantError(t, testError(t.Context(), channel), c.want)
		testrun.Receive(t, requests)
		if len(requests) > 0 {
			t.Errorf("status %d caused a second request", c.status)
		}
	}
	wantError(t, testError(t.Context(), loadChannel(t, arguments...)), `"ca_file"`)
	wantError(t, testError(t.Context(), loadChannel(t, append(arguments, `ca_file = "site.hcl"`)...)), "no certificate in PEM format")
	t.Setenv("HOOK", "http://127.0.0.1:1/"+secret)
	wantError(t, testError(t.Context(), loadChannel(t, arguments...)), "dial tcp (secret):1", `"url"`)
}

// mailSession is a session of an SMTP server that requires a password if TLS is in use.
type mailSession struct {
	authorized bool
	refuses    string
	received   chan string
}

func (*mailSession) Reset()                   {}
func (*mailSession) Logout() error            { return nil }
func (*mailSession) AuthMechanisms() []string { return []string{sasl.Plain} }

func (s *mailSession) Auth(string) (sasl.Server, error) {
	return sasl.NewPlainServer(func(_, user, password string) error {
		if user == "m365" { // the reply of Exchange Online, as its users quote it
			return &smtp.SMTPError{Code: 535, EnhancedCode: smtp.EnhancedCode{5, 7, 139}, Message: "Authentication unsuccessful, basic authentication is disabled."}
		}
		if s.authorized = user == "mqhk" && password == secret; !s.authorized {
			return &smtp.SMTPError{Code: 535, Message: "wrong password " + password}
		}
		return nil
	}), nil
}

func (s *mailSession) Mail(string, *smtp.MailOptions) error {
	if !s.authorized {
		return &smtp.SMTPError{Code: 530, Message: "authentication required"}
	}
	return nil
}

func (*mailSession) Rcpt(to string, _ *smtp.RcptOptions) error {
	if code, ok := map[string]int{"unknown@example.com": 550, "busy@example.com": 451}[to]; ok {
		return &smtp.SMTPError{Code: code, Message: "rejected"}
	}
	return nil
}

func (s *mailSession) Data(r io.Reader) error {
	data, err := io.ReadAll(r)
	if s.refuses != "" && strings.Contains(string(data), s.refuses) { // as Postfix's REJECT in header_checks(5)
		return &smtp.SMTPError{Code: 550, EnhancedCode: smtp.EnhancedCode{5, 7, 1}, Message: "message content rejected"}
	}
	s.received <- string(data)
	return err
}

// startMailServer starts a server for a value of the tls argument, and returns a channel
// that works with it.
func startMailServer(t *testing.T, mode string) (policies.Channel, chan string) {
	return startMailGateway(t, mode, "")
}

// startMailGateway is like startMailServer, but the server refuses a message that contains a text.
func startMailGateway(t *testing.T, mode, refuses string) (policies.Channel, chan string) {
	certificates, caFile := startTLSServer(t, nil)
	settings := &tls.Config{Certificates: certificates.TLS.Certificates}
	received := make(chan string, 10)
	server := smtp.NewServer(smtp.BackendFunc(func(*smtp.Conn) (smtp.Session, error) {
		return &mailSession{authorized: mode == policies.NoTLS, refuses: refuses, received: received}, nil
	}))
	server.ErrorLog = log.New(io.Discard, "", 0)
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	t.Setenv("PASSWORD", secret)
	login := "username = \"mqhk\"\npassword = env(\"PASSWORD\")"
	switch mode {
	case policies.StartTLS:
		server.TLSConfig = settings
	case policies.ImplicitTLS:
		listener = tls.NewListener(listener, settings)
	default:
		login = ""
	}
	go server.Serve(listener)
	t.Cleanup(func() { server.Close(); listener.Close() })
	return loadChannel(t, `kind = "email"`, fmt.Sprintf("server = %q\ntls = %q", listener.Addr(), mode), caFile, login,
		`from = "mqhk@example.com"`, `to = ["ops@example.com", "Ann <ann@example.com>"]`), received
}

func TestEmail(t *testing.T) {
	for _, mode := range []string{policies.StartTLS, policies.ImplicitTLS, policies.NoTLS} {
		t.Run(mode, func(t *testing.T) {
			config, received := startMailServer(t, mode)
			d := newDaemon(t, openLedger(t), loadConfig(t, site()))
			d.Config().Channels = []policies.Channel{config}
			id := d.run("QM1", "connection refused")
			Start(t.Context(), d, slog.New(slog.DiscardHandler))() // stopping delivers what is pending
			msg := must(mail.ReadMessage(strings.NewReader(testrun.Receive(t, received))))
			wantText(t, fmt.Sprint(msg.Header), "Subject:[mqhk: "+failed+"]", "ops@example.com", "ann@example.com", "Message-Id:", "Date:")
			_, params, _ := mime.ParseMediaType(msg.Header.Get("Content-Type"))
			parts := multipart.NewReader(msg.Body, params["boundary"])
			wantText(t, string(must(io.ReadAll(must(parts.NextPart())))), "connection refused")
			report := must(parts.NextPart())
			wantText(t, fmt.Sprint(report.Header), "text/html", "mqhk-QM1-"+id+".html")
			wantText(t, string(must(io.ReadAll(base64.NewDecoder(base64.StdEncoding, report)))), "<html", "connection refused")
		})
	}
}

func TestEmailErrors(t *testing.T) {
	plain, _ := startMailServer(t, policies.NoTLS)
	valid, _ := startMailServer(t, policies.StartTLS)
	t.Setenv("WRONG", secret+"x")
	wrong := loadChannel(t, `kind = "webhook"`, `url = "https://example.com/"`, `token = env("WRONG")`).Token
	for _, c := range []struct {
		change func(*policies.Channel)
		want   string
	}{
		{func(c *policies.Channel) { c.Password = wrong }, `check "username" and "password"`},
		{func(c *policies.Channel) { c.Username = "" }, `check "from" and "username"`},
		{func(c *policies.Channel) { c.Username = "m365" }, "#send-through-microsoft-365"},
		{func(c *policies.Channel) { c.CAFile = "" }, `"ca_file"`},
		{func(c *policies.Channel) { c.Server = plain.Server }, "does not support STARTTLS"},
		{func(c *policies.Channel) { c.Server = "127.0.0.1:1" }, `check "server"`},
		{func(c *policies.Channel) { c.TLS = policies.ImplicitTLS }, `"tls"`},
		{func(c *policies.Channel) { c.To = []string{"unknown@example.com"} }, `check "to" and "username"`},
		{func(c *policies.Channel) { c.To = []string{"busy@example.com"} }, "451"},
	} {
		config := valid
		c.change(&config)
		wantError(t, testError(t.Context(), config), c.want)
	}
}

func TestTestEmailHasReport(t *testing.T) {
	config, received := startMailServer(t, policies.NoTLS)
	if note := must(Test(t.Context(), config)); note != "" {
		t.Errorf("got the note %q", note)
	}
	msg := must(mail.ReadMessage(strings.NewReader(testrun.Receive(t, received))))
	wantText(t, msg.Header.Get("Subject"), "test of channel ops")
	_, params, _ := mime.ParseMediaType(msg.Header.Get("Content-Type"))
	parts := multipart.NewReader(msg.Body, params["boundary"])
	wantText(t, string(must(io.ReadAll(must(parts.NextPart())))), "No action is needed")
	report := must(parts.NextPart())
	wantText(t, fmt.Sprint(report.Header), "text/html", "mqhk-TEST-test.html")
	wantText(t, string(must(io.ReadAll(base64.NewDecoder(base64.StdEncoding, report)))), "<html", "No action is needed")
}

func TestGatewayRefusesContent(t *testing.T) {
	for refuses, c := range map[string]struct{ note, alarm string }{
		".html":   {"550 5.7.1 message content rejected", "--format html"},
		"offence": {"", "Findings: task-failed"},
	} {
		config, received := startMailGateway(t, policies.NoTLS, refuses)
		wantText(t, must(Test(t.Context(), config)), c.note)
		testrun.Receive(t, received)

		d := newDaemon(t, openLedger(t), loadConfig(t, site()))
		d.Config().Channels = []policies.Channel{config}
		d.run("QM1", "offence")
		Start(t.Context(), d, slog.New(slog.DiscardHandler))()
		wantAlarms(t, d, 0)
		msg := must(mail.ReadMessage(strings.NewReader(testrun.Receive(t, received))))
		wantText(t, string(must(io.ReadAll(quotedprintable.NewReader(msg.Body)))), failed, c.alarm, c.note)
	}
	config, _ := startMailGateway(t, policies.NoTLS, "mqhk")
	wantError(t, testError(t.Context(), config), "refused the message: 550")
}

// One address that no longer exists does not keep an alarm from the other recipients.
func TestEmailWithRefusedRecipient(t *testing.T) {
	config, received := startMailServer(t, policies.StartTLS)
	config.To = []string{"unknown@example.com", "ops@example.com"}
	if _, err := deliver(t.Context(), config, send, Message{Type: typeAlert, Text: "QM1 is down"}, false); err != nil {
		t.Fatalf("the alarm would be repeated: %v", err)
	}
	msg := must(mail.ReadMessage(strings.NewReader(testrun.Receive(t, received))))
	wantText(t, string(must(io.ReadAll(quotedprintable.NewReader(msg.Body)))), "QM1 is down", "refused the recipient <unknown@example.com>: 550")
	wantError(t, testError(t.Context(), config), "<unknown@example.com>", `check "to"`)

	testrun.Receive(t, received)

	// A recipient who must wait delays no other, and the others get the message only once.
	config.To = []string{"busy@example.com", "ops@example.com"}
	m := Message{Type: typeAlert}
	for range 2 {
		_, err := deliver(t.Context(), config, send, m, false)
		wantError(t, err, "<busy@example.com>: 451")
		if f := asFailure(err); f.cause != busy || len(received) != 1 {
			t.Fatalf("got the cause %d and %d messages", f.cause, len(received))
		}
		m.reached = asFailure(err).reached
	}
}

// A server that expects implicit TLS is silent too, so the advice for e-mail names "tls".
func TestSilentServerTimesOut(t *testing.T) {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	defer listener.Close()
	for setting, config := range map[string]policies.Channel{
		`"url"`: loadChannel(t, `kind = "webhook"`, fmt.Sprintf(`url = "http://%s/"`, listener.Addr())),
		`"tls"`: loadChannel(t, `kind = "email"`, fmt.Sprintf("server = %q", listener.Addr()), `from = "a@example.com"`, `to = ["b@example.com"]`),
	} {
		config.Timeout = 50 * time.Millisecond
		wantError(t, testError(t.Context(), config), "timed out after 50ms", setting)
	}
}
