// Package shim is the runmqsc and dspmq that a script finds in its PATH. They are links to the
// executable that imports this package. The shim runs inside the sandbox and decides nothing: it
// sends its arguments to the plugin, and then reads and writes as the plugin tells it.
package shim

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/internal/sandbox"
)

// EnvChannel is the environment variable with the path of the plugin's socket.
const EnvChannel = "MQHK_CHANNEL"

// Programs are the names under which an executable acts as the shim.
var Programs = []string{"runmqsc", "dspmq"}

// The kinds of message. The shim sends Start, and then only answers.
const (
	Start  = 'a' // the program's name and arguments, separated by NUL
	Stdout = 'o'
	Stderr = 'e'
	Open   = 'f' // use this file as the input; the answer is the text of an error, or empty
	Read   = 'r' // the answer is the next part of the input, or empty at its end
	Exit   = 'x' // one byte, the exit code
)

// MaxData limits the data of a message.
const MaxData = 32 << 10

// exitNotRun is the exit code of runmqsc without a connection.
const exitNotRun = 20

// A script may start the shim many times, so it does not wait for the rest of mqhk to initialize.
func init() {
	if len(os.Args) == 0 {
		return
	}
	name := strings.TrimSuffix(strings.ToLower(filepath.Base(os.Args[0])), ".exe")
	if !slices.Contains(Programs, name) {
		return
	}
	channel := findChannel()
	if channel == "" {
		return
	}
	code, err := run(channel, append([]string{name}, os.Args[1:]...))
	if err != nil {
		fmt.Fprintf(os.Stderr, "%s: cannot ask mqhk: %v\n", name, err)
		code = exitNotRun
	}
	os.Exit(code)
}

// findChannel returns the path of the plugin's socket, or "". A script may pass on only PATH, as
// with Python's subprocess.run(env=...). The socket is beside the shim's directory.
func findChannel() string {
	if channel := os.Getenv(EnvChannel); channel != "" {
		return channel
	}
	for _, dir := range filepath.SplitList(os.Getenv("PATH")) {
		channel := sandbox.ChannelBeside(dir)
		if info, err := os.Stat(channel); err == nil && info.Mode().Type() == os.ModeSocket {
			return channel
		}
	}
	return ""
}

func run(channel string, args []string) (int, error) {
	conn, err := sandbox.Dial(channel)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	if err := Send(conn, Start, []byte(strings.Join(args, "\x00"))); err != nil {
		return 0, err
	}
	input := os.Stdin
	buffer := make([]byte, MaxData)
	for {
		kind, data, err := Receive(conn)
		if err != nil {
			return 0, err
		}
		switch kind {
		case Stdout:
			_, err = os.Stdout.Write(data)
		case Stderr:
			_, err = os.Stderr.Write(data)
		case Open:
			var problem []byte
			input, err = os.Open(string(data))
			if err != nil {
				problem = []byte(err.Error())
			}
			err = Send(conn, Open, problem)
		case Read:
			n, _ := input.Read(buffer) // a closed input is an empty one
			err = Send(conn, Read, buffer[:n])
		case Exit:
			return int(data[0]), nil
		}
		if err != nil {
			return 0, err
		}
	}
}

var errTooLong = errors.New("the message is too long")

// Send writes a message.
func Send(w io.Writer, kind byte, data []byte) error {
	if len(data) > MaxData {
		return errTooLong
	}
	header := binary.BigEndian.AppendUint16([]byte{kind}, uint16(len(data)))
	_, err := w.Write(append(header, data...))
	return err
}

// Receive reads a message.
func Receive(r io.Reader) (kind byte, data []byte, err error) {
	var header [3]byte
	if _, err := io.ReadFull(r, header[:]); err != nil {
		return 0, nil, err
	}
	size := binary.BigEndian.Uint16(header[1:])
	if size > MaxData {
		return 0, nil, errTooLong
	}
	data = make([]byte, size)
	_, err = io.ReadFull(r, data)
	return header[0], data, err
}
