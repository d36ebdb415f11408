#!/usr/bin/env bash
# Makes postgresql-VERSION.tar.gz with a released mqhk: a site with a target of each platform, and a
# dump of its ledger. Never edit what that version has written.
#
#   bash make-postgresql.sh /PATH/TO/PROGRAM postgres://URL/OF/AN/EMPTY/DATABASE
set -euo pipefail
umask 077
program=$1
export LEDGER=$2
mqhk() { "$program" "$@"; }
version=$(mqhk version | cut -d" " -f2)
archive=$PWD/postgresql-$version.tar.gz

mkdir /tmp/mqhk-upgrade
trap 'rm -rf /tmp/mqhk-upgrade' EXIT
cd /tmp/mqhk-upgrade
export MQHK_STATE=state

mkdir mqhk.d
cat >mqhk.d/policy.hcl <<END
ledger {
  url = env("LEDGER")
}

store "vault" {
  kind            = "directory"
  path            = "../vault"
  same_filesystem = true
}

policy "extents" {
  extends         = "aggressive"
  mode            = "apply"
  targets         = ["QM1"]
  recovery_window = "0s"
}

policy "receivers" {
  extends = "conservative"
  mode    = "apply"
  targets = ["ORDERS"]

  task "journal" "receivers" {
    recovery_window = "2h"
  }
}

policy "structures" {
  extends = "conservative"
  mode    = "apply"
  targets = ["QSG1"]
}
END
mqhk sim init QM1 --platform multiplatforms --pages 64 --primaries 20 --configure --no-sync
mqhk sim init ORDERS --threshold 64KiB --configure
mqhk sim init QSG1 --platform zos --members QM01,QM02 --backup-member QMBK --log-size 256KiB --configure
mqhk sim workload ORDERS quiet
mqhk sim mqsc QMBK 'BACKUP CFSTRUCT(*)'
mqhk sim advance 5m
mqhk run || [ $? = 3 ] # it misses the note, which needs a run
mqhk note pageset-backup QSG1
mqhk run

# An apply on QM1 deletes, records media images, and deletes again.
for _ in 1 2 3 4; do
  mqhk sim workload QM1 office
  mqhk sim advance 15m
  mqhk sim control -- rcdmqimg -m QM1 -t all '*'
  mqhk sim advance 15m
  mqhk sim workload QM1 stop
  mqhk sim advance 30m
  mqhk sim cl ORDERS 'CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(*GEN)'
  mqhk sim cl ORDERS 'RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(ORDERS) DSPJRNDTA(*YES)'
  mqhk run --apply
done

# The agent adds its heartbeat.
timeout --preserve-status 3 "$program" agent

mqhk hold QM1 --reason 'case 4710'
mqhk hold lift "$(mqhk hold list | awk '/case 4710/ { print $1 }')"
mqhk hold QM1 --reason 'case 4711'
mqhk note data-backup ORDERS 'tape 12'
mqhk sim workload QM1 office
mqhk sim advance 20m
mqhk sim workload QM1 stop
mqhk sim workload ORDERS stop
mqhk history verify >verify.txt

# The test loads the dump into a schema of its own, without psql.
pg_dump --inserts --no-owner --no-privileges "$LEDGER" | sed -E '/^(\\|SELECT pg_catalog.set_config)/d; s/([ '\''])public\./\1/' >ledger.sql
tar --owner=0 --group=0 --numeric-owner --sort=name -cf - -- * | gzip -9n >"$archive"
