package contract

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"os"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// Every connection gives the checksum of an extent in a dry run, or says that its host has no tool for that.
func TestChecksumContract(t *testing.T) {
	testrun.Integration(t)
	for kind, wantErr := range map[string]error{
		"local": nil, "ssh": nil, "ssh aix": nil, "ssh busybox": nil, "bash": errors.ErrUnsupported,
	} {
		t.Run(kind, func(t *testing.T) {
			dialer, dataDir := dialFiles(t, "multiplatforms "+kind)
			path := dataDir + "/log/QM1/active/S0000000.LOG"
			content, err := os.ReadFile(path)
			must(t, err)
			modified := time.Date(2026, 1, 5, 2, 0, 0, 0, time.UTC) // perl would round nanoseconds
			must(t, os.Chtimes(path, modified, modified))
			sum := sha256.Sum256(content)
			want := connect.Checksum{SHA256: hex.EncodeToString(sum[:]), Fingerprint: connect.FileFingerprint(int64(len(content)), modified)}

			reader, err := connect.NewGate(connect.Plan, map[string]connect.Dialer{"QM1": dialer}).ExtentReader(t.Context(), fileTarget)
			must(t, err)
			defer reader.Close()
			got, err := reader.Checksum(t.Context(), "S0000000.LOG", store.DefaultPace())
			if !errors.Is(err, wantErr) || err == nil && got != want {
				t.Errorf("got %+v and the error %v, want %+v and %v", got, err, want, wantErr)
			}
			if _, err := reader.Checksum(t.Context(), "S0000099.LOG", store.DefaultPace()); !errors.Is(err, connect.ErrFileChanged) {
				t.Errorf("for an extent that is gone: got %v, want ErrFileChanged", err)
			}
		})
	}
}
