package service

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/queries"
	"github.com/mqhk/mqhk/core/runbook"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// RecordTranscript plans one target and returns a transcript of all queries and responses,
// including those about stores, holds, notes and history. The default policies are the
// bundled ones. If anonymise is set, names are replaced by pseudonyms.
func (s *Service) RecordTranscript(ctx context.Context, selection Selection, anonymise bool) (*bytes.Buffer, error) {
	sess, err := s.open(ctx, selection, withPolicies|thisHost|oneTarget|withLedger)
	if err != nil {
		return nil, err
	}
	defer sess.close()
	if len(selection.Policies) == 0 {
		sess.Policies = policies.Bundled(s.Checks())
	}
	sess.useTranscriptsForFiles(!anonymise) // the anonymiser does not know what is in these files

	recorded, _, err := sess.record(ctx)
	if err != nil {
		return nil, err
	}
	text := new(bytes.Buffer)
	switch {
	case anonymise:
		configured, _ := sess.Config.Target(sess.target.Name)
		recorded, err = transcript.Anonymise(recorded, []byte(rand.Text()), connectionNames(configured)...)
		if err != nil {
			return nil, failedError(fmt.Errorf("anonymising: %w", err))
		}
	case sess.EstateDir(sess.target) != "":
		fmt.Fprintf(text, "# %s is a queue manager of a simulated estate.\n", sess.target.ManagerName())
	}
	_, err = recorded.WriteTo(text)
	return text, failedError(err)
}

// useTranscriptsForFiles says whether third-party tasks for files take part in recording or
// replaying a transcript, as their authors need for tests. They never do unless the user has
// named their policy.
func (s *Session) useTranscriptsForFiles(use bool) {
	s.Policies = slices.Clone(s.Policies)
	for i, policy := range s.Policies {
		tasks := slices.Clone(policy.Tasks)
		for n, task := range tasks {
			_, isBuiltin := s.Builtins[task.Plugin]
			tasks[n].UsesTranscripts = use && !isBuiltin && len(s.selection.Policies) > 0
		}
		s.Policies[i].Tasks = tasks
	}
}

// record plans the session's target, after sending the queries in first. If the target was
// reached, there is a transcript even with an error.
func (s *Session) record(ctx context.Context, first ...mq.Query) (*transcript.Transcript, []record.Target, error) {
	var recorder *connect.Recording
	s.WrapDialer = func(dialer connect.Dialer) connect.Dialer {
		// The transcript must include the notes even on a platform whose plans never query them.
		notes := mq.Query{Language: mq.Note, QueueManager: s.target.ManagerName(), Text: agentstate.NotesQuery}
		recorder = connect.Record(dialer, s.target.Unlabelled(), append(first, notes)...)
		return recorder
	}
	s.targets.list[0].IsTranscript = true
	options := s.RunOptions(connect.Plan)
	options.Sequential = true // so that queries are always recorded in the same order
	ctx, cancel := context.WithTimeout(ctx, policies.DefaultTimeout)
	defer cancel()
	result, err := run.Plan(ctx, options)
	if err != nil {
		err = classifyRunError(err)
	}
	for _, t := range result.Targets {
		if t.Error != "" && err == nil {
			err = &Error{PluginFailed, fmt.Errorf("target %s: %s", s.target, t.Error)}
		}
	}
	return recorder.Transcript(), result.Targets, err
}

// Survey is the result of [Service.SurveyTarget].
type Survey struct {
	Target     mq.Target
	Names      []string               // from the configuration, for the anonymiser
	Transcript *transcript.Transcript // nil if the target was not reached
	Plans      []record.Target        // under the bundled policies
	PlanErr    error
}

// SurveyTarget passes the checks of [Service.CheckTargets] for one target to show, and then
// records a transcript even if they failed. It changes nothing.
func (s *Service) SurveyTarget(ctx context.Context, name string, show func(platform.CheckResult)) (Survey, error) {
	sess, err := s.open(ctx, Source{}.selecting(name), thisHost|oneTarget|withLedger)
	if err != nil {
		return Survey{}, err
	}
	defer sess.close()
	target := sess.target
	needs, _ := sess.requirements(target)
	checks, _, err := sess.checkTarget(ctx, sess.targets.connections[target.Name], target, needs)
	if err != nil {
		return Survey{}, failedError(err)
	}
	for _, check := range checks {
		show(check)
	}

	configured, _ := sess.Config.Target(target.Name)
	survey := Survey{Target: target, Names: append(connectionNames(configured), target.Name, target.Manager, target.Library)}
	for name, info := range sess.storeInfos {
		survey.Names = append(survey.Names, name, info.Library)
	}
	sess.Policies = policies.Bundled(s.Checks())
	survey.Transcript, survey.Plans, survey.PlanErr = sess.record(ctx, queries.Occasional(target)...)
	return survey, nil
}

// connectionNames returns the hosts and users in a target's connection blocks.
func connectionNames(target policies.Target) (names []string) {
	for _, block := range target.Connections() {
		for _, setting := range []string{"host", "user", "sudo_user", "mq_user", "jump_host", "url"} {
			value, _ := block.Settings.Get(setting).(string)
			if u, err := url.Parse("//" + strings.TrimPrefix(value, "https://")); err == nil {
				short, _, _ := strings.Cut(u.Hostname(), ".")
				names = appendNew(append(names, u.Hostname(), u.User.Username()), short)
			}
		}
	}
	return names
}

// LogRate describes how a target writes its log.
type LogRate struct {
	Target mq.Target
	platform.LogRate
	Images *observe.ImageSchedule // nil if unknown
	Tasks  []policies.Task        // those of the site's policies
}

// LogRate computes the log rate of a target from the sizes and times of its segments. It
// opens neither the ledger nor a store. If name is empty, source must have one target.
func (s *Service) LogRate(ctx context.Context, source Source, name string) (LogRate, error) {
	sess, err := s.open(ctx, source.selecting(cmp.Or(name, "*")), oneTarget)
	if err != nil {
		return LogRate{}, err
	}
	sess.state.Stores = nil
	rate := LogRate{Target: sess.target, Tasks: tasksOn(sess.target, SitePolicies(sess.Config)...)}
	snapshot, err := sess.observe(ctx)
	if err != nil {
		return rate, failedError(fmt.Errorf("reading the log of %s: %w", rate.Target.Name, err))
	}
	rate.LogRate = snapshot.LogRate()
	if rate.BytesPerDay == 0 {
		err = fmt.Errorf("cannot determine the log rate of %s: its complete %ss with known sizes and times cover less than an hour; "+
			"try again when it has written more log, or check it with mqhk plan", rate.Target.Name, rate.Target.Platform.SegmentNoun())
	} else if rate.Target.Platform == mq.Multiplatforms {
		err = sess.Query(ctx, func(ctx context.Context, querier mq.Querier) error {
			rate.Images = observe.ReadImageSchedule(ctx, querier, rate.Target.ManagerName())
			return nil
		})
	}
	return rate, failedError(err)
}

// RecoverySet reads the input of the runbook that recovers a target at another site. It
// opens no writer, and works without a usable ledger.
func (s *Service) RecoverySet(ctx context.Context, source Source, name string, method runbook.Method) (set platform.RecoverySet, err error) {
	sess, err := s.open(ctx, source.selecting(name), emergency|oneTarget)
	if err != nil {
		return set, err
	}
	defer sess.close()
	reader, ok := drivers.For(sess.target).(platform.RecoverySetReader)
	if !ok {
		return set, InvalidErrorf("%s is not on z/OS, and runbooks are only for z/OS; to restore its log, use mqhk archive restore", sess.target)
	}
	history := &recoveryHistory{target: sess.target.Name}
	history.ledger, history.err = sess.openLedgerReadOnly(ctx)
	sess.state = run.AgentState{Ledger: history.ledger}
	err = sess.Query(ctx, func(ctx context.Context, querier mq.Querier) (err error) {
		set, err = reader.RecoverySet(ctx, querier, sess.target, method, history)
		return err
	})
	if err != nil {
		return set, failedError(fmt.Errorf("no runbook for %s: %w", sess.target.Name, err))
	}
	set.BackupMember = sess.target.Backup
	for _, task := range tasksOn(sess.target, SitePolicies(sess.Config)...) {
		if name, _ := task.Config.Get(sdk.SettingBackupQueueManager).(string); name != "" {
			set.BackupMember = strings.ToUpper(name)
		}
	}
	if history.err != nil {
		set.Unchecked = append(set.Unchecked, "The ledger cannot be read, so notes and recorded deletions may be missing: "+history.err.Error())
	}
	return set, nil
}

// recoveryHistory implements [platform.RecoveryHistory].
type recoveryHistory struct {
	target string
	ledger *ledger.Ledger // nil if there is none
	err    error          // the first error
}

func (h *recoveryHistory) keepFirstError(err error) {
	if h.err == nil {
		h.err = err
	}
}

// EndedNotes implements [platform.RecoveryHistory].
func (h *recoveryHistory) EndedNotes(ctx context.Context, queueManager string) []platform.Note {
	if h.ledger == nil {
		return nil
	}
	all, err := h.ledger.AllNotes(ctx, queueManager)
	h.keepFirstError(err)
	return platformNotes(slices.DeleteFunc(all, func(n ledger.Note) bool { return n.Ended.At.IsZero() }))
}

// Deletions implements [platform.RecoveryHistory]. Times are by the target's clock.
func (h *recoveryHistory) Deletions(ctx context.Context, since time.Time) map[string]time.Time {
	if h.ledger == nil {
		return nil
	}
	runs, err := h.ledger.Runs(ctx, ledger.Filter{Target: h.target})
	h.keepFirstError(err)
	deleted := map[string]time.Time{}
	for _, summary := range runs {
		i := slices.IndexFunc(summary.Targets, func(t ledger.TargetSummary) bool {
			return t.Target == h.target && t.Totals.Segments > 0 && t.Observed.After(since)
		})
		if summary.DryRun || i < 0 {
			continue
		}
		rec, err := h.ledger.Run(ctx, summary.ID)
		h.keepFirstError(err)
		for _, t := range rec.Only(h.target).Targets {
			for _, a := range t.Actions {
				if a.Kind == sdk.KindDelete && a.Outcome == sdk.Done {
					deleted[a.Object] = summary.Targets[i].Observed
				}
			}
		}
	}
	return deleted
}
