name: CI
on:
  push:
    branches: ["**"]
  pull_request:

permissions: { contents: read }

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with: { persist-credentials: false }
      - uses: actions/setup-go@44694675825211faa026b3c33043df3e48a5fa00 # v6.0.0
        with: { go-version: 1.27.5, cache-dependency-path: "**/go.sum" }

      # It gets Kubernetes, and the generator of the manual's site.
      - name: Get micromamba
        run: |
          "$CONDA/bin/conda" create --yes --prefix "$RUNNER_TEMP/mamba" --override-channels --channel conda-forge micromamba
          sudo ln -s "$RUNNER_TEMP/mamba/bin/micromamba" /usr/local/bin/

      # Ubuntu's AppArmor rules let Chrome start its sandbox.
      - run: .ci/run
        env: { CHROMIUM: google-chrome }
