micromamba create -q -y -p "$PWD/conda" --override-channels -c conda-forge mongodb
mkdir -p "$ROOT"/opt/mongo/{bin,lib}
strip -o "$ROOT/opt/mongo/bin/mongod" conda/bin/mongod
ldd conda/bin/mongod | awk '/conda/ {print $3}' | xargs cp -L -t "$ROOT/opt/mongo/lib"
