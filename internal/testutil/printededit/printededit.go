// Package printededit changes a configuration as a remedy tells an operator to. It reads only the
// printed text, and shares no code with the product.
package printededit

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// Edit is the change of the configuration that a text tells an operator to make.
type Edit struct {
	// NewPolicy names the policy that the edit adds to be used instead of a bundled one, if any.
	NewPolicy string

	blocks []block
	// These have the matches of the patterns for the ways to undo it.
	setBack, removeLines, removeBlocks [][]string
}

type block struct {
	policy, file string // both are empty for a new policy
	replaces     string // the target whose block it replaces, if any
	text         string
}

// A report wraps its sentences, so a space in these patterns stands for any white space.
var (
	leadPattern = wrapped(`Add this block inside policy "(?P<policy>[^"]+)" \((?P<file>[^\n]+)\):\n|` +
		`In policy "(?P<policy>[^"]+)" \((?P<file>[^\n]+)\), replace the block for (?P<replaces>\S+) with this one:\n|` +
		`Policy \S+ is bundled [^:]+ Add this policy to the configuration, and (?:(?P<instead>use it instead)|\S+ keeps its recovery window too):\n`)
	removeLinesPattern = wrapped(`remove the lines? with ([\w,\s]+?) from the target block(?: in policy ([\w-]+))?`)
	removeBlockPattern = wrapped(`remove the block for [\w-]+(?:(?:,| and) [\w-]+)*?(?: in policy ([\w-]+)|\.)`)
	setBackPattern     = wrapped(`set (\w+)(?: in policy (\S+))? back to ("[^"]*"|\[[^\]]*\]|\w+)`)
	headerPattern      = regexp.MustCompile(`(?:policy|target) "([^"]+)"`)
)

func wrapped(pattern string) *regexp.Regexp {
	return regexp.MustCompile(strings.ReplaceAll(pattern, " ", `\s+`))
}

// Parse returns the first edit in a text: its blocks, and the sentences after them that say how
// to undo it.
func Parse(text string) (Edit, error) {
	var e Edit
	for {
		at := leadPattern.FindStringSubmatchIndex(text)
		if len(at) == 0 || len(e.blocks) > 0 && strings.TrimSpace(text[:at[0]]) != "" {
			break
		}
		group := func(name string) string { return string(leadPattern.ExpandString(nil, "${"+name+"}", text, at)) }
		b := block{policy: group("policy"), file: group("file"), replaces: group("replaces")}
		isUsedInstead := group("instead") != ""
		b.text, text = cutBlock(text[at[1]:])
		if isUsedInstead {
			e.NewPolicy = b.label()
		}
		e.blocks = append(e.blocks, b)
	}
	if len(e.blocks) == 0 {
		return e, fmt.Errorf("there is no edit in:\n%s", text)
	}
	sentences, _, _ := strings.Cut(text, "\n\n")
	sentences = leadPattern.Split(sentences, 2)[0]
	e.setBack = setBackPattern.FindAllStringSubmatch(sentences, -1)
	e.removeLines = removeLinesPattern.FindAllStringSubmatch(sentences, -1)
	e.removeBlocks = removeBlockPattern.FindAllStringSubmatch(sentences, -1)
	return e, nil
}

// cutBlock divides a text after the first line at which all braces are closed.
func cutBlock(text string) (first, rest string) {
	depth := 0
	for line := range strings.Lines(text) {
		first += line
		depth += strings.Count(line, "{") - strings.Count(line, "}")
		if depth == 0 {
			break
		}
	}
	return strings.TrimSpace(first), text[len(first):]
}

func (b block) label() string {
	if match := headerPattern.FindStringSubmatch(b.text); match != nil {
		return match[1]
	}
	return ""
}

// IsTemporary reports whether the text says how to undo the edit.
func (e Edit) IsTemporary() bool { return len(e.setBack)+len(e.removeLines)+len(e.removeBlocks) > 0 }

// Follow changes the files as the text says. A relative file name starts at the parent of configDir.
func (e Edit) Follow(configDir string) error {
	for _, b := range e.blocks {
		if err := b.paste(configDir); err != nil {
			return err
		}
	}
	return nil
}

// Undo changes or removes the blocks that [Edit.Follow] has written, as the text says.
func (e Edit) Undo(configDir string) error {
	if !e.IsTemporary() {
		return errors.New("the text does not say how to undo the edit")
	}
	blocks := slices.Clone(e.blocks)
	replaceLine := func(name, policy, line string) error {
		argument := regexp.MustCompile(`\b` + name + ` *= .*`)
		isFound := false
		for i, b := range blocks {
			if argument.MatchString(b.text) && (policy == "" || policy == b.policy) {
				blocks[i].text = argument.ReplaceAllLiteralString(b.text, line)
				isFound = true
			}
		}
		if !isFound {
			return fmt.Errorf("the text says to undo %s, but no block has that setting", name)
		}
		return nil
	}
	for _, match := range e.setBack {
		if err := replaceLine(match[1], match[2], match[1]+" = "+match[3]); err != nil {
			return err
		}
	}
	for _, match := range e.removeLines {
		for _, name := range wrapped(`,? and |, `).Split(match[1], -1) {
			if err := replaceLine(name, match[2], ""); err != nil {
				return err
			}
		}
	}
	for _, b := range blocks {
		b.replaces = b.label()
		if slices.ContainsFunc(e.removeBlocks, func(match []string) bool { return match[1] == "" || match[1] == b.policy }) {
			b.text = ""
		}
		if err := b.paste(configDir); err != nil {
			return err
		}
	}
	return nil
}

func (b block) paste(configDir string) error {
	if b.file == "" {
		return os.WriteFile(filepath.Join(configDir, b.label()+".hcl"), []byte(b.text+"\n"), 0o600)
	}
	path := b.file
	if !filepath.IsAbs(path) {
		path = filepath.Join(filepath.Dir(configDir), path)
	}
	source, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	file, diags := hclsyntax.ParseConfig(source, path, hcl.InitialPos)
	if diags.HasErrors() {
		return diags
	}
	body, _ := file.Body.(*hclsyntax.Body) // ParseConfig returns no other
	policy := findBlock(body, "policy", b.policy)
	if policy == nil {
		return fmt.Errorf("%s has no policy %q", path, b.policy)
	}
	from := policy.CloseBraceRange.Start.Byte
	to := from
	if b.replaces != "" {
		old := findBlock(policy.Body, "target", b.replaces)
		if old == nil {
			return fmt.Errorf("policy %q in %s has no block for %s", b.policy, path, b.replaces)
		}
		from = old.Range().Start.Byte
		to = old.Range().End.Byte
	}
	return os.WriteFile(path, slices.Concat(source[:from], []byte(b.text+"\n"), source[to:]), 0o600)
}

func findBlock(body *hclsyntax.Body, kind, label string) *hclsyntax.Block {
	for _, b := range body.Blocks {
		if b.Type == kind && slices.Equal(b.Labels, []string{label}) {
			return b
		}
	}
	return nil
}
