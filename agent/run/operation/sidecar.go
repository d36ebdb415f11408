package operation

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform/drivers"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/core/mq"
)

// errNoSidecar means that the connection has no sidecar file, as on z/OS or in a transcript.
var errNoSidecar = errors.New("the connection cannot read files")

// ReadSidecar reads the file beside the log of a queue manager. The result is empty if
// there is no such file.
func ReadSidecar(ctx context.Context, target mq.Querier, queueManager string) (ledger.Sidecar, error) {
	sidecar, _, err := readSidecar(ctx, target, queueManager)
	if errors.Is(err, errNoSidecar) {
		err = nil
	}
	return sidecar, err
}

func readSidecar(ctx context.Context, target mq.Querier, queueManager string) (sidecar ledger.Sidecar, content []byte, err error) {
	response, err := target.Query(ctx, mq.Query{Language: mq.Sidecar, QueueManager: queueManager, Text: connect.SidecarName})
	if errors.As(err, new(*mq.NoResponseError)) || errors.As(err, new(*mq.RefusedError)) {
		return sidecar, nil, errNoSidecar
	}
	if err != nil {
		return sidecar, nil, fmt.Errorf("cannot read the holds and notes of other ledgers: %w", err)
	}
	if sidecar, err = ledger.ParseSidecar(response.Body); err != nil {
		return ledger.Sidecar{}, nil, fmt.Errorf("the file %s beside the log is damaged (%w); check that this ledger has all holds and notes, then delete the file", connect.SidecarName, err)
	}
	return sidecar, response.Body, nil
}

// AdoptSidecar copies the holds and notes of other ledgers into this one, so that they can
// be listed and ended here. An observation honours them either way, and reports an
// unreadable file or a damaged ledger, so errors are only logged.
func (e Env) AdoptSidecar(ctx context.Context, querier mq.Querier, target mq.Target) {
	if sidecar, err := ReadSidecar(ctx, querier, target.ManagerName()); err == nil {
		e.adopt(ctx, target, sidecar)
	}
}

func (e Env) adopt(ctx context.Context, target mq.Target, sidecar ledger.Sidecar) {
	if e.Ledger == nil || len(sidecar.Holds)+len(sidecar.Notes)+len(sidecar.Ended) == 0 {
		return
	}
	if err := e.Ledger.Adopt(context.WithoutCancel(ctx), target.Name, sidecar); err != nil {
		e.Log.Debug("cannot adopt the holds and notes of other ledgers", "target", target.Name, "err", err)
	}
}

// WriteSidecar brings the file beside the target's log up to date with the ledger. It also
// applies update, unless that is nil. It needs a gate in apply mode, and does nothing on
// z/OS or for a transcript.
func (e Env) WriteSidecar(ctx context.Context, target mq.Target, update func(*ledger.Sidecar)) error {
	if target.Platform == mq.ZOS {
		return nil
	}
	var sidecar ledger.Sidecar
	var old []byte
	var readErr error
	err := e.Observe(ctx, target, func(cache *querycache.Cache) {
		sidecar, old, readErr = readSidecar(ctx, cache.Source(), target.ManagerName())
	})
	if err := errors.Join(err, readErr); errors.Is(err, errNoSidecar) {
		return nil
	} else if err != nil {
		return err
	}
	// On IBM i, restoring the data brings back an older file. The hold that precedes such
	// a recovery saves the entries here, and lifting it writes them again.
	e.adopt(ctx, target, sidecar)
	if update != nil {
		update(&sidecar)
	}
	if sidecar, err = e.Ledger.Merge(ctx, target.Name, sidecar); err != nil {
		return err
	}
	now, err := e.AgentTime(ctx, target)
	if err != nil {
		return err
	}
	content, err := sidecar.Encode(now)
	if err != nil || bytes.Equal(content, old) || old == nil && string(content) == "{}\n" {
		return err
	}
	writer, err := e.Gate.Writer(ctx, target, drivers.For(target))
	if err != nil {
		return err
	}
	return errors.Join(writer.WriteSidecar(ctx, target.ManagerName(), content), writer.Close())
}

// NotShared returns the warning for an error from [Env.WriteSidecar].
func NotShared(err error) string {
	return fmt.Sprintf("%s beside the log is not up to date, so a host with another ledger may ignore holds and notes until an apply here succeeds in writing it: %v", connect.SidecarName, err)
}
