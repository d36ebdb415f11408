package ordinary

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/finding"
)

func TestIBMi(t *testing.T) { checkSites(t, 40, generateIBMi) }

func generateIBMi(r *rand.Rand, now time.Time) (healthy, faulty site) {
	s := drawIBMiSite(r, now)
	healthy = s.site()
	fault := oneOf(r, ibmiFaults...)
	fault.inject(r, s)
	faulty = s.site()
	faulty.fault = fault.name
	faulty.alarm = fault.alarm
	return healthy, faulty
}

const ibmiDay = 24 * time.Hour

// ibmiSite is the queue manager ORDERS on IBM i, at the time of the nightly run.
type ibmiSite struct {
	now      time.Time // in the system's zone
	language ibmiLanguage

	thresholdKB    int64
	interval       time.Duration // in which a receiver fills, on average
	receivers      []ibmiReceiver
	lastNumber     int // in the name of the attached receiver
	lastSequence   int64
	sizeOption     string // RCVSIZOPT
	systemDeletes  bool   // DLTRCV
	hiddenReceiver bool   // the user has no authority to the oldest

	// The oldest entries that a media recovery and a restart read, and when MQ published them.
	media, restart, published time.Time
	isStopped                 bool

	lastSave     time.Time // of all receivers; zero if the site does not save them
	showsPartial bool      // a receiver that was saved while attached has the status SAVED
	waitsForSave bool      // the policy keeps a receiver until it is saved

	remotes      []ibmiRemote
	aspBytes     int64
	usedPercent  int64
	queues       []ibmiQueue
	hasFileSizes bool
	connections  int
	units        []time.Time // when each open unit of work began
	operator     []string    // the messages on QSYSOPR
}

type ibmiReceiver struct {
	attach time.Time
	status string // set by a fault: FREED or ibmiDeleted
}

const ibmiDeleted = "deleted"

type ibmiRemote struct {
	state, mode string
	lag         time.Duration
}

type ibmiQueue struct {
	depth, bytes int64
	isDamaged    bool
}

// ibmiLanguage has the translated texts. Message IDs, keywords and substituted values are the
// same in every language.
type ibmiLanguage struct{ name, details, point, date, about string }

// IBM MQ, "National language versions for IBM i".
var ibmiLanguages = []ibmiLanguage{
	{"English", "Display details.", "Journal information.", "01/02/06", "Object %s in library %s."},
	{"German", "Details anzeigen.", "Journalinformationen für den Warteschlangenmanager.", "02.01.06", "Objekt %s in Bibliothek %s."},
	{"French", "Affichage des détails.", "Informations du journal.", "02/01/06", "Objet %s de la bibliothèque %s."},
	{"Japanese", "内容を表示します。", "ジャーナル情報。", "06/01/02", "ライブラリー%[2]sのオブジェクト%[1]s。"},
}

// drawIBMiSite draws a healthy site. The sources are topics of the documentation of IBM MQ and
// IBM i. A range without a source is one that IBM leaves to the site.
func drawIBMiSite(r *rand.Rand, now time.Time) *ibmiSite {
	s := &ibmiSite{now: now, language: oneOf(r, ibmiLanguages...)}
	s.drawJournal(r)
	s.drawWork(r)

	// "Backups of IBM MQ for IBM i data". The save of a library includes the attached receiver
	// ("Saving journals and journal receivers").
	if chance(r, 60) {
		s.lastSave = s.now.Add(-between(r, time.Hour, ibmiDay))
		s.showsPartial = chance(r, 50)
		s.waitsForSave = chance(r, 40)
	}

	// "ADDMQMJRN (Add Queue Manager Journal)": *SYNC or *ASYNC. Only the latter can be behind
	// ("Synchronous and asynchronous delivery mode for remote journals").
	for range oneOf(r, 0, 0, 1, 1, 2) {
		remote := ibmiRemote{state: "ACTIVE", mode: oneOf(r, "*SYNC", "*ASYNC")}
		if remote.mode == "*ASYNC" {
			remote.lag = between(r, 10*time.Millisecond, 2*time.Minute)
		}
		s.remotes = append(s.remotes, remote)
	}

	// "Changing the storage threshold for the system auxiliary storage pool": the system warns at
	// 90%, and QSTGLOWLMT is 5% free. The ASP is shared with the database, so it is much larger
	// than the journal.
	s.aspBytes = max(between[int64](r, 500e9, 100e12), 20*int64(len(s.receivers))*s.thresholdKB<<10)
	s.usedPercent = oneOf(r, 85, 85, 89, 30+r.Int64N(55))

	// "Work with messages on the journal message queue": these are routine, or about other journals.
	s.tell("CPF7020", "INFORMATIONAL", s.name(len(s.receivers)-2), "QMORDERS")
	if chance(r, 50) { // the exit program of a replication product keeps a receiver
		s.tell("CPI70E6", "INFORMATIONAL", "APPRCV0417", "APPLIB")
	}
	if chance(r, 10) {
		s.tell(oneOf(r, "CPI70E3", "CPI70E5"), "INFORMATIONAL", oneOf(r, "APPJOURNAL", "AMQAJRN"), "OTHERLIB")
	}
	return s
}

func (s *ibmiSite) drawJournal(r *rand.Rand) {
	// "CRTMQM (Create Message Queue Manager)": THRESHOLD is 100,000 KB by default and at least.
	// "Create Journal Receiver (CRTJRNRCV)" has a default of 1,500,000 KB.
	s.thresholdKB = oneOf(r, 100_000, 100_000, between[int64](r, 100_000, 1_500_000))
	s.interval = oneOf(r, between(r, 2*time.Minute, 15*time.Minute), between(r, 15*time.Minute, ibmiDay), between(r, ibmiDay, 30*ibmiDay))
	s.lastNumber = oneOf(r, r.IntN(100_000), r.IntN(300)) // the numbers wrap after 99999

	// "Receiver size options for journals". The system advises a reset near the maximum
	// ("Change Journal (CHGJRN)").
	s.sizeOption = oneOf(r, "*MAXOPT2", "*MAXOPT2", "*MAXOPT1", "*MAXOPT3", "*NONE")
	limits := map[string]int64{"*NONE": 2e9, "*MAXOPT1": 9.5e9, "*MAXOPT2": 9.5e9, "*MAXOPT3": 1e15}
	s.lastSequence = between(r, 1e9, limits[s.sizeOption])

	// "Journal management on IBM i" advises regular images. Most sites record them every night.
	s.receivers = []ibmiReceiver{{attach: s.now.Add(-between(r, time.Minute, s.interval)).Truncate(time.Second)}}
	images := s.now.Add(-oneOf(r, ibmiDay, ibmiDay, between(r, time.Hour, 3*ibmiDay)))
	if s.interval > 3*ibmiDay { // there was no reason for any since the last receiver but one
		images = s.receivers[0].attach.Add(-between(r, time.Hour, s.interval/2))
	}
	s.extendTo(r, images.Add(-between(r, time.Hour, 2*ibmiDay)-s.interval))
	s.media = s.entryAt(images)
}

func (s *ibmiSite) drawWork(r *rand.Rand) {
	// "Journal management on IBM i": MQ publishes the points after images, and after the checkpoint
	// that follows a new receiver. A restart reads from there, or from the start of an open unit.
	s.published = slices.MaxFunc([]time.Time{s.attached(), s.media}, time.Time.Compare).Add(3 * time.Second)
	s.restart = s.published.Add(-time.Second)
	s.connections = between(r, 5, 500)
	for range r.IntN(min(s.connections, 20)) {
		s.units = append(s.units, s.now.Add(-between(r, time.Second, 5*time.Second)))
	}
	age := min(between(r, 10*time.Minute, 3*time.Hour), s.now.Sub(s.media)) // the receivers may not reach further back
	if batch := s.entryAt(s.now.Add(-age)); chance(r, 25) && s.holder(batch) > s.holder(s.media) {
		s.units = append(s.units, batch)
		s.restart = slices.MinFunc([]time.Time{s.restart, batch}, time.Time.Compare)
	}

	// The journal since the last images has every persistent message. MAXDEPTH is 5,000 by default,
	// and often raised ("DEFINE queues"). CURFSIZE is new in 9.1.5 ("DISPLAY QSTATUS").
	s.hasFileSizes = chance(r, 70)
	room := int64(len(s.receivers)-s.holder(s.media)) * s.thresholdKB << 10 / 2
	s.queues = make([]ibmiQueue, between(r, 20, 1000))
	for i := range between(r, 1, 15) {
		size := between[int64](r, 500, 100_000)
		depth := min(oneOf(r, between[int64](r, 1, 5000), between[int64](r, 5000, 5_000_000)), room/size)
		s.queues[i] = ibmiQueue{depth: depth, bytes: depth * size}
		room -= depth * size
	}
}

// extendTo adds older receivers, until one holds the entries of the given time.
func (s *ibmiSite) extendTo(r *rand.Rand, t time.Time) {
	var older []ibmiReceiver
	for attach := s.receivers[0].attach; attach.After(t); {
		attach = attach.Add(-between(r, s.interval/2, s.interval*3/2)).Truncate(time.Second)
		older = append(older, ibmiReceiver{attach: attach})
	}
	slices.Reverse(older)
	s.receivers = append(older, s.receivers...)
}

func (s *ibmiSite) attached() time.Time { return s.receivers[len(s.receivers)-1].attach }

// holder returns the index of the receiver that holds the entries of the given time.
func (s *ibmiSite) holder(t time.Time) int {
	next, _ := slices.BinarySearchFunc(s.receivers, t.Add(1), func(r ibmiReceiver, t time.Time) int { return r.attach.Compare(t) })
	return next - 1
}

// entryAt returns the time of an entry that was written at about t. Receivers have their times in
// whole seconds, so an entry from the second of a change could be in either receiver.
func (s *ibmiSite) entryAt(t time.Time) time.Time {
	if t.Sub(s.receivers[s.holder(t)].attach) < time.Second {
		t = t.Add(time.Second)
	}
	return t.Truncate(time.Millisecond)
}

func (s *ibmiSite) name(i int) string {
	return fmt.Sprintf("AMQA0%05d", (s.lastNumber+100_000+i+1-len(s.receivers))%100_000)
}

func (s *ibmiSite) isSavedCompletely(i int) bool {
	return i+1 < len(s.receivers) && s.lastSave.Truncate(time.Second).After(s.receivers[i+1].attach)
}

// tell adds a message about an object to QSYSOPR.
func (s *ibmiSite) tell(id, kind, object, library string) {
	text := fmt.Sprintf(s.language.about, object, library)
	s.operator = append(s.operator, fmt.Sprintf("QSYS,QSYSOPR,%s,%s,%s,%s,%08X,,%-10s%-10s,", id, kind, text, ibmiTime(s.now.Add(-time.Second)), len(s.operator)+1, object, library))
}

// site returns the transcript, and what the model expects of its plan.
func (s *ibmiSite) site() site {
	result := site{transcript: s.transcript()}
	behind := len(s.receivers) - 1 - s.holder(s.media)
	result.description = fmt.Sprintf("%s, %s: %d receivers, one in %s; images %d receivers and %s ago; ASP %d%% full; remote journals %v; waits for saves: %t",
		s.now, s.language.name, len(s.receivers), s.interval, behind, s.now.Sub(s.media), s.usedPercent, s.remotes, s.waitsForSave)
	if s.waitsForSave { // docs/reference/ibmi.md, "Save the receivers"
		result.tasks = `task "journal" "receivers" { unsaved = "defer" }`
	}

	// "Journal management on IBM i": a receiver is not needed if it is older than both entries. One
	// that a remote journal lacks must stay ("Journal receiver management with remote journals").
	firstNeeded := min(s.holder(s.media), s.holder(s.restart))
	for _, remote := range s.remotes {
		firstNeeded = min(firstNeeded, s.holder(s.now.Add(-remote.lag)))
		if remote.state != "ACTIVE" || strings.HasSuffix(remote.mode, "PEND") {
			firstNeeded = 0
		}
	}
	isRemoteBehind := slices.ContainsFunc(s.remotes, func(r ibmiRemote) bool { return r.lag > 0 })
	for i := 0; i < firstNeeded && (!s.waitsForSave || s.isSavedCompletely(i)); i++ {
		// If the save and the detach are both in the repeated hour, their times do not show that
		// the save is complete. The receiver may then wait for the next save, and so do newer ones.
		firstSave, _ := readings(s.lastSave.Truncate(time.Second))
		_, lastDetach := readings(s.receivers[i+1].attach)
		// The same holds for the last ten minutes, which an asynchronous remote journal may lack.
		firstNow, _ := readings(s.now)
		mayBeUnsent := isRemoteBehind && lastDetach.After(firstNow.Add(-10*time.Minute))
		if s.waitsForSave && !firstSave.After(lastDetach) || mayBeUnsent || result.optional != nil {
			result.optional = append(result.optional, s.name(i))
		} else {
			result.unneeded = append(result.unneeded, s.name(i))
		}
	}

	// The manual promises images when they free two receivers, or one after a week.
	isDue := behind >= 2 || behind == 1 && s.now.Sub(s.media) > 7*ibmiDay+time.Hour
	// Images that free nothing before the next save may wait, if they could take the ASP past 90%.
	largestImages := 2 * int64(behind+1) * s.thresholdKB << 10
	mayWait := s.waitsForSave && largestImages > s.aspBytes/100*(90-s.usedPercent)
	if isDue && !mayWait {
		result.due = []string{"CHGJRN", "RCDMQMIMG"}
	}
	if behind == 0 {
		result.notDue = []string{"CHGJRN", "RCDMQMIMG"}
	}
	return result
}

var ibmiFaults = []struct {
	name   string
	alarm  finding.Code
	inject func(*rand.Rand, *ibmiSite)
}{
	{"a remote journal is not active", finding.RemoteJournalBehind, func(r *rand.Rand, s *ibmiSite) {
		s.remotes = append(s.remotes, ibmiRemote{state: oneOf(r, "INACTIVE", "FAILED", "CTLINACT", "PENDING")})
	}},
	{"a remote journal is catching up", finding.RemoteJournalBehind, func(r *rand.Rand, s *ibmiSite) {
		s.remotes = append(s.remotes, ibmiRemote{state: "ACTIVE", mode: oneOf(r, "*SYNCPEND", "*ASYNCPEND")})
	}},
	{"a remote journal is far behind", finding.RemoteJournalBehind, func(r *rand.Rand, s *ibmiSite) {
		s.remotes = append(s.remotes, ibmiRemote{"ACTIVE", "*ASYNC", between(r, time.Hour, 4*ibmiDay)})
	}},
	{"the ASP is above its threshold", finding.DiskFilling, func(r *rand.Rand, s *ibmiSite) { s.usedPercent = 91 + r.Int64N(9) }},
	{"a needed receiver was deleted", finding.SegmentMissing, func(r *rand.Rand, s *ibmiSite) { s.loseNeeded(r, ibmiDeleted) }},
	{"a needed receiver was saved with STG(*FREE)", finding.SegmentUnreadable, func(r *rand.Rand, s *ibmiSite) { s.loseNeeded(r, "FREED") }},
	{"the user cannot see a receiver", finding.ListIncomplete, func(_ *rand.Rand, s *ibmiSite) { s.hiddenReceiver = true }},
	{"the system deletes receivers", finding.OthersMayDelete, func(_ *rand.Rand, s *ibmiSite) { s.systemDeletes = true }},
	{"the sequence numbers run out", finding.SequenceNearEnd, func(r *rand.Rand, s *ibmiSite) {
		s.sizeOption = "*MAXOPT2"
		s.lastSequence = between[int64](r, 9.6e9, 9_999_999_999)
	}},
	{"the queue manager has ended", finding.QueueManagerNotRunning, func(_ *rand.Rand, s *ibmiSite) { s.isStopped = true }},
	{"a queue is damaged", finding.ObjectDamaged, func(r *rand.Rand, s *ibmiSite) { s.queues[r.IntN(len(s.queues))].isDamaged = true }},
	{"journaling has stopped", finding.LogFull, func(_ *rand.Rand, s *ibmiSite) { s.tell("CPA7090", "INQUIRY", "AMQAJRN", "QMORDERS") }},
	{"no receiver can be attached", finding.DuplicateSegmentName, func(_ *rand.Rand, s *ibmiSite) {
		s.tell("CPI70E3", "INFORMATIONAL", "AMQAJRN", "QMORDERS")
	}},
	{"a receiver is damaged", finding.SegmentDamaged, func(_ *rand.Rand, s *ibmiSite) {
		s.tell("CPF8136", "INFORMATIONAL", s.name(s.holder(s.media)), "QMORDERS")
	}},
	{"a delete waits for a reply", finding.JobWaiting, func(_ *rand.Rand, s *ibmiSite) { s.tell("CPA7025", "INQUIRY", s.name(0), "QMORDERS") }},
	{"a unit of work has been in doubt for days", finding.RestartPointNotMoving, func(r *rand.Rand, s *ibmiSite) {
		s.restart = s.longAgo(r)
		s.units = append(s.units, s.restart)
	}},
	{"no images have been recorded for days", finding.MediaPointNotMoving, func(r *rand.Rand, s *ibmiSite) { s.media = s.longAgo(r) }},
	{"the save job has not run for days", finding.NotSaved, func(r *rand.Rand, s *ibmiSite) {
		s.lastSave = s.longAgo(r)
		s.waitsForSave = true
	}},
}

// longAgo returns the time of an entry that is more than a week and two receivers older than both
// recovery points.
func (s *ibmiSite) longAgo(r *rand.Rand) time.Time {
	t := s.media.Add(-8*ibmiDay - 3*s.interval)
	s.extendTo(r, t)
	return s.entryAt(t)
}

// loseNeeded gives a status to a detached receiver that a media recovery needs.
func (s *ibmiSite) loseNeeded(r *rand.Rand, status string) {
	last := len(s.receivers) - 1
	if s.holder(s.media) == last {
		s.media = s.attached().Add(-10 * time.Second)
	}
	first := s.holder(s.media)
	s.receivers[first+r.IntN(last-first)].status = status
}

func ibmiTime(t time.Time) string { return t.Format("2006-01-02-15.04.05.000000") }

func (s *ibmiSite) transcript() string {
	var b strings.Builder
	fmt.Fprintf(&b, ">>> QMGR ORDERS ibmi\n>>> ZONE ORDERS %s\n>>> CLOCK %s\n", s.now.Location(), s.now.Format(time.RFC3339))
	b.WriteString(">>> FILE ORDERS: /QIBM/UserData/mqm/mqs.ini\nQueueManager:\n   Name=ORDERS\n   Library=QMORDERS\n")
	s.writeJournal(&b)
	s.writeMessages(&b)
	s.writeMQSC(&b)
	fmt.Fprintf(&b, ">>> SQL ORDERS: QSYS2.ASP_INFO\nASP_NUMBER,TOTAL_CAPACITY,TOTAL_CAPACITY_AVAILABLE\n1,%d,%d\n", s.aspBytes/1e6, s.aspBytes/1e6*(100-s.usedPercent)/100)
	return b.String()
}

func (s *ibmiSite) writeJournal(b *strings.Builder) {
	const entries = 50_000 // in a receiver
	last := len(s.receivers) - 1
	count := 0
	b.WriteString(">>> SQL ORDERS: QSYS2.JOURNAL_RECEIVER_INFO\nJOURNAL_RECEIVER_LIBRARY,JOURNAL_RECEIVER_NAME,JOURNAL_RECEIVER_ASP_NUMBER,JOURNAL_LIBRARY,JOURNAL_NAME," +
		"SIZE,STATUS,FIRST_SEQUENCE_NUMBER,LAST_SEQUENCE_NUMBER,ATTACH_TIMESTAMP,DETACH_TIMESTAMP,SAVE_TIMESTAMP,PREVIOUS_JOURNAL_RECEIVER,NEXT_JOURNAL_RECEIVER\n")
	for i, receiver := range s.receivers {
		if receiver.status == ibmiDeleted {
			continue
		}
		count++
		if i == 0 && s.hiddenReceiver {
			continue
		}
		status := "ONLINE"
		var detach, save, next string
		if s.lastSave.After(receiver.attach) {
			save = ibmiTime(s.lastSave)
		}
		if s.isSavedCompletely(i) || save != "" && s.showsPartial {
			status = "SAVED"
		}
		if receiver.status != "" {
			status = receiver.status
			save = ibmiTime(s.now)
		}
		if i == last {
			status = "ATTACHED"
		} else {
			detach = ibmiTime(s.receivers[i+1].attach)
			next = s.name(i + 1)
		}
		lastSequence := s.lastSequence - int64(last-i)*entries
		fmt.Fprintf(b, "QMORDERS,%s,1,QMORDERS,AMQAJRN,%d,%s,%d,%d,%s,%s,%s,%s,%s\n",
			s.name(i), s.thresholdKB+404, status, lastSequence-entries+1, lastSequence, ibmiTime(receiver.attach), detach, save, s.name(i-1), next)
	}

	deletes := "NO"
	if s.systemDeletes {
		deletes = "YES"
	}
	b.WriteString(">>> SQL ORDERS: QSYS2.JOURNAL_INFO\nJOURNAL_NAME,JOURNAL_LIBRARY,JOURNAL_TYPE,ATTACHED_JOURNAL_RECEIVER_NAME,ATTACHED_JOURNAL_RECEIVER_LIBRARY," +
		"MESSAGE_QUEUE,MESSAGE_QUEUE_LIBRARY,DELETE_RECEIVER_OPTION,RECEIVER_MAXIMUM_SIZE,NUMBER_JOURNAL_RECEIVERS,NUMBER_REMOTE_JOURNALS\n")
	fmt.Fprintf(b, "AMQAJRN,QMORDERS,*LOCAL,%s,QMORDERS,QSYSOPR,QSYS,%s,%s,%d,%d\n", s.name(last), deletes, s.sizeOption, count, len(s.remotes))

	b.WriteString(">>> SQL ORDERS: QSYS2.REMOTE_JOURNAL_INFO\nSOURCE_JOURNAL_LIBRARY,SOURCE_JOURNAL,REMOTE_DATABASE_NAME,REMOTE_JOURNAL_STATE,DELIVERY_MODE,ESTIMATED_TIME_BEHIND\n")
	for i, remote := range s.remotes {
		hundredths := ""
		if remote.lag > 0 {
			hundredths = fmt.Sprint(remote.lag.Milliseconds() / 10)
		}
		fmt.Fprintf(b, "QMORDERS,AMQAJRN,BACKUP%d,%s,%s,%s\n", i, remote.state, remote.mode, hundredths)
	}
}

func (s *ibmiSite) writeMessages(b *strings.Builder) {
	entry := func(t time.Time) string {
		return s.name(s.holder(t)) + "QMORDERS  " + strings.Replace(t.Format("20060102150405.000"), ".", "", 1)
	}
	fmt.Fprintf(b, ">>> USRSPC ORDERS: QMORDERS/AMQJRNINF\n%s\n", entry(slices.MinFunc([]time.Time{s.media, s.restart}, time.Time.Compare)))

	const queue = ">>> SQL ORDERS: QSYS2.MESSAGE_QUEUE_INFO MESSAGE_QUEUE_LIBRARY='%s' MESSAGE_QUEUE_NAME='%s'\nMESSAGE_QUEUE_LIBRARY,MESSAGE_QUEUE_NAME," +
		"MESSAGE_ID,MESSAGE_TYPE,MESSAGE_TEXT,MESSAGE_TIMESTAMP,MESSAGE_KEY,ASSOCIATED_MESSAGE_KEY,MESSAGE_TOKENS,MESSAGE_SECOND_LEVEL_TEXT\n"
	fmt.Fprintf(b, queue, "QMORDERS", "QMQMMSG")
	for i, t := range []time.Time{s.restart, s.media} {
		help := fmt.Sprintf(s.language.about, s.name(s.holder(t)), "QMORDERS") + t.Format(" "+s.language.date+" 15:04:05")
		fmt.Fprintf(b, "QMORDERS,QMQMMSG,AMQ%d,INFORMATIONAL,%s,%s,%08X,,%s,%s\n", 7460+2*i, s.language.point, ibmiTime(s.published), i+1, entry(t), help)
	}
	fmt.Fprintf(b, queue, "QSYS", "QSYSOPR")
	b.WriteString(strings.Join(s.operator, "\n") + "\n")
}

func (s *ibmiSite) writeMQSC(b *strings.Builder) {
	if s.isStopped {
		fmt.Fprintf(b, ">>> ERROR MQSC ORDERS: DISPLAY QMSTATUS ALL\nAMQ8146E: %s\n", s.language.details)
		return
	}
	command := func(text string) { fmt.Fprintf(b, ">>> MQSC ORDERS: %s\n", text) }
	object := func(id, format string, args ...any) {
		fmt.Fprintf(b, "%s: %s\n   %s\n", id, s.language.details, fmt.Sprintf(format, args...))
	}
	mediaLog := s.name(s.holder(s.media))
	command("DISPLAY QMSTATUS ALL")
	object("AMQ8705I", "QMNAME(ORDERS) STATUS(RUNNING) CURRLOG(%s) MEDIALOG(%s) RECLOG(%s)", s.name(len(s.receivers)-1), mediaLog, s.name(s.holder(s.restart)))
	command("DISPLAY QMGR QMID")
	object("AMQ8408I", "QMNAME(ORDERS) QMID(ORDERS_2020-01-05_06.00.00)")

	command("DISPLAY QLOCAL(*) MAXMSGL")
	for i, q := range s.queues {
		if q.isDamaged {
			object("AMQ8149S", "[2016, APP.Q%d]", i)
		} else {
			object("AMQ8409I", "QUEUE(APP.Q%d) TYPE(QLOCAL) MAXMSGL(4194304)", i) // the default ("DEFINE queues")
		}
	}
	for _, attributes := range []string{"ALL", "MEDIALOG CURDEPTH"} {
		command("DISPLAY QSTATUS(*) TYPE(QUEUE) " + attributes)
		for i, q := range s.queues {
			size := ""
			if s.hasFileSizes && attributes == "ALL" {
				size = fmt.Sprintf(" CURFSIZE(%d)", q.bytes>>20+1)
			}
			if !q.isDamaged {
				object("AMQ8450I", "QUEUE(APP.Q%d) TYPE(QUEUE) CURDEPTH(%d) MEDIALOG(%s)%s", i, q.depth, mediaLog, size)
			}
		}
	}

	command("DISPLAY CONN(*) ALL")
	for i := range max(s.connections, len(s.units)) {
		unit := "UOWSTATE(NONE) UOWLOG( ) UOWLOGDA( ) UOWLOGTI( )"
		if i < len(s.units) {
			t := s.units[i]
			unit = fmt.Sprintf("UOWSTATE(ACTIVE) UOWLOG(%s) UOWLOGDA(%s) UOWLOGTI(%s)", s.name(s.holder(t)), t.Format(time.DateOnly), t.Format("15.04.05"))
		}
		object("AMQ8276I", "CONN(%016X) TYPE(CONN) APPLTAG(ORDJOB) %s", i+1, unit)
	}
}
