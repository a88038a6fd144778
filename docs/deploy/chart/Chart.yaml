apiVersion: v2
name: redraft
description: A replicated in-memory database that speaks Redis
type: application
# The version of the chart. That of redraft is the value image.tag.
version: 0.1.0
kubeVersion: ">=1.25.0-0"
home: https://github.com/redraftdb/redraft
keywords: [redis, raft, database]
