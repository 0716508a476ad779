#!/bin/bash
# Tries the package of tools/package on a bare Debian, with a valkey-server and its data:
#   tests/packaging/package.sh DIRECTORY [SUITE]
#
# The system is unpacked into a temporary directory. Servers run there as their services
# say, in a network of their own, so that port 6379 is free. Needs root; ends with status 77 where it
# cannot run.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/../../tools/prepare"

deb=$(realpath "${1:?}"/eir_*.deb)
suite=${2:-trixie}

skip() {
    echo "The package is not tried: $*"
    exit 77
}
[ "$(id -u)" = 0 ] || skip "only root can install it"
unshare --mount --pid --net --fork true 2> /dev/null || skip "this root may not make namespaces"
need_packages iproute2 util-linux || skip "there is no program to make a network with"
base=$(debian_base "$suite") || skip "there is no bare system of $suite to be had"

system=$(mktemp -d "${TMPDIR:-/tmp}/eir-system.XXXXXX")
trap 'rm -rf --one-file-system "$system"' EXIT
tar -xf "$base" -C "$system"
cp "$deb" "$system/tmp/eir.deb"
# Nobody starts services there.
printf '#!/bin/sh\nexit 101\n' > "$system/usr/sbin/policy-rc.d"
chmod +x "$system/usr/sbin/policy-rc.d"

# What the pieces of this test share, inside.
cat > "$system/tmp/lib.sh" << 'SHELL'
set -e
export DEBIAN_FRONTEND=noninteractive

cli=$(command -v eir-cli || echo valkey-cli)

# serve UNIT [OPTION]...: as systemd would.
serve() {
    unit=/usr/lib/systemd/system/$1.service
    shift
    user=$(sed -n 's/^User=//p' "$unit")
    install -d -o "$user" "/run/$user"
    setpriv --reuid="$user" --regid="$user" --init-groups \
        $(sed -n 's/^ExecStart=//p' "$unit") "$@" > /tmp/service.log 2>&1 &
    service=$!
    timeout 60 sh -c "until $cli ping 2> /dev/null | grep -q PONG; do sleep 0.1; done" ||
        { cat /tmp/service.log /var/log/*/*-server.log && exit 1; }
}

# A node that was just started waits a little before it serves.
wait_cluster() {
    timeout 60 sh -c "until $cli cluster info | grep -q cluster_state:ok; do sleep 0.1; done"
}

stop() {
    kill "$service"
    wait "$service"
    rmdir "/run/$user" 2> /dev/null || true # valkey-server leaves its pid file
}

# is WHAT EXPECTED COMMAND...
is() {
    what=$1 expected=$2
    shift 2
    found=$("$@" 2>&1) || true
    if [ "$found" = "$expected" ]; then
        echo "ok: $what"
    else
        echo "FAILED: $what: $found instead of $expected" && exit 1
    fi
}
SHELL

# enter WORD...: runs a program in the system, with processes and mounts that end with it.
enter() {
    # shellcheck disable=SC2016 # the inner shell has the arguments
    unshare --mount --pid --fork --kill-child sh -c \
        'mount -t proc proc "$0/proc" && exec chroot "$0" "$@"' "$system" "$@"
}

# fetch WORD...: apt, which needs the machine's network.
fetch() {
    enter env DEBIAN_FRONTEND=noninteractive apt-get -qq -y --no-install-recommends "$@" \
        > "$system/tmp/apt.log" 2>&1 < /dev/null || { cat "$system/tmp/apt.log" && exit 1; }
}

# inside < SCRIPT: with a network of its own.
inside() {
    { echo ". /tmp/lib.sh" && cat; } > "$system/tmp/script"
    export -f enter
    system=$system unshare --net bash -c 'ip link set lo up && enter sh /tmp/script'
}

fetch update
fetch install valkey-server
inside << 'SHELL'
serve valkey-server --cluster-enabled yes
valkey-cli cluster addslotsrange 0 16383 > /dev/null
wait_cluster
valkey-cli set key value > /dev/null
valkey-cli cluster myid > /tmp/id
valkey-cli save > /dev/null
stop
echo "ok: $(valkey-server --version | cut -d ' ' -f 1-3) wrote its data"
SHELL

echo '# a line of the administrator' >> "$system/etc/valkey/valkey.conf"
fetch install /tmp/eir.deb
# In the package itself: a minimal system does not unpack documentation.
contents=$(dpkg-deb --contents "$deb")
for page in $(grep -o 'docs/[a-z/-]*\.md' "$root/valkey.conf" | sort -u) valkey.conf.gz; do
    grep -q "/usr/share/doc/eir/$page\$" <<< "$contents" || { echo "FAILED: no $page" && exit 1; }
done
echo "ok: the package has the pages that its configuration cites"
for file in alerts.yml dashboard.json; do
    cmp "$root/packaging/monitoring/$file" "$system/usr/share/eir/monitoring/$file"
done
echo "ok: the package has the alert rules and the dashboard"
if command -v systemd-analyze > /dev/null; then
    for unit in eir-server eir-valkey eir@ eir-backup; do
        file=$system/tmp/$unit.service
        sed "s#/usr/bin#$system&#" "$system/usr/lib/systemd/system/$unit.service" > "$file"
        said=$(systemd-analyze verify --man=no "$file" 2>&1) || said="$said (status $?)"
        if [ -n "$said" ]; then echo "FAILED: systemd understands $unit: $said" && exit 1; fi
        echo "ok: systemd understands $unit"
    done
fi
inside << 'SHELL'
is 'eir is installed beside valkey-server' 'install ok installed' \
    dpkg-query -W -f '${Status}' valkey-server
is 'the package has the version of its programs' "eir-cli $(dpkg-query -W -f '${Version}' eir)" \
    eir-cli --version
serve eir-server
is 'eir-server has data of its own' /var/lib/eir sh -c 'eir-cli config get dir | tail -1'
is 'it serves this machine alone' '127.0.0.1 -::1' sh -c 'eir-cli config get bind | tail -1'
is 'it can write its configuration' OK eir-cli config rewrite
eir-cli set other value > /dev/null
stop
is 'it saves at its end' eir stat -c %U /var/lib/eir/dump.rdb
is 'it writes its log' eir stat -c %U /var/log/eir/eir-server.log

serve eir-valkey --cluster-enabled yes
is 'eir-valkey is the same node of the cluster' "$(cat /tmp/id)" eir-cli cluster myid
wait_cluster
is 'it has the data' value eir-cli get key
eir-cli set key newer > /dev/null
stop
SHELL

fetch remove valkey-server valkey-tools
inside << 'SHELL'
is 'valkey-server is removed' 'deinstall ok config-files' \
    dpkg-query -W -f '${Status}' valkey-server
is 'its configuration stays' '# a line of the administrator' tail -1 /etc/valkey/valkey.conf
serve eir-valkey --cluster-enabled yes
wait_cluster
is 'eir-valkey goes on without it' newer eir-cli get key
stop
SHELL

inside << 'SHELL'
is 'the system has no Python' '' sh -c 'command -v python3 python'
mkdir -m 777 /tmp/user
cd /tmp/user
local_cluster() {
    setpriv --reuid=nobody --regid=nogroup --clear-groups eir-cli --cluster local "$@"
}
local_cluster up
# One key in each shard, and on its replica.
for key in a b c; do
    is 'the local cluster takes a write' 1 \
        sh -c "printf 'set $key $key\nwait 1 60000\n' | eir-cli -c -p 7000 | tail -1"
done
local_cluster kill primary:0
timeout 60 sh -c 'until eir-cli --cluster local status --check > /dev/null 2>&1; do sleep 0.1; done'
is 'one node is down' 1 sh -c 'eir-cli --cluster local status | grep -c down'
port=$(local_cluster status | awk '$4 == "primary" { print $2; exit }')
for key in a b c; do
    timeout 60 sh -c "until eir-cli -e -c -p $port append $key + > /dev/null 2>&1; do sleep 0.1; done"
    is 'it survives kill primary:0' "$key+" eir-cli -c -p "$port" get "$key"
done
is 'down ends it' '5 nodes stopped, their data removed.' local_cluster down
is 'down leaves nothing' '' ls -A
SHELL

inside << 'SHELL'
dpkg --remove eir > /dev/null
touch /usr/bin/eir-server /var/lib/eir/kept # as after ./install from the archive
dpkg --purge eir > /dev/null
is 'a later installation outlives the purge' '/etc/eir/eir.conf /var/lib/eir/kept' \
    sh -c 'ls /etc/eir/eir.conf /var/lib/eir/kept | xargs'
rm /usr/bin/eir-server
dpkg --install /tmp/eir.deb > /dev/null
touch /usr/local/bin/eir-server
dpkg --purge eir > /dev/null
is 'an installation from the source outlives the purge' /var/lib/eir/kept ls /var/lib/eir/kept
rm /usr/local/bin/eir-server
dpkg --install /tmp/eir.deb > /dev/null
echo VALKEYCLI_AUTH=secret > /etc/default/eir-backup
SHELL

fetch purge eir
inside << 'SHELL'
is 'the data of valkey-server outlives eir' valkey stat -c %U /var/lib/valkey/dump.rdb
is 'nothing of eir is left' '' sh -c \
    'find / -xdev \( -path /tmp -o -path /proc \) -prune -o -name "eir*" -print; dpkg -l | grep eir'
SHELL
