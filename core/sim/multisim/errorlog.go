package multisim

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path"
	"strings"

	"github.com/mqhk/mqhk/core/sim/ffst"
	"github.com/mqhk/mqhk/internal/columns"
	"github.com/mqhk/mqhk/internal/fsys"
)

// log writes messages to the queue manager's error log, and to the further logs that
// DiagnosticMessages stanzas define. Like IBM MQ, it does not sync, and drops a message
// that it cannot write, for example on a full disk.
func (m *Manager) log(messages ...message) {
	h := m.host
	for _, service := range m.services {
		files, _ := service.Files(h.abs(m.dataDir), h.DataRoot())
		var names []string
		for _, file := range files {
			if name, err := h.Resolve(file); err == nil {
				names = append(names, name)
			}
		}
		if len(names) == 0 {
			continue
		}
		for _, entry := range messages {
			record := m.textRecord(entry, m.name)
			if service.JSON {
				record = m.jsonRecord(entry)
			}
			_ = h.appendRotating(names, service.FileSize.Value, record)
		}
	}
}

// appendRotating appends a record to the first of the files. If that would exceed limit,
// each file first takes the name of the next. A limit of 0 selects the release's default.
func (h *Host) appendRotating(names []string, limit int64, record string) error {
	if limit == 0 {
		limit = 2 << 20
		if h.release.since(904) {
			limit = 32 << 20
		}
	}
	size, err := h.appendFile(names[0], "")
	if err != nil {
		return err
	}
	if size == 0 { // MQ creates all files at once
		for _, name := range names[1:] {
			_, _ = h.appendFile(name, "")
		}
	} else if size+int64(len(record)) > limit {
		for i := len(names) - 1; i > 0; i-- {
			if err := h.disk.Rename(names[i-1], names[i]); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
	}
	_, err = h.appendFile(names[0], record)
	return err
}

// appendFile appends text to a file, which it creates if necessary, and returns the
// previous size.
func (h *Host) appendFile(name, text string) (int64, error) {
	f, err := h.disk.OpenWrite(name)
	if errors.Is(err, fs.ErrNotExist) {
		err = h.disk.MkdirAll(path.Dir(name))
		if err == nil {
			f, err = h.disk.Create(name)
		}
	}
	if err != nil {
		return 0, err
	}
	size, err := f.Size()
	if err == nil && text != "" {
		_, err = f.WriteAt([]byte(text), size)
	}
	return size, errors.Join(err, f.Close())
}

// origin returns the program that writes a message, its process ID and a line of its
// source code. The assignment is unconfirmed, and the line is fictitious but stable.
func (m *Manager) origin(id string) (program string, pid, line int) {
	line = 100 + int(crc32.ChecksumIEEE([]byte(id))%2000)
	switch id {
	case "AMQ6184", "AMQ6767", "AMQ7017", "AMQ7229", "AMQ7230", "AMQ7231", "AMQ7232", "AMQ7233", "AMQ7374", "AMQ8003", "AMQ8004":
		return "amqzxma0", m.pid(), line // execution controller
	case "AMQ6709", "AMQ7081", "AMQ7086", "AMQ7472":
		return "amqzlaa0", m.pid() + 9, line // agent
	}
	return "amqzmuc0", m.pid() + 4, line // logger
}

// pid derives a process ID from the name, so that runs are reproducible.
func (m *Manager) pid() int { return 2000 + int(crc32.ChecksumIEEE([]byte(m.name))%20_000) }

const (
	lineWidth = 79
	utcLayout = "2006-01-02T15:04:05.000Z"
)

// textRecord returns a record of AMQERR01.LOG in the layout of the release, for the locale
// en_US. manager is empty in the system-wide log.
func (m *Manager) textRecord(entry message, manager string) string {
	h := m.host
	now := m.host.now()
	program, pid, line := m.origin(entry.id)
	var header []string
	if h.release.since(710) {
		header = append(header, "Host("+h.state.Name+") Installation("+installation+")", "VRMF("+h.release.String()+")")
		if manager != "" {
			header[1] += " QMgr(" + manager + ")"
		}
	}
	if h.release.since(900) {
		header = append(header, "Time("+now.UTC().Format(utcLayout)+")")
		var numbers []string
		for i, value := range []string{entry.a1, entry.a2} {
			if value != "" && value != "0" {
				numbers = append(numbers, fmt.Sprintf("ArithInsert%d(%s)", i+1, value))
			}
		}
		if numbers != nil {
			header = append(header, strings.Join(numbers, " "))
		}
		for i, value := range []string{entry.c1, entry.c2, entry.c3} {
			if value != "" {
				header = append(header, fmt.Sprintf("CommentInsert%d(%s)", i+1, value))
			}
		}
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s - Process(%d.1) User(mqm) Program(%s)\n", now.Format("01/02/2006 03:04:05 PM"), pid, program)
	for _, text := range header {
		fmt.Fprintf(&b, "%20s%s\n", "", text)
	}
	if header != nil {
		fmt.Fprintf(&b, "%19s\n", "")
	}
	explanation := cmp.Or(advice[entry.id][0], "The simulated queue manager wrote this message.")
	action := cmp.Or(advice[entry.id][1], "None.")
	separator := fmt.Sprintf("----- %s.c : %d ", program, line)
	fmt.Fprintf(&b, "%s\n\nEXPLANATION:\n%s\nACTION:\n%s\n%s%s\n", wrap(h.format(entry)), wrap(h.expand(explanation, entry)),
		wrap(h.expand(action, entry)), separator, strings.Repeat("-", lineWidth-len(separator)))
	return b.String()
}

// wrap breaks text at spaces into lines of at most lineWidth columns. A longer word gets its
// own line.
func wrap(text string) string {
	return strings.Join(columns.Layout{Width: lineWidth}.Fill(strings.Fields(text)), "\n")
}

// jsonRecord returns a line of AMQERR01.json, with the fields in IBM's order.
func (m *Manager) jsonRecord(entry message) string {
	h := m.host
	now := m.host.now()
	program, pid, line := m.origin(entry.id)
	severity := catalog[entry.id].severity
	id := entry.id + string(rune(severity))
	// The sequence number must differ for each record.
	if !now.After(m.lastLogged) {
		m.lastLogged = m.lastLogged.Add(1)
	} else {
		m.lastLogged = now
	}
	level := "ERROR"
	switch severity {
	case 'I':
		level = "INFO"
	case 'W':
		level = "WARNING"
	}
	fields := [][2]string{
		{"ibm_commentInsert1", entry.c1}, {"ibm_commentInsert2", entry.c2}, {"ibm_commentInsert3", entry.c3},
		{"ibm_datetime", now.UTC().Format(utcLayout)}, {"ibm_serverName", m.name}, {"type", "mq_log"}, {"host", h.state.Name},
		{"loglevel", level},
		{"module", fmt.Sprintf("%s.c:%d", program, line)},
		{"ibm_sequence", fmt.Sprintf("%d_%09d", m.lastLogged.Unix(), m.lastLogged.Nanosecond())},
		{"ibm_qmgrId", m.state.QMID}, {"ibm_processId", fmt.Sprint(pid)}, {"ibm_threadId", "1"},
		{"ibm_version", h.release.String()}, {"ibm_processName", program}, {"ibm_userName", "mqm"},
		{"ibm_installationName", installation}, {"ibm_installationDir", h.abs(installationDir)},
		{"message", id + ": " + h.text(entry)},
	}
	var b bytes.Buffer
	fmt.Fprintf(&b, `{"ibm_messageId":%q,"ibm_arithInsert1":%s,"ibm_arithInsert2":%s`, id, cmp.Or(entry.a1, "0"), cmp.Or(entry.a2, "0"))
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	for _, field := range fields {
		if field[1] != "" {
			fmt.Fprintf(&b, ",%q:", field[0])
			_ = encoder.Encode(field[1]) // a string always encodes
			b.Truncate(b.Len() - len("\n"))
		}
	}
	return b.String() + "}\n"
}

// The probes for log failures. The component names are unconfirmed.
var (
	probeLogFull         = ffst.Probe{ID: "HL010004", Component: "hlgReserveLogSpace", Program: "amqzlaa0", ErrorCode: "hrcE_LOG_FULL"}
	probeLogNotAvailable = ffst.Probe{ID: "ZX146001", Component: "zxcStartQueueManager", Program: "amqzxma0", ErrorCode: "lpiRC_LOG_NOT_AVAILABLE"}
)

// logFailure logs a message, and appends a report on it to the FDC (first failure data
// capture) file of the process.
func (m *Manager) logFailure(p ffst.Probe, entry message) {
	m.log(entry)
	h := m.host
	dir := dataRoot + "/errors/"
	name := fmt.Sprintf("%sAMQ%05d.0.FDC", dir, m.pid())
	earlier, _ := fsys.ReadAll(h.disk, name) // the first report creates the file
	record := ffst.Record{
		Probe: p, Time: h.now(), Host: h.state.Name, QueueManager: m.name, Product: h.release.product(), Release: h.release.String(),
		MessageID: entry.id, Description: h.format(entry), Process: m.pid(), Sequence: bytes.Count(earlier, []byte("Probe Id")),
	}
	if _, err := h.appendFile(name, record.String()); err == nil {
		_ = os.Chtimes(h.abs(name), record.Time, record.Time)
		systemLog := []string{dir + "AMQERR01.LOG", dir + "AMQERR02.LOG", dir + "AMQERR03.LOG"}
		_ = h.appendRotating(systemLog, 0, m.textRecord(msg("AMQ6184", m.name), ""))
	}
}
