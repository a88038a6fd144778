apiVersion: v2
name: redraft
description: A replicated in-memory database that speaks Redis
type: application
version: 0.2.0
# The version of redraft that this chart comes with. The value image.tag decides which version runs.
appVersion: 0.4.0-dev
kubeVersion: ">=1.25.0-0"
home: https://github.com/redraftdb/redraft
keywords: [redis, raft, database]
