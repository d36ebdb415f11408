package variants

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/multisim"
	"github.com/mqhk/mqhk/core/sim/variant"
)

var multiplatformsKinds = []kind{
	{"manual", mq.Multiplatforms, playManualLog},
	{"archive", mq.Multiplatforms, playArchiveLog},
	{"circular", mq.Multiplatforms, playCircularLog},
	{"deep-queue", mq.Multiplatforms, playDeepQueue},
}

// linuxSite has the queue manager QM1, with extents of 256 KiB, and a store.
type linuxSite struct{ *site }

func newLinuxSite(base *site, policy string, flags ...string) linuxSite {
	s := linuxSite{base}
	s.must(s.sim(append([]string{"init", "QM1", "--platform", "multiplatforms", "--pages", "64", "--file-system", "1GiB"}, flags...)...))
	s.check(os.Mkdir(s.path("vault"), 0o700))
	s.configure("site.hcl",
		`queue_manager "QM1" {`, `platform = "multiplatforms"`, `ha_cluster = true`, fmt.Sprintf("zone = %q", zone),
		`connection "sim" { estate = "../estate" }`, "}",
		`store "vault" {`, `kind = "directory"`, `path = "../vault"`, "same_filesystem = true", "}")
	s.setPolicy(policy, "")
	s.must(s.sim("mqsc", "QM1", "DEFINE QLOCAL(CACHE) IMGRCOVQ(NO)"))
	s.must(s.sim("fault", "QM1", "old-diagnostics"))
	s.startWorkload("QM1", 150)
	s.run()
	return s
}

func (s linuxSite) setPolicy(bundled, settings string) {
	s.configure("policy.hcl", `policy "nightly" {`, `recovery_window = "0s"`, fmt.Sprintf("extends = %q", bundled), `mode = "apply"`,
		`task "archive" "extents" {`, `store = "vault"`, settings, "}", "}")
}

// nights runs some nights. After each, no extent is left from before it or, if MQ waits for
// a checkpoint, from before the previous night.
func (s linuxSite) nights(count int) {
	var ends []string
	for night := range count {
		s.must(s.sim("advance", "24h"))
		ends = append(ends, s.log().Current)
		s.expectOnly(s.run("--apply"))
		s.expectOK()
		delay := 0
		if s.has(variant.ImagesAwaitCheckpoint) || s.has(variant.ReleaseAtCheckpoint) || s.has(variant.ImagesByLogManagement) {
			delay = 1
		}
		if night >= delay && ends[night] != "" {
			oldest := filepath.Base(s.files("log/QM1/active/S*")[0])
			s.expectDone("images", s.log().Media >= ends[night-delay], "MEDIALOG is %s after the nights %s", s.log().Media, ends)
			s.expectDone("deletion", oldest >= ends[night-delay], "%s is left after the nights %s", oldest, ends)
		}
	}
	s.expectDone("diagnostics", len(s.files("trace/*")) == 0, "old traces are left")
	_, err := s.mqhk("archive", "restore", "QM1", "--document", "configuration@1", "--to", s.t.TempDir())
	s.expectDone("configuration", err == nil, "%v", err)
}

func playManualLog(base *site) {
	s := newLinuxSite(base, "fast-startup", "--secondaries", "20")
	s.nights(3)

	// Without images, media recovery needs the store.
	s.setPolicy("fast-startup", "config { record_images = false }")
	s.must(s.sim("advance", "24h"))
	s.run("--apply")
	s.setPolicy("fast-startup", "")
	s.expectRecovery("QM1", s.damage, func() error {
		s.expectDone("archiving", s.recreate() != nil, "media recovery needs no archived extent")
		s.check(s.control("endmqm", "-i", "QM1"))
		s.expectAlarm("status", s.run(), finding.QueueManagerNotRunning)
		_, err := s.mqhk("archive", "restore", "QM1", "--needed")
		s.expectDone("restore", err == nil, "%v", err)
		s.check(s.control("strmqm", "QM1"))
		if err != nil {
			s.must(s.mqhk("archive", "restore", "QM1", "--needed"))
		}
		return s.recreate()
	})
	if s.has(variant.ReuseUnderManual) { // the restore has placed a hold, which MQ might not respect
		s.expectOnly(s.run("--apply"), finding.OthersMayDelete)
	} else {
		s.expectOnly(s.run("--apply"))
	}

	s.startWorkload("QM1", 150)
	s.must(s.sim("advance", "24h"))
	needed := s.files("log/QM1/active/" + s.log().Media)[0]
	s.check(os.WriteFile(needed, make([]byte, 264<<10), 0))
	s.expectAlarm("zeros", s.run(), finding.SegmentDamaged)
}

func playArchiveLog(base *site) {
	if base.has(variant.ExtentChanges) {
		playChangingExtent(base)
		return
	}
	s := newLinuxSite(base, "conservative", "--secondaries", "20", "--management", "archive")
	s.nights(3)
	copies, err := filepath.Glob(s.path("vault/*/*S0*.zst"))
	s.check(err)
	_, completed, err := mq.ParseExtent(s.log().Current)
	s.check(err)
	s.expectDone("archiving", len(copies) == completed, "%d of %d extents have a copy", len(copies), completed)
	s.must(s.sim("advance", "8h"))
	s.expectRecovery("QM1", s.damage, s.recreate)
	s.expectOnly(s.run("--apply"))
	s.expectOK()
}

// An open unit of work makes a restart need the extents that the first night archives.
func playChangingExtent(base *site) {
	s := newLinuxSite(base, "conservative", "--secondaries", "20", "--management", "archive")
	s.must(s.sim("advance", "1h"))
	unit := s.openUnit()
	s.must(s.sim("advance", "24h"))
	s.run("--apply")
	s.must(s.sim("fault", "QM1", "end-unit", unit, "commit"))
	s.must(s.sim("advance", "24h"))
	if s.has(variant.ImagesByLogManagement) {
		// MQ has removed the changed extents since the last run, so only the self-test can notice them.
		s.expectOnly(s.run("--apply"), finding.SegmentDamaged)
		s.expectRecovery("QM1", s.damage, s.recreate)
		return
	}
	media := s.log().Media
	report := s.run("--apply")
	s.expectAlarm("archiving", report, finding.SegmentDamaged)
	s.expectOnly(report, finding.SegmentDamaged)
	if len(s.files("log/QM1/active/"+media)) == 0 {
		s.t.Errorf("%s: %s has changed since its copy was made, and is gone", silent, media)
	}
	s.expectRecovery("QM1", s.damage, s.recreate)
}

func playCircularLog(base *site) {
	s := newLinuxSite(base, "conservative", "--log", "circular", "--primaries", "4", "--secondaries", "3")
	s.nights(2)
	s.without(s.files("log/QM1/active/S*")[1], func() { s.expectAlarm("files", s.run(), finding.SegmentMissing) })

	s.expectRecovery("QM1", func() { s.check(s.control("endmqm", "-i", "QM1")) }, func() error {
		s.expectAlarm("status", s.run(), finding.QueueManagerNotRunning)
		s.without(s.files("qmgrs/QM1")[0], func() { s.expectOnly(s.run("--apply")) }) // a passive node
		return s.control("strmqm", "QM1")
	})

	s.openUnit("prepared")
	_, _ = s.sim("advance", "72h") // the applications fail
	s.expectAlarm("active log", s.run(), finding.LogFull)
	s.damage()
}

// The queue DEEP is larger than the active log, and a unit of work has just begun at each run.
func playDeepQueue(base *site) {
	s := newLinuxSite(base, "conservative", "--primaries", "4", "--secondaries", "2")
	s.addDeepQueue()
	s.must(s.sim("advance", "24h"))
	unit := s.openUnit()
	report := s.run()
	s.expectOnly(report)
	s.must(s.sim("fault", "QM1", "end-unit", unit, "commit"))

	if !s.has(variant.LargeImageSucceeds) {
		report := s.run("--apply")
		s.expectAlarm("images", report, finding.ImagesNotRecorded)
		s.expectOnly(report, finding.ImagesNotRecorded, finding.ActionFailed, finding.NewProbe)
		s.expectRecovery("QM1", s.damage, s.recreate)
		return
	}
	s.nights(2)
	s.expectRecovery("QM1", s.damage, s.recreate)
}

func (s linuxSite) damage() {
	s.must(s.sim("workload", "QM1", "stop"))
	s.must(s.sim("fault", "QM1", "damage", "REPORTS"))
	s.expectAlarm("damage", s.run(), finding.ObjectDamaged)
	s.run("--apply")
}

func (s linuxSite) recreate() error {
	return s.control("rcrmqobj", "-m", "QM1", "-t", "qlocal", "REPORTS")
}

// openUnit returns the number of a new unit of work.
func (s linuxSite) openUnit(args ...string) string {
	output := s.must(s.sim(append([]string{"fault", "QM1", "open-unit", "ORDERS"}, args...)...))
	return regexp.MustCompile(`work (\d+)`).FindStringSubmatch(output)[1]
}

// without calls check while a file or directory is missing.
func (s linuxSite) without(path string, check func()) {
	s.check(os.Rename(path, s.path("moved")))
	check()
	s.check(os.Rename(s.path("moved"), path))
}

func (s linuxSite) control(argv ...string) error {
	_, err := s.sim(append([]string{"control", "--"}, argv...)...)
	return err
}

func (s linuxSite) log() (status multisim.LogStatus) {
	s.withEstate(func(e *sim.Estate) { status = e.MultiManager("QM1").LogStatus() })
	return status
}

func (s linuxSite) files(pattern string) []string {
	files, err := filepath.Glob(s.path("estate/systems/SYS1/var/mqm/" + pattern))
	s.check(err)
	return files
}

// addDeepQueue adds 2 MB of messages.
func (s linuxSite) addDeepQueue() {
	s.must(s.sim("mqsc", "QM1", "DEFINE QLOCAL(DEEP) DEFPSIST(YES)"))
	s.withEstate(func(e *sim.Estate) {
		messages := strings.Repeat(strings.Repeat("x", 50_000)+"\n", 40)
		_, err := e.Control(s.t.Context(), "QM1", []string{"amqsput", "DEEP", "QM1"}, []byte(messages))
		s.check(err)
	})
}
