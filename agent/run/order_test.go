package run

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins"
)

// Whatever the plan's dependencies, segments are deleted oldest first and never after a
// failure.
func TestDeleteOrderIsEnforced(t *testing.T) {
	dropDependencies := func(plan *plugins.Plan) {
		for i := range plan.Actions {
			plan.Actions[i].After = nil
		}
	}
	t.Run("a failure", func(t *testing.T) {
		s := newReadySite(t)
		s.plugin = hostilePlugin{corrupt: func(_ context.Context, p *plugins.Plan, _ mq.Asker) { dropDependencies(p) }}
		s.wrap = func(d connect.Dialer) connect.Dialer {
			w := newFaultyDialer(d)
			w.remove = func(n int, next func() (mq.Answer, plugins.State, error)) (mq.Answer, plugins.State, error) {
				if n == 2 {
					return mq.Answer{}, plugins.Failed, errors.New("CPF705E")
				}
				return next()
			}
			return w
		}
		before := len(s.receivers())
		if got := actionOutcomes(s.run(connect.Apply, "unsaved")); !strings.HasPrefix(got, "done failed skipped") || strings.Count(got, "done") != 1 || len(s.receivers()) != before-1 {
			t.Error(got)
		}
	})
	for name, corrupt := range map[string]func(p *plugins.Plan){
		"newest first": func(p *plugins.Plan) { dropDependencies(p); slices.Reverse(p.Actions) },
		"one left out": func(p *plugins.Plan) { dropDependencies(p); p.Actions = slices.Delete(p.Actions, 1, 2) },
		"one alone":    func(p *plugins.Plan) { dropDependencies(p); p.Actions = p.Actions[2:3] },
	} {
		t.Run(name, func(t *testing.T) {
			s := newReadySite(t)
			s.plugin = hostilePlugin{corrupt: func(_ context.Context, p *plugins.Plan, _ mq.Asker) { corrupt(p) }}
			before := len(s.receivers())
			if rec := s.run(connect.Apply, "unsaved"); !hasFinding(rec.Targets[0], finding.GuardRefused) || len(s.receivers()) != before {
				t.Errorf("%v", rec.Targets[0].Findings)
			}
		})
	}
}

func TestCopyIsVerifiedBeforeDelete(t *testing.T) {
	s := newInterruptedSite(t)
	before := s.receivers()
	s.corruptReceiverCopy(before[0])
	rec := s.run(connect.Apply, "aggressive")
	if f := rec.Targets[0].Findings[0]; f.Code != finding.CopyDamaged || len(s.receivers()) != len(before) {
		t.Errorf("%v, %d of %d left", f, len(s.receivers()), len(before))
	}
	// The copy is now marked as damaged, so the receiver is archived again and deleted.
	if rec := s.run(connect.Apply, "aggressive"); rec.Run.Outcome != Applied || len(s.receivers()) != 1 {
		t.Errorf("%s, %v, %d left", rec.Run.Outcome, rec.Targets[0].Findings, len(s.receivers()))
	}
}

func TestUnreadableStoreBlocksDelete(t *testing.T) {
	s := newInterruptedSite(t)
	before := s.receivers()
	order := s.options(connect.Apply, "aggressive") // the STORE query still lists the manifests
	order.Keepers = map[string]store.Store{}
	rec, err := Run(t.Context(), order)
	s.must(err)
	if f := rec.Targets[0].Findings[0]; f.Code != finding.CopyDamaged || len(s.receivers()) != len(before) {
		t.Errorf("%v, %d of %d left", f, len(s.receivers()), len(before))
	}
}

// newInterruptedSite returns a site whose run was interrupted after archiving and before
// deleting.
func newInterruptedSite(t *testing.T) *testSite {
	t.Helper()
	s := newReadySite(t)
	s.run(connect.Plan, "aggressive")
	ctx, cancel := context.WithCancel(t.Context())
	s.wrap = func(d connect.Dialer) connect.Dialer {
		w := newFaultyDialer(d)
		w.remove = func(_ int, next func() (mq.Answer, plugins.State, error)) (mq.Answer, plugins.State, error) {
			cancel()
			return mq.Answer{}, plugins.Failed, errors.New("ended")
		}
		return w
	}
	_, err := Run(ctx, s.options(connect.Apply, "aggressive"))
	if !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	s.wrap = nil
	return s
}

// corruptReceiverCopy changes a byte in the middle of a receiver's copy.
func (s *testSite) corruptReceiverCopy(name string) {
	s.t.Helper()
	changed := 0
	s.must(filepath.WalkDir(s.storeDir, func(path string, d os.DirEntry, err error) error {
		if err != nil || d.IsDir() || !strings.Contains(filepath.Base(path), name) || strings.HasSuffix(path, ".json") {
			return err
		}
		content, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		content[len(content)/2] ^= 1
		changed++
		return os.WriteFile(path, content, 0o600)
	}))
	if changed != 1 {
		s.t.Fatalf("%d copies of %s", changed, name)
	}
}
