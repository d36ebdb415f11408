# Builds the release archives and packages. See "Releases" in CONTRIBUTING.md.
version: 2
project_name: mqhk

before:
  hooks:
    # Writes the man pages and shell completions. The flags are those of the builds
    # below, so that both share the build cache.
    - env CGO_ENABLED=0 SOURCE_DATE_EPOCH={{ .CommitTimestamp }} go run -trimpath ./cmd/mqhk/internal/cli/gendist {{ .Version }} build

builds:
  - &build
    id: linux-amd64
    targets: [linux_amd64]
    main: ./cmd/mqhk
    env: [CGO_ENABLED=0]
    flags: [-trimpath]
    ldflags: ["-s -w -X main.release={{ .Version }}"]
    mod_timestamp: "{{ .CommitTimestamp }}"
  # Some CI steps set MQHK_LINUX_AMD64_ONLY to skip the other platforms.
  - <<: *build
    id: linux
    targets: [linux_arm64, linux_ppc64le, linux_s390x]
    skip: &amd64-only '{{ isEnvSet "MQHK_LINUX_AMD64_ONLY" }}'
  - <<: *build
    id: aix
    targets: [aix_ppc64]
    tags: [sqlite3_dotlk] # see docs/development/decisions/0009-ledger.md
    # With -s, Go cannot read the list of modules in an AIX binary, which the SBOM needs.
    ldflags: ["-w -X main.release={{ .Version }}"]
    skip: *amd64-only
  - <<: *build
    id: other
    targets: [windows_amd64, darwin_arm64]
    skip: *amd64-only

archives:
  - formats: [tar.gz]
    format_overrides:
      - {goos: windows, formats: [zip]}
    wrap_in_directory: true
    files:
      - LICENSE
      - "*.md"
      - docs
      - deploy/grafana/dashboard.json
      - deploy/prometheus/alerts.yml
      - deploy/systemd
      - {src: build/completions/*, dst: completions}
      - {src: build/man1/*, dst: man1}

nfpms:
  - ids: [linux-amd64, linux]
    formats: [deb, rpm]
    file_name_template: "{{ .ConventionalFileName }}"
    description: Housekeeping for IBM MQ that never deletes a log needed for recovery
    homepage: https://github.com/mqhk/mqhk
    maintainer: The mqhk authors <maintainers@example.com> # a placeholder; set it before a release
    license: Apache-2.0
    section: admin
    mtime: "{{ .CommitDate }}"
    umask: 0o022
    # postinstall.sh creates /etc/mqhk and /var/lib/mqhk. If the package owned them,
    # every rpm upgrade would reset an owner that the administrator has changed.
    contents:
      - {src: deploy/systemd/mqhk.service, dst: /usr/lib/systemd/system/mqhk.service}
      - {src: deploy/systemd/mqhk.env, dst: /etc/default/mqhk, type: config|noreplace, file_info: {mode: 0o600}}
      - {dst: /usr/share/mqhk, type: dir}
      - {src: deploy/systemd/mqm.conf, dst: /usr/share/mqhk/mqm.conf}
      - {src: deploy/prometheus/alerts.yml, dst: /usr/share/mqhk/alerts.yml}
      - {src: deploy/grafana/dashboard.json, dst: /usr/share/mqhk/dashboard.json}
      - {src: build/man1/*, dst: /usr/share/man/man1/}
      - {src: build/completions/mqhk.bash, dst: /usr/share/bash-completion/completions/mqhk}
      - {src: build/completions/mqhk.fish, dst: /usr/share/fish/vendor_completions.d/mqhk.fish}
      - {src: build/completions/_mqhk, dst: /usr/share/zsh/vendor-completions/_mqhk, packager: deb}
      - {src: build/completions/_mqhk, dst: /usr/share/zsh/site-functions/_mqhk, packager: rpm}
      - {dst: /usr/share/doc/mqhk, type: dir}
      - {src: "./*.md", dst: /usr/share/doc/mqhk/}
      - {src: docs, dst: /usr/share/doc/mqhk/docs, type: tree}
      - {src: LICENSE, dst: /usr/share/doc/mqhk/copyright, packager: deb}
      - {src: LICENSE, dst: /usr/share/doc/mqhk/LICENSE, type: license, packager: rpm}
    scripts:
      postinstall: deploy/package/postinstall.sh
      preremove: deploy/package/preremove.sh
      postremove: deploy/package/postremove.sh
    # For useradd, and for /bin/kill in the unit.
    overrides:
      deb: {dependencies: [passwd, procps]}
      rpm: {dependencies: [/usr/sbin/useradd, /usr/bin/kill]}

# One SBOM for each program. Syft, the default tool, does not recognise the executables of AIX.
sboms:
  - artifacts: binary
    cmd: cyclonedx-gomod
    documents: ["mqhk_{{ .Version }}_{{ .Os }}_{{ .Arch }}.cdx.json"]
    args: [bin, -json, -std, -version, "v{{ .Version }}", -output, $document, $artifact]

checksum:
  name_template: checksums.txt

# Cosign signs with the identity of the release workflow, so there is no key to keep.
signs:
  - artifacts: checksum
    cmd: cosign
    signature: ${artifact}.sigstore.json
    args: [sign-blob, --yes, "--bundle=${signature}", "${artifact}"]

# The release workflow takes the notes from CHANGELOG.md.
release:
  github: {owner: mqhk, name: mqhk}
  draft: true
