package monitor_test

import (
	"slices"
	"testing"

	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/core/finding"
)

func group(findings ...finding.Finding) [][]finding.Finding {
	return monitor.GroupByCause(findings, func(f finding.Finding) finding.Finding { return f })
}

func about(code finding.Code, object string) finding.Finding {
	return finding.New(code, "%s %s", code, object).About(object)
}

func warning(code finding.Code, object string) finding.Finding {
	return about(code, object).WithSeverity(finding.Warning)
}

func critical(code finding.Code, object string) finding.Finding {
	return about(code, object).WithSeverity(finding.Critical)
}

func TestGroupingHidesNothingWorse(t *testing.T) {
	outages := []finding.Code{finding.QueueManagerNotRunning, finding.LogFull, finding.DiskFilling, finding.ObjectDamaged,
		finding.SegmentMissing, finding.StructureFailed, finding.DataSetFull, finding.RecoverWouldFail}
	catalog := finding.Catalog()
	for _, object := range []string{"", finding.GroupMembers} {
		for _, a := range catalog {
			for _, b := range catalog {
				minor := warning(a.Code, object)
				major := critical(b.Code, object)
				got := group(minor, major)
				if !slices.Equal(slices.Concat(got...), []finding.Finding{major, minor}) {
					t.Fatalf("want the critical finding and then the warning, got %v", got)
				}
				if a.Code != b.Code && slices.Contains(outages, a.Code) && len(got) != 2 {
					t.Errorf("%s is listed under %s", a.Code, b.Code)
				}
			}
		}
	}
}

func TestIndependentProblemsStayApart(t *testing.T) {
	for _, pair := range [][]finding.Finding{
		{about(finding.StructureFailed, "APP1"), about(finding.StructureFailed, "APP2")},
		{about(finding.StructureFailed, "APP1"), about(finding.BackupUnusable, "APP10")},
		{about(finding.StructureError, "APP1/QM01").WithSeverity(finding.Critical), about(finding.StructureError, "APP1").WithUsage(91)},
		{about(finding.QueueManagerNotRunning, "QM01"), about(finding.NotChecked, "APP1/QM02")},
		{about(finding.QueueManagerNotRunning, ""), about(finding.NotChecked, "/var/mqm/errors")},
		{about(finding.QueueManagerNotRunning, ""), about(finding.ResponseInvalid, "")},
		{about(finding.NoResponse, finding.GroupMembers), about(finding.TaskFailed, "archive verify")},
		{about(finding.NoResponse, finding.GroupMembers), about(finding.BackupUnusable, "QM01")},
		{about(finding.NoResponse, "backups"), about(finding.NotChecked, "console messages")},
		{about(finding.QueueManagerNotRunning, "QM01"), about(finding.NoBackupMember, "QMBK")},
		{about(finding.NoBackupMember, "QMBK"), about(finding.BackupLate, finding.PageSets)},
		{about(finding.SegmentMissing, "QM01"), about(finding.LogGap, "QM02")},
		{critical(finding.RecoveryPointMissing, "QM01"), warning(finding.NotChecked, "")},
		{critical(finding.DataSetFull, "APP1/QM01"), warning(finding.StructureError, "APP2")},
		{critical(finding.StructureError, "APP1/QM01"), critical(finding.StructureError, "APP1")},
		{critical(finding.StructureFailed, "APP1"), critical(finding.StructureFailed, "APP10")},
		{critical(finding.LogFull, "QM01"), warning(finding.LogFilling, "")},
		{critical(finding.LogError, "QM01"), critical(finding.LogError, "QM01").About("QM02")},
		{finding.New(finding.LogError, "same"), finding.New(finding.LogFull, "same")},
		{about(finding.ActionFailed, "APP1"), about(finding.ActionFailed, "APP2")},
		{critical(finding.RecoveryPointMissing, finding.Authority), critical(finding.NotChecked, "")},
		{critical(finding.QueueManagerNotRunning, ""), critical(finding.NotChecked, "")},
		{critical(finding.DataSetFull, "APP1/QM01"), critical(finding.StructureError, "APP1/QM01")},
		{critical(finding.DataSetFull, "APP1/QM01"), warning(finding.ExpansionFailed, "APP1/QM01").WithRemedy("Another step.")},
		{critical(finding.StructureError, "APP1/QM01"), warning(finding.StructureError, "APP2")},
		{finding.New(finding.LogError, "CSQJ004I").About("QM01"), finding.New(finding.LogError, "CSQJ151I").About("QM01")},
	} {
		if got := group(pair...); len(got) != 2 {
			t.Errorf("want two problems, got %v", got)
		}
	}
}

func TestEffectFollowsItsCause(t *testing.T) {
	for _, pair := range [][]finding.Finding{
		{critical(finding.LogFull, finding.ActiveLog), critical(finding.LogFilling, "")},
		{critical(finding.RecoveryPointMissing, finding.Authority), warning(finding.NotChecked, "")},
		{critical(finding.StructureFailed, "APP1"), warning(finding.StructureFailed, "APP1/QM01")},
		{critical(finding.DataSetFull, "APP1/QM01"), warning(finding.StructureError, "APP1/QM01")},
		{critical(finding.DataSetFull, "APP1/QM01"), warning(finding.DataSetCapacityLow, "APP1/QM01")},
		{critical(finding.DataSetFull, "APP1/QM01"), warning(finding.DataSetFull, "APP1/QM01")},
		{critical(finding.StructureError, "APP1").WithUsage(100), warning(finding.StructureError, "APP1").WithUsage(91)},
		{critical(finding.QueueManagerNotRunning, "QM01"), warning(finding.NotChecked, "APP1/QM01")},
		{critical(finding.StructureError, "APP1/QM01"), warning(finding.StructureError, "APP1")},
		{critical(finding.ResponseInvalid, finding.GroupMembers), critical(finding.NoResponse, "")},
		{critical(finding.TaskFailed, "").About("p/a"), warning(finding.TaskFailed, "").About("p/b")},
	} {
		if got := group(pair[1], pair[0]); len(got) != 1 || !slices.Equal(got[0], pair) {
			t.Errorf("want the one problem %v, got %v", pair, got)
		}
	}
}
