package ibmi

import (
	"fmt"
	"testing"
	"time"

	"golang.org/x/text/encoding/charmap"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
)

// parseCutoff returns the cutoff, the time of the oldest journal entry that MQ needs. MQ
// stores it in the user space (a raw data object) AMQJRNINF as YYYYMMDDHHMMSSmmm, after a
// receiver name and a library name. The result has the form CYYMMDDHHMMSS, where C is 0
// for 19xx and 1 for 20xx.
//
// The result for 2100 is wrong on purpose. The simulator imitates jrnmaint, a published
// sample program that deletes receivers, and jrnmaint checks only the first digit of the
// year.
func TestParseCutoff(t *testing.T) {
	for stamp, want := range map[string]string{
		"20030527140535123": "1030527140535",
		"19991231235959999": "0991231235959",
		"20240229000000000": "1240229000000",
		"21000101000000000": "1000101000000",
	} {
		got, err := parseCutoff("AMQA000008QMMP1     " + stamp)
		if err != nil || got != want {
			t.Errorf("%s: got %q, %v, want %s", stamp, got, err, want)
		}
	}
	for _, invalid := range []string{"", "AMQA000008QMMP1     2003052714053512", "AMQA000008QMMP1     2003052714053512 ", "AMQA000008QMMP1     ****************"} {
		if got, err := parseCutoff(invalid); err == nil {
			t.Errorf("parseCutoff(%q) = %q, want an error", invalid, got)
		}
	}
}

// isDeletable agrees with an example published with the program jrnmaint. The attach
// times, in CYYMMDDHHMMSS format (C is 1 for 20xx), are from a screenshot in which
// receivers AMQA000008 to AMQA000010 are kept.
//
// The cutoff is the time of the oldest required journal entry. If the cutoff equals a
// receiver's attach time, the previous receiver is kept too; if it precedes every attach
// time, all receivers are kept.
func TestIsDeletablePublishedExample(t *testing.T) {
	attached := []string{
		"1020920165108", "1021003163448", "1021118110720", "1021212230121", "1021213060151", "1030112125640", "1030204170314",
		"1030415090717", "1030513114823", "1030527143015", "1030527145449",
	}
	var receivers []os400.Receiver
	for i, timestamp := range attached {
		attachTime, err := time.Parse("20060102150405", "20"+timestamp[1:])
		if err != nil || formatAttachTime(attachTime) != timestamp {
			t.Fatalf("%s formats as %s: %v", timestamp, formatAttachTime(attachTime), err)
		}
		receivers = append(receivers, os400.Receiver{ID: os400.ID{Library: "QMMP1", Name: fmt.Sprintf("AMQA%06d", i)}, Attach: attachTime})
	}
	// Each cutoff maps to the index of the oldest receiver that must be kept.
	for cutoff, firstKept := range map[string]int{
		"1030527140535": 8, "1030527145449": 9, "1030527145450": 10, "1021003163448": 0, "1020920165108": 0, "0991231235959": 0,
	} {
		for i, r := range receivers {
			if got := isDeletable(receivers, r.ID, cutoff); got != (i < firstKept) {
				t.Errorf("cutoff %s: isDeletable(%s) = %v, want %v", cutoff, r.Name, got, i < firstKept)
			}
		}
	}
}

func TestFormatAttachTime(t *testing.T) {
	for want, attach := range map[string]time.Time{
		"1030527143015": time.Date(2003, 5, 27, 14, 30, 15, 0, time.UTC),
		"0991231235959": time.Date(1999, 12, 31, 23, 59, 59, 0, time.UTC),
		"0000000000000": {},
	} {
		if got := formatAttachTime(attach); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestFromEBCDIC(t *testing.T) {
	const text = "AMQA000008QMSATURN.Q20260527140535123"
	content, err := charmap.CodePage037.NewEncoder().Bytes([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	if got := fromEBCDIC(content); got != text {
		t.Errorf("got %q, want %q", got, text)
	}
}
