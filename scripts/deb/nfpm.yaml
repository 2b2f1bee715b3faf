# The Debian package. scripts/release prepares the directory starling.
name: starling
version: ${VERSION}
arch: ${ARCH}
section: admin
maintainer: The Starling Authors <starling@starling.dev>
license: Apache-2.0
description: |-
  containers on a cluster of peers
  Every machine runs the same program, peer. There is no server and no leader.
depends: ["containerd (>= 1.6~) | containerd.io", runc, nftables, iproute2, conntrack, ca-certificates]
recommends: [openssh-client, restic, xfsprogs]
suggests: [drbd-utils] # for synchronous volumes; it recommends a mail server
contents:
  - {src: starling/peer, dst: /usr/bin/peer}
  - {src: starling/starling.service, dst: /lib/systemd/system/starling.service}
  - {src: starling/man/*, dst: /usr/share/man/man1/}
  - {src: starling/completions/peer.bash, dst: /usr/share/bash-completion/completions/peer}
  - {src: starling/completions/peer.fish, dst: /usr/share/fish/vendor_completions.d/peer.fish}
  - {src: starling/completions/peer.zsh, dst: /usr/share/zsh/vendor-completions/_peer}
  - {src: starling/*.md, dst: /usr/share/doc/starling/}
  - {src: starling/docs, dst: /usr/share/doc/starling/docs, type: tree}
  - {src: starling/LICENSE, dst: /usr/share/doc/starling/copyright}
scripts: {preinstall: preinst, postinstall: postinst, preremove: prerm, postremove: postrm}
