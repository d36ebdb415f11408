package service

import (
	"fmt"
	"log/slog"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/zosmf"
	"github.com/mqhk/mqhk/core/collector"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
	"github.com/mqhk/mqhk/policies"
)

const zosmfKind = "zosmf"

func zosmfSchema() schema.Schema {
	return schema.Schema{
		Doc: "z/OS, beside `mqweb`: jobs and console messages through z/OSMF. `timeout` also limits how long a job may wait to start.",
		Fields: append(restFields("https://host:443"),
			schema.Field{Name: "job_card", Kind: schema.String, Default: zosmf.DefaultJobCard, Doc: "Parameters of the JOB statement. MSGCLASS must be a held output class."},
			schema.Field{Name: "hlq", Kind: schema.String, Default: collector.DefaultLibraries, Doc: "Prefix of the libraries SCSQANLE and SCSQAUTH."},
			schema.Field{Name: "bsds", Kind: schema.Strings, Doc: "Bootstrap data sets, each as `MEMBER=NAME` or a name with one `*` in place of the member. Needed to delete archive logs."},
			schema.Field{Name: "systems", Kind: schema.Strings, Doc: "The system on which each member runs, as `MEMBER=SYSTEM`. CSQJU004 runs there (default any system)."},
			schema.Field{Name: "log_range", Kind: schema.Duration, Default: 24 * time.Hour, Min: int64(time.Minute), Max: int64(30 * 24 * time.Hour), Doc: "How far back console messages are read."},
		),
	}
}

// withZOSMF adds the target's connection "zosmf", if it has one, to its transport for MQSC.
func (t *transports) withZOSMF(target policies.Target, mqsc connect.SubmitTransport, log *slog.Logger) (connect.SubmitTransport, error) {
	if target.ZOSMF == nil {
		return mqsc, nil
	}
	settings, err := policies.DecodeConfig(target.ZOSMF.Settings, zosmfSchema())
	if err != nil {
		return nil, err
	}
	client, err := t.restClient(target.ZOSMF, settings)
	if err != nil {
		return nil, err
	}
	system, err := zosmf.New(client, target.Target, zosmf.Settings{
		JobCard: settings.String("job_card"), Libraries: settings.String("hlq"),
		BSDS: settings.Strings("bsds"), Systems: settings.Strings("systems"), LogRange: settings.Duration("log_range"),
	}, log)
	if err != nil {
		return nil, fmt.Errorf("%s: connection %q: %w", target.ZOSMF.At, zosmfKind, err)
	}
	return connect.Combine(mqsc, system), nil
}
