apiVersion: v2
name: eir
description: A sharded in-memory data store that forms its own cluster, compatible with Valkey
type: application
version: 0.2.0 # of the chart, not of the image
kubeVersion: ">=1.27.0-0"
