package ibmidriver

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/format/cl"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/ibmi"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// CheckScope returns an error unless the command acts only on the target's own objects. A
// job on IBM i can reach every queue manager of the system, so the command's parameters
// are checked. If the queue manager library is unknown (empty), commands that must name
// it are rejected.
func (Driver) CheckScope(target mq.Target, library string, c sdk.Command) error {
	switch {
	case c.QueueManager != target.ManagerName():
		return fmt.Errorf("the command is for queue manager %q, not %s", c.QueueManager, target.ManagerName())
	case c.Language == mq.MQSC: // RUNMQSC acts on one queue manager
		return nil
	case c.Language != mq.CL:
		return errors.New("only CL and MQSC commands can be sent to IBM i")
	}
	command, err := cl.Parse(c.Text)
	if err != nil {
		return err
	}
	check := scopeCheck{command, target.ManagerName(), library}
	switch command.Name {
	case "RCDMQMIMG": // record media images
		return check.checkQueueManager("MQMNAME")
	case "CHGJRN": // change the journal, for example to attach a new receiver
		return check.checkJournal()
	case "SAVOBJ": // save objects
		return check.checkSave()
	case "CRTSAVF": // create a save file, which holds saved objects on disk
		return check.checkSaveFile("FILE")
	default:
		return fmt.Errorf("cannot determine which objects %s acts on", command.Name)
	}
}

// scopeCheck is a parsed command and the scope that it must stay within.
type scopeCheck struct {
	cl.Command
	queueManager, library string
}

// values returns the values of a parameter.
func (s scopeCheck) values(keyword string) []cl.Value {
	value, isSet := s.Get(keyword)
	switch {
	case !isSet:
		return nil
	case value.Kind == cl.List:
		return value.Values
	default:
		return []cl.Value{value}
	}
}

// describe returns the command name and one of its parameters, for an error message.
func (s scopeCheck) describe(keyword string) string {
	for _, param := range s.Params {
		if param.Keyword == keyword {
			return cl.Command{Name: s.Name, Params: []cl.Param{param}}.String()
		}
	}
	return s.Name + " without " + keyword
}

// checkQueueManager requires the parameter keyword to name the queue manager explicitly.
// Without a name, or with *DFT, the command would act on the default queue manager.
func (s scopeCheck) checkQueueManager(keyword string) error {
	name, _ := s.Get(keyword)
	if isName := name.Kind == cl.Word || name.Kind == cl.Text; !isName || name.Text != s.queueManager {
		return fmt.Errorf("%s does not name queue manager %s", s.describe(keyword), s.queueManager)
	}
	return nil
}

// checkJournal requires the journal and its receivers to be in the queue manager library.
func (s scopeCheck) checkJournal() error {
	if err := s.requireLibrary(); err != nil {
		return err
	}
	journals := s.values("JRN")
	if len(journals) == 0 || !allMatch(journals, s.inLibrary) {
		return fmt.Errorf("%s is not a journal in library %s of queue manager %s", s.describe("JRN"), s.library, s.queueManager)
	}
	// *GEN generates the next receiver, and *SAME keeps the current one.
	isInScope := func(v cl.Value) bool { return v.Is("*GEN") || v.Is("*SAME") || s.inLibrary(v) }
	if !allMatch(s.values("JRNRCV"), isInScope) {
		return fmt.Errorf("%s is not a receiver in library %s of queue manager %s", s.describe("JRNRCV"), s.library, s.queueManager)
	}
	return nil
}

// checkSave allows saving only from the queue manager library.
func (s scopeCheck) checkSave() error {
	if err := s.requireLibrary(); err != nil {
		return err
	}
	libraries := s.values("LIB")
	if len(libraries) == 0 || !allMatch(libraries, func(v cl.Value) bool { return v.Kind == cl.Word && v.Text == s.library }) {
		return fmt.Errorf("%s is not the library %s of queue manager %s", s.describe("LIB"), s.library, s.queueManager)
	}
	if _, isSet := s.Get("SAVF"); !isSet {
		return nil
	}
	return s.checkSaveFile("SAVF")
}

// checkSaveFile rejects save files in libraries whose names begin with QSYS or QMQM.
// These belong to the system, to MQ or to a queue manager (QMQM1 is the library of QM1).
// It also rejects the names that mqhk reserves for its own save files, which it may
// delete.
func (s scopeCheck) checkSaveFile(keyword string) error {
	files := s.values(keyword)
	if len(files) != 1 {
		return fmt.Errorf("%s does not name a save file", s.describe(keyword))
	}
	file, ok := files[0].Qualified()
	switch {
	case !ok || cl.CheckName(file.Library) != nil || cl.CheckName(file.Name) != nil:
		return fmt.Errorf("%s does not name a save file with its library", s.describe(keyword))
	case strings.HasPrefix(file.Library, "QSYS") || strings.HasPrefix(file.Library, "QMQM"):
		return fmt.Errorf("%s is in a system or MQ library", s.describe(keyword))
	case reservedSaveFileName.MatchString(file.Name):
		return fmt.Errorf("%s uses a name that is reserved for mqhk's save files", s.describe(keyword))
	}
	return nil
}

func (s scopeCheck) requireLibrary() error {
	if s.library == "" {
		return fmt.Errorf("%s: the library of queue manager %s is not known", s.Name, s.queueManager)
	}
	return nil
}

// inLibrary reports whether v is LIBRARY/NAME in the queue manager library.
func (s scopeCheck) inLibrary(v cl.Value) bool {
	q, ok := v.Qualified()
	return ok && q.Library == s.library && cl.CheckName(q.Name) == nil
}

func allMatch(values []cl.Value, matches func(cl.Value) bool) bool {
	for _, v := range values {
		if !matches(v) {
			return false
		}
	}
	return true
}

var _ connect.LibraryFinder = Driver{}

// FindLibrary returns the library of the queue manager's journal.
func (Driver) FindLibrary(ctx context.Context, querier mq.Querier, target mq.Target) (string, error) {
	state, err := ibmi.ReadJournal(ctx, querier, target.Unlabelled())
	if err != nil {
		return "", err
	}
	if state.Journal.Library != "" {
		return state.Journal.Library, nil
	}
	err = errors.New("its journal was not found")
	for _, f := range state.Inventory.Findings {
		err = fmt.Errorf("%w; %s", err, f.Message)
	}
	return "", err
}
