import { Effect } from "effect"
import { Random } from "../../../server/devnet/simulated/random.ts"
import { indexInBlock } from "../../../server/devnet/simulated/faults/numbering.ts"
import type { Driver } from "../drive.ts"
import type { Life } from "../life.ts"
import { emissionsOf, type Hit, hitsOf } from "../oracle.ts"
import type { Round } from "../schedule.ts"
import { DEEPEST, monitorDefinition, MONITORS, type MonitorSetup, type SinkSetup, SINKS } from "../setup.ts"
import { waitAsItFalls } from "../waits.ts"
import type { Simulation } from "../simulation.ts"

/*
 * `--backfills` creates a monitor before each round that kills, stops, replaces, pauses, rewinds or reorganises, and
 * backfills it to a sink of its own. The round strikes at one of the backfill's first transactions. At the end, each sink
 * must hold the oracle's matches up to the end of its backfill, in order. The feed must show those and the live ones, each
 * once.
 */

const PREFIX = "past-"

/** The rounds that strike a backfill. */
const KINDS: ReadonlySet<string> = new Set(["Chain", "Crash", "Stop", "TakeOver", "Rewind", "Pause", "StaleNode"])

/** No schedule has more of these rounds. */
const MOST = 11

/** How long no backfill may advance, in real ms. Each first opens a scratch database. */
const STALL_MS = 20_000

/** The secondary of log 0. */
const FIRST_LOG = 2 ** 20

export const isBackfilled = (monitor: string): boolean => monitor.startsWith(PREFIX)

/** Waits for as long as a backfill advances, and returns all of them. */
export const untilBackfillsEnd = Effect.fnUntraced(function* (simulation: Simulation, { parts }: Life) {
  const backfills = Effect.orDie(parts!.resources.backfills)
  let blocksLeft = Infinity
  const haveEnded = Effect.map(backfills, (all) => {
    const running = all.filter(({ state }) => state === "RUNNING")
    blocksLeft = running.reduce((sum, { next }) => sum + 1 + simulation.chain.head.number - next, 0)
    return running.length === 0
  })
  yield* waitAsItFalls(haveEnded, () => blocksLeft, STALL_MS)
  return yield* backfills
})

/** Like `untilBackfillsEnd`, but each must have succeeded. */
export const finishBackfills = Effect.fnUntraced(function* (simulation: Simulation, life: Life) {
  const all = yield* untilBackfillsEnd(simulation, life)
  for (const job of all)
    if (job.state !== "DONE" || job.error !== null)
      simulation.violation(`a backfill is not done: ${JSON.stringify(job)}`)
  return all
})

/** Monitors that are created while the network runs, and then backfilled. Each has a sink that only its backfill names. */
export class Backfills {
  readonly monitors: ReadonlyArray<MonitorSetup>
  readonly sinks: ReadonlyArray<SinkSetup>
  readonly #random: Random
  /** The first block, by monitor. */
  readonly #started = new Map<MonitorSetup, number>()

  constructor(seed: number) {
    const random = (this.#random = new Random(seed, "backfills"))
    const like = SINKS.filter(({ id }) => id === "plain" || id === "durable")
    const ids = Array.from({ length: MOST }, (_, i) => `${PREFIX}${i}`)
    this.monitors = ids.map((id) => ({ ...random.pick([MONITORS[0]!, ...MONITORS]), id, sinks: [] }))
    this.sinks = ids.map((id) => ({ ...random.pick(like), id, holdsCheckpoint: false }))
  }

  /** Starts a backfill, and returns the round with a trigger that is within it. */
  readonly before = Effect.fnUntraced(function* (
    this: Backfills,
    simulation: Simulation,
    driver: Driver,
    round: Round,
  ) {
    const monitor = this.monitors[this.#started.size]
    if (monitor === undefined || !KINDS.has(round.event._tag) || simulation.committed < 1) return round
    const random = this.#random
    const from = random.between(0, Math.max(0, simulation.committed - 2 * DEEPEST))
    this.#started.set(monitor, from)
    yield* driver.change("add a monitor", ({ resources }) => resources.putMonitor(monitorDefinition(monitor)))
    yield* driver.change(`backfill ${monitor.id} from ${from}`, ({ resources }) =>
      resources.backfillMonitor(monitor.id, { from, sinks: [monitor.id] }),
    )
    const trigger = { point: `commitLate:${random.pick(["before", "after"])}`, passing: random.between(1, 4) }
    return { ...round, trigger }
  })

  /** Each sink holds the matches up to the end of its backfill, in order. The feed has all, each once. */
  readonly check = Effect.fnUntraced(function* (this: Backfills, simulation: Simulation, { parts }: Life) {
    const views = yield* parts!.resources.monitors
    const jobs = yield* parts!.resources.backfills
    for (const [monitor, from] of this.#started) {
      const { id } = monitor
      const end = views.find((view) => view.id === id)!.effectiveFrom!
      const isLive = ({ block, index }: Hit) => (block - end.primary || FIRST_LOG + index - end.secondary) > 0
      const hits = hitsOf(
        monitor,
        simulation.chain.canonicalLogs(1),
        (block) => simulation.chain.at(block)!.timestamp * 1000,
      )
      const keysOf = (part: ReadonlyArray<Hit>) =>
        emissionsOf(monitor, part).flatMap((all) => all.map(({ key }) => key))
      const past = keysOf(hits.filter((hit) => hit.block >= from && !isLive(hit)))
      const to = jobs.find((job) => job.id === id)!.to!
      const reached = keysOf(hits.filter((hit) => isLive(hit) && hit.block <= to))
      const compare = (where: string, found: ReadonlyArray<string>, due: ReadonlyArray<string>) => {
        const differences = [
          ...due.filter((key) => !found.includes(key)).map((key) => `lost: ${key}`),
          ...found.filter((key) => !due.includes(key)).map((key) => `not due: ${key}`),
        ]
        if (differences.length === 0 && found.join() !== due.join()) differences.push("repeated or out of order")
        for (const text of differences) simulation.violation(`the backfill of ${id}, in ${where}: ${text}`)
      }
      compare(
        "its sink",
        Array.from(simulation.receivers.get(id)!.held.values(), ({ key }) => key),
        [...past, ...reached],
      )
      const { items } = yield* parts!.feed.matches({ monitor: id, first: 1000, after: null })
      const shown = items.map(
        ({ match: { event } }: any) => `${id} ${event.block.hash} ${indexInBlock(event.log.index)}`,
      )
      compare("the feed", shown.toSorted(), [...past, ...keysOf(hits.filter(isLive))].toSorted())
    }
  }, Effect.orDie)
}
