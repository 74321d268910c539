# Runs make test-full, which has the tests that are too slow for each commit.
name: Nightly
on:
  schedule: [{ cron: "17 2 * * *" }]
  workflow_dispatch:

permissions: { contents: read }

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    steps:
      # The upgrade test builds the last release from the history.
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with: { persist-credentials: false, fetch-depth: 0 }
      - uses: actions/setup-go@44694675825211faa026b3c33043df3e48a5fa00 # v6.0.0
        with: { go-version: 1.27.5, cache-dependency-path: "**/go.sum" }

      # Without it, the tests with Kubernetes and Gitea are skipped.
      - name: Get micromamba
        run: |
          "$CONDA/bin/conda" create --yes --prefix "$RUNNER_TEMP/mamba" --override-channels --channel conda-forge micromamba
          sudo ln -s "$RUNNER_TEMP/mamba/bin/micromamba" /usr/local/bin/

      # Without it, the tests with Argo CD get no network of their own, and are skipped.
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0

      # Ubuntu's AppArmor rules let Chrome start its sandbox.
      - run: .ci/run full
        env: { CHROMIUM: google-chrome }
