package operation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/queries"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Document names a document of a target. An empty Store means [Env.StateStore].
type Document struct {
	Target      mq.Target
	Store, Name string
	Keep        sdk.Keep
	QMID        string // for saving: that of the queue manager whose files these are; empty if unknown
}

// QueryQMID asks the target for its QMID. It returns "" if the target is stopped or cannot be read.
func QueryQMID(ctx context.Context, querier mq.Querier, target mq.Target) string {
	response, err := querier.Query(ctx, mq.Query{Language: mq.MQSC, QueueManager: target.ManagerName(), Text: queries.QMID})
	if err != nil {
		return ""
	}
	return observe.ParseQMID(response.Body, target.ManagerName())
}

// ReadQMID is [QueryQMID] over a new connection.
func (e Env) ReadQMID(ctx context.Context, target mq.Target) string {
	var qmid string
	_ = e.Observe(ctx, target, func(cache *querycache.Cache) error {
		qmid = QueryQMID(ctx, cache.View(), target)
		return nil
	})
	return qmid
}

// ErrNotExpired means that a version was saved and verified, but earlier ones remain.
var ErrNotExpired = errors.New("earlier versions were not removed")

// SaveDocument saves the files that write adds as a new version, and then removes the versions
// beyond d.Keep. It saves nothing if write fails, or adds no file, which is not an error.
func (e Env) SaveDocument(ctx context.Context, d Document, write func(add func(sdk.File, io.Reader) error) error) (evidence string, err error) {
	documents, err := e.documents(ctx, d)
	if err != nil {
		return "", err
	}
	now, err := e.AgentTime(ctx, d.Target)
	if err != nil {
		return "", err
	}
	id := store.DocumentID{Name: d.Name, Target: d.Target.Name, QMID: d.QMID}
	m, replaced, err := e.saveVersion(ctx, documents, d, id, store.Metadata{Run: e.ID, Time: now}, write)
	if errors.Is(err, store.ErrNoFiles) {
		return "nothing was saved", nil
	} else if err != nil {
		return "", err
	}
	evidence = fmt.Sprintf("%s verified in store %s: %s, %s", m.Document, documents.Name(), humanize.Count(len(m.Document.Files), "file"), humanize.Bytes(m.Bytes))
	var removed []store.Manifest
	switch {
	case id.QMID == "":
		evidence += "; it will not expire, because the queue manager did not report its QMID"
	case d.Keep.Versions > 0 && e.alternatesWithOtherLedger(ctx, documents, m):
		err = errors.New("another host keeps saving other versions under this label and QMID; if it is a clone, give it another label or store")
	default:
		removed, err = documents.Expire(ctx, m, d.Keep)
	}
	if len(removed) > 0 {
		evidence += "; removed " + humanize.Count(len(removed), "earlier version")
	}
	if len(replaced) > 0 {
		evidence += "; it replaces " + humanize.Count(len(replaced), "unreadable version")
	}
	saved := ledger.SavedDocument{Store: documents.Name(), Version: m.Document.String(), QMID: id.QMID, Replaces: replaced}
	for _, version := range removed {
		saved.Expired = append(saved.Expired, record.File{Name: version.Document.String(), Bytes: version.Bytes})
	}
	if err := e.Ledger.RecordDocument(context.WithoutCancel(ctx), e.ID, d.Target.Name, saved); err != nil {
		return evidence, err
	}
	if err != nil {
		return evidence, fmt.Errorf("%w: %w", ErrNotExpired, err)
	}
	return evidence, nil
}

// UnmarkDocuments saves the documents of a running queue manager from a retirement, which was a
// mistake or that of a clone. The tasks report a store or a target that cannot be read.
func (e Env) UnmarkDocuments(ctx context.Context, target mq.Target, storeNames []string) error {
	for _, name := range storeNames {
		d := Document{Target: target, Store: name}
		documents, err := e.documents(ctx, d)
		if err != nil {
			continue
		}
		pruner, canPrune := documents.Pruner()
		if !canPrune {
			continue
		}
		retired := documents.Retired(ctx, target.ManagerName())
		if len(retired) == 0 {
			continue
		}
		qmid := e.ReadQMID(ctx, target)
		for _, version := range retired {
			if qmid == "" || version.Manifest.Document.QMID != qmid {
				continue
			}
			if err := pruner.Unmark(ctx, version.Copy); err != nil {
				return err
			}
		}
	}
	return nil
}

// alternatesWithOtherLedger reports whether the last four versions were saved in turn with
// another ledger and this one. A clone and its original undo each other's changes every night,
// and would soon replace the whole history. The hosts of a failover pair do not.
func (e Env) alternatesWithOtherLedger(ctx context.Context, documents *store.Documents, saved store.Manifest) bool {
	versions, _, _ := documents.Versions(ctx, saved.QueueManager, saved.Document.DocumentID) // Expire reports an error
	var isOwn []bool
	for _, v := range versions[max(0, len(versions)-4):] {
		own, _ := e.Ledger.MayHaveRun(ctx, v.Manifest.Run, v.Manifest.Created)
		isOwn = append(isOwn, own)
	}
	return slices.Equal(isOwn, []bool{false, true, false, true})
}

// ReadDocument returns the newest version as a tar file, or nothing if there is none or it is
// offline. It writes nothing.
func (e Env) ReadDocument(ctx context.Context, target mq.Querier, d Document) ([]byte, error) {
	documents, err := e.documents(ctx, d)
	if err != nil {
		return nil, err
	}
	id := store.DocumentID{Name: d.Name, Target: d.Target.Name, QMID: QueryQMID(ctx, target, d.Target)}
	return e.readNewest(ctx, documents, d, id)
}

func (e Env) readNewest(ctx context.Context, documents *store.Documents, d Document, id store.DocumentID) ([]byte, error) {
	if err := e.checkNewest(ctx, d); err != nil {
		return nil, err
	}
	versions, _, err := documents.Versions(ctx, d.Target.ManagerName(), id)
	if err != nil || len(versions) == 0 {
		return nil, err
	}
	newest := versions[len(versions)-1]
	if newest.Problem != nil {
		return nil, fmt.Errorf("%s: %w", newest.Manifest.Document, newest.Problem)
	}
	if newest.Copy.Offline { // nothing is lost, and a new version can be read at once
		return nil, nil
	}
	return documents.Read(ctx, newest.Copy)
}

// documents returns the store of d, or an error if it was used before and is missing.
func (e Env) documents(ctx context.Context, d Document) (*store.Documents, error) {
	if d.Store == "" {
		if e.StateStore == nil {
			return nil, errors.New("the task has no store, and there is no state directory; name one with --state")
		}
		return e.StateStore, nil
	}
	catalog, ok := e.Backends[d.Store].(store.Catalog)
	if !ok {
		return nil, fmt.Errorf("store %q cannot store documents; use a store of kind directory, s3 or command", d.Store)
	}
	documents := catalog.Documents()
	if documents.CheckExists(ctx, d.Target.ManagerName()) == nil {
		return documents, nil
	}
	if err := CheckDocuments(ctx, e.Ledger, documents, d.Target); err != nil {
		return nil, err
	}
	if err := CheckStore(ctx, e.Ledger, e.Backends, d.Store, d.Target); err != nil {
		return nil, err
	}
	return documents, e.CheckMounted(ctx, d.Store, d.Target)
}

// CheckDocuments is like [CheckStore], but only for documents.
func CheckDocuments(ctx context.Context, l *ledger.Ledger, documents *store.Documents, target mq.Target) error {
	if l == nil {
		return nil
	}
	targets, err := l.DocumentTargets(ctx, documents.Name(), target.Name)
	if err != nil {
		return err
	}
	for _, saved := range targets {
		// An action need not name its queue manager. Without a name, any directory is enough.
		manager := cmp.Or(saved.Manager, target.ManagerName())
		if err := documents.CheckExists(ctx, manager); errors.Is(err, store.ErrMissing) {
			return err
		}
	}
	return nil
}
