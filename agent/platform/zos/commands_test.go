package zos

import (
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

// A migrated archive log is deleted without NONVSAM, which would recall it first.
func TestCommands(t *testing.T) {
	cases := map[string]struct {
		kind     plugins.Kind
		name     string
		items    []string
		language mq.Language
		want     string // empty: refused
	}{
		"delete":             {plugins.KindDelete, "MQP.QMA1.ARC2.A0000001", nil, mq.IDCAMS, "DELETE 'MQP.QMA1.ARC2.A0000001' NONVSAM NOPURGE"},
		"delete migrated":    {plugins.KindDelete, "MQP.QMA1.ARC2.A0000001", []string{plugins.ItemMigrated}, mq.IDCAMS, "DELETE 'MQP.QMA1.ARC2.A0000001' NOPURGE"},
		"migrate":            {plugins.KindArchive, "MQP.QMA1.ARC2.A0000001", nil, mq.TSO, "HMIGRATE 'MQP.QMA1.ARC2.A0000001' WAIT"},
		"generic name":       {plugins.KindDelete, "MQP.*", nil, "", ""},
		"two names":          {plugins.KindArchive, "MQP.QMA1.ARC2.A0000001' 'B", nil, "", ""},
		"unsupported action": {plugins.KindMarkArchived, "MQP.QMA1.ARC2.A0000001", nil, "", ""},
	}
	for name, c := range cases {
		action := plugins.Action{Kind: c.kind, Segment: recovery.SegmentID{QueueManager: "QMA1", Name: c.name}, Items: c.items}
		got, err := (Driver{}).Commands(action, false, connect.Store{})
		switch {
		case c.want == "":
			if err == nil || len(got) > 0 {
				t.Errorf("%s: %v, %v", name, got, err)
			}
		case err != nil || len(got) != 1 || got[0].Language != c.language || got[0].QueueManager != "QMA1" || got[0].Text != c.want:
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
}

// Plugins must not be able to send TSO commands.
func TestTSOIsNotClassified(t *testing.T) {
	if mq.TSO.Known() {
		t.Error("TSO is a known query language")
	}
	for _, text := range []string{"HMIGRATE 'A.B' WAIT", "DELETE 'A.B'"} {
		if class, _, err := classify.Classify(mq.TSO, text); err == nil {
			t.Errorf("%s is %s", text, class)
		}
	}
}
