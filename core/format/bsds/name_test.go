package bsds_test

import (
	"testing"

	"github.com/mqhk/mqhk/core/format/bsds"
)

func TestArchiveNames(t *testing.T) {
	for name, want := range map[string]bsds.ArchiveName{
		"CSQARC1.A0000012":                          {Prefix: "CSQARC1", Number: 12},
		"MQ.A0000001.B9999999":                      {Prefix: "MQ.A0000001", Number: 9999999, IsBSDSCopy: true},
		"CSQARC1.ARCHLOG1.E00021.T2205197.A0000015": {Prefix: "CSQARC1.ARCHLOG1", Date: "00021", Number: 15}, // from IBM's topic q022470_
		"MQ.ARC1.D2026148.T0130000.A0000007":        {Prefix: "MQ.ARC1", Date: "2026148", Number: 7},
		"MQ.ARC1.D2026148.A0000007":                 {Prefix: "MQ.ARC1.D2026148", Number: 7},
		"MQ.ARCHIVE1":                               {},
		"MQ.A000001":                                {},
		"A0000012":                                  {},
	} {
		got, ok := bsds.ParseArchiveName(name)
		if got != want || ok != (want.Prefix != "") {
			t.Errorf("ParseArchiveName(%q) = %+v, %t", name, got, ok)
		}
		bsdsCopy, _ := bsds.ParseArchiveName(bsds.CopyName(name))
		log, _ := bsds.ParseArchiveName(bsds.LogName(name))
		if bsdsCopy.IsBSDSCopy != ok || log.IsBSDSCopy || bsdsCopy.Prefix != want.Prefix || log.Number != want.Number {
			t.Errorf("%s has the copy %s and the log %s", name, bsds.CopyName(name), bsds.LogName(name))
		}
	}
}
