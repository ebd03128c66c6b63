# Linter configuration (golangci-lint v2, pinned in tools/lint).
# Run with `make lint`. The depguard rules are the import walls of the design:
# they keep what decides apart from what acts, so that each can be read, tested
# and replaced alone. internal/test/imports applies them to indirect imports too.
version: "2"

run:
  timeout: 15m
  modules-download-mode: readonly
  relative-path-mode: cfg

linters:
  default: none
  enable:
    - depguard
    - errcheck
    - errorlint
    - forbidigo
    - funlen
    - gochecknoglobals
    - gocritic
    - gocyclo
    - govet
    - ineffassign
    - lll
    - misspell
    - nolintlint
    - revive
    - sloglint
    - staticcheck
    - unused

  settings:
    depguard:
      rules:
        # --- walls between our own packages
        checks:
          files: ["${config-path}/checks/**"]
          deny:
            - {pkg: rhid/announce, desc: "checks does not know what a VIP or a route is; internal/daemon joins the two"}
            - {pkg: rhid/cluster, desc: "checks looks at servers, not at other hosts; internal/daemon joins the two"}
            - {pkg: rhid/services, desc: "a check says up or down; what follows from it is decided in services"}
            - {pkg: rhid/internal/config, desc: "checks is told its options; it never reads the configuration or the daemon"}
            - {pkg: rhid/internal/daemon, desc: "checks is told its options; it never reads the configuration or the daemon"}
        checks-is-told: # its tests use the bench
          files: ["${config-path}/checks/**", "!$test"]
          list-mode: lax
          allow: [rhid/internal/sys/async, rhid/internal/sys/beat, rhid/internal/sys/capture, rhid/internal/sys/conntrack, rhid/internal/sys/container,
            rhid/internal/sys/hostnet, rhid/internal/sys/ipaddr, rhid/internal/sys/ipvs, rhid/internal/sys/kerneltable, rhid/internal/sys/nlattr,
            rhid/internal/sys/owned, rhid/internal/sys/probemark, rhid/internal/sys/prose, rhid/internal/sys/rawsock, rhid/internal/sys/ruleset,
            rhid/internal/sys/secret, rhid/internal/sys/sockets, rhid/internal/sys/sysctl, rhid/internal/sys/textfile, rhid/internal/sys/times,
            rhid/internal/sys/vrf]
          deny:
            - {pkg: rhid/internal, desc: "checks is told its options; it never reads the configuration or the daemon"}
        checks-host:
          files: ["${config-path}/checks/host/**", "!$test"]
          deny:
            - {pkg: rhid/checks/probe, desc: "what looks at this host needs nothing of what asks others"}
            - {pkg: rhid/checks/haproxy, desc: "what looks at this host needs nothing of what asks others"}
        announce:
          files: ["${config-path}/announce/**"]
          deny:
            - {pkg: rhid/checks, desc: "announce does not know why a route is wanted; internal/daemon joins the two"}
            - {pkg: rhid/cluster, desc: "announce does not know why a route is wanted; internal/daemon joins the two"}
            - {pkg: rhid/services, desc: "announce is given the wanted set; it never decides"}
            - {pkg: rhid/internal/config, desc: "announce has its own settings, so that it can be used and tested without a file"}
            - {pkg: rhid/internal/daemon, desc: "the daemon owns announce, not the other way round"}
            - {pkg: rhid/internal/api/control, desc: "announce reports to the daemon only"}
        cluster:
          files: ["${config-path}/cluster/**"]
          list-mode: lax
          allow: [rhid/internal/sys/async, rhid/internal/sys/beat, rhid/internal/sys/prose, rhid/internal/sys/rawsock, rhid/internal/sys/state,
            rhid/internal/sys/textfile, rhid/internal/sys/times, rhid/internal/sys/vrf]
          deny:
            - {pkg: rhid/checks, desc: "cluster spreads what a node says of itself; it does not find out"}
            - {pkg: rhid/announce, desc: "cluster never decides or announces; internal/daemon joins the two"}
            - {pkg: rhid/internal, desc: "cluster has its own settings, so that it can be used and tested without a file"}
        services:
          files: ["${config-path}/services/**"]
          deny:
            - {pkg: rhid/announce, desc: "Decide is a pure function of its inputs; it never acts"}
            - {pkg: rhid/checks, desc: "Decide is given readiness; it never probes"}
            - {pkg: rhid/cluster, desc: "Decide is given a view; it never talks to other hosts"}
            - {pkg: rhid/internal, desc: "the service model knows neither the file nor the daemon"}
            - {pkg: net$, desc: "Decide does no I/O; net/netip is for addresses"}
            - {pkg: net/http, desc: "Decide does no I/O"}
            - {pkg: os, desc: "Decide does no I/O"}
            - {pkg: syscall, desc: "Decide does no I/O"}
        services-is-deterministic:
          files: ["${config-path}/services/**", "!$test"]
          deny:
            - {pkg: math/rand, desc: "the same view must give the same plan on every node"}
        config:
          files: ["${config-path}/internal/config/**", "!${config-path}/internal/config/model/**"]
          deny:
            - {pkg: rhid/announce, desc: "the configuration says what is wanted; internal/daemon turns it into announcers"}
            - {pkg: rhid/cluster, desc: "the configuration never touches the network"}
            - {pkg: rhid/internal/daemon, desc: "the daemon reads the configuration, not the other way round"}
            - {pkg: rhid/internal/api/control, desc: "the configuration never touches the network"}
            - {pkg: net/http, desc: "the configuration never touches the network"}
        model:
          files: ["${config-path}/internal/config/model/**"]
          deny:
            - {pkg: rhid/cluster, desc: "the model is a configuration as one node runs it; what others say is state"}
            - {pkg: rhid/internal/api/control, desc: "the model holds no state and reports nothing; internal/monitoring/report does"}
            - {pkg: rhid/internal/daemon, desc: "the daemon runs a model, not the other way round"}
            - {pkg: rhid/internal/monitoring/report, desc: "the model holds no state and reports nothing; internal/monitoring/report does"}
        failover:
          files: ["${config-path}/internal/failover/**", "!$test"]
          deny:
            - {pkg: rhid/announce/, desc: "the engine imports no backend; internal/daemon turns their state into events"}
            - {pkg: rhid/internal/monitoring/report, desc: "report reads the engine's state, not the other way round"}
            - {pkg: rhid/internal/sys/state, desc: "the engine does no I/O; it returns effects"}
            - {pkg: net$, desc: "the engine does no I/O; it returns effects"}
            - {pkg: os, desc: "the engine does no I/O; it returns effects"}
            - {pkg: sync, desc: "the engine runs in its caller's goroutine"}
            - {pkg: math/rand, desc: "the same events must give the same effects"}
        handover:
          files: ["${config-path}/internal/failover/handover/**", "!$test"]
          list-mode: lax
          allow: [rhid/internal/failover/timing, rhid/internal/failover/rank, rhid/internal/sys] # sys comes with the gossip types
          deny:
            - {pkg: rhid/internal, desc: "the next state depends on the input alone"}
        downtime:
          files: ["${config-path}/internal/failover/downtime/**"]
          list-mode: lax
          allow: [rhid/internal/failover/delivery, rhid/internal/failover/flowloss, rhid/internal/failover/observed,
            rhid/internal/failover/override, rhid/internal/failover/status, rhid/internal/failover/timing, rhid/internal/failover/view]
          deny:
            - {pkg: rhid/internal/failover, desc: "the account reads what was observed, so that no rule about moves can silence a page"}
        report:
          files: ["${config-path}/internal/monitoring/report/**"]
          deny:
            - {pkg: rhid/internal/daemon, desc: "report says what a snapshot holds; it never asks the loop"}
            - {pkg: log/slog, desc: "report makes sentences; the daemon's journal writes them"}
            - {pkg: os, desc: "report is pure: the same snapshot gives the same words"}
        journal:
          files: ["${config-path}/internal/monitoring/audit/journal/**"]
          deny:
            - {pkg: rhid/internal/daemon, desc: "the journal is given events, and can be read without a daemon"}
            - {pkg: rhid/internal/config, desc: "the journal is told its bounds, and can be read without a configuration"}
            - {pkg: rhid/cluster, desc: "internal/monitoring/audit/replication brings what other nodes say"}
        recording:
          files: ["${config-path}/internal/monitoring/audit/recording/**"]
          deny:
            - {pkg: rhid/internal/monitoring/audit/replication, desc: "a node records the same, whether or not it has peers"}
        replication:
          files: ["${config-path}/internal/monitoring/audit/replication/**"]
          deny:
            - {pkg: rhid/internal/monitoring/audit/recording, desc: "records are copied as they are, whatever wrote them"}
        notify:
          files: ["${config-path}/internal/monitoring/audit/notify/**"]
          deny:
            - {pkg: rhid/internal/daemon, desc: "what is told is in the journal"}
            - {pkg: rhid/cluster, desc: "internal/daemon says which host tells"}
        alarm:
          files: ["${config-path}/internal/api/alarm/**", "!$test"]
          deny:
            - {pkg: rhid/, desc: "every package may read the catalogue, so it knows none of them"}
            - {pkg: net, desc: "the catalogue does no I/O"}
            - {pkg: os, desc: "the catalogue does no I/O"}
        api:
          files: ["${config-path}/internal/api/**", "!$test"]
          deny:
            - {pkg: rhid/internal/failover, desc: "the API's types lie below the engine, which imports them"}
            - {pkg: rhid/internal/monitoring/report, desc: "the reports lie above the engine, and fill the API's types"}
        control:
          files: ["${config-path}/internal/api/control/**", "!$test"]
          deny:
            - {pkg: rhid/internal/api/controlhttp, desc: "the engine imports these types, so they come without a server or a client"}
        controlhttp:
          files: ["${config-path}/internal/api/controlhttp/**"]
          deny:
            - {pkg: rhid/internal/daemon, desc: "controlhttp holds no state and knows no daemon; it asks through an interface of its own"}
        web:
          files: ["${config-path}/internal/monitoring/web/**", "!$test"]
          deny:
            - {pkg: rhid/internal/daemon, desc: "web holds no state and knows no daemon; it asks through an interface of its own"}
            - {pkg: rhid/internal/config, desc: "web is told who may ask; internal/daemon reads that from the files"}
        setup:
          files: ["${config-path}/internal/operate/setup/**"]
          deny:
            - {pkg: rhid/internal/cli, desc: "setup returns the text of files; flags, prompts and output belong to the commands"}
        daemon-is-on-top:
          files: ["!${config-path}/cmd/**", "!${config-path}/internal/cli/*.go", "!${config-path}/internal/daemon/**", "!${config-path}/internal/test/**", "!$test"]
          deny:
            - {pkg: rhid/internal/daemon, desc: "only commands start a daemon"}
        rigs-are-for-tests:
          files: ["!${config-path}/internal/test/**", "!$test"]
          deny:
            - {pkg: rhid/internal/test, desc: "test rigs make network namespaces and start routers; they must not be in the binary"}
        one-firewall-reader:
          files: ["!${config-path}/internal/sys/**", "!$test"]
          deny:
            - {pkg: rhid/internal/sys/ruleset, desc: "ask internal/sys/hostnet, which leaves out rhid's own tables"}
        owned:
          files: ["${config-path}/internal/sys/owned/**"]
          deny:
            - {pkg: rhid/, desc: "every feature takes its names from this list, so it knows none of them"}
        hostnet:
          files: ["${config-path}/internal/sys/hostnet/**"]
          list-mode: lax
          allow: [rhid/internal/sys]
          deny:
            - {pkg: rhid/, desc: "hostnet describes the host to every feature, so it knows none of them"}
        # --- walls around libraries
        gobgp:
          files: ["!${config-path}/announce/bgp/**"]
          deny:
            - {pkg: github.com/osrg/gobgp, desc: "its traps are dealt with in one place: announce/bgp"}
        netlink:
          files: ["!${config-path}/announce/kernel/**", "!${config-path}/announce/forward/**", "!${config-path}/checks/host/**", "!${config-path}/checks/tcpwatch/**", "!${config-path}/internal/observe/pathprobe/**", "!${config-path}/internal/observe/standbyprobe/**", "!${config-path}/announce/gateways/**", "!${config-path}/internal/sys/conntrack/**", "!${config-path}/internal/sys/hostnet/**", "!${config-path}/internal/sys/kerneltable/**", "!${config-path}/internal/sys/nft/**", "!${config-path}/internal/sys/nlattr/**", "!${config-path}/internal/sys/ruleset/**", "!${config-path}/internal/sys/sockets/**", "!${config-path}/internal/sys/vrf/**", "!${config-path}/internal/operate/rollout/rehearsal/**", "!${config-path}/internal/operate/doctor/**", "!${config-path}/internal/daemon/shadow/host.go", "!${config-path}/internal/cli/demo/namespaces.go", "!${config-path}/internal/test/**"]
          deny:
            - {pkg: github.com/vishvananda/netlink, desc: "the kernel's tables are changed in one place, announce/kernel (and by the bench), and looked at by checks/host, internal/operate/doctor and internal/daemon/shadow"}
            - {pkg: github.com/vishvananda/netns, desc: "the kernel's tables are changed in one place: announce/kernel (and by the bench)"}
        yaml:
          files: ["!${config-path}/internal/config/*.go", "!${config-path}/internal/config/strict/**", "!${config-path}/internal/test/compat/**", "!${config-path}/internal/test/imports/**"]
          deny:
            - {pkg: github.com/goccy/go-yaml, desc: "YAML is read in one place, strictly and with positions: internal/config"}
            - {pkg: go.yaml.in/yaml, desc: "YAML is read in one place, strictly and with positions: internal/config"}
            - {pkg: gopkg.in/yaml, desc: "YAML is read in one place, strictly and with positions: internal/config"}
            - {pkg: sigs.k8s.io/yaml, desc: "YAML is read in one place, strictly and with positions: internal/config"}
        gosnmp:
          files: ["!${config-path}/internal/monitoring/audit/notify/**", "!${config-path}/checks/probe/**"]
          deny:
            - {pkg: github.com/gosnmp/gosnmp, desc: "only notifications and the utilisation check speak SNMP"}
        memberlist:
          files: ["!${config-path}/cluster/**", "!${config-path}/internal/daemon/backends.go"]
          deny:
            - {pkg: github.com/hashicorp/memberlist, desc: "its traps are dealt with in one place: cluster"}
        prometheus:
          files: ["!${config-path}/internal/monitoring/web/**"]
          deny:
            - {pkg: github.com/prometheus, desc: "metrics are made of a snapshot at each scrape, in internal/monitoring/web; nothing else counts for them"}
        cobra:
          files: ["!${config-path}/internal/cli/*.go"]
          deny:
            - {pkg: github.com/spf13/cobra, desc: "flags and exit statuses belong to the commands"}
        everywhere:
          files: [$all]
          deny:
            - {pkg: log$, desc: "log/slog, with fixed messages and keys"}
            - {pkg: github.com/sirupsen/logrus, desc: "log/slog, with fixed messages and keys"}
            - {pkg: io/ioutil, desc: "os and io have all of it"}
            - {pkg: math/rand$, desc: "math/rand/v2"}
            - {pkg: github.com/stretchr/testify, desc: "plain tests with go-cmp"}
            - {pkg: unsafe, desc: "not needed in this program"}

    errcheck:
      exclude-functions:
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
        - fmt.Print
        - fmt.Printf
        - fmt.Println

    forbidigo:
      analyze-types: true
      forbid:
        - pattern: ^time\.Sleep$
          msg: "a sleep cannot be cancelled; select on a timer and the context, and use testing/synctest in unit tests"
        - pattern: ^testing\.(T|B|F|common|TB)\.(Skip|Skipf|SkipNow)$
          msg: "a test that cannot run fails"
        - pattern: ^(fmt\.Print(|f|ln)|print|println)$
          msg: "commands write to their own output, everything else logs"
        - pattern: ^os\.Exit$
          msg: "only main ends the process; return an error"
        - pattern: ^time\.(Now|Since|Until|After|AfterFunc|NewTimer|NewTicker|Tick)$
          msg: "the decision has no clock: the time is one of its inputs"
        - pattern: ^net\.(Dial.*|Listen.*|Lookup.*|Interface.*|Dialer.*|Resolve.*)$
          msg: "the configuration and the decision never touch the network"
        - pattern: ^m?rand\.(N|Int.*|Uint.*|(Exp|Norm)?Float(32|64)|Perm|Shuffle)$
          pkg: ^math/rand
          msg: "unseeded randomness makes a test's result differ between runs; take a seeded source as an input"
        - pattern: ^(maphash\.MakeSeed|quick\.Check.*)$
          msg: "unseeded randomness makes a test's result differ between runs; take a seeded source as an input"
        - pattern: ^(os|syscall|unix)\.Getpid$
          msg: "the process id differs between runs; derive no behaviour from it"

    funlen:
      lines: 70
      statements: 50
      ignore-comments: true

    gocritic:
      # Besides the stable default set.
      enabled-checks: [appendCombine, badLock, badRegexp, badSorting, boolExprSimplify, deferInLoop, dupImport, emptyFallthrough, emptyStringTest, nilValReturn, sortSlice, sqlQuery, truncateCmp, uncheckedInlineErr, weakCond, yodaStyleExpr]
      disabled-checks: [ifElseChain]

    gocyclo:
      min-complexity: 20

    govet:
      enable: [nilness, unusedwrite]

    lll:
      line-length: 140
      tab-width: 1

    misspell:
      locale: UK
      mode: restricted # identifiers are often other people's: gobgp says Neighbor

    nolintlint:
      allow-unused: true # a directive may also say why an error is of no interest
      require-explanation: true
      require-specific: true

    revive:
      rules:
        - {name: blank-imports}
        - {name: context-as-argument}
        - {name: context-keys-type}
        - {name: dot-imports}
        - {name: error-naming}
        - {name: error-return}
        - {name: error-strings}
        - {name: errorf}
        - {name: exported, arguments: [disableStutteringCheck]}
        - {name: file-length-limit, arguments: [{max: 800}]}
        - {name: increment-decrement}
        - {name: indent-error-flow}
        - {name: package-comments}
        - {name: range}
        - {name: receiver-naming}
        - {name: redefines-builtin-id}
        - {name: superfluous-else}
        - {name: unexported-return}
        - {name: unreachable-code}
        - {name: var-declaration}

    sloglint:
      static-msg: true
      key-naming-case: snake
      forbidden-keys: [time, level, msg, source]

    staticcheck:
      # The default set without quick fixes, which are a matter of taste.
      checks: [all, -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022, -QF*]

  exclusions:
    generated: strict
    paths:
      - ^tools/
    rules:
      # Tests may be long, and keep tables and flags of their own.
      - path: _test\.go$
        linters: [funlen, gochecknoglobals, gocyclo]
      - path: _test\.go$
        linters: [revive]
        text: file-length-limit
      # Waiting for real routers takes real time: integration tests, the test bench, measuring. The simulator sleeps in virtual time only.
      - path: (integration_test\.go$|^internal/test/(lab|banklab|hostlab|e2e|perf|sim)/)
        linters: [forbidigo]
        text: time.Sleep
      # Commands and the bench's own command print and exit.
      - path: ^(cmd/|internal/test/lab/cmd/|internal/test/mutate/)
        linters: [forbidigo]
        text: (commands write to their own output|only main ends the process)
      - path: _test\.go$
        linters: [forbidigo]
        text: (commands write to their own output|only main ends the process)
      # No clock: only the decision, and not its tests.
      - path-except: ^(services|internal/failover)/
        linters: [forbidigo]
        text: the decision has no clock
      - path: _test\.go$
        linters: [forbidigo]
        text: the decision has no clock
      # Closing what was read from, or is given up on, has nothing left to say.
      # Files that were written are synced or closed with their error by name.
      - linters: [errcheck]
        text: '\.Close` is not checked'
      - path-except: ^(services/|internal/config/(strict/|[^/]+$))
        linters: [forbidigo]
        text: never touch the network
      # Unseeded values that tests do not depend on: nonces and identifiers, free ports and addresses,
      # jitter that is tested against its bounds, and the keys of hash tables that others can fill.
      - path: ^(announce/forward/(tables|selftest|selftest_inbound)|checks/probe/(dns|iso8583)|cluster/(request|internal/replication/sync)|internal/observe/pathprobe/(flow|fresh_flows|prober|sample|service))\.go$
        linters: [forbidigo]
        text: unseeded randomness
      - path: ^(announce/bfd/socket|internal/cli/demo/loopback|internal/test/compat/cluster_test)\.go$
        linters: [forbidigo]
        text: unseeded randomness
      - path: ^(announce/bfd/speaker|announce/bgp/timers|checks/schedule)\.go$
        linters: [forbidigo]
        text: unseeded randomness
      - path: ^internal/(observe/clientwatch/(tap|tracker)|dns/latency/tracker(_test)?|dns/server/ratelimit|daemon/shadow/host)\.go$
        linters: [forbidigo]
        text: unseeded randomness
      # The process id as a name, or to recognise the main thread.
      - path: (_test\.go$|^internal/test/|^checks/host/execgroup\.go$|^internal/monitoring/audit/notify/syslog\.go$)
        linters: [forbidigo]
        text: the process id differs
      # A table filled in where it stands is data, not state. An empty map or
      # slice would be filled later, and stays forbidden.
      - linters: [gochecknoglobals]
        source: '^(var )?\s*\w+\s+=\s(map)?\[.*\{(.*[^{}].*\}|\s*(//.*)?)$'

formatters:
  enable: [gofmt, goimports]
  settings:
    goimports:
      local-prefixes: [rhid]
  exclusions:
    paths: [^tools/]

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
  uniq-by-line: false
