package bsds_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/format/bsds"
)

// archived is the print of an archived BSDS: the log that this very offload copied
// stands there as a truncated active log alone (trap 17, reference 4.2).
const archived = `     LOG MAP OF BSDS DATA SET COPY 1, DSN=MQP.MEMBER.BSDS01
     BSDS VERSION 1
       SYSTEM TIMESTAMP  - DATE=2002.022 LTIME=13:39:00.00
       HIGHEST RBA WRITTEN     000000062FFF  2002.022 12:39:00.0
       HIGHEST RBA OFFLOADED   000000055FFF
0    ACTIVE LOG COPY 1 DATA SETS
 START RBA/TIME/LRSN    END RBA/TIME/LRSN      DATE/LTIME      DATA SET INFORMATION
 ---------------------  ---------------------  --------------  --------------------
 000000056000           000000062FFF           2002.022 13:39  DSN=MQP.MEMBER.LOGCOPY1.DS02
 2002.022 12:00:00.0    2002.022 12:39:00.0                    STATUS=TRUNCATED, NOT REUSABLE
 STARTLRSN000           ENDLRSN00000
 000000063000           00000006FFFF           2002.022 13:39  DSN=MQP.MEMBER.LOGCOPY1.DS01
 2002.022 12:39:00.0                                           STATUS=NOT REUSABLE
 ENDLRSN00000
0    ARCHIVE LOG COPY 1 DATA SETS
 START RBA/TIME/LRSN    END RBA/TIME/LRSN      DATE/LTIME      DATA SET INFORMATION
 ---------------------  ---------------------  --------------  --------------------
 000000049000           000000055FFF           2002.022 13:00  DSN=MQP.MEMBER.ARC1.A0000001
 2002.022 11:00:00.0    2002.022 12:00:00.0                    VOL=MQA001 UNIT=DASD CATALOGUED=YES
 ARCHLRSN0000           STARTLRSN000
CSQJ200I CSQJU004 UTILITY PROCESSING COMPLETED SUCCESSFULLY
`

// printOf gives the print of a member whose newest log lies between two LRSNs.
func printOf(t *testing.T, member, start, end string) bsds.Print {
	t.Helper()
	before := lrsns(t, start)[0]
	earlier, err := before.Sub(0x1000000)
	if err != nil {
		t.Fatal(err)
	}
	text := strings.NewReplacer("MEMBER", member, "STARTLRSN000", before.String(), "ENDLRSN00000", lrsns(t, end)[0].String(), "ARCHLRSN0000", earlier.String()).Replace(archived)
	p, err := bsds.Read([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// Case 53 from the print: the last archive is known from the entry of the active log,
// 056000 to 062FFF, and ENDRBA is its end and one more.
func TestCase53(t *testing.T) {
	p := printOf(t, "QM01", "B7133C000000", "B7133C7222C5")
	newest, activeOnly, ok := p.Newest()
	if !ok || !activeOnly || newest.Archived || newest.Log.Start.String() != "000000056000" || newest.Log.End.String() != "000000062FFF" || !newest.Log.Truncated {
		t.Fatalf("%+v, %v, %v", newest, activeOnly, ok)
	}
	if end, err := bsds.TruncationRBA(newest.Log.End); err != nil || end.String() != "000000063000" {
		t.Errorf("CRESTART CREATE,ENDRBA=%s, %v", end, err)
	}
}

// Case 54 and the examples of the reference (5.4) from the prints of all members: the
// lowest end of the newest logs, minus 1, the same for every member; and it is
// refused where a backup is not older, or where the newest log of a member begins
// behind it.
func TestCase54(t *testing.T) {
	tests := map[string]struct {
		starts, ends []string
		want         string
	}{
		"IBM's example":     {[]string{"B7133C000000", "B7133C000010"}, []string{"B713 3C72 22C5", "B713 3D45 2123"}, "B7133C7222C4"},
		"a borrow":          {[]string{"E1B409000000", "E1B409000000", "E1B409000000"}, []string{"E1B40A000000", "E1B40A000001", "E1B40A771234"}, "E1B409FFFFFF"},
		"over eight digits": {[]string{"DC4A0F000000", "DC4A0F000000"}, []string{"DC4A10000001", "DC4A10000000"}, "DC4A0FFFFFFF"},
		"numbers":           {[]string{"DC4A10000000", "DC4A10000000"}, []string{"DC4AFFFFFFFF", "DC4B00000000"}, "DC4AFFFFFFFE"},
		"all groups":        {[]string{"CF0000000000", "CF0000000000"}, []string{"D00000000000", "D00000000000"}, "CFFFFFFFFFFF"},
		"a group's edge":    {[]string{"DE3F00000000", "DE3F00000000", "DE3F00000000"}, []string{"DE3F00A00000", "DE3F00A0FFFF", "DE3F00A00100"}, "DE3F009FFFFF"},
		"16 digits":         {[]string{"00DE3F0000000000", "00DE3F0000000000"}, []string{"00DE3F00A0000000", "00DE3F00A0010000"}, "00DE3F009FFFFFFF"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			var starts, ends []bsds.LRSN
			for i, end := range test.ends {
				p := printOf(t, "QMA"+string(rune('1'+i)), test.starts[i], end)
				newest, _, ok := p.Newest()
				if !ok {
					t.Fatal("no newest log")
				}
				starts, ends = append(starts, newest.Log.StartLRSN), append(ends, newest.Log.EndLRSN)
			}
			to, err := bsds.RecoveryLRSN(ends)
			if err != nil || to.String() != test.want {
				t.Fatalf("%s, %v, want %s", to, err, test.want)
			}
			earlier, err := starts[0].Add(1)
			if err != nil {
				t.Fatal(err)
			}
			if err := bsds.CheckRecovery(to, []bsds.LRSN{earlier}, starts); err != nil {
				t.Errorf("refused: %v", err)
			}
			var wrong *bsds.EndError
			if err := bsds.CheckRecovery(to, []bsds.LRSN{earlier, to}, starts); !errors.As(err, &wrong) {
				t.Errorf("a backup that ended at it: %v", err)
			}
			late, err := to.Add(1)
			if err != nil {
				t.Fatal(err)
			}
			if err := bsds.CheckRecovery(to, []bsds.LRSN{earlier}, append(starts[1:], late)); !errors.As(err, &wrong) {
				t.Errorf("a newest log that begins behind it: %v", err)
			}
		})
	}
}
