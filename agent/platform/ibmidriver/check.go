package ibmidriver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/format/cl"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/observe/ibmi"
	"github.com/mqhk/mqhk/core/queries"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

const (
	mqsIni           = "/QIBM/UserData/mqm/mqs.ini" // lists the library of each queue manager
	mqAdministrators = "QMQMADM"                    // the group profile whose members administer IBM MQ
	userPlaceholder  = "PROFILE"                    // stands for an unknown user in a grant
)

// checker runs the preflight checks of one queue manager.
type checker struct {
	ctx     context.Context
	name    string
	querier mq.Querier
	user    profile
	state   ibmi.JournalState
}

// Preflight observes the journal as a plan does, and tests the user's authorities to objects.
func (Driver) Preflight(ctx context.Context, querier mq.Querier, target mq.Target, needs platform.Needs) []platform.CheckResult {
	state, err := ibmi.ReadJournal(ctx, querier, target)
	if err != nil {
		return nil // the context has ended
	}
	c := &checker{ctx: ctx, name: target.Name, querier: querier, state: state}
	list := platform.Checklist{Needs: needs}
	output, err := c.query(mq.CL, "DSPUSRPRF USRPRF(*CURRENT) TYPE(*BASIC) OUTPUT(*PRINT)")
	c.user = parseProfile(string(output))
	joinAdmins := c.user.joinAdminsCommand()
	list.Add("user profile "+c.user.name, resultOf(err).AsOptional(), platform.ForPlan)
	list.Add("mqs.ini", c.checkQuery(mq.File, mqsIni, "CHGAUT OBJ('"+mqsIni+"') USER("+c.user.name+") DTAAUT(*R)").AsOptional(), platform.ForPlan)
	list.AddObservation(state.Inventory.Findings)
	list.Add("queue manager status", c.checkQuery(mq.MQSC, queries.Status, joinAdmins).AsOptional(), platform.ForPlan)
	list.Add("queue depths", c.checkQuery(mq.MQSC, queries.QueueStatus, joinAdmins), platform.ForImages)
	list.Add("free space in the ASP", c.checkQuery(mq.Space, "*SYSTEM"), platform.ForImages)
	for _, req := range c.requirements(target, needs) {
		result := c.checkRequirement(req)
		result.Optional = req.object.kind == "*MSGQ"
		list.Add(fmt.Sprintf("%s %s %s %s", req.description, req.object, req.object.kind, strings.Join(req.authorities, " ")), result, req.uses...)
	}
	addWritable := func(description, dir string, uses ...platform.Use) {
		if _, err := c.query(connect.Writable, dir); err == nil {
			list.Add(description, platform.Yes.Result(""), uses...)
		} else if errors.As(err, new(*mq.QueryError)) { // only SSH can tell
			list.Add(description, platform.No.Result(platform.FailureText(err), joinAdmins), uses...)
		}
	}
	addWritable("write "+connect.SidecarName, connect.SidecarName, platform.ForDelete)
	list.AddDirectories(ctx, querier, target, func(dir string, _ []observe.ListedFile) { addWritable("delete in "+dir, dir, platform.ForFiles) })
	return list.Results
}

func (c *checker) query(language mq.Language, text string) ([]byte, error) {
	response, err := c.querier.Query(c.ctx, mq.Query{Language: language, QueueManager: c.name, Text: text})
	return response.Body, err
}

func (c *checker) checkQuery(language mq.Language, text string, grants ...string) platform.CheckResult {
	_, err := c.query(language, text)
	return resultOf(err, grants...)
}

// The system's messages about an object. One about its library, such as CPF9820, leaves the
// authority to the object unknown.
var (
	notAuthorized = lazyregexp.New(`^\s*(CPF(9802|2189|2217|222E|A09C)|AMQ8135)|\(SQLSTATE 42501\)`)
	notFound      = lazyregexp.New(`^\s*(CPF(9801|9810|2105|2110|2204|A0A9)|SQL0204)`)
)

// resultOf returns the result of a query. It has the grants if an authority is missing.
func resultOf(err error, grants ...string) platform.CheckResult {
	switch failed, ok := errors.AsType[*mq.QueryError](err); {
	case err == nil:
		return platform.Yes.Result("")
	case ok && notAuthorized.Match(failed.Body):
		return platform.No.Result(platform.FailureText(err), grants...)
	case ok && notFound.Match(failed.Body):
		return platform.No.Result(platform.FailureText(err))
	}
	return platform.Unknown.Result(platform.FailureText(err))
}

// profile is the user profile of the connection.
type profile struct {
	name                   string
	allObjects, saveSystem bool // it has the special authority *ALLOBJ or *SAVSYS
	hasNoGroup             bool
}

// In the output of DSPUSRPRF, the first value is the profile's name, whatever the language.
var (
	profileName = lazyregexp.New(`(?m)\. *: +(\S+)\s*$`)
	noGroup     = lazyregexp.New(`Group profile[. ]*: +\*NONE`)
)

func parseProfile(output string) profile {
	p := profile{name: userPlaceholder, hasNoGroup: noGroup.MatchString(output)}
	p.allObjects = strings.Contains(output, "*ALLOBJ")
	p.saveSystem = strings.Contains(output, "*SAVSYS")
	if match := profileName.FindStringSubmatch(output); len(match) > 1 && cl.CheckName(match[1]) == nil {
		p.name = match[1]
	}
	return p
}

// joinAdminsCommand returns the command that adds the profile to QMQMADM. CHGUSRPRF replaces
// groups, so if the profile may have some, the command prompts with the current values.
func (p profile) joinAdminsCommand() string {
	if p.hasNoGroup {
		return "CHGUSRPRF USRPRF(" + p.name + ") GRPPRF(" + mqAdministrators + ")"
	}
	return "? CHGUSRPRF USRPRF(" + p.name + ") /* add the group " + mqAdministrators + ", and keep the other groups */"
}

// object identifies an IBM i object.
type object struct {
	library, name string // name may end in a wildcard, as in AMQA*
	kind          string // object type, such as *JRN
}

func (o object) String() string { return o.library + "/" + o.name }

// command returns CHKOBJ or, with a parameter for the user, GRTOBJAUT. It returns "" if a
// name is invalid.
func (o object) command(name, userParameter string, authorities []string) string {
	if cl.CheckName(o.library) != nil || cl.CheckName(strings.TrimSuffix(o.name, "*")) != nil {
		return ""
	}
	return fmt.Sprintf("%s OBJ(%s) OBJTYPE(%s)%s AUT(%s)", name, o, o.kind, userParameter, strings.Join(authorities, " "))
}

// requirement lists all the authorities that mqhk needs on one object.
type requirement struct {
	description string
	object      object
	authorities []string
	uses        []platform.Use
}

// requirements returns the authorities for the uses in needs.
//
// Sources: the IBM i Security Reference (tables "Journal commands", "Journal receiver
// commands", "Common commands for most objects" and "File commands"), the QSYS2 services,
// and "Access authorities for IBM MQ objects on IBM i".
func (c *checker) requirements(target mq.Target, needs platform.Needs) (list []requirement) {
	need := func(description string, o object, authorities string, uses ...platform.Use) {
		uses = needs.Filter(uses...)
		if len(uses) == 0 || o.name == "" {
			return
		}
		i := slices.IndexFunc(list, func(r requirement) bool { return r.object == o })
		if i < 0 {
			i = len(list)
			list = append(list, requirement{description: description, object: o})
		}
		list[i].authorities = unionAuthorities(list[i].authorities, strings.Fields(authorities))
		list[i].uses = platform.Needs{Uses: append(uses, list[i].uses...)}.Filter(platform.SegmentUses()...)
	}
	observed := c.state.Journal
	library := cmp.Or(observed.Library, c.state.Library, target.Library, "QM"+target.Name)
	name := cmp.Or(observed.Name, "AMQAJRN")
	journal := object{library, name, "*JRN"}
	receivers := object{library, strings.TrimSuffix(name, "JRN") + "*", "*JRNRCV"}

	need("queue manager library", object{"QSYS", library, "*LIB"}, "*EXECUTE", platform.SegmentUses()...)
	need("journal", journal, "*OBJOPR *READ", platform.ForPlan)
	need("journal", journal, "*OBJOPR", platform.ForDelete)
	need("journal", journal, "*OBJOPR *OBJMGT *UPD", platform.ForImages)
	need("journal", journal, "*OBJOPR *OBJMGT", platform.ForRestore)
	need("receivers", receivers, "*OBJOPR *READ", platform.ForPlan)
	need("receivers", receivers, "*OBJOPR *OBJEXIST *READ", platform.ForDelete)
	need("receivers", receivers, "*OBJMGT *USE", platform.ForImages)
	need("user space", object{library, "AMQJRNINF", "*USRSPC"}, "*USE", platform.ForPlan)
	need("message queue", object{library, "QMQMMSG", "*MSGQ"}, "*USE", platform.ForPlan)
	need("message queue", object{"QSYS", "QSYSOPR", "*MSGQ"}, "*USE", platform.ForPlan)
	need("message queue", object{observed.MessageQueue.Library, observed.MessageQueue.Name, "*MSGQ"}, "*USE", platform.ForPlan)
	need("command", deleteCommand, "*USE", platform.ForDelete)
	need("command", object{"QSYS", "CHGJRN", "*CMD"}, "*USE", platform.ForImages)
	need("command", object{"QSYS", "CRTSAVF", "*CMD"}, "*USE", platform.ForSave, platform.ForRestore)
	need("command", object{"QSYS", "SAVOBJ", "*CMD"}, "*USE", platform.ForSave)
	need("command", object{"QSYS", "RSTOBJ", "*CMD"}, "*USE", platform.ForRestore)
	need("command", object{"QSYS", "DLTF", "*CMD"}, "*USE", platform.ForSave, platform.ForRestore)
	need("command", imageCommand, "*USE", platform.ForImages)
	for _, store := range needs.Stores {
		need("save file library", object{"QSYS", store.Library, "*LIB"}, "*READ *ADD *EXECUTE", platform.ForSave, platform.ForRestore)
	}
	if !c.user.saveSystem {
		need("receivers", receivers, "*OBJEXIST", platform.ForSave)
		need("queue manager library", object{"QSYS", library, "*LIB"}, "*READ *ADD", platform.ForRestore)
		need("owner of the receivers", object{"QSYS", "QMQM", "*USRPRF"}, "*ADD", platform.ForRestore)
	}
	return list
}

var (
	deleteCommand = object{"QSYS", "DLTJRNRCV", "*CMD"}
	imageCommand  = object{"QMQM", "RCDMQMIMG", "*CMD"} // requires membership of QMQMADM, regardless of other authorities
)

func (c *checker) checkRequirement(req requirement) platform.CheckResult {
	o := req.object
	grant := o.command("GRTOBJAUT", " USER("+c.user.name+")", req.authorities)
	switch {
	case o == deleteCommand:
		return c.checkDeleteCommand(grant)
	case o == imageCommand:
		grant = c.user.joinAdminsCommand()
	case o.kind == "*JRNRCV":
		return c.checkReceivers(req.authorities, grant)
	}
	result := c.checkQuery(mq.CL, o.command("CHKOBJ", "", req.authorities), grant)
	isMissing := result.Verdict == platform.No && result.Grant == nil
	if isMissing && o.kind == "*LIB" && !slices.Contains(req.uses, platform.ForPlan) { // a store's library
		result.Grant = []string{"CRTLIB LIB(" + o.name + ") AUT(*EXCLUDE)", grant}
	}
	return result
}

// checkReceivers tests the oldest receivers, which are deleted next, and the newest, whose
// authorities new receivers inherit.
func (c *checker) checkReceivers(authorities []string, grant string) platform.CheckResult {
	const testedAtEachEnd = 32
	listed := c.state.Receivers
	if total := c.state.Journal.Receivers; total > len(listed) { // the list omits those without authority
		return platform.No.Result(fmt.Sprintf("%d of %d receivers are listed", len(listed), total), grant)
	}
	result := platform.Unknown.Result("no receiver was listed, so none could be tested")
	for i, r := range listed {
		if i >= testedAtEachEnd && i < len(listed)-testedAtEachEnd {
			continue
		}
		text := object{r.ID.Library, r.ID.Name, "*JRNRCV"}.command("CHKOBJ", "", authorities)
		result = c.checkQuery(mq.CL, text, grant)
		if result.Verdict != platform.Yes {
			break
		}
	}
	return result
}

// checkDeleteCommand reads the authority to DLTJRNRCV from a view, because package classify
// rejects any CL query that contains this name.
func (c *checker) checkDeleteCommand(grant string) platform.CheckResult {
	if c.user.allObjects {
		return platform.Yes.Result("*ALLOBJ")
	}
	body, err := c.query(mq.SQL, "QSYS2.OBJECT_PRIVILEGES SYSTEM_OBJECT_SCHEMA='QSYS' AND SYSTEM_OBJECT_NAME='DLTJRNRCV' AND OBJECT_TYPE='*CMD'")
	if err != nil {
		return platform.Unknown.Result(platform.FailureText(err))
	}
	table, err := mq.ReadTable(body)
	if err != nil {
		return platform.Unknown.Result(platform.FailureText(err))
	}
	for _, user := range []string{c.user.name, mqAdministrators, "*PUBLIC"} { // in order of precedence
		for _, row := range table.Rows() {
			switch authority := row.Text("OBJECT_AUTHORITY"); {
			case row.Text("AUTHORIZATION_NAME")+row.Text("AUTHORIZATION_USER") != user:
			case authority == "*USE", authority == "*CHANGE", authority == "*ALL",
				row.Text("OBJECT_OPERATIONAL") == "YES" && row.Text("DATA_READ") == "YES" && row.Text("DATA_EXECUTE") == "YES":
				return platform.Yes.Result("")
			default:
				return platform.No.Result(user+" has "+authority, grant)
			}
		}
	}
	return platform.Unknown.Result("the user cannot see the command's authorities")
}

// starUseAuthorities are the authorities that make up *USE.
var starUseAuthorities = []string{"*OBJOPR", "*READ", "*EXECUTE"}

// unionAuthorities returns the union of a and b in IBM's order, or *USE if it equals that.
func unionAuthorities(a, b []string) []string {
	all := slices.Concat(a, b)
	if slices.Contains(all, "*USE") {
		all = append(all, starUseAuthorities...)
	}
	ordered := []string{"*OBJOPR", "*OBJMGT", "*OBJEXIST", "*READ", "*ADD", "*UPD", "*EXECUTE"}
	union := slices.DeleteFunc(ordered, func(authority string) bool { return !slices.Contains(all, authority) })
	if slices.Equal(union, starUseAuthorities) {
		return []string{"*USE"}
	}
	return union
}
