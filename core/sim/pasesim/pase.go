// Package pasesim simulates the programs that an SSH client runs in PASE, the AIX-like
// environment of IBM i. Each run opens the estate only while it uses it.
package pasesim

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/format/cl"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/ibmisim"
	"github.com/mqhk/mqhk/core/sim/variant"
)

// Programs returns the names of the simulated programs.
func Programs() []string { return []string{"system", "qsh", "getjobid", "sftp-server"} }

// Process is one run of a program.
type Process struct {
	Estate         string // the directory
	System         string
	User           string // the user profile
	Stdin          io.Reader
	Stdout, Stderr io.Writer
}

// exitEscape is the exit code of "system" for a command that sent an escape message.
const exitEscape = 255

const mqscProgram = "/QSYS.LIB/QMQM.LIB/RUNMQSC.PGM "

// Run runs one of [Programs] and returns its exit code. An error is a failure of the
// simulator.
func (p Process) Run(ctx context.Context, argv []string) (int, error) {
	switch {
	case argv[0] == "system" && len(argv) > 1:
		return p.system(ctx, strings.Join(argv[1:], " "))
	case argv[0] == "getjobid" && len(argv) == 3 && argv[1] == "-c":
		pid, err := strconv.Atoi(argv[2])
		if err == nil {
			_, err = fmt.Fprintf(p.Stdout, "Process identifier %d is %s\n", pid+1, p.childJob(pid).Name)
		}
		return 0, err
	case argv[0] == "qsh" && len(argv) == 3 && strings.HasPrefix(argv[2], mqscProgram):
		return p.runMQSC(ctx, argv[2], strings.TrimPrefix(argv[2], mqscProgram))
	case argv[0] == "sftp-server":
		return 0, p.serveSFTP(ctx)
	}
	return 0, fmt.Errorf(`%w: only "system COMMAND", RUNMQSC.PGM in "qsh -c", "getjobid -c PID" and "sftp-server" are simulated`, sim.ErrUsage)
}

// childJob returns the job in which the process of "system" with the given ID runs its
// command.
func (p Process) childJob(pid int) *ibmisim.Job {
	return &ibmisim.Job{Name: fmt.Sprintf("%06d/%s/QP0ZSPWT", pid%1_000_000, p.User), User: p.User}
}

// host is the system in an open estate.
type host struct {
	*ibmisim.System
	estate  *sim.Estate
	manager string // any queue manager on the system, by which the estate finds the system
}

// withHost opens the estate with open, calls do and closes the estate.
func (p Process) withHost(ctx context.Context, open func(context.Context, string) (*sim.Estate, error), do func(host) error) error {
	e, err := open(ctx, p.Estate)
	if err != nil {
		return err
	}
	if s := e.IBMiSystem(p.System); s != nil && len(s.Managers) > 0 {
		err = do(host{s, e, s.Managers[0].Name})
	} else {
		err = fmt.Errorf("%w: the estate has no IBM i system %s with a queue manager", sim.ErrUsage, p.System)
	}
	return errors.Join(err, e.Close(ctx))
}

// system runs a CL command. Its messages go to standard error if it fails, and otherwise to
// standard output (IBM Documentation, "IBM PASE for i system utility").
func (p Process) system(ctx context.Context, text string) (int, error) {
	command, _ := cl.Parse(text) // the system reports a syntax error
	if program, _ := command.Get("PGM"); command.Name == "CALL" && program.Text == "QSYS/QZDFMDB2" {
		return p.db2(ctx)
	}
	if manager, _ := command.Get("MQMNAME"); command.Name == "RUNMQSC" {
		return p.runMQSC(ctx, text, manager.Text)
	}
	result, err := p.runCL(ctx, text)
	if escape, ok := errors.AsType[*ibmisim.Error](err); ok {
		_, err = fmt.Fprintf(p.Stderr, "%s%s: %s\n", result, escape.ID, escape.Text)
		return exitEscape, err
	}
	_, writeErr := io.WriteString(p.Stdout, result)
	if err != nil {
		return 0, err
	}
	return 0, writeErr
}

// runCL runs a command in a new job. A display takes no simulated time.
func (p Process) runCL(ctx context.Context, text string) (result string, err error) {
	job := p.childJob(os.Getpid())
	if class, _, classErr := classify.Classify(mq.CL, text); classErr == nil && class == classify.Display {
		err = p.withHost(ctx, sim.OpenReadOnly, func(h host) (err error) {
			result, err = h.Run(job, text)
			return err
		})
		return result, err
	}
	err = p.withHost(ctx, sim.Open, func(h host) (err error) {
		result, err = h.estate.CL(ctx, h.manager, job, text)
		return err
	})
	if waiting := new(ibmisim.WaitError); errors.As(err, &waiting) {
		err = p.awaitReply(ctx, waiting)
	}
	return result, err
}

// awaitReply blocks until another process replies to an inquiry or ends the job. It
// returns nil if the reply let the job delete its receiver.
func (p Process) awaitReply(ctx context.Context, inquiry *ibmisim.WaitError) error {
	isWaiting := true
	exists := true
	for {
		err := p.withHost(ctx, sim.OpenReadOnly, func(h host) error {
			isWaiting = slices.ContainsFunc(h.Waiting, func(w *ibmisim.WaitError) bool { return w.Job.Name == inquiry.Job.Name })
			_, missing := h.Run(&ibmisim.Job{User: ibmisim.DefaultUser}, "CHKOBJ OBJ("+inquiry.Library+"/"+inquiry.Receiver+") OBJTYPE(*JRNRCV)")
			exists = missing == nil
			return nil
		})
		switch {
		case err != nil || !exists:
			return err
		case !isWaiting:
			return &ibmisim.Error{ID: "CPC1125", Text: "Job " + inquiry.Job.Name + " ended."}
		}
		time.Sleep(200 * time.Millisecond)
	}
}

// runMQSC runs the command on the first line of standard input.
func (p Process) runMQSC(ctx context.Context, command, manager string) (int, error) {
	input, err := io.ReadAll(p.Stdin)
	if err != nil {
		return 0, err
	}
	text := mq.FirstLine(input)
	class, _, _ := classify.Classify(mq.MQSC, text)
	open := sim.OpenReadOnly
	if class == classify.Change {
		open = sim.Open
	}
	var variants variant.Set
	banner := "5724-H72 (C) Copyright IBM Corp. 1994, 2024.\nStarting MQSC for queue manager " + manager + ".\n\n"
	var output string
	err = p.withHost(ctx, open, func(h host) (err error) {
		variants = h.Variants
		if _, err := h.Manager(manager); err != nil {
			return err
		}
		if class == classify.Change {
			output, err = h.estate.RunMQSC(ctx, manager, p.User, text)
			return err
		}
		response, err := h.Query(p.User, mq.Query{Language: mq.MQSC, QueueManager: manager, Text: text})
		output = banner + string(response.Body) + "One MQSC command read.\n"
		return err
	})
	if failed := new(mq.QueryError); errors.As(err, &failed) {
		_, err = fmt.Fprintf(p.Stdout, "%s%s\nNo MQSC commands read.\n", banner, failed.Body)
		return exitEscape, err
	}
	if escape := new(ibmisim.Error); errors.As(err, &escape) {
		_, err = fmt.Fprintf(p.Stderr, "%s: %s\n", escape.ID, escape.Text)
		return exitEscape, err
	}
	if err != nil {
		return 0, err
	}
	reply := variants.Rewrite(variant.Reply{Language: mq.CL, Request: command, Body: output})
	_, err = io.WriteString(p.Stdout, reply.Body)
	return reply.ExitCode, err
}
