// Package scriptfiles finds the files that make up a script. A site's check is often several files:
// a wrapper, the check that it calls, a library of functions, or a list of queues.
//
// The package understands no language. A script names a file if the file's name is a word of the
// script's arguments, or of a line that is not a comment. A word that ends with "_" or "-", as in
// "check_$1", names every file that begins with it. A subdirectory that is named counts with all
// its files. That finds some files that the script does not use, and misses one whose whole name
// the script computes.
package scriptfiles

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// maxText is how much of a file is searched for names.
const maxText = 1 << 20

var (
	// importedExtensions are those that a script leaves out when it names the file.
	importedExtensions = []string{".py", ".pm", ".bat", ".cmd"}
	// programExtensions are those of other programs that need not be executable.
	programExtensions = []string{".sh", ".ksh", ".bash", ".pl", ".awk", ".ps1", ".mqsc"}
	// sourceLine matches a shell's command that runs another file.
	sourceLine = lazyregexp.New(`(?m)(^|[;&|])\s*(\.|source)\s.*`)
)

// File is a regular file.
type File struct {
	Path string
	Code string // its text without comment lines; empty for a binary file
}

// Program is a file that is executable, has the extension of a script, or is sourced by a shell.
type Program struct {
	File
	SHA256 string // in lower-case hex
}

// Script is a script with the files in its directory that it names, directly or through a program.
type Script struct {
	Programs []Program // the script's own file is the first
	Data     []File    // the other files; they may change at any time, as a log does

	words       map[string]bool
	paths       []string // the absolute paths among the words
	sourceLines string
}

// Read reads the script at path, and the files that it or its arguments name. It skips a
// file that it cannot open, because the script cannot open that file either.
func Read(path string, args []string) (*Script, error) {
	s := &Script{words: map[string]bool{}}
	s.addWords(strings.Join(args, " "))
	if err := s.addProgram(path); err != nil {
		return nil, err
	}
	listed := map[string]bool{}
	candidates := slices.DeleteFunc(list(filepath.Dir(path), listed), func(p string) bool { return p == path })
	for {
		i := slices.IndexFunc(candidates, s.names)
		if i < 0 {
			return s, nil
		}
		named := candidates[i]
		candidates = slices.Delete(candidates, i, i+1)
		s.add(named)
		for _, inner := range list(named, listed) {
			isHidden := strings.HasPrefix(filepath.Base(inner), ".") // such as an editor's swap file
			if isHidden || !s.add(inner) {
				candidates = append(candidates, inner)
			}
		}
	}
}

// Digest returns a SHA-256 hash that changes when any of the programs does. For a script that names
// no other program, it is the hash of that script.
func (s *Script) Digest() string {
	if len(s.Programs) == 1 {
		return s.Programs[0].SHA256
	}
	hash := sha256.New()
	for _, program := range s.Programs {
		fmt.Fprintf(hash, "%s  %s\n", program.SHA256, filepath.Base(program.Path))
	}
	return hex.EncodeToString(hash.Sum(nil))
}

// Files returns the programs, the data, and the executable files that s names outside its directory:
// by an absolute path, or by their name in a directory that s names or that is in searchPath.
// It does not follow what those name in turn.
func (s *Script) Files(searchPath string) []File {
	var files []File
	for _, program := range s.Programs {
		files = append(files, program.File)
	}
	files = append(files, s.Data...)

	candidates := slices.Clone(s.paths)
	listed := map[string]bool{}
	for _, dir := range slices.Concat(s.paths, filepath.SplitList(searchPath)) {
		candidates = append(candidates, list(dir, listed)...)
	}
	for _, path := range candidates {
		if !s.names(path) {
			continue
		}
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() && isExecutable(info) {
			file, _ := readFile(path, nil) // see Read
			files = append(files, file)
		}
	}
	return files
}

// add adds the file at path, and reports whether that is a regular file. Opening a FIFO would block.
func (s *Script) add(path string) bool {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() {
		return false
	}
	extension := filepath.Ext(path)
	isScript := slices.Contains(importedExtensions, extension) || slices.Contains(programExtensions, extension)
	if isExecutable(info) || isScript || strings.Contains(s.sourceLines, "/"+info.Name()) {
		_ = s.addProgram(path) // see Read
	} else if file, err := readFile(path, nil); err == nil {
		s.Data = append(s.Data, file)
	}
	return true
}

func (s *Script) addProgram(path string) error {
	hash := sha256.New()
	file, err := readFile(path, hash)
	if err != nil {
		return err
	}
	s.Programs = append(s.Programs, Program{file, hex.EncodeToString(hash.Sum(nil))})
	s.addWords(file.Code)
	s.sourceLines += strings.Join(sourceLine.FindAllString(file.Code, -1), "\n")
	return nil
}

// addWords adds each word with its parts, so that "lib/mq-util.sh" names "lib" and "mq-util.sh",
// "${1:-check}" names "check", and Python's "lib.queues" names "lib" and "queues".
func (s *Script) addWords(text string) {
	isSeparator := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("/._-+", r)
	}
	for word := range strings.FieldsFuncSeq(text, isSeparator) {
		word = strings.TrimLeft(word, "-+")
		if len(word) > 1 && word[0] == '/' {
			s.paths = append(s.paths, word)
		}
		for name := range strings.SplitSeq(word, "/") {
			s.words[name] = true
			for part := range strings.SplitSeq(name, ".") {
				s.words[part] = true
			}
		}
	}
}

func (s *Script) names(path string) bool {
	name := filepath.Base(path)
	for i, r := range name {
		if i > 0 && (r == '_' || r == '-') && s.words[name[:i+1]] {
			return true
		}
	}
	if extension := filepath.Ext(name); slices.Contains(importedExtensions, extension) {
		name = strings.TrimSuffix(name, extension)
	}
	return s.words[name]
}

// list returns the paths in a directory, unless it is in listed. Symbolic links may form a loop.
func list(dir string, listed map[string]bool) []string {
	resolved, err := filepath.EvalSymlinks(dir)
	if err != nil || listed[resolved] {
		return nil
	}
	listed[resolved] = true
	if info, err := os.Stat(dir); err != nil || !info.IsDir() {
		return nil
	}
	entries, _ := os.ReadDir(dir) // as for a file that cannot be opened
	var paths []string
	for _, entry := range entries {
		paths = append(paths, filepath.Join(dir, entry.Name()))
	}
	return paths
}

func isExecutable(info fs.FileInfo) bool { return info.Mode()&0o111 != 0 }

// readFile reads the start of a file. Unless hash is nil, it also writes the whole file to hash.
func readFile(path string, hash io.Writer) (File, error) {
	file, err := os.Open(path)
	if err != nil {
		return File{}, err
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, maxText))
	if err == nil && hash != nil {
		_, err = io.Copy(hash, io.MultiReader(bytes.NewReader(text), file))
	}
	return File{Path: path, Code: withoutComments(text)}, err
}

func withoutComments(text []byte) string {
	if bytes.IndexByte(text, 0) >= 0 {
		return ""
	}
	var code strings.Builder
	for line := range bytes.Lines(text) {
		if !bytes.HasPrefix(bytes.TrimSpace(line), []byte("#")) {
			code.Write(line)
		}
	}
	return code.String()
}
