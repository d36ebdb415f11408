package smdsexpand

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/plugins/internal/plantest"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// bufferAction returns the action planned for the example transcript, which raises the
// number of buffers (DSBUFS) of QMBK's data set to 112.
func bufferAction(t *testing.T) sdk.Action {
	t.Helper()
	plan := planText(t, exampleText(t), map[string]any{"alter_buffers": true})
	if len(plan.Actions) != 1 {
		t.Fatalf("want one action, got %+v", plan.Actions)
	}
	return plan.Actions[0]
}

// ALTER SMDS changes a shared message data set. The command counts as done only if
// DISPLAY SMDS shows the new value; that the command was accepted is not enough. Each
// case edits the example transcript, from which Confirm gets its response.
func TestConfirm(t *testing.T) {
	const oldValue = "SMDS(QMBK)\nCFSTRUCT(APPSTR1)\nDSBUFS(DEFAULT)"
	const header = ">>> MQSC QSG1: DISPLAY SMDS(*) CFSTRUCT(APPSTR1) ALL\n"
	text := exampleText(t)
	tests := []struct {
		name, text string
		want       sdk.State
	}{
		{"the new value is shown", edit(t, text, oldValue, "SMDS(QMBK)\nCFSTRUCT(APPSTR1)\nDSBUFS(112)"), sdk.Done},
		{"the old value is shown", text, sdk.Failed},
		{"another value is shown", edit(t, text, oldValue, "SMDS(QMBK)\nCFSTRUCT(APPSTR1)\nDSBUFS(110)"), sdk.Failed},
		{"the query gets no response", edit(t, text, header, ">>> MQSC QSG1: DISPLAY SMDS(*) CFSTRUCT(OTHER) ALL\n"), sdk.Unknown},
		{"another structure is shown", edit(t, text, oldValue, "SMDS(QMBK)\nCFSTRUCT(OTHER)\nDSBUFS(112)"), sdk.Unknown},
		{"the data set is not shown", edit(t, text, oldValue, "SMDS(QMB2)\nCFSTRUCT(APPSTR1)\nDSBUFS(112)"), sdk.Unknown},
	}
	action := bufferAction(t)
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			querier, _ := replay(t, test.text)
			result, err := Plugin{}.Confirm(t.Context(), action, plantest.NewHost(querier))
			if err != nil || result.State != test.want || result.Action != action.ID || result.Evidence == "" {
				t.Errorf("Confirm = %+v, %v; want state %s", result, err, test.want)
			}
		})
	}
}

// An action that the plugin did not plan is rejected.
func TestConfirmRejectsInvalidAction(t *testing.T) {
	valid := bufferAction(t)
	tests := map[string]func(a *sdk.Action){
		"another command":  func(a *sdk.Action) { a.Command.Text = "BACKUP CFSTRUCT(APPSTR1)" },
		"another data set": func(a *sdk.Action) { a.Command.Text = strings.Replace(a.Command.Text, "QMBK", "QMA1", 1) },
		"another value":    func(a *sdk.Action) { a.Command.Text = strings.Replace(a.Command.Text, "112", "113", 1) },
		"another kind":     func(a *sdk.Action) { a.Kind = sdk.KindAlert },
		"no items":         func(a *sdk.Action) { a.Items = nil },
		"syntax error":     func(a *sdk.Action) { a.Command.Text = "ALTER (" },
	}
	for name, change := range tests {
		t.Run(name, func(t *testing.T) {
			action := valid
			change(&action)
			if result, err := (Plugin{}).Confirm(t.Context(), action, plantest.SilentHost()); err == nil {
				t.Errorf("the action was not rejected: %+v", result)
			}
		})
	}
}
