package errlog

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// busyLog returns about 16 MB of a busy queue manager's error log: mostly channel
// messages, with an occasional restart or media recovery point. The message builders are
// in helpers_test.go.
func busyLog(layout Layout) string {
	explanation := strings.Repeat("The channel program running under process ID 14156032 for channel 'TO.GUA400S' ended abnormally. ", 4)
	at := time.Date(2026, 5, 1, 0, 0, 0, 0, time.UTC)
	var log strings.Builder
	for i := 0; log.Len() < testrun.Size(1<<20, 16<<20); i++ {
		at = at.Add(321 * time.Millisecond)
		stamp := at.Format(time.DateTime)
		var m testMessage
		switch {
		// The recovery points advance with i, the media recovery point half as fast.
		case i%100 == 50:
			m = restartMessage("PROD.PAYMENTS.QM01", stamp, fmt.Sprintf("S%07d.LOG", i/100))
		case i%100 == 51:
			m = mediaMessage("PROD.PAYMENTS.QM01", stamp, fmt.Sprintf("S%07d.LOG", i/200))
		case i%2 == 0:
			m = newMessage("AMQ9002", "PROD.PAYMENTS.QM01", stamp, "Channel 'TO.GUA400S' is starting.", "TO.GUA400S")
		default:
			m = newMessage("AMQ9202", "PROD.PAYMENTS.QM01", stamp, "Remote host 'gua400r (10.168.1.36) (1480)' not available, retry later.", "gua400r (10.168.1.36) (1480)", "TCP/IP", "TO.GUA400S")
			m.severity, m.explanation = "E", explanation
		}
		log.WriteString(m.format(layout, modernStyle))
	}
	return log.String()
}

func BenchmarkScan(b *testing.B) {
	for _, layout := range []Layout{Text, JSON, Console} {
		b.Run(layout.String(), func(b *testing.B) {
			log := busyLog(layout)
			b.SetBytes(int64(len(log)))
			b.ReportAllocs()
			for b.Loop() {
				n := 0
				for _, err := range Scan(strings.NewReader(log)) {
					if err != nil {
						b.Fatal(err)
					}
					n++
				}
				if n < 500 {
					b.Fatalf("got %d records, want at least 500", n)
				}
			}
		})
	}
}

// BenchmarkWatermarks measures finding the latest restart and media recovery points in an
// error log.
func BenchmarkWatermarks(b *testing.B) {
	for _, layout := range []Layout{Text, JSON} {
		b.Run(layout.String(), func(b *testing.B) {
			log := busyLog(layout)
			b.SetBytes(int64(len(log)))
			b.ReportAllocs()
			for b.Loop() {
				marks, err := Watermarks("PROD.PAYMENTS.QM01", File{Name: "AMQERR01.LOG", Log: strings.NewReader(log)})
				if err != nil || marks.Restart == nil || marks.Media == nil {
					b.Fatal(marks, err)
				}
			}
		})
	}
}
