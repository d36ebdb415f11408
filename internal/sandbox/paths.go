package sandbox

import (
	"path/filepath"
	"slices"
	"strings"
)

// Every program may read these paths. They are patterns for [filepath.Glob].
var (
	// /usr is not one of them, because sites keep configuration and data in /usr/local, and
	// may install MQ in /usr/mqm.
	programPaths = []string{
		"/bin", "/sbin", "/lib", "/lib64",
		"/usr/bin", "/usr/sbin", "/usr/lib", "/usr/lib64", "/usr/libexec", "/usr/share",
		"/usr/local/bin", "/usr/local/sbin", "/usr/local/lib", "/usr/local/lib64", "/usr/local/libexec", "/usr/local/share",
	}
	settingPaths = []string{
		"/etc/passwd", "/etc/group", "/etc/nsswitch.conf",
		"/etc/ld.so.cache", "/etc/ld.so.preload", "/etc/ld-musl-*.path",
		"/etc/localtime", "/etc/timezone", "/etc/locale.alias", "/etc/os-release",
		"/etc/perl", "/etc/python3*", "/etc/ssl/openssl.cnf", "/etc/pki/tls/openssl.cnf", "/etc/crypto-policies",
		"/dev/zero", "/dev/random", "/dev/urandom",
	}
)

// networkPaths are for a program that may use the network.
var networkPaths = []string{
	"/etc/hosts", "/etc/host.conf", "/etc/resolv.conf", "/etc/gai.conf", "/etc/services", "/etc/protocols",
	"/etc/ssl/certs", "/etc/ssl/ca-bundle.pem", "/etc/pki/ca-trust", "/etc/pki/tls/certs",
}

// Readable returns all files and directories that the policy lets a program read, apart from its
// own file and directories. It begins with p.Read, and has no symbolic links.
func (p *Policy) Readable() []string {
	patterns := slices.Concat(programPaths, settingPaths)
	if p.Network {
		patterns = append(patterns, networkPaths...)
	}
	var paths []string
	for _, path := range p.Read {
		paths = append(paths, Resolve(path))
	}
	for _, pattern := range patterns {
		matches, _ := filepath.Glob(pattern) // the patterns are valid
		for _, match := range matches {
			paths = append(paths, Resolve(match))
		}
	}
	return paths
}

// Contains reports whether path is dir or lies in it. Both must come from [Resolve].
func Contains(dir, path string) bool {
	return strings.HasPrefix(path+"/", strings.TrimSuffix(dir, "/")+"/")
}

// Resolve makes a path absolute, and follows the symbolic links in the part that exists.
func Resolve(path string) string {
	if absolute, err := filepath.Abs(path); err == nil {
		path = absolute
	}
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	parent := filepath.Dir(path)
	if parent == path {
		return path
	}
	return filepath.Join(Resolve(parent), filepath.Base(path))
}
