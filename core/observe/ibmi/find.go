package ibmi

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// mqsIni is where IBM i keeps the library of each queue manager (reference,
// IBM i 1.1).
const mqsIni = "/QIBM/UserData/mqm/mqs.ini"

// conventional is the form of queue manager names whose library is QM and
// the name (TEST has QMTEST); of others CRTMQM makes a unique form.
var conventional = regexp.MustCompile(`^[A-Z0-9$#@]{1,8}$`)

// library gives where the journal may be: the configured library, the one
// of mqs.ini, or the conventional one, which the journal found there confirms.
func (g *gatherer) library() (string, bool) {
	if g.Target.Library != "" {
		if !objectName(g.Target.Library) {
			g.AddFinding(finding.LibraryUnknown, "%q is configured, which is no name of a library", g.Target.Library)
			return "", false
		}
		return g.Target.Library, g.agreesWithIni(g.Target.Library)
	}
	if body, ok := g.Try(mq.File, mqsIni); ok {
		library, err := iniLibrary(body, g.Target.Name)
		if err != nil {
			g.AddFinding(finding.LibraryUnknown, "%s: %v", mqsIni, err)
			return "", false
		}
		return library, true
	}
	if conventional.MatchString(g.Target.Name) {
		return "QM" + g.Target.Name, true
	}
	g.AddFinding(finding.LibraryUnknown, "no library is configured, %s was not answered, and the name is not of the form that gives QM%s", mqsIni, g.Target.Name)
	return "", false
}

// agreesWithIni holds a configured library against mqs.ini where that can be
// had: one of them is of another queue manager when they differ.
func (g *gatherer) agreesWithIni(configured string) bool {
	body, ok := g.Try(mq.File, mqsIni)
	if !ok {
		return true
	}
	if library, err := iniLibrary(body, g.Target.Name); err == nil && library != configured {
		g.AddFinding(finding.LibraryUnknown, "library %s is configured or recorded, %s says %s", configured, mqsIni, library)
		return false
	}
	return true
}

// iniLibrary finds the Library of the QueueManager stanza with that Name.
// Blanks around = and ragged indents occur (case 24). None, a stanza without
// a usable Library, and two that differ are errors.
func iniLibrary(body []byte, queueManager string) (string, error) {
	var stanza, name, library string
	var found []string
	for line := range strings.Lines(string(body) + "\n\nend:\n") {
		line = strings.TrimSpace(line)
		key, value, setting := strings.Cut(line, "=")
		switch {
		case line == "" || line[0] == '#' || line[0] == ';':
		case !setting && strings.HasSuffix(line, ":"):
			if stanza == "QueueManager:" && name == queueManager {
				found = append(found, library)
			}
			stanza, name, library = line, "", ""
		case strings.TrimSpace(key) == "Name":
			name = strings.TrimSpace(value)
		case strings.TrimSpace(key) == "Library":
			library = strings.TrimSpace(value)
		}
	}
	found = slices.Compact(found)
	switch {
	case len(found) == 0:
		return "", fmt.Errorf("it has no stanza QueueManager with Name=%s", queueManager)
	case len(found) > 1:
		return "", fmt.Errorf("its stanzas with Name=%s give the libraries %s", queueManager, strings.Join(found, " and "))
	case !objectName(found[0]):
		return "", fmt.Errorf("its stanza with Name=%s gives the library %q", queueManager, found[0])
	}
	return found[0], nil
}

var journalName = regexp.MustCompile(`^AMQ[A-Z]JRN$`)

// findJournal finds the local journal of the queue manager. Its letter is
// not always A, and a remote copy may sit beside it (reference, IBM i 1.9).
func (g *gatherer) findJournal() bool {
	library, ok := g.library()
	if !ok {
		return false
	}
	question := "QSYS2.JOURNAL_INFO JOURNAL_LIBRARY='" + library + "'"
	t, ok := g.table(question, false)
	if !ok {
		return false
	}
	if missing := t.Missing("JOURNAL_NAME", "JOURNAL_LIBRARY"); len(missing) > 0 {
		g.AddError(mq.Question{Language: mq.SQL, QueueManager: g.Target.Name, Text: question}, &mq.MissingColumnsError{Columns: missing})
		return false
	}
	var local []mq.Row
	for _, row := range t.Rows() {
		isLocal := word(row, "JOURNAL_TYPE") == "LOCAL" || !t.Has("JOURNAL_TYPE")
		if row.Text("JOURNAL_LIBRARY") == library && journalName.MatchString(row.Text("JOURNAL_NAME")) && isLocal {
			local = append(local, row)
		}
	}
	if len(local) != 1 {
		g.AddFinding(finding.JournalUnknown, "library %s has %d local journals AMQxJRN, not one", library, len(local))
		return false
	}
	return g.readJournalRow(local[0], library)
}

// word gives a special value such as *LOCAL without its asterisk, which the
// services leave out.
func word(row mq.Row, column string) string {
	return strings.TrimPrefix(strings.ToUpper(row.Text(column)), "*")
}

// always are the columns of JOURNAL_INFO that have a value for every local
// journal to which a receiver is attached. A level may lack the column; an
// empty cell is a row of which only a part came.
var always = []string{
	"ATTACHED_JOURNAL_RECEIVER_NAME", "ATTACHED_JOURNAL_RECEIVER_LIBRARY",
	"NUMBER_JOURNAL_RECEIVERS", "NUMBER_REMOTE_JOURNALS",
}

func (g *gatherer) readJournalRow(row mq.Row, library string) bool {
	for _, column := range always {
		if _, said := row.Get(column); !said && row.Has(column) {
			g.AddFinding(finding.FactsUnreadable, "QSYS2.JOURNAL_INFO: line %d: no %s of %s/%s", row.Line, column, library, row.Text("JOURNAL_NAME"))
			return false
		}
	}
	count, err := mq.ReadNumber(row, "NUMBER_JOURNAL_RECEIVERS")
	remotes, err2 := mq.ReadNumber(row, "NUMBER_REMOTE_JOURNALS")
	if err = errors.Join(err, err2); err != nil || count > 1<<31 || remotes > 1<<31 {
		g.AddFinding(finding.FactsUnreadable, "QSYS2.JOURNAL_INFO: line %d: %d receivers, %d remote journals: %v", row.Line, count, remotes, err)
		return false
	}
	id := func(libraryColumn, nameColumn string) recovery.SegmentID {
		return recovery.SegmentID{QueueManager: g.Target.Name, Library: row.Text(libraryColumn), Name: row.Text(nameColumn)}
	}
	j := Journal{
		Library:        library,
		Name:           row.Text("JOURNAL_NAME"),
		Attached:       id("ATTACHED_JOURNAL_RECEIVER_LIBRARY", "ATTACHED_JOURNAL_RECEIVER_NAME"),
		MessageQueue:   id("MESSAGE_QUEUE_LIBRARY", "MESSAGE_QUEUE"),
		SystemDeletes:  word(row, "DELETE_RECEIVER_OPTION") == "YES",
		SizeOption:     word(row, "RECEIVER_MAXIMUM_SIZE"),
		Receivers:      int(count),
		RemoteJournals: int(remotes),
		deletesSaid:    row.Has("DELETE_RECEIVER_OPTION"),
	}
	if !row.Has("NUMBER_REMOTE_JOURNALS") {
		j.RemoteJournals = -1
	}
	g.facts.Journal = j
	g.facts.Inventory.Incarnation = library + "/" + j.Name
	return true
}
