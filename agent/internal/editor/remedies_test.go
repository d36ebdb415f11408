package editor_test

import (
	"bytes"
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/internal/editor"
	"github.com/mqhk/mqhk/cmd/mqhk/mqhktest"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/printededit"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/policies"
)

// sourceFile is a file of the product that may report findings.
type sourceFile struct {
	*ast.File
	path      string              // from the root of the repository
	constants map[string]constant // of all packages, by PACKAGE.NAME
}

type constant struct {
	file  sourceFile
	value ast.Expr
}

func parseProduct(t *testing.T) []sourceFile {
	root := os.DirFS("../../..")
	constants := map[string]constant{}
	var files []sourceFile
	visit := func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.Name() == "testdata" || path == "core/sim" {
			return fs.SkipDir
		}
		if !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return nil
		}
		text, err := fs.ReadFile(root, path)
		if err != nil {
			return err
		}
		parsed, err := parser.ParseFile(token.NewFileSet(), path, text, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		file := sourceFile{parsed, path, constants}
		file.addConstants()
		files = append(files, file)
		return nil
	}
	for _, dir := range []string{"agent", "core", "plugins"} {
		if err := fs.WalkDir(root, dir, visit); err != nil {
			t.Fatal(err)
		}
	}
	return files
}

func (f sourceFile) addConstants() {
	for node := range ast.Preorder(f.File) {
		decl, ok := node.(*ast.GenDecl)
		if !ok || decl.Tok != token.CONST {
			continue
		}
		for _, spec := range decl.Specs {
			spec := spec.(*ast.ValueSpec)
			for i, value := range spec.Values {
				f.constants[f.Name.Name+"."+spec.Names[i].Name] = constant{f, value}
			}
		}
	}
}

// text returns the value of an expression, and whether it is a constant string. Otherwise the
// result has only the constant parts.
func (f sourceFile) text(e ast.Expr) (string, bool) {
	switch e := e.(type) {
	case *ast.BasicLit:
		text, err := strconv.Unquote(e.Value)
		return text, err == nil
	case *ast.Ident:
		if c, ok := f.constants[f.Name.Name+"."+e.Name]; ok {
			return c.file.text(c.value)
		}
	case *ast.SelectorExpr:
		if c, ok := f.constants[fmt.Sprint(e.X, ".", e.Sel)]; ok {
			return c.file.text(c.value)
		}
	case *ast.BinaryExpr:
		left, isLeftKnown := f.text(e.X)
		right, isRightKnown := f.text(e.Y)
		return left + right, isLeftKnown && isRightKnown
	}
	return "", false
}

// refersTo reports whether e is a name of package finding.
func (f sourceFile) refersTo(e ast.Node, name string) bool {
	if selector, ok := e.(*ast.SelectorExpr); ok {
		return fmt.Sprint(selector.X) == "finding" && selector.Sel.Name == name
	}
	ident, ok := e.(*ast.Ident)
	return ok && f.Name.Name == "finding" && ident.Name == name
}

// advisedSetting says how to try out the edits of a setting.
type advisedSetting struct {
	tasks  []string // of the bundled policies, whose findings may have the edit
	sample any      // for an edit whose value is computed
}

var (
	logTasks        = []string{"extents", "receivers", "archives"}
	copyingTasks    = []string{"extents", "receivers"}
	advisedSettings = map[string]advisedSetting{
		"mode":                      {[]string{"extents", "receivers", "archives", "structures", "diagnostics"}, "apply"},
		"store":                     {[]string{"extents", "receivers", "diagnostics", "configuration"}, "vault"},
		"recovery_window":           {logTasks, 36 * time.Hour},
		"keep_newest":               {copyingTasks, 0},
		"margin":                    {copyingTasks, 0},
		"unsaved":                   {copyingTasks, "delete"},
		"strategy":                  {copyingTasks, "fast-startup"},
		"limits.max_deletes":        {logTasks, 1_000_000},
		"limits.max_percent":        {logTasks, 100},
		"trust_error_log":           {[]string{"extents"}, true},
		"allow":                     {[]string{"archives"}, []string{"delete-archive-logs"}},
		"directories":               {[]string{"diagnostics"}, []string{}},
		"config.delete_copy":        {[]string{"archives"}, 0},
		"config.exceed_active_logs": {[]string{"structures"}, true},
		"config.max_buffer_storage": {[]string{"data-sets"}, "3000MiB"},
	}
)

// edits returns the edits that a file creates.
func (f sourceFile) edits(t *testing.T) []finding.Edit {
	var edits []finding.Edit
	add := func(setting string, valueArg ast.Expr) {
		advised, ok := advisedSettings[setting]
		if !ok {
			t.Errorf("%s advises the setting %s; add it to advisedSettings", f.path, setting)
			return
		}
		edits = append(edits, finding.Set(setting, f.valueOr(valueArg, advised.sample)))
	}
	var listsSettings bool // the file has called recovery.Settings
	for node := range ast.Preorder(f.File) {
		switch n := node.(type) {
		case *ast.SelectorExpr:
			if f.refersTo(n, "AnyStore") {
				edits = append(edits, finding.AnyStore)
			}
		case *ast.CompositeLit:
			if f.refersTo(n.Type, "Edit") && len(n.Elts) > 0 && f.path != "core/finding/edit.go" {
				t.Errorf("%s must create its edits with finding.Set", f.path)
			}
		case *ast.CallExpr:
			listsSettings = listsSettings || types.ExprString(n.Fun) == "recovery.Settings"
			if !f.refersTo(n.Fun, "Set") {
				continue
			}
			switch setting, isConstant := f.text(n.Args[0]); {
			case isConstant:
				add(setting, n.Args[1])
			case listsSettings:
				for _, s := range recovery.Settings() {
					add(s.Name, n.Args[1])
				}
			default:
				t.Errorf("%s has an edit whose setting is not a constant", f.path)
			}
		}
	}
	return edits
}

// valueOr returns the value of a literal, or else the sample.
func (f sourceFile) valueOr(e ast.Expr, sample any) any {
	if text, ok := f.text(e); ok {
		return text
	}
	switch e := e.(type) {
	case *ast.BasicLit:
		if n, err := strconv.Atoi(e.Value); err == nil {
			return n
		}
	case *ast.CompositeLit:
		var list []string
		for _, element := range e.Elts {
			text, _ := f.text(element)
			list = append(list, text)
		}
		return list
	}
	return sample
}

// The targets of an [editSite]. Each platform has one that gets the advice, and a bystander.
var (
	siteTargets = map[string]mq.Platform{
		"QM1": mq.Multiplatforms, "QM1B": mq.Multiplatforms, "QM2": mq.Multiplatforms,
		"ORDERS": mq.IBMi, "STOCK": mq.IBMi, "QSG1": mq.ZOS, "QSG2": mq.ZOS,
	}
	targetOfTask = map[string]string{
		"extents": "QM1", "diagnostics": "QM1", "configuration": "QM1", "receivers": "ORDERS",
		"archives": "QSG1", "structures": "QSG1", "data-sets": "QSG1",
	}
)

// strictPolicy has, for every advised setting, another value than the advised one.
func strictPolicy(name, mode, more string) string {
	const limits = "limits {\nmax_deletes = 5\nmax_percent = 50\n}\n"
	const retention = limits + "keep_newest = 6\nmargin = 2\nunsaved = \"defer\"\n"
	return fmt.Sprintf(`policy %q {
extends = "conservative"
mode = %q
recovery_window = "18d"
task "archive" "extents" {
%[3]s}
task "journal" "receivers" {
%[3]s}
task "archive" "archives" {
%[4]sconfig { delete_copy = 1 }
}
task "diagnostics" "diagnostics" { directories = ["/var/dumps"] }
%[5]s
}
`, name, mode, retention, limits, more)
}

const existingBlocks = `target "QM1" {
  recovery_window = "20d"
  task "archive" "extents" {
    margin = 3
    limits { max_deletes = 7 }
  }
}
target "ORDERS" { recovery_window = "20d" }
target "QSG1" { recovery_window = "20d" }
target "QM2" { recovery_window = "30d" }`

type editSite struct {
	name     string
	policies string
	policy   string   // of the task that reports the finding
	others   []string // the other policies of the site
	sameLog  []string // of QM1
	// mayHaveValue is set if the settings may already be as advised.
	mayHaveValue bool
}

var editSites = []editSite{
	{name: "one policy", policy: "site", policies: strictPolicy("site", "plan", "")},
	{name: "existing blocks", policy: "site", policies: strictPolicy("site", "plan", existingBlocks)},
	{name: "two instances", policy: "site", policies: strictPolicy("site", "plan", existingBlocks), sameLog: []string{"QM1B"}},
	{name: "two policies", policy: "site", others: []string{"second"}, mayHaveValue: true,
		policies: strictPolicy("site", "apply", "") + strictPolicy("second", "apply", "store = \"vault\"\n"+existingBlocks)},
	{name: "no policy", policy: "conservative", mayHaveValue: true},
	{name: "bundled policy beside another", policy: "conservative", others: []string{"site"}, mayHaveValue: true,
		policies: strictPolicy("site", "apply", `targets = ["QM2", "STOCK", "QSG2"]`)},
}

// siteConfig is the directory with the configuration of an [editSite].
type siteConfig struct {
	*testing.T
	dir string
}

func (s editSite) write(t *testing.T) siteConfig {
	text := s.policies + "store \"vault\" {\nkind = \"directory\"\npath = \"../vault\"\nlibrary = \"QGPL\"\n}\n"
	for name, platform := range siteTargets {
		head := fmt.Sprintf("queue_manager %q {\nplatform = %q\n", name, platform)
		if platform == mq.ZOS {
			head = fmt.Sprintf("sharing_group %q {\nmembers = [\"M%s\"]\n", name, name[3:])
		}
		text += head + "connection \"sim\" { estate = \"../estate\" }\n}\n"
	}
	c := siteConfig{t, t.TempDir()}
	if err := os.WriteFile(filepath.Join(c.dir, "site.hcl"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return c
}

var (
	settingLine = regexp.MustCompile(`(?m)^(Task "[^"]+"|  \S.*)`)
)

// settings returns what mqhk policy show prints about the tasks on a target.
func (c siteConfig) settings(target string, names ...string) string {
	c.Helper()
	var out bytes.Buffer
	args := slices.Concat([]string{"--config", c.dir, "policy", "show", "--target", target}, names)
	if status := mqhktest.Execute(args, nil, &out, &out); status != 0 {
		c.Fatalf("mqhk %s: exit %d\n%s", strings.Join(args, " "), status, &out)
	}
	return strings.Join(settingLine.FindAllString(out.String(), -1), "\n")
}

func (c siteConfig) plan(request editor.Request) editor.Plan {
	c.Helper()
	app := mqhktest.NewApp()
	app.ConfigPath = c.dir
	config, err := app.Service().LoadConfig()
	if err != nil {
		c.Fatal(err)
	}
	e := editor.Editor{Config: config}
	plan, err := e.Plan(request)
	if err != nil {
		c.Fatal(err)
	}
	return plan
}

// follow makes an edit as it is printed for one task. before has the settings of each target.
func (s editSite) follow(t *testing.T, edit finding.Edit, task string, before map[string]string) {
	c := s.write(t)
	name := targetOfTask[task]
	request := editor.Request{Target: mq.Target{Name: name, Platform: siteTargets[name]}, Task: s.policy + "/" + task, Edits: []finding.Edit{edit}}
	if edit.Setting == "strategy" { // mqhk plan --need offers it only to a task with a store
		request.Edits = append(request.Edits, finding.AnyStore)
	}
	if name == "QM1" {
		request.SameLog = s.sameLog
	}
	instructions := c.plan(request).Instructions.String()
	if instructions == "" && s.mayHaveValue {
		return
	}
	t.Log(instructions)
	printed, err := printededit.Parse(instructions)
	if err == nil {
		err = printed.Follow(c.dir)
	}
	if err != nil {
		t.Fatal(err)
	}

	policy := cmp.Or(printed.NewPolicy, s.policy)
	for target := range siteTargets {
		isAdvised := target == name || slices.Contains(request.SameLog, target)
		after := c.settings(target, append([]string{policy}, s.others...)...)
		if isAdvised && after == before[target] {
			t.Errorf("the settings of %s have not changed", target)
		}
		if !isAdvised && after != before[target] {
			t.Errorf("the settings of %s have changed from\n%s\nto\n%s", target, before[target], after)
		}
	}
	request.Task = policy + "/" + task
	if again := c.plan(request).Instructions.String(); again != "" {
		t.Errorf("after the edit, the advice is:\n%s", again)
	}
}

// The edits come from the source, so a new remedy is checked without a change to this test.
func TestEveryAdvisedEditIsValidAndLocal(t *testing.T) {
	testrun.Integration(t)
	edits := map[finding.Edit]bool{}
	for _, file := range parseProduct(t) {
		if file.path == "agent/internal/editor/stores.go" { // its edits are valid only together; policy_stores.txtar follows them
			continue
		}
		for _, edit := range file.edits(t) {
			edits[edit] = true
		}
	}
	forAllTasks := finding.Set("mode", "apply")
	forAllTasks.AllTasks = true
	edits[forAllTasks] = true
	sorted := slices.SortedFunc(maps.Keys(edits), func(a, b finding.Edit) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
	for setting := range advisedSettings {
		if !slices.ContainsFunc(sorted, func(e finding.Edit) bool { return e.Setting == setting }) {
			t.Errorf("no edit of %s was found in the source", setting)
		}
	}

	for _, site := range editSites {
		c := site.write(t)
		before := map[string]string{}
		for target := range siteTargets {
			inUse := append([]string{site.policy}, site.others...)
			if site.policy == "conservative" && len(site.others) > 0 { // it is only named for the advised target
				inUse = site.others
			}
			before[target] = c.settings(target, inUse...)
		}
		for _, edit := range sorted {
			for _, task := range advisedSettings[edit.Setting].tasks {
				name := fmt.Sprintf("%s/%s/%s=%s", site.name, task, edit.Setting, edit.Value)
				t.Run(name, func(t *testing.T) { site.follow(t, edit, task, before) })
			}
		}
	}
}

// taskSettings returns the names of the settings that a target block can change.
func taskSettings() []string {
	var names []string
	for _, block := range policies.Language() {
		if block.Name == "task" || block.Name == "limits" {
			for _, field := range block.Fields {
				names = append(names, field.Name)
			}
		}
	}
	for _, builtin := range mqhktest.Builtins() {
		for _, field := range builtin.Plugin.Describe().Schema.Fields {
			names = append(names, field.Name)
		}
	}
	return names
}

// adviceWithoutEdit has, for each text that names a setting but needs no edit, a part of it and the reason.
var adviceWithoutEdit = map[string]string{
	`set "backup_queue_manager" in the sharing_group block`: "that block is about one target",
	`raise "timeout"`: "it is the timeout of a connection, a notification or the plugins, and not that of a task",
	`move the log to a store, or shorten the recovery window`: "only the site knows which length its backups allow",
}

// notAdvice has the phrases in which a verb of advice is something else.
var notAdvice = strings.NewReplacer("page set", "", "data set", "", "not set", "", "change command", "", "shorten the command", "")

// A remedy is often put together from several strings, and advice may also be in a message or an
// error. So this test reads every string of the product, except documentation.
func TestNoAdviceChangesASettingWithoutAnEdit(t *testing.T) {
	all := taskSettings()
	distinct := slices.DeleteFunc(slices.Clone(all), func(name string) bool { return !strings.Contains(name, "_") }) // the others are also plain words
	const verb = `(?i:\b(?:set|raise|lower|increase|reduce|shorten|lengthen|change|adjust|add|remove|use|give|enable|disable|turn o(?:n|ff)))\b`
	advice := regexp.MustCompile(verb + `[^.;]*\b(?:` + strings.Join(distinct, "|") + `)\b|` +
		verb + `[^.;]*\b(?:` + strings.Join(all, "|") + `) = |` +
		`(?i:\b(?:set|raise|lower|shorten|change)) (?:the |its )?(?:task's |policy's )?"?(?:recovery window|limit|` + strings.Join(all, "|") + `)\b`)

	isUsed := map[string]bool{}
	hasEdit := map[string]bool{} // by directory
	files := parseProduct(t)
	for _, file := range files {
		if len(file.edits(t)) > 0 {
			hasEdit[filepath.Dir(file.path)] = true
		}
	}
	for _, file := range files {
		for _, text := range file.texts() {
			if strings.Contains(text, "edit below") && !hasEdit[filepath.Dir(file.path)] {
				t.Errorf("%s refers to an edit, but its package creates none: %s", file.path, text)
			}
			if !advice.MatchString(notAdvice.Replace(text)) || strings.Contains(text, "edit below") {
				continue
			}
			isExcepted := false
			for part := range adviceWithoutEdit {
				if strings.Contains(text, part) {
					isUsed[part] = true
					isExcepted = true
				}
			}
			if !isExcepted {
				t.Errorf("%s advises %q without an edit: %s", file.path, advice.FindString(text), text)
			}
		}
	}
	for part := range adviceWithoutEdit {
		if !isUsed[part] {
			t.Errorf("no text has %q any more", part)
		}
	}
	for _, entry := range finding.Catalog() {
		if strings.Contains(entry.Remedy, "edit below") && entry.Edit == (finding.Edit{}) && !getsEditFromAgent[entry.Code] {
			t.Errorf("the remedy of %s refers to an edit, but has none", entry.Code)
		}
	}
}

// getsEditFromAgent has the findings whose edit depends on the task.
var getsEditFromAgent = map[finding.Code]bool{finding.ModePlan: true, finding.OptInRequired: true}

// texts returns the strings of a file, without those that document a setting or a finding.
func (f sourceFile) texts() []string {
	var texts []string
	ast.Inspect(f.File, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.KeyValueExpr:
			key := fmt.Sprint(n.Key)
			return key != "Doc" && key != "Meaning"
		case *ast.BasicLit, *ast.BinaryExpr:
			if text, _ := f.text(n.(ast.Expr)); text != "" {
				texts = append(texts, text)
				return false
			}
		}
		return true
	})
	return texts
}
