package csq5pqsg_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/format/csq5pqsg"
)

// The print of the manual for a group that is set up again at another site
// ("Alternative site recovery"), between the title lines of a published print.
const elsewhere = `CSQU000I CSQ5PQSG IBM MQ for z/OS V9.4.0
CSQU500I CSQ5PQSG Queue-sharing Group Utility - 2026-05-28 02:00:00
CSQU501I ADD QMGR function requested
CSQU503I QSG=QSG1, DB2 DSG=DSGP, DB2 SSID=DB2P
CSQU517I XCF group CSQGQSG1 already defined
CSQU526I Connected to DB2 DB2P
CSQU566I Unable to get attributes for admin structure, CF not found
or not allocated
CSQU546E Unable to add QMGR QMA1 entry,
already exists in DB2 table CSQ.ADMIN_B_QMGR
CSQU528I Disconnected from DB2 DB2P
CSQU148I CSQ5PQSG Utility completed, return code=4
`

// inactive is the run of APAR PH63327: Db2 was not there.
const inactive = `CSQU000I CSQ5PQSG IBM MQ for z/OS V9.4.0
CSQU501I ADD QMGR function requested
CSQU502I Queue manager=QMA2
CSQU503I QSG=QSG1, DB2 DSG=DSGP, DB2 SSID=DB2P
CSQU527E No eligible DB2 currently active
CSQU148I CSQ5PQSG Utility completed, return code=12
`

// verified is the print of VERIFY QSG of the Japanese deck of Version 6.
const verified = `CSQU000I CSQ5PQSG IBM WEBSPHERE MQ FOR Z/OS VD13JAN05
CSQU500I CSQ5PQSG QUEUE-SHARING GROUP UTILITY - 2005-06-01 20:35:23
CSQU501I VERIFY QSG FUNCTION REQUESTED
CSQU503I QSG=QSG6, DB2 DSG=D71SGRP, DB2 SSID=D7S1
CSQU517I XCF GROUP CSQGQSG6 ALREADY DEFINED
CSQU520I SUMMARY INFORMATION FOR XCF GROUP CSQGQSG6
CSQU522I MEMBER=M60A, STATE=ACTIVE, SYSTEM=ZOS1
CSQU523I USER DATA=E9D6E2F1D4F6F0C140404040C4F7E2F1E00000000505050000010100F6F
CSQU526I CONNECTED TO DB2 D7S1
CSQU572E USAGE MAP T03_LH_ARRAY AND DB2 TABLE CSQ.OBJ_B_QUEUE INCONSISTENT
CSQU578E QUEUE 2 IN USAGE MAP FOR STRUCTURE APLC4 HAS NO ENTRY IN TABLE
CSQU528I DISCONNECTED FROM DB2 D7S1
CSQU148I CSQ5PQSG UTILITY COMPLETED, RETURN CODE=12
`

// read reads a print of one run.
func read(t *testing.T, body string) csq5pqsg.Run {
	t.Helper()
	runs, err := csq5pqsg.Read([]byte(body))
	if err != nil || len(runs) != 1 {
		t.Fatalf("%d runs, %v", len(runs), err)
	}
	return runs[0]
}

// Case 58: CSQU566I, CSQU546E and a return code of 4 are as expected, although one
// is an E message; CSQU527E is a failure.
func TestCase58(t *testing.T) {
	outcome, why := read(t, elsewhere).Outcome()
	if outcome != csq5pqsg.AsExpected || !outcome.Good() || len(why) != 2 || !strings.Contains(why[0], "CSQU566I is normal here") || !strings.Contains(why[1], "CSQU546E is normal here") {
		t.Errorf("another site: %s, %q", outcome, why)
	}
	outcome, why = read(t, inactive).Outcome()
	if outcome != csq5pqsg.Failed || outcome.Good() || !strings.Contains(strings.Join(why, "; "), "CSQU527E") || !strings.Contains(strings.Join(why, "; "), "PH63327") {
		t.Errorf("no Db2: %s, %q", outcome, why)
	}
	// The three messages of the case and nothing else.
	bare := "CSQU566I\nCSQU546E Unable to add QMGR QMA1 entry\nCSQU148I CSQ5PQSG Utility completed, return code=4\n"
	if outcome, why := read(t, bare).Outcome(); outcome != csq5pqsg.AsExpected {
		t.Errorf("bare: %s, %q", outcome, why)
	}
}

// Stop before starting queue managers: a member counts as added only if its own
// last run has worked.
func TestNotAdded(t *testing.T) {
	members := []string{"QMA1", "QMA2", "QMBK"}
	good := strings.NewReplacer("QMA1", "QMA2").Replace(elsewhere)
	tests := map[string]struct{ print, want string }{
		"one failed, one never ran": {elsewhere + inactive, "QMA2: failed; CSQU527E|QMBK: no run of ADD QMGR"},
		"run again, and good":       {elsewhere + inactive + good, "QMBK: no run"},
		"good, then failed":         {elsewhere + good + inactive, "QMA2: failed|QMBK: no run"},
		"all":                       {elsewhere + good + strings.ReplaceAll(good, "QMA2", "QMBK"), ""},
		"another function":          {verified + elsewhere, "QMA2: no run|QMBK: no run"},
		"breaks off":                {elsewhere[:strings.Index(elsewhere, "CSQU148I")], "QMA1: not known; the print breaks off|QMA2: no run|QMBK: no run"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			runs, err := csq5pqsg.Read([]byte(test.print))
			if err != nil {
				t.Fatal(err)
			}
			got := csq5pqsg.NotAdded(runs, members)
			want := strings.FieldsFunc(test.want, func(r rune) bool { return r == '|' })
			if len(got) != len(want) {
				t.Fatalf("got %q, want %q", got, want)
			}
			for i := range want {
				if !strings.HasPrefix(got[i], want[i]) {
					t.Errorf("got %q, want %q", got[i], want[i])
				}
			}
		})
	}
}

// What decides: the return code, the messages, and how the print ends.
func TestOutcome(t *testing.T) {
	said := func(code string, messages ...string) string {
		return "CSQU501I ADD QMGR function requested\n" + strings.Join(append(messages, "CSQU148I CSQ5PQSG Utility completed, return code="+code), "\n") + "\n"
	}
	tests := map[string]struct {
		print string
		want  csq5pqsg.Outcome
		why   string
	}{
		"nothing to say":                    {said("0"), csq5pqsg.OK, ""},
		"8":                                 {said("8"), csq5pqsg.Failed, "return code 8"},
		"12, with what is normal":           {said("12", "CSQU546E already exists"), csq5pqsg.Failed, "return code 12"},
		"4 without a reason":                {said("4"), csq5pqsg.NotKnown, "no message says why"},
		"4, and a number that differs":      {said("4", "CSQU546E already exists", "CSQU568E QMGR number mismatch for QMGR QMA1: DB2 value=1"), csq5pqsg.Failed, "PH61721"},
		"0, and no eligible Db2":            {said("0", "CSQU527E No eligible DB2 currently active"), csq5pqsg.Failed, "CSQU527E"},
		"4, and an error that is not known": {said("4", "CSQU599E something new"), csq5pqsg.Failed, "CSQU599E something new"},
		"a notice that is not known":        {said("0", "CSQU599I Compatibility level=1"), csq5pqsg.OK, ""},
		"it ended itself":                   {strings.Replace(said("4"), "CSQU148I", "CSQU147I", 1), csq5pqsg.Failed, "CSQU147I"},
		"it breaks off":                     {"CSQU501I ADD QMGR function requested\nCSQU546E already exists\n", csq5pqsg.NotKnown, "breaks off"},
		"its end has no code":               {"CSQU148I CSQ5PQSG Utility completed\n", csq5pqsg.NotKnown, "return code"},
		"normal for another function":       {strings.Replace(said("4", "CSQU546E already exists"), "ADD QMGR", "VERIFY QSG", 1), csq5pqsg.Failed, "CSQU546E"},
		"the published print of VERIFY":     {verified, csq5pqsg.Failed, "usage map"},
		"in Japanese":                       {"CSQU148I CSQ5PQSG ユーティリティーが完了しました。戻りコード=4\nCSQU566I CF が見つかりません\n", csq5pqsg.NotKnown, ""},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			runs, err := csq5pqsg.Read([]byte(test.print))
			if err != nil {
				t.Fatal(err)
			}
			got, why := runs[0].Outcome()
			if got != test.want || !strings.Contains(strings.Join(why, "; "), test.why) || (got == csq5pqsg.OK) != (len(why) == 0) {
				t.Errorf("%s %q, want %s %q", got, why, test.want, test.why)
			}
		})
	}
}

// Every layout of a print is read alike: folded to capitals, with control characters
// of a printer, with titles on a second page, with ends of lines of Windows.
func TestLayouts(t *testing.T) {
	controls := "1" + strings.ReplaceAll(strings.TrimSuffix(elsewhere, "\n"), "\n", "\n ") + "\n"
	paged := strings.Replace(elsewhere, "CSQU526I", "1CSQU000I CSQ5PQSG IBM MQ for z/OS V9.4.0\nCSQU500I CSQ5PQSG Queue-sharing Group Utility - 2026-05-28 02:00:00\n\nCSQU526I", 1)
	for name, body := range map[string]string{
		"as it is": elsewhere, "capitals": strings.ToUpper(elsewhere), "controls": controls, "two pages": paged,
		"windows": strings.ReplaceAll(elsewhere, "\n", "\r\n"), "padded": strings.ReplaceAll(elsewhere, "\n", "          \n"),
	} {
		t.Run(name, func(t *testing.T) {
			r := read(t, body)
			r.Messages, r.Line = nil, 0
			want := csq5pqsg.Run{Function: "ADD QMGR", Member: "QMA1", Group: "QSG1", DataSharing: "DSGP", Subsystem: "DB2P", Ended: true, Code: 4, HasCode: true}
			if diff := cmp.Diff(want, r); diff != "" {
				t.Error(diff)
			}
			if outcome, _ := read(t, body).Outcome(); outcome != csq5pqsg.AsExpected {
				t.Error(outcome)
			}
		})
	}
	r := read(t, elsewhere)
	for _, m := range r.Messages {
		if m.ID == "CSQU566I" && (m.Text != "Unable to get attributes for admin structure, CF not found or not allocated" || m.Line != 7) {
			t.Errorf("%+v", m)
		}
	}
	if r := read(t, verified); r.Function != "VERIFY QSG" || r.Group != "QSG6" || r.DataSharing != "D71SGRP" || r.Subsystem != "D7S1" || r.Member != "" || r.Code != 12 {
		t.Errorf("%+v", r)
	}
}

// What is not a print of this utility is no run of it.
func TestReadRefuses(t *testing.T) {
	for name, body := range map[string]string{
		"nothing": "", "words": "the job did not run\n",
		"CSQUTIL": "CSQU000I CSQUTIL IBM MQ for z/OS V9.4.0\nCSQU148I CSQUTIL Utility completed, return code=0\n",
	} {
		runs, err := csq5pqsg.Read([]byte(body))
		var wrong *csq5pqsg.Error
		if !errors.As(err, &wrong) || wrong.Line < 1 || len(runs) > 0 {
			t.Errorf("%s: %+v, %v", name, runs, err)
		}
	}
}

// Whatever is cut off a good print, the rest of it never seems better than it was:
// without its end it is not good.
func TestCut(t *testing.T) {
	end := strings.Index(elsewhere, "return code=4") + len("return code=4")
	for n := range end - 1 {
		runs, err := csq5pqsg.Read([]byte(elsewhere[:n]))
		if err == nil && len(csq5pqsg.NotAdded(runs, []string{"QMA1"})) == 0 {
			t.Fatalf("good although cut at %d: %q", n, elsewhere[:n])
		}
	}
}

func FuzzRead(f *testing.F) {
	for _, seed := range []string{elsewhere, inactive, verified, elsewhere + inactive, "CSQU148I CSQ5PQSG =4", "CSQU501I ADD QMGR\n\xff"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		runs, err := csq5pqsg.Read(body)
		if (err == nil) != (len(runs) > 0) {
			t.Fatalf("%d runs, %v", len(runs), err)
		}
		for _, r := range runs {
			outcome, why := r.Outcome()
			if outcome.Good() && (!r.Ended || !r.HasCode || r.Code > 4) {
				t.Fatalf("good: %+v", r)
			}
			if (outcome == csq5pqsg.OK) != (len(why) == 0) {
				t.Fatalf("%s %q", outcome, why)
			}
			for _, m := range r.Messages {
				if m.ID == "CSQU527E" && outcome != csq5pqsg.Failed {
					t.Fatalf("CSQU527E is %s", outcome)
				}
			}
		}
	})
}
