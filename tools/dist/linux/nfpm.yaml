# The deb and the rpm. FILES holds what the archive holds. Modes are stated, so that the builder's umask doesn't count.
# packages.go adds the manual to /usr/share/doc/bakewatch.
name: bakewatch
version: ${VERSION}
arch: ${ARCH}
description: ${DESCRIPTION}
maintainer: The Bakewatch maintainers
license: Apache-2.0
section: admin
recommends: [ca-certificates]
rpm: { buildhost: localhost }

contents:
  - { src: "${FILES}/bakewatch", dst: /usr/bin/bakewatch, expand: true, file_info: { mode: 0755 } }
  - { src: tools/dist/linux/bakewatch.service, dst: /usr/lib/systemd/system/bakewatch.service, file_info: &public { mode: 0644 } }

  # Secrets are kept here. The daemon reads its plans, but can't change them.
  - { dst: /etc/bakewatch, type: dir, file_info: { mode: 0750, group: bakewatch } }
  - { dst: /etc/bakewatch/plans, type: dir, file_info: { mode: 0755 } }
  - { src: tools/dist/linux/bakewatch.toml, dst: /etc/bakewatch/bakewatch.toml, type: config|noreplace, file_info: *public }
  - { dst: /var/lib/bakewatch, type: dir, file_info: { mode: 0700, owner: bakewatch, group: bakewatch } }

  - { dst: /usr/share/bakewatch, type: dir, file_info: { mode: 0755 } }
  - { dst: /usr/share/doc/bakewatch, type: dir, file_info: { mode: 0755 } }
  - { src: "${FILES}/schemas/*", dst: /usr/share/bakewatch/, expand: true, file_info: *public }
  - { src: "${FILES}/LICENSE", dst: /usr/share/doc/bakewatch/copyright, expand: true, file_info: *public }
  - { src: "${FILES}/THIRD_PARTY_LICENSES", dst: /usr/share/bakewatch/, expand: true, file_info: *public }
  - { src: "${FILES}/man/man1/*", dst: /usr/share/man/man1/, expand: true, file_info: *public }
  - { src: "${FILES}/completions/bakewatch.bash", dst: /usr/share/bash-completion/completions/bakewatch, expand: true, file_info: *public }
  - { src: "${FILES}/completions/bakewatch.fish", dst: /usr/share/fish/vendor_completions.d/, expand: true, file_info: *public }
  - { src: "${FILES}/completions/bakewatch.zsh", dst: /usr/share/zsh/vendor-completions/_bakewatch, expand: true, file_info: *public, packager: deb }
  - { src: "${FILES}/completions/bakewatch.zsh", dst: /usr/share/zsh/site-functions/_bakewatch, expand: true, file_info: *public, packager: rpm }

scripts:
  preinstall: tools/dist/linux/preinstall
  postinstall: tools/dist/linux/postinstall
  preremove: tools/dist/linux/preremove

deb: { predepends: [passwd] }
overrides:
  rpm: { depends: [/usr/sbin/useradd, /usr/bin/setpriv] } # on Debian, setpriv is essential
