import { Context, Effect, Metric, Record } from "effect"
import { exposeGauge } from "../../base/gauge.ts"
import type { DeliveryRow, CommitResult, NewMatch, DeliveryOutcome } from "../../storage/storage.ts"

/** Histogram boundaries in seconds. They cover both following the head and catching up. */
const AGES = [0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300, 1800, 3600, 86_400]

type Attributes = Readonly<Record<string, string>>

const counters = {
  events: ["blockwatcher_events_total", "Events that the source emitted."],
  undecodable: ["blockwatcher_undecodable_events_total", "Events that did not decode and were skipped."],
  skipped: ["blockwatcher_skipped_blocks_total", "Blocks that the source could not read for a monitor and skipped."],
  matches: ["blockwatcher_matches_total", "Matches that were stored."],
  predicateFailures: ["blockwatcher_predicate_failures_total", "Events on which a predicate failed."],
  deliveries: [
    "blockwatcher_deliveries_total",
    "Deliveries that ended, by kind and outcome: delivered, dead or silenced.",
  ],
  failedAttempts: ["blockwatcher_delivery_attempts_failed_total", "Attempts that failed and were followed by another."],
  throttled: ["blockwatcher_deliveries_throttled_total", "Deliveries that a throttle refused."],
  digests: ["blockwatcher_digests_total", "Digests that were delivered."],
  gateHits: ["blockwatcher_gate_hits_total", "Hits of gated monitors: their gate decides which become matches."],
  invalidations: ["blockwatcher_invalidations_total", "Rollbacks after reorgs and rewinds."],
  ended: ["blockwatcher_matches_ended_total", "Matches that were retracted."],
  checkpointKept: ["blockwatcher_rewinds_refused_total", "Rollbacks that left the checkpoint where it was."],
  journalGap: [
    "blockwatcher_journal_gap_total",
    "Rollbacks beyond journal_depth, which may leave matches unretracted.",
  ],
  faults: ["blockwatcher_pipeline_faults_total", "Restarts of a network after a fault."],
} as const

const ages = {
  seen: ["blockwatcher_event_seen_seconds", "Age of the newest event of a batch when it was read."],
  matched: ["blockwatcher_event_matched_seconds", "Age of the newest event of a group of matches when it was stored."],
  delivered: ["blockwatcher_event_delivered_seconds", "Age of an event when its match was delivered."],
} as const

const gauges = {
  checkpoint: ["blockwatcher_checkpoint", "The block up to which everything is finished."],
  head: ["blockwatcher_head", "The newest block that the source has seen."],
  lagBlocks: ["blockwatcher_lag_blocks", "Blocks between checkpoint and head; NaN while that is unknown."],
  lagSeconds: [
    "blockwatcher_lag_seconds",
    "Chain time by which the checkpoint trails the chain; NaN while that is unknown.",
  ],
  inFlight: ["blockwatcher_in_flight_events", "Events that were read and are not finished."],
  waiting: ["blockwatcher_waiting_seconds", "How long the network has been waiting for a sink; 0 while it does not."],
  recentGaps: ["blockwatcher_recent_gaps", "Unread gaps that the network has left in the last five minutes."],
} as const

type Count = Metric.Counter<number>
type Ages = Metric.Histogram<number>

/**
 * A network's metrics, labelled with `network` and, where they apply, `monitor`, `sink`, `kind` and `outcome`. A series
 * is created on first use and cached, so an update is one lookup.
 */
export class NetworkMetrics {
  readonly #context: Context.Context<never>
  readonly #network: string
  readonly #counts = new Map<string, Count>()
  readonly #totals = new Map<string, number>()
  readonly #ages = new Map<string, Ages>()

  constructor(network: string, context: Context.Context<never>) {
    this.#network = network
    this.#context = context
    // Alerts can only see the first increase if the series already exists.
    for (const name of ["invalidations", "checkpointKept", "journalGap", "faults", "undecodable"] as const)
      this.count(name, 0)
  }

  count(name: keyof typeof counters, by: number, labels: Attributes = {}): void {
    const key = `${name} ${Object.values(labels).join(" ")}`
    let counter = this.#counts.get(key)
    if (counter === undefined) {
      const [id, description] = counters[name]
      const attributes = { network: this.#network, ...labels }
      counter = Metric.counter(id, { description, incremental: true, attributes })
      this.#counts.set(key, counter)
    }
    counter.updateUnsafe(by, this.#context)
    this.#totals.set(name, this.total(name) + by)
  }

  /** The sum of a counter over all its labels. */
  total(name: keyof typeof counters): number {
    return this.#totals.get(name) ?? 0
  }

  /** Records the age of an event, whose `time` is in ms since 1970. Nothing is recorded without a time. */
  age(name: keyof typeof ages, time: number | null | undefined, now: number): void {
    if (time != null) this.#observe(name, [time], now, {})
  }

  #observe(name: keyof typeof ages, times: ReadonlyArray<number>, now: number, labels: Attributes): void {
    const key = `${name} ${Object.values(labels).join(" ")}`
    let histogram = this.#ages.get(key)
    if (histogram === undefined) {
      const [id, description] = ages[name]
      const attributes = { network: this.#network, ...labels }
      histogram = Metric.histogram(id, { description, boundaries: AGES, attributes })
      this.#ages.set(key, histogram)
    }
    for (const time of times) histogram.updateUnsafe(Math.max(0, now - time) / 1000, this.#context)
  }

  /** Counts settled deliveries by sink, kind and outcome. */
  settled(
    deliveries: ReadonlyArray<{ readonly item: { readonly row: DeliveryRow }; readonly outcome: DeliveryOutcome }>,
    now: number,
  ): void {
    for (const [sink, ofSink] of Map.groupBy(deliveries, ({ item }) => item.row.sink)) {
      for (const [kind, ofKind] of Map.groupBy(ofSink, ({ item }) => item.row.kind)) {
        for (const [outcome, alike] of Map.groupBy(ofKind, ({ outcome }) => outcome.state)) {
          this.count("deliveries", alike.length, { sink, kind, outcome })
          if (kind !== "match" || outcome !== "delivered") continue
          const times = alike.map(({ item }) => item.row.time).filter((time) => time != null)
          if (times.length > 0) this.#observe("delivered", times, now, { sink })
        }
      }
    }
  }

  /** Counts the deliveries that a commit stored as silenced. */
  silenced({ silenced }: CommitResult): void {
    for (const { sink } of silenced) this.count("deliveries", 1, { sink, kind: "match", outcome: "silenced" })
  }

  /** Counts committed matches and gate hits by monitor. */
  committed(matches: ReadonlyArray<NewMatch>, { rows, silenced }: CommitResult, now: number): void {
    const counts = { matches: new Map<string, number>(), gateHits: new Map<string, number>() }
    const count = (name: keyof typeof counts, monitor: string) =>
      counts[name].set(monitor, (counts[name].get(monitor) ?? 0) + 1)
    for (const { monitor, gate, doubt } of matches) {
      if (doubt?.isHit !== false) count(gate === undefined ? "matches" : "gateHits", monitor)
    }
    if (counts.gateHits.size > 0) {
      const emitted = new Map([...rows, ...silenced].map((row) => [`${row.matchId} ${row.life}`, row.monitor]))
      for (const monitor of emitted.values()) if (counts.gateHits.has(monitor)) count("matches", monitor)
    }
    for (const name of ["matches", "gateHits"] as const) {
      for (const [monitor, by] of counts[name]) this.count(name, by, { monitor })
    }
    this.age("matched", matches.at(-1)?.time, now)
  }
}

/** Registers the gauge for a durable buffer's age until the scope closes. It is computed on each read. */
export const exposeBuffer = (network: string, sink: string, seconds: () => number) =>
  exposeGauge(
    "blockwatcher_buffer_oldest_seconds",
    { description: "How long the oldest delivery waits in a durable buffer.", attributes: { network, sink } },
    seconds,
  )

/** Registers a network's gauges until the scope closes. They are computed on each read. */
export const exposeGauges = (network: string, read: () => { readonly [name in keyof typeof gauges]: number | null }) =>
  Effect.forEach(Record.toEntries(gauges), ([name, [id, description]]) =>
    exposeGauge(id, { description, attributes: { network } }, () => read()[name] ?? Number.NaN),
  )
