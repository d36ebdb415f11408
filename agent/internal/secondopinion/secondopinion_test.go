package secondopinion

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding/charmap"
)

// The results of a check.
const (
	allowed   = "allowed"
	ifCovered = "allowed if covered"
	refused   = "refused"
)

// resultOf checks a delete with and without a copy, under both kinds of strategy.
func resultOf(t *testing.T, log Log, d Delete) string {
	t.Helper()
	without := Check(log, d)
	d.HasCheckedCopy = true
	covered := Check(log, d)
	d.IsConservative = true
	conservative := Check(log, d)
	switch {
	case without == nil && covered == nil && conservative == nil:
		return allowed
	case errors.Is(without, ErrNoCopy) && covered == nil && conservative != nil:
		return ifCovered
	case without != nil && covered != nil && conservative != nil:
		return refused
	}
	return fmt.Sprintf("without a copy: %v; covered: %v; conservative: %v", without, covered, conservative)
}

func extent(number int) string { return fmt.Sprintf("S%07d.LOG", number%10_000_000) }

// Every order of the recovery points gives the same result wherever the numbers wrap.
func TestExtents(t *testing.T) {
	const current = 5
	for _, base := range []int{0, 1234, 4_999_997, 9_999_995, 9_999_996, 9_999_997, 9_999_998, 9_999_999} {
		for restart := range current + 1 {
			for media := range current + 1 {
				status := fmt.Sprintf("AMQ8705I: Display Queue Manager Status Details.\n   QMNAME(QM1)   CURRLOG(%s)\n   MEDIALOG(%s)   RECLOG(%s)\n",
					extent(base+current), extent(base+media), extent(base+restart))
				for n := range current + 2 {
					want := allowed
					if n >= media {
						want = ifCovered
					}
					if n >= restart {
						want = refused
					}
					if got := resultOf(t, Multiplatforms([]byte(status)), Delete{Segment: extent(base + n)}); got != want {
						t.Fatalf("%s is %s, want %s, with\n%s", extent(base+n), got, want, status)
					}
				}
			}
		}
	}
}

func TestStatusReplies(t *testing.T) {
	const current = "CURRLOG(S0000009.LOG) "
	const media = " MEDIALOG(S0000008.LOG)"
	for _, test := range []struct{ status, want, wantIfTrusted string }{ // for S0000005.LOG
		{current + "RECLOG(S0000008.LOG)" + media, allowed, allowed},
		{current + "reclog ( 's0000008.log' )\r\n" + media, allowed, allowed},
		{current + "RECLOG(S000\n   0008.LOG)" + media, allowed, allowed},
		{current + "RECLOG(S0000008.LOG) RECLOG(S0000005.LOG)" + media, refused, refused},
		{current + "RECLOG(S8.LOG)" + media, refused, refused},
		{current + "RECLOG(R0000008.LOG)" + media, refused, refused},
		{current + "RECLOG( )" + media, refused, allowed},
		{current + "OLDRECLOG(S0000008.LOG)" + media, refused, allowed},
		{current + "RECLOG(S0000008.LOG)", refused, allowed},
		{"RECLOG(S0000008.LOG)" + media, refused, allowed},
		{"CURRLOG(S0000005.LOG)", refused, refused},
		{"AMQ8135E: Not authorized.", refused, allowed},
		{"", refused, allowed},
	} {
		log := Multiplatforms([]byte(test.status))
		for isTrusted, want := range map[bool]string{false: test.want, true: test.wantIfTrusted} {
			if got := resultOf(t, log, Delete{Segment: "S0000005.LOG", TrustsErrorLog: isTrusted}); got != want {
				t.Errorf("%q with trust_error_log = %v: got %s, want %s", test.status, isTrusted, got, want)
			}
		}
	}
	for _, name := range []string{"R0000001.LOG", "amqhlctl.lfh", ""} {
		if got := resultOf(t, Multiplatforms(nil), Delete{Segment: name, TrustsErrorLog: true}); got != refused {
			t.Errorf("%q is %s", name, got)
		}
	}
}

func TestReceivers(t *testing.T) {
	for _, test := range []struct{ published, receiver, want string }{
		{"AMQA000008", "AMQA000007", allowed},
		{"AMQA000008", "AMQA000008", ifCovered},
		{"AMQA000008", "AMQA000009", ifCovered},
		{"AMQA000001", "AMQA099999", allowed}, // the number has wrapped
		{"AMQA099999", "AMQA000001", ifCovered},
		{"AMQA100007", "AMQA000012", allowed}, // the journal was restored
		{"AMQA000012", "AMQA100007", ifCovered},
		{"AMQA000001", "AMQA999999", allowed},
		{"AMQA999999", "AMQA000001", ifCovered},
		{"AMQB000008", "AMQA000009", allowed},
		{"MY_$#@.RCV", "MY_$#@.RCV", ifCovered},
		{"JRN01", "JRN01", ifCovered},
		{"JRN01", "JRN02", allowed},
		{"**********", "AMQA000001", ifCovered},
		{"", "AMQA000001", allowed},
		{"amqa000008", "AMQA000001", refused},
	} {
		ascii := fmt.Sprintf("%-10sQMORDERS  20260527140535123\n", test.published)
		inEBCDIC, err := charmap.CodePage037.NewEncoder().String(ascii)
		if err != nil {
			t.Fatal(err)
		}
		for _, userSpace := range []string{ascii, inEBCDIC} {
			if got := resultOf(t, IBMi([]byte(userSpace)), Delete{Segment: test.receiver}); got != test.want {
				t.Errorf("%s is %s, want %s, with %q", test.receiver, got, test.want, userSpace)
			}
		}
	}
	for _, userSpace := range []string{"", "AMQA000008", "AMQA000008QMORDERS  2026-05-27-14.05.35", strings.Repeat("\x00", 37)} {
		if got := resultOf(t, IBMi([]byte(userSpace)), Delete{Segment: "AMQA000001", TrustsErrorLog: true}); got != refused {
			t.Errorf("with %q, a receiver is %s", userSpace, got)
		}
	}
}

func TestHolds(t *testing.T) {
	now := time.Date(2026, 6, 1, 2, 0, 0, 0, time.UTC)
	multi := Multiplatforms([]byte("CURRLOG(S0000009.LOG) RECLOG(S0000009.LOG) MEDIALOG(S0000009.LOG)"))
	ibmi := IBMi([]byte("AMQA000009QMORDERS  20260527140535123"))
	for _, test := range []struct {
		log     Log
		segment string
		hold    Hold
		want    string
	}{
		{multi, "S0000005.LOG", Hold{}, refused},
		{multi, "S0000005.LOG", Hold{Until: now.Add(time.Second)}, refused},
		{multi, "S0000005.LOG", Hold{Until: now}, allowed},
		{multi, "S0000005.LOG", Hold{Segment: "S9999999.LOG"}, refused},
		{multi, "S0000005.LOG", Hold{Segment: "S0000006.LOG"}, allowed},
		{ibmi, "AMQA000005", Hold{Segment: "AMQA000005"}, refused},
		{ibmi, "AMQA000005", Hold{Segment: "AMQA000006"}, allowed},
		{ZOS(), "MQ.ARCLOG1.A0000005", Hold{}, refused},
		{ZOS(), "MQ.ARCLOG1.A0000005", Hold{Segment: "MQ.ARCLOG1.A0000001"}, allowed},
	} {
		expired := Hold{Until: now.Add(-time.Hour)}
		if got := resultOf(t, test.log, Delete{Segment: test.segment, Holds: []Hold{expired, test.hold}, Now: now}); got != test.want {
			t.Errorf("%s with %+v is %s, want %s", test.segment, test.hold, got, test.want)
		}
	}
}
