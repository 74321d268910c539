# Publishes what make dist builds. Start it by hand on the commit of a release; see "Making a release" in tools/dist/RELEASING.md.
name: Release
on: workflow_dispatch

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
        with: { go-version: 1.27.5, cache: false }

      # It gets the generator of the manual's site.
      - name: Get micromamba
        run: |
          "$CONDA/bin/conda" create --yes --prefix "$RUNNER_TEMP/mamba" --override-channels --channel conda-forge micromamba
          sudo ln -s "$RUNNER_TEMP/mamba/bin/micromamba" /usr/local/bin/

      - name: Build and check
        run: |
          version=$(make -s version)
          [[ $version != *-dev* ]] || { echo "::error::$version is a development build. Set IsReleased in internal/version."; exit 1; }
          make test dist dist-check IMAGE="ghcr.io/${GITHUB_REPOSITORY,,}:$version"

      # The release comes last, so that it never names an image that is missing.
      - name: Publish
        env: { GH_TOKEN: "${{ github.token }}" }
        run: |
          version=$(make -s version)
          if gh release view "v$version" >/dev/null 2>&1; then echo "::error::$version is already published."; exit 1; fi
          skopeo login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          skopeo copy --all "oci-archive:dist/bakewatch_${version}_image.oci.tar" "docker://ghcr.io/${GITHUB_REPOSITORY,,}:$version"
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          helm push "dist/bakewatch-$version.tgz" "oci://ghcr.io/${GITHUB_REPOSITORY_OWNER,,}/charts"
          gh release create "v$version" dist/* --target "$GITHUB_SHA" --title "Bakewatch $version" \
            --notes "See the [changelog]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_SHA/CHANGELOG.md)."
