package cli

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/notify"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/policies"
)

// notifyTestResult is the JSON output of mqhk notify test.
type notifyTestResult struct {
	Schema string            `json:"schema"`
	Sent   []string          `json:"sent"`            // names of the channels that accepted the message
	Notes  map[string]string `json:"notes,omitempty"` // by channel, such as that its server refuses attachments
}

func (a *app) notifyCommand() *cobra.Command {
	cmd := cliutil.Group("notify", "Test the notification channels")
	cmd.AddCommand(&cobra.Command{
		Use:   "test [NAME]",
		Short: "Send a test message to one notification channel, or to all",
		Long: `Send a test message to the channel of each notify block, or only to NAME. A test
e-mail has a report attached, as an alarm does. If the mail server refuses that
report, the e-mail is sent without it, and the command says so.

A message that fails is not retried, unless a webhook asks for a wait that is
shorter than the channel's timeout. If the message is delivered, "mqhk status"
no longer shows the channel's earlier failure. See docs/guides/notifications.md.`,
		Example: `  mqhk notify test
  mqhk notify test chat`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return a.testChannels(cmd.Context(), args) },
	})
	return cmd
}

func (a *app) testChannels(ctx context.Context, names []string) error {
	config, err := a.Service().LoadConfigStrictly()
	if err != nil {
		return err
	}
	channels := slices.DeleteFunc(slices.Clone(config.Channels), func(c policies.Channel) bool { return len(names) > 0 && c.Name != names[0] })
	switch {
	case len(config.Channels) == 0:
		return cliutil.Usagef("the configuration has no notify block; see docs/guides/notifications.md")
	case len(channels) == 0:
		return cliutil.Usagef("the configuration has no notify block %q; omit the name to test all channels", names[0])
	}
	notes := make([]string, len(channels))
	errs := make([]error, len(channels))
	var tests sync.WaitGroup
	for i, channel := range channels { // a slow channel delays no other
		tests.Go(func() { notes[i], errs[i] = notify.Test(ctx, channel) })
	}
	tests.Wait()
	result := notifyTestResult{Schema: "mqhk.notify-test/v1", Sent: []string{}, Notes: map[string]string{}}
	for i, channel := range channels {
		if errs[i] != nil {
			continue
		}
		if notes[i] != "" {
			result.Notes[channel.Name] = notes[i]
		}
		a.Service().ClearAlarm(ctx, notify.AlarmName(channel.Name))
		result.Sent = append(result.Sent, channel.Name)
	}
	errs = append(errs, a.PrintText(result, func(out *cliutil.Text) {
		for _, name := range result.Sent {
			out.Printf("Sent a test message to %s.\n", name)
			if note := result.Notes[name]; note != "" {
				out.Printf("  %s\n", note)
			}
		}
	}))
	if err := errors.Join(errs...); err != nil {
		return cliutil.Failed(err)
	}
	return nil
}
