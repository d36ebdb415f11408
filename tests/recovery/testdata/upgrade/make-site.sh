#!/usr/bin/env bash
# Makes site-VERSION.tar.gz with a released mqhk. Never edit what it has written.
#
#   bash make-site.sh /PATH/TO/PROGRAM /PATH/TO/ITS/CHECKOUT
#
# The versions are these commits: 0.1.0 b8d4b5de, 0.2.0 b8362dd5, 0.3.0 0f2db2db, 0.4.0 aa0e2d13,
# 0.5.0 3b511e69, 0.6.0 1be7bd26 and 0.7.0 4c99502f. Each site comes from this script as it was in the
# commit that added the archive. Both 0.1.0 and 0.3.0 have used site-0.1.0-0.3.0.
set -euo pipefail
umask 077
program=$1
checkout=$2
mqhk() { "$program" "$@"; }
name=site-$(mqhk version | cut -d" " -f2)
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
  extends         = "fast-startup"
  mode            = "apply"
  recovery_window = "0s"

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

# A second site, on IBM i, whose ledger has the backup points of a recovery window.
make_window() (
  mkdir -p ibmi/mqhk.d
  cd ibmi
  cat >mqhk.d/policy.hcl <<'END'
policy "nightly" {
  extends = "conservative"
  mode    = "apply"

  task "journal" "receivers" {
    recovery_window = "3h"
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

  # List the receivers that this version keeps now and two hours later, and then undo these runs.
  cp -a . ../saved
  mqhk run --apply
  list_receivers >../saved/kept-now.txt
  mqhk sim advance 2h
  mqhk run --apply
  list_receivers >../saved/kept-later.txt
  cd ..
  rm -r ibmi
  mv saved ibmi
)

# A third site, with a promise of four hours. Its first extents are kept for a reported backup, and
# the later ones for the promise.
make_promises() (
  mkdir -p promises/mqhk.d
  cd promises
  cat >mqhk.d/policy.hcl <<'END'
policy "nightly" {
  extends         = "conservative"
  mode            = "apply"
  recovery_window = "4h"
}
END
  mqhk sim init QM2 --platform multiplatforms --pages 64 --primaries 20 --configure --no-sync
  mqhk run
  for hour in 1 2 3 4 5 6 7; do
    mqhk sim workload QM2 office
    mqhk sim advance 15m
    mqhk sim workload QM2 stop
    mqhk sim advance 45m
    mqhk sim control -- rcdmqimg -m QM2 -t all '*'
    mqhk run --apply
    [ $hour != 2 ] || mqhk note backup-done QM2 --started 2026-01-05T07:59:00Z
  done
  oldest_extent >kept-for-backup.txt

  # Find the oldest extent that this version keeps without the note, and then undo that run.
  cp -a . ../saved
  mqhk note end QM2 "$(mqhk note list | awk '/backup-done/ { print $1 }')"
  mqhk run --apply
  oldest_extent >../saved/kept-for-promise.txt
  cd ..
  rm -r promises
  mv saved promises
)

oldest_extent() { find estate -name 'S*.LOG' | sort | sed -n 1p; }
list_receivers() { find estate -name '*.JRNRCV' | sort; }

# A script, a locked plugin that speaks the protocol without the SDK, and the source of a Go plugin.
make_plugins() {
  mkdir queues.d plugins
  cp "$checkout/examples/dlq/check_dlq" "$fixtures/mqhk-plugin-dlq" plugins
  cat >queues.d/policy.hcl <<'END'
plugins {
  directory = "../plugins"
}

policy "queues" {
  task "dlq" "queues" {
    targets  = ["multiplatforms/*"]
    strategy = "conservative"
  }

  task "script" "dead-letters" {
    targets = ["multiplatforms/*"]

    config {
      command = ["check_dlq", "10"]
    }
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
make_window
make_promises
make_plugins

# The ledger has an open alarm whose cause has gone.
mv vault unmounted
mqhk archive verify && exit 1
mv unmounted vault

tar --owner=0 --group=0 --numeric-owner --sort=name -cf - -- * | gzip -9n >"$fixtures/$name.tar.gz"
