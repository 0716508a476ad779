#!/bin/bash
# Makes the release of the last commit twice, in two checkouts, compares the files, and tries them:
#   tests/packaging/release.sh
#
# tools/image has tried the image before it writes the archive. Needs root; ends with status 77 where it cannot run.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/../../tools/prepare"

[ -e "$root/.git" ] || { echo "The release is not tried: there is no history here" && exit 77; }
work=$(mktemp -d "${TMPDIR:-/tmp}/eir-releases.XXXXXX")
trap 'rm -rf "$work"' EXIT
version=$(project_version)
for name in first second; do
    git clone --quiet "$root" "$work/$name"
    CCACHE_DISABLE=1 "$work/$name/tools/release" "$version"
done
files=$work/first/build-dist
diff "$files/SHA256SUMS" "$work/second/build-dist/SHA256SUMS"

"$root/tests/packaging/programs.sh" "$files"
"$root/tests/packaging/package.sh" "$files"
need_packages crun iproute2
need_node
tar -xzf "$files/eir-$version-linux-$(uname -m).tar.gz" -C "$work" --strip-components=2 --wildcards '*/bin/eir-cli'
EIR_FRAMEWORKS=$(find_frameworks)
for image in "$files"/*.oci.tar; do
    EIR_IMAGE=$image EIR_FRAMEWORKS=$EIR_FRAMEWORKS EIR_CLI=$work/eir-cli PYTHONPATH=$root/tests/lib \
        /usr/bin/python3 -B "$root/tests/integration/packaging/test_images.py"
done
path=$(find_container_tools)
PATH=$path:$PATH EIR_RELEASE=$files "${python[@]}" "$root/tests/packaging/podman.py"
build=(buildah --root "$work/root" --runroot "$work/run" --storage-driver vfs)
container=$("${build[@]}" from --quiet "oci-archive:$files/eir-$version-image-$(uname -m).oci.tar")
[ "$("${build[@]}" run --isolation chroot "$container" -- docker-entrypoint.sh eir-cli --version)" = "eir-cli $version" ]
