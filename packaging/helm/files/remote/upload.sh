#!/bin/sh
# Runs the user's COMMAND, in the user's image, on the file that backup.sh has left.
set -e
[ ! -e /transfer/skipped ] || exit 0

# A pipe has the status of its last program, unless the shell has pipefail. Debian's sh may lack it.
upload() {
    for shell in sh bash; do
        if $shell -o pipefail -c : 2> /dev/null; then exec $shell -e -o pipefail -c "$COMMAND"; fi
    done
    case $COMMAND in *[!\|]\|[!\|]*)
        echo "No shell of this image notices a failure in a pipe. Write the command without one." >&2 && exit 1 ;;
    esac
    eval "$COMMAND"
}

for FILE in /transfer/*.tar; do NAME=${FILE##*/}; done
export FILE NAME
echo "Uploading $NAME"
trap '[ $? = 0 ] || echo "The upload of $NAME has failed." >&2' EXIT
(upload)
