package store

import (
	"bytes"
	"context"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// ManifestsResponse lists the copies of the requested queue manager only, quotes special
// characters, and reports a copy whose content is missing as not verified.
func TestManifestsResponse(t *testing.T) {
	repo := newStore(t)
	put(t, repo, receiver("AMQA000007"), testMetadata(), []byte("content"))
	missingContent := receiver("AMQA000008")
	put(t, repo, missingContent, testMetadata(), []byte("content"))
	removeFile(t, globStore(t, repo, "*AMQA000008*.segment*")[0])
	other := receiver("AMQA000009")
	other.ID.QueueManager = "PAYROLL"
	put(t, repo, other, testMetadata(), []byte("content"))
	put(t, repo, extent("S0000007.LOG"), Metadata{First: "7", Last: "7", Incarnation: `ORDERS_2026-05-01 <0:0:0:0> /var/mqm/"log",1`}, []byte("content"))

	got, err := ManifestsResponse(t.Context(), []Store{NewExternal("brms"), repo}, "ORDERS")
	if err != nil {
		t.Fatal(err)
	}
	sha := digestOf([]byte("content"))
	want := "STORE,QUEUE_MANAGER,LIBRARY,SEGMENT,OPENED,CLOSED,FIRST,LAST,BYTES,SHA256,VERIFIED,INCARNATION,OFFLINE\n" +
		"vault,ORDERS,,S0000007.LOG,,,7,7,7," + sha + `,YES,"ORDERS_2026-05-01 <0:0:0:0> /var/mqm/""log"",1",NO` + "\n" +
		"vault,ORDERS,QMORDERS,AMQA000007,2026-05-27-12.20.00.000000,2026-05-27-13.59.00.000000,9120044,9531915,7," + sha + ",YES,,NO\n" +
		"vault,ORDERS,QMORDERS,AMQA000008,2026-05-27-12.20.00.000000,2026-05-27-13.59.00.000000,9120044,9531915,7," + sha + ",NO,,NO\n"
	if diff := cmp.Diff(want, string(got)); diff != "" {
		t.Error(diff)
	}
}

// With a damaged manifest, ManifestsResponse returns the other rows and an error. It also
// fails without a queue manager name and with a canceled context.
func TestManifestsResponseWithDamagedManifest(t *testing.T) {
	repo := newStore(t)
	put(t, repo, receiver("AMQA000007"), testMetadata(), []byte("content"))
	put(t, repo, receiver("AMQA000008"), testMetadata(), []byte("content"))
	editFile(t, globStore(t, repo, "*AMQA000007*.json")[0], flipBit)
	got, err := ManifestsResponse(t.Context(), []Store{repo}, "ORDERS")
	assertErrorIs(t, err, ErrBadManifest)
	if strings.Contains(string(got), "AMQA000007") || !strings.Contains(string(got), "AMQA000008") {
		t.Errorf("want only the undamaged copy, got:\n%s", got)
	}
	if _, err := ManifestsResponse(t.Context(), nil, ""); err == nil {
		t.Error("an empty queue manager name was accepted")
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err = ManifestsResponse(ctx, []Store{repo}, "ORDERS")
	assertErrorIs(t, err, context.Canceled)
}

func TestLongListingIsComplete(t *testing.T) {
	s := newFaultyStore(false)
	for i := range listBatch + 2 {
		m := plantedManifest(i)
		text, err := m.encode(nil)
		must(t, err)
		s.plant(m.copyID().manifestPath(), text)
	}
	s.memoryLedger[plantedManifest(1).Key()] = "altered"
	s.memoryLedger[plantedManifest(listBatch+1).Key()] = "altered"
	got, err := ManifestsResponse(t.Context(), []Store{s, s}, "QM1")
	if rows := bytes.Count(got, []byte("QM1")); err != nil || rows != 2*listBatch || bytes.Contains(got, []byte("S0000001")) {
		t.Errorf("got %d rows, %v; want all but the altered copies", rows, err)
	}
}
