package errlog

import (
	"strings"
	"testing"
)

// MQ wraps a message at 79 columns, so the extent name can land on the second line, at a
// position that depends on the length of the queue manager name. Extent must still find
// the name, in the layouts of MQ 7.0, 7.5 and 9.1. The message builders are in
// helpers_test.go.
func TestExtentWrapped(t *testing.T) {
	for length := 1; length <= 48; length++ {
		manager := strings.Repeat("QM.A_%/1", 6)[:length]
		for _, release := range []int{70, 75, 91} {
			style := modernStyle
			style.release = release
			first, second := restartMessage(manager, "2026-05-01 10:00:00", "S0000128.LOG"), mediaMessage(manager, "2026-05-01 10:00:00", "S0000104.LOG")
			got := scanAll(t, first.asText(style)+second.asText(style))
			if len(got.records) != 2 || len(got.damage) > 0 {
				t.Fatalf("queue manager %s: scan result %+v, want 2 records and no damage", manager, got)
			}
			for i, want := range []string{"S0000128.LOG", "S0000104.LOG"} {
				r := got.records[i]
				if extent, err := r.Extent(); err != nil || extent != want || !r.BelongsTo(manager) {
					t.Errorf("queue manager %s: Extent() = %s, %v; want the extent in the "+
						"message, and a record that belongs to the queue manager", manager, extent, err)
				}
			}
		}
	}
}

// Extent returns the log extent that a record names, and fails unless there is exactly
// one. An insert is a value that MQ substituted into the message and also lists
// separately.
func TestExtent(t *testing.T) {
	tests := map[string]struct {
		text string
		// a CommentInsert value of the record
		insert string
		// empty if Extent must fail
		want string
	}{
		"followed by a full stop":            {"QM1 is S0000104.LOG.", "", "S0000104.LOG"},
		"at the end":                         {"QM1 is S0000104.LOG", "", "S0000104.LOG"},
		"quoted":                             {"'QM1' is 'S0000104.LOG'.", "", "S0000104.LOG"},
		"at the start":                       {"S0000104.LOG: QM1", "", "S0000104.LOG"},
		"lower case":                         {"QM1 is s0000104.log.", "", "S0000104.LOG"},
		"only in an insert":                  {"QM1", "S0000104.LOG", "S0000104.LOG"},
		"same extent in text and insert":     {"QM1 is S0000104.LOG.", "S0000104.LOG", "S0000104.LOG"},
		"same extent twice in the text":      {"S0000104.LOG, S0000104.LOG", "", "S0000104.LOG"},
		"highest extent number":              {"S9999999.LOG", "", "S9999999.LOG"},
		"no extent":                          {"QM1 is .", "", ""},
		"two extents":                        {"S0000104.LOG S0000105.LOG", "", ""},
		"different extent in an insert":      {"S0000104.LOG", "S0000105.LOG", ""},
		"empty extent awaiting reuse":        {"QM1 is R0000104.LOG.", "", ""},
		"broken over two lines":              {"QM1 is S00001 04.LOG.", "", ""},
		"six digits":                         {"S000104.LOG", "", ""},
		"eight digits":                       {"S00000104.LOG", "", ""},
		"within a longer name":               {"QM.S0000104.LOG", "", ""},
		"starts a longer name":               {"S0000104.LOG.QM", "", ""},
		"longer extension":                   {"S0000104.LOGS", "", ""},
		"part of a path":                     {"/var/mqm/log/QM1/active/S0000104.LOG", "", ""},
		"queue manager named like an extent": {"queue manager S0000128.LOG is S0000104.LOG.", "", ""},
	}
	for name, test := range tests {
		r := Record{ID: "AMQ7468", Text: test.text, Comment: [3]string{"QM1", test.insert}}
		extent, err := r.Extent()
		if extent != test.want || (err == nil) != (test.want != "") {
			t.Errorf("%s: Extent() = %q, %v", name, extent, err)
		}
	}
}

// A record belongs to queue manager QM1 if its header, an insert or its message names
// QM1.
func TestOwner(t *testing.T) {
	tests := map[string]struct {
		record Record
		want   owner
	}{
		"header names QM1":                    {Record{QueueManager: "QM1"}, ownerSelf},
		"header names another queue manager":  {Record{QueueManager: "QM10", Text: "QM1"}, ownerOther},
		"header names qm1 in lower case":      {Record{QueueManager: "qm1"}, ownerOther},
		"insert names QM1":                    {Record{Comment: [3]string{"", "", "QM1"}}, ownerSelf},
		"message names QM1":                   {Record{Text: "of queue manager QM1."}, ownerSelf},
		"quoted in the message":               {Record{Text: "'QM1'"}, ownerSelf},
		"QM1 only within longer names":        {Record{Text: "QM10 QM1.A /QM1 QM1_"}, ownerUnknown},
		"a longer name, then QM1":             {Record{Text: "QM1.A QM1"}, ownerSelf},
		"empty record":                        {Record{}, ownerUnknown},
		"message names another queue manager": {Record{Text: "of queue manager QM2."}, ownerUnknown},
		"after a double-byte character":       {Record{Text: "\x83\x58QM1 "}, ownerSelf},
	}
	for name, test := range tests {
		if got := test.record.owner("QM1"); got != test.want || test.record.BelongsTo("QM1") != (test.want == ownerSelf) {
			t.Errorf("%s: owner = %d", name, got)
		}
	}
}

// statistics reads the numbers of created, reused and deleted extents from message
// AMQ7490, in any language.
func TestStatistics(t *testing.T) {
	tests := map[string]struct {
		text  string
		want  [3]int64
		found bool
	}{
		"English":          {"AMQ7490I: Log extent statistics: 55 created. 3 reused. 12 deleted.", [3]int64{55, 3, 12}, true},
		"German":           {"AMQ7490I: Statistik: 55 erstellt. 0 wiederverwendet. 0 gelöscht.", [3]int64{55, 0, 0}, true},
		"two numbers":      {"AMQ7490I: 55 created. 3 reused.", [3]int64{}, false},
		"four numbers":     {"AMQ7490I: 1 2 3 4", [3]int64{}, false},
		"number overflows": {"AMQ7490I: 99999999999999999999 2 3", [3]int64{}, false},
	}
	for name, test := range tests {
		if got, found := (Record{Text: test.text}).statistics(); got != test.want || found != test.found {
			t.Errorf("%s: statistics() = %v, %v", name, got, found)
		}
	}
}

// percent reads the usage of a file system from a message such as AMQ5782.
func TestPercent(t *testing.T) {
	tests := map[string]struct {
		record Record
		want   float64
		found  bool
	}{
		"from the numeric insert":     {Record{Arith: [2]string{"14.49"}, Text: "'/a/50%/b' is 14.49% used"}, 14.49, true},
		"last percentage in the text": {Record{Text: "'/a/50%/b' is 14.49% used"}, 14.49, true},
		"decimal comma":               {Record{Text: "zu 14,5 % belegt"}, 14.5, true},
		"no percentage":               {Record{Text: "is used"}, 0, false},
		"more than 100":               {Record{Arith: [2]string{"869"}}, 869, false},
	}
	for name, test := range tests {
		if got, found := test.record.percent(); got != test.want || found != test.found {
			t.Errorf("%s: percent() = %v, %v", name, got, found)
		}
	}
}
