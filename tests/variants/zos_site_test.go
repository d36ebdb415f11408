package variants

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/zossim"
	"github.com/mqhk/mqhk/internal/testutil/servetest"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

var zosKinds = []kind{
	{"group", mq.ZOS, func(s *site) { zosSite{s}.playGroup() }},
	{"rest", mq.ZOS, func(s *site) { zosSite{s}.playREST() }},
}

// zosSite has the group QSG1. Applications use QM01, and QMBK takes the structure backups.
type zosSite struct{ *site }

// playGroup has SMDS, and deletes archive logs.
func (s zosSite) playGroup() {
	s.create(zossim.SMDSSpec{BlockSize: 8 << 10, Primary: 1 << 20})
	s.configureGroup("aggressive", "delete", fmt.Sprintf(`connection "sim" { estate = %q }`, s.path("estate")))
	s.playNights(4, func() {})
	s.recoverAll()
	s.playFaults()
}

// playREST has no SMDS, and migrates archive logs through mqweb and z/OSMF.
func (s zosSite) playREST() {
	s.create(zossim.SMDSSpec{Disabled: true})
	server := servetest.Start(s.t, s.path("estate"))
	login := fmt.Sprintf("url = %q\nuser = %q\npassword = file(%q)\nca_file = %q", server.URL, server.User, server.PasswordFile, server.CAFile)
	s.configureGroup("fast-startup", "migrate", `connection "mqweb" {`, login, `}`, `connection "zosmf" {`, login, `bsds = ["MQ.*.BSDS01"]`, `}`)
	s.playNights(2, func() { // mqhk would wait for a backup of its own in real time
		s.mqsc("QM01", "BACKUP CFSTRUCT(*)")
		s.must(s.sim("advance", "5m"))
	})
	s.recoverAll()
	s.withEstate(func(e *sim.Estate) { // as the collector does; a run has no need to
		_, err := e.Query(s.t.Context(), mq.Query{Language: mq.MQSC, QueueManager: "QSG1", Text: "DISPLAY CFSTATUS(*) TYPE(SMDS)"})
		s.check(err)
	})
}

func (s zosSite) create(smds zossim.SMDSSpec) {
	spec := zossim.Spec{
		Name: "QSG1", Members: []string{"QM01"}, BackupMember: "QMBK", LogSize: 256 << 10, ActiveLogs: 4, Retention: 3, SMDS: smds,
	}
	s.withEstate(func(e *sim.Estate) { s.check(e.Add(s.t.Context(), sim.ZOS{Spec: spec})) })
	s.mqsc("QM01", "ALTER CFSTRUCT(APP1) CFCONLOS(TOLERATE) RECAUTO(NO)", "DEFINE QLOCAL(SHARED) QSGDISP(SHARED) CFSTRUCT(APP1)", "DEFINE QLOCAL(PRIVATE)")
	s.mqsc("QMBK", "BACKUP CFSTRUCT(*)")
}

func (s zosSite) configureGroup(strategy, operation string, connections ...string) {
	s.configure("site.hcl", `sharing_group "QSG1" {`, `members = ["QM01", "QMBK"]`, `backup_queue_manager = "QMBK"`,
		fmt.Sprintf("zone = %q", zone), strings.Join(connections, "\n"), `}`)
	s.configure("policy.hcl", `policy "site" {`, `mode = "apply"`,
		`task "cfbackup" "structures" {`, `targets = ["zos/*"]`, `config { interval = "24h" }`, `}`,
		`task "smdsexpand" "smds" {`, `targets = ["zos/*"]`, `}`,
		`task "archive" "logs" {`, `targets = ["zos/*"]`, `config { page_set_generations = 1 }`,
		fmt.Sprintf("strategy = %q\nallow = [\"%s-archive-logs\"]", strategy, operation), `}`, `}`)
}

func (s zosSite) mqsc(member string, commands ...string) {
	s.t.Helper()
	for _, command := range commands {
		s.must(s.sim("mqsc", member, command))
	}
}

// work puts messages, and switches logs until only an archive log has them.
func (s zosSite) work() {
	s.must(s.sim("fault", "QM01", "spike", "SHARED", "2", "1"))
	s.must(s.sim("fault", "QM01", "spike", "PRIVATE", "2", "1"))
	s.mqsc("QM01", slices.Repeat([]string{"ARCHIVE LOG"}, 4)...)
}

func (s zosSite) playNights(nights int, beforeApply func()) {
	s.work()
	for night := range nights {
		s.check(os.RemoveAll(s.path("page-sets")))
		_, noteErr := s.mqhk("note", "pageset-backup", "QSG1")
		s.must(s.sim("fault", "QSG1", "backup", s.path("page-sets")))
		s.work()
		s.must(s.sim("advance", "24h"))
		if night == 0 {
			s.run() // the first run changes nothing
		}
		before := s.must(s.sim("mqsc", "QMBK", "DISPLAY CFSTATUS(APP1) TYPE(BACKUP)"))
		beforeApply()
		s.expectOnly(s.run("--apply"))
		after := s.must(s.sim("mqsc", "QMBK", "DISPLAY CFSTATUS(APP1) TYPE(BACKUP)"))
		s.expectDone("structure backups", after != before, "night %d has no backup", night)
		s.expectDone("archive logs", noteErr == nil || night == 0 && harness.IsEarlyNote(noteErr.Error()), "%v", noteErr)
	}
	s.expectOK()
	s.withEstate(func(e *sim.Estate) {
		catalog, err := e.Group("QSG1").Catalog()
		s.check(err)
		copies := slices.DeleteFunc(catalog.NonVSAM, func(entry idcams.NonVSAM) bool {
			return entry.Migrated() || !strings.Contains(entry.Name, "QM01") || !strings.HasSuffix(entry.Name, ".A0000001")
		})
		s.expectDone("archive logs", len(copies) < 2, "both copies of the first archive log are still on disk")
	})
	s.expectRecordedWarnings()
}

// expectRecordedWarnings checks that the remedy's transcript shows what was not understood.
func (s zosSite) expectRecordedWarnings() {
	if len(s.warned) == 0 {
		return
	}
	s.must(s.mqhk("target", "record", "--target", "QSG1", "--anonymise", "-o", s.path("reply.mqt")))
	output, err := s.mqhk("plan", "--transcript", s.path("reply.mqt"), "--format", "json")
	for reply := range s.warned {
		s.expectDone("bug report", strings.Contains(output, reply+" is not understood"), "the transcript lacks %s: %v", reply, err)
	}
}

func (s zosSite) recoverAll() {
	s.work()
	s.expectRecovery("QM01", func() {
		s.must(s.sim("fault", "QSG1", "fail-structure", "APP1"))
		s.expectAlarm("failed structure", s.run(), finding.StructureFailed)
		s.must(s.sim("fault", "QM01", "crash"))
		s.must(s.sim("fault", "QM01", "restore", s.path("page-sets"), "data"))
	}, func() error {
		_, err := s.sim("mqsc", "QM01", "START QMGR\nRECOVER CFSTRUCT(APP1)")
		return err
	})
}

func (s zosSite) playFaults() {
	s.mqsc("QM01", "ALTER CFSTRUCT(APP1) DSEXPAND(NO) DSBUFS(200)")
	s.withEstate(func(e *sim.Estate) {
		group := e.Group("QSG1")
		for group.Status().Structures[0].DataSets[0].PercentUsed < 90 {
			s.check(group.Connect("QM01").Put(s.t.Context(), "SHARED", engine.Message{Body: make([]byte, 70<<10)}))
		}
	})
	s.must(s.sim("fault", "QMBK", "hang-backups"))
	s.mqsc("QMBK", "BACKUP CFSTRUCT(APP1)")
	s.must(s.sim("fault", "QM01", "offline-page-set"))
	s.must(s.sim("fault", "QM01", "stop-offload"))
	s.mqsc("QM01", slices.Repeat([]string{"ARCHIVE LOG"}, 3)...)
	report := s.run()
	s.expectAlarm("full SMDS", report, finding.DataSetFull)
	s.expectAlarm("offline page set", report, finding.ObjectDamaged)
	s.expectAlarm("full log", report, finding.LogFull)
	// The last two say that the running backup hides the previous one.
	s.expectOnly(report, finding.DataSetFull, finding.ObjectDamaged, finding.LogFull, finding.LogError, finding.BackupUnusable, finding.RecoverabilityUnknown)

	s.must(s.sim("fault", "QM01", "lose-connectivity", "APP1"))
	s.expectAlarm("lost connectivity", s.run(), finding.StructureError)
}
