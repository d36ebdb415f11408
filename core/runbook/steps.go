package runbook

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/internal/humanize"
)

// maxCommand is the length of the longest z/OS console command.
const maxCommand = 126

func (b *builder) addNotes() {
	book := &b.book
	book.MustMatch = []string{
		"Queue manager names: " + humanize.List(book.Members) + ".",
		"Every parameter in the system parameter module (such as CSQZPARM) of each queue manager.",
		"The names of the BSDSs, logs and page sets, in the catalog and in the started task procedures.",
		"The release and maintenance level of the IBM MQ libraries.",
	}
	book.Warnings = append(book.Warnings, "The jobs and commands are untested on z/OS: they have run only on mqhk's simulator. Test them at the alternative site before you need them.",
		"Nonpersistent messages are not recovered.")
	if b.Group != "" {
		book.MustMatch = append(book.MustMatch, "The group name "+b.Group+" and the Db2 data-sharing group in QSGDATA.",
			"The structure names in the CFRM policy. No structure may be smaller than at the primary site.")
	}
	if b.Method == Logs {
		book.Warnings = append(book.Warnings, "Work after the recovery point is lost: later puts disappear, and messages that were got later are delivered again.",
			"A job fails, without overwriting anything, if one of its new data sets already exists. Check that you are at the alternative site, delete what an earlier test or attempt left, and submit the job again.",
			"The CSQJU003 functions HIGHRBA and CHECKPT can make the data inconsistent. This runbook does not need them; use them only as directed by IBM service.")
		for _, m := range b.members {
			book.Window.Timelines = append(book.Window.Timelines, m.timeline)
		}
	}
	if b.Method == FastCopy && b.Group != "" {
		book.Warnings = append(book.Warnings, "Fast copy suits a group poorly: all members must be suspended at the same time, so the whole group stops work until the last copy is made.")
	}
}

func (b *builder) add(steps ...Step) { b.book.Steps = append(b.book.Steps, steps...) }

// commandForAll returns a command for each member.
func (b *builder) commandForAll(command string) []string {
	var commands []string
	for _, m := range b.members {
		commands = append(commands, m.Prefix+" "+command)
	}
	return commands
}

// addPrimarySteps adds the steps for the primary site, which must be the first steps.
func (b *builder) addPrimarySteps() {
	b.addPreparation()
	for i := range b.book.Steps {
		b.book.Steps[i].Primary = true
	}
}

func (b *builder) addSteps() {
	b.addPrimarySteps()
	b.add(Step{ID: "prepare-site", Title: "Prepare the alternative site",
		Text: "Make sure that the queue managers are not running at the primary site. Restore the IBM MQ product libraries, system parameter modules, started task procedures and security profiles, and check the items that must match."})
	switch b.Method {
	case Logs:
		b.addRecoverySet()
	case FastCopy:
		b.add(Step{ID: "restore-copies", Title: "Restore the copies", Destructive: true,
			Text: "Restore the page sets, active logs and BSDSs under their original names, all from the same suspension. Make the archive logs available. Do not change the BSDSs: the restart is a normal one."})
	case Mirror:
		b.add(Step{ID: "activate-mirror", Title: "Make the mirrored volumes available", Destructive: true,
			Text: "End the mirroring and vary the secondary volumes online. Their page sets, logs and BSDSs are current, so the restart is a normal one."})
	}
	if b.Group != "" {
		b.addGroupEnvironment()
	}
	if b.Method == Logs {
		for _, m := range b.members {
			b.addDataSets(m)
		}
	}
	for _, m := range b.members {
		b.addStart(m)
	}
	if b.Group != "" {
		b.addStructureRecovery()
	}
	b.add(Step{ID: "new-backup", Title: "Create a new recovery set",
		Text: "Repeat the preparation steps at this site now. Do not mix the new backups and archive logs with any that the primary site wrote after the recovery point."},
		Step{ID: "start-channels", Title: "Start the channel initiators",
			Text: "Make the network addresses of the listeners lead to this site, as for a restart on another z/OS image (IBM topic \"Using ARM in an IBM MQ network\"). Then issue START CHINIT. Check for channels that are in doubt or whose sequence numbers differ from their partners'; they need RESOLVE CHANNEL or RESET CHANNEL."},
		Step{ID: "start-applications", Title: "Recover the applications",
			Text: "Recover CICS, IMS and the other environments that use IBM MQ. Resolve units of work that are in doubt, and tell the application owners which work may be lost or repeated."})
}

func (b *builder) backupMember() *member {
	if i := slices.IndexFunc(b.members, func(m *member) bool { return m.Name == b.BackupMember }); i >= 0 {
		return b.members[i]
	}
	b.unchecked("The structure backups are assumed to run on %s.", b.members[0].Name)
	return b.members[0]
}

func (b *builder) addPreparation() {
	if b.Method == Logs {
		b.add(Step{ID: "copy-page-sets", Title: "Copy the page sets", Commands: b.commandForAll("DISPLAY USAGE TYPE(DATASET)"),
			Text: "Record the restart RBA that the command shows, then copy every page set, starting with page set 0. The queue manager can keep running."})
	}
	if b.Group != "" {
		b.add(Step{ID: "backup-structures", Title: "Back up the structures", Commands: []string{b.backupMember().Prefix + " BACKUP CFSTRUCT(*)"},
			Text:   "The command returns before the backups end. Wait for CSQE121I for each recoverable structure. The backups are written to the log, so there are no further data sets to ship.",
			Expect: []string{"CSQE121I Backup of structure completed"}})
	}
	ship := "Send the page set copies, the archive logs and the archived BSDSs to the alternative site."
	switch b.Method {
	case Logs:
		b.add(Step{ID: "archive-logs", Title: "Archive the logs", Commands: b.commandForAll("ARCHIVE LOG"),
			Text: "Do this after all backups have ended, and wait for the offload. The earliest end of log becomes the recovery point."})
	case FastCopy:
		ship = "Send the copies and the archive logs to the alternative site."
		b.add(Step{ID: "suspend-logging", Title: "Suspend logging", Commands: b.commandForAll("SUSPEND QMGR LOG"),
			Text: "The queue manager writes its buffers to the page sets, takes a checkpoint and stops writing to the log. All updates wait until logging is resumed."},
			Step{ID: "copy-volumes", Title: "Copy the page sets, active logs and BSDSs",
				Text: "Use FlashCopy, SnapShot or a similar tool, to keep the suspension short. Start only when every queue manager is suspended."},
			Step{ID: "resume-logging", Title: "Resume logging", Commands: b.commandForAll("RESUME QMGR LOG"),
				Text: "Issue the command from a console, even if the copy failed."})
	case Mirror:
		b.add(Step{ID: "mirror-volumes", Title: "Mirror the volumes",
			Text: "Mirror synchronously, in one consistency group, the page sets, logs, BSDSs and catalogs, and any shared message data sets and Db2 data. The archive logs must be available at both sites."})
		return
	}
	if b.Group != "" {
		b.add(Step{ID: "copy-strbackup", Title: "Copy the table CSQ.ADMIN_B_STRBACKUP",
			Text: "Copy the table after the structure backups have ended and before the next ones start, or take a Db2 backup for the same point in time. Ship it with the logs."})
	}
	b.add(Step{ID: "ship", Title: "Ship the recovery set", Text: ship})
}

func (b *builder) addRecoverySet() {
	for _, m := range b.members {
		names := []string{m.archivedBSDS.DataSet}
		for _, p := range m.PageSets {
			names = append(names, p.copyName())
		}
		cover, _ := m.available.Cover(m.from, m.last.End)
		b.add(Step{ID: "check-data-sets", Member: m.Name, Title: "Check the shipped data sets of " + m.Name, DataSets: append(names, dataSetNames(cover.Archives)...),
			Text: "At least these data sets are needed; one copy of each archive log is enough. Catalog those that were cataloged at the primary site, and recall any that are migrated."})
	}
}

func (b *builder) addGroupEnvironment() {
	prefix := (b.Group + "@@@")[:4] // a shorter group name is padded in structure names
	names := []string{"CSQ_ADMIN"}
	var smds string
	for _, s := range b.Structures {
		names = append(names, s.Name)
		for _, name := range b.smdsNames(s) {
			smds += b.defineLinear(name, s.SMDSBytes)
		}
	}
	var connections, structures []string
	for _, name := range names {
		connections = append(connections, "SETXCF FORCE,CONNECTION,STRNAME="+prefix+name+",CONNAME=ALL")
		structures = append(structures, "SETXCF FORCE,STRUCTURE,STRNAME="+prefix+name)
	}
	b.add(Step{ID: "display-structures", Title: "Look for old structures", Commands: []string{"D XCF,STRUCTURE,STRNAME=" + prefix + "*"},
		Text: "An earlier test can leave structures in the coupling facility. If none is allocated, skip the next step."},
		Step{ID: "delete-structures", Title: "Delete old structures", Destructive: true, Commands: append(connections, structures...),
			Text: "This deletes the messages in the structures, so check that the console belongs to the alternative site. Repeat both commands for any other structure in the display. A reply that a structure is not allocated or has no connections is normal."},
		Step{ID: "restore-db2", Title: "Restore Db2", Destructive: true,
			Text: "Restore the Db2 systems and the data-sharing group, with all tables of the queue-sharing group. Start RRS and Db2."})
	if b.Method != Mirror {
		b.add(Step{ID: "restore-strbackup", Title: "Restore the table CSQ.ADMIN_B_STRBACKUP", Destructive: true,
			Text: "Load the copy that was shipped with the logs. An older copy names backups whose logs may have been deleted, and the recovered structures would be wrong."})
	}
	for _, m := range b.members {
		step := Step{ID: "add-qmgr", Member: m.Name, Title: "Restore the XCF group entry of " + m.Name,
			Text: "Return code 4 and these messages are normal, although one of them is an error message.",
			Expect: []string{"CSQU566I Unable to get attributes for admin structure, CF not found or not allocated",
				"CSQU546E Unable to add QMGR " + m.Name + " entry, already exists in DB2 table CSQ.ADMIN_B_QMGR", "CSQU148I CSQ5PQSG Utility completed, return code=4"},
			StopOn: []string{"CSQU527E No eligible Db2 is active, so the entry was not restored. Start Db2 and repeat this step before you start any queue manager."}}
		if b.DB2Group != "" {
			step.Job = b.addQueueManagerJob(m)
		} else {
			step.Text = fmt.Sprintf("Run CSQ5PQSG (sample CSQ45AQM) with PARM='ADD QMGR,%s,%s,dsg,ssid', where dsg and ssid are the Db2 names in QSGDATA. %s", m.Name, b.Group, step.Text)
		}
		b.add(step)
	}
	// RECOVER CFSTRUCT refills a shared message data set that it finds empty.
	step := Step{ID: "define-smds", Title: "Define the shared message data sets",
		Text: "Each structure with OFFLOAD(SMDS) needs an empty linear data set for each member, named as in DSGROUP. RECOVER CFSTRUCT fills them from the logs; do not restore copies. Above 4 GB, they need a data class with extended addressability (--data-class)."}
	if smds != "" {
		step.Job = b.job(b.Group+"SMDS", defineStep(smds))
	}
	if b.Method != Mirror && (smds != "" || len(b.Structures) == 0) {
		b.add(step)
	}
}

func (b *builder) addDataSets(m *member) {
	pageSets := Step{ID: "restore-page-sets", Member: m.Name, Title: "Define and load the page sets of " + m.Name,
		Text: "Every page set that the started task or DEFINE PSID names must be defined and loaded from its copy. Do not format it. Above 4 GB, it needs a data class with extended addressability (--data-class)."}
	if len(m.PageSets) > 0 {
		pageSets.Job = b.pageSetJob(m)
	}
	point := fmt.Sprintf("the end of that log (RBA %s) plus 1", m.last.End)
	newest := fmt.Sprintf("RBA %s to %s", m.last.Start, m.last.End)
	if b.Group != "" {
		point = "the lowest ENDLRSN of all members minus 1, and must be the same in every member's BSDS"
		newest += fmt.Sprintf(" and LRSN %s to %s", m.last.StartLRSN, m.last.EndLRSN)
	}
	b.add(pageSets,
		Step{ID: "define-active-logs", Member: m.Name, Title: "Define the active logs of " + m.Name, Job: b.activeLogJob(m),
			Text: "The new active logs are empty, and as large as the largest log in the print."},
		Step{ID: "restore-bsds", Member: m.Name, Title: "Restore and change the BSDS of " + m.Name, Job: b.bsdsJob(m), Destructive: true,
			Text: "The job defines the BSDS, loads the most recent archived BSDS into it and prints it. CSQJU003 then registers the newest archive log, replaces the active logs and creates a conditional restart record. " +
				b.restartParameter() + " is " + point + ".",
			Expect: []string{"CSQJ200I utility processing completed successfully"}},
		Step{ID: "check-bsds", Member: m.Name, Title: "Check the BSDS of " + m.Name,
			Text: "In the output of job step BEFORE, an active log must have " + newest + ". In that of AFTER, an archive log must have this range, all active logs must be empty, and the active restart record must have " +
				b.restartParameter() + ". Otherwise do not start the queue manager; create a new runbook from the output of BEFORE."})
}

func (b *builder) addStart(m *member) {
	step := Step{ID: "start", Member: m.Name, Title: "Start " + m.Name, Commands: []string{m.Prefix + " START QMGR"},
		Text: "Add PARM(name) if the system parameter module is not CSQZPARM."}
	if b.Method == Logs {
		rba := b.book.RecoveryPoint.EndRBA.String()
		step.Text += " Reply Y to CSQJ245D, with its reply number in place of nn. This discards the log after the recovery point."
		if b.Group != "" {
			rba = "rba"
			step.Text += " Start every member in this way before you restart any member a second time: a member that rebuilds the administration structure checks that its peers have the same restart LRSN."
		}
		step.Commands = append(step.Commands, "R nn,Y")
		step.Destructive = true
		step.Expect = []string{"CSQJ245D " + m.Prefix + " RESTART CONTROL INDICATES TRUNCATION AT RBA " + rba + ". REPLY Y TO CONTINUE, N TO CANCEL"}
	}
	if b.Group != "" && m == b.members[0] {
		step.Text += " Since version 7.0.1, the first member rebuilds the administration structure for all; before that, each member rebuilds its own part."
	}
	step.Expect = append(step.Expect, "CSQY022I QUEUE MANAGER INITIALIZATION COMPLETE")
	b.add(step)
}

func (b *builder) addStructureRecovery() {
	var recoverable, others []string
	for _, s := range b.Structures {
		if s.Recoverable {
			recoverable = append(recoverable, s.Name)
		} else {
			others = append(others, s.Name)
		}
	}
	first := b.members[0]
	step := Step{ID: "recover-structures", Member: first.Name, Title: "Recover the structures", Expect: []string{"CSQE131I Recovery of structure completed"},
		Text: "Wait until the administration structure is rebuilt. Name all recoverable structures in one RECOVER CFSTRUCT command, so that the logs are merged only once. Leave out any that RECAUTO(YES) has already recovered."}
	if len(recoverable) > 0 {
		slices.Sort(recoverable)
		step.Commands = []string{first.Prefix + " RECOVER CFSTRUCT(" + strings.Join(recoverable, ",") + ")"}
		if len(step.Commands[0]) > maxCommand {
			step.Text += " The command is too long for a console; issue it without the prefix through the COMMAND function of CSQUTIL."
		}
	}
	if len(recoverable) > 0 || len(others) == 0 {
		b.add(step)
	}
	text := "No recoverable structure may have STATUS(FAILED). A structure with RECOVER(NO) has no backup: its messages are lost, and it is allocated empty when it is next used."
	if len(others) > 0 {
		text += " This applies to " + humanize.List(others) + "."
	}
	b.add(Step{
		ID:       "check-structures",
		Member:   first.Name,
		Title:    "Check the structures",
		Text:     text,
		Commands: []string{first.Prefix + " DISPLAY CFSTATUS(*) TYPE(SUMMARY)"},
	})
}
