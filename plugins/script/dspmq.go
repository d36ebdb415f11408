package script

import (
	"fmt"
	"strings"
)

// The exit codes of dspmq.
const (
	exitInvalidArguments = 36
	exitUnknownManager   = 72
)

// dspmq lists only the queue manager for which the script runs. A script that checks all those that
// dspmq lists thus checks each member of a group once.
func (s *session) dspmq(c *client, args []string) int {
	options, operand, err := parseOptions(args, "acnsx", "mo")
	if err == nil && operand != "" {
		err = fmt.Errorf("the argument %.48q", operand)
	}
	if err != nil {
		s.unsupported(c, "dspmq", err)
		return exitInvalidArguments
	}
	m, ok := s.find("dspmq", options['m'])
	if !ok {
		fmt.Fprintln(&c.stderr, "AMQ7048E: The queue manager name is either not valid or not known.")
		return exitUnknownManager
	}
	status := "Running"
	if m.state != running {
		status = "Ended normally"
	}
	isDefault := "no"
	if m.name == s.manager {
		isDefault = "yes"
	}
	attributes := "STATUS(" + status + ")"
	switch options['o'] {
	case "default":
		attributes = "DEFAULT(" + isDefault + ")"
	case "all":
		attributes += " DEFAULT(" + isDefault + ")"
	}
	if options['n'] != "" { // the form that is not translated
		attributes = strings.ToUpper(attributes)
	}
	fmt.Fprintf(&c.stdout, "%-57s %s\n", "QMNAME("+m.name+")", attributes)
	return 0
}
