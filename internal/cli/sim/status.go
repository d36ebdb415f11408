package sim

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/core/sim"
	simzos "github.com/mqhk/mqhk/core/sim/zos"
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
				return a.PrintResult(status, func() string { return formatStatus(status) })
			})
		},
	}
}

const statusTimeLayout = "2006-01-02 15:04:05"

func formatStatus(status sim.Status) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Simulated time: %s (%s), estate %s\n", status.Time.Format(statusTimeLayout), status.Zone, status.Dir)
	if status.NoSync {
		b.WriteString("Writes are not synced to disk (--no-sync); a power failure may damage the estate.\n")
	}
	for _, m := range status.Managers {
		b.WriteString("\n")
		writeManagerStatus(&b, status, m)
	}
	return b.String()
}

func writeManagerStatus(b *strings.Builder, status sim.Status, m sim.ManagerStatus) {
	w := tabwriter.NewWriter(b, 0, 0, 2, ' ', 0)
	fmt.Fprintf(w, "%s\t%s on system %s\n", m.Name, m.State, m.System)
	if !m.Clock.Equal(status.Time) {
		fmt.Fprintf(w, "clock\t%s, set manually\n", m.Clock.Format(statusTimeLayout))
	}
	switch {
	case m.JournalStatus != nil:
		writeJournal(w, m)
	case m.Log != nil:
		writeLog(w, m)
	}
	switch {
	case m.Problem != "":
		fmt.Fprintf(w, "problem\t%s\n", m.Problem)
	case m.ZOS != nil:
		writeZOS(w, m.ZOS)
	default:
		writeQueues(w, m.Work)
	}
	if m.Workload == "" {
		m.Workload = "none"
	}
	fmt.Fprintf(w, "workload\t%s\n", m.Workload)
	for _, job := range m.Waiting {
		fmt.Fprintf(w, "waiting\t%s\n", job)
	}
	_ = w.Flush() // cannot fail
}

// writeJournal writes the status of an IBM i journal. ASP (auxiliary storage pool) is the
// system's disk space. The startup and media points are the oldest journal entries that a
// restart and media recovery need.
func writeJournal(w io.Writer, m sim.ManagerStatus) {
	fmt.Fprintf(w, "journal\t%s: %s, %.1f MiB, attached %s\n", m.Journal, humanize.Count(m.Receivers, "receiver"), float64(m.Bytes)/(1<<20), m.Attached)
	if m.Unsaved > 0 {
		fmt.Fprintf(w, "\t%d detached and not saved\n", m.Unsaved)
	}
	if m.Free != nil {
		fmt.Fprintf(w, "ASP\t%.1f MiB free\n", float64(*m.Free)/(1<<20))
	}
	fmt.Fprintf(w, "startup point\t%s\n", formatRecoveryPoint(m.Startup))
	fmt.Fprintf(w, "media point\t%s\n", formatRecoveryPoint(m.Media))
}

// writeLog writes the status of a Multiplatforms log.
func writeLog(w io.Writer, m sim.ManagerStatus) {
	log := m.Log
	kind := strings.ToLower(log.Type)
	if log.Management != "" {
		kind += ", LogManagement=" + log.Management
	}
	fmt.Fprintf(w, "log\t%s: %s, %s, %.1f MiB", log.Path, kind, humanize.Count(log.Extents, "extent"), float64(m.Bytes)/(1<<20))
	if log.Reusable > 0 {
		fmt.Fprintf(w, ", %d more to be reused", log.Reusable)
	}
	fmt.Fprintln(w)
	if m.Free != nil {
		fmt.Fprintf(w, "file system\t%.1f MiB free\n", float64(*m.Free)/(1<<20))
	}
	for _, point := range [][2]string{{"current extent", log.Current}, {"restart point", log.Restart}, {"media point", log.Media}} {
		fmt.Fprintf(w, "%s\t%s\n", point[0], cmp.Or(point[1], "not reported"))
	}
}

// writeQueues writes the queues and units of work. work is nil if the queue manager is
// not running.
func writeQueues(w io.Writer, work *sim.WorkStatus) {
	if work == nil {
		fmt.Fprint(w, "queues\tunknown: the queue manager is not running\n")
		return
	}
	fmt.Fprintf(w, "queues\t%d with %s", work.Queues, humanize.Count(work.Messages, "message"))
	if work.Damaged > 0 {
		fmt.Fprintf(w, ", %d damaged", work.Damaged)
	}
	fmt.Fprintf(w, "\nunits of work\t%d open", work.UnitsOfWork)
	if !work.Oldest.IsZero() {
		fmt.Fprintf(w, ", the oldest since %s", work.Oldest.Format(statusTimeLayout))
	}
	fmt.Fprintln(w)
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

// writeZOS writes the status of a z/OS queue-sharing group: its members (queue managers),
// the structures that hold its shared queues, and their data sets.
func writeZOS(w io.Writer, status *simzos.Status) {
	formatQueues := func(q simzos.QueueStatus, kind string) string {
		return humanize.Count(q.Queues, kind+" queue") + " with " + humanize.Count(q.Messages, "message")
	}
	for _, m := range status.Members {
		fmt.Fprintf(w, "member %s\t%s, %.1f MiB logged, %s", m.Name, m.State, float64(m.LogBytes)/(1<<20), humanize.Count(m.Archives, "archive log"))
		if m.Queues > 0 {
			fmt.Fprintf(w, ", %s", formatQueues(m.QueueStatus, "private"))
		}
		if m.UnitsOfWork > 0 {
			fmt.Fprintf(w, ", open units of work: %d (oldest %s)", m.UnitsOfWork, m.OldestUnit.Format(statusTimeLayout))
		}
		fmt.Fprintln(w)
	}
	for _, s := range status.Structures {
		backup := "no backup"
		if s.BackupMember != "" {
			backup = fmt.Sprintf("backed up %s on %s", s.BackupTime.Format(statusTimeLayout), s.BackupMember)
		}
		fmt.Fprintf(w, "structure %s\t%s, %d%% full, %s, %s\n", s.Name, s.State, s.PercentUsed, formatQueues(s.QueueStatus, "shared"), backup)
		for _, d := range s.DataSets {
			fmt.Fprintf(w, "\t%s: %d%% of %.1f MiB used, %s", d.Name, d.PercentUsed, float64(d.Bytes)/(1<<20), humanize.Count(d.Extents, "extent"))
			if d.Failed {
				fmt.Fprint(w, ", FAILED")
			}
			fmt.Fprintln(w)
		}
	}
}
