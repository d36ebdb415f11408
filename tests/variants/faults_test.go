package variants

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/sim/variant"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/internal/testutil/varianttest"
)

// These are real faults that resemble a variant.
const (
	mediaPointStuck     = "media-point-stuck"
	archlogNeverShown   = "archlog-never-shown"
	archivingNeverShown = "archiving-never-shown"
	archlogAlwaysBlank  = "archlog-always-blank"
	imagesUnlisted      = "images-unlisted"
	imagesOfQueuesFail  = "images-of-queues-fail"
)

func init() {
	replace := func(pattern, replacement string) func(*variant.Reply) {
		re := regexp.MustCompile(pattern)
		return func(reply *variant.Reply) { reply.Body = re.ReplaceAllString(reply.Body, replacement) }
	}
	variant.Layouts[mediaPointStuck] = replace(`MEDIALOG\(S\d+`, "MEDIALOG(S0000000")
	variant.Layouts[archlogNeverShown] = replace(`ARCHLOG\(.*?\)`, "")
	variant.Layouts[archivingNeverShown] = replace(`ARCH(LOG|SZ)\(.*?\)`, "")
	variant.Layouts[archlogAlwaysBlank] = replace(`ARCHLOG\(.*?\)`, "ARCHLOG( )")
	variant.Layouts[imagesUnlisted] = replace(`Media image for .*\n`, "")
	variant.Layouts[imagesOfQueuesFail] = func(reply *variant.Reply) {
		if strings.Contains(reply.Request, "-t qlocal") {
			reply.Stderr = "AMQ7467I: The oldest log file.\nAMQ7083E: A resource problem.\n"
			reply.ExitCode = 131
		}
	}
}

// newFaultySite returns a site after a day's work.
func newFaultySite(t *testing.T, management string, names ...variant.Name) linuxSite {
	t.Parallel()
	var variants []varianttest.Variant
	for _, name := range names {
		variants = append(variants, varianttest.Variant{Name: name})
	}
	s := newLinuxSite(newSite(t, variants), "conservative", "--secondaries", "20", "--management", management)
	s.must(s.sim("advance", "24h"))
	return s
}

func TestImagesThatNeverMoveThePoint(t *testing.T) {
	testrun.Integration(t)
	s := newFaultySite(t, "manual", mediaPointStuck)
	s.expectOnly(s.run("--apply"))
	if output := s.must(s.mqhk("run", "--apply")); strings.Contains(output, "rcdmqimg") {
		t.Errorf("the images are recorded again before a checkpoint:\n%s", output)
	}
	s.must(s.sim("advance", "24h"))
	s.expectAlarm("images", s.run("--apply"), finding.ImagesNotRecorded)
	s.expectAlarm("images", s.run(), finding.ImagesNotRecorded)
}

func TestPartOfTheImagesFails(t *testing.T) {
	testrun.Integration(t)
	s := newFaultySite(t, "manual", variant.ImagesStopAtSkipped, imagesOfQueuesFail)
	report := s.run("--apply")
	s.expectAlarm("images", report, finding.ImagesNotRecorded)
	if text := fmt.Sprint(alarms(report)); !strings.Contains(text, "AMQ7083E: A resource problem. (exit code 131)") {
		t.Errorf("the cause is not named: %s", text)
	}
}

// Neither the output nor MEDIALOG shows that the image of a deep queue was recorded.
func TestNoImageIsRecordedTwice(t *testing.T) {
	testrun.Integration(t)
	s := newFaultySite(t, "manual", variant.ImagesReportSkipped, imagesUnlisted, mediaPointStuck)
	s.addDeepQueue()
	before := s.log().Extents
	s.run("--apply")
	if written := s.log().Extents - before; written < 7 || written > 10 {
		t.Errorf("an image of 8 extents has filled %d", written)
	}
}

func TestArchlogOmittedWhileExtentsWait(t *testing.T) {
	testrun.Integration(t)
	for _, fault := range []variant.Name{archlogNeverShown, archivingNeverShown, archlogAlwaysBlank} {
		t.Run(string(fault), func(t *testing.T) {
			s := newFaultySite(t, "archive", fault)
			s.check(s.control("rcdmqimg", "-m", "QM1", "-t", "all", "*"))
			s.expectAlarm("archiving", s.run(), finding.ResponseInvalid)
		})
	}
}

func TestAllHeadersOverwrittenWithZeros(t *testing.T) {
	testrun.Integration(t)
	s := newFaultySite(t, "manual")
	for _, extent := range s.files("log/QM1/active/S*") {
		content, err := os.ReadFile(extent)
		s.check(err)
		clear(content[:4096])
		s.check(os.WriteFile(extent, content, 0))
	}
	s.expectAlarm("zeros", s.run(), finding.SegmentDamaged)
}
