package disk

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/humanize"
)

const (
	// DefaultWarningPercent applies if no task sets a threshold.
	DefaultWarningPercent = 90

	// This much free space is enough at any usage. Such directories often share a large root
	// file system or NAS, which others keep nearly full.
	ampleForFiles = 2 << 30
	ampleForStore = 10 << 30

	// minForState is what the ledger may need during an apply. SQLite's write-ahead log grows
	// to about 4 MiB, and is then copied into the database.
	minForState = 8 << 20

	// ampleInodes are enough at any usage.
	ampleInodes = 1000
)

// Judge returns the finding for a disk that is too full, or has a [Disk.Fault]. warningPercent is
// 0 for the default.
func (d Disk) Judge(target string, warningPercent int) (finding.Finding, bool) {
	if f, ok := d.Fault(target); ok {
		return f, true
	}
	if d.Size > 0 && d.Has(State) && d.judgedFree() < minForState {
		detail := fmt.Sprintf("; free at least %d MiB, or runs may fail without a record", minForState>>20)
		return d.filling(target, detail).WithSeverity(finding.Critical), true
	}
	if d.judgedPercent() < Threshold(warningPercent) || d.HasAmpleSpace() {
		return finding.Finding{}, false
	}
	severity := finding.Warning
	threshold := Threshold(warningPercent)
	if d.judgedPercent() >= finding.CriticalPercent {
		severity = finding.Critical
		threshold = finding.CriticalPercent
	}
	detail := ""
	if d.Percent() < threshold {
		detail = fmt.Sprintf("; it has reached %d%%, and must fall below %d%%", threshold, threshold-maxMarginPercent)
	}
	return d.filling(target, detail).WithSeverity(severity), true
}

// Fault returns the finding for a disk on which MQ cannot write, however many bytes are free.
func (d Disk) Fault(target string) (finding.Finding, bool) {
	const page = " See docs/disk-full.md#no-inodes-or-read-only."
	var f finding.Finding
	switch {
	case d.Access == ReadOnly && d.Has(Log) && !d.Replica:
		f = finding.New(finding.DiskFilling, "%s is read-only, so the queue manager cannot write its log", d.describe())
		f.Remedy = "Look for disk errors in the system log. Repair the file system, and mount it for writing." + page
	case d.lacksInodes() && d.Percent() < finding.CriticalPercent: // some file systems make inodes from free space
		f = finding.New(finding.DiskFilling, "%s has %d of %d inodes free, and each new file needs one", d.describe(), d.Inodes.Free, d.Inodes.Total)
		f.Remedy = "Enlarge the disk, or remove small files such as old FDC and trace files, but do not delete log by hand." + page
	default:
		return f, false
	}
	return f.For(target).About(d.Subject().Object).WithSeverity(finding.Critical), true
}

// lacksInodes judges only the queue manager's disks. A store may be on a gateway that invents the figures.
func (d Disk) lacksInodes() bool {
	limit := min(d.Inodes.Total/100*(100-finding.CriticalPercent), ampleInodes)
	return (d.Has(Log) || d.Has(Data)) && d.Inodes.Total > 0 && d.judgedFreeInodes() <= limit
}

// percentToEndAlarm returns the usage at which a disk that was too full has no finding.
func percentToEndAlarm(warningPercent int) int {
	return max(Threshold(warningPercent)-maxMarginPercent-1, 0)
}

// Threshold returns the usage from which a disk is too full.
func Threshold(warningPercent int) int {
	return min(cmp.Or(warningPercent, DefaultWarningPercent), finding.CriticalPercent)
}

// HasAmpleSpace reports whether so much is free that the usage does not matter to any role of d.
func (d Disk) HasAmpleSpace() bool {
	return !slices.ContainsFunc(d.Roles, func(role Role) bool {
		switch {
		case role == Log, role == Data:
			return true
		case role.IsStore():
			return d.judgedFree() < ampleForStore
		}
		return d.judgedFree() < ampleForFiles
	})
}

// Forecast returns the warning for a disk that will be too full, for the given reason.
func (d Disk) Forecast(target, reason string) finding.Finding {
	return d.filling(target, "; "+reason).WithSeverity(finding.Warning)
}

// Subject returns that of the findings about d.
func (d Disk) Subject() finding.Subject {
	if d.Has(Log) {
		return finding.Subject{Code: finding.DiskFilling, Object: d.Name}
	}
	return finding.Subject{Code: finding.DiskFilling, Object: string(d.firstRole()) + finding.OtherDiskSuffix}
}

func (d Disk) describeUsage() string {
	text := fmt.Sprintf("%s is %d%% full, %s free", d.describe(), d.Percent(), humanize.Bytes(d.Free))
	if len(d.Roles) > 1 || d.Name != "" && !d.Has(Log) && !d.Has(Data) {
		text += " (" + d.RoleNames() + ")"
	}
	return text
}

func (d Disk) filling(target, detail string) finding.Finding {
	f := finding.New(finding.DiskFilling, "%s%s", d.describeUsage(), detail).About(d.Subject().Object).WithUsage(float64(d.Percent()))
	f.Remedy = cmp.Or(d.remedy(), f.Remedy)
	if target == "" {
		return f
	}
	return f.For(target)
}

func (d Disk) describe() string {
	switch {
	case d.Name == JournalASP:
		return "the ASP of the journal receivers"
	case d.Name == SystemASP:
		return "the system ASP"
	case d.firstRole() == Data:
		return "the file system with the queue files"
	case d.Name == "":
		return "the " + string(d.firstRole()) + finding.OtherDiskSuffix
	}
	return "the file system of " + d.Name
}

// remedy returns "" if that of the catalog applies.
func (d Disk) remedy() string {
	const page = " Then `mqhk run` measures the disk again. See docs/disk-full.md#other-disks."
	if d.Replica {
		return "Enlarge the disk, or record media images on the active instance. Do not delete the log of a replica." + page
	}
	switch d.firstRole() {
	case Log:
		return ""
	case Data:
		return "Enlarge the disk, drain deep queues (CURFSIZE in DISPLAY QSTATUS), or remove old FDC and trace files. Deleting log does not help. See docs/guides/diagnostics.md#queues."
	case Errors:
		return "Enlarge the disk, or move dumps and traces away." + page
	case Trace:
		return "Enlarge the disk, or end the trace and move its files away." + page
	case State:
		return "Enlarge the disk or remove other files, but do not remove any file in the state directory." + page
	}
	if !slices.ContainsFunc(d.Roles, Role.IsStore) {
		return "Enlarge the disk or remove other files, but do not remove manifests: a restore needs them." + page
	}
	return "Enlarge the disk, or run `mqhk archive prune {target}` to see which copies can be deleted, and repeat it with --apply. " +
		d.pruneDelay() + " Do not delete copies by hand." + page
}

// pruneDelay says when a prune frees space on the disk of a store.
func (d Disk) pruneDelay() string {
	switch d.GracePeriod {
	case "":
		return "A prune first only marks the copies, and frees their space after the store's grace period, which is 14 days by default."
	case "0s":
		return fmt.Sprintf("In %s, that deletes them at once.", d.firstRole())
	}
	return fmt.Sprintf("In %s, a prune first only marks the copies, and frees their space %s later.", d.firstRole(), d.GracePeriod)
}
