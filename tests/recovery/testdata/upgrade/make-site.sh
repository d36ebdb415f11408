#!/usr/bin/env bash
# Makes a site with released versions of mqhk. Never edit what a version has written.
#
#   bash make-site.sh PROGRAM [CHECKOUT]      makes site-VERSION.tar.gz
#   bash make-site.sh PROGRAM --then LATER    makes site-VERSION-LATER.tar.gz, which both have used
#
# All paths are absolute. Give the checkout only for the previous version, whose plugins must work.
# 0.1.0 is commit b8d4b5de, 0.2.0 is b8362dd5, and 0.3.0 is 0f2db2db.
set -euo pipefail
umask 077
program=$1
mqhk() { "$program" "$@"; }
version() { mqhk version | cut -d" " -f2; }
name=site-$(version)
fixtures=$PWD

# The store has the only copies of S0000000.LOG and S0000001.LOG, which a media recovery needs.
# A restart needs the log from S0000004.LOG.
make_queue_manager() {
  mkdir mqhk.d
  age-keygen -o mqhk.d/store.key
  cat >mqhk.d/policy.hcl <<'END'
store "vault" {
  kind                = "directory"
  path                = "../vault"
  same_filesystem     = true
  encryption_identity = file("store.key")
}

policy "nightly" {
  extends = "fast-startup"
  mode    = "apply"

  task "archive" "extents" {
    config {
      record_images = false
    }
  }
}
END
  mqhk sim init QM1 --platform multiplatforms --pages 64 --primaries 20 --configure --no-sync
  mqhk sim workload QM1 office
  mqhk sim advance 70m
  mqhk run
  mqhk run --apply
  mqhk sim advance 30m
  mqhk sim workload QM1 stop
  mqhk hold QM1 --segment S0000003.LOG --reason 'case 4711'
  mqhk note data-backup QM1 'tape 12'
  mqhk sim messages QM1 >messages.txt
}

# A second site, on IBM i, whose ledger has the history that the setting in $1 needs.
make_history() (
  mkdir -p ibmi/mqhk.d
  cd ibmi
  cat >mqhk.d/policy.hcl <<END
policy "nightly" {
  extends = "conservative"
  mode    = "apply"

  task "journal" "receivers" {
    $1 = "3h"
  }
}
END
  mqhk sim init ORDERS --threshold 64KiB --configure --no-sync
  mqhk sim workload ORDERS quiet
  mqhk run
  for _ in 1 2 3; do
    mqhk sim advance 1h
    mqhk sim cl ORDERS 'CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(*GEN)'
    mqhk sim cl ORDERS 'RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(ORDERS) DSPJRNDTA(*YES)'
    mqhk run --apply
  done
  mqhk sim workload ORDERS stop
  mqhk sim advance 30m
)

# A locked executable, and the source of a Go plugin.
make_plugins() {
  mkdir queues.d plugins
  cp "$1/examples/dlq/mqhk-plugin-dlq" plugins
  cat >queues.d/policy.hcl <<'END'
plugins {
  directory = "../plugins"
}

policy "queues" {
  task "dlq" "queues" {
    targets  = ["multiplatforms/*"]
    strategy = "conservative"
  }
}
END
  mqhk --config queues.d plugin lock dlq
  mqhk plugin new depths
  rm mqhk-plugin-depths/{go.*,README.md,.gitignore}
}

mkdir /tmp/mqhk-upgrade
trap 'rm -rf /tmp/mqhk-upgrade' EXIT
cd /tmp/mqhk-upgrade
export MQHK_STATE=state
make_queue_manager

case $(version) in
0.1.0) ;;
0.2.0) make_history min_age ;;
*) make_history recovery_window ;;
esac

if [ "${2:-}" = --then ]; then
  program=$3
  name=$name-$(version)
  mqhk run
  cp -a state state-before-apply
  mqhk run --apply
elif [ $# = 2 ]; then
  make_plugins "$2"

  # The ledger has an open alarm whose cause has gone.
  mv vault unmounted
  mqhk archive verify && exit 1
  mv unmounted vault
fi

tar --owner=0 --group=0 --numeric-owner --sort=name -cf - -- * | gzip -9n >"$fixtures/$name.tar.gz"
