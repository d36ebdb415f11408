package ibmisim

import (
	"errors"
	"io/fs"
	"slices"
	"strings"
	"sync"
)

var (
	commandsOnce sync.Once
	commandTable map[string]command
)

// commands returns the CL commands by name.
func commands() map[string]command {
	commandsOnce.Do(func() { commandTable = defineCommands() })
	return commandTable
}

func defineCommands() map[string]command {
	type params = []parameter
	var (
		manager  = optional("MQMNAME", aText, "*DFT")
		output   = choice("OUTPUT", "*", "*PRINT") // a batch job has no screen, so both print
		journal  = required("JRN", anObject)
		file     = required("FILE", anObject)
		queue    = optional("MSGQ", anObject, "*SYSOPR")
		mqObject = required("OBJ", aText, "*ALL")
		mqType   = required("OBJTYPE", nil, "*ALL", "*Q", "*LCLQ", "*MQM", "*CTLG")

		saved     = listOf(required("OBJ", aGeneric, "*ALL"))
		savedType = choice("OBJTYPE", "*ALL", "*JRNRCV")
		device    = required("DEV", nil, "*SAVF")
		saveFile  = required("SAVF", anObject)

		exitPoint  = required("EXITPNT", nil, "QIBM_QJO_DLT_JRNRCV")
		exitFormat = required("FORMAT", nil, "DRCV0100")

		objectType = required("OBJTYPE", nil, "*CMD", "*FILE", "*JRN", "*JRNRCV", "*LIB", "*MSGQ", "*USRPRF", "*USRSPC")
		grant      = params{required("OBJ", aGeneric), objectType, listOf(required("USER", aName, public)), listOf(required("AUT", nil, authorityNames()...))}
		profile    = params{required("USRPRF", aName), optional("GRPPRF", nil, "*SAME", "*NONE", mqGroup)}
	)
	return map[string]command{
		"STRMQM": {startManager, params{manager}, "RDEFSYS STRSTSDTL"},
		"ENDMQM": {endManager, params{
			manager, choice("OPTION", "*CNTRLD", "*IMMED", "*WAIT", "*PREEMPT"), choice("ENDCCTJOB", "*NO", "*YES"), choice("RCDMQMIMG", "*YES", "*NO"),
		}, "TIMEOUT"},
		// IBM does not document the default of DSPJRNDTA. With *NO, a caller that needs the
		// effects of *YES has to ask for them.
		"RCDMQMIMG": {recordImages, params{mqObject, mqType, manager, choice("DSPJRNDTA", "*NO", "*YES")}, ""},
		"RCRMQMOBJ": {recreateObjects, params{mqObject, mqType, manager}, ""},
		"DLTMQMQ":   {deleteQueue, params{required("QNAME", aText), manager}, ""},
		"WRKMQMTRN": {listTransactions, params{manager, output}, "TYPE"},
		"RSVMQMTRN": {resolveTransaction, params{required("TRANNUM", aText), manager, required("RESOLVE", nil, "*COMMIT", "*BACKOUT")}, ""},
		"ADDMQMJRN": {addRemote, params{
			manager, choice("JRN", "*DFT"), required("RMTJRNRDB", aName), choice("RMTJRNSTS", "*ACTIVE", "*INACTIVE"), choice("RMTJRNDLV", "*SYNC", "*ASYNC"),
		}, "RMTJRNTIMO"},

		"CHGJRN": {changeJournal, params{
			journal, optional("JRNRCV", aReceiver, "*SAME", "*GEN", "*ASSOC"), choice("SEQOPT", "*CONT", "*RESET"),
			choice("MNGRCV", "*SAME", "*SYSTEM", "*USER"), choice("DLTRCV", "*SAME", "*NO", "*YES"),
		}, "TEXT"},
		"CRTJRNRCV":  {createReceiver, params{required("JRNRCV", aReceiver)}, "THRESHOLD TEXT AUT"},
		"DSPJRNRCVA": {showReceiver, params{required("JRNRCV", anObject), output}, ""},
		"WRKJRNA":    {showJournal, params{journal, output, choice("DETAIL", "*CURATR", "*RCVDIR")}, ""},
		"DLTJRNRCV":  {deleteReceivers, params{required("JRNRCV", aGeneric), listOf(choice("DLTOPT", "*NONE", "*IGNINQMSG", "*IGNTGTRCV", "*IGNEXITPGM"))}, ""},
		"ADDEXITPGM": {addExit, params{exitPoint, exitFormat, required("PGMNBR", aNumber, "*LOW", "*HIGH"), required("PGM", nil, VetoProgram, maintenanceProgram)}, "TEXT THDSAFE MLTTHDACN"},
		"RMVEXITPGM": {removeExit, params{exitPoint, exitFormat, required("PGMNBR", aNumber)}, ""},

		"CRTLIB":  {createLibrary, params{required("LIB", aName), choice("AUT", "*CHANGE", "*USE", "*ALL", "*EXCLUDE")}, "TYPE TEXT"},
		"CRTSAVF": {createSaveFile, params{file}, "TEXT AUT"},
		"DLTF":    {deleteSaveFile, params{file}, ""},
		"SAVOBJ": {saveReceivers, params{
			saved, required("LIB", aName), device, savedType, saveFile,
			choice("STG", "*KEEP", "*FREE"), choice("CLEAR", "*NONE", "*ALL", "*REPLACE"), choice("UPDHST", "*YES", "*NO"),
		}, "PRECHK SAVACT DTACPR TGTRLS"},
		"RSTOBJ": {restoreReceivers, params{saved, required("SAVLIB", aName), device, savedType, saveFile, optional("RSTLIB", aName, "*SAVLIB")}, "OPTION MBROPT ALWOBJDIF"},
		"DSPF":   {showFile, params{required("STMF", aText)}, ""},

		"DSPMSG": {showMessages, params{queue, output}, ""},
		// IBM i requires MSGKEY.
		"SNDRPY": {sendReply, params{optional("MSGKEY", aKey, "*NEWEST"), queue, required("RPY", aText)}, ""},
		"CHGJOB": {changeJob, params{choice("JOB", "*"), required("INQMSGRPY", nil, "*RQD", "*DFT")}, ""},
		"ENDJOB": {endJob, params{required("JOB", aText), choice("OPTION", "*CNTRLD", "*IMMED")}, "DELAY SPLFILE LOGLMT"},

		"CRTUSRPRF": {setProfile, profile, "PASSWORD INLMNU TEXT CCSID HOMEDIR JOBD"},
		"CHGUSRPRF": {setProfile, profile, "PASSWORD INLMNU TEXT CCSID HOMEDIR JOBD"},
		"DSPUSRPRF": {showProfile, params{required("USRPRF", aName, "*CURRENT"), choice("TYPE", "*BASIC"), output}, ""},
		"GRTOBJAUT": {changeAuthority, grant, ""},
		"RVKOBJAUT": {changeAuthority, grant, ""},
		"CHKOBJ":    {checkObject, params{required("OBJ", anObject), objectType, listOf(choice("AUT", append([]string{"*NONE"}, authorityNames()...)...))}, ""},
	}
}

func createLibrary(c *call) error {
	library := c.object("LIB", "LIB")
	if c.exists(library) {
		return escape("CPF2111", library.name)
	}
	if err := c.addLibrary(library.name); err != nil {
		return err
	}
	c.setAuthority(library, public, parseAuthority(c.arg("AUT")))
	c.setAuthority(library, c.job.User, autAll)
	c.tell("CPC2102", library.name)
	return nil
}

// showFile prints a stream file or a user space.
func showFile(c *call) error {
	content, err := c.readText(c.job.User, c.arg("STMF"))
	if err != nil {
		return err
	}
	c.printTitle("Browse : " + c.arg("STMF"))
	c.printf("%s\n", strings.TrimRight(string(content), "\n"))
	return nil
}

// readText returns the content of a stream file, or the text of a user space that is named
// by its path.
func (s *System) readText(user, path string) ([]byte, error) {
	content, err := s.ReadFile(path)
	for _, m := range s.Managers {
		if space := m.userSpace(); strings.EqualFold(path, "/"+space.file()) {
			if s.authorize(user, space, autUse) != nil {
				return nil, escape("CPFA09C", path)
			}
			content, err = s.ReadFile(space.file())
			if err == nil {
				return ebcdic.NewDecoder().Bytes(content)
			}
		}
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil, escape("CPFA0A9", path)
	}
	return content, err
}

const dateTimeLayout = "01/02/06  15:04:05"

func showMessages(c *call) error {
	queue := c.object("MSGQ", "MSGQ")
	if err := c.access(c.job.User, queue, autUse); err != nil {
		return err
	}
	messages, err := c.messages(queue)
	c.printTitle("Messages in " + queue.String())
	if len(messages) == 0 {
		c.printf("(no messages)\n")
	}
	for _, m := range messages {
		c.printf("%s  %s  %-13s  %02d", c.format(m.Sent, dateTimeLayout), m.ID, m.kind(), severities[m.ID])
		if m.kind() == "INQUIRY" {
			c.printf("  %s", ifElse(isAnswered(m, messages), "answered", "waits for a reply, key X'"+formatKey(m.Key)+"'"))
		}
		c.printf("\n    %s\n", m.Text)
	}
	return err
}

func changeJob(c *call) error {
	c.job.DefaultReply = c.has("INQMSGRPY", "*DFT")
	c.tell("CPC1126", c.job.Name)
	return nil
}

// endJob ends a job that waits for a reply or locks a receiver. No other jobs exist between
// two commands. JOB may omit the number and the user.
func endJob(c *call) error {
	var jobs []string
	for _, w := range c.Waiting {
		jobs = append(jobs, w.Job.Name)
	}
	for _, m := range c.Managers {
		for _, r := range m.allReceivers() {
			jobs = append(jobs, r.LockedBy...)
		}
	}
	i := slices.IndexFunc(jobs, func(job string) bool { return strings.HasSuffix("/"+job, "/"+c.arg("JOB")) })
	if i < 0 {
		return escape("CPF1321", c.arg("JOB"))
	}
	c.tell("CPC1125", jobs[i])
	return c.endJobs(func(job string) bool { return job == jobs[i] })
}
