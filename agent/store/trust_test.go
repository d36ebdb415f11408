package store

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/internal/fsys/crashtest"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// memoryLedger has the SHA-256 of each copy by its key.
type memoryLedger map[string]string

func (l memoryLedger) Record(_ context.Context, _ string, m Manifest) error {
	l[m.Key()] = m.SHA256
	return nil
}

func (l memoryLedger) Compare(_ context.Context, _ string, manifests []Manifest) ([]Comparison, error) {
	results := make([]Comparison, len(manifests))
	for i, m := range manifests {
		if sum, ok := l[m.Key()]; sum == m.SHA256 {
			results[i] = Confirmed
		} else if ok {
			results[i] = Contradicted
		}
	}
	return results, nil
}

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

func onlyEntry(tb testing.TB, repo *Repository) Entry {
	tb.Helper()
	var entries []Entry
	for _, queueManager := range []string{"QM1", "QM2", "ORDERS"} { // a simulated disk does not list its root
		for entry, err := range repo.Entries(tb.Context(), queueManager) {
			must(tb, err)
			entries = append(entries, entry)
		}
	}
	if len(entries) != 1 {
		tb.Fatalf("got %d entries, want 1", len(entries))
	}
	return entries[0]
}

// saveAs stores text in the given form, and returns the view of repo that has it.
func saveAs(tb testing.TB, repo *Repository, form Form, queueManager, text string) *Repository {
	tb.Helper()
	if form == Tar {
		_, err := repo.Documents().Save(tb.Context(), queueManager, testDocument, Metadata{}, func(add addFunc) error { return addText(add, "qm.ini", text) })
		must(tb, err)
		return &repo.Documents().view
	}
	segment, meta := extent("S0000007.LOG"), Metadata{}
	if form == SaveFile {
		segment, meta = receiver("AMQA000007"), testMetadata()
	}
	segment.ID.QueueManager = queueManager
	meta.Form = form
	put(tb, repo, segment, meta, []byte(text))
	return repo
}

// transplant puts the only copy of donor in the place of that of victim, without any key. The
// manifest gets the HMAC of the only copy of macOf, or none if that is nil.
func transplant(t *testing.T, victim, donor, macOf *Repository) {
	t.Helper()
	donated := onlyEntry(t, donor).Manifest
	m := onlyEntry(t, victim).Manifest.withContentOf(donated)
	var file envelope
	if macOf != nil {
		text, err := macOf.storage.readManifest(t.Context(), onlyEntry(t, macOf).Manifest.copyID().manifestPath())
		must(t, err)
		must(t, json.Unmarshal(text, &file))
	}
	text, err := m.encode(nil)
	must(t, err)
	must(t, json.Unmarshal(text, &file))
	text, err = json.Marshal(file)
	must(t, err)
	must(t, writeAtomic(filesOf(victim), m.contentPath(), readContentFile(t, donor, donated)))
	must(t, writeAtomic(filesOf(victim), m.copyID().manifestPath(), text))
}

// The key alone, or the ledger alone, defeats every combination of content and HMAC.
func TestForgeriesAreNotUsed(t *testing.T) {
	secret, public := newKey(t)
	attacker, _ := newKey(t)
	donors := map[string]func(*Config){"plain": withKeys(t, ""), "encrypted": withKeys(t, attacker, public), "swapped": withKeys(t, secret)}
	for _, form := range []Form{Plain, SaveFile, Tar} {
		for _, defence := range []string{"key", "ledger", "key and ledger"} {
			for donorName, donorKeys := range donors {
				for _, mac := range []string{"stripped", "victim", "donor"} {
					t.Run(fmt.Sprintf("%s/%s/%s/%s", form, defence, donorName, mac), func(t *testing.T) {
						repo := newStoreOn(crashtest.New(), func(config *Config) {
							if defence != "ledger" {
								withKeys(t, secret)(config)
							}
							if defence != "key" {
								config.Ledger = memoryLedger{}
							}
						})
						victim := saveAs(t, repo, form, "QM1", "real")
						donor := saveAs(t, newStoreOn(crashtest.New(), donorKeys), form, "QM2", "fake")
						transplant(t, victim, donor, map[string]*Repository{"victim": victim, "donor": donor}[mac])
						assertUntrusted(t, victim, defence != "key" || mac == "victim")
					})
				}
			}
		}
	}
}

// assertUntrusted checks the only copy. isProven means that it cannot pass for one from before the key.
func assertUntrusted(t *testing.T, repo *Repository, isProven bool) {
	t.Helper()
	ctx := t.Context()
	c := onlyEntry(t, repo).Copy
	// No update may authenticate it.
	_ = repo.SetVerified(ctx, c, testTime)
	_ = repo.Mark(ctx, c, testTime)
	_ = repo.AcceptUnauthenticated().SetVerified(ctx, c, testTime)
	if isProven {
		assertErrorIs(t, repo.Adopt(ctx, c), ErrAltered)
		assertErrorIs(t, repo.AcceptUnauthenticated().Verify(ctx, c), ErrAltered)
	}
	_, err := readCopy(repo, c)
	assertErrorIs(t, err, ErrUntrusted)
	assertErrorIs(t, repo.Verify(ctx, c), ErrUntrusted)
	assertErrorIs(t, repo.Prune(ctx, c, testTime.AddDate(1, 0, 0)), ErrUntrusted)
	if csv, err := ManifestsResponse(ctx, []Store{repo}, "QM1"); err != nil || bytes.Contains(csv, []byte("QM1")) {
		t.Errorf("a plugin gets %s, %v; want no row and no error", csv, err)
	}
}

// Put neither believes an unauthenticated copy nor destroys one that may be the only good one.
func TestPutOverUnauthenticatedCopy(t *testing.T) {
	secret, _ := newKey(t)
	for form, existing := range map[Form]string{Plain: "real", SaveFile: "fake"} {
		files := crashtest.New()
		saveAs(t, newStoreOn(files), form, "ORDERS", existing)
		repo := newStoreOn(files, withKeys(t, secret))
		if form == Plain {
			_, err := repo.Put(t.Context(), extent("S0000007.LOG"), Metadata{}, strings.NewReader("other"))
			assertErrorIs(t, err, ErrConflict)
			assertErrorIs(t, onlyEntry(t, repo).Problem, ErrUnauthenticated)
		}
		saveAs(t, repo, form, "ORDERS", "real")
		if got, err := readCopy(repo, onlyCopy(t, repo)); err != nil || string(got) != "real" {
			t.Errorf("%s: read %q, %v", form, got, err)
		}
	}
}

// A clone has archived its own extent of that name elsewhere, so its ledger contradicts the copy.
func TestPutKeepsAnotherHostsCopy(t *testing.T) {
	secret, _ := newKey(t)
	for _, keys := range []func(*Config){withKeys(t, ""), withKeys(t, secret)} {
		shared := crashtest.New()
		production := saveAs(t, newStoreOn(shared, keys), Plain, "ORDERS", "real")
		ledger := memoryLedger{}
		withLedger := func(config *Config) { config.Ledger = ledger }
		saveAs(t, newStoreOn(crashtest.New(), keys, withLedger), Plain, "ORDERS", "clone")
		_, err := newStoreOn(shared, keys, withLedger).Put(t.Context(), extent("S0000007.LOG"), Metadata{}, strings.NewReader("clone"))
		assertErrorIs(t, err, ErrConflict)
		if got, err := readCopy(production, onlyCopy(t, production)); err != nil || string(got) != "real" {
			t.Errorf("read %q, %v", got, err)
		}
	}
}

func TestAdoptVerifiesAndUnmarks(t *testing.T) {
	secret, _ := newKey(t)
	files := crashtest.New()
	old := saveAs(t, newStoreOn(files), Plain, "QM1", "real")
	entry := onlyEntry(t, old)
	must(t, old.Mark(t.Context(), entry.Copy, testTime))
	repo := newStoreOn(files, withKeys(t, secret))
	must(t, writeAtomic(files, entry.Manifest.contentPath(), []byte("fake")))
	assertErrorIs(t, repo.Adopt(t.Context(), entry.Copy), ErrDamaged)
	must(t, writeAtomic(files, entry.Manifest.contentPath(), []byte("real")))
	must(t, repo.Adopt(t.Context(), entry.Copy))
	if got := onlyEntry(t, repo); got.Problem != nil || got.Unauthenticated || !got.DeleteAfter.IsZero() {
		t.Errorf("got %+v, want an authenticated copy without a mark", got)
	}
}

// An agent that has a new key does not take older copies from one that has not.
func TestUpdateKeepsTheKey(t *testing.T) {
	oldKey, _ := newKey(t)
	nextKey, _ := newKey(t)
	files := crashtest.New()
	old := saveAs(t, newStoreOn(files, withKeys(t, oldKey)), Plain, "QM1", "real")
	must(t, newStoreOn(files, withKeys(t, nextKey+"\n"+oldKey)).SetVerified(t.Context(), onlyEntry(t, old).Copy, testTime))
	must(t, onlyEntry(t, old).Problem)
}

func TestPlantedVersionsExpireNothing(t *testing.T) {
	secret, _ := newKey(t)
	files := crashtest.New()
	repo := newStoreOn(files, withKeys(t, secret))
	planted := onlyEntry(t, saveAs(t, repo, Tar, "QM1", "real")).Manifest
	must(t, newStoreOn(files).Documents().put(t.Context(), &planted, strings.NewReader("fake")))
	saved, err := repo.Documents().Save(t.Context(), "QM1", testDocument, Metadata{Time: testTime.Add(time.Hour)}, func(add addFunc) error { return addText(add, "a", "b") })
	must(t, err)
	removed, err := repo.Documents().Expire(t.Context(), saved, sdk.Keep{Versions: 2})
	if len(removed) != 0 || err == nil || errors.Is(err, ErrUntrusted) || !strings.Contains(err.Error(), "mqhk archive adopt") {
		t.Errorf("removed %d, %v; want none, and advice", len(removed), err)
	}
}

// testIdentity protects nothing.
const testIdentity = "AGE-SECRET-KEY-1PF0U570M9CF0MM0AAZQ4VPT272LQUTLAKVSH8XDK3XQYJ4WUU7ZQHJ3ZE6"

// The expected value was computed with Python's hmac module. If it changes, no store can be read.
func TestHMACIsStable(t *testing.T) {
	keys, err := ParseKeys("# a comment\n"+testIdentity+"\n", nil)
	must(t, err)
	if got := keys.macKeys[0].sum([]byte("{}")); got != "78af4368f532c92789df0df17d4df33a046c345ba749d31278c8c84e9b87bed1" {
		t.Errorf("got %s", got)
	}
}

func TestKeyAndLedgerDisagree(t *testing.T) {
	ctx := t.Context()
	for _, test := range []struct {
		form             Form
		writer, sum      string // the writer's key, and the checksum in the reader's ledger
		reading, pruning error
	}{
		{Plain, testIdentity, "other", ErrAltered, ErrAltered},
		{SaveFile, testIdentity, "other", nil, ErrNotDue}, // another host may have saved it again
		{Plain, "", digestOf([]byte("real")), nil, ErrUnauthenticated},
	} {
		disk := crashtest.New()
		e := onlyEntry(t, saveAs(t, newStoreOn(disk, withKeys(t, test.writer), withCompression), test.form, "ORDERS", "real"))
		repo := newStoreOn(disk, withKeys(t, testIdentity), withGraceHour)
		repo.ledger = memoryLedger{e.Manifest.Key(): test.sum}
		assertErrorIs(t, repo.Mark(ctx, e.Copy, testTime), test.reading)
		assertErrorIs(t, repo.Verify(ctx, e.Copy), test.reading)
		assertErrorIs(t, repo.Prune(ctx, e.Copy, testTime), test.pruning)
		_, errs := listAll(repo, "ORDERS")
		assertErrorIs(t, errors.Join(errs...), test.reading)
		if got := onlyEntry(t, repo); got.IsTrusted != (test.reading == nil) || got.Copy.Verified != got.IsTrusted || got.Confirmed != (test.writer == "") {
			t.Errorf("%+v: got %+v", test, got)
		}
		// The original proves the content.
		got := onlyEntry(t, saveAs(t, repo, test.form, "ORDERS", "real"))
		if diff := cmp.Diff(e.Manifest, got.Manifest); diff != "" || got.Problem != nil || got.Unauthenticated {
			t.Errorf("%+v: after another Put: %+v %s", test, got, diff)
		}
	}
}

func TestRecoveryKeys(t *testing.T) {
	first, firstPublic := newKey(t)
	second, secondPublic := newKey(t)
	disk := crashtest.New()
	c := onlyCopy(t, saveAs(t, newStoreOn(disk, withKeys(t, testIdentity, firstPublic, secondPublic)), Plain, "ORDERS", "real"))
	if newStoreOn(disk, withKeys(t, first+"\n"+testIdentity, firstPublic)).keys.IsRecoveryOnly() {
		t.Error("the store's own key counts as a recovery key")
	}
	for _, key := range []string{first, second} {
		repo := newStoreOn(disk, withKeys(t, key, firstPublic, secondPublic))
		must(t, repo.AcceptUnauthenticated().Verify(t.Context(), c))
		assertErrorIs(t, repo.Verify(t.Context(), c), ErrUnauthenticated)
		if !repo.keys.IsRecoveryOnly() {
			t.Error("a recovery key counts as the store's own")
		}
	}
}

func TestPutRepairsManifest(t *testing.T) {
	repo := saveAs(t, newStoreOn(crashtest.New(), withKeys(t, testIdentity)), Plain, "ORDERS", "real")
	m := onlyEntry(t, repo).Manifest
	content := readContentFile(t, repo, m)
	damageAndVerify(t, repo)
	must(t, writeAtomic(filesOf(repo), m.contentPath(), content))
	must(t, onlyEntry(t, saveAs(t, repo, Plain, "ORDERS", "real")).Problem)
	transplant(t, repo, saveAs(t, newStoreOn(crashtest.New()), Plain, "QM2", "real"), repo) // the HMAC is now wrong
	must(t, onlyEntry(t, saveAs(t, repo, Plain, "ORDERS", "real")).Problem)
}
