package simcmd

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/sim/server"
	"github.com/mqhk/mqhk/internal/acl"
	"github.com/mqhk/mqhk/internal/shell"
	"github.com/mqhk/mqhk/internal/textfile"
)

func (a *app) serveCommand() *cobra.Command {
	var opts server.Options
	var passwordFile string
	cmd := &cobra.Command{
		Use:   "serve --user NAME --password-file FILE",
		Short: "Serve the estate over HTTPS as the MQ REST API (mqweb) and z/OSMF",
		Long: `Serve the estate until interrupted, and log one line for each request. The first
start creates a certificate authority (CA) in the estate. Other sim commands work
while the server runs.

One second after a request starts BACKUP CFSTRUCT, the server advances the clock
minute by minute until the backup is due to end.`,
		Example: `  mqhk sim serve --listen 127.0.0.1:9443 --user mqadmin --password-file password.txt`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if opts.User == "" || passwordFile == "" {
				return cliutil.Usagef("specify --user and --password-file; clients log in with them")
			}
			password, err := textfile.Read(passwordFile)
			if err != nil {
				return cliutil.Usagef("--password-file: %w; specify a file that contains the password", err)
			}
			if err := acl.CheckPrivate(passwordFile); err != nil {
				return cliutil.Usagef("--password-file: %w", err)
			}
			opts.Password = strings.TrimRight(string(password), "\r\n")
			if opts.Password == "" {
				return cliutil.Usagef("--password-file: %s is empty; write the password to it", passwordFile)
			}
			a.SetStopsBySignal()
			a.ExtendGrace(time.Minute) // a running command must end before the process does
			opts.Estate = a.dir
			opts.Log = a.Log
			s, err := server.Listen(cmd.Context(), opts)
			if errors.As(err, new(*net.OpError)) {
				return cliutil.Usagef("--listen: %w; specify a free HOST:PORT of this machine", err)
			}
			if err == nil {
				banner := fmt.Sprintf(serveBanner, a.dir, s.URL, absPath(s.CAFile), opts.User, absPath(passwordFile))
				// By default, only connections of kind "sim" may use the simulator's ledger.
				if dir, ok := a.Service().SimulatorStateDir(); ok {
					word, _ := shell.Word(dir)
					banner += fmt.Sprintf(stateHint, word)
				}
				err = a.Print(banner)
			}
			if err == nil {
				err = s.Serve(cmd.Context())
			}
			return withExitCode(err)
		},
	}
	cmd.Flags().StringVar(&opts.Listen, "listen", "127.0.0.1:9443", "`HOST:PORT` to listen on")
	cmd.Flags().StringVar(&opts.User, "user", "", "`NAME` with which clients log in")
	cmd.Flags().StringVar(&passwordFile, "password-file", "", "`FILE` that contains the user's password")
	return cmd
}

const serveBanner = `Serving %[1]s at %[2]s. Press Ctrl+C to stop.
CA certificate: %[3]s

To reach a z/OS target through this server, replace its connection with:

connection "mqweb" {
  url      = %[2]q
  user     = %[4]q
  password = file(%[5]q)
  ca_file  = %[3]q
}

connection "zosmf" {
  url      = %[2]q
  user     = %[4]q
  password = file(%[5]q)
  ca_file  = %[3]q
  bsds     = ["MQ.*.BSDS01"]
}
`

const stateHint = `
Then add --state to each command, because mqhk cannot tell this server from a real one:

  mqhk plan --state %s
`
