package service

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/policies"
)

// Hold is a hold that has not been lifted, in the time zone of the agent's clock.
type Hold struct {
	ledger.Hold
	Active bool `json:"active"` // it has not expired
}

func newHold(h ledger.Hold, now time.Time) Hold {
	h.Since = h.Since.In(now.Location())
	h.Until = h.Until.In(now.Location())
	return Hold{h, !h.Expired(now)}
}

// AddHold places a hold with the target, segment and reason of h; see [parseUntil] for its
// end. It works even if the configuration is invalid or the target is unreachable.
func (s *Service) AddHold(ctx context.Context, source Source, h ledger.Hold, until string) (Receipt, error) {
	sess, now, err := s.openForEntry(ctx, source, h.Target)
	if err != nil {
		sess = s.openFromLedger(ctx, source, withoutPlatform(h.Target))
		if sess == nil {
			return Receipt{}, err
		}
		s.Log.Warn("cannot resolve the target; using its name from the ledger", "target", sess.target.Name, "err", err)
		now = time.Now()
		h.Segment = strings.ToUpper(strings.TrimSpace(h.Segment))
	} else {
		segment, err := platform.ParseOptionalSegment(drivers.For(sess.target), h.Segment)
		if err != nil {
			return Receipt{}, InvalidErrorf("--segment of a hold on %s: %v", sess.target, err)
		}
		h.Segment = segment
	}
	h.Target = sess.target.Name
	h.Since = now
	h.By = CurrentUser()
	end, err := parseUntil(until, now)
	if err != nil {
		return Receipt{}, err
	}
	h.Until = end
	l, err := sess.OpenLedger(ctx)
	if err != nil {
		return Receipt{}, err
	}
	sess.state.Ledger = l
	defer sess.close()
	added, err := sess.state.Ledger.AddHold(ctx, h)
	if added.ID == 0 {
		return Receipt{}, ClassifyLedgerError(err)
	}
	receipt := sess.confirm(ctx, err)
	receipt.Hold = newHold(added, now)
	sess.checkLog(ctx, &receipt, h.Segment, "until it is, all segments of the target are held", true /* retainsLog */)
	if receipt.Unprotected != "" { // the hold still stops mqhk, which is its main purpose
		receipt.warnf("%s", receipt.Unprotected)
	}
	return receipt, nil
}

// parseUntil parses the end of a hold: a duration from now, or an RFC 3339 time after
// now. It returns the zero time for an empty text.
func parseUntil(text string, now time.Time) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	if err := policies.CheckNotMonths(text); err != nil {
		return time.Time{}, InvalidErrorf("--until %w", err)
	}
	if d, err := policies.ParseDuration(text); err == nil {
		return now.Add(d), nil
	}
	until, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return until, InvalidErrorf("--until %q: write it as 7d, 36h or 2026-06-04T12:00:00+02:00", text)
	}
	if !until.After(now) {
		return until, InvalidErrorf("--until %s is not after the current time, %s", text, now.Format(time.RFC3339))
	}
	return until, nil
}

// Holds returns the holds on the matching targets, including expired ones.
func (s *Service) Holds(ctx context.Context, source Source, patterns []string) ([]Hold, error) {
	sess, err := s.open(ctx, source.selecting(patterns...), emergency|withLedger)
	if err != nil || sess.state.Ledger == nil {
		return []Hold{}, err
	}
	defer sess.close()
	sess.warnIfLedgerBroken(ctx)
	return sess.readHolds(ctx, sess.targets.list)
}

// readHolds returns the holds on the logs of the targets that have not been lifted.
func (s *Session) readHolds(ctx context.Context, targets []mq.Target) ([]Hold, error) {
	holds := []Hold{}
	isListed := map[int64]bool{}
	for _, target := range targets {
		recorded, err := operation.Env{Ledger: s.state.Ledger}.Holds(ctx, target.Name)
		if err != nil {
			return nil, ClassifyLedgerError(err)
		}
		for _, h := range recorded {
			if isListed[h.ID] { // for another target with the same log
				continue
			}
			isListed[h.ID] = true
			now, err := s.targets.now(ctx, target)
			if err != nil {
				return nil, err
			}
			holds = append(holds, newHold(h, now))
		}
	}
	return holds, nil
}

// ActiveHolds returns the holds that have not expired or been lifted.
func (s *Session) ActiveHolds(ctx context.Context, targets ...mq.Target) ([]Hold, error) {
	holds, err := s.readHolds(ctx, targets)
	return slices.DeleteFunc(holds, func(h Hold) bool { return !h.Active }), err
}

// LiftHold ends a hold on all targets with its log. It returns the entries that it lifted.
func (s *Service) LiftHold(ctx context.Context, id int64) (Receipt, error) {
	var r Receipt
	err := s.updateLedger(ctx, func(l *ledger.Ledger) error {
		r.Ledger = l.Location()
		target, err := l.HoldTarget(ctx, id)
		if err != nil {
			return fmt.Errorf("in the ledger in %s: lifting hold %d: %w", r.Ledger, id, err)
		}
		all, err := readInstances(ctx, l, target)
		if err != nil {
			return err
		}
		before, err := readEach(ctx, all.names(), l.Holds)
		if err != nil {
			return err
		}
		if err := l.LiftHold(ctx, id, CurrentUser(), all.sameLog...); err != nil {
			return fmt.Errorf("in the ledger in %s: %w", r.Ledger, err)
		}
		s.shareEnd(ctx, Source{}, l, all)
		after, err := readEach(ctx, all.names(), l.Holds)
		if err != nil {
			return err
		}
		isLifted := func(h ledger.Hold) bool {
			return slices.ContainsFunc(before, func(named ledger.Hold) bool { return named.ID == id && named.IsSame(h) })
		}
		for _, h := range before {
			switch {
			case !isLifted(h):
			case slices.Contains(after, h):
				r.warnOfRemainder("hold", h.ID, h.Target, target)
			default:
				r.Lifted = append(r.Lifted, h)
			}
		}
		return nil
	})
	return r, err
}
