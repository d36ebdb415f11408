package notify

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/monitor/fleet"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/policies"
)

func TestChatBodies(t *testing.T) {
	m := Message{Host: "@mq1"}.withText([]string{"title", "a & b > *c* <!here> {{DATE()}}\n  ```"})
	const block = "{\"text\":\"```\\n" + `title\n\na & b > *c* \\x3c!here> {{DATE()}}\n  \\x60\\x60\\x60\n\nSent by mqhk on \\x40mq1.\n` + "```\"}"
	for format, parts := range map[policies.Format][]string{
		policies.FormatSlack:      {`{"text":"title\n\na &amp; b &gt; *c* \\x3c!here&gt;`, `"mrkdwn":false,"unfurl_links":false,"unfurl_media":false}`},
		policies.FormatMattermost: {block},
		policies.FormatGoogleChat: {block},
		policies.FormatTeams: {
			`{"type":"message","attachments":[{"contentType":"application/vnd.microsoft.card.adaptive","content":{`, `"type":"AdaptiveCard"`,
			`{"type":"RichTextBlock","inlines":[{"type":"TextRun","text":"a & b > *c* \\x3c!here> \\x7b\\x7bDATE()}}"}]}`,
		},
	} {
		wantText(t, strings.NewReplacer(`\u0026`, "&", `\u003e`, ">").Replace(string(must(encodeBody(format, m)))), parts...)
	}
}

func TestLongAlarmFitsEachChat(t *testing.T) {
	var events []Event
	var codes []string
	for i := range 12 {
		codes = append(codes, fmt.Sprintf("code-%02d", i))
		for j := range 3 {
			f := finding.Finding{Code: finding.Code(codes[i]), Severity: finding.Critical, Message: strings.Repeat("監&", 300), Remedy: fmt.Sprint(j, strings.Repeat("査", 700))}
			if i >= 6 {
				f.Severity = finding.Warning
			}
			events = append(events, newEvent(fleet.Finding{Target: fmt.Sprint("QM", j), Finding: f}))
		}
	}
	for format, limit := range map[policies.Format]int{
		policies.FormatSlack: 40_000, policies.FormatMattermost: 16_383, policies.FormatTeams: 14_000, policies.FormatGoogleChat: 4096,
	} {
		body := must(encodeBody(format, newAlert(policies.Channel{}, events)))
		if len(body) > limit {
			t.Errorf("%s: got %d bytes", format, len(body))
		}
		wantText(t, string(body), append(codes, "18 critical, 18 warnings", "too long for this chat")...)
	}
}

func TestMissingFormatIsNamed(t *testing.T) {
	for format, refuse := range map[policies.Format]func(http.ResponseWriter, map[string]json.RawMessage){
		// Post.IsValid and incomingWebhook in Mattermost's source
		policies.FormatMattermost: func(w http.ResponseWriter, fields map[string]json.RawMessage) {
			if kind := string(fields["type"]); kind != "" && !strings.HasPrefix(kind, `"custom_`) {
				w.WriteHeader(http.StatusInternalServerError)
				io.WriteString(w, `{"id":"web.incoming_webhook.general.app_error","status_code":500}`)
			}
		},
		// Google Chat's reply to an unknown field, as in github.com/pydantic/logfire/issues/1540
		policies.FormatGoogleChat: func(w http.ResponseWriter, fields map[string]json.RawMessage) {
			if fields["schema"] != nil {
				w.WriteHeader(http.StatusBadRequest)
				io.WriteString(w, `{"error": {"message": "Invalid JSON payload received. Unknown name \"schema\" at 'message': Cannot find field."}}`)
			}
		},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var fields map[string]json.RawMessage
			json.NewDecoder(r.Body).Decode(&fields)
			refuse(w, fields)
		}))
		t.Cleanup(server.Close)
		arguments := []string{`kind = "webhook"`, fmt.Sprintf("url = %q", server.URL)}
		setting := fmt.Sprintf("format = %q", format)
		wantError(t, testError(t.Context(), loadChannel(t, arguments...)), "add "+setting)
		if err := testError(t.Context(), loadChannel(t, append(arguments, setting)...)); err != nil {
			t.Error(err)
		}
	}
}

// A workflow answers 202 to any body, so only its address can show the mistake.
func TestTeamsAddressNeedsFormat(t *testing.T) {
	arguments := []string{`kind = "webhook"`, `url = "https://a.b.environment.api.powerplatform.com/invented"`}
	in := &inbox{}
	_, err := test(t.Context(), loadChannel(t, arguments...), in.send)
	wantError(t, err, `format = "teams"`)
	wantText(t, must(test(t.Context(), loadChannel(t, append(arguments, `format = "teams"`)...), in.send)), "check that the message has appeared")
	must(test(t.Context(), loadChannel(t, append(arguments, `format = "json"`)...), in.send))
}
