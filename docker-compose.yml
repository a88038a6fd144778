# Three identical nodes that form a cluster by themselves. docs/containers.md explains it.
#
#   make image && docker-compose up -d
#   redis-cli -p 7001                      # or 7002, or 7003; every node serves reads and writes
#   http://127.0.0.1:8001/                 # the console; or 8002, or 8003
#   docker-compose up -d --scale extra=2   # five nodes
#
# The nodes find each other by the name "redraft", which has the addresses of all containers. The first three are services of their
# own only so that each keeps its port and its volume through `docker-compose down`.
#
# The defaults are for trying things out: no password, and ports on the loopback address alone. For anything else, set REDRAFT_PASSWORD
# before the first start. Unless you set REDRAFT_CLUSTER_SECRET, the nodes generate their secret, and keep it in the volume "secret".

version: "2.4"

x-node: &node
  image: ${REDRAFT_IMAGE:-redraft}
  command:
    - --bootstrap-expect=3
    - --join=redraft:6379
    - --replace-timeout=${REDRAFT_REPLACE_TIMEOUT:-30000}
    - --redis-version=8.6
    - --replica-role=master
    - --bind=* -::*
    - --protected-mode=no
    - --http-port=8080
    - --http-console=yes
  environment:
    REDRAFT_REQUIREPASS: ${REDRAFT_PASSWORD:-}
    REDRAFT_CLUSTER_SECRET: ${REDRAFT_CLUSTER_SECRET:-}
    REDRAFT_GENERATED_SECRET_FILE: /secret/cluster-secret
  networks:
    default:
      aliases: [redraft]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  restart: unless-stopped
  stop_grace_period: 20s
  healthcheck:
    test: ["CMD", "/redraft", "ping", "--ready"]
    interval: 2s
    timeout: 6s
    retries: 5
    start_period: 60s

# Each entrypoint is that of the image, plus the address to which the other consoles link.
services:
  node1:
    <<: *node
    entrypoint: [/redraft, --dir=/data, "--http-console-url=http://127.0.0.1:${REDRAFT_HTTP_PORT1:-8001}/"]
    ports: ["127.0.0.1:${REDRAFT_PORT1:-7001}:6379", "127.0.0.1:${REDRAFT_HTTP_PORT1:-8001}:8080"]
    volumes: ["node1:/data", "secret:/secret"]
  node2:
    <<: *node
    entrypoint: [/redraft, --dir=/data, "--http-console-url=http://127.0.0.1:${REDRAFT_HTTP_PORT2:-8002}/"]
    ports: ["127.0.0.1:${REDRAFT_PORT2:-7002}:6379", "127.0.0.1:${REDRAFT_HTTP_PORT2:-8002}:8080"]
    volumes: ["node2:/data", "secret:/secret"]
  node3:
    <<: *node
    entrypoint: [/redraft, --dir=/data, "--http-console-url=http://127.0.0.1:${REDRAFT_HTTP_PORT3:-8003}/"]
    ports: ["127.0.0.1:${REDRAFT_PORT3:-7003}:6379", "127.0.0.1:${REDRAFT_HTTP_PORT3:-8003}:8080"]
    volumes: ["node3:/data", "secret:/secret"]
  extra:
    <<: *node
    scale: 0
    volumes: ["secret:/secret"]

volumes:
  secret:
  node1:
  node2:
  node3:
