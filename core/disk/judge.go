package disk

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/humanize"
)

const (
	// defaultWarningPercent applies if no task sets a threshold.
	defaultWarningPercent = 90

	// This much free space is enough at any usage. Such directories often share a large root
	// file system or NAS, which others keep nearly full.
	ampleForFiles = 2 << 30
	ampleForStore = 10 << 30

	// minForState is what the ledger may need during an apply. SQLite's write-ahead log grows
	// to about 4 MiB, and is then copied into the database.
	minForState = 8 << 20
)

// Judge returns the finding for a disk that is too full. warningPercent is 0 for the default.
func (d Disk) Judge(target string, warningPercent int) (finding.Finding, bool) {
	if d.Size > 0 && d.Has(State) && d.Free < minForState {
		detail := fmt.Sprintf("; free at least %d MiB, or runs may fail without a record", minForState>>20)
		return d.filling(target, detail).WithSeverity(finding.Critical), true
	}
	if d.Percent() < Threshold(warningPercent) || d.HasAmpleSpace() {
		return finding.Finding{}, false
	}
	return d.filling(target, ""), true
}

// Threshold returns the usage from which a disk is too full.
func Threshold(warningPercent int) int {
	return min(cmp.Or(warningPercent, defaultWarningPercent), finding.CriticalPercent)
}

// HasAmpleSpace reports whether so much is free that the usage does not matter to any role of d.
func (d Disk) HasAmpleSpace() bool {
	return !slices.ContainsFunc(d.Roles, func(role Role) bool {
		switch {
		case role == Log, role == Data:
			return true
		case role.IsStore():
			return d.Free < ampleForStore
		}
		return d.Free < ampleForFiles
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

func (d Disk) filling(target, detail string) finding.Finding {
	text := fmt.Sprintf("%s is %d%% full", d.describe(), d.Percent())
	if !d.PercentOnly {
		text += ", " + humanize.Bytes(d.Free) + " free"
	}
	if len(d.Roles) > 1 || d.Name != "" && !d.Has(Log) && !d.Has(Data) {
		text += " (" + d.RoleNames() + ")"
	}
	f := finding.New(finding.DiskFilling, "%s%s", text, detail).About(d.Subject().Object).WithUsage(float64(d.Percent()))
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
	const page = " Then `mqhk run` measures it again. See docs/disk-full.md#other-disks."
	if d.Replica {
		return "Enlarge it, or record media images on the active instance. Do not delete the log of a replica." + page
	}
	switch d.firstRole() {
	case Log:
		return ""
	case Data:
		return "Enlarge it, drain deep queues (CURFSIZE in DISPLAY QSTATUS), or remove old FDC and trace files. Deleting log does not help. See docs/guides/diagnostics.md#queues."
	case Errors:
		return "Enlarge it, or move dumps and traces away. To delete newer FDC files, lower fdc_age." + page
	case Trace:
		return "Enlarge it, or end the trace and move its files away. To delete newer ones, lower trace_age." + page
	case State:
		return "Enlarge it or remove other files, but none in the state directory." + page
	}
	if !slices.ContainsFunc(d.Roles, Role.IsStore) {
		return "Enlarge it or remove other files, but no manifests: a restore needs them." + page
	}
	return "Enlarge it, or run `mqhk archive prune {target}` to see which copies can be deleted, and repeat it with --apply. Do not delete copies by hand." + page
}
