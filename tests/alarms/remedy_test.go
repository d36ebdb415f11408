package alarms

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

var (
	commandPattern     = regexp.MustCompile("`([^`]+)`")
	pagePattern        = regexp.MustCompile(`(docs/[\w/-]+\.md)(?:#([\w-]+))?`)
	placeholderPattern = regexp.MustCompile(`\b(QM|QSG|NAME|QUEUE|SIZE|RUN|EXTENT|TARGET|AMQxJRN)\b|\(lib/|\(name\)|\(\)|[{}<>]`)
	notInAnchor        = regexp.MustCompile(`[^\w -]`)
)

// checkRemedy is the rule for every remedy: it has a command with real names, or names a page
// that exists. A finding that needs no action may have neither.
func checkRemedy(t *testing.T, f finding.Finding) {
	t.Helper()
	if word := placeholderPattern.FindString(f.Remedy); word != "" {
		t.Errorf("%s: the remedy has the placeholder %q: %s", f.Code, word, f.Remedy)
	}
	pages := pagePattern.FindAllStringSubmatch(f.Remedy, -1)
	if f.Severity > finding.Info && len(pages) == 0 && !commandPattern.MatchString(f.Remedy) {
		t.Errorf("%s: the remedy has neither a command nor a page: %s", f.Code, f.Remedy)
	}
	for _, page := range pages {
		text, err := os.ReadFile("../../" + page[1])
		if err != nil || page[2] != "" && !hasHeading(string(text), page[2]) {
			t.Errorf("%s: %s does not exist", f.Code, page[0])
		}
	}
}

func hasHeading(page, anchor string) bool {
	for line := range strings.Lines(page) {
		if !strings.HasPrefix(line, "#") {
			continue
		}
		words := strings.Fields(notInAnchor.ReplaceAllString(strings.ToLower(line), ""))
		if strings.Join(words, "-") == anchor {
			return true
		}
	}
	return false
}

func TestRemediesOfTheCatalog(t *testing.T) {
	targets := []mq.Target{{}} // for the findings about mqhk itself
	for _, platform := range sim.Platforms() {
		targets = append(targets, mq.Target{Name: "QM1", Platform: platform})
	}
	commands := map[string]bool{}
	for _, entry := range finding.Catalog() {
		for _, target := range targets {
			for _, object := range []string{"", "APP1"} {
				f := finding.New(entry.Code, "text").About(object).WithSeverity(finding.Warning).CompleteRemedy(target)
				checkRemedy(t, f)
				if again := f.CompleteRemedy(target); again != f {
					t.Errorf("%s: completing the remedy again gives %q", f.Code, again.Remedy)
				}
				for _, match := range commandPattern.FindAllStringSubmatch(f.Remedy, -1) {
					commands[match[1]] = true
				}
			}
		}
	}
	s := newSite(t)
	for command := range commands {
		if args, ok := strings.CutPrefix(command, "mqhk "); ok {
			s.do(args + " --help") // fails for an unknown command or flag
		}
	}
}

// firstCommands returns the commands in the first sentence of a remedy that has any.
func firstCommands(remedy string) (commands []string) {
	for sentence := range strings.SplitSeq(remedy, ". ") {
		for _, match := range commandPattern.FindAllStringSubmatch(sentence, -1) {
			commands = append(commands, match[1])
		}
		if len(commands) > 0 {
			break
		}
	}
	return commands
}

// notSimulated are commands that only display something, and that the simulator lacks.
var notSimulated = []string{"dspmq -m QM1 -o nativeha -x", "DISPLAY CONN(*) UOWLOGDA UOWLOGTI", "DISPLAY THREAD(*) TYPE(INDOUBT)"}

// followRemedy enters the first commands that mqhk status prints, where an operator would.
// It reports whether there are any.
func (s *site) followRemedy() bool {
	s.Helper()
	platform := s.status().Platform
	commands := firstCommands(statusRemedy.FindStringSubmatch(s.do("? status"))[1])
	for _, command := range commands {
		s.enter(platform, command)
	}
	return len(commands) > 0
}

// enter enters a printed command where an operator would.
func (s *site) enter(platform mq.Platform, command string) {
	s.Helper()
	s.Log("following the remedy:", command)
	verb, rest, _ := strings.Cut(command, " ")
	switch {
	case strings.HasPrefix(command, "mqhk plan "):
		s.do(rest + " --fail-on never")
	case strings.HasPrefix(command, "mqhk target check "): // it reports the fault
		s.wantText(s.do("? "+rest), "checks passed")
	case verb == "mqhk":
		s.do(rest)
	case command == "endmqtrc -a" || command == "TRCMQM SET(*END)": // the simulator has no trace commands
		s.do("sim fault QM1 trace off")
	case slices.Contains(notSimulated, command):
	case strings.HasPrefix(verb, "+"): // a command prefix
		s.do("sim mqsc " + verb[1:] + ` "` + rest + `"`)
	case platform == mq.ZOS:
		s.do(`sim mqsc QM01 "` + command + `"`)
	case verb == "DISPLAY":
		s.do(`sim mqsc QM1 "` + command + `"`)
	case platform == mq.IBMi:
		s.do(`sim cl QM1 "` + command + `"`)
	default:
		s.do("sim control -- " + strings.ReplaceAll(command, "'", "")) // as a shell would
	}
}

func (s *site) wantText(output, want string) {
	s.Helper()
	if !strings.Contains(strings.Join(strings.Fields(output), " "), want) {
		s.Errorf("want %q in:\n%s", want, output)
	}
}

func TestFirstPlanSuggestsTheFirstRun(t *testing.T) {
	s := newSite(t)
	s.do(platforms[mq.Multiplatforms].create)
	s.wantText(s.do("plan --policy conservative"), "# record the first run, which never deletes")
	s.do("run --policy conservative")
	s.wantText(s.do("plan --policy conservative"), "# see the edit for recovery-window-missing")
	s.write("config/site.hcl", "policy \"site\" {\n  extends = \"conservative\"\n  mode = \"plan\"\n  recovery_window = \"0s\"\n}\n")
	s.wantText(s.do("plan --policy conservative"), "Next: mqhk run --policy conservative --apply")
}

// The policy has the settings of the option media-recovery of plan --need.
func TestRemedyAfterArchivingInAnEmergency(t *testing.T) {
	testrun.Integration(t)
	s := newSite(t)
	s.do(platforms[mq.Multiplatforms].create)
	s.check(os.Mkdir(s.path("vault"), 0o700))
	s.write("config/site.hcl", `
store "vault" {
  kind            = "directory"
  path            = "`+s.path("vault")+`"
  same_filesystem = true
}
policy "site" { extends = "conservative" }`)
	s.write("emergency.hcl", `
policy "emergency" {
  extends = "fast-startup"
  mode    = "apply"

  recovery_window = "0s"
  task "archive" "extents" {
    config { record_images = false }
  }
}`)
	s.do("run; run --policy $dir/emergency.hcl --apply; ? run")
	s.wantText(s.do("? plan"), "Do not restore")

	s.do(endMulti) // its start may need media recovery
	s.wantText(s.do("? plan"), "Run `mqhk archive restore QM1 --needed`")
	s.do(startMulti + "; follow; run")
}

// Images by hand would only add to a log that is held, or fill a disk on which they do not fit.
func TestNoAdviceToRecordImagesThatWereLeftOut(t *testing.T) {
	testrun.Integration(t)
	obstacles := map[string]string{
		"hold":    forgetHold + "; sim advance 18h",
		"no room": "sim advance 192h; sim fault QM1 $disk 100",
	}
	for platform, disk := range map[mq.Platform]string{mq.IBMi: "asp", mq.Multiplatforms: "file-system"} {
		for name, inject := range obstacles {
			t.Run(string(platform)+"/"+name, func(t *testing.T) {
				s := platforms[platform].newHealthySite(t)
				s.vars["disk"] = disk
				s.do(inject + "; ? run")
				s.wantText(s.do("? status"), "also on QM1: media-point-not-moving")
				for _, command := range []string{"status", "plan --verbose", "plan --need 1MiB"} {
					output := s.do("? " + command)
					if strings.Contains(output, "`rcdmqimg") || strings.Contains(output, "`RCDMQMIMG") {
						t.Errorf("mqhk %s advises images:\n%s", command, output)
					}
				}
			})
		}
	}
}
