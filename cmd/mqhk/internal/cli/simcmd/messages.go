package simcmd

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/workload"
	"github.com/mqhk/mqhk/core/sim/zossim"
	"github.com/mqhk/mqhk/policies"
)

const maxMessageSize = 100 << 20

// transfer is the result of mqhk sim put and mqhk sim get.
type transfer struct {
	Member   string `json:"member,omitempty"` // the queue manager that served the connection
	Queue    string `json:"queue"`            // the queue that was used; after a put, perhaps a transmission queue
	Messages int    `json:"messages"`
	Bytes    int    `json:"bytes"`
	Reason   int    `json:"reason"` // IBM MQ's reason code for the last call
}

func (a *app) putCommand() *cobra.Command {
	var (
		count         int
		size, to      string
		nonPersistent bool
	)
	cmd := &cobra.Command{
		Use:   "put QUEUE-MANAGER|GROUP QUEUE",
		Short: "Put messages on a z/OS queue, as an application would",
		Long: `Connect to a z/OS queue manager, or to any active member of a group, and put
messages. The output names the member and, if a call fails, its reason code.`,
		Example: `  mqhk sim put QSG1 REQUESTS --count 10 --size 400KiB
  mqhk sim put QM01 REPLIES --to QM02`,
		Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			length, err := policies.ParseSize(size)
			if err != nil {
				return cliutil.Usage(err)
			}
			if length > maxMessageSize {
				return cliutil.Usagef("--size %s is too large; a message has at most 100MiB", size)
			}
			msg := engine.Message{Persistent: !nonPersistent, Body: make([]byte, length)}
			copy(msg.Body, workload.Marker)
			return a.transfer(cmd.Context(), args, count, "Put %d of %d messages (%d bytes) to %s through %s.\n", func(c zossim.Connection) (string, int, error) {
				queue, err := c.PutTo(to, args[1], msg)
				return queue, len(msg.Body), err
			})
		},
	}
	cmd.Flags().IntVar(&count, "count", 1, "`NUMBER` of messages")
	cmd.Flags().StringVar(&size, "size", "1KiB", "`SIZE` of each message")
	cmd.Flags().StringVar(&to, "to", "", "address the messages to the queue at this `QUEUE-MANAGER` or group")
	cmd.Flags().BoolVar(&nonPersistent, "nonpersistent", false, "put nonpersistent messages")
	return cmd
}

func (a *app) getCommand() *cobra.Command {
	var count int
	cmd := &cobra.Command{
		Use:     "get QUEUE-MANAGER|GROUP QUEUE",
		Short:   "Get messages from a z/OS queue, as an application would",
		Example: `  mqhk sim get QSG1 REQUESTS --count 10`,
		Args:    cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.transfer(cmd.Context(), args, count, "Got %d of %d messages (%d bytes) from %s through %s.\n", func(c zossim.Connection) (string, int, error) {
				msg, err := c.Get(cmd.Context(), args[1])
				return args[1], len(msg.Body), err
			})
		},
	}
	cmd.Flags().IntVar(&count, "count", 1, "`NUMBER` of messages")
	return cmd
}

func (a *app) messagesCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "messages QUEUE-MANAGER",
		Short: "Count and hash the committed messages of a queue manager",
		Long: `Print the number and a checksum of the committed persistent messages on each
queue. Stop the workload, and compare the output before a failure and after the
recovery. The command fails if a queue is damaged. On z/OS, it shows only private
queues.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.updateEstate(cmd.Context(), func(e *sim.Estate) error {
				queues, err := e.Messages(args[0])
				if err != nil {
					return err
				}
				return a.PrintText(queues, func(out *cliutil.Text) {
					var table cliutil.Table
					table.Row("QUEUE", "MESSAGES", "SHA-256")
					for _, q := range queues {
						table.Row(q.Queue, q.Messages, q.SHA256)
					}
					out.Table(&table)
				})
			})
		},
	}
}

// transfer connects to args[0], repeats call until it fails or has run count times, and
// prints the result with format.
func (a *app) transfer(ctx context.Context, args []string, count int, format string, call func(zossim.Connection) (queue string, bytes int, err error)) error {
	if count < 1 {
		return cliutil.Usagef("--count is %d; use 1 or more", count)
	}
	return a.updateEstate(ctx, func(e *sim.Estate) error {
		result := transfer{Queue: args[1]}
		err := e.RunApplication(ctx, args[0], func(member string, c zossim.Connection) error {
			for result.Member = member; result.Messages < count; result.Messages++ {
				queue, bytes, err := call(c)
				if err := errors.Join(err, ctx.Err()); err != nil {
					return err
				}
				result.Queue = queue
				result.Bytes += bytes
			}
			return nil
		})
		reason := zossim.Reason(err)
		if reason != nil {
			result.Reason = reason.Code
		} else if err != nil {
			return fmt.Errorf("queue %s at %s: %w", args[1], args[0], err)
		}
		err = a.PrintText(result, func(out *cliutil.Text) {
			if result.Member == "" {
				out.Printf("The connection to %s failed with %v.\n", args[0], reason)
				return
			}
			out.Printf(format, result.Messages, count, result.Bytes, result.Queue, result.Member)
			if reason != nil {
				out.Printf("The call failed with %v.\n", reason)
			}
		})
		if err == nil && reason != nil {
			return cliutil.Exit(cliutil.ExitFailed, nil)
		}
		return err
	})
}
