package recovercmd

import (
	"cmp"
	"errors"
	"strings"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/runbook"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/textfile"
)

var (
	printTitle = lazyregexp.New(`(?im)^.*LOG MAP OF (THE )?BSDS DATA SET`)
	printTable = lazyregexp.New(`(?i)ACTIVE LOG COPY 1`)
	// printEnd matches the line with which CSQJU004 and CSQJU003 report success.
	printEnd = lazyregexp.New(`(?m)^.{0,4}CSQJ200I .*\n?`)
)

// splitPrints returns the CSQJU004 prints in the output of a job. Each is preceded by empty
// lines, so that line numbers refer to the whole output. If there is no print, it returns
// the output, for which the parser then gives the reason.
func splitPrints(output string) (prints []string) {
	start := 0
	for _, end := range append(printEnd.FindAllStringIndex(output, -1), []int{0, len(output)}) {
		title := printTitle.FindStringIndex(output[start:end[1]])
		if title != nil {
			start += title[0]
		}
		if text := output[start:end[1]]; title != nil || printTable.MatchString(text) {
			prints = append(prints, strings.Repeat("\n", strings.Count(output[:start], "\n"))+text)
		}
		start = end[1]
	}
	if len(prints) == 0 {
		return []string{output}
	}
	return prints
}

// readPrints returns the recovery set that the files of --print describe.
func (o *runbookOptions) readPrints(target string) (set platform.RecoverySet, err error) {
	var problems []runbook.Problem
	for _, arg := range o.prints {
		name, file := cutMember(arg)
		content, err := textfile.Read(file)
		if err != nil {
			return set, cliutil.Usagef("--print: %w", err)
		}
		for _, text := range splitPrints(string(content)) {
			report, err := bsds.Parse([]byte(strings.TrimRight(text, "\r\n")))
			if err != nil {
				problem := runbook.Problem{Member: name, Source: file, Reason: err.Error(), Fix: "run CSQJU004 again, and transfer its complete output in text mode"}
				if parseErr, ok := errors.AsType[*bsds.Error](err); ok {
					problem.Line = parseErr.Line
					problem.Reason = parseErr.Text
				}
				problems = append(problems, problem)
			}
			set.Members = append(set.Members, runbook.Member{Name: cmp.Or(name, report.Member), Print: report, Source: file})
		}
	}
	if len(problems) > 0 {
		return set, &runbook.UnusableError{Problems: problems}
	}
	set.Method = runbook.Method(o.method)
	// A print does not always name its queue manager and group.
	first := &set.Members[0]
	inGroup := first.Name != first.Print.Member || first.Print.Group != "" || o.db2 != "" || len(o.structures) > 0
	if len(set.Members) == 1 && (first.Name == target || !inGroup) {
		first.Name = target
		return set, nil
	}
	set.Group = target
	for _, m := range set.Members {
		if m.Name == "" {
			return set, cliutil.Usagef("--print %s: the print does not name its queue manager; put each print in its own file and use --print MEMBER=FILE", m.Source)
		}
	}
	return set, nil
}
