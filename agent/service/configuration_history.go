package service

import (
	"cmp"
	"context"
	"path"
	"time"

	"github.com/mqhk/mqhk/agent/storeadmin"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/queries"
)

// ConfigurationFilter selects the saved configurations of a queue manager.
type ConfigurationFilter struct {
	Source
	Target          string // need not be configured any more
	Store           string // if empty, all that the target reads
	QMID            string // if empty, those that the target is known to have had
	Unauthenticated bool   // as in [RestoreRequest]
}

// ConfigurationHistory is the saved configurations of a target, with the ledger open.
type ConfigurationHistory struct {
	*storeadmin.ConfigurationHistory
	session *Session
}

// OpenConfigurationHistory lists the versions. It needs only the stores. The caller must
// close the result.
func (s *Service) OpenConfigurationHistory(ctx context.Context, filter ConfigurationFilter) (*ConfigurationHistory, error) {
	const flags = emergency | optionalLedger | deferRemoteErrors
	sess, err := s.openStores(ctx, CopyFilter{Source: filter.Source, Targets: []string{filter.Target}, Store: filter.Store}, flags|oneTarget)
	if err != nil && filter.Source == (Source{}) { // the target may be gone
		sess, err = s.openStores(ctx, CopyFilter{Store: filter.Store}, flags)
	}
	if err != nil {
		return nil, err
	}
	target := cmp.Or(sess.target.Name, path.Base(filter.Target))
	sess.acceptUnauthenticated(ctx, target, filter.Unauthenticated)
	query := storeadmin.ConfigurationQuery{Target: target, Store: filter.Store, QMID: filter.QMID, ReadQMID: sess.readQMID}
	h, found := sess.stores().ConfigurationHistory(ctx, query)
	h.Now = sess.simulatedClocks()[target]
	if h.Now.IsZero() {
		h.Now = time.Now()
	}
	if omitted := sess.Config.OmittedStore; omitted != nil && filter.Store == "" {
		h.Problems = append(h.Problems, omitted.Error())
	}
	if sess.target.Name == "" && !found && len(h.Problems) == 0 {
		sess.close()
		return nil, InvalidErrorf("%q is not a configured target, and no store has its configuration; %s", filter.Target,
			cmp.Or(suggestTarget(filter.Target, configuredTargetList(sess.Config)), "mqhk status lists the targets"))
	}
	return &ConfigurationHistory{h, sess}, nil
}

// readQMID returns the QMID of the session's target, or "".
func (s *Session) readQMID(ctx context.Context) string {
	var qmid string
	if name := s.target.ManagerName(); name != "" {
		_ = s.Query(ctx, func(ctx context.Context, target mq.Querier) error { // it may be down
			response, err := target.Query(ctx, mq.Query{Language: mq.MQSC, QueueManager: name, Text: queries.QMID})
			qmid = observe.ParseQMID(response.Body, name)
			return err
		})
	}
	return qmid
}

// Close closes the ledger.
func (h *ConfigurationHistory) Close() { h.session.close() }

// Diff is [storeadmin.ConfigurationHistory.Diff] with an [*Error].
func (h *ConfigurationHistory) Diff(ctx context.Context, from, to storeadmin.VersionSelector) (storeadmin.ConfigurationDiff, error) {
	diff, err := h.ConfigurationHistory.Diff(ctx, from, to)
	return diff, classifyStoredError(err)
}

// Script is [storeadmin.ConfigurationHistory.Script] with an [*Error].
func (h *ConfigurationHistory) Script(ctx context.Context, at storeadmin.VersionSelector, object string) (storeadmin.ConfigurationScript, error) {
	script, err := h.ConfigurationHistory.Script(ctx, at, object)
	return script, classifyStoredError(err)
}
