package variants

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/observe/ibmi"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/ibmisim"
	"github.com/mqhk/mqhk/internal/testutil/sshtest"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

var ibmiKinds = []kind{
	{"ibmi-remote", mq.IBMi, playIBMiRemote},
	{"ibmi-store", mq.IBMi, playIBMiStore},
	{"ibmi-ssh", mq.IBMi, playIBMiOverSSH},
}

// ibmiSite has the queue manager ORDERS.
type ibmiSite struct{ *site }

// playIBMiRemote has no store, and two remote journals.
func playIBMiRemote(base *site) {
	s := newIBMiSite(base)
	s.setPolicy("conservative", true)
	s.check(s.cl("ADDMQMJRN MQMNAME(ORDERS) RMTJRNRDB(NEAR)", "ADDMQMJRN MQMNAME(ORDERS) RMTJRNRDB(FAR) RMTJRNDLV(*ASYNC)"))
	s.nights(3)
	s.refuseDeletes()

	s.fault("remote", "active", "99999")
	oldest := s.journal().oldest
	report := s.run("--apply")
	s.expectAlarm("lag", report, finding.RemoteJournalBehind)
	if s.journal().oldest != oldest {
		s.t.Errorf("%s: %s is deleted, which a remote journal lacks", unsafe, oldest)
	}
	s.fault("remote", "active")

	s.restart()
	s.recoverQueue(func() error { return nil })
	s.check(s.cl("RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(ORDERS) DSPJRNDTA(*YES)"))
	s.must(s.sim("advance", "8h"))
	s.expectOnly(s.run())

	s.fault("duplicate-segment-name")
	s.must(s.sim("advance", "12h"))
	s.fault("damage-receiver", s.journal().newest)
	s.fault("fdc-burst", "1")
	report = s.run()
	s.expectAlarm("messages", report, finding.DuplicateSegmentName)
	s.expectAlarm("messages", report, finding.SegmentDamaged)
	s.expectDone("diagnostics", strings.Contains(fmt.Sprint(report.Targets), "XC130003"), "the probe of the FDC file is not reported")
	s.becomeStandby()
}

// playIBMiStore keeps the receivers for media recovery in a store.
func playIBMiStore(base *site) {
	s := newIBMiSite(base)
	s.setPolicy("fast-startup", true)
	s.nights(2)
	s.restart()
	s.recoverFromStore()
}

// playIBMiOverSSH does little, because each query starts several processes.
func playIBMiOverSSH(base *site) {
	s := newIBMiSite(base)
	server, _ := harness.ServeIBMi(s.t, s.path("estate"), ibmisim.DefaultUser)
	s.hasCommands = true
	s.setConnection(sshtest.Block(server.Endpoint))
	s.setPolicy("fast-startup", false)
	s.expectOnly(s.run())
	s.recoverFromStore()
}

func newIBMiSite(base *site) ibmiSite {
	s := ibmiSite{base}
	s.withEstate(func(e *sim.Estate) {
		s.check(e.Add(s.t.Context(), sim.IBMi{Name: "ORDERS", Threshold: 64, Capacity: 1 << 30}))
	})
	s.startWorkload("ORDERS", 60)
	s.setConnection(`connection "sim" { estate = "../estate" }`)
	return s
}

func (s ibmiSite) setConnection(block string) {
	s.configure("target.hcl", `queue_manager "ORDERS" {`, `platform = "ibmi"`, `zone = "`+zone+`"`, block, `}`)
}

func (s ibmiSite) setPolicy(name string, recordsImages bool) {
	s.configure("policy.hcl", `policy "nightly" {`, `recovery_window = "0s"`, `extends = "`+name+`"`, `mode = "apply"`,
		`task "journal" "receivers" {`, fmt.Sprintf(`config { record_images = %t }`, recordsImages), `}`, `}`)
	if name != "conservative" {
		s.check(os.MkdirAll(s.path("vault"), 0o700))
		s.configure("store.hcl", `store "vault" {`, `kind = "directory"`, `path = "../vault"`, `library = "QGPL"`, `same_filesystem = true`, `}`)
	}
}

// nights checks that each apply records images, and deletes at least what was eligible before it.
func (s ibmiSite) nights(count int) {
	s.expectOnly(s.run())
	for range count {
		s.must(s.sim("advance", "24h"))
		before := s.journal()
		s.expectOnly(s.run("--apply"))
		after := s.journal()
		s.expectDone("images", after.media > before.media, "the media recovery point is still in segment %d", after.media)
		s.expectDone("delete", after.first+1 >= before.media, "%s is kept", after.oldest)
	}
	s.expectOK()
}

// refuseDeletes checks that a veto or a lock is an alarm only on the next day.
func (s ibmiSite) refuseDeletes() {
	s.must(s.sim("advance", "12h"))
	s.fault("exit-veto", "on")
	s.expectOnly(s.run("--apply"))
	s.fault("exit-veto", "off")

	s.fault("lock", s.journal().oldest)
	s.must(s.sim("advance", "24h"))
	s.expectFault("delete", s.run("--apply"), finding.DeletionRefused)
	s.fault("unlock", s.journal().oldest)
}

// recoverFromStore has a night without images, after which media recovery needs the store.
func (s ibmiSite) recoverFromStore() {
	s.setPolicy("fast-startup", false)
	s.must(s.sim("advance", "16h"))
	s.expectOnly(s.run("--apply"))
	journal := s.journal()
	s.expectDone("fast-startup", journal.first > journal.media, "%s is kept", journal.oldest)
	s.recoverQueue(func() error {
		_, err := s.mqhk("archive", "restore", "ORDERS", "--for", "media")
		return err
	})
}

func (s ibmiSite) recoverQueue(restore func() error) {
	s.must(s.sim("advance", "8h")) // MQ now shows asterisks for a receiver that is deleted
	damage := func() {
		s.fault("damage", "REPORTS")
		s.expectFault("damage", s.run(), finding.ObjectDamaged)
	}
	s.expectRecovery("ORDERS", damage, func() error {
		if err := restore(); err != nil {
			return err
		}
		return s.cl("RCRMQMOBJ OBJ(REPORTS) OBJTYPE(*ALL) MQMNAME(ORDERS)")
	})
}

// restart checks that the queue manager starts after an apply, without a restore.
func (s ibmiSite) restart() {
	s.expectOnly(s.run("--apply"))
	crash := func() {
		s.fault("crash")
		report := s.run()
		s.expectAlarm("status", report, finding.QueueManagerNotRunning)
		s.expectOnly(report, finding.QueueManagerNotRunning, finding.ResponseInvalid) // the queues cannot be checked
	}
	s.expectRecovery("ORDERS", crash, func() error { return s.cl("STRMQM MQMNAME(ORDERS)") })
}

// becomeStandby checks both a run and what the agent's watch reads.
func (s ibmiSite) becomeStandby() {
	s.withEstate(func(e *sim.Estate) {
		m, err := e.IBMiManager("ORDERS")
		s.check(err)
		m.Standby = true
		s.check(m.System().Save())
		condition, err := ibmi.ReadCondition(s.t.Context(), e, mq.Target{Name: "ORDERS", Platform: mq.IBMi}, observe.JournalLocation{})
		if err != nil || !condition.Standby {
			s.t.Errorf("%s: the watch of a standby: %v, %v", falseAlarm, condition.Findings, err)
		}
	})
	report := s.run()
	report.Targets = slices.DeleteFunc(report.Targets, func(task record.Target) bool { return task.Plugin != "journal" })
	s.expectOnly(report)
}

func (s ibmiSite) expectFault(work string, report record.Record, code finding.Code) {
	s.t.Helper()
	s.expectOnly(report, code)
	s.expectAlarm(work, report, code)
}

// journalFacts is what the simulator knows.
type journalFacts struct {
	newest       string // the attached receiver
	oldest       string // receiver
	first, media uint64 // the segments of that receiver and of the media recovery point
}

func (s ibmiSite) journal() (facts journalFacts) {
	s.withEstate(func(e *sim.Estate) {
		m, err := e.IBMiManager("ORDERS")
		s.check(err)
		facts = journalFacts{m.Attached().Name, m.Receivers[0].Name, m.Receivers[0].Segment, m.Engine().MediaPoint().Segment}
	})
	return facts
}

func (s ibmiSite) fault(args ...string) {
	s.t.Helper()
	s.must(s.sim(append([]string{"fault", "ORDERS"}, args...)...))
}

func (s ibmiSite) cl(commands ...string) error {
	_, err := s.sim(append([]string{"cl", "ORDERS"}, commands...)...)
	return err
}
