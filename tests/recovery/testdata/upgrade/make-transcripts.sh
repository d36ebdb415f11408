#!/usr/bin/env bash
# Makes transcripts-VERSION.tar.gz with a released mqhk: a transcript of each
# platform, and that version's plan for it. Never edit what it has written.
#
#   bash make-transcripts.sh /PATH/TO/PROGRAM
set -euo pipefail
program=$1
archive=$PWD/transcripts-$("$program" version | cut -d" " -f2).tar.gz
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
mqhk() { "$program" --state state "$@"; }

mqhk sim init QM1 --platform multiplatforms --pages 64 --primaries 20 --configure --no-sync
mqhk sim init ORDERS --threshold 256KiB --configure
mqhk sim init QSG1 --platform zos --members QM01,QM02 --backup-member QMBK --log-size 256KiB --configure
for target in QM1 ORDERS QSG1; do
  mqhk sim workload $target office
done
mqhk sim advance 3h
mqhk sim control -- rcdmqimg -m QM1 -t all '*'
mqhk sim cl ORDERS 'RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(ORDERS) DSPJRNDTA(*YES)'
mqhk sim mqsc QMBK 'BACKUP CFSTRUCT(*)'
mqhk sim advance 30m
mqhk sim mqsc QMBK 'BACKUP CFSTRUCT(*)'
mqhk sim advance 5m
mqhk run --policy conservative --target QSG1 || [ $? = 3 ] # it misses the note, which needs a run
mqhk note pageset-backup QSG1
for target in QM1 ORDERS QSG1; do
  mqhk target record --target $target -o $target.mqt
  mqhk plan --policy conservative --transcript $target.mqt >$target.txt
done
tar --owner=0 --group=0 --numeric-owner -cf - -- *.mqt *.txt | gzip -9n >"$archive"
