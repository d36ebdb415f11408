package qmgr

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"

	"github.com/mqhk/mqhk/core/sim/multi/amqerr"
	"github.com/mqhk/mqhk/internal/fsys"
)

// probe identifies a failure for which MQ writes a first failure symptom report. The
// reports go to FDC (first failure data capture) files in the system-wide errors
// directory. "Probe" is IBM's term for the place in its code that detected the failure.
type probe struct {
	id        string
	component string
	program   string
	majorCode string
	message   string // message ID
}

// Probes for log failures. Not all component names have been checked against IBM's
// documentation.
var (
	probeLogFull         = probe{"HL010004", "hlgReserveLogSpace", "amqzlaa0", "hrcE_LOG_FULL", "AMQ6709"}
	probeLogNotAvailable = probe{"ZX146001", "zxcStartQueueManager", "amqzxma0", "lpiRC_LOG_NOT_AVAILABLE", "AMQ7017"}
)

// fdcWidth is the number of columns between the borders of a report.
const fdcWidth = 77

// writeFDC appends a report to AMQnnnnn.0.FDC, where nnnnn is the process ID.
func (m *Manager) writeFDC(p probe, inserts Inserts) error {
	dir := path.Join(m.site.Data, "errors")
	name := path.Join(dir, fmt.Sprintf("AMQ%05d.0.FDC", m.managerPID()))
	err := m.disk().MkdirAll(dir)
	var existing []byte
	if err == nil {
		existing, err = fsys.ReadAll(m.disk(), name)
	}
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		err = m.replaceFile(name, append(existing, m.formatFDC(p, inserts, strings.Count(string(existing), "Probe Id"))...))
	}
	if err == nil {
		err = m.logSystemMessage(dir, "AMQ6184", Inserts{C1: m.name})
	}
	if err := ignoreDiskFull(err); err != nil {
		return fmt.Errorf("writing %s: %w", name, err)
	}
	return nil
}

// logSystemMessage writes a message to the system-wide error log in dir.
func (m *Manager) logSystemMessage(dir, id string, inserts Inserts) error {
	w, err := amqerr.Open(m.disk(), dir, amqerr.Settings{
		Release: m.level, NoSync: m.site.NoSync, Host: m.site.Host,
		Installation: m.site.Installation, InstallationPath: m.site.installationPath(),
	})
	if err != nil {
		return err
	}
	return w.Write(amqerr.Message{ID: id, At: m.site.Now(), Inserts: inserts, Process: m.managerPID()})
}

// formatFDC returns the text of a report. The layout has not been checked against a real
// report.
func (m *Manager) formatFDC(p probe, inserts Inserts, sequence int) string {
	title := m.level.Product() + " First Failure Symptom Report"
	lines := []string{"", title, strings.Repeat("=", len(title)), ""}
	for _, field := range [][2]string{
		{"Date/Time", m.site.Now().Format("Mon January 02 2006 15:04:05 MST")},
		{"Host Name", m.site.Host}, {"PIDS", "5724H7251"}, {"LVLS", m.level.String()}, {"Vendor", "IBM"},
		{"Installation Path", m.site.installationPath()}, {"Installation Name", m.site.Installation},
		{"Probe Id", p.id}, {"Application Name", "MQM"}, {"Component", p.component}, {"Program Name", p.program},
		{"Process", fmt.Sprint(m.managerPID())}, {"QueueManager", m.name},
		{"Major Errorcode", p.majorCode}, {"Minor Errorcode", "OK"}, {"Probe Type", "MSG" + p.message}, {"Probe Severity", "2"},
		{"Probe Description", amqerr.Format(m.level, p.message, inserts)}, {"FDCSequenceNumber", fmt.Sprint(sequence)},
	} {
		lines = append(lines, fmt.Sprintf("%-17s :- %s", field[0], field[1]))
	}
	var b strings.Builder
	edge := "+" + strings.Repeat("-", fdcWidth) + "+\n"
	b.WriteString(edge)
	for _, line := range append(lines, "") {
		fmt.Fprintf(&b, "| %-*s|\n", fdcWidth-1, line)
	}
	b.WriteString(edge + "\n")
	return b.String()
}
