#!/usr/bin/env bash
# Makes site-VERSION.tar.gz with a released version. Never regenerate one: add a migration.
#
#   bash make-site.sh PROGRAM CHECKOUT
#
# Both arguments are absolute paths. 0.1.0 is commit b8d4b5de, and 0.2.0 is b8362dd5.
set -euo pipefail
umask 077
program=$1
checkout=$2
version=$("$program" version | cut -d" " -f2)
archive=$PWD/site-$version.tar.gz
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
[ "$version" = 0.1.0 ] || sed -i '/extends/a\  mode    = "apply"' mqhk.d/policy.hcl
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

if [ "$version" != 0.1.0 ]; then
  # The ledger has an open alarm whose cause has gone.
  mv vault unmounted
  mqhk archive verify && exit 1
  mv unmounted vault

  # A second site, on IBM i, whose ledger has the history that min_age needs.
  mkdir -p ibmi/mqhk.d
  cd ibmi
  MQHK_STATE=$PWD/state
  cat >mqhk.d/policy.hcl <<'END'
policy "nightly" {
  extends = "conservative"
  mode    = "apply"

  task "journal" "receivers" {
    min_age = "3h"
  }
}
END
  mqhk sim init ORDERS --threshold 128KiB --configure --no-sync
  mqhk sim workload ORDERS office
  mqhk run
  for _ in 1 2 3; do
    mqhk sim advance 1h
    mqhk run --apply
  done
  mqhk sim workload ORDERS stop
  mqhk sim advance 90m
  mqhk plan >plan.txt
  cd ..
fi

tar --owner=0 --group=0 --numeric-owner --sort=name -cf - -- * | gzip -9n >"$archive"
