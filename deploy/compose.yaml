# The key-value store on one machine, without TLS: docker compose -f deploy/compose.yaml up
# The cluster is named after the project (-p NAME), unless SYNOD_CLUSTER is set. A volume remembers that name.
name: synod

x-instance: &instance
  build: { context: .., dockerfile: deploy/Dockerfile }
  init: true
  read_only: true
  # The root is read-only, and `synod backup --data`, `verify` and `recover` need a place on disk to copy the store.
  environment: { TMPDIR: /var/lib/synod }
  restart: unless-stopped
  # A stop waits up to 20 seconds to hand over the vote, and some more for calls and the store.
  stop_grace_period: 45s
  command:
    - sh
    - -c
    - >-
      exec synod-kv-server --cluster=${SYNOD_CLUSTER:-${COMPOSE_PROJECT_NAME}}
      --address=$$HOSTNAME:7001 --discover=kv1:7001,kv2:7001,kv3:7001
      --data=/var/lib/synod/data --client=0.0.0.0:2379 --admin=0.0.0.0:8001
  healthcheck:
    test: [CMD, node, -e, "fetch('http://127.0.0.1:8001/readyz').then(({ ok }) => process.exit(ok ? 0 : 1))"]
    interval: 5s
    start_period: 1m

# A service each, because the replicas of one service cannot have named volumes of their own.
services:
  kv1: { <<: *instance, hostname: kv1, ports: ['127.0.0.1:2379:2379'], volumes: ['kv1:/var/lib/synod'] }
  kv2: { <<: *instance, hostname: kv2, ports: ['127.0.0.1:2380:2379'], volumes: ['kv2:/var/lib/synod'] }
  kv3: { <<: *instance, hostname: kv3, ports: ['127.0.0.1:2381:2379'], volumes: ['kv3:/var/lib/synod'] }

volumes: { kv1: {}, kv2: {}, kv3: {} }
