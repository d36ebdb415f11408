package qmgr

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/logformat"
)

// This file implements global units of work, in which the queue manager coordinates a
// two-phase commit with other resource managers, such as databases, following the XA
// standard. It first asks every participant to prepare, then writes its commit decision
// to the log, and then tells every participant to commit. A prepared participant that has
// not learned the decision is in doubt. An XID identifies a transaction. An RMID is the
// number of a resource manager; RMID 0 is the queue manager itself.

// ResourceManager is an XA resource, such as a database, whose changes the queue manager
// commits together with its own. One-phase commit is not supported. Each method is
// durable when it returns and is idempotent: an unknown transaction is treated as already
// ended.
type ResourceManager interface {
	// Name returns the name in its XAResourceManager stanza (section) in qm.ini.
	Name() string
	// Prepare makes the changes of a transaction durable until Commit or Rollback.
	Prepare(ctx context.Context, xid []byte) error
	Commit(ctx context.Context, xid []byte) error
	Rollback(ctx context.Context, xid []byte) error
	// Recover returns the prepared transactions.
	Recover(ctx context.Context) ([][]byte, error)
}

// Prefixes of the keys under which the queue manager stores values in the log (see
// [engine.Engine.SetValue]):
//   - keyParticipant, followed by an RMID, stores that resource manager's stanza from
//     qm.ini.
//   - keyDecision, followed by an XID in hexadecimal, stores the RMIDs of a transaction's
//     participants. Its presence is the decision to commit. It is deleted when all have
//     committed, which IBM's log dumps show as a Transaction Forget record.
const (
	keyParticipant = logformat.Participant
	keyDecision    = logformat.Prepared
)

// globalUnit is a unit of work that the queue manager coordinates.
type globalUnit struct {
	XID       []byte
	Resources []string // names of the participating resource managers
}

// ErrResource reports that a resource manager has no stanza in qm.ini or is not
// connected.
var ErrResource = errors.New("no such resource manager")

// Connect registers a resource manager and resolves any transactions left in doubt with
// it.
func (m *Manager) Connect(ctx context.Context, r ResourceManager) error {
	return m.withEngine("connecting to resource manager "+r.Name(), func(e *engine.Engine) error {
		if !m.hasResourceStanza(r.Name()) {
			return fmt.Errorf("%w: qm.ini has no stanza for %s", ErrResource, r.Name())
		}
		m.mu.Lock()
		m.resources[r.Name()] = r
		m.mu.Unlock()
		return m.resolveInternal(ctx, e)
	})
}

// hasResourceStanza reports whether qm.ini has an XAResourceManager stanza with this
// name.
func (m *Manager) hasResourceStanza(name string) bool {
	return slices.ContainsFunc(m.currentConfig().resources, func(r Resource) bool { return r.Name == name })
}

// BeginGlobal implements MQBEGIN. It begins a unit of work that the queue manager
// coordinates with the named resource managers.
func (m *Manager) BeginGlobal(ctx context.Context, application string, resources ...string) (*Unit, error) {
	for _, name := range resources {
		if m.resource(name) == nil {
			return nil, fmt.Errorf("beginning a global unit of work: %w: %s", ErrResource, name)
		}
	}
	if err := m.registerParticipants(ctx, resources); err != nil {
		return nil, err
	}
	global := &globalUnit{XID: m.newXID(), Resources: resources}
	return m.begin(application, global, func(e *engine.Engine) (*engine.Unit, error) { return e.BeginGlobal(global.XID) })
}

func (m *Manager) resource(name string) ResourceManager {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.resources[name]
}

// XID returns the transaction ID of a global unit of work, or nil for a local one.
func (u *Unit) XID() []byte {
	if u.global == nil {
		return nil
	}
	return bytes.Clone(u.global.XID)
}

// newXID returns a unique transaction ID that isOwnXID recognizes.
func (m *Manager) newXID() []byte {
	var random [8]byte
	_, _ = rand.Read(random[:]) // never fails
	return fmt.Appendf(nil, "%s%016X", m.xidPrefix(), random)
}

func (m *Manager) xidPrefix() string {
	return fmt.Sprintf("AMQ%08X", crc32.ChecksumIEEE([]byte(m.name)))
}

// isOwnXID reports whether this queue manager coordinates the transaction.
func (m *Manager) isOwnXID(xid []byte) bool { return strings.HasPrefix(string(xid), m.xidPrefix()) }

// registerParticipants writes each resource manager to the log the first time that it
// takes part in a unit of work, and assigns it a permanent RMID.
func (m *Manager) registerParticipants(ctx context.Context, resources []string) error {
	const maxStanzaBytes = 1024
	return m.withLogSpace(ctx, "writing participants", maxStanzaBytes*int64(len(resources)), func(e *engine.Engine) error {
		ids, err := participantRMIDs(e)
		if err != nil {
			return err
		}
		for _, r := range m.currentConfig().resources {
			if _, known := ids[r.Name]; known || !slices.Contains(resources, r.Name) {
				continue
			}
			id := len(ids) + 1
			value, err := json.Marshal(r)
			if err != nil {
				return fmt.Errorf("writing participants: %w", err)
			}
			if err := e.SetValue(ctx, fmt.Sprint(keyParticipant, id), value); err != nil {
				return fmt.Errorf("writing participants: %w", err)
			}
			ids[r.Name] = id
		}
		return nil
	})
}

// participantRMIDs returns the RMIDs, by name, of all resource managers that have ever
// taken part.
func participantRMIDs(e *engine.Engine) (map[string]int, error) {
	ids := map[string]int{}
	for key, value := range e.Values() {
		text, ok := strings.CutPrefix(key, keyParticipant)
		if !ok {
			continue
		}
		id, err := strconv.Atoi(text)
		var r Resource
		if err == nil {
			err = json.Unmarshal(value, &r)
		}
		if err != nil {
			return nil, fmt.Errorf("reading participant %q: %w", key, err)
		}
		ids[r.Name] = id
	}
	return ids, nil
}

// commitGlobal performs a two-phase commit. A crash before the decision is logged rolls
// everything back; a crash after it commits everything.
func (m *Manager) commitGlobal(ctx context.Context, u *Unit) error {
	global := u.global
	err := m.withLogSpace(ctx, "committing", 0, func(e *engine.Engine) error {
		if err := m.prepareGlobal(ctx, e, u); err != nil {
			return errors.Join(err, m.undoGlobal(ctx, u))
		}
		if err := m.runStepHook("decided"); err != nil {
			return err
		}
		if err := u.unit.Commit(ctx); err != nil {
			return err
		}
		m.removeGlobal(u)
		if err := m.runStepHook("committed"); err != nil {
			return err
		}
		return m.commitResources(ctx, e, global.XID, global.Resources)
	})
	return err
}

// prepareGlobal performs the first phase and logs the commit decision.
func (m *Manager) prepareGlobal(ctx context.Context, e *engine.Engine, u *Unit) error {
	rmids, err := participantRMIDs(e)
	if err != nil {
		return err
	}
	// RMID 0 is the queue manager itself.
	ids := []int{0}
	for _, name := range u.global.Resources {
		r := m.resource(name)
		if r == nil {
			return fmt.Errorf("preparing: %w: %s", ErrResource, name)
		}
		if err := r.Prepare(ctx, u.global.XID); err != nil {
			return fmt.Errorf("preparing resource manager %s: %w", name, err)
		}
		ids = append(ids, rmids[name])
		if err := m.runStepHook("prepared " + name); err != nil {
			return err
		}
	}
	if err := u.unit.Prepare(ctx, u.global.XID); err != nil {
		return fmt.Errorf("preparing: %w", err)
	}
	if err := m.runStepHook("prepared"); err != nil {
		return err
	}
	value, err := json.Marshal(ids)
	if err != nil {
		return fmt.Errorf("preparing: %w", err)
	}
	return e.SetValue(ctx, keyDecision+hex.EncodeToString(u.global.XID), value)
}

// commitResources performs the second phase on the resource managers. If one is
// unavailable, the decision is kept so that it can be delivered later.
func (m *Manager) commitResources(ctx context.Context, e *engine.Engine, xid []byte, resources []string) error {
	allCommitted := true
	for _, name := range resources {
		r := m.resource(name)
		if r == nil || r.Commit(ctx, xid) != nil {
			allCommitted = false
			continue
		}
		if err := m.runStepHook("committed " + name); err != nil {
			return err
		}
	}
	if !allCommitted {
		return nil
	}
	return e.DeleteValue(ctx, keyDecision+hex.EncodeToString(xid))
}

// backOutGlobal backs out (rolls back) a unit of work in the queue manager and in all its
// resource managers.
func (m *Manager) backOutGlobal(ctx context.Context, u *Unit) error {
	return m.withLogSpace(ctx, "backing out", 0, func(*engine.Engine) error { return m.undoGlobal(ctx, u) })
}

// undoGlobal does the work of backOutGlobal for a caller that is already inside
// withLogSpace.
func (m *Manager) undoGlobal(ctx context.Context, u *Unit) error {
	if err := m.runStepHook("undoing"); err != nil {
		return err
	}
	var errs error
	for _, name := range u.global.Resources {
		if r := m.resource(name); r != nil {
			errs = errors.Join(errs, r.Rollback(ctx, u.global.XID))
		}
	}
	if err := u.unit.Backout(ctx); err != nil && !errors.Is(err, engine.ErrUnitEnded) {
		return errors.Join(errs, err)
	}
	m.removeGlobal(u)
	return errs
}

func (m *Manager) removeGlobal(u *Unit) {
	m.applications.Remove(u.Number())
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.globals, u.Number())
}

// runStepHook calls the test hook, if any, with the name of the step that a two-phase
// commit has reached. Tests use it to interrupt the commit there.
func (m *Manager) runStepHook(step string) error {
	if m.stepHook == nil {
		return nil
	}
	return m.stepHook(step)
}

// resolveInternal resolves the internally coordinated transactions, that is, those that
// this queue manager coordinates, if a crash or an unavailable resource manager left them
// in doubt. It commits those with a logged commit decision and rolls back the rest. Units
// of work with an external coordinator stay in doubt.
func (m *Manager) resolveInternal(ctx context.Context, e *engine.Engine) error {
	decided, err := commitDecisions(e)
	if err != nil {
		return err
	}
	for _, u := range e.Units() {
		if !u.Prepared || !m.isOwnXID(u.XID) || m.inProgress(u.XID) {
			continue
		}
		if err := m.resolveOne(ctx, e, u, decided[string(u.XID)] != nil); err != nil {
			return fmt.Errorf("resolving unit of work %d: %w", u.ID, err)
		}
	}
	var errs error
	for xid, names := range decided {
		if !m.inProgress([]byte(xid)) {
			errs = errors.Join(errs, m.commitResources(ctx, e, []byte(xid), names))
		}
	}
	return errors.Join(errs, m.rollBackUndecided(ctx, decided))
}

// commitDecisions returns, for each XID with a logged commit decision, the names of the
// participating resource managers.
func commitDecisions(e *engine.Engine) (map[string][]string, error) {
	rmids, err := participantRMIDs(e)
	if err != nil {
		return nil, err
	}
	nameByRMID := map[int]string{}
	for name, id := range rmids {
		nameByRMID[id] = name
	}
	decided := map[string][]string{}
	for key, value := range e.Values() {
		text, ok := strings.CutPrefix(key, keyDecision)
		if !ok {
			continue
		}
		xid, err := hex.DecodeString(text)
		var ids []int
		if err == nil {
			err = json.Unmarshal(value, &ids)
		}
		if err != nil {
			return nil, fmt.Errorf("reading the decision %q: %w", key, err)
		}
		names := []string{}
		for _, id := range ids {
			if id != 0 { // skip RMID 0, the queue manager itself
				names = append(names, nameByRMID[id])
			}
		}
		decided[string(xid)] = names
	}
	return decided, nil
}

// resolveOne commits or backs out the queue manager's own part of an in-doubt
// transaction.
func (m *Manager) resolveOne(ctx context.Context, e *engine.Engine, u engine.UnitInfo, commit bool) error {
	unit, err := e.Unit(u.ID)
	if err != nil {
		return err
	}
	if commit {
		err = unit.Commit(ctx)
	} else {
		err = unit.Backout(ctx)
	}
	if err == nil {
		m.applications.Remove(u.ID)
	}
	return err
}

// rollBackUndecided rolls back this queue manager's transactions that a resource manager
// has prepared but that have no commit decision.
func (m *Manager) rollBackUndecided(ctx context.Context, decided map[string][]string) error {
	m.mu.Lock()
	resources := make([]ResourceManager, 0, len(m.resources))
	for _, r := range m.resources {
		resources = append(resources, r)
	}
	m.mu.Unlock()
	var errs error
	for _, r := range resources {
		prepared, err := r.Recover(ctx)
		errs = errors.Join(errs, err)
		for _, xid := range prepared {
			if m.isOwnXID(xid) && decided[string(xid)] == nil && !m.inProgress(xid) {
				errs = errors.Join(errs, r.Rollback(ctx, xid))
			}
		}
	}
	return errs
}

// inProgress reports whether an application is still using or committing the transaction.
func (m *Manager) inProgress(xid []byte) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, g := range m.globals {
		if slices.Equal(g.XID, xid) {
			return true
		}
	}
	return false
}

// ResolveInternal implements rsvmqtrn -a. It resolves the in-doubt transactions that this
// queue manager coordinates, as far as their resource managers are available.
func (m *Manager) ResolveInternal(ctx context.Context) error {
	return m.withLogSpace(ctx, "resolving transactions", 0, func(e *engine.Engine) error { return m.resolveInternal(ctx, e) })
}

// Undelivered is a transaction that this queue manager coordinates and whose commit
// decision has not yet reached every resource manager.
type Undelivered struct {
	XID []byte
	// Resources lists the participants, sorted by RMID.
	Resources []Participant
}

// Participant is a resource manager in a transaction.
type Participant struct {
	RMID int
	Name string
}

// Undelivered returns the undelivered transactions, for dspmqtrn -i. It returns
// [ErrNotRunning] if the queue manager is ended or suspended.
func (m *Manager) Undelivered() ([]Undelivered, error) {
	var undelivered []Undelivered
	err := m.withEngine("querying transactions", func(e *engine.Engine) error {
		decided, err := commitDecisions(e)
		if err != nil {
			return err
		}
		ids, err := participantRMIDs(e)
		if err != nil {
			return err
		}
		for _, xid := range slices.Sorted(maps.Keys(decided)) {
			if m.inProgress([]byte(xid)) {
				continue
			}
			tx := Undelivered{XID: []byte(xid)}
			for _, name := range decided[xid] {
				tx.Resources = append(tx.Resources, Participant{ids[name], name})
			}
			slices.SortFunc(tx.Resources, func(a, b Participant) int { return cmp.Compare(a.RMID, b.RMID) })
			undelivered = append(undelivered, tx)
		}
		return nil
	})
	return undelivered, err
}
