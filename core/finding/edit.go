package finding

import (
	"fmt"
	"strings"
	"time"

	"github.com/mqhk/mqhk/internal/humanize"
)

// Edit is the change of one setting that a remedy advises. It is meant for the task that has
// reported the finding, and only on the finding's target. The agent turns it into a target block,
// which it shows below the remedy.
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

// Instructions follow the sentences of a remedy. They give the exact blocks or commands, and say where these belong.
type Instructions []Paragraph

// Paragraph is a part of [Instructions].
type Paragraph struct {
	Text   string `json:"text"`              // sentences, or code
	IsCode bool   `json:"is_code,omitempty"` // Text may have several lines, and must be shown as it is
}

// Sayf adds a paragraph of sentences.
func (in *Instructions) Sayf(format string, args ...any) {
	*in = append(*in, Paragraph{Text: fmt.Sprintf(format, args...)})
}

// AddCode adds text that the operator is to copy.
func (in *Instructions) AddCode(text string) {
	*in = append(*in, Paragraph{Text: text, IsCode: true})
}

// After returns the plain text of a remedy that is followed by the instructions.
func (in Instructions) After(remedy string) string {
	if len(in) == 0 {
		return remedy
	}
	return remedy + "\n" + in.String()
}

// String returns the instructions as plain text. Each paragraph begins a line, and code is indented.
func (in Instructions) String() string {
	const indent = "    "
	var lines []string
	for _, p := range in {
		if p.IsCode {
			p.Text = indent + strings.ReplaceAll(p.Text, "\n", "\n"+indent)
		}
		lines = append(lines, p.Text)
	}
	return strings.Join(lines, "\n")
}

// CutOldInstructions is for a stored finding. Up to version 0.6.0, the instructions for an edit were
// further lines of the remedy. They become one paragraph, which is shown as it is.
func (f Finding) CutOldInstructions() (Finding, Instructions) {
	sentences, lines, hasLines := strings.Cut(f.Remedy, "\n")
	if !hasLines || f.Edit == (Edit{}) {
		return f, nil
	}
	f.Remedy = sentences
	return f, Instructions{{Text: lines, IsCode: true}}
}
