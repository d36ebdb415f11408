package cli

import (
	"strings"
	"testing"
)

// Shell completion offers only the values of --format that a command supports: all five
// for commands that print a report, nagios for the status, and otherwise only text and json.
func TestCompleteFormats(t *testing.T) {
	root := newTestApp().rootCommand()
	for command, want := range map[string]int{"plan": 5, "run": 5, "history": 5, "status": 3, "history verify": 2, "hold list": 2} {
		cmd, _, err := root.Find(strings.Fields(command))
		if err != nil {
			t.Fatal(err)
		}
		if offered, _ := completeFormats(cmd, nil, ""); len(offered) != want {
			t.Errorf("formats offered for %s: %v, want %d formats", command, offered, want)
		}
	}
}
