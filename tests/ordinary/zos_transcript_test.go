package ordinary

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// zosWriter writes the transcript of a group, in the layouts of examples/qsg1.mqt.
type zosWriter struct {
	*zosGroup
	text      strings.Builder
	responder *zosMember // receives the commands for the group
}

func (g *zosGroup) transcript() string {
	w := &zosWriter{zosGroup: g, responder: g.running()[0]}
	w.line(">>> CLOCK %s", g.now.Format(time.RFC3339))
	w.line(">>> QSG QSG1 zos")
	for _, m := range g.members {
		state := zosChoose(m.isRunning(), "active", "ended")
		w.line(">>> MEMBER %s QSG1 %s%s", m.name, state, zosChoose(m == g.backupMember, " backup", ""))
	}
	w.line(">>> ZONE QSG1 %s", g.now.Location())
	w.group()
	w.structureStates()
	w.structureBackups()
	w.dataSets()
	w.routed("DISPLAY USAGE TYPE(SMDS)", w.dataSetUsage)
	w.routed("DISPLAY USAGE TYPE(DATASET)", w.logUsage)
	w.routed("DISPLAY USAGE", w.pageSetUsage)
	w.routed("DISPLAY LOG", w.logStatus)
	w.routed("DISPLAY ARCHIVE", w.archiveParameters)
	w.routed("DISPLAY SYSTEM", func(m *zosMember) []string {
		return zosParameters(m, "SYSTEM", "LOGLOAD", "500000", "QSGNAME", "QSG1", "STATIME", "30")
	})
	if m := g.backupMember; m != nil {
		w.response("DISPLAY CONN(*) WHERE(APPLTYPE NE SYSTEM) TYPE(CONN) APPLTYPE APPLTAG CHANNEL CMDSCOPE("+m.name+")", m, zosObjects(m, "CONN", nil))
	}
	w.dataSetCatalog()
	for _, m := range g.members {
		w.logMap(m)
		w.archiveCatalog(m)
		w.syslog(m)
		w.notes(m)
	}
	return w.text.String()
}

func (w *zosWriter) line(format string, args ...any) {
	fmt.Fprintf(&w.text, format, args...)
	w.text.WriteByte('\n')
}

// reply writes one set of messages from the command server.
func (w *zosWriter) reply(reason int, lines ...string) {
	w.line("CSQN205I   COUNT=%8d, RETURN=00000000, REASON=%08d", len(lines)+1, reason)
	w.line("%s", strings.Join(lines, "\n"))
}

func (w *zosWriter) response(command string, m *zosMember, lines []string) {
	w.line(">>> MQSC QSG1: %s", command)
	w.reply(0, append(lines, zosCompletion(m, command))...)
}

func (w *zosWriter) objects(command, kind string, objects []string) {
	w.response(command, w.responder, zosObjects(w.responder, kind, objects))
}

// routed writes the responses of all running members to a command.
func (w *zosWriter) routed(command string, respond func(*zosMember) []string) {
	const moreFollows = 4
	prefix := "+" + w.responder.name
	verb := zosVerb(command)
	w.line(">>> MQSC QSG1: %s CMDSCOPE(*)", command)
	w.reply(moreFollows, fmt.Sprintf("CSQN137I %s '%s' command accepted for CMDSCOPE(*), sent to %d", prefix, verb, len(w.running())))
	for _, m := range w.running() {
		header := fmt.Sprintf("CSQN121I %s '%s' command responses from %s", prefix, verb, m.name)
		w.reply(moreFollows, slices.Concat([]string{header}, respond(m), []string{zosCompletion(m, command)})...)
	}
	w.reply(0, fmt.Sprintf("CSQN122I %s '%s' command for CMDSCOPE(*) normal completion", prefix, verb))
}

// zosVerb returns the first two words of a command.
func zosVerb(command string) string {
	command, _, _ = strings.Cut(command, "(")
	return strings.Join(strings.Fields(command)[:2], " ")
}

func zosCompletion(m *zosMember, command string) string {
	return fmt.Sprintf("CSQ9022I +%s CSQMDRTC ' %s' NORMAL COMPLETION", m.name, zosVerb(command))
}

// zosObjects returns the messages for objects, each of which is a list of attributes.
func zosObjects(m *zosMember, kind string, objects []string) []string {
	if len(objects) == 0 {
		return []string{fmt.Sprintf("CSQM297I +%s CSQMDRTC NO %s FOUND MATCHING REQUEST CRITERIA", m.name, kind)}
	}
	lines := []string{fmt.Sprintf("CSQM293I +%s CSQMDRTC %d %s FOUND MATCHING REQUEST CRITERIA", m.name, len(objects), kind)}
	for _, attributes := range objects {
		lines = append(lines, fmt.Sprintf("CSQM201I +%s CSQMDRTC DISPLAY %s DETAILS", m.name, kind))
		lines = append(lines, strings.Split(strings.ReplaceAll(attributes, ") ", ")\n"), "\n")...)
		lines = append(lines, "END "+kind+" DETAILS")
	}
	return lines
}

// zosParameters returns a report of system parameters, which are given as names and values.
func zosParameters(m *zosMember, report string, pairs ...string) []string {
	lines := []string{
		fmt.Sprintf("CSQJ322I +%s DISPLAY %s report ...", m.name, report),
		"Parameter   Initial value          SET value",
		"----------- ---------------------- ----------------------",
	}
	for pair := range slices.Chunk(pairs, 2) {
		lines = append(lines, fmt.Sprintf("%-11s %s", pair[0], pair[1]))
	}
	return append(lines, "End of "+report+" report")
}

func zosChoose(condition bool, yes, no string) string {
	if condition {
		return yes
	}
	return no
}

func zosYesNo(condition bool) string { return zosChoose(condition, "YES", "NO") }

// zosLRSN returns the first six bytes of the TOD clock, which count 16 microseconds since 1900.
func zosLRSN(t time.Time) string {
	return fmt.Sprintf("%012X", t.Sub(time.Date(1900, 1, 1, 0, 0, 0, 0, time.UTC)).Microseconds()/16)
}

func zosGMT(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05.0") }

func (w *zosWriter) group() {
	lines := []string{
		"CSQ5100I +" + w.responder.name + " DISPLAY GROUP report ...",
		"CSQ5102I +" + w.responder.name + " Queue managers in group QSG1",
		"NAME NUM PREFIX   STATUS     VER  DB2  CONNECTION",
		"---- --- -------- ---------- ---- ---- ----------",
	}
	for i, m := range w.members {
		lines = append(lines, fmt.Sprintf("%s %3d +%-7[1]s %-10[3]s  940 DB2P %[4]s", m.name, i+1, m.status, zosChoose(m.isRunning(), "ACTIVE", "INACTIVE")))
	}
	w.response("DISPLAY GROUP", w.responder, append(lines, "End of queue managers report"))
}

const zosNoFailure = " FAILTIME( ) FAILDATE( )"

func (w *zosWriter) failure(s *zosStructure) string {
	if s.status != "FAILED" {
		return zosNoFailure
	}
	return w.now.Add(-time.Second).Format(" FAILTIME(15.04.05) FAILDATE(2006-01-02)")
}

func (w *zosWriter) structureStates() {
	var definitions, connections []string
	states := []string{"CFSTATUS(CSQ_ADMIN) TYPE(SUMMARY) CFTYPE(ADMIN) STATUS(ACTIVE) OFFLDUSE(NONE) SIZEMAX(32256) SIZEUSED(2) ENTSMAX(12000) ENTSUSED(240)" + zosNoFailure}
	connect := func(name string, isConnected func(*zosMember) bool) {
		for _, m := range w.running() {
			status := zosChoose(isConnected(m), "ACTIVE", "NONE")
			connections = append(connections, fmt.Sprintf("CFSTATUS(%s) TYPE(CONNECT) QMNAME(%s) SYSNAME(MVSA) STATUS(%s)%s", name, m.name, status, zosNoFailure))
		}
	}
	connect("CSQ_ADMIN", (*zosMember).isRunning)
	for _, s := range w.structures {
		definition := fmt.Sprintf("CFSTRUCT(%s) DESCR( ) CFLEVEL(%d) RECOVER(%s)", s.name, s.level, zosYesNo(s.recoverable))
		if d := s.dataSets; d != nil {
			definition += fmt.Sprintf(" RECAUTO(YES) CFCONLOS(ASQMGR) OFFLOAD(SMDS) DSGROUP(MQ.*.%.8s.SMDS) DSBLOCK(%s) DSBUFS(%d) DSEXPAND(%s)",
				s.name, d.blockSize(), d.buffers, zosYesNo(d.canExpand))
		} else if s.level == 5 {
			definition += " RECAUTO(YES) CFCONLOS(ASQMGR) OFFLOAD(DB2) DSGROUP( ) DSBLOCK(256K) DSBUFS(100) DSEXPAND(YES)"
		}
		definitions = append(definitions, definition)

		usage := fmt.Sprintf("SIZEMAX(%d) SIZEUSED(%d) ENTSMAX(%d) ENTSUSED(%d)", s.sizeKB, s.usedPercent, s.sizeKB/2, s.sizeKB/2*s.usedPercent/100)
		if s.status == "NOTFOUND" {
			usage = "SIZEMAX(0) SIZEUSED(0) ENTSMAX(0) ENTSUSED(0)"
		}
		states = append(states, fmt.Sprintf("CFSTATUS(%s) TYPE(SUMMARY) CFTYPE(APPL) STATUS(%s) OFFLDUSE(%s) %s%s",
			s.name, s.status, zosChoose(s.dataSets != nil, "SMDS", "NONE"), usage, w.failure(s)))
		connect(s.name, func(m *zosMember) bool { return s.status != "NOTFOUND" && s.status != "FAILED" && m != s.unusedBy })
	}
	w.objects("DISPLAY CFSTRUCT(*) ALL", "CFSTRUCT", definitions)
	w.objects("DISPLAY CFSTATUS(*) TYPE(SUMMARY)", "CFSTATUS", states)
	w.objects("DISPLAY CFSTATUS(*) TYPE(CONNECT)", "CFSTATUS", connections)
}

func (b *zosBackup) rbas() (first, last int64) {
	return b.member.rbaAt(b.start), b.member.rbaAt(b.end)
}

func (w *zosWriter) structureBackups() {
	var states, rows []string
	for _, s := range w.structures {
		b := s.backup
		if b == nil {
			states = append(states, fmt.Sprintf("CFSTATUS(%s) TYPE(BACKUP) STATUS(NONE) QMNAME( ) BKUPTIME( ) BKUPDATE( ) BKUPSIZE(0) BKUPSRBA(%016X) BKUPERBA(%016[2]X) LOGS( )%s",
				s.name, 0, zosNoFailure))
			continue
		}
		var logs []string
		for _, m := range w.members {
			if m.until.After(b.start) && m != s.unusedBy {
				logs = append(logs, m.name)
			}
		}
		first, last := b.rbas()
		states = append(states, fmt.Sprintf("CFSTATUS(%s) TYPE(BACKUP) STATUS(%s) QMNAME(%s) %s BKUPSIZE(%d) BKUPSRBA(%016X) BKUPERBA(%016X) LOGS( %s )%s",
			s.name, s.status, b.member.name, b.end.Format("BKUPTIME(15.04.05) BKUPDATE(2006-01-02)"), (last-first)>>20, first, last, strings.Join(logs, ","), w.failure(s)))
		if !b.hasNoRow {
			rows = append(rows, fmt.Sprintf("QSG1,%s,%s,%016X,%016X,%s", s.name, b.member.name, first, last, b.end.Format("2006-01-02-15.04.05")))
		}
	}
	w.objects("DISPLAY CFSTATUS(*) TYPE(BACKUP)", "CFSTATUS", states)
	w.line(">>> DB2 QSG1: CSQ.ADMIN_B_STRBACKUP")
	w.line("QSGNAME,STRUCTURE,QMGRNAME,BKUPSRBA,BKUPERBA,BKUPTIME")
	for _, row := range rows {
		w.line("%s", row)
	}
}

func (d *zosSMDS) blockSize() string {
	return zosChoose(d.blockKB == 1024, "1M", fmt.Sprint(d.blockKB, "K"))
}

func (w *zosWriter) withSMDS() []*zosStructure {
	return slices.DeleteFunc(slices.Clone(w.structures), func(s *zosStructure) bool { return s.dataSets == nil })
}

func (w *zosWriter) dataSets() {
	var states []string
	for _, s := range w.withSMDS() {
		var definitions []string
		for _, owner := range w.members {
			states = append(states, fmt.Sprintf("CFSTATUS(%s) TYPE(SMDS) SMDS(%s) STATUS(%s) ACCESS(ENABLED) RCVTIME( ) RCVDATE( )%s",
				s.name, owner.name, zosChoose(owner == s.unusedBy, "NOTFOUND", "ACTIVE"), zosNoFailure))
			definitions = append(definitions, fmt.Sprintf("SMDS(%s) CFSTRUCT(%s) DSBUFS(DEFAULT) DSEXPAND(DEFAULT)", owner.name, s.name))
		}
		w.objects("DISPLAY SMDS(*) CFSTRUCT("+s.name+") ALL", "SMDS", definitions)
		w.routed("DISPLAY SMDSCONN(*) CFSTRUCT("+s.name+")", func(m *zosMember) []string {
			var connections []string
			for _, owner := range w.members {
				state := "OPENMODE(" + zosChoose(owner == m, "UPDATE", "READONLY") + ") STATUS(OPEN)"
				if m == s.unusedBy || owner == s.unusedBy {
					state = "OPENMODE(NONE) STATUS(CLOSED)"
				}
				connections = append(connections, fmt.Sprintf("SMDSCONN(%s) CFSTRUCT(%s) %s AVAIL(NORMAL) EXPANDST(NORMAL)", owner.name, s.name, state))
			}
			return zosObjects(m, "SMDSCONN", connections)
		})
	}
	w.objects("DISPLAY CFSTATUS(*) TYPE(SMDS)", "CFSTATUS", states)
}

func (w *zosWriter) dataSetUsage(m *zosMember) []string {
	space := []string{
		"CSQE280I +" + m.name + " SMDS usage ...",
		"Application  Offloaded  Total  Total data  Used data  Used",
		"structure     messages  blocks     blocks     blocks  part",
	}
	buffers := []string{
		"CSQE285I +" + m.name + " SMDS buffer usage ...",
		"Application  Block  --------- Buffers ---------  Reads  Lowest  Wait",
		"structure     size  Total In use  Saved   Empty  saved    free  rate",
	}
	for _, s := range w.withSMDS() {
		if m == s.unusedBy {
			continue
		}
		d := s.dataSets
		blocks := d.bytes() / (d.blockKB << 10)
		used := ((blocks-1)*d.usedPercent + 99) / 100
		space = append(space, fmt.Sprintf("_%-12s %8d %7d %10d %10d %4d%%", s.name, used, blocks, blocks-1, used, used*100/(blocks-1)))
		buffers = append(buffers, fmt.Sprintf("_%-12s %4s %6d %6d %6d %7d %5d%% %7d %4d%%", s.name, d.blockSize(), d.buffers, 0, 5, d.buffers-5, 40, d.lowestFree, d.waitPercent))
	}
	return slices.Concat(space, []string{"End of SMDS usage report"}, buffers, []string{"End of SMDS buffer usage report"})
}

func (w *zosWriter) dataSetCatalog() {
	w.line(">>> IDCAMS QSG1: LISTCAT")
	w.listingHeader()
	code := 0
	for _, s := range w.withSMDS() {
		for _, m := range w.members {
			name := fmt.Sprintf("MQ.%s.%.8s.SMDS", m.name, s.name)
			if m == s.unusedBy {
				code = w.notFound(name)
				continue
			}
			w.line(`CLUSTER ------- %[1]s
      IN-CAT --- UCAT.MQ
      ASSOCIATIONS
        DATA-----%[1]s.DATA
   DATA ------- %[1]s.DATA
      IN-CAT --- UCAT.MQ
      ASSOCIATIONS
        CLUSTER--%[1]s
      ATTRIBUTES
        SHROPTNS(2,3)     RECOVERY     UNIQUE     NOERASE     LINEAR
        NONSPANNED     EXTENDED     EXT-ADDR
      STATISTICS
        EXTENTS----------------1
      ALLOCATION
        SPACE-TYPE------CYLINDER     HI-A-RBA------%[2]d
        SPACE-PRI-----------%[3]d     HI-U-RBA------%[2]d
        SPACE-SEC------------100
      VOLUME
        VOLSER------------MQS001     PHYREC-SIZE---------4096     HI-A-RBA------%[2]d     EXTENT-NUMBER----------1
        VOLFLAG------------PRIME     TRACKS/CA-------------15`, name, s.dataSets.bytes(), s.dataSets.cylinders)
		}
	}
	w.line("IDC0001I FUNCTION COMPLETED, HIGHEST CONDITION CODE WAS %d", code)
}

func (m *zosMember) activeName(logCopy, index int) string {
	return fmt.Sprintf("MQ.%s.LOGCOPY%d.DS%02d", m.name, logCopy+1, index%m.activeLogs+1)
}

func (g *zosGroup) archivePrefix(m *zosMember, logCopy int) string {
	return fmt.Sprintf("MQ.%s.ARC%d", zosChoose(g.archiving.sharedPrefix, "QSG1", m.name), logCopy+1)
}

// archiveName follows the description of TSTAMP in "Using CSQ6ARVP".
func (g *zosGroup) archiveName(m *zosMember, a *zosArchive, index int) string {
	name := g.archivePrefix(m, a.copy)
	if stamp := g.archiving.timeStamp; stamp != "NO" {
		tenths := slices.Index(g.members, m) // no two members archive at the same time
		name += a.created.Format(zosChoose(stamp == "EXT", ".D2006002.T150405", ".D06002.T150405")) + strconv.Itoa(tenths)
	}
	return fmt.Sprintf("%s.A%07d", name, index+1)
}

func (w *zosWriter) logUsage(m *zosMember) []string {
	row := func(title, position string, t time.Time) string {
		index := m.indexAt(t)
		name := m.activeName(0, index)
		if !m.isInActiveLogs(index) {
			archive := w.archive(m, 0, index)
			name = w.archiveName(m, &archive, index)
		}
		return fmt.Sprintf("%-38s %-17s %s", "Log, oldest "+title, position, name)
	}
	rbaRow := func(title string, t time.Time) string { return row(title, fmt.Sprintf("%016X", m.rbaAt(t)), t) }

	lines := []string{"CSQI070I +" + m.name + " Data set usage ...", "Data set                               RBA/LRSN          DSName"}
	if m.unitAge > 0 {
		lines = append(lines, rbaRow("with active unit of work", w.now.Add(-m.unitAge)))
	}
	lines = append(lines, rbaRow("for page set recovery", w.now.Add(-m.checkpointAge)))
	var starts []time.Time
	for _, s := range w.structures {
		if s.backup != nil {
			starts = append(starts, s.backup.start.Add(-30*time.Second)) // "BACKUP CFSTRUCT": the default of EXCLINT
		}
	}
	if len(starts) > 0 {
		oldest := slices.MinFunc(starts, time.Time.Compare)
		lines = append(lines, row("for CF structure recovery", zosLRSN(oldest), oldest))
	}
	return slices.Concat(lines, []string{"End of data set report"}, w.restartRBA(m))
}

func (w *zosWriter) restartRBA(m *zosMember) []string {
	return []string{"CSQI024I +" + m.name + " CSQIDUSE Restart RBA for system as", fmt.Sprintf("configured=%016X", m.rbaAt(m.restartPoint(w.now)))}
}

func (w *zosWriter) pageSetUsage(m *zosMember) []string {
	return append([]string{
		"CSQI010I +" + m.name + " Page set usage ...",
		"Page Buffer   Total   Unused  Persistent NonPersist Expansion",
		" set  pool    pages    pages  data pages data pages        count",
		"_  0     0     2000     1950          50          0 USER       0",
		"_  1     1    20157    19638         519          0 USER       0",
		"End of page set report",
	}, w.restartRBA(m)...)
}

func (w *zosWriter) logStatus(m *zosMember) []string {
	a := w.archiving
	lines := zosParameters(m, "LOG", "MAXARCH", strconv.Itoa(a.maxArchives), "OFFLOAD", "YES",
		"TWOACTV", zosYesNo(a.activeCopies == 2), "TWOARCH", zosYesNo(len(a.units) == 2), "TWOBSDS", "YES")
	lines = append(lines, "CSQJ370I +"+m.name+" LOG status report ...", "Copy %Full DSName")
	current := m.current()
	for logCopy := range a.activeCopies {
		lines = append(lines, fmt.Sprintf("%d    %3d   %s", logCopy+1, (current.last-current.first)*100/m.logSize, m.activeName(logCopy, len(m.logs)-1)))
	}
	return append(lines,
		fmt.Sprintf("Restarted at %s using RBA=%016X", m.logs[1].from.Format(time.DateTime), m.logs[1].first),
		fmt.Sprintf("Latest RBA=%016X", current.last),
		"Offload task is "+zosChoose(m.toOffload > 0, "BUSY, copying log", "AVAILABLE"),
		fmt.Sprintf("Full logs to offload - %d of %d", m.toOffload*a.activeCopies, m.activeLogs*a.activeCopies))
}

func (w *zosWriter) archiveParameters(m *zosMember) []string {
	a := w.archiving
	const blockSize = 24576
	lastUnit := a.units[len(a.units)-1]
	return zosParameters(m, "ARCHIVE",
		"UNIT", a.units[0], "UNIT2", zosChoose(lastUnit == a.units[0], "", lastUnit),
		"ALCUNIT", "BLK", "PRIQTY", fmt.Sprint(m.logSize/blockSize+1), "SECQTY", "540", "BLKSIZE", strconv.Itoa(blockSize),
		"ARCPFX1", w.archivePrefix(m, 0), "ARCPFX2", w.archivePrefix(m, 1), "TSTAMP", a.timeStamp,
		"ARCRETN", strconv.Itoa(a.retention), "ARCWTOR", zosYesNo(lastUnit == "TAPE"), "CATALOG", zosYesNo(a.catalog), "QUIESCE", "5")
}

// logMap writes the report of CSQJU004.
func (w *zosWriter) logMap(m *zosMember) {
	checkpoint := m.until.Add(-m.checkpointAge)
	written := m.until
	if m.isRunning() && checkpoint.After(m.current().from) { // the BSDS is updated only now and then
		written = checkpoint.Add(time.Second)
	}
	w.line(">>> JOB %s: CSQJU004", m.name)
	w.line(" *  LOG MAP OF THE BSDS DATA SET BELONGING TO QMGR '%s' OF GROUP 'QSG1'  *", m.name)
	w.line("     LOG MAP OF BSDS DATA SET COPY 1, DSN=MQ.%s.BSDS01", m.name)
	w.line("     BSDS VERSION 2")
	w.line("     LTIME INDICATES LOCAL TIME, ALL OTHER TIMES ARE GMT.")
	w.line("       HIGHEST RBA WRITTEN     %016X  %s", m.rbaAt(written), zosGMT(written))
	for logCopy := range 2 {
		w.logSection("ACTIVE", logCopy)
		if logCopy < w.archiving.activeCopies {
			w.activeLogs(m, logCopy)
		} else {
			w.line(" NO ACTIVE DATA SETS DEFINED FOR THIS COPY")
		}
		w.logSection("ARCHIVE", logCopy)
		w.archiveLogs(m, logCopy)
	}
	w.line(" CSQJ401E CSQRJPCR RESTART CONTROL RECORD NOT FOUND")
	w.line("0    CHECKPOINT QUEUE")
	w.line("       TIME OF CHECKPOINT      %s", zosGMT(checkpoint))
	w.line("       BEGIN CHECKPOINT RBA    %016X", m.rbaAt(checkpoint))
	w.line("       END CHECKPOINT RBA      %016X", m.rbaAt(checkpoint.Add(time.Second)))
	w.line(" CSQJ200I CSQJU004 PRINT LOG MAP UTILITY PROCESSING COMPLETED SUCCESSFULLY")
}

func (w *zosWriter) logSection(kind string, logCopy int) {
	w.line("0    %s LOG COPY %d DATA SETS", kind, logCopy+1)
	w.line(" START RBA/TIME/LRSN    END RBA/TIME/LRSN      DATE/LTIME DATA SET INFORMATION")
	w.line(" ---------------------  ---------------------  ---------- --------------------")
}

func (w *zosWriter) logEntry(l zosLog, name, details string) {
	end := l.to.Add(-100 * time.Millisecond)
	w.line(" %016X /     %016X /     %s DSN=%s", l.first, l.last, l.to.Format(time.DateOnly), name)
	w.line(" %s  %s  %s      %s", zosGMT(l.from), zosGMT(end), l.to.Format("15:04"), details)
	w.line(" %s           %s", zosLRSN(l.from), zosLRSN(end))
}

func (w *zosWriter) activeLogs(m *zosMember, logCopy int) {
	defined := m.logs[0].from.Format(time.DateOnly)
	for i := len(m.logs); i < m.activeLogs; i++ {
		w.line(" %016X /     %016[1]X /     %s DSN=%s", 0, defined, m.activeName(logCopy, i))
		w.line("%47s12:00      STATUS=NEW, REUSABLE", "")
	}
	for i := max(len(m.logs)-m.activeLogs, 0); i < len(m.logs)-1; i++ {
		status := zosChoose(m.fill < 1, "TRUNCATED, ", "") + zosChoose(i < m.archived(), "REUSABLE", "NOT REUSABLE")
		w.logEntry(m.logs[i], m.activeName(logCopy, i), "STATUS="+status)
	}
	current := m.current()
	w.line(" %016X /     %016X /     %s DSN=%s", current.first, current.first+m.logSize-1, defined, m.activeName(logCopy, len(m.logs)-1))
	w.line(" %-46s12:00      STATUS=NOT REUSABLE", zosGMT(current.from))
	w.line(" %s", zosLRSN(current.from))
}

func (w *zosWriter) archiveLogs(m *zosMember, logCopy int) {
	listed := slices.DeleteFunc(w.archives(m, logCopy), func(a zosArchive) bool { return !a.isListed })
	if len(listed) == 0 {
		w.line(" NO ARCHIVE DATA SETS DEFINED FOR THIS COPY")
	}
	// "How long do I need to keep archive logs": in a full BSDS, a new entry overlays the oldest.
	oldest := 0
	if len(listed) == w.archiving.maxArchives {
		oldest = len(listed) - m.archived()%len(listed)
	}
	for _, a := range slices.Concat(listed[oldest:], listed[:oldest]) {
		w.logEntry(a.zosLog, a.name, fmt.Sprintf("VOL=%s UNIT=%s CATALOGUED=%s", zosChoose(a.isOnTape(), "T00017", "MQA001"), a.unit, zosYesNo(a.isCatalogued)))
	}
}

func (w *zosWriter) listingHeader() {
	w.line("IDCAMS  SYSTEM SERVICES%43sTIME: %s     PAGE      1", "", w.now.Format("15:04:05        01/02/06"))
}

// notFound returns the condition code.
func (w *zosWriter) notFound(name string) int {
	w.line("IDC3012I ENTRY %s NOT FOUND\nIDC1566I ** %[1]s NOT LISTED", name)
	return 4
}

func (w *zosWriter) archiveCatalog(m *zosMember) {
	if !m.isRunning() { // its prefixes are unknown, so mqhk asks for the names in its BSDS
		w.line(">>> IDCAMS %s: LISTCAT", m.name)
		w.listingHeader()
		code := 0
		for _, a := range slices.Concat(w.archives(m, 0), w.archives(m, 1)) {
			switch {
			case !a.isListed:
			case a.isCatalogued && !a.isDeleted:
				w.catalogEntry(a.name, &a)
			default:
				code = w.notFound(a.name)
			}
		}
		w.line("IDC0001I FUNCTION COMPLETED, HIGHEST CONDITION CODE WAS %d", code)
		return
	}
	for logCopy := range 2 {
		prefix := w.archivePrefix(m, logCopy)
		w.line(">>> IDCAMS %s: LISTCAT LEVEL(%s) ALL", m.name, prefix)
		w.listingHeader()
		code := 4
		for _, owner := range w.members {
			if w.archivePrefix(owner, logCopy) != prefix {
				continue
			}
			for _, a := range w.archives(owner, logCopy) {
				if a.isCatalogued && !a.isDeleted {
					w.catalogEntry(a.name, &a)
					w.catalogEntry(a.bsdsCopy(), &a)
					code = 0
				}
			}
		}
		if code != 0 {
			w.notFound(prefix + ".")
		}
		w.line("IDC0001I FUNCTION COMPLETED, HIGHEST CONDITION CODE WAS %d", code)
	}
}

func (w *zosWriter) catalogEntry(name string, a *zosArchive) {
	const julian = "2006.002"
	volume, device := "MQA001", "3010200F"
	switch {
	case a.isOnTape():
		volume, device = "T00017", "78048083"
	case a.isMigrated:
		volume, device = "MIGRAT", "78048083"
	}
	expiration := a.expires.Format(julian)
	switch {
	case a.expires.IsZero():
		expiration = "0000.000"
	case w.archiving.retention == zosMaxARCRETN && w.archiving.neverExpires:
		expiration = "9999.999"
	}
	w.line(`NONVSAM ------- %s
      IN-CAT --- UCAT.MQ
      HISTORY
        DATASET-OWNER-----(NULL)     CREATION--------%s
        RELEASE----------------2     EXPIRATION------%s
      VOLUMES
        VOLSER------------%s     DEVTYPE------X'%s'     FSEQN------------------0`,
		name, a.created.Format(julian), expiration, volume, device)
}

// syslog writes the messages of a member's latest offload and structure backups.
func (w *zosWriter) syslog(m *zosMember) {
	type message struct {
		at       time.Time
		id, text string
	}
	var messages []message
	add := func(at time.Time, id, format string, args ...any) {
		messages = append(messages, message{at, id, fmt.Sprintf(format, args...)})
	}
	add(m.logs[1].from, "CSQY022I", "QUEUE MANAGER INITIALIZATION COMPLETE")
	for logCopy := range w.archiving.units {
		archives := w.archives(m, logCopy)
		if len(archives) == 0 {
			continue
		}
		switch a := archives[len(archives)-1]; {
		case a.isOnTape():
			add(a.created, "CSQJ008E", "1 OF %d ACTIVE LOGS ARE FULL. %s NEEDS ARCHIVE SCRATCH", m.activeLogs, m.name)
		case !w.archiving.catalog:
			add(a.created, "CSQJ072E", "ARCHIVE LOG DATA SET %s HAS BEEN ALLOCATED TO NON-TAPE DEVICE AND CATALOGUED, OVERRIDING CATALOG PARAMETER", a.name)
		}
	}
	for _, s := range w.structures {
		if s.backup == nil || s.backup.member != m {
			continue
		}
		const started = "CSQELBK1 Backup of structure %s started at RBA=%016X"
		first, last := s.backup.rbas()
		add(s.backup.start, "CSQE120I", started, s.name, first)
		add(s.backup.end, "CSQE121I", "CSQELBK1 Backup of structure %s completed at RBA=%016X, size %d MB", s.name, last, (last-first)>>20)
		if s.status == "INBACKUP" {
			at := w.now.Add(-s.runningFor)
			add(at, "CSQE120I", started, s.name, m.rbaAt(at))
		}
	}
	slices.SortStableFunc(messages, func(a, b message) int { return a.at.Compare(b.at) })
	w.line(">>> SYSLOG %s", m.name)
	for _, msg := range messages {
		w.line("N 4000000 MVSA     %s STC00123 00000090  %s +%s %s", msg.at.Format("2006002 15:04:05.00"), msg.id, m.name, msg.text)
	}
}

// notes writes what the ledger shows of the notes that the page set job made.
func (w *zosWriter) notes(m *zosMember) {
	w.line(">>> NOTE %s: notes", m.name)
	w.line("ID,AT,KIND,LIBRARY,SEGMENT,POSITION,TEXT")
	if !m.hasNotes {
		return
	}
	job := w.pageSets
	for i, at := range slices.Backward(w.pageSetBackups(m)) {
		kind := "pageset-backup"
		switch {
		case job.endsNotes && i > job.kept:
			continue
		case job.endsNotes && i == job.kept:
			kind = "pageset-backup-ended"
		}
		id := (job.noted-i)*len(w.members) + slices.Index(w.members, m)
		w.line("%d,%s,%s,,,%016X,restart=%016[4]X qsg=QSG1", id, at.UTC().Format(time.RFC3339), kind, m.rbaAt(m.restartPoint(at)))
	}
}
