package service

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net/url"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/replay"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/policies"
)

// Recording is a transcript, which is a file of recorded queries and responses, with an
// optional comment that is written before it.
type Recording struct {
	Comment    string
	Transcript *transcript.Transcript
}

// WriteTo writes the comment and the transcript.
func (r Recording) WriteTo(w io.Writer) (int64, error) {
	n, err := io.WriteString(w, r.Comment)
	if err != nil {
		return int64(n), err
	}
	m, err := r.Transcript.WriteTo(w)
	return int64(n) + m, err
}

// RecordTranscript plans one target and returns all queries and responses, including
// those about the agent's state (stores, holds, notes and history). If no policies are
// selected, the bundled policies are used. If anonymise is set, names are replaced by
// pseudonyms.
func (s *Service) RecordTranscript(ctx context.Context, selection Selection, anonymise bool) (Recording, error) {
	sess, err := s.NewSession(ctx, selection)
	if err != nil {
		return Recording{}, err
	}
	defer sess.close()
	if len(selection.Policies) == 0 {
		sess.Policies = policies.Bundled(s.Checks())
	}
	if len(sess.targets.list) != 1 {
		return Recording{}, InvalidErrorf("only one target can be recorded at a time: choose one of %s with --target", mq.JoinTargets(sess.targets.list))
	}
	target := sess.targets.list[0]
	if err := sess.attachLedgerReadOnly(ctx); err != nil {
		return Recording{}, err
	}
	var result Recording
	if result.Transcript, err = sess.recordPlan(ctx, target); err != nil {
		return Recording{}, err
	}
	switch {
	case anonymise:
		pseudonymKey := make([]byte, 32)
		_, _ = rand.Read(pseudonymKey) // crypto/rand never fails
		configured, _ := sess.Config.Target(target.Name)
		if result.Transcript, err = transcript.Anonymise(result.Transcript, pseudonymKey, connectionNames(configured)...); err != nil {
			return Recording{}, failedError(fmt.Errorf("anonymising: %w", err))
		}
	case sess.targets.isSimulated(target):
		result.Comment = "# " + target.ManagerName() + " is a queue manager of a simulated estate.\n"
	}
	return result, nil
}

// connectionNames returns the hosts and users in a target's connection blocks.
func connectionNames(target policies.Target) (names []string) {
	for _, block := range target.Connections() {
		for _, setting := range []string{"host", "user", "sudo_user", "jump_host", "url"} {
			value, _ := block.Settings.Get(setting).(string)
			if u, err := url.Parse("//" + strings.TrimPrefix(value, "https://")); err == nil {
				names = append(names, u.Hostname(), u.User.Username())
				if short, _, _ := strings.Cut(u.Hostname(), "."); short != u.Hostname() {
					names = append(names, short)
				}
			}
		}
	}
	return names
}

// recordPlan plans the session's policies on target while it records every query and
// response.
func (s *Session) recordPlan(ctx context.Context, target mq.Target) (*transcript.Transcript, error) {
	conn := s.targets.connections[target.Name]
	recorder := replay.Record(conn.dialer, target.Unlabelled())
	conn.dialer = notesRecorder{recorder, target.Unlabelled()}
	s.targets.connections[target.Name] = conn

	options, err := s.planOptions()
	if err != nil {
		return nil, err
	}
	options.Sequential = true // so that queries are always recorded in the same order
	ctx, cancel := context.WithTimeout(ctx, policies.DefaultTimeout)
	defer cancel()
	result, err := run.Plan(ctx, options)
	if err != nil {
		return nil, classifyRunError(err)
	}
	for _, t := range result.Targets {
		if t.Error != "" {
			return nil, &Error{PluginFailed, fmt.Errorf("target %s: %s", target, t.Error)}
		}
	}
	return recorder.Transcript(), nil
}

// notesRecorder is a recording connection that also queries the target's notes when it
// connects. The transcript then includes the notes even on a platform whose plans never
// query them.
type notesRecorder struct {
	*replay.Recording
	target mq.Target
}

// Reader opens a connection and queries the notes.
func (n notesRecorder) Reader(ctx context.Context) (connect.Reader, error) {
	reader, err := n.Recording.Reader(ctx)
	if err != nil {
		return nil, err
	}
	query := mq.Query{Language: mq.Note, QueueManager: n.target.Name, Text: observe.NotesQuery}
	_, _ = reader.Query(ctx, query) // the response or error is recorded
	return reader, nil
}
