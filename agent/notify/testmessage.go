package notify

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/policies"
)

const testIntro = `This message was sent by "mqhk notify test". No action is needed.`

// Test sends a test message to a channel. It retries only if the receiver names a wait that ends
// within the channel's timeout. note is what the operator should know although the test has passed,
// and may be empty.
func Test(ctx context.Context, config policies.Channel) (note string, err error) {
	return test(ctx, config, send)
}

func test(ctx context.Context, config policies.Channel, send sender) (note string, err error) {
	if config.MissingFormat() == policies.FormatTeams {
		return "", errors.New(describe(config, `a Teams workflow would accept the message, but not show it; `+
			`add format = "teams", or format = "json" if the workflow reads mqhk's own fields`))
	}
	m, err := newTestMessage(config)
	if err != nil {
		return "", err
	}
	deadline := time.Now().Add(config.Timeout)
	for {
		sent, err := deliver(ctx, config, send, m, false)
		if err == nil {
			return testNote(config, sent), nil
		}
		f := asFailure(err)
		if f.cause != busy {
			return "", err
		}
		if f.retryAfter == 0 || f.retryAfter > time.Until(deadline) {
			return "", fmt.Errorf("%w; the agent would wait and retry, so repeat this test later", err)
		}
		select {
		case <-ctx.Done():
			return "", err
		case <-time.After(f.retryAfter):
		}
	}
}

// newTestMessage returns a message without events, so that no program takes it for an alarm. An
// e-mail has a report like that of an alarm, because a gateway may accept such mail and then discard it.
func newTestMessage(config policies.Channel) (Message, error) {
	m := newMessage(typeTest, config, "test of channel "+config.Name, nil, testIntro)
	if config.Kind != policies.Email {
		return m, nil
	}
	const target = "TEST"
	now := m.Time.Format(time.RFC3339)
	rec := record.Record{
		Schema: record.Schema, DryRun: true,
		Run: record.Run{ID: "test", Mode: "plan", Started: now, Finished: now, Outcome: record.Planned, Host: m.Host},
		Targets: []record.Target{{
			Name: target, Policy: "notify", Task: "test",
			Findings: []finding.Finding{{Code: "test", Severity: finding.Info, Message: testIntro}},
		}},
	}
	a, err := newAttachment(rec, target)
	m.reports = []attachment{a}
	return m, err
}

func testNote(config policies.Channel, sent Message) string {
	switch {
	case sent.form == noReports:
		return "The mail server refused the attached report (" + sent.refusal + "). Alarms will arrive without their reports, as this message did."
	case config.Format == policies.FormatTeams:
		return "Teams accepts a message before its workflow runs, so check that the message has appeared."
	case config.MissingFormat() != "":
		return fmt.Sprintf("Add format = %q to the notify block, so that messages are made for this chat service.", config.MissingFormat())
	}
	return ""
}
