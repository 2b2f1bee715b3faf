#!/usr/bin/env bash
# How the files of this directory were made, as root: freeze.sh PROGRAM IMAGE
# PROGRAM is the program of release d3bf48a, and IMAGE an archive of examples/hello as localhost/hello:1.
set -euo pipefail
peer=$(realpath "$1") image=$(realpath "$2")
cd "$(dirname "$0")"
lab=/var/lib/starling-lab/mig
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
alice() { "$peer" --lab mig/1 --as alice "$@"; }
bob() { "$peer" --lab mig/2 --as bob "$@"; }
await() { for object; do alice wait "$object" && bob wait "$object"; done; }

"$peer" lab up --name mig --nodes 2
alice image load -f "$image"
alice machine label m1 disk=hdd
bob machine label m2 disk=ssd zone=b
alice apply -f things.yaml -m "first things"
bob apply -f more.yaml -m "the shop"
await pod/web pod/keeper pinneddeployment/front pod/shop/far pinneddeployment/shop/db pinneddeployment/shop/canary

sed 's/GREETING: one/GREETING: two/; s/text: hello/text: goodbye/' things.yaml | bob apply -f - -m "greet again"
await pod/web
alice roll pinneddeployment/front 50%
alice roll pinneddeployment/front 100%
alice restart pod/web
alice run gone --image localhost/hello:1
await pod/gone
bob delete pod/gone -m "not needed"
await pod/web pod/keeper pinneddeployment/front

# Each volume gets a file with the name of its pod, and other files whose owners, modes and links must arrive too.
for pod in pod/keeper $(alice get pods -n shop -o name | grep -v canary); do
	echo "$pod" >"$work/note"
	alice cp "$work/note" "$pod:/data/note"
done
for volume in "$lab"/*/data/volumes/kept/*/data; do
	install -d -o 70 -g 71 -m 700 "$volume/private"
	install -o 70 -g 71 -m 600 "$volume/note" "$volume/private/copy"
	ln -s private/copy "$volume/link"
done

alice history -o json --by 'user:*' >history.json
{ alice get services -o json; alice get services -n shop -o json; } >services.json

# The first peer stops in good order, and the second is killed. Their containers keep running.
kill "$(<$lab/1/pid)"
kill -KILL "$(<$lab/2/pid)"
for n in 1 2; do
	tail --pid="$(<$lab/$n/pid)" -f /dev/null
	tar -C $lab/$n/data --sparse --numeric-owner -czf m$n.tar.gz .
done
