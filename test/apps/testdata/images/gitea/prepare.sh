micromamba create -q -y -p "$PWD/conda" --override-channels -c conda-forge gitea
cp conda/bin/gitea "$ROOT/usr/local/bin/"
