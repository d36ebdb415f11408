package pase

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/pkg/sftp"
)

// sftpShell is an SFTP server that records its requests, and fails one. The server of
// package sftp cannot offer fsync.
type sftpShell struct {
	fakeShell
	extension, failing string
}

func sftpString(text string) []byte {
	return append(binary.BigEndian.AppendUint32(nil, uint32(len(text))), text...)
}

func (s *sftpShell) SFTP(ctx context.Context, _ ...sftp.ClientOption) (*sftp.Client, func(), error) {
	near, far := net.Pipe()
	context.AfterFunc(ctx, func() { far.Close() })
	go func() {
		var size uint32
		for binary.Read(far, binary.BigEndian, &size) == nil {
			request := make([]byte, size)
			io.ReadFull(far, request)
			far.Write(sftpString(string(s.answer(request))))
		}
	}()
	client, err := sftp.NewClientPipe(near, near)
	return client, func() { near.Close() }, err
}

func (s *sftpShell) answer(request []byte) []byte {
	const version, status, handle, failure = 2, 101, 102, 4
	id := request[1:5] // or the version, in the first request
	name, isStandard := map[byte]string{1: "init", 3: "open", 4: "close", 6: "write", 10: "chmod", 13: "remove"}[request[0]]
	if !isStandard {
		name, _, _ = strings.Cut(string(request[9:]), "@")
	}
	s.record(name)
	code := byte(0)
	switch name {
	case "init":
		return slices.Concat([]byte{version}, id, sftpString(s.extension), sftpString("1"))
	case "open":
		return slices.Concat([]byte{handle}, id, sftpString("file"))
	case s.failing:
		code = failure
	}
	return slices.Concat([]byte{status}, id, []byte{0, 0, 0, code}, sftpString(""), sftpString(""))
}

// mqhk.json is replaced only by a file that is complete and on the disk.
func TestWriteFileSyncsBeforeRename(t *testing.T) {
	const fsync = "fsync@openssh.com"
	for _, test := range []struct{ extension, failing, want string }{
		{fsync, "", "write fsync chmod close posix-rename"},
		{"other", "", "write chmod close posix-rename"},
		{fsync, "write", "write chmod close remove"},
		{fsync, "fsync", "write fsync chmod close remove"},
		{fsync, "close", "write fsync chmod close remove"},
		{fsync, "posix-rename", "write fsync chmod close posix-rename"},
	} {
		shell := &sftpShell{extension: test.extension, failing: test.failing}
		job, err := New(shell, 0).OpenCLJob(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		err = job.WriteFile(t.Context(), "QM1", "/QM1.mqhk.json", []byte("{}"))
		if got := strings.Join(shell.sent, " "); got != "init open "+test.want || (err == nil) != (test.failing == "") {
			t.Errorf("%+v: got %q, %v", test, got, err)
		}
	}
}
