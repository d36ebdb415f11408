package zos

import (
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

// What a person submits for an archive log on z/OS. A migrated one is deleted where
// it is: with NONVSAM it would be recalled first.
func TestDataSetStatements(t *testing.T) {
	cases := map[string]struct {
		kind     plugins.Kind
		name     string
		items    []string
		language mq.Language
		want     string // empty: refused
	}{
		"a delete":              {plugins.KindDelete, "MQP.QMA1.ARC2.A0000001", nil, mq.IDCAMS, "DELETE 'MQP.QMA1.ARC2.A0000001' NONVSAM NOPURGE"},
		"of a migrated one":     {plugins.KindDelete, "MQP.QMA1.ARC2.A0000001", []string{plugins.ItemMigrated}, mq.IDCAMS, "DELETE 'MQP.QMA1.ARC2.A0000001' NOPURGE"},
		"a move":                {plugins.KindArchive, "MQP.QMA1.ARC2.A0000001", nil, mq.TSO, "HMIGRATE 'MQP.QMA1.ARC2.A0000001' WAIT"},
		"a generic name":        {plugins.KindDelete, "MQP.*", nil, "", ""},
		"a move of more":        {plugins.KindArchive, "MQP.QMA1.ARC2.A0000001' 'B", nil, "", ""},
		"what there is none of": {plugins.KindMarkArchived, "MQP.QMA1.ARC2.A0000001", nil, "", ""},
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

// Nothing is asked or sent in the language of such statements: the gate refuses it.
func TestTSOIsNoLanguage(t *testing.T) {
	if mq.TSO.Known() {
		t.Error("TSO is a language of questions")
	}
	for _, text := range []string{"HMIGRATE 'A.B' WAIT", "DELETE 'A.B'"} {
		if class, _, err := classify.Classify(mq.TSO, text); err == nil {
			t.Errorf("%s is %s", text, class)
		}
	}
}
