apiVersion: v2
name: bakewatch
description: Watches every rollout in your namespaces, and rolls bad ones back
type: application
# These follow internal/version. In the packaged chart, make dist sets all three to those of its build.
version: 0.7.0
appVersion: 0.7.0
annotations:
  revision: ""
