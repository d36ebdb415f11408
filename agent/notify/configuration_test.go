package notify

import (
	"errors"
	"testing"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/plugins/sdk"
)

func (d *fakeDaemon) saveChange(target, verdict string, outcome sdk.State) {
	d.record(record.Target{
		Name: target, Actions: []record.Action{{Kind: sdk.KindSaveDocument, Outcome: outcome}},
		Objects: []record.Object{{Kind: "configuration", Reason: "1 object changed"}, {Kind: "change", Name: "QLOCAL(PAY)", Verdict: verdict}},
	})
}

const changed = "CONFIGURATION: changed on QM1 (task nightly/logs)"

var subscribed = hook("ops", `on = ["configuration"]`, `targets = ["QM1"]`)

func TestEachChangeIsSentOnce(t *testing.T) {
	withDaemon(t, subscribed, func(t *testing.T, d *fakeDaemon, in *inbox) {
		d.saveChange("QM1", "removed", sdk.Done)
		d.run("QM1", "")
		m := in.expect(t, awhile, changed)
		wantText(t, m.Text, "QLOCAL(PAY) removed", "`mqhk configuration diff QM1`")
		wantText(t, m.Events[0].Changes[0].Object, "QLOCAL(PAY)")

		d.saveChange("QM1", "added", sdk.Planned)
		d.saveChange("QM1", "added", sdk.Failed)
		d.saveChange("QM2", "added", sdk.Done)
		in.expect(t, awhile)

		in.failWith(errors.New("503"))
		d.saveChange("QM1", "added", sdk.Done)
		in.expect(t, awhile)
		d.stop()
		d.saveChange("QM1", "removed", sdk.Done)
		in.failWith(nil)
		startDaemon(t, d.ledger, in, subscribed)
		startDaemon(t, d.ledger, in, subscribed)
		in.expect(t, awhile, "2 configuration changes on QM1")

		for range maxEvents + 1 {
			d.saveChange("QM1", "changed", sdk.Done)
		}
		in.expect(t, awhile, "50 configuration changes on QM1", changed)
	})
}

func TestSubscriptionOmitsEarlierChanges(t *testing.T) {
	withDaemon(t, subscribed, func(t *testing.T, d *fakeDaemon, in *inbox) {
		in.expect(t, awhile)
		d.reload(hook("ops"))
		in.expect(t, awhile)
		d.saveChange("QM1", "removed", sdk.Done)
		in.expect(t, awhile)
		d.reload(subscribed)
		in.expect(t, awhile)
		d.saveChange("QM1", "added", sdk.Done)
		in.expect(t, awhile, changed)
	})
}
