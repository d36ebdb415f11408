package run

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/restore"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/agent/store/dirstore"
	"github.com/mqhk/mqhk/core/sim"
)

// This file holds the disasters that TestJournalSoak (soak_journal_test.go) injects into
// a simulated IBM i queue manager. Each mqhk run predicts whether a recovery can start
// "immediate" or needs deleted receivers back from the store ("restore-first"). Each
// recovery is compared with that prediction and with the ground truth, which is the
// simulator's internal state.

// disaster is a failure and the recovery from it.
type disaster struct {
	name string
	// inject causes the failure; recoverCommand is the CL command that recovers from it.
	inject         func(*soakFixture, *sim.Estate) error
	recoverCommand string
	// crashes is set if the queue manager crashes before the recovery.
	crashes bool
	// readsFrom returns the number of the segment in which the recovery actually starts reading.
	readsFrom func(groundTruth) uint64
	// predicted selects the run's prediction for this recovery.
	predicted func(record.Readiness) record.Scenario
}

// disasters has one entry for each kind of recovery that a run predicts in its
// record.Readiness.
var disasters = []disaster{
	{
		name: "the queue manager crashes", crashes: true,
		inject:         func(*soakFixture, *sim.Estate) error { return nil },
		recoverCommand: "STRMQM MQMNAME(ORDERS)",
		readsFrom:      func(truth groundTruth) uint64 { return truth.restart },
		predicted:      func(o record.Readiness) record.Scenario { return o.Restart },
	},
	{
		name:           "every queue is damaged",
		inject:         damageQueues,
		recoverCommand: "RCRMQMOBJ OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(ORDERS)",
		readsFrom:      func(truth groundTruth) uint64 { return truth.queues },
		predicted:      func(o record.Readiness) record.Scenario { return o.MediaRecovery },
	},
	{
		name: "crash, and the queue manager object is damaged", crashes: true,
		inject: func(soak *soakFixture, e *sim.Estate) error {
			_, err := e.InjectFault(soak.t.Context(), "ORDERS", "damage", "*MQM") // the queue manager object
			return err
		},
		recoverCommand: "STRMQM MQMNAME(ORDERS)",
		readsFrom:      func(truth groundTruth) uint64 { return min(truth.restart, truth.manager) },
		predicted:      func(o record.Readiness) record.Scenario { return o.StartupDamage },
	},
}

func damageQueues(soak *soakFixture, e *sim.Estate) error {
	for _, q := range ibmiManager(e, "ORDERS").Queues() {
		if _, err := e.InjectFault(soak.t.Context(), "ORDERS", "damage", q.Name); err != nil {
			return err
		}
	}
	return nil
}

// checkDisasters injects each disaster into its own copy of the simulated system and
// recovers from it. The argument outlook is the latest run's prediction of the
// recoveries.
func (s *soakFixture) checkDisasters(outlook record.Readiness) {
	// backOutAndListMessages changes the estate, so it needs a copy of its own.
	reference := s.clone()
	var wantMessages map[string][]string
	reference.withEstate(func(e *sim.Estate) error { wantMessages = reference.backOutAndListMessages(e); return nil })
	for _, d := range disasters {
		copied := s.clone()
		copied.injectAndRecover(d, d.predicted(outlook), wantMessages)
		s.must(copied.ledger.Close())
		s.must(os.RemoveAll(copied.root))
	}
	s.must(reference.ledger.Close())
	s.must(os.RemoveAll(reference.root))
}

// clone returns a fixture with its own copy of the estate and of the store, and an empty
// ledger.
func (s *soakFixture) clone() *soakFixture {
	cloned, base := *s, *s.journalFixture
	cloned.journalFixture = &base
	var err error
	cloned.root, err = os.MkdirTemp(s.root, "copy")
	s.must(err)
	cloned.dir, cloned.storeDir = filepath.Join(cloned.root, "estate"), filepath.Join(cloned.root, "vault")
	s.must(os.CopyFS(cloned.dir, os.DirFS(s.dir)))
	s.must(linkTree(s.storeDir, cloned.storeDir))
	cloned.store, err = dirstore.New(dirstore.Config{Name: "vault", Path: cloned.storeDir, SameFilesystem: true, Form: store.SaveFile})
	s.must(err)
	cloned.ledger, err = ledger.Open(s.t.Context(), filepath.Join(cloned.root, "state"), ledger.Options{Clock: s.now})
	s.must(err)
	cloned.receiverChain.all = append([]receiver{}, s.receiverChain.all...)
	return &cloned
}

// linkTree copies a directory, if it exists, using hard links. This is safe because a
// store never modifies a file in place.
func linkTree(from, to string) error {
	return filepath.WalkDir(from, func(path string, d fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(from, path)
		switch {
		case err != nil:
			return err
		case d.IsDir():
			return os.Mkdir(filepath.Join(to, rel), 0o700)
		default:
			return os.Link(path, filepath.Join(to, rel))
		}
	})
}

// injectAndRecover injects a disaster and checks the recovery against the run's
// prediction and the simulator's internal state. Afterwards, the queues must hold the
// messages in wantMessages.
func (s *soakFixture) injectAndRecover(d disaster, predicted record.Scenario, wantMessages map[string][]string) {
	s.rt.Helper()
	var actual groundTruth
	s.withEstate(func(e *sim.Estate) error {
		if err := d.inject(s, e); err != nil {
			return err
		}
		actual = groundTruthOf(e)
		if d.crashes {
			_, err := e.InjectFault(s.t.Context(), "ORDERS", "crash")
			return err
		}
		return nil
	})
	s.must(s.scan(s.t.Context(), s.dir)) // find out which receivers are on the disk now
	missing := s.missingFrom(d.readsFrom(actual))
	err := s.tryCommand(d.recoverCommand)
	switch {
	case err == nil && len(missing) > 0:
		s.rt.Fatalf("%s: recovery succeeded without %s", d.name, receiverNames(missing))
	case err != nil && len(missing) == 0:
		s.rt.Fatalf("%s: recovery failed although nothing is missing: %v", d.name, err)
	case err != nil && !isMissingEntry(err): // the error is not about a missing journal entry
		s.rt.Fatalf("%s: %s are missing, but recovery failed for another reason: %v", d.name, receiverNames(missing), err)
	case err != nil && predicted.State != "restore-first":
		s.rt.Fatalf("%s: predicted %+v, but %s are missing: %v", d.name, predicted, receiverNames(missing), err)
	}
	if err != nil {
		s.tally.add("recoveries after a restore", 1)
		s.restorePredicted(d, predicted)
		if err := s.tryCommand(d.recoverCommand); err != nil {
			s.rt.Fatalf("%s: predicted %+v; missing were %s; after restoring %s to %s: %v", d.name, predicted, receiverNames(missing), predicted.First, predicted.Last, err)
		}
	} else {
		s.tally.add("recoveries without a restore", 1)
	}
	s.withEstate(func(e *sim.Estate) error {
		if diff := cmp.Diff(wantMessages, s.backOutAndListMessages(e)); diff != "" {
			s.rt.Fatalf("%s: messages before (-) and after (+):\n%s", d.name, diff)
		}
		return nil
	})
}

// restorePredicted restores from the store exactly the range of receivers that the
// prediction names.
func (s *soakFixture) restorePredicted(d disaster, predicted record.Scenario) {
	s.rt.Helper()
	list, err := restore.Run(s.t.Context(), restore.Options{
		Env: s.options(connect.Apply, s.policy).Env(), Target: s.target, Segments: []string{predicted.First + ".." + predicted.Last},
	})
	if err != nil {
		s.rt.Fatalf("%s: restoring %s to %s: %v", d.name, predicted.First, predicted.Last, err)
	}
	s.tally.add("restored", countRestored(s.rt, list))
}

// backOutAndListMessages backs out open units of work, as a restart would, and returns
// the persistent messages of each queue.
func (s *soakFixture) backOutAndListMessages(e *sim.Estate) map[string][]string {
	m := ibmiManager(e, "ORDERS")
	all := map[string][]string{}
	for _, unit := range m.Engine().Units() {
		if !unit.Prepared {
			s.must(unit.Backout())
		}
	}
	for _, q := range m.Queues() {
		all[q.Name] = []string{}
		messages, err := m.Engine().Browse(q.Name)
		s.must(err)
		for _, msg := range messages {
			if msg.Persistent {
				all[q.Name] = append(all[q.Name], string(msg.Body))
			}
		}
	}
	return all
}
