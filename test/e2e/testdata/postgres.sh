#!/bin/sh -e
# The entrypoint of the tests' image of PostgreSQL. Like the official one, it starts as root.
export PGDATA=/var/lib/postgresql/data
if [ $# = 0 ]; then
	chown nobody $PGDATA
	exec setpriv --reuid=65534 --regid=65534 --clear-groups "$0" serve
fi
if [ ! -f $PGDATA/PG_VERSION ]; then
	echo "$POSTGRES_PASSWORD" | initdb --no-sync --username=postgres --pwfile=/dev/stdin
	echo host all all all scram-sha-256 >>$PGDATA/pg_hba.conf
fi
exec postgres -h '*' -k /tmp
