# Three replicas of a Go service that embeds peercache. See Kubernetes in docs/operations.md.
apiVersion: v1
kind: Service
metadata:
  name: shop-peers
spec:
  clusterIP: None
  publishNotReadyAddresses: true # nodes must find each other before they are ready
  selector:
    app: shop
  ports:
    - { name: tcp-gossip, port: 7946 }
    - { name: tcp-peer, port: 7947 }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop
spec:
  replicas: 3
  minReadySeconds: 10 # lets one replica leave before the next is replaced
  strategy:
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
  selector:
    matchLabels:
      app: shop
  template:
    metadata:
      labels:
        app: shop
      annotations: # a mesh's proxy would hide crashes
        traffic.sidecar.istio.io/excludeInboundPorts: "7946,7947"
        traffic.sidecar.istio.io/excludeOutboundPorts: "7946,7947"
        # These two replace the ports that your installation of Linkerd skips, so add those.
        config.linkerd.io/skip-inbound-ports: "7946,7947"
        config.linkerd.io/skip-outbound-ports: "7946,7947"
    spec:
      terminationGracePeriodSeconds: 50 # 5 s for preStop, 10 s for requests, 30 s for Leave
      # An entry and its backup should not be lost with one zone, or with one machine.
      # The zone is no spread constraint: the scheduler would ignore all of them on a machine without that label.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels:
                    app: shop
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: shop
      containers:
        - name: shop
          image: registry.example.com/shop:1
          env:
            - { name: HTTP_ADDR, value: ":8080" }
            - { name: PEERCACHE_BIND, value: ":7946" }
            - { name: PEERCACHE_PEER, value: ":7947" }
            - { name: PEERCACHE_JOIN, value: shop-peers }
            - name: PEERCACHE_ZONE # keeps a backup off its owner's machine
              valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
            - name: PEERCACHE_SECRET
              valueFrom:
                secretKeyRef: { name: peercache, key: secret }
          ports:
            - { name: http, containerPort: 8080 }
            - { name: gossip, containerPort: 7946 }
            - { name: gossip-udp, containerPort: 7946, protocol: UDP }
            - { name: peer, containerPort: 7947 }
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 2
          lifecycle:
            preStop: # until no new requests arrive; needs Kubernetes 1.30
              sleep: { seconds: 5 }
---
# When machines are drained, one pod leaves at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: shop
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app: shop
