package finding

import (
	"strings"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// CompleteRemedy returns f with its remedy as an operator sees it: unless f is only
// informational, the remedy has a command that can be pasted, or names the page to read.
// Calling it again changes nothing.
//
// In a remedy, a command stands between backquotes and may use these variables:
//
//	{target}   the target, as mqhk commands name it
//	{manager}  the queue manager, as MQ commands name it
//	{object}   the object of the finding
//	{queue}    the same, quoted as the name of an MQ object
//	{images}   the command that records all media images
//
// The catalog's advice for the platform is added, unless [Finding.WithRemedy] was used.
func (f Finding) CompleteRemedy(target mq.Target) Finding {
	entry, isKnown := Lookup(f.Code)
	if !isKnown { // a third-party plugin documents its own codes
		return f
	}
	if f.Remedy == entry.Remedy {
		f.Remedy = strings.TrimSpace(f.Remedy + " " + entry.advice(target.Platform))
		if target.RecoveryWindow == 0 {
			f = f.AddToRemedy(entry.WithoutWindow)
		}
	}
	f.Remedy = ExpandRemedy(f.Remedy, target, f.Object)
	if f.Severity == Info || strings.Contains(f.Remedy, "docs/") {
		return f
	}
	page := pageFor(f.Code, target.Platform)
	if page == "" {
		if strings.Contains(f.Remedy, "`") {
			return f
		}
		page = "reference/findings.md#" + string(f.Code)
	}
	f.Remedy = strings.TrimSpace(f.Remedy + " See docs/" + page + ".")
	return f
}

func (e Entry) advice(platform mq.Platform) string {
	return byPlatform{e.IBMi, e.Multiplatforms, e.ZOS}.get(platform)
}

var (
	commandPattern  = lazyregexp.New("`[^`]+`")
	variablePattern = lazyregexp.New(`\{(target|manager|object|queue|images)\}`)
	// A name may come from a target's output, and an operator will paste it into a shell.
	safeName = lazyregexp.New(`^[\w./%][\w./%@-]*$`)
	// CL changes other names, or rejects them, unless they are quoted.
	plainCLName = lazyregexp.New(`^[A-Z][A-Z0-9_.]*$`)
)

var imagesCommand = byPlatform{
	ibmi:           "RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME({manager}) DSPJRNDTA(*YES)",
	multiplatforms: `rcdmqimg -m {manager} -l -t all "*"`,
}

// ExpandRemedy replaces the variables of [Finding.CompleteRemedy]. It leaves out a sentence
// that needs an unknown or unsafe name.
func ExpandRemedy(remedy string, target mq.Target, object string) string {
	if !strings.Contains(remedy, "{") {
		return remedy
	}
	if command := imagesCommand.get(target.Platform); command != "" {
		remedy = strings.ReplaceAll(remedy, "{images}", command)
	}
	names := map[string]string{"{target}": target.Name, "{manager}": target.ManagerName(), "{object}": object, "{queue}": object}
	for variable, name := range names {
		if !safeName.MatchString(name) {
			continue
		}
		isMQName := variable == "{manager}" || variable == "{queue}"
		if isMQName && target.Platform == mq.IBMi && !plainCLName.MatchString(name) {
			name = "'" + name + "'"
		}
		remedy = strings.ReplaceAll(remedy, variable, name)
	}
	var complete strings.Builder
	for sentence := range strings.SplitAfterSeq(remedy, ". ") {
		if !variablePattern.MatchString(sentence) {
			complete.WriteString(sentence)
		}
	}
	return strings.TrimSpace(complete.String())
}

// ReplaceCommands returns text with each command, including its backquotes, replaced.
func ReplaceCommands(text string, replace func(command string) string) string {
	if !strings.Contains(text, "`") { // a report can have 100,000 lines
		return text
	}
	return commandPattern.ReplaceAllStringFunc(text, replace)
}

// Phrase is a part of a sentence.
type Phrase struct {
	Text      string
	IsCommand bool
}

// SplitCommands cuts a text into its commands, without their backquotes, and the words between them.
func SplitCommands(text string) []Phrase {
	if !strings.Contains(text, "`") {
		return []Phrase{{Text: text}}
	}
	var parts []Phrase
	end := 0
	for _, command := range commandPattern.FindAllStringIndex(text, -1) {
		parts = append(parts, Phrase{Text: text[end:command[0]]})
		parts = append(parts, Phrase{Text: text[command[0]+1 : command[1]-1], IsCommand: true})
		end = command[1]
	}
	return append(parts, Phrase{Text: text[end:]})
}

// byPlatform is a text that differs between the platforms.
type byPlatform struct{ ibmi, multiplatforms, zos string }

func everywhere(text string) byPlatform { return byPlatform{text, text, text} }

func (b byPlatform) get(platform mq.Platform) string {
	switch {
	case platform == mq.IBMi:
		return b.ibmi
	case platform == mq.ZOS:
		return b.zos
	case platform == mq.Multiplatforms, b == everywhere(b.multiplatforms):
		return b.multiplatforms
	}
	return ""
}

// pageFor returns the page in docs/ that has the procedure for a finding, or "".
func pageFor(code Code, platform mq.Platform) string {
	var page byPlatform
	switch code {
	case QueueManagerNotRunning, SegmentUnreadable, SegmentDamaged, RestoreRequired, RecoveryFailed:
		page = byPlatform{"will-not-start.md#ibm-i", "will-not-start.md", "will-not-start.md#zos"}
	case ObjectDamaged:
		page = byPlatform{"will-not-start.md#ibm-i", "will-not-start.md#recover-on-linux-and-aix", ""}
	case SegmentMissing:
		page = byPlatform{"will-not-start.md#restore-from-your-own-save", "will-not-start.md#if-there-is-no-copy", "will-not-start.md#zos"}
	case DiskFilling, LogFull, SpaceGoalNotMet:
		page = byPlatform{"disk-full.md#ibm-i", "disk-full.md", "disk-full.md#the-active-logs-are-full"}
	case MediaPointNotMoving, ImagesNotRecorded, NoRoomToRestore:
		page = byPlatform{"reference/ibmi.md#record-media-images", "platforms/multiplatforms.md#record-media-images", ""}
	case RecoveryPointMissing, RecoveryPointInvalid:
		page = byPlatform{"reference/ibmi.md#check-the-recovery-points-by-hand", "platforms/multiplatforms.md#make-a-plan-and-check-it-by-hand", ""}
	case NotSaved:
		page = byPlatform{"reference/ibmi.md#save-the-receivers", "platforms/multiplatforms.md#archive-to-a-store", ""}
	case StoreUnreadable:
		page = everywhere("guides/stores.md#if-a-store-cannot-be-read")
	case StoreUnusable, StoreSameFilesystem:
		page = everywhere("guides/policies.md#stores")
	case CopyOffline:
		page = everywhere("guides/stores.md#if-copies-are-offline")
	case CopyDamaged:
		page = everywhere("guides/stores.md#if-copies-are-lost-or-damaged")
	case CopyIgnored, CopyMarked:
		page = everywhere("guides/operating.md#clones-and-replicas")
	case LedgerBroken:
		page = everywhere("guides/operating.md#recovering-the-ledger")
	case RunOverdue, NoEvidence:
		page = everywhere("guides/monitoring.md#health")
	case NewProbe, FDCBurst:
		page = everywhere("guides/diagnostics.md#warnings")
	case BackupIncomplete:
		page = everywhere("guides/configbackup.md")
	case MemberMismatch:
		page.zos = "reference/zos.md#add-a-member"
	case DataSetFull, ExpansionFailed:
		page.zos = "disk-full.md#a-shared-message-data-set-is-full"
	case DataSetCapacityLow, DataSetExpanded, DataSetUnavailable, BuffersMisconfigured:
		page.zos = "reference/zos.md#monitor-shared-message-data-sets"
	case RecoverWouldFail, RecoverabilityUnknown, BackupLate, BackupFailed, BackupBlocked, BackupMayNotFit, NoBackupMember, FallbackMemberUsed:
		page.zos = "reference/zos.md#back-up-cf-structures"
	case RecoverySetIncomplete:
		page.zos = "platforms/alternative-site.md"
	}
	return page.get(platform)
}
