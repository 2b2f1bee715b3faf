micromamba create -q -y -p "$PWD/conda" --override-channels -c conda-forge traefik
cp conda/bin/traefik "$ROOT/usr/local/bin"
