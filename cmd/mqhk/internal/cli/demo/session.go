package demo

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/term"

	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/shell"
)

// session runs the mqhk command lines of a demo and prints them with their output.
type session struct {
	*app
	options
	workDir  *directory // nil in [CreateEstate]
	estate   string     // directory of the estate
	started  time.Time
	sections int // number of sections printed
}

// printSection prints a numbered heading.
func (s *session) printSection(title string) error {
	s.sections++
	heading := fmt.Sprintf("%d. %s", s.sections, title)
	return s.Print("\n" + heading + "\n" + strings.Repeat("=", len(heading)) + "\n")
}

// explain prints a paragraph of commentary.
func (s *session) explain(format string, args ...any) error {
	return s.Print("\n" + fmt.Sprintf(format, args...) + "\n")
}

// commandResult is the exit status and output of a command line.
type commandResult struct {
	status         int
	stdout, stderr string
}

// capture runs a command line in this process, through the same code as a typed command.
func (s *session) capture(ctx context.Context, args ...string) commandResult {
	defer s.showElapsed()()
	var stdout, stderr bytes.Buffer
	status := s.execute(ctx, append([]string{"--log-level", "warn"}, args...), &stdout, &stderr)
	return commandResult{status, stdout.String(), stderr.String()}
}

// runQuietly runs a command line without showing it and returns its output. An exit
// status other than 0 is an error.
func (s *session) runQuietly(ctx context.Context, args ...string) (string, error) {
	result := s.capture(ctx, args...)
	if ctx.Err() != nil {
		return "", ctx.Err()
	}
	if result.status != 0 {
		return "", fmt.Errorf("%s: exit status %d: %s", commandLine(args), result.status, strings.TrimSpace(result.stderr+result.stdout))
	}
	return result.stdout, nil
}

// runAllQuietly calls runQuietly for each command line and stops at the first error.
func (s *session) runAllQuietly(ctx context.Context, commands ...[]string) error {
	for _, args := range commands {
		if _, err := s.runQuietly(ctx, args...); err != nil {
			return err
		}
	}
	return nil
}

// outputFilter selects the part of a command's output to show.
type outputFilter func(string) string

// runAndShow prints a command line, runs it and prints its filtered output. An exit
// status other than wantStatus is an error.
func (s *session) runAndShow(ctx context.Context, wantStatus int, filter outputFilter, args ...string) (commandResult, error) {
	if err := s.Print("\n  $ " + commandLine(args) + "\n"); err != nil {
		return commandResult{}, err
	}
	result := s.capture(ctx, args...)
	if ctx.Err() != nil {
		return result, fmt.Errorf("%s: %w", commandLine(args), ctx.Err())
	}
	text := filter(result.stdout) + result.stderr
	if result.status != 0 {
		text += fmt.Sprintf("exit status %d\n", result.status)
	}
	if err := s.Print(indent(text)); err != nil {
		return result, err
	}
	if result.status != wantStatus {
		return result, fmt.Errorf("%s: exit status %d, expected %d: %s", commandLine(args), result.status, wantStatus, strings.TrimSpace(result.stderr))
	}
	return result, nil
}

// showElapsed displays a seconds counter until stop is called, if stderr is a terminal.
func (s *session) showElapsed() (stop func()) {
	file, ok := s.Stderr.(*os.File)
	if !ok || !term.IsTerminal(int(file.Fd())) {
		return func() {}
	}
	stopRequested, stopped := make(chan struct{}), make(chan struct{})
	start := time.Now()
	ticks := time.NewTicker(time.Second)
	go func() {
		defer close(stopped)
		for {
			select {
			case <-ticks.C:
				fmt.Fprintf(file, "\r    %d s", int(time.Since(start).Seconds()))
			case <-stopRequested:
				fmt.Fprint(file, "\r        \r")
				return
			}
		}
	}()
	return func() { ticks.Stop(); close(stopRequested); <-stopped }
}

// lineWidth is the length above which a command line is split before each quoted
// argument.
const lineWidth = 100

// commandLine formats a command line with shell quoting.
func commandLine(args []string) string {
	words := []string{"mqhk"}
	for _, a := range args {
		word, ok := shell.Word(a)
		if !ok {
			word = strconv.Quote(a) // make unprintable characters visible
		}
		words = append(words, word)
	}
	if line := strings.Join(words, " "); len(line) <= lineWidth {
		return line
	}
	line := words[0]
	for _, w := range words[1:] {
		if strings.ContainsAny(w[:1], `'"`) {
			line += " \\\n      " + w
			continue
		}
		line += " " + w
	}
	return line
}

// indent indents command output to distinguish it from commentary.
func indent(text string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		if strings.TrimSpace(line) != "" {
			b.WriteString("    ")
		}
		b.WriteString(strings.TrimRight(line, "\n") + "\n")
	}
	return b.String()
}

// abridged is an [outputFilter] that shows the first and last lines of long output.
func abridged(text string) string {
	const first, last = 4, 2
	lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
	if text == "" || len(lines) <= first+last+1 {
		return text
	}
	omitted := fmt.Sprintf("... %d more lines ...", len(lines)-first-last)
	return strings.Join(append(append(lines[:first:first], omitted), lines[len(lines)-last:]...), "\n") + "\n"
}

// firstLine is an [outputFilter] that shows only the first line.
func firstLine(text string) string {
	line, _, _ := strings.Cut(text, "\n")
	return line + "\n"
}

// silent is an [outputFilter] that shows nothing.
func silent(string) string { return "" }

// formatCount is like [humanize.Count], with thousands separators.
func formatCount(n int, noun string) string {
	if n != 1 {
		noun = humanize.Plural(noun)
	}
	return humanize.Comma(n) + " " + noun
}

// unabridged is an [outputFilter] that shows everything.
func unabridged(text string) string { return text }

// firstAndLastLine is an [outputFilter] that shows only the first and last line.
func firstAndLastLine(text string) string {
	lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
	if text == "" || len(lines) <= 3 {
		return text
	}
	return fmt.Sprintf("%s\n... %d more lines ...\n%s\n", lines[0], len(lines)-2, lines[len(lines)-1])
}
