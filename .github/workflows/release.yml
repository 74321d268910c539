# Publishes what make dist builds. First set the version as CONTRIBUTING.md says, then push its tag, such as v1.2.3.
name: Release
on:
  push:
    tags: ["v[0-9]*"]

permissions: {}

jobs:
  release:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    permissions: { contents: write, packages: write }
    defaults: { run: { shell: bash } }
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with: { persist-credentials: false }
      - uses: actions/setup-go@44694675825211faa026b3c33043df3e48a5fa00 # v6.0.0
        with: { go-version: 1.26.8, cache: false }

      - name: Build and check
        run: |
          version=${GITHUB_REF_NAME#v}
          [[ $(make -s version) == "$version" ]] || { echo "::error::internal/version must have the tag's version, $version."; exit 1; }
          make test dist dist-check IMAGE="ghcr.io/${GITHUB_REPOSITORY,,}:$version"

      # The release comes last, so that it never names an image that is missing.
      - name: Publish
        env: { GH_TOKEN: "${{ github.token }}" }
        run: |
          version=${GITHUB_REF_NAME#v}
          skopeo login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          skopeo copy --all "oci-archive:dist/bakewatch_${version}_image.oci.tar" "docker://ghcr.io/${GITHUB_REPOSITORY,,}:$version"
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          helm push "dist/bakewatch-$version.tgz" "oci://ghcr.io/${GITHUB_REPOSITORY_OWNER,,}/charts"
          if [[ $version == *-* ]]; then set -- --prerelease; fi
          gh release create "$GITHUB_REF_NAME" dist/* --verify-tag --title "Bakewatch $version" "$@" \
            --notes "See the [changelog]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/CHANGELOG.md)."
