package service

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/policies"
)

// HoldRequest is the input of [Service.AddHold].
type HoldRequest struct {
	Source
	Target  string
	Segment string // oldest segment to hold; by default all segments are held
	Until   string // a duration such as 7d, or an RFC 3339 time; if empty, the hold lasts until it is lifted
	Reason  string
}

// Hold describes a hold: an operator's entry in the ledger that blocks the deletion of
// segments until it expires or is lifted. Its times are in the time zone of the agent's
// clock.
type Hold struct {
	ID         int64     `json:"id"`
	Target     string    `json:"target"`
	Library    string    `json:"library,omitempty"`
	Segment    string    `json:"segment,omitempty"` // empty for the whole target
	Reason     string    `json:"reason"`
	By         string    `json:"by"`
	Since      time.Time `json:"since"`
	Until      time.Time `json:"until,omitzero"`
	UntilStart bool      `json:"until_start,omitempty"` // the hold also ends at the queue manager's next clean start
	Active     bool      `json:"stands"`                // not expired; "stands" is the key in the published JSON format
}

func newHold(h ledger.Hold, now time.Time) Hold {
	hold := Hold{
		ID: h.ID, Target: h.Target, Library: h.Library, Segment: h.Segment, Reason: h.Reason, By: h.By,
		Since: h.Since.In(now.Location()), UntilStart: h.UntilStart, Active: !h.Expired(now),
	}
	if !h.Until.IsZero() {
		hold.Until = h.Until.In(now.Location())
	}
	return hold
}

// AddedHold is the result of [Service.AddHold].
type AddedHold struct {
	Hold
	Receipt
}

// AddHold places a hold on a target's log. It works even if the configuration is
// invalid or the target is unreachable.
func (s *Service) AddHold(ctx context.Context, request HoldRequest) (result AddedHold, err error) {
	s = s.forSource(request.Source)
	target, err := s.resolveHoldTarget(ctx, request.Source, request.Target)
	if err != nil {
		return result, err
	}
	until, err := parseUntil(request.Until, target.now)
	if err != nil {
		return result, err
	}
	// The driver is nil if the target could not be resolved; the segment name is then not
	// validated.
	segment := strings.ToUpper(strings.TrimSpace(request.Segment))
	if target.driver != nil {
		if segment, err = platform.ParseOptionalSegment(target.driver, request.Segment); err != nil {
			return result, InvalidErrorf("--segment of a hold on %s: %v", target.Target, err)
		}
	}
	err = s.updateLedger(ctx, func(l *ledger.Ledger, dir string) error {
		hold, err := l.AddHold(ctx, ledger.Hold{
			Target: target.Name, Since: target.now, Until: until, Segment: segment, Reason: request.Reason, By: CurrentUser(),
		})
		if hold.ID == 0 {
			return classifyEntryError(err)
		}
		check := entryCheck{segment: segment, adviceIfMissing: "until it is, all segments of the target are held", retainsLog: true}
		result = AddedHold{newHold(hold, target.now), target.checkEntry(ctx, l, dir, err, check)}
		return nil
	})
	return result, err
}

// resolveHoldTarget resolves the target of a hold. If the target's configuration or
// connection is broken, it still accepts a name that the ledger knows from an earlier
// run, so that a hold can be placed in an emergency.
func (s *Service) resolveHoldTarget(ctx context.Context, source Source, name string) (entryTarget, error) {
	target, err := s.resolveEntryTarget(ctx, source, name)
	if err == nil {
		return target, nil
	}
	l := s.openOptionalLedger(ctx)
	if l == nil {
		return target, err
	}
	defer s.CloseLedger(l)
	// The ledger knows targets without the platform prefix: "ibmi/ORDERS" is "ORDERS".
	if prefix, rest, ok := strings.Cut(name, "/"); ok {
		if parsed, _ := mq.ParsePlatform(prefix); parsed != "" && string(parsed) == prefix {
			name = rest
		}
	}
	if known, _ := l.HasObserved(ctx, name); !known {
		return target, err
	}
	s.Log.Warn("cannot resolve the target; using its name from the ledger", "target", name, "err", err)
	return entryTarget{Target: mq.Target{Name: name}, now: time.Now()}, nil
}

// parseUntil parses the end of a hold: a duration from now, or an RFC 3339 time after
// now. It returns the zero time for an empty text.
func parseUntil(text string, now time.Time) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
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

// Holds returns the holds on the matching targets that have not been lifted,
// including expired ones.
func (s *Service) Holds(ctx context.Context, source Source, patterns []string) ([]Hold, error) {
	s = s.forSource(source)
	targets, err := s.resolveTargets(ctx, s.loadEmergencyConfig(), source, patterns)
	if err != nil {
		return nil, err
	}
	all := []Hold{}
	err = s.readLedger(ctx, func(l *ledger.Ledger, _ string) error {
		if l == nil {
			return nil
		}
		if _, err := l.VerifyChain(ctx); err != nil {
			s.Log.Warn("this list may be incomplete", "err", err)
		}
		for _, target := range targets.list {
			holds, err := readHolds(ctx, l, targets, target)
			if err != nil {
				return err
			}
			all = append(all, holds...)
		}
		return nil
	})
	return all, err
}

// readHolds returns the holds on one target that have not been lifted.
func readHolds(ctx context.Context, l *ledger.Ledger, targets targetSet, target mq.Target) ([]Hold, error) {
	holds := []Hold{}
	recorded, err := l.Holds(ctx, target.Name)
	if err != nil || len(recorded) == 0 {
		return holds, err
	}
	now, err := targets.now(ctx, target)
	if err != nil {
		return nil, err
	}
	for _, h := range recorded {
		holds = append(holds, newHold(h, now))
	}
	return holds, nil
}

// LiftedHold is the result of [Service.LiftHold].
type LiftedHold struct {
	Ledger string `json:"ledger"` // directory
	ID     int64  `json:"lifted"`
}

// LiftHold ends a hold.
func (s *Service) LiftHold(ctx context.Context, id int64) (result LiftedHold, err error) {
	err = s.updateLedger(ctx, func(l *ledger.Ledger, dir string) error {
		if err := l.LiftHold(ctx, id, CurrentUser()); err != nil {
			return fmt.Errorf("in the ledger in %s: %w", dir, err)
		}
		result = LiftedHold{dir, id}
		name, err := l.HoldTarget(ctx, id)
		if err != nil {
			return err
		}
		if target, err := s.resolveEntryTarget(ctx, Source{}, name); err == nil { // otherwise the next apply shares it
			s.shareEnd(ctx, l, target)
		}
		return nil
	})
	return result, err
}
