apiVersion: v2
name: bakewatch
description: Watches every rollout in your namespaces, and rolls bad ones back
type: application
version: 0.1.0
