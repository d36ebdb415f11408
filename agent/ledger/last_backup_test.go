package ledger

import (
	"testing"
	"time"

	"github.com/mqhk/mqhk/plugins/sdk"
)

// Nightly notes make neither the ledger nor the sidecar grow, and the last one never expires.
func TestBackupNotesDoNotGrow(t *testing.T) {
	l := newAgingLedger(t)
	ctx := t.Context()
	var sidecar Sidecar
	var last Note
	sizesAfter := func(nights int) (rows, bytes int) {
		for range nights {
			now := l.clock.Now().Truncate(time.Second)
			note, isAdded, err := l.AddBackupDone(ctx, Note{Target: "ORDERS", At: now, Backup: BackupEntry{Started: now.Add(-time.Hour)}})
			if err != nil || !isAdded {
				t.Fatal(isAdded, err)
			}
			last = note
			merged, err := l.Merge(ctx, "ORDERS", sidecar)
			must(t, err)
			content, err := merged.Encode(now)
			must(t, err)
			sidecar, err = ParseSidecar(content)
			must(t, err)
			bytes = len(content)
			l.runNights(1, sdk.Result{State: sdk.Done})
		}
		return l.count("audit_log"), bytes
	}
	rows, bytes := sizesAfter(14)
	if laterRows, laterBytes := sizesAfter(8); laterRows != rows || laterBytes != bytes {
		t.Errorf("the audit log has grown from %d to %d rows, and the sidecar from %d to %d bytes", rows, laterRows, bytes, laterBytes)
	}

	l.runNights(14, sdk.Result{State: sdk.Done})
	notes, err := l.Notes(ctx, "ORDERS")
	if err != nil || len(notes) != 1 || notes[0].ID != last.ID {
		t.Errorf("after the retention, the notes are %+v (%v), want note %d", notes, err, last.ID)
	}
}
