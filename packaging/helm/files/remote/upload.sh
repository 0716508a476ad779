#!/bin/sh
# Runs the user's COMMAND, in the user's image, on the file that backup.sh has left.
set -e
# shellcheck disable=SC3040 # used only if the shell has it
if (set -o pipefail) 2> /dev/null; then set -o pipefail; fi

for FILE in /transfer/*.tar; do NAME=${FILE##*/}; done
export FILE NAME
echo "Uploading $NAME"
trap '[ $? = 0 ] || echo "The upload of $NAME has failed." >&2' EXIT
(eval "$COMMAND")
