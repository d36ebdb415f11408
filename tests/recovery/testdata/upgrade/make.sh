#!/usr/bin/env bash
# Records how site.tar.gz was made. Never regenerate it: add a migration.
#
#   bash make.sh MQHK-0.1.0 CHECKOUT-OF-0.1.0
#
# Both arguments are absolute paths, and belong to commit b8d4b5de.
set -euo pipefail
umask 077
program=$1
checkout=$2
archive=$PWD/site.tar.gz
mqhk() { "$program" "$@"; }

mkdir /tmp/mqhk-upgrade
trap 'rm -rf /tmp/mqhk-upgrade' EXIT
cd /tmp/mqhk-upgrade
mkdir mqhk.d queues.d plugins
export MQHK_STATE=$PWD/state

# The store has the only copies of extents that a media recovery needs.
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

  task "archive" "extents" {
    config {
      record_images = false
    }
  }
}
END
mqhk sim init QM1 --platform multiplatforms --pages 64 --primaries 20 --configure --no-sync
mqhk sim workload QM1 office
mqhk sim advance 2h
mqhk run
mqhk run --apply
mqhk sim advance 1h
mqhk sim workload QM1 stop
mqhk hold QM1 --segment S0000008.LOG --reason 'case 4711'
mqhk note data-backup QM1 'tape 12'
mqhk sim messages QM1 >messages.txt

# A locked executable, and the source of a Go plugin.
cp "$checkout/examples/dlq/mqhk-plugin-dlq" plugins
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

tar --owner=0 --group=0 --numeric-owner --sort=name -cf - -- * | gzip -9n >"$archive"
