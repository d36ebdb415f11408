package simcmd

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/zossim"
	"github.com/mqhk/mqhk/internal/humanize"
)

func (a *app) statusCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "status",
		Short: "Show the estate: clock, queue managers, their logs, recovery points",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.viewEstate(cmd.Context(), func(e *sim.Estate) error {
				status := e.Status()
				return a.PrintText(status, func(out *cliutil.Text) { writeStatus(out, status) })
			})
		},
	}
}

func writeStatus(out *cliutil.Text, status sim.Status) {
	out.Printf("Simulated time: %s (%s), estate %s\n", status.Time.Format(time.DateTime), status.Zone, status.Dir)
	if status.NoSync {
		out.Printf("Writes are not synced to disk (--no-sync); a power failure may damage the estate.\n")
	}
	for _, m := range status.QueueManagers {
		out.Printf("\n")
		out.Table(managerTable(status, m))
	}
}

// addRow adds a row with a label and formatted text.
func addRow(t *cliutil.Table, label, format string, args ...any) {
	t.Row(label, fmt.Sprintf(format, args...))
}

func managerTable(status sim.Status, m sim.ManagerStatus) *cliutil.Table {
	t := &cliutil.Table{}
	state := cliutil.Warning
	if strings.EqualFold(m.State, "running") {
		state = cliutil.Good
	}
	t.Row(m.Name, state(fmt.Sprintf("%s on system %s", m.State, m.System)))
	if !m.Clock.Equal(status.Time) {
		addRow(t, "clock", "%s, set manually", m.Clock.Format(time.DateTime))
	}
	switch {
	case m.JournalStatus != nil:
		addJournal(t, m)
	case m.Log != nil:
		addLog(t, m)
	}
	switch {
	case m.Problem != "":
		t.Row(cliutil.Bad("problem"), m.Problem)
	case m.ZOS != nil:
		addZOS(t, m.ZOS)
	default:
		addQueues(t, m.Work)
	}
	t.Row("workload", cmp.Or(m.Workload, "none"))
	for _, job := range m.Waiting {
		t.Row("waiting", job)
	}
	return t
}

// addJournal adds the status of an IBM i journal. ASP (auxiliary storage pool) is the
// system's disk space. The startup and media points are the oldest journal entries that a
// restart and media recovery need.
func addJournal(t *cliutil.Table, m sim.ManagerStatus) {
	addRow(t, "journal", "%s: %s, %.1f MiB, attached %s", m.Journal, humanize.Count(m.Receivers, "receiver"), float64(m.Bytes)/(1<<20), m.Attached)
	if m.Unsaved > 0 {
		addRow(t, "", "%d detached and not saved", m.Unsaved)
	}
	if m.Free != nil {
		addRow(t, "ASP", "%.1f MiB free", float64(*m.Free)/(1<<20))
	}
	t.Row("startup point", formatRecoveryPoint(m.Startup))
	t.Row("media point", formatRecoveryPoint(m.Media))
}

// addLog adds the status of a Multiplatforms log.
func addLog(t *cliutil.Table, m sim.ManagerStatus) {
	log := m.Log
	kind := strings.ToLower(log.Type)
	if log.Management != "" {
		kind += ", LogManagement=" + log.Management
	}
	reusable := ""
	if log.Reusable > 0 {
		reusable = fmt.Sprintf(", %d more to be reused", log.Reusable)
	}
	addRow(t, "log", "%s: %s, %s, %.1f MiB%s", log.Path, kind, humanize.Count(log.Extents, "extent"), float64(m.Bytes)/(1<<20), reusable)
	if m.Free != nil {
		addRow(t, "file system", "%.1f MiB free", float64(*m.Free)/(1<<20))
	}
	for _, point := range [][2]string{{"current extent", log.Current}, {"restart point", log.Restart}, {"media point", log.Media}} {
		t.Row(point[0], cmp.Or(point[1], "not reported"))
	}
}

// addQueues adds the queues and units of work. work is nil if the queue manager is not
// running.
func addQueues(t *cliutil.Table, work *sim.WorkStatus) {
	if work == nil {
		t.Row("queues", "unknown: the queue manager is not running")
		return
	}
	var damaged, oldest string
	if work.Damaged > 0 {
		damaged = fmt.Sprintf(", %d damaged", work.Damaged)
	}
	if !work.OldestUnitOfWork.IsZero() {
		oldest = ", the oldest since " + work.OldestUnitOfWork.Format(time.DateTime)
	}
	addRow(t, "queues", "%d with %s%s", work.Queues, humanize.Count(work.Messages, "message"), damaged)
	addRow(t, "units of work", "%d open%s", work.UnitsOfWork, oldest)
}

func formatRecoveryPoint(p sim.RecoveryPoint) string {
	switch {
	case p.Time.IsZero():
		return "not published yet"
	case p.Receiver == "":
		return p.Time.Format(time.DateTime)
	default:
		return p.Receiver + ", entry of " + p.Time.Format(time.DateTime)
	}
}

// addZOS adds the status of a z/OS queue-sharing group: its members (queue managers), the
// structures that hold its shared queues, and their data sets.
func addZOS(t *cliutil.Table, status *zossim.Status) {
	formatQueues := func(q zossim.QueueStatus, kind string) string {
		return humanize.Count(q.Queues, kind+" queue") + " with " + humanize.Count(q.Messages, "message")
	}
	for _, m := range status.Members {
		text := fmt.Sprintf("%s, %.1f MiB logged, %s", m.State, float64(m.LogBytes)/(1<<20), humanize.Count(m.Archives, "archive log"))
		if m.Queues > 0 {
			text += ", " + formatQueues(m.QueueStatus, "private")
		}
		if m.UnitsOfWork > 0 {
			text += fmt.Sprintf(", open units of work: %d (oldest %s)", m.UnitsOfWork, m.OldestUnitOfWork.Format(time.DateTime))
		}
		t.Row("member "+m.Name, text)
	}
	for _, s := range status.Structures {
		backup := "no backup"
		if s.BackupMember != "" {
			backup = fmt.Sprintf("backed up %s on %s", s.BackupTime.Format(time.DateTime), s.BackupMember)
		}
		addRow(t, "structure "+s.Name, "%s, %d%% full, %s, %s", s.State, s.PercentUsed, formatQueues(s.QueueStatus, "shared"), backup)
		if scm := s.SCM; scm.MaxBytes > 0 {
			addRow(t, "", "storage class memory: %d%% of %s used, %s", scm.Bytes*100/scm.MaxBytes, humanize.Bytes(scm.MaxBytes), humanize.Count(scm.Entries, "message"))
		}
		for _, d := range s.DataSets {
			text := fmt.Sprintf("%s: %d%% of %.1f MiB used, %s", d.Name, d.PercentUsed, float64(d.Bytes)/(1<<20), humanize.Count(d.Extents, "extent"))
			if d.Failed {
				t.Row("", cliutil.Bad(text+", FAILED"))
			} else {
				t.Row("", text)
			}
		}
	}
}
