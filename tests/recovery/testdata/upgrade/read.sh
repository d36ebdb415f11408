#!/bin/sh
# Runs the commands that only read the ledger, and leaves out what depends on the time of the call.
for command in 'history verify' 'history --format json' 'history deletions' 'hold list' 'note list' \
  'archive adopt' 'configuration list QM1' 'status --verbose' 'plan'; do
  # shellcheck disable=SC2086 # the command has several words
  mqhk $command 2>&1
  echo "$command: exit status $?"
done | sed -E 's/[0-9][0-9dhms]* ago//g; s/ +/ /g'
