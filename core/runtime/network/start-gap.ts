/* The blocks that a late start may have passed over. They are stored among the source's records, to outlast a restart. */
import { Clock, Effect } from "effect"
import { firstFew } from "../../base/text.ts"
import { OwnedNetwork } from "../../flow/ownership/owned-network.ts"
import { nextOf, startOf } from "../../model/cursor.ts"
import type { SourceRecord } from "../../plugin/contract/source.ts"
import { SupervisedNetwork } from "./supervised-network.ts"

export interface StartGap {
  /** When the network should have started, in ms. */
  readonly since: number
  readonly startedAt: number
  /** The first block that may be missing; null if that is unknown. */
  readonly from: number | null
  /** The first block that the network reads. */
  readonly first: number
}

const KEY = "blockwatcher:gap"

/**
 * How long the warning about blocks that a late start may have missed is shown at most. It must also end where no
 * backfill is possible or needed.
 */
const SHOWN_MS = 7 * 86_400_000

export const isGapRecord = ({ key }: SourceRecord): boolean => key === KEY

export const gapRecord = (gap: StartGap): SourceRecord => ({ key: KEY, value: JSON.stringify(gap), cursor: startOf(0) })

export const gapText = (
  { since, from, first }: StartGap,
  backfills = [`MONITOR --from ${from ?? "BLOCK"} --sink SINK`],
): string =>
  `the network could not start at ${new Date(since).toISOString()}, and matches before block ${first} may be missing. To deliver them, run ${firstFew(backfills, 5, (one) => `\`blockwatcher backfill ${one}\``)}`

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
    .map(({ stored }) => stored.definition)
    .filter(({ id }) => !filled.has(id))
})

/** Shows a stored gap in the network's warning, and keeps that up to date until the scope closes. */
export const showGap = Effect.fnUntraced(function* (record: SourceRecord) {
  const { owner, storage } = yield* OwnedNetwork
  const { catalog, condition } = yield* SupervisedNetwork
  const gap = JSON.parse(record.value) as StartGap
  /** Returns the wait for the next update, or null after the last. */
  const update = Effect.gen(function* () {
    const refreshed = condition.refreshed.next
    const leftMs = gap.startedAt + SHOWN_MS - (yield* Clock.currentTimeMillis)
    const monitors = leftMs > 0 ? yield* monitorsWithGap(gap) : []
    const backfills = monitors.map((monitor) => {
      const sinks = catalog.effectiveSinks(monitor)
      return `${monitor.id} --from ${gap.from ?? "BLOCK"} --sink ${sinks.join(" --sink ") || "SINK"}`
    })
    condition.missedAtStart = monitors.length === 0 ? null : gapText(gap, backfills)
    return leftMs > 0 ? Effect.timeoutOption(refreshed, leftMs) : null
  })
  let wait = yield* update
  yield* Effect.forkScoped(
    Effect.gen(function* () {
      while (wait !== null) wait = yield* Effect.andThen(wait, update)
      yield* storage.changeStart(owner, { moveTo: null, records: [], forget: [record] })
    }),
  )
})
