package mqsc

import (
	"strings"
	"testing"
)

const (
	splitBanner  = "5724-H72 (C) Copyright IBM Corp. 1994, 2024.\nStarting MQSC for queue manager QM1.\n\n\n"
	splitSuccess = "No commands have a syntax error.\nAll valid MQSC commands were processed.\n"
	splitStatus  = "AMQ8705I: Display Queue Manager Status Details.\n   QMNAME(QM1)                             STATUS(RUNNING)\n"
	splitQMID    = "AMQ8408I: Display Queue Manager details.\n   QMNAME(QM1)                             QMID(QM1_2026-01-05_06.00.00)\n"
	splitQueues  = "AMQ8409I: Display Queue details.\n   QUEUE(A)                                TYPE(QLOCAL)\n" +
		"AMQ8409I: Display Queue details.\n   QUEUE(B)                                TYPE(QLOCAL)\n"

	threeResponses = splitBanner +
		"     1 : DISPLAY QMSTATUS ALL\n" + splitStatus +
		"     2 : DISPLAY QMGR QMID\n" + splitQMID +
		"     3 : DISPLAY QLOCAL(*)\n" + splitQueues +
		"     4 : end\n3 MQSC commands read.\n" + splitSuccess
)

var threeCommands = []string{"DISPLAY QMSTATUS ALL", "DISPLAY QMGR QMID", "DISPLAY QLOCAL(*)"}

func TestSplitOutput(t *testing.T) {
	for _, newline := range []string{"\n", "\r\n"} {
		outputs, err := SplitOutput([]byte(strings.ReplaceAll(threeResponses, "\n", newline)), threeCommands)
		if err != nil || len(outputs) != 3 {
			t.Fatalf("newline %q: got %d outputs and error %v, want 3 outputs", newline, len(outputs), err)
		}
		for i, response := range []string{splitStatus, splitQMID, splitQueues} {
			alone := splitBanner + "     1 : " + threeCommands[i] + "\n" + response + "     2 : end\nOne MQSC command read.\n" + splitSuccess
			if want := strings.ReplaceAll(alone, "\n", newline); string(outputs[i]) != want {
				t.Errorf("%s:\ngot  %q\nwant %q", threeCommands[i], outputs[i], want)
			}
		}
	}
}

func TestSplitOutputRejectsDoubtfulOutput(t *testing.T) {
	for name, replacements := range map[string][]string{
		"a command in the middle fails": {splitQMID, "AMQ8135: Not authorized.\n", "All valid MQSC commands were processed.", "One valid MQSC command could not be processed."},
		"syntax error":                  {"No commands have", "One command has"},
		"another count":                 {"3 MQSC", "13 MQSC"},
		"German":                        {"3 MQSC commands read.", "3 MQSC-Befehle gelesen."},
		"another command":               {"QMGR QMID", "QMGR DEADQ"},
		"another number":                {"     2 : ", "     3 : "},
		"a missing echo":                {"     2 : DISPLAY QMGR QMID\n", ""},
		"an echo within a response":     {splitStatus, splitStatus + "     2 : DISPLAY QMGR QMID\n"},
		"the queue manager ends":        {splitQueues + "     4 : end\n", "AMQ8145E: IBM MQ connection broken.\n"},
		"a second run":                  {splitSuccess, splitSuccess + threeResponses},
	} {
		output := strings.NewReplacer(replacements...).Replace(threeResponses)
		if _, err := SplitOutput([]byte(output), threeCommands); err == nil {
			t.Errorf("%s: the output was accepted", name)
		}
	}
	for length := range len(threeResponses) - len("\n") {
		if _, err := SplitOutput([]byte(threeResponses[:length]), threeCommands); err == nil {
			t.Errorf("the output was accepted when cut to %d of %d bytes", length, len(threeResponses))
		}
	}
}
