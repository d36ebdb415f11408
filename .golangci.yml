# golangci-lint v2, pinned in tools/lint. Run it with
#   go tool -modfile=tools/lint/go.mod golangci-lint run
# and, because the example plugin is a separate module,
#   go -C examples/fdc tool -modfile=../../tools/lint/go.mod golangci-lint run
version: "2"

run:
  timeout: 30m

linters:
  default: none
  enable:
    # error handling
    - errcheck
    - errorlint
    - nilerr
    - nilnesserr
    # correctness
    - asciicheck
    - bidichk
    - bodyclose
    - contextcheck
    - copyloopvar
    - durationcheck
    - fatcontext
    - gocheckcompilerdirectives
    - gocritic
    - govet
    - ineffassign
    - noctx
    - predeclared
    - reassign
    - rowserrcheck
    - sqlclosecheck
    - staticcheck
    - unconvert
    - unparam
    - unused
    # package layers
    - depguard
    - forbidigo
    # readability
    - funlen
    - godox
    - misspell
    - nakedret
    - nestif
    - nolintlint
    - revive
    - sloglint
    - thelper
    - usetesting
  settings:
    depguard: # the layers in ARCHITECTURE.md
      rules:
        core:
          files: ["${config-path}/core/**"]
          deny:
            - {pkg: github.com/mqhk/mqhk/agent, desc: core is the lowest layer}
            - {pkg: github.com/mqhk/mqhk/plugins, desc: core is the lowest layer}
            - {pkg: github.com/mqhk/mqhk/policies, desc: core is the lowest layer}
            - {pkg: github.com/mqhk/mqhk/cmd/mqhk/internal/cli, desc: core is the lowest layer}
        retention-rule:
          files: ["${config-path}/core/recovery/**", "!$test"]
          list-mode: strict
          allow:
            - $gostd
            - github.com/mqhk/mqhk/core/finding
            - github.com/mqhk/mqhk/internal/humanize
        second-opinion:
          files: ["${config-path}/agent/internal/secondopinion/**", "!$test"]
          list-mode: strict
          allow:
            - $gostd
        guard:
          files: ["${config-path}/agent/run/internal/guard/**", "!$test"]
          deny:
            - {pkg: context, desc: the guard is pure}
            - {pkg: os, desc: the guard is pure}
            - {pkg: github.com/mqhk/mqhk/agent/connect, desc: the guard is pure}
            - {pkg: github.com/mqhk/mqhk/agent/ledger, desc: the guard is pure}
            - {pkg: github.com/mqhk/mqhk/agent/store, desc: the guard is pure}
            - {pkg: github.com/mqhk/mqhk/agent/run/operation, desc: the guard is pure}
        account:
          files: ["${config-path}/agent/run/internal/account/**", "!$test"]
          deny:
            - {pkg: context, desc: the account is pure}
            - {pkg: os, desc: the account is pure}
            - {pkg: github.com/mqhk/mqhk/agent/connect, desc: the account is pure}
            - {pkg: github.com/mqhk/mqhk/agent/ledger, desc: the account is pure}
            - {pkg: github.com/mqhk/mqhk/agent/run/operation, desc: the account is pure}
        runbook:
          files: ["${config-path}/core/runbook/**", "!$test"]
          list-mode: strict
          allow:
            - $gostd
            - github.com/mqhk/mqhk/core/format/bsds
            - github.com/mqhk/mqhk/internal/columns
            - github.com/mqhk/mqhk/internal/humanize
            - github.com/mqhk/mqhk/internal/lazyregexp
        formats:
          files: ["${config-path}/core/format/**", "!$test"]
          list-mode: strict
          allow:
            - $gostd
            - golang.org/x/text
            - github.com/mqhk/mqhk/core/format
            - github.com/mqhk/mqhk/internal/humanize
            - github.com/mqhk/mqhk/internal/lazyregexp
            - github.com/mqhk/mqhk/internal/textfile
        plugins-and-policies:
          files: ["${config-path}/plugins/**", "${config-path}/policies/**"]
          deny:
            - {pkg: github.com/mqhk/mqhk/agent, desc: plugins plan and only the agent acts}
            - {pkg: github.com/mqhk/mqhk/cmd/mqhk/internal/cli, desc: only cmd/mqhk imports the CLI}
        example-plugins: # what CHANGELOG.md calls stable: the SDK, and the packages whose types it uses
          files: ["${config-path}/examples/**", "!$test"]
          list-mode: strict
          allow:
            - $gostd
            - github.com/mqhk/mqhk/plugins/sdk
            - github.com/mqhk/mqhk/core/disk$
            - github.com/mqhk/mqhk/core/finding$
            - github.com/mqhk/mqhk/core/mq$
            - github.com/mqhk/mqhk/core/recovery$
            - github.com/mqhk/mqhk/core/space$
        agent:
          files: ["${config-path}/agent/**"]
          deny:
            - {pkg: github.com/mqhk/mqhk/cmd/mqhk/internal/cli, desc: only cmd/mqhk imports the CLI}
            - {pkg: github.com/spf13/cobra, desc: flags belong in cmd/mqhk/internal/cli}
        # Within agent, imports run one way: views, daemon, service, monitor, run, and then all others.
        views:
          files: ["${config-path}/agent/**", "!${config-path}/agent/report/**", "!${config-path}/agent/web/**", "!${config-path}/agent/metrics/**", "!${config-path}/agent/notify/**"]
          deny:
            - {pkg: github.com/mqhk/mqhk/agent/report, desc: only commands and views import a view}
            - {pkg: github.com/mqhk/mqhk/agent/web, desc: only commands and views import a view}
            - {pkg: github.com/mqhk/mqhk/agent/metrics, desc: only commands and views import a view}
            - {pkg: github.com/mqhk/mqhk/agent/notify, desc: only commands and views import a view}
        daemon:
          files: ["${config-path}/agent/**", "!${config-path}/agent/report/**", "!${config-path}/agent/web/**", "!${config-path}/agent/metrics/**", "!${config-path}/agent/notify/**", "!${config-path}/agent/daemon/**"]
          deny:
            - {pkg: github.com/mqhk/mqhk/agent/daemon, desc: only commands and views import the daemon}
        service:
          files: ["${config-path}/agent/**", "!${config-path}/agent/report/**", "!${config-path}/agent/web/**", "!${config-path}/agent/metrics/**", "!${config-path}/agent/notify/**", "!${config-path}/agent/daemon/**", "!${config-path}/agent/service/**"]
          deny:
            - {pkg: github.com/mqhk/mqhk/agent/service, desc: only the daemon and what is above it import the service}
        monitor:
          files: ["${config-path}/agent/**", "!${config-path}/agent/report/**", "!${config-path}/agent/web/**", "!${config-path}/agent/metrics/**", "!${config-path}/agent/notify/**", "!${config-path}/agent/daemon/**", "!${config-path}/agent/service/**", "!${config-path}/agent/monitor/**", "!${config-path}/agent/storeadmin/**", "!${config-path}/agent/history/**"]
          deny:
            - {pkg: github.com/mqhk/mqhk/agent/monitor, desc: only the service and what is above it import the monitor}
            - {pkg: github.com/mqhk/mqhk/agent/storeadmin, desc: it lies between the service and the run}
            - {pkg: github.com/mqhk/mqhk/agent/history, desc: it lies between the service and the run}
        run:
          files: ["${config-path}/agent/**", "!${config-path}/agent/report/**", "!${config-path}/agent/web/**", "!${config-path}/agent/metrics/**", "!${config-path}/agent/notify/**", "!${config-path}/agent/daemon/**", "!${config-path}/agent/service/**", "!${config-path}/agent/monitor/**", "!${config-path}/agent/storeadmin/**", "!${config-path}/agent/history/**", "!${config-path}/agent/run/**"]
          deny:
            - {pkg: github.com/mqhk/mqhk/agent/run, desc: only what is above the run imports it}
        records:
          files: ["${config-path}/agent/{history,metrics,monitor,notify,report,web}/**", "!$test"]
          deny:
            - {pkg: github.com/mqhk/mqhk/agent/run, desc: a view reads only the record}
        platforms:
          files: ["${config-path}/agent/**", "${config-path}/cmd/mqhk/internal/cli/*.go", "!${config-path}/agent/platform/**", "!${config-path}/agent/internal/drivers/**", "!$test"]
          deny:
            - {pkg: github.com/mqhk/mqhk/agent/platform/ibmidriver, desc: use platform.Driver}
            - {pkg: github.com/mqhk/mqhk/agent/platform/multidriver, desc: use platform.Driver}
            - {pkg: github.com/mqhk/mqhk/agent/platform/zosdriver, desc: use platform.Driver}
            - {pkg: github.com/mqhk/mqhk/core/observe/ibmi, desc: use platform.Driver}
            - {pkg: github.com/mqhk/mqhk/core/observe/multi, desc: use platform.Driver}
            - {pkg: github.com/mqhk/mqhk/core/observe/zos, desc: use platform.Driver}
        built-in-plugins: # see also TestAgentNamesNoPlugin in cmd/mqhk
          files: ["${config-path}/agent/**", "!$test"]
          list-mode: lax
          allow:
            - github.com/mqhk/mqhk/plugins/sdk
          deny:
            - {pkg: github.com/mqhk/mqhk/plugins, desc: the agent knows plugins only through the SDK}
        simulator:
          files: ["$all", "!$test", "!${config-path}/core/sim/**", "!${config-path}/agent/connect/simconn/**", "!${config-path}/cmd/mqhk/internal/**", "!${config-path}/tests/**", "!${config-path}/internal/**"]
          deny:
            - {pkg: github.com/mqhk/mqhk/core/sim, desc: reach the simulator through agent/connect/simconn}
        grpc:
          files: ["$all", "!${config-path}/plugins/sdk/serve/**", "!${config-path}/plugins/sdk/wire/**", "!${config-path}/agent/pluginhost/**"]
          deny:
            - {pkg: google.golang.org/grpc, desc: only for the plugin protocol}
            - {pkg: google.golang.org/protobuf, desc: only for the plugin protocol}
            - {pkg: github.com/hashicorp/go-plugin, desc: only for the plugin protocol}
        hcl:
          files: ["$all", "!${config-path}/policies/**", "!${config-path}/tests/**", "!${config-path}/internal/testutil/**", "!${config-path}/cmd/mqhk/internal/cli/**"]
          deny:
            - {pkg: github.com/hashicorp/hcl, desc: only for policies and the CLI}
            - {pkg: github.com/zclconf/go-cty, desc: only for policies and the CLI}
        web-server:
          files: ["$all", "!${config-path}/agent/web/**"]
          deny:
            - {pkg: github.com/prometheus/exporter-toolkit, desc: only for agent/web}
        ssh:
          files: ["$all", "!$test", "!${config-path}/agent/connect/**", "!${config-path}/core/sim/pasesim/**", "!${config-path}/internal/testutil/**"]
          deny:
            - {pkg: golang.org/x/crypto/ssh, desc: only for the transports in agent/connect}
            - {pkg: github.com/pkg/sftp, desc: only for the transports in agent/connect}
        mail:
          files: ["$all", "!${config-path}/agent/notify/**"]
          deny:
            - {pkg: github.com/wneessen/go-mail, desc: only for agent/notify}
        progress-bars:
          files: ["$all", "!${config-path}/cmd/mqhk/internal/cli/**"]
          deny:
            - {pkg: github.com/vbauerster/mpb, desc: report progress through internal/progress}
        prometheus:
          files: ["$all", "!${config-path}/agent/metrics/**"]
          deny:
            - {pkg: github.com/prometheus/client_golang, desc: only for agent/metrics}
        sqlite:
          files: ["$all", "!${config-path}/internal/sqlitedriver/**", "!${config-path}/tests/internal/harness/ledger_faults.go"]
          deny:
            - {pkg: modernc.org/sqlite, desc: use internal/sqlitedriver}
            - {pkg: github.com/ncruces/go-sqlite3, desc: use internal/sqlitedriver}
        sqlite-users:
          files: ["$all", "!$test", "!${config-path}/agent/ledger/**", "!${config-path}/core/sim/zossim/*.go"]
          deny:
            - {pkg: github.com/mqhk/mqhk/internal/sqlitedriver, desc: only for the ledger and the simulated Db2; plugins must not link SQLite}
        postgresql:
          files: ["$all", "!${config-path}/agent/ledger/internal/postgres/**", "!${config-path}/internal/testutil/pgtest/**"]
          deny:
            - {pkg: github.com/jackc/pgx, desc: only for agent/ledger/internal/postgres}
        stores:
          files: ["$all", "!$test", "!${config-path}/agent/store/**", "!${config-path}/tests/**", "!${config-path}/internal/testutil/**"]
          deny:
            - {pkg: github.com/minio/minio-go, desc: only for agent/store/s3store}
            - {pkg: filippo.io/age, desc: only for agent/store}
        test-only:
          files: ["!$test", "!${config-path}/internal/testutil/**", "!**/builtintest/**", "!${config-path}/tests/**"]
          deny:
            - {pkg: github.com/mqhk/mqhk/internal/testutil, desc: only for tests}
            - {pkg: pgregory.net/rapid, desc: only for tests}
            - {pkg: github.com/rogpeppe/go-internal, desc: only for tests}
            - {pkg: github.com/google/go-cmp, desc: only for tests}
            - {pkg: github.com/chromedp, desc: only for tests}
            - {pkg: github.com/emersion, desc: only for tests}
            - {pkg: go.uber.org/goleak, desc: only for tests}
    errcheck:
      exclude-functions:
        # Writes to memory cannot fail.
        - (*bytes.Buffer).Write
        - (*strings.Builder).WriteString
        - (*strings.Builder).WriteByte
        - (*strings.Builder).WriteRune
        - io.WriteString(*strings.Builder)
        - io.WriteString(*bytes.Buffer)
        - io.WriteString(hash.Hash)
        - io.WriteString(fmt.State)
        - (hash.Hash).Write
    forbidigo: # applies only to the folders named under exclusions
      analyze-types: true
      forbid:
        - pattern: ^mq\.(IBMi|Multiplatforms|ZOS)$
          msg: name no platform here; let platform.Driver supply the behaviour
        - pattern: ^connect\.(BatchRemoverOf|Writer\.(Remove|Migrate|MarkArchived))$
          msg: only the performer for segments removes them, with a guard.Permit
    funlen:
      lines: 80
      statements: 60
      ignore-comments: true
    gocritic:
      enabled-tags: [diagnostic, performance]
      enabled-checks: [initClause] # see also TestOneIdeaInEachStatement in cmd/mqhk
      disabled-checks:
        - hugeParam # domain types are passed by value on purpose
        - rangeValCopy
        - appendCombine
        - evalOrder
    godox:
      keywords: [TODO, FIXME, XXX, HACK] # file an issue instead
    govet:
      enable-all: true
      disable:
        - fieldalignment # fields are ordered for the reader
        - shadow # shadowing err and ok is idiomatic
    nakedret:
      max-func-lines: 0
    nestif:
      min-complexity: 6
    nolintlint:
      require-explanation: true
      require-specific: true
    revive:
      enable-all-rules: false
      rules:
        - name: blank-imports
        - name: context-as-argument
        - name: context-keys-type
        - name: dot-imports
        - name: early-return
        - name: error-naming
        - name: error-return
        - name: error-strings
        - name: errorf
        - name: exported
          arguments: [sayRepetitiveInsteadOfStutters, disableStutteringCheck]
        - name: file-length-limit
          arguments: [{max: 800}]
        - name: increment-decrement
        - name: indent-error-flow
        - name: package-comments
        - name: range
        - name: receiver-naming
        - name: redefines-builtin-id
        - name: superfluous-else
        - name: unexported-return
        - name: unreachable-code
        - name: unused-parameter
          arguments: [{allow-regex: "^_"}]
        - name: use-any
        - name: var-declaration
        - name: var-naming
          arguments: [[], [], [{skip-package-name-checks: true}]]
    sloglint:
      # Standard keys: policy, target, task, plugin, run, action, segment, dur, err.
      no-mixed-args: true
      static-msg: true
      no-raw-keys: false
      key-naming-case: snake
      forbidden-keys: [error, duration, queueManager, msg, level, time, source]
    staticcheck:
      checks: ["all", "-ST1000", "-ST1016", "-ST1020", "-ST1021", "-ST1022", "-QF*"] # QF: style suggestions
    thelper:
      test: {first: false, name: false, begin: false}
      fuzz: {first: false, name: false, begin: false}
      tb: {begin: false}
  exclusions:
    generated: strict
    presets:
      - std-error-handling # Close, Flush, Fprint and similar
    rules:
      - path: _test\.go|^tests/
        linters: [funlen, unparam, noctx, contextcheck, gocritic, errcheck, misspell]
      - path: _test\.go|^tests/
        linters: [revive]
        text: "exported|unused-parameter"
      - path-except: ^agent/(run|monitor|daemon)/
        linters: [forbidigo]
      - path: _test\.go
        linters: [forbidigo]
      - path: ^agent/run/internal/perform/segments\.go$
        linters: [forbidigo]
        text: guard\.Permit
      # age has deprecated X25519 keys in favour of post-quantum ones. Existing stores use X25519, so mqhk accepts and tests both.
      - linters: [staticcheck]
        text: 'SA1019: filippo\.io/age\.(ParseRecipients|GenerateX25519Identity) '
      - path: core/sim/zossim/db2_messages\.go # a simulated put or get cannot be canceled
        linters: [noctx, contextcheck]
      - path: ^agent/store/(directory|lock)\.go$ # a canceled write must still clean up; see timedFS
        linters: [contextcheck]

issues:
  max-issues-per-linter: 0
  max-same-issues: 0

formatters:
  enable:
    # Not gofumpt: it splits the rows of table-driven tests over several lines.
    - gofmt
  exclusions:
    generated: strict
