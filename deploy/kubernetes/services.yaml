# The nodes find each other by this name. It has no address of its own, but those of all pods. They
# must find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: peercache-peers
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app: peercache
  ports:
    - { name: tcp-gossip, port: 7946 }
    - { name: tcp-peer, port: 7947 }
---
# Clients send requests here. Only pods that are ready get them.
apiVersion: v1
kind: Service
metadata:
  name: peercache
spec:
  selector:
    app: peercache
  ports:
    - { name: http, port: 80, targetPort: http }
---
# When machines are emptied, one pod leaves after another.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: peercache
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app: peercache
