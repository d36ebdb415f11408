package registry

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
)

// checkFile checks whether the plugin file at path may be run, apart from its hash. If
// not, it returns the plugin's [State] and the reason; otherwise both results are empty.
// It follows symbolic links, as hashing and execution do.
func checkFile(path string) (State, string) {
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if _, err := os.Lstat(path); err == nil {
			return Broken, path + " is a dangling symbolic link"
		}
		return Missing, path + " does not exist"
	case err != nil:
		return Broken, err.Error()
	case !info.Mode().IsRegular():
		return Broken, path + " is not a regular file"
	}
	if state, reason := checkTrusted(path); state != "" {
		return state, reason
	}
	if !isExecutable(path) {
		return NotExecutable, path + " is not executable by this user; run chmod +x"
	}
	return "", ""
}

// supportedPlatforms are the systems that mqhk is built for.
var supportedPlatforms = []string{"aix/ppc64", "darwin/arm64", "linux/amd64", "linux/arm64", "linux/ppc64le", "linux/s390x", "windows/amd64"}

// executableFormatProblem returns why a file cannot be a plugin for platform, or "".
// Scripts are accepted for every platform.
func executableFormatProblem(path, platform string) string {
	if !slices.Contains(supportedPlatforms, platform) {
		return fmt.Sprintf("mqhk does not run on %q; it runs on %s", platform, strings.Join(supportedPlatforms, ", "))
	}
	file, err := os.Open(path)
	if err != nil {
		return "" // reported when the file is hashed
	}
	defer file.Close()
	head := make([]byte, headSize)
	n, err := io.ReadFull(file, head)
	if err != nil && !errors.Is(err, io.ErrUnexpectedEOF) {
		return ""
	}
	if format := detectFormat(head[:n]); format != "script" && format != platform {
		return fmt.Sprintf("%s is not a program for %s: its format is %s", path, platform, format)
	}
	return ""
}

// headSize is the number of bytes that detectFormat needs: an ELF header up to and
// including the field e_machine.
const headSize = 20

// detectFormat identifies the platform of an executable from its first bytes.
func detectFormat(head []byte) string {
	switch {
	case bytes.HasPrefix(head, []byte("#!")):
		return "script"
	case bytes.HasPrefix(head, []byte(elf.ELFMAG)) && len(head) >= headSize:
		return elfPlatform(head)
	case bytes.HasPrefix(head, []byte("MZ")): // Windows executable
		return "windows/amd64"
	case bytes.HasPrefix(head, []byte{0xcf, 0xfa, 0xed, 0xfe}): // 64-bit little-endian Mach-O
		return "darwin/arm64"
	case bytes.HasPrefix(head, []byte{0x01, 0xf7}): // 64-bit XCOFF, the executable format of AIX
		return "aix/ppc64"
	}
	return "unknown"
}

// elfPlatform identifies the platform of an ELF file from the header field e_machine,
// which is two bytes at offset 18 in the file's byte order.
func elfPlatform(head []byte) string {
	var order binary.ByteOrder = binary.LittleEndian
	if elf.Data(head[elf.EI_DATA]) == elf.ELFDATA2MSB {
		order = binary.BigEndian
	}
	switch machine := elf.Machine(order.Uint16(head[18:])); machine {
	case elf.EM_X86_64:
		return "linux/amd64"
	case elf.EM_AARCH64:
		return "linux/arm64"
	case elf.EM_PPC64:
		return "linux/ppc64le"
	case elf.EM_S390:
		return "linux/s390x"
	default:
		return "ELF for " + machine.String()
	}
}
