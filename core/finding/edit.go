package finding

import (
	"fmt"
	"strings"
	"time"

	"github.com/mqhk/mqhk/internal/humanize"
)

// Edit is the change of one setting that a remedy advises. It is meant for the task that has
// reported the finding, and only on the finding's target. The agent turns it into a target block,
// which it adds to the remedy.
type Edit struct {
	// Setting is an argument of the task, such as "recovery_window", or of a block in the task, such as
	// "limits.max_percent" or "config.interval".
	Setting string `json:"setting"`
	// Value is in the syntax of a policy file, so a string has its quotes. For the setting "store" it
	// may be empty, and the agent then names a store of the configuration. For "allow", it lists the
	// actions to add.
	Value string `json:"value"`
	// Until begins the sentence that says when to undo the edit, as in "After that
	// apply". It is empty if the change can stay.
	Until string `json:"until,omitempty"`
	// AllTasks is set if a new mode is meant for all tasks of the policy on the target.
	AllTasks bool `json:"all_tasks,omitempty"`
}

// Set returns the edit that gives a setting a value, which is a string, an integer, a bool, a
// []string or a [time.Duration].
func Set(setting string, value any) Edit {
	return Edit{Setting: setting, Value: formatValue(value)}
}

// AnyStore is the edit that gives a task one of the configured stores.
var AnyStore = Edit{Setting: "store"}

// Temporary returns e with the given [Edit.Until].
func (e Edit) Temporary(until string) Edit {
	e.Until = until
	return e
}

var templateEscaper = strings.NewReplacer("${", "$${", "%{", "%%{")

func formatValue(value any) string {
	switch v := value.(type) {
	case time.Duration:
		return formatValue(humanize.Duration(v))
	case string, fmt.Stringer:
		return templateEscaper.Replace(fmt.Sprintf("%q", v))
	case []string:
		var elements []string
		for _, element := range v {
			elements = append(elements, formatValue(element))
		}
		return "[" + strings.Join(elements, ", ") + "]"
	}
	return fmt.Sprint(value)
}

// WithEdit returns f with an edit. The remedy should say what the edit does and what it gives up.
// It should refer to "the edit below", and need not name the policy or the file.
func (f Finding) WithEdit(edit Edit) Finding {
	f.Edit = edit
	return f
}

// SplitRemedy returns the sentences of the remedy, and the instructions for its edit. Those are the
// lines after the first. They are empty if there is no edit, or the agent has not added them yet.
func (f Finding) SplitRemedy() (sentences, instructions string) {
	if f.Edit == (Edit{}) {
		return f.Remedy, ""
	}
	sentences, instructions, _ = strings.Cut(f.Remedy, "\n")
	return sentences, instructions
}

// WithInstructions returns f with other instructions for its edit; see [Finding.SplitRemedy].
func (f Finding) WithInstructions(instructions string) Finding {
	sentences, _ := f.SplitRemedy()
	f.Remedy = joinRemedy(sentences, instructions)
	return f
}

// AddToRemedy returns f with one more sentence in its remedy, before any instructions.
func (f Finding) AddToRemedy(sentence string) Finding {
	sentences, instructions := f.SplitRemedy()
	f.Remedy = joinRemedy(strings.TrimSpace(sentences+" "+sentence), instructions)
	return f
}

func joinRemedy(sentences, instructions string) string {
	if instructions == "" {
		return sentences
	}
	return sentences + "\n" + instructions
}

// CodeIndent begins each line of the instructions that belongs in a policy file.
const CodeIndent = "    "

// Paragraph is a part of the instructions for an edit.
type Paragraph struct {
	Text   string
	IsCode bool // Text is a block with several lines, and must be shown as it is
}

// Paragraphs divides instructions into their sentences and blocks. The blocks lose [CodeIndent].
func Paragraphs(instructions string) []Paragraph {
	var all []Paragraph
	for line := range strings.Lines(instructions) {
		text, isCode := strings.CutPrefix(strings.TrimSuffix(line, "\n"), CodeIndent)
		if last := len(all) - 1; isCode && last >= 0 && all[last].IsCode {
			all[last].Text += "\n" + text
		} else {
			all = append(all, Paragraph{Text: text, IsCode: isCode})
		}
	}
	return all
}
