package ledger

import (
	"context"
	"encoding/json"
	"fmt"
	"time"
)

// ExtentChecksum is the checksum that a complete extent had when mqhk first read it.
type ExtentChecksum struct {
	Extent string `json:"extent"`
	SHA256 string `json:"sha256"`
	// These are of the last time at which the extent was read.
	Verified    time.Time `json:"verified"`
	Fingerprint string    `json:"fingerprint"`
	Incarnation string    `json:"incarnation"`
	SidecarFile string    `json:"sidecar_file"` // see [Stamp.File]
}

// ExtentChecksums returns the checksums of a log by extent, given the targets that have that log.
func (l *Ledger) ExtentChecksums(ctx context.Context, targets ...string) (map[string]ExtentChecksum, error) {
	sums := map[string]ExtentChecksum{}
	for _, target := range targets {
		bodies, err := queryAll(ctx, l.state, scanText, "SELECT body FROM extent_checksum WHERE target = ?", target)
		if err != nil {
			return nil, fmt.Errorf("reading the checksums of %s: %w", target, err)
		}
		for _, body := range bodies {
			var sum ExtentChecksum
			if err := json.Unmarshal([]byte(body), &sum); err != nil {
				return nil, fmt.Errorf("reading the checksums of %s: %w", target, err)
			}
			if other, ok := sums[sum.Extent]; !ok || sum.Verified.After(other.Verified) {
				sums[sum.Extent] = sum
			}
		}
	}
	return sums, nil
}

// UpdateExtentChecksums removes the checksums of some extents for all targets that have a log, and then
// stores others for the first target.
func (l *Ledger) UpdateExtentChecksums(ctx context.Context, targets, removed []string, stored []ExtentChecksum) error {
	if len(removed)+len(stored) == 0 {
		return nil
	}
	names, err := json.Marshal(append([]string{}, removed...))
	if err != nil {
		return err
	}
	return l.update(ctx, "recording the checksums of "+targets[0], func(w *writeTx) error {
		for _, target := range targets {
			_, err := w.exec("DELETE FROM extent_checksum WHERE target = ? AND segment IN (SELECT value FROM "+l.dialect.arrayElements+")", target, string(names))
			if err != nil {
				return err
			}
		}
		for _, sum := range stored {
			body, err := json.Marshal(sum)
			if err != nil {
				return err
			}
			_, err = w.exec(`INSERT INTO extent_checksum (target, segment, body) VALUES (?, ?, ?)
				ON CONFLICT (target, segment) DO UPDATE SET body = excluded.body`, targets[0], sum.Extent, string(body))
			if err != nil {
				return err
			}
		}
		return nil
	})
}
