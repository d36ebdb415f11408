package variants

import (
	"archive/zip"
	"encoding/json"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim/variant"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/internal/testutil/varianttest"
)

// unnamedVariants are those that the self-test cannot observe; see docs/guides/selftest.md.
var unnamedVariants = variant.Set{
	variant.LargeImageFails, // as without a variant
	variant.EarlyRollback,   // needs an open unit of work
	variant.ImagesByLogManagement, variant.UnitTimesInUTC, variant.TracesNumbered, "log-use-capped", "passive-node-ended",
	"prompt-omitted", "prompt-on-stderr", "prompt-without-newline", varianttest.DumpNeedsTerminal,
}

// harmfulVariants have the check that must fail first.
var harmfulVariants = map[variant.Name]string{
	variant.ExtentChanges:   "conservative/extents-unchanged",
	variant.MedialogTooLate: "conservative/recover",
	variant.ReclogTooLate:   "crash/restart",
}

// The script selftest_simulator has the run without variants, and those with wrong recovery points.
func TestSelftestUnderAllVariants(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	var groups [][]varianttest.Variant
	for _, v := range varianttest.Table[mq.Multiplatforms] {
		fits := func(group []varianttest.Variant) bool {
			return !slices.ContainsFunc(group, func(other varianttest.Variant) bool {
				needsDamage := other.Name == variant.DamagedQueueListed || other.Name == variant.DumpFailsOnDamage
				return v.Contradicts(other) || needsDamage && v.Name == variant.RecoveryAtStart
			})
		}
		switch i := slices.IndexFunc(groups, fits); {
		case harmfulVariants[v.Name] != "", unnamedVariants.Has(v.Name):
		case i >= 0:
			groups[i] = append(groups[i], v)
		default:
			groups = append(groups, []varianttest.Variant{v})
		}
	}
	for i, group := range groups {
		testSelftest(t, fmt.Sprint(i+1), group...)
	}
}

// After a clean end, a restart reads no old extent, and cannot show that one is missing.
func TestSelftestSeesLateReclogDespiteCleanEnd(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	both := slices.DeleteFunc(slices.Clone(varianttest.Table[mq.Multiplatforms]), func(v varianttest.Variant) bool {
		return v.Name != variant.ReclogTooLate && v.Name != variant.PreemptiveEndIsClean
	})
	testSelftest(t, "both", both...)
}

func TestSelftestUnderEachVariant(t *testing.T) {
	testrun.Integration(t)
	if !*eachFlag {
		testrun.NightlyOnly(t, "TestSelftestUnderAllVariants has them together; or add -each")
	}
	testSelftest(t, "none")
	for _, v := range varianttest.Table[mq.Multiplatforms] {
		testSelftest(t, string(v.Name), v)
	}
}

func testSelftest(t *testing.T, name string, variants ...varianttest.Variant) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		s := commandSite{newSite(t, variants)}
		s.selftestTarget(mq.Multiplatforms)
		s.install()
		s.selftestInstallation()
	})
}

func (s commandSite) selftestInstallation() {
	s.must(s.control("endmqm -i QM1")) // which makes each command faster
	output, _ := s.mqhk("selftest", "--bin", s.path("bin"), "--yes", "--format", "json", "-o", s.path("bundle.zip"))
	var printed, bundled struct {
		Checks   []struct{ Name, Outcome, Detail string }
		Variants variant.Set
	}
	s.check(json.Unmarshal([]byte(output), &printed))
	bundle, err := zip.OpenReader(s.path("bundle.zip"))
	s.check(err)
	defer bundle.Close()
	content, err := fs.ReadFile(bundle, "results.json")
	s.check(err)
	s.check(json.Unmarshal(content, &bundled))

	var want variant.Set
	var wantFailure string
	for _, v := range s.variants {
		wantFailure += harmfulVariants[v.Name]
		if !unnamedVariants.Has(v.Name) {
			want = append(want, v.Name)
		}
	}
	slices.Sort(want)
	if !slices.Equal(printed.Variants, want) || !slices.Equal(bundled.Variants, want) {
		s.t.Errorf("the self-test names %s, and its bundle %s; want %s", printed.Variants, bundled.Variants, want)
	}
	var failure, detail string
	for _, c := range printed.Checks {
		_, step, _ := strings.Cut(c.Name, "/")
		mustPass := slices.Contains([]string{"recover", "restart", "large-image", "images-temporary", "password"}, step)
		isAboutUser := strings.Contains(c.Detail, "is not a member of mqm") && !strings.Contains(c.Detail, "\n") // who runs this test
		if c.Outcome == "failed" && !isAboutUser || mustPass && c.Outcome != "ok" {
			failure, detail = c.Name, c.Detail
			break
		}
	}
	if failure != wantFailure {
		s.t.Errorf("the first failure is %q, want %q: %s", failure, wantFailure, detail)
	}
	for _, pattern := range []string{"/*/MQHK_*", "/selftest-*"} {
		if left, _ := filepath.Glob(s.path(commandSiteData + pattern)); len(left) > 0 {
			s.t.Errorf("%s: %s are left", notDone, left)
		}
	}
}
