package variants

import (
	"path/filepath"
	"testing"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/internal/testutil/varianttest"
)

// "mqhk selftest TARGET" passes under each variant that mqhk handles.
func TestSelftestOfTarget(t *testing.T) {
	testrun.Integration(t)
	if !*eachFlag {
		testrun.NightlyOnly(t, "it needs a site for each variant; or add -each")
	}
	for platform, variants := range varianttest.Table {
		for _, v := range variants {
			if !v.IsHarmless() {
				continue
			}
			t.Run(string(v.Name), func(t *testing.T) {
				t.Parallel()
				newSite(t, []varianttest.Variant{v}).selftestTarget(platform)
			})
		}
	}
}

func (s *site) selftestTarget(platform mq.Platform) {
	name := "QM1"
	switch platform {
	case mq.ZOS:
		name = "QSG1"
		s.must(s.sim("init", name, "--configure", "--platform", "zos", "--members", "QM01", "--backup-member", "QMBK"))
		s.must(s.sim("mqsc", "QM01", "DEFINE QLOCAL(SHARED) QSGDISP(SHARED) CFSTRUCT(APP1)", "ARCHIVE LOG"))
		s.must(s.sim("fault", "QM01", "spike", "SHARED", "2", "1"))
		s.must(s.sim("mqsc", "QMBK", "BACKUP CFSTRUCT(*)"))
	case mq.IBMi:
		s.must(s.sim("init", name, "--configure", "--threshold", "512KiB"))
		s.startWorkload(name, 2000)
	case mq.Multiplatforms:
		s.must(s.sim("init", name, "--configure", "--platform", "multiplatforms", "--pages", "64"))
		s.startWorkload(name, 2000)
	}
	s.must(s.sim("advance", "2h"))
	if output, err := s.mqhk("selftest", name, "-o", filepath.Join(s.t.TempDir(), "bundle.zip")); err != nil {
		s.t.Errorf("%s:\n%s", falseAlarm, output)
	}
}
