# Prometheus alert rules for blockwatcher. See docs/guides/monitoring.md.
# One fault raises one alert: the "unless" lines keep a rule quiet while another one names the cause.
# A fault without a rule of its own fires BlockwatcherCriticalFault or BlockwatcherWarningFault.
#
# If you write your own rules:
# - In a cluster, a fault that is stored in the database appears on every server, and any other only on its own server.
# - While the database is down, the metrics that count dead letters and action deliveries are missing.
# - On Bitcoin and Solana, a single node has only blockwatcher_rpc_node_head and blockwatcher_rpc_nodes_left_aside_total.
#   Bitcoin also has blockwatcher_rpc_node_forked.
groups:
  - name: blockwatcher-nodes
    rules:
      - alert: BlockwatcherNodeDown
        expr: blockwatcher_trouble_start_time_seconds{cause="node_down"}
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Node {{ $labels.node }} of {{ $labels.network }} does not answer properly."
          description: "Check the node, or add another to urls. The network stops while it has no working node."

      - alert: BlockwatcherNodeBehind
        expr: blockwatcher_trouble_start_time_seconds{cause="node_behind"}
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.node }} of {{ $labels.network }} lags the chain."
          description: "Let the node catch up, or replace it in urls."

      - alert: BlockwatcherNodeRefusingKey
        expr: blockwatcher_trouble_start_time_seconds{cause="node_refusing_key"}
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Node {{ $labels.node }} of {{ $labels.network }} refuses the key."
          description: "Renew the key in the node's URL or secret file."

      - alert: BlockwatcherNodeRateLimited
        expr: blockwatcher_trouble_start_time_seconds{cause="node_rate_limited"}
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.node }} of {{ $labels.network }} reports an exceeded quota."
          description: "Set requests_per_second, raise the quota, or add another node."

      - alert: BlockwatcherChainSilent
        expr: blockwatcher_trouble_start_time_seconds{cause="chain_silent"}
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: "No node of {{ $labels.network }} has a new block."
          description: "Compare the head with a block explorer. If the chain moves, all its nodes are stuck."

  # The server has waited before it reports these, and reports none for a network that catches up.
  - name: blockwatcher-lag
    rules:
      - alert: BlockwatcherFinalityStalled
        expr: blockwatcher_trouble_start_time_seconds{cause="finality_stalled"}
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Blocks of {{ $labels.network }} do not become final."
          description: "Compare the finalized block with a block explorer. If it moves there, repair the node or put another first in urls. Otherwise wait for the chain: without head_first, nothing is lost."

      - alert: BlockwatcherFinalityAssumed
        expr: blockwatcher_trouble_start_time_seconds{cause="finality_assumed"}
        labels: { severity: warning }
        annotations:
          summary: "Network {{ $labels.network }} may deliver matches before they are final."
          description: "Add a node that reports the safe and finalized blocks, or set the network's confirmations to a number of blocks that lasts as long as its chain's finality."

      - alert: BlockwatcherFinalityMissing
        expr: blockwatcher_trouble_start_time_seconds{cause="finality_missing"}
        labels: { severity: critical }
        annotations:
          summary: "Payments of {{ $labels.network }} wait, because no node reports which blocks are final."
          description: "Add a node that reports the safe and finalized blocks, or choose a number of blocks that lasts as long as the chain's finality. Set it as the confirmations of each ledger, and then of the network. Nothing is lost meanwhile."

      - alert: BlockwatcherConfirmationsUnknown
        expr: blockwatcher_trouble_start_time_seconds{cause="confirmations_unknown"}
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Matches of {{ $labels.network }} wait for confirmations that it cannot tell."
          description: "Give that sink or action a number of blocks as its confirmations on this network, or add a node that reports its tag. Bring back a sink or action that is missing. Nothing is lost meanwhile. With 0, all that waits is sent at once, so a ledger would credit it unconfirmed."

      - alert: BlockwatcherHeadOld
        expr: blockwatcher_trouble_start_time_seconds{cause="head_old"}
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The nodes of {{ $labels.network }} are behind the chain."
          description: "Let the node catch up, or add a current one to the network's urls. If a block explorer shows the same head, correct this server's clock."

      - alert: BlockwatcherNetworkBehind
        expr: blockwatcher_lag_seconds and on (job, instance, network) blockwatcher_trouble_start_time_seconds{cause="network_behind"}
        for: 1m
        labels: { severity: critical, cause: network_behind }
        annotations:
          summary: "Network {{ $labels.network }} does not keep up. Its lag is {{ $value | humanizeDuration }}."
          description: "Raise the network's requests_per_second, add a faster node, or disable monitors that read every block. Give a slow sink a DURABLE buffer. Events come late. Without head_first, none is lost."

      - alert: BlockwatcherNetworkSkipping
        expr: blockwatcher_recent_gaps >= 3
        labels: { severity: critical, cause: network_skipping }
        annotations:
          summary: "Network {{ $labels.network }} keeps skipping blocks to stay at the head."
          description: "Add a faster node to the network's urls, or disable monitors that read every block. State is still compared, but events are missed."

      - alert: BlockwatcherSourceStalled
        expr: blockwatcher_trouble_start_time_seconds{cause="source_stalled"}
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The source of {{ $labels.network }} hangs without an error."
          description: "Pause and resume the network to restart its source. If it happens again, check its node and its plugin."

  - name: blockwatcher-monitors
    rules:
      - alert: BlockwatcherMonitorError
        expr: blockwatcher_monitor_error == 1 unless blockwatcher_monitor_gap
        for: 2m
        labels: { severity: critical, cause: monitor_error }
        annotations:
          summary: "Monitor {{ $labels.monitor }} of {{ $labels.network }} misses events."
          description: "The monitor's error in the API says why, and what to do."

      - alert: BlockwatcherMonitorGap
        expr: blockwatcher_monitor_gap == 1
        for: 2m
        labels: { severity: warning, cause: monitor_error }
        annotations:
          summary: "Monitor {{ $labels.monitor }} of {{ $labels.network }} works, but may have missed events."
          description: "`blockwatcher status` says which, and what to do."

  - name: blockwatcher-sinks
    rules:
      - alert: BlockwatcherSinkSlow
        expr: |
          blockwatcher_trouble_start_time_seconds{cause="sink_slow"}
          unless on (job, instance, sink) blockwatcher_sink_state{state!="RUNNING"}
          unless (blockwatcher_trouble_start_time_seconds{module="log"} and on (job, instance) blockwatcher_trouble_start_time_seconds{cause=~"log_.*"})
          and on (job, instance, sink) blockwatcher_owed_deliveries
          unless on (job, instance) blockwatcher_trouble_start_time_seconds{cause=~"database_.*"}
          unless on (job, instance) increase(blockwatcher_event_loop_blocked_seconds_total[5m]) > 5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Sink {{ $labels.sink }} is slow, and deliveries wait."
          description: "Check the receiver, raise the sink's concurrency, or give it a DURABLE buffer."

      - alert: BlockwatcherSinkRefusing
        expr: |
          blockwatcher_trouble_start_time_seconds{cause="sink_refusing"}
          unless on (job, instance, sink) blockwatcher_sink_state{state!="RUNNING"}
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Sink {{ $labels.sink }} refuses deliveries."
          description: "The log has the receiver's answer. Fix the secret, URL or template, then replay the dead letters."

      - alert: BlockwatcherSinkDown
        expr: |
          blockwatcher_trouble_start_time_seconds{cause="sink_down"}
          unless on (job, instance, sink) blockwatcher_sink_state{state!="RUNNING"}
          unless (blockwatcher_trouble_start_time_seconds{module="log"} and on (job, instance) blockwatcher_trouble_start_time_seconds{cause=~"log_.*"})
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Sink {{ $labels.sink }} fails or cannot be reached."
          description: "Check the receiver. Without a DURABLE buffer, deliveries that use up their retries become dead letters."

      - alert: BlockwatcherSinkPaused
        expr: blockwatcher_sink_state{state="PAUSED"}
        for: 5m
        labels: { severity: warning, cause: sink_paused }
        annotations:
          summary: "Sink {{ $labels.sink }} is paused."
          description: "Call resumeSink. Without a DURABLE buffer, its deliveries become dead letters until then."

      - alert: BlockwatcherSinkFailed
        expr: blockwatcher_sink_state{state="FAILED"}
        for: 2m
        labels: { severity: critical, cause: sink_failed }
        annotations:
          summary: "Sink {{ $labels.sink }} cannot start."
          description: "The sink's error in the API says why."

  - name: blockwatcher-process
    rules:
      - alert: BlockwatcherDown
        expr: up{job="blockwatcher"} == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped."
          description: "Check that the process runs, and that Prometheus sends the API token."

      # It counts targets, because a pod that is replaced has a new address. A count must have lasted ten minutes.
      - alert: BlockwatcherTargetGone
        expr: |
          max_over_time(min_over_time(count by (job) (up{job="blockwatcher"})[10m:1m])[1d:1m])
          > scalar(count(up{job="blockwatcher"}) or vector(0))
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "Prometheus has had {{ $value }} targets in the job {{ $labels.job }}, and now has fewer."
          description: "Check that the servers run, and that service discovery finds them. If you have removed one, silence this alert. It ends a day after the loss."

      - alert: BlockwatcherDatabaseLocked
        expr: blockwatcher_trouble_start_time_seconds{cause="database_locked"}
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The database of {{ $labels.instance }} is locked."
          description: "End the other connection's transaction. Networks wait. Those without head_first lose nothing."

      - alert: BlockwatcherDatabaseDown
        expr: blockwatcher_trouble_start_time_seconds{cause="database_down"}
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The database of {{ $labels.instance }} is unavailable."
          description: "Check the database server or the disk, and whether the pool of a pooler such as PgBouncer is full. Networks wait. Those without head_first lose nothing."

      - alert: BlockwatcherCommitsLost
        expr: blockwatcher_trouble_start_time_seconds{cause="commits_lost"}
        labels: { severity: critical }
        annotations:
          summary: "The database of {{ $labels.instance }} has lost commits, as after a failover."
          description: "Repeat the last changes of definitions and lists. `blockwatcher status` says since when."

      - alert: BlockwatcherSettingIgnored
        expr: blockwatcher_trouble_start_time_seconds{cause="setting_ignored"}
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not obey its setting {{ $labels.setting }}."
          description: "`blockwatcher status` says why."

      - alert: BlockwatcherStoredValueUnreadable
        expr: blockwatcher_trouble_start_time_seconds{cause="stored_unreadable"}
        labels: { severity: warning }
        annotations:
          summary: "A value that network {{ $labels.network }} had stored is damaged."
          description: "Its monitors go on from a new baseline, and may have missed a change. The log names the value."

      - alert: BlockwatcherDatabaseDiskFull
        expr: blockwatcher_trouble_start_time_seconds{cause="database_disk_full"}
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The database disk of {{ $labels.instance }} is full."
          description: "Free or add space. Networks continue without a restart."

      - alert: BlockwatcherLogDiskFull
        expr: blockwatcher_trouble_start_time_seconds{cause="log_disk_full"}
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The log disk of {{ $labels.instance }} is full."
          description: "Free space. Until then, log lines are dropped and log sinks fail."

      - alert: BlockwatcherLogUnwritable
        expr: blockwatcher_trouble_start_time_seconds{cause="log_unwritable"}
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The log of {{ $labels.instance }} cannot be written."
          description: "Check the program that reads standard output. Until then, log lines are dropped and log sinks fail."

      - alert: BlockwatcherEventLoopBlocked
        expr: increase(blockwatcher_event_loop_blocked_seconds_total[5m]) > 5
        labels: { severity: warning }
        annotations:
          summary: "The event loop of {{ $labels.instance }} was blocked for more than 5 s in 5 minutes."
          description: "Look for CPU throttling, a slow disk under SQLite, or synchronous work in a plugin."

      - alert: BlockwatcherSeedsRefused
        expr: blockwatcher_trouble_start_time_seconds{cause="seeds_refused"}
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} refuses its seed files, and its next start will fail."
          description: "The query refusedSeeds lists the problems."

      - alert: BlockwatcherPluginNotLoaded
        expr: blockwatcher_trouble_start_time_seconds{cause="plugin_not_loaded"}
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The plugin {{ $labels.plugin }} did not load on {{ $labels.instance }}."
          description: "Correct it before the next start. The query plugins has the error."

      - alert: BlockwatcherPluginUncaught
        expr: blockwatcher_trouble_start_time_seconds{cause="plugin_uncaught"}
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "A plugin or the server on {{ $labels.instance }} did not handle an error, and may have stopped working."
          description: "The server's log has the error."

      - alert: BlockwatcherJobFailing
        expr: blockwatcher_trouble_start_time_seconds{cause="job_failing"}
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The background job {{ $labels.task }} keeps failing on {{ $labels.instance }}."
          description: "The server's log has the error. The job is tried again by itself."

      - alert: BlockwatcherTokensRefused
        expr: blockwatcher_trouble_start_time_seconds{cause="tokens_refused"}
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot use its tokens file, so none of its tokens is valid."
          description: "The server's log names the problem. The next start will fail."

      - alert: BlockwatcherSubscriptionUnmatched
        expr: blockwatcher_trouble_start_time_seconds{cause="subscription_unmatched"}
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "A client of {{ $labels.instance }} subscribes to a monitor or network that does not exist."
          description: "blockwatcher status names it. The client gets nothing meanwhile."

      - alert: BlockwatcherActionBlind
        expr: blockwatcher_trouble_start_time_seconds{cause="action_blind"}
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "The action {{ $labels.action }} misses matches on {{ $labels.instance }}."
          description: "One of its monitors does not exist or does not send to the sink actions. blockwatcher status names it."

  # A rule that yields to other alerts waits longer than they do.
  - name: blockwatcher-consequences
    rules:
      - alert: BlockwatcherNetworkFailed
        expr: blockwatcher_network_state{state="FAILED"}
        for: 2m
        labels: { severity: critical, cause: network_failed }
        annotations:
          summary: "Network {{ $labels.network }} has stopped."
          description: "The network's error in the API says why."

      - alert: BlockwatcherNetworkError
        expr: |
          blockwatcher_network_error == 1
          unless on (job, instance, network) ALERTS{alertstate="firing", alertname=~"Blockwatcher(Node.*|ChainSilent|NetworkFailed)"}
          unless on (job, instance) ALERTS{alertstate="firing", alertname=~"Blockwatcher(Database.*|Log.*|SinkFailed)"}
          unless on (job, instance, network) (
            blockwatcher_owed_deliveries
            and on (job, instance, sink) ALERTS{alertstate="firing", alertname=~"BlockwatcherSink.*"}
          )
        for: 10m
        labels: { severity: critical, cause: network_error }
        annotations:
          summary: "Network {{ $labels.network }} has an error that no other alert explains."
          description: "The network's error in the API says why."

      - alert: BlockwatcherBacklogOld
        expr: |
          blockwatcher_owed_oldest_seconds > 3600
          unless on (job, instance, sink) ALERTS{alertstate="firing", alertname=~"BlockwatcherSink.*"}
          unless on (job, instance) ALERTS{alertstate="firing", alertname=~"Blockwatcher(Database.*|Log.*)"}
        for: 10m
        labels: { severity: warning, cause: backlog_old }
        annotations:
          summary: "Deliveries to {{ $labels.sink }} have waited for over an hour."
          description: "Check the sink's throttle and concurrency, and whether the network is paused."

      - alert: BlockwatcherDeadLetters
        expr: |
          blockwatcher_dead_letters > 0
          unless on (job, instance) ALERTS{alertstate="firing", alertname=~"Blockwatcher(Sink.*|Log.*)"}
        for: 10m
        labels: { severity: warning, cause: dead_letters }
        annotations:
          summary: "Network {{ $labels.network }} has {{ $value }} dead letters."
          description: "Replay or discard them with blockwatcher dead-letters."

      - alert: BlockwatcherOrphanedMatches
        expr: |
          blockwatcher_orphaned_matches > 0
          unless on (job, instance, sink) ALERTS{alertstate="firing", alertname=~"BlockwatcherSink.*"}
          unless on (job, instance) ALERTS{alertstate="firing", alertname=~"Blockwatcher(Database.*|Log.*)"}
        for: 10m
        labels: { severity: critical, cause: orphaned_matches }
        annotations:
          summary: "The receiver of {{ $labels.sink }} may hold matches that are not canonical."
          description: "Call offerRetractions."

      - alert: BlockwatcherJournalGap
        expr: increase(blockwatcher_journal_gap_total[1h]) > 0
        labels: { severity: critical, cause: journal_gap }
        annotations:
          summary: "A rollback of {{ $labels.network }} went deeper than the journal."
          description: "Some matches may not be retracted. The log names the blocks to check with the command reconcile."

  # These report every fault that no other fault explains, unless an alert with its label "cause" is pending or firing.
  # They look back two minutes, so that a scrape which could not read a fault does not start the wait again.
  - name: blockwatcher-other-faults
    rules:
      - alert: BlockwatcherCriticalFault
        expr: |
          max_over_time(blockwatcher_faults{severity="critical", root="true"}[2m])
          unless on (job, instance, cause, monitor) ALERTS{alertname=~"Blockwatcher.+", alertname!~"Blockwatcher(Critical|Warning)Fault"}
          unless (
            max_over_time(blockwatcher_faults{cause=~"network_.*"}[2m])
            and on (job, instance, network) ALERTS{alertname="BlockwatcherNetworkError"}
          )
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has the fault {{ $labels.code }}."
          description: "`blockwatcher status` says what is wrong, and what to do."

      - alert: BlockwatcherWarningFault
        expr: |
          max_over_time(blockwatcher_faults{severity="warning", root="true"}[2m])
          unless on (job, instance, cause, monitor) ALERTS{alertname=~"Blockwatcher.+", alertname!~"Blockwatcher(Critical|Warning)Fault"}
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has the fault {{ $labels.code }}."
          description: "`blockwatcher status` says what is wrong, and what to do."
