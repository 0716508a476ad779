#!/bin/sh
# Runs the user's COMMAND, in the user's image, to fetch the backup NAME.
set -e
# shellcheck disable=SC3040 # used only if the shell has it
if (set -o pipefail) 2> /dev/null; then set -o pipefail; fi

[ ! -e /transfer/restored ] || exit 0
export FILE=/transfer/backup.tar
echo "Downloading $NAME"
trap '[ $? = 0 ] || echo "The download of $NAME has failed. Nothing was restored." >&2' EXIT
(eval "$COMMAND")
# rclone takes a name that does not exist for an empty directory, and succeeds.
[ -f "$FILE" ] || { echo "The command has written no file. Does the storage have $NAME?" >&2 && exit 1; }
