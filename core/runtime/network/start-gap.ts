/*
 * The blocks that a late start may have passed over. They are stored among the source's records with the start, and then
 * become a skipped range of each monitor.
 */
import { Clock, Effect } from "effect"
import { trackedOf } from "../../definitions/catalog/monitor-table.ts"
import { OwnedNetwork } from "../../flow/ownership/owned-network.ts"
import { skippedOfMonitor } from "../../flow/pipeline/skipped.ts"
import { nextOf, startOf } from "../../model/cursor.ts"
import type { SourceRecord } from "../../plugin/contract/source.ts"
import { SupervisedNetwork } from "./supervised-network.ts"

export interface StartGap {
  /** When the network should have started, in ms. */
  readonly since: number
  /** The first block that may be missing; null if that is unknown. */
  readonly from: number | null
  /** The first block that the network reads. */
  readonly first: number
}

const KEY = "blockwatcher:gap"

export const isGapRecord = ({ key }: SourceRecord): boolean => key === KEY

export const gapRecord = (gap: StartGap): SourceRecord => ({ key: KEY, value: JSON.stringify(gap), cursor: startOf(0) })

export const gapText = ({ since, from, first }: StartGap, monitor = "MONITOR", sinks: ReadonlyArray<string> = []) =>
  `the network could not start at ${new Date(since).toISOString()}, and matches before block ${first} may be missing. To deliver them, run \`blockwatcher backfill ${monitor} --from ${from ?? "BLOCK"} --sink ${sinks.join(" --sink ") || "SINK"}\``

/** The monitors that began with the network, and that no backfill has taken through the gap. */
const monitorsWithGap = Effect.fnUntraced(function* ({ from, first }: StartGap) {
  const { network, storage } = yield* OwnedNetwork
  const { catalog } = yield* SupervisedNetwork
  const filled = new Set(
    (yield* storage.rereads([network]))
      .filter((job) => job.recheck === null && job.state === "done" && job.findings.skipped.length === 0)
      .filter((job) => job.from <= (from ?? first - 1) && job.next >= first)
      .filter((job) => job.withheld.obstacles.beforeStart === undefined)
      .map(({ monitor }) => monitor),
  )
  return catalog
    .enabledMonitorsOf(network)
    .filter(({ effectiveFrom }) => effectiveFrom === null || nextOf(effectiveFrom) <= first)
    .filter(({ stored }) => !filled.has(stored.definition.id))
})

/** Turns a stored gap into a fault of each monitor that lacks it, which lasts until it is repaired or dismissed. */
export const reportGap = Effect.fnUntraced(function* (record: SourceRecord) {
  const { owner, storage } = yield* OwnedNetwork
  const { catalog } = yield* SupervisedNetwork
  const gap = JSON.parse(record.value) as StartGap
  const to = gap.first - 1
  const from = Math.min(gap.from ?? to, to)
  const now = yield* Clock.currentTimeMillis
  const changed = (yield* monitorsWithGap(gap)).flatMap((entry) => {
    const { definition } = entry.stored
    const tracked = trackedOf(entry)
    const reason = gapText(gap, definition.id, catalog.effectiveSinks(definition))
    tracked?.skipped.note({ from, to, count: to - from + 1, code: "maybe_missed", reason }, now)
    return tracked === undefined ? [] : [skippedOfMonitor(tracked)]
  })
  if (changed.length > 0) yield* storage.putSkipped(owner, changed)
  yield* storage.changeStart(owner, { moveTo: null, records: [], forget: [record] })
})
