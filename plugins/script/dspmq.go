package script

import (
	"context"
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// The exit codes of dspmq.
const (
	exitInvalidArguments = 36
	exitUnexpectedError  = 71
	exitUnknownManager   = 72
)

var onlyLetters = lazyregexp.New(`^[A-Za-z]*$`)

// dspmq lists only the queue manager for which the script runs. A script that checks all those that
// dspmq lists thus checks each member of a group once.
func (s *session) dspmq(ctx context.Context, c *client, args []string) int {
	options, operand, err := parseOptions(args, "acnsx", "mo")
	if err == nil && operand != "" {
		err = fmt.Errorf("the argument %.48q", operand)
	}
	if err == nil && !onlyLetters.MatchString(options['o']) {
		err = fmt.Errorf("-o %.48q", options['o'])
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
	wantsDetails := options['x'] != "" || options['o'] != "" && options['o'] != "status" && options['o'] != "default"
	if wantsDetails && s.target.Platform == mq.Multiplatforms {
		return s.forwardDspmq(ctx, c, options)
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

// forwardDspmq asks the real dspmq, which knows the installation and the instances.
func (s *session) forwardDspmq(ctx context.Context, c *client, options map[byte]string) int {
	command := "dspmq -m " + s.manager
	if options['o'] != "" {
		command += " -o " + options['o']
	}
	for _, flag := range []byte("xn") {
		if options[flag] != "" {
			command += " -" + string(flag)
		}
	}
	r := s.exchange(command, func() reply {
		response, err := s.host.Query(ctx, mq.Query{Language: mq.CTL, QueueManager: s.manager, Text: command})
		if err != nil {
			return noReply(err.Error())
		}
		return reply{text: string(response.Body)}
	})
	if r.outcome == lost {
		fmt.Fprintln(&c.stderr, r.gap)
		return exitUnexpectedError
	}
	c.stdout.WriteString(r.text)
	return 0
}
