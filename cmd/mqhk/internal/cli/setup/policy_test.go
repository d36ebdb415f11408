package setup

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/builtin"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/policies"
)

// For every mixture of platforms, the commented lines of the policy give each target its store or its
// permission, and none is for a platform that was not found.
func TestCommentedLinesFitThePlatforms(t *testing.T) {
	all := []platform.QueueManager{
		{Name: "QM1", Platform: mq.Multiplatforms, LogType: "linear", LogManagement: "manual"},
		{Name: "ORDERS", Platform: mq.IBMi},
		{Name: "QSG1", Platform: mq.ZOS, Members: []string{"QM01"}},
	}
	setting := regexp.MustCompile(`(?m)^( *)# ( *(?:[a-z_]+ +=|[a-z_]+ ".*\{|\}))`)
	for mixture := 1; mixture < 1<<len(all); mixture++ {
		var found []target
		for i, manager := range all {
			if mixture&(1<<i) != 0 {
				found = append(found, target{QueueManager: manager, Enabled: true})
			}
		}
		text, err := render("policy.hcl.tmpl", newPolicyData(found, "", "UTC"))
		if err != nil {
			t.Fatal(err)
		}
		file := filepath.Join(t.TempDir(), "policy.hcl")
		if err := os.WriteFile(file, []byte(setting.ReplaceAllString(text, "$1$2")), 0o600); err != nil {
			t.Fatal(err)
		}
		config, err := policies.Load((&service.Service{Builtins: builtin.Plugins("test")}).Checks(), file)
		if err != nil {
			t.Fatalf("%v\n%s", err, text)
		}
		for i, manager := range all {
			isFound := mixture&(1<<i) != 0
			if got := removesLog(config, target{QueueManager: manager}.asTarget()); got != isFound {
				t.Errorf("%s was found: %t, but the lines work for it: %t\n%s", manager.Name, isFound, got, text)
			}
		}
		if !strings.Contains(text, `# target "`+found[0].Name+`"`) {
			t.Errorf("the block for going live is not for %s:\n%s", found[0].Name, text)
		}
	}
}

// removesLog reports whether the site's policy may move the target's log to a store or, on z/OS, delete it.
func removesLog(config *policies.Configuration, target mq.Target) bool {
	vault, _ := config.Store("vault")
	return slices.ContainsFunc(policies.For(service.SitePolicies(config), target.Name)[0].Tasks, func(task policies.Task) bool {
		if !task.Matches(target) || !task.UsesStrategy() {
			return false
		}
		if target.Platform == mq.ZOS {
			return task.Allow.Has(policies.Capability{Kind: policies.AllowDeleteArchiveLogs})
		}
		return task.RetentionRule().HasStore && (target.Platform != mq.IBMi || vault.Settings.Get("library") != nil)
	})
}
