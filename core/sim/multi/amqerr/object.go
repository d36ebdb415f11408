package amqerr

import (
	"bytes"
	"encoding/json"
	"fmt"
	"time"
)

// formatJSON returns the one-line record for the JSON log. There, IDs have a severity
// letter in every release.
func (s Settings) formatJSON(m Message, sequence time.Time) []byte {
	t := Of(m.ID)
	id := t.ID + string(rune(t.Severity))
	arith := m.arith()
	for i, value := range arith {
		if value == "" {
			arith[i] = "0"
		}
	}
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(jsonRecord{
		ID: id, Arith1: json.Number(arith[0]), Arith2: json.Number(arith[1]),
		Comment1: m.C1, Comment2: m.C2, Comment3: m.C3,
		DateTime: utcTimestamp(m), ServerName: s.QueueManager, Type: "mq_log", Host: s.Host, LogLevel: logLevels[t.Severity],
		Module: fmt.Sprintf("%s:%d", m.origin.module(), m.origin.line), Sequence: fmt.Sprintf("%d_%09d", sequence.Unix(), sequence.Nanosecond()),
		QMID: s.QMID, ProcessID: fmt.Sprint(m.Process), ThreadID: fmt.Sprint(threadID), Version: s.Release.String(),
		ProcessName: m.origin.program, UserName: s.User, InstallationName: s.Installation, InstallationDir: s.InstallationPath,
		Message: id + ": " + expand(t.Text, s.Release, m.Inserts),
	})
	if err != nil { // cannot happen with strings and numbers
		panic(fmt.Sprintf("message %s: %v", m.ID, err))
	}
	return b.Bytes()
}
