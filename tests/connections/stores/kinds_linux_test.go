package stores

import (
	"fmt"
	"os"
	"syscall"

	"github.com/mqhk/mqhk/internal/testutil/s3test"
)

// kind is one kind of store, and the ways in which it fails.
type kind struct {
	settings string
	isPruned bool
	// foreignAdvice matches what a message may say only about other kinds.
	foreignAdvice string

	empty      func()
	stop, hang func() (repair func())
}

func (s *site) directory() kind {
	return kind{
		settings:      "kind = \"directory\"\npath = \"../nas/vault\"\nsame_filesystem = true\ngrace_period = \"60s\"",
		isPruned:      true,
		foreignAdvice: `bucket|"endpoint"|"prefix"`,
		empty:         func() { s.check(os.RemoveAll(s.path("nas/vault"))) },
		stop:          func() func() { return s.moveAway("nas") },
		hang:          func() func() { return s.hangMount("nas") },
	}
}

// archiveProduct stands for a site's backup software. Its arguments are its directory, an operation and a key.
const archiveProduct = `cd "$1" || exit 1
[ -e hung ] && exec sleep 600
case $2 in
archive) cat >"$3" ;;
verify) test -s "$3" ;;
restore) cat "$3" ;;
esac
`

func (s *site) command() kind {
	s.write("product.sh", archiveProduct)
	s.check(os.Mkdir(s.path("tape"), 0o700))
	settings := "kind = \"command\"\npath = \"../nas/vault\""
	for _, operation := range []string{"archive", "verify", "restore"} {
		settings += fmt.Sprintf("\n%s = [\"/bin/sh\", %q, %q, %[1]q, \"{key}\"]", operation, s.path("product.sh"), s.path("tape"))
	}
	return kind{
		settings:      settings,
		foreignAdvice: `bucket|"endpoint"|"prefix"|archive prune`,
		empty: func() {
			s.check(os.RemoveAll(s.path("tape")))
			s.check(os.Mkdir(s.path("tape"), 0o700))
		},
		stop: func() func() { return s.moveAway("tape") },
		hang: func() func() {
			s.write("tape/hung", "")
			return func() { s.check(os.Remove(s.path("tape/hung"))) }
		},
	}
}

func (s *site) bucket(server *s3test.Server) kind {
	s.write("mqhk.d/access", s3test.AccessKey)
	s.write("mqhk.d/secret", s3test.SecretKey)
	inject := func(fault s3test.Fault) (repair func()) {
		server.SetFault(fault)
		return func() { server.SetFault(s3test.Fault{}) }
	}
	return kind{
		settings: fmt.Sprintf("kind = \"s3\"\nendpoint = %q\nbucket = %q\nallow_http = true\nencryption = \"none\"\ngrace_period = \"60s\"\n"+
			"access_key = file(\"access\")\nsecret_key = file(\"secret\")", server.Endpoint, s3test.Bucket),
		isPruned:      true,
		foreignAdvice: `(?i)\bmount|\b0700\b|mkdir|"path" in`,
		empty:         func() { s.check(server.Empty(s.Context())) },
		stop:          func() func() { return inject(s3test.Fault{AfterSent: 1}) },
		hang:          func() func() { return inject(s3test.Fault{AfterSent: 1, Stall: true}) },
	}
}

func (s *site) moveAway(name string) (repair func()) {
	s.check(os.Rename(s.path(name), s.path("away")))
	return func() { s.check(os.Rename(s.path("away"), s.path(name))) }
}

// hangMount covers a directory with a FUSE file system that has no server.
func (s *site) hangMount(name string) (repair func()) {
	device, err := os.OpenFile("/dev/fuse", os.O_RDWR, 0)
	if err == nil {
		err = syscall.Mount("hung", s.path(name), "fuse", 0, fmt.Sprintf("fd=%d,rootmode=40700,user_id=0,group_id=0", device.Fd()))
	}
	if err != nil {
		s.Skip("cannot mount file systems here: ", err)
	}
	return func() {
		s.check(device.Close())
		s.check(syscall.Unmount(s.path(name), syscall.MNT_DETACH))
	}
}
