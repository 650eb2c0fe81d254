# Three nodes as a Deployment. A new pod joins before an old one leaves.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: peercache
spec:
  replicas: 3
  minReadySeconds: 10 # gives the pod before time to leave
  strategy:
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
  selector:
    matchLabels:
      app: peercache
  template:
    metadata:
      labels:
        app: peercache
      annotations: # a mesh's proxy would hide crashes
        traffic.sidecar.istio.io/excludeInboundPorts: "7946,7947"
        traffic.sidecar.istio.io/excludeOutboundPorts: "7946,7947"
        # These two replace the ports that your installation of Linkerd skips, so add those.
        config.linkerd.io/skip-inbound-ports: "7946,7947"
        config.linkerd.io/skip-outbound-ports: "7946,7947"
    spec:
      # 5 s for preStop, 25 s for -leave-timeout, and 2 s for the last requests.
      terminationGracePeriodSeconds: 40
      automountServiceAccountToken: false
      enableServiceLinks: false # Kubernetes would add variables that begin with PEERCACHE_ too
      securityContext:
        runAsNonRoot: true
        seccompProfile: { type: RuntimeDefault }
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
                    app: peercache
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: peercache
      containers:
        - name: node
          image: registry.example.com/demo-node:1
          args:
            - -name=$(POD_NAME)
            - -zone=$(ZONE),$(MACHINE) # the first that is not empty; remove ZONE if all machines are in one
            - -bind=$(POD_IP):7946 # with IPv6: [$(POD_IP)]:7946
            - -peer=$(POD_IP):7947
            - -http=:8080
            - -join=peercache-peers
            - -secret-file=/etc/peercache/secret
            - -http-token-file=/etc/peercache/token
            - -memory=600MiB
            - -leave-timeout=25s
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: POD_IP
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            - name: ZONE # Kubernetes 1.35 and newer copy this label from the machine
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } }
            - name: MACHINE
              valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
            - { name: GOMEMLIMIT, value: 900MiB } # for your application, not for peercache itself: see Sizing in docs/operations.md
          resources:
            requests: { cpu: 500m, memory: 1Gi }
            limits: { memory: 1Gi } # none for the processor: it would stop the node again and again
          ports:
            - { name: http, containerPort: 8080 }
            - { name: gossip, containerPort: 7946 }
            - { name: gossip-udp, containerPort: 7946, protocol: UDP }
            - { name: peer, containerPort: 7947 }
          readinessProbe: # may the pod get requests?
            httpGet: { path: /readyz, port: http }
            periodSeconds: 2
          livenessProbe: # does the process hang?
            httpGet: { path: /healthz, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
          lifecycle:
            preStop: # until no new requests arrive; needs Kubernetes 1.30
              sleep: { seconds: 5 }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: secrets, mountPath: /etc/peercache, readOnly: true }
      volumes:
        - name: secrets
          secret: { secretName: peercache }
