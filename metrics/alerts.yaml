# Alerts for Prometheus. Each says what to do. They treat all nodes of a job as one cluster.
# critical: look at once. warning: look on the next working day.
groups:
  - name: peercache
    rules:
      - alert: PeercacheNotReady
        expr: peercache_ready == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} is not ready"
          description: >-
            The readiness probe of this node fails, and its answer says why. If the node is joining,
            or finds too few members, check that the ports of Config.Bind and Config.Peer are open
            between all nodes, and that all have the same Secret.

      - alert: PeercacheMembersDisagree
        expr: min by (job) (peercache_members{state="alive"}) < count by (job) (peercache_ready unless peercache_client == 1)
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "The nodes of {{ $labels.job }} do not all know each other"
          description: >-
            The network is split, or nodes refuse each other. Without a fence, what was deleted on one
            side is still served on the other. Find the nodes with the lowest number in
            peercache_members. Their logs say which members they lost, and why. Repair the network between
            them and the others, or stop the smaller side.

      - alert: PeercacheEntriesWithoutBackup
        expr: peercache_slots_backed_up < peercache_slots_owned
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has entries without a backup"
          description: >-
            If this node crashes now, entries are lost. Do not stop or restart any node until this alert
            ends. If this is the only node left, start another. Otherwise it ends by itself if the nodes reach
            each other. If it does not, look for a node with peercache_peer_connected 0, or for one that hangs,
            and restart that one only. For a node that is meant to run alone, set Config.Backups to -1.

      - alert: PeercacheNodesDown
        expr: |
          avg by (job) (up) <= 0.5
          and on (job) count by (job) (last_over_time(peercache_ready[1d]))
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Half or more of the nodes of {{ $labels.job }} are down"
          description: >-
            Prometheus cannot reach them. The others hold all entries that are left, and below Config.Fence they
            answer no call. Find the nodes with up 0, and start them again. Stop no other node.

      - alert: PeercacheEntriesLost
        # A node that has just started may count its loss before the first scrape, which increase misses.
        expr: |
          sum by (job) (increase(peercache_slots_lost_total[15m])) > 0
          or sum by (job) (peercache_slots_lost_total unless last_over_time(peercache_slots_lost_total[1h] offset 15m)) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has lost entries"
          description: >-
            More nodes failed at once than there are backups, or the network was partitioned. Users may have
            been logged out. The logs name the nodes that failed. Run them on different machines, or raise
            Config.Backups.

      - alert: PeercacheProtectedCacheEvicts
        # A node may evict before the first scrape of that cache, which increase misses.
        expr: |
          sum by (job, cache) (increase(peercache_evictions_protected_total[15m])) > 0
          or sum by (job, cache) (peercache_evictions_protected_total unless last_over_time(peercache_evictions_protected_total[1h] offset 15m)) > 0
        labels: { severity: critical }
        annotations:
          summary: "Entries of {{ $labels.cache }} are evicted: raise -memory (Config.Memory)"
          description: >-
            This cache has a reserve or KeepDeleted. If it holds sessions, users were logged out. Raise the
            memory of the nodes on which peercache_evictions_protected_total rises. If other caches take much of
            it, raising the cache's reserve (reserve= in -redis-cache, Options.Reserve) helps too.

      - alert: PeercacheCopiesMissing
        expr: peercache_copies_missing_protected > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "A crash could lose entries of {{ $labels.cache }}: {{ $labels.instance }} has no room for its copies"
          description: >-
            Every slot may have its backups, but about {{ $value }} entries do not. Raise -memory
            (Config.Memory) on this node. Until then, stop no other node.

      - alert: PeercacheRestoreFailed
        expr: time() - peercache_restore_failed_timestamp_seconds < 3600
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has started without its saved entries: {{ $labels.cause }}"
          description: >-
            Users may have been logged out, unless other nodes had the backups. The node's status gives the cause in full.
            {{ if match "^(damaged|newer|unsaved)$" $labels.cause }}-data-override cannot read this file.
            {{- else if $labels.file }}{{ if eq $labels.cause "foreign" }}First restore the secret or the cluster's name,
            unless the file is from before the first secret. {{ end }}If entries are missing, stop all nodes,
            and start this one with -data-override {{ $labels.file }}. That may undo deletions since the stop.
            {{- else }}This node keeps no file.{{ end }}

      - alert: PeercacheFilesMissing
        expr: peercache_files_missing > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} serves without the saved entries of other nodes"
          description: >-
            Entries that only those nodes have are misses until they come. The node's status names them.
            Start them with the same -data-dir as before the stop, or check -join and the network.

      - alert: PeercacheWaitsAtStart
        expr: peercache_start_waiting_for == 1
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} serves nothing, because it waits for {{ or $labels.node "its clock" }}'
          description: >-
            Start the nodes that stopped with it, or set its clock. peercache_start_wait_seconds says how much
            longer it waits, and what it does then. "peercache status" says how to keep its saved entries.

      - alert: PeercacheManyRefusalsInDoubt
        expr: |
          sum by (job, cache) (rate(peercache_writes_refused_in_doubt_total[5m]))
          / sum by (job, cache) (rate(peercache_writes_total[5m])) > 0.05
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the writes to {{ $labels.cache }} are refused in doubt"
          description: >-
            The keys may be new, so logins may fail. Their owners cannot rule out a recent deletion. Look for
            lost entries, a network partition, frequent Clears, or more deletions than Config.Memory has room
            for. It ends by itself Options.KeepDeleted after its cause.

      - alert: PeercacheDeletesUnconfirmed
        expr: sum by (job, cache) (increase(peercache_deletes_unconfirmed_total[5m])) > 0
        labels: { severity: critical }
        annotations:
          summary: "Deletes in {{ $labels.cache }} are not confirmed by all nodes"
          description: >-
            A node may still serve what was deleted, such as a session after the logout. The key's owner
            goes on asking it. Find the node that does not answer: peercache_peer_failures_total rises for
            it on all others. End its process if it hangs. Then the others need not wait for it.

      - alert: PeercacheCallsFail
        expr: |
          (
            sum by (job, cache) (rate(peercache_reads_failed_total[5m]))
            + sum by (job, cache) (rate(peercache_writes_failed_total[5m]))
          ) / (
            sum by (job, cache) (rate(peercache_hits_total[5m]))
            + sum by (job, cache) (rate(peercache_misses_total[5m]))
            + sum by (job, cache) (rate(peercache_reads_failed_total[5m]))
            + sum by (job, cache) (rate(peercache_writes_total[5m]))
          ) > 0.01
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the calls for {{ $labels.cache }} fail"
          description: >-
            If peercache_loads_failed_total rises too, the application's loader fails: look at its
            database. Otherwise look at peercache_peer_failures_total. If one node has the failures, end
            its process. If all have them, the nodes are overloaded: add nodes, or send fewer requests.

      - alert: PeercachePeerUnreachable
        expr: peercache_peer_connected == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has no connection to {{ $labels.peer }}"
          description: >-
            Other nodes still hear from that node, so it counts as a member, and calls for its keys fail
            here. Check that the port of Config.Peer is open between the two, and that Config.Advertise is
            an address that the others can reach.

      - alert: PeercachePeerSlow
        expr: histogram_quantile(0.99, sum by (job, peer, le) (rate(peercache_peer_read_duration_seconds_bucket[5m]))) > 0.25
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.peer }} answers one read in a hundred only after {{ $value | humanizeDuration }}"
          description: >-
            Compare it with the other nodes. If it is the only slow one, look at its processor, its memory
            and its network: it may be throttled, or share a machine with something greedy. Restart it
            elsewhere. Give it time to leave, so that no entry is lost.

      - alert: PeercacheLoadsFail
        expr: sum by (job, cache) (rate(peercache_loads_failed_total[5m])) / sum by (job, cache) (rate(peercache_loads_total[5m])) > 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the loads for {{ $labels.cache }} fail"
          description: >-
            The cache works, but the loader of the application returns errors or takes longer than
            Options.LoadTimeout. Look at the database that it asks.

      - alert: PeercacheRefusalsInDoubt
        expr: sum by (job, cache) (increase(peercache_writes_refused_in_doubt_total[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "Writes to {{ $labels.cache }} were refused in doubt"
          description: >-
            They returned ErrMaybeDeleted, and stored nothing. That is expected for a few seconds after a Clear.
            Check that the application handles the error: Update stores a key that is new for certain.

      - alert: PeercacheValuesNotStored
        expr: sum by (job, cache) (increase(peercache_not_stored_total[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "Values were not stored in {{ $labels.cache }}"
          description: >-
            They cannot be encoded, are larger than Config.MaxValue, or have more than 16 tags. The error of Set
            says which, and for a loader the log does. Such a value is loaded again at every read.

      - alert: PeercacheValuesNotDecoded
        expr: sum by (job, cache) (increase(peercache_undecodable_total[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "Values in {{ $labels.cache }} cannot be decoded"
          description: >-
            They count as misses. A deployment has probably changed the type or the Codec. The log names the
            type. Give the new type a cache of its own, or clear this one.

      - alert: PeercacheValuesMismatched
        expr: sum by (job, cache) (increase(peercache_mismatched_total[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "Values in {{ $labels.cache }} were written for another version of their type"
          description: >-
            A deployment has probably renamed a field, and readers may get a zero for it. The log names the
            type. Give the new type a cache of its own, or clear this one when the deployment is over.

      - alert: PeercacheTagsForgotten
        expr: sum by (job, cache) (increase(peercache_tags_forgotten_total[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.cache }} has more invalidated tags than fit into memory"
          description: >-
            Its older tagged entries were removed, and are misses now. Raise Config.Memory, or invalidate fewer
            tags: after an import, one Clear is cheaper.

      - alert: PeercacheCollectionGrows
        expr: max by (job, cache, type) (peercache_redis_collection_fill_ratio) > 0.25
        labels: { severity: warning }
        annotations:
          summary: "A {{ $labels.type }} in {{ $labels.cache }} has grown to {{ $value | humanizePercentage }} of the limit"
          description: >-
            A Redis client keeps adding to one key, and these writes fail at the limit. Find the key with
            "redis-cli --bigkeys". Keep it smaller, or raise -max-value on all nodes.

      - alert: PeercacheClientDoesNotRead
        expr: sum by (job, instance) (increase(peercache_redis_connections_closed_total{reason=~"unread_messages|unread_replies|fell_behind"}[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has disconnected a Redis client that did not read"
          description: >-
            The client has lost messages or replies. The node's log and "peercache status" name it. Check
            whether its process is blocked, paused or overloaded.

      - alert: PeercachePatternUnmatched
        expr: max by (job, cache) (peercache_redis_pattern_unmatched) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The Redis pattern of {{ $labels.cache }} has matched no key"
          description: >-
            Clients write other keys. If sessions are among them, the pattern does not protect these. Log in
            once. If the alert stays, correct the prefix or db= in -redis-cache on all nodes.

      - alert: PeercacheDeletedKeyRewritten
        expr: sum by (job, cache) (increase(peercache_redis_deleted_rewritten_total[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "A deleted key of {{ $labels.cache }} is written again and again"
          description: >-
            keep-deleted drops these writes, so a login after a logout is lost. Give each login a new
            session id: in PHP, set session.use_strict_mode = 1.

      - alert: PeercacheWritesWait
        expr: peercache_writes_waiting_bytes > 0.1 * peercache_memory_limit_bytes
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Many writes wait on {{ $labels.instance }}"
          description: >-
            Writes wait until all backups have them. Soon this node refuses further ones with
            ErrOverloaded. Look for a node with a high peercache_peer_queued_bytes: it hangs, or its network
            is too slow.

      - alert: PeercacheTooManyCaches
        expr: peercache_caches > 3000
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} knows {{ $value }} caches of at most 4,096"
          description: >-
            At the limit, writes to new caches fail. An application probably makes names of caches from
            what users send. Change that. Then restart one node after another: a node that starts learns
            only the names that are still in use.

      - alert: PeercacheMalformedMessages
        expr: increase(peercache_messages_malformed_total[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} gets messages that no node sends"
          description: >-
            The log of this node names the sender. If it is a node, restart it, and report a bug in
            peercache. If you do not know it, somebody else has the Secret: change it.
