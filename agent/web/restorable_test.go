package web

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/agent/storeadmin"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

const vaultConfig = `
store "vault" {
  kind = "directory"
  path = %q
}
policy "copies" {
  task "archive" "extents" {
    targets  = ["multiplatforms/*"]
    strategy = "fast-startup"
    store    = "vault"
  }
}
`

func TestRestorable(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "vault")
	withSiteConfig(t, fmt.Sprintf(vaultConfig, dir), []string{"QM1"}, func(s *site) {
		const page = "/targets/QM1"
		ctx := t.Context()
		run := result("QM1")
		run.Recovery.Points = []record.Point{{Kind: "media", Segment: "S0000042.LOG"}}
		run.Actions = []record.Action{{Kind: sdk.KindSaveDocument, Outcome: sdk.Done}}
		run.Objects = []record.Object{{Kind: "change", Name: "QLOCAL(PAY)", Verdict: "removed"}}
		id := s.addRun(run)
		s.addRun(failure("QM1", "connection refused"))

		vault := must(store.NewRepository(store.Config{Name: "vault", Path: dir}))
		for number, qmid := range map[int]string{1: "A", 2: "A", 3: "B", 4: "A"} {
			segment := recovery.Segment{ID: recovery.SegmentID{QueueManager: "QM1", Name: mq.ExtentName(number)}}
			meta := store.Metadata{Form: store.Plain, Incarnation: "qmid=" + qmid, Time: time.Date(2020, 1, 9-number, 0, 0, 0, 0, time.UTC)}
			must(vault.Put(ctx, segment, meta, strings.NewReader("log")))
		}
		document := store.DocumentID{Name: "configuration", Target: "QM1", QMID: "A"}
		must(vault.Documents().Save(ctx, "QM1", document, store.Metadata{Run: id, Time: time.Now()}, func(add func(sdk.File, io.Reader) error) error {
			return add(sdk.File{Name: "qm.ini"}, strings.NewReader(""))
		}))
		s.expect(page, http.StatusOK, "S0000042.LOG", "<b>removed</b> QLOCAL(PAY)", "Not known to be of this queue manager")

		refuse := func(body string, texts ...string) {
			t.Helper()
			for _, text := range texts {
				if strings.Contains(body, text) {
					t.Errorf("the page contains %q", text)
				}
			}
		}
		s.check(s.daemon.Ledger().RecordLogLocation(ctx, ledger.LogLocation{Target: "QM1", Incarnation: "qmid=A"}))
		body := s.expect(page, http.StatusOK, "S0000001.LOG..S0000002.LOG", "2020-01-07", "2020-01-05", "1 copy that may be of another")
		refuse(body, "S0000003", "2020-01-08", "verified in full", "Not known")

		writeFile(t, must(filepath.Glob(filepath.Join(dir, "*", "*S0000004*.segment")))[0], "bad")
		must(s.service.VerifyCopies(ctx, service.CopyFilter{}))
		refuse(s.expect(page, http.StatusOK, "not usable", "4 intact, 1 failed"), "2020-01-05")

		s.check(os.RemoveAll(dir))
		writeFile(t, dir, "not a directory")
		refuse(s.expect(page, http.StatusOK, "list incomplete", "S0000042.LOG"), "S0000001")
	})
}

func TestHungStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int32
		release := make(chan struct{})
		reader := newStoreReader(func(_ context.Context, store, _ string) storeadmin.Contents {
			if store == "nfs" {
				calls.Add(1)
				<-release
			}
			return storeadmin.Contents{Name: store}
		})
		expect := func(isAnswered bool, wantCalls int32) {
			t.Helper()
			got := reader.read(t.Context(), []string{"nfs", "disk"}, "QM1")
			if (got[0].Problem == "") != isAnswered || got[1].Problem != "" || calls.Load() != wantCalls {
				t.Errorf("got %+v after %d listings", got, calls.Load())
			}
		}
		expect(false, 1)
		time.Sleep(time.Hour)
		expect(false, 1)
		close(release)
		synctest.Wait()
		expect(true, 2) // the late result
		expect(true, 3)
	})
}
