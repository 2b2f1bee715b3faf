musl-gcc -static -o "$ROOT/usr/local/bin/muslget" "$RECIPE/muslget.c"
npm install --silent --no-audit --no-fund --no-update-notifier --prefix . mongodb@6 ioredis ioredis54@npm:ioredis@5.4.1
cp -a node_modules "$ROOT/"
