package cli

import (
	"fmt"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/local"
	"github.com/mqhk/mqhk/agent/connect/replay"
	simconn "github.com/mqhk/mqhk/agent/connect/sim"
	"github.com/mqhk/mqhk/agent/platform/drivers"
	"github.com/mqhk/mqhk/agent/platform/multi"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/plugins/schema"
	"github.com/mqhk/mqhk/policies"
)

// The kinds of connection.
const (
	transcriptConnection = "transcript" // answers that were recorded
	simConnection        = "sim"        // a queue manager of a simulated estate
	localConnection      = "local"      // a queue manager of this machine
)

// connections gives what a connection block may hold, by kind.
func connections() map[string]schema.Schema {
	return map[string]schema.Schema{
		transcriptConnection: {Doc: "Answers from a recorded transcript.", Fields: []schema.Field{
			{Name: "path", Kind: schema.String, Required: true, Doc: "The transcript, from the directory of the configuration file."},
			{Name: "max_age", Kind: schema.Duration, Min: int64(time.Minute), Max: int64(366 * 24 * time.Hour), Doc: "How old its answers may be, by its CLOCK; on older ones every task fails (default any age)."},
		}},
		simConnection: {Doc: "A queue manager or queue-sharing group of a simulated estate, by its own name.", Fields: []schema.Field{
			{Name: "estate", Kind: schema.String, Required: true, Doc: "The folder of the estate, from the directory of the configuration file."},
			{Name: "user", Kind: schema.String, Doc: "On IBM i the user profile that asks and gives commands (default QMQM, who may do everything)."},
		}},
		localConnection: {Doc: "A queue manager of this machine (Multiplatforms), as the user who runs mqhk.", Fields: []schema.Field{
			{Name: "prefix", Kind: schema.Strings, Doc: "What is put in front of every command, for a container: [\"docker\", \"exec\", \"-i\", \"NAME\"]. Files are read and changed through it too."},
			{Name: "bin", Kind: schema.String, Doc: "The folder of runmqsc and the other commands (default that of PATH, else /opt/mqm/bin)."},
			{Name: "data", Kind: schema.String, Doc: "The folder of mqs.ini (default /var/mqm)."},
			{Name: "timeout", Kind: schema.Duration, Default: time.Minute, Min: int64(time.Second), Max: int64(time.Hour), Doc: "How long a question may take."},
		}},
	}
}

// way is how a target is reached.
type way struct {
	dialer   connect.Dialer
	estate   string // the folder of its simulated estate; empty: it is in none
	recorded bool   // a transcript
	hosted   bool   // the host answers beside it: a transcript may say itself what the host knew
}

// dial gives the way to a target. The kinds are those of [connections]; others
// the reader of the configuration has refused.
func dial(t mq.Target, c *policies.Connection, estates *simconn.Estates) (way, error) {
	settings, err := policies.DecodeConfig(c.Settings, connections()[c.Kind])
	if err != nil {
		return way{}, err
	}
	switch c.Kind {
	case simConnection:
		return simulate(t, within(c.Settings.Dir(), settings.String("estate")), settings.String("user"), estates)
	case localConnection:
		return way{dialer: multi.Dial(local.New(local.Settings{
			Prefix: settings.Strings("prefix"), Bin: settings.String("bin"),
			DataRoot: settings.String("data"), Timeout: settings.Duration("timeout"),
		}))}, nil
	default:
		recorded, err := transcript.Open(within(c.Settings.Dir(), settings.String("path")))
		if err != nil {
			return way{}, err
		}
		boundGarbage()
		by := besideHost(t, recorded)
		if most := settings.Duration("max_age"); most > 0 {
			written, _ := recorded.Clock(t.Name)
			by.dialer = replay.WithMaxAge(by.dialer, written, most)
		}
		return by, nil
	}
}

// besideHost gives the way to a target by a transcript beside which the holds and notes
// of this host count. A real z/OS system is reached only by transcripts, so there
// the host answers for earlier runs too, unless the transcript does.
func besideHost(t mq.Target, recorded *transcript.Transcript) way {
	hosted := t.Platform == mq.ZOS && !recorded.SaysHost()
	return way{dialer: replay.Dial(recorded), recorded: true, hosted: hosted}
}

// simulate returns the connection to a target in a simulated estate.
func simulate(t mq.Target, dir, user string, estates *simconn.Estates) (way, error) {
	if user != "" && !drivers.For(t).Info().UserProfiles {
		return way{}, fmt.Errorf("%s: a user is for IBM i: on other platforms the user who runs mqhk asks", t)
	}
	dialer, err := drivers.Dial(t, estates.Transport(dir, t.Name))
	if err != nil {
		return way{}, err
	}
	return way{dialer: connect.As(dialer, user), estate: dir}, nil
}
