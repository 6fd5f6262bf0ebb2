/* Three runs of program.ts on one database: it skips an event, restarts, and delivers the event with a corrected Schema. */
import assert from "node:assert/strict"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { Effect } from "effect"
import { graphqlData } from "../../support/graphql.ts"
import { launchNode, temporaryFolder } from "../../support/process.ts"
import { wait, waitFor } from "../../support/wait.ts"
import type { Settings, StoredPage, Streams } from "./program.ts"

export const PROGRAM = join(import.meta.dirname, "program.ts")

const pageAt = (position: number, station: string, ...readings: ReadonlyArray<number>): StoredPage => ({
  position,
  time: "2026-01-01T00:00:00Z",
  events: readings.map((cm) => ({ station, cm })),
})

const forecastAt = (position: number, cm: number): StoredPage => ({ ...pageAt(position, "koeln", cm), hash: `${cm}` })

/** The reading of 2.5 cm is between two others, whose ids must not depend on whether it fits. */
const FIRST_STREAMS: Streams = {
  gauges: [pageAt(1, "koeln", 1), pageAt(2, "koeln", 2, 2.5, 3), pageAt(2, "bonn", 10), pageAt(4, "koeln", 4)],
  forecasts: [forecastAt(1, 100), forecastAt(2, 200)],
}

/** Each stream has grown, and the forecast of 200 cm was corrected. */
const LATER_STREAMS: Streams = {
  gauges: [...FIRST_STREAMS.gauges, pageAt(5, "koeln", 5), pageAt(6, "bonn", 20)],
  forecasts: [forecastAt(1, 100), forecastAt(2, 250), forecastAt(3, 300)],
}

/** A match or a retraction that the sink got. A retraction has the id of its match, and no reading. */
interface Delivery {
  readonly type: string
  readonly matchId: string
  readonly cm?: number
}

/** What a run has delivered, sorted by match id, and the faults of its monitors at its end. */
export interface Outcome {
  readonly deliveries: ReadonlyArray<Delivery>
  readonly faults: ReadonlyArray<{ readonly code: string; readonly resource: string; readonly severity: string }>
}

interface Fault {
  readonly kind: string
  readonly code: string
  readonly resource: string
  readonly severity: string
  readonly remedy: string
}

const deliveriesIn = (stdout: string): ReadonlyArray<Delivery> =>
  Array.from(stdout.matchAll(/^delivered (.*)\n/gm), ([, json]): Delivery => {
    const item = JSON.parse(json!)
    if (item.type === "match") return { type: item.type, matchId: item.id, cm: item.event.cm }
    return { type: item.type, matchId: item.match_id }
  }).toSorted((a, b) => a.matchId.localeCompare(b.matchId))

interface Run extends Pick<Settings, "database" | "schema"> {
  readonly program: string
  readonly streams: Streams
  readonly date: string
}

const start = Effect.fnUntraced(function* ({ program, database, schema, streams, date }: Run) {
  const cwd = yield* temporaryFolder
  const streamsFile = join(cwd, "streams.json")
  writeFileSync(streamsFile, JSON.stringify(streams))
  const settings: Settings = { database, streamsFile, schema, clockOffsetMs: Date.parse(date) - Date.now() }
  const { output, waitUntil, stop } = yield* launchNode(["--conditions=blockwatcher-source", program], {
    cwd,
    env: { SETTINGS: JSON.stringify(settings) },
  })
  // Vitest shows this only if the test fails.
  yield* Effect.addFinalizer(() => Effect.sync(() => console.info(output.stdout + output.stderr)))
  const url = () => /^serving (\S+)\n/m.exec(output.stdout)?.[1]
  yield* waitUntil("the program is up", () => url() !== undefined)

  // On a busy machine, a server can close an idle connection just as a request reuses it.
  const ask = (query: string) => wait(() => graphqlData(url()!, query, {}, { connection: "close" }))
  const faults = Effect.map(ask("{ faults { kind code resource severity remedy } }"), (answer) =>
    (answer.faults as ReadonlyArray<Fault>).filter(({ kind }) => kind === "MONITOR"),
  )

  for (const [id, pages] of Object.entries(streams)) {
    yield* waitFor(
      `${id} is read to its end`,
      ask(`{ network(id: "${id}") { checkpoint { cursor { primary } } } }`),
      ({ network }) => Number(network.checkpoint?.cursor.primary) === pages.at(-1)!.position,
    )
  }

  /** Waits for this many deliveries and for any further ones that are stored, and stops the program. */
  const finish = Effect.fnUntraced(function* (count: number) {
    yield* waitUntil(`${count} deliveries have arrived`, () => deliveriesIn(output.stdout).length >= count)
    yield* waitFor("all is delivered", ask(`{ sink(id: "printer") { backlog } }`), ({ sink }) => sink.backlog === 0)
    const remaining = (yield* faults).map(({ code, resource, severity }) => ({ code, resource, severity }))
    assert.equal(yield* stop, 0)
    const outcome: Outcome = { deliveries: deliveriesIn(output.stdout), faults: remaining }
    return outcome
  })

  const namesRecheck = Effect.map(faults, ([fault]) =>
    assert.match(fault?.remedy ?? "no fault", /blockwatcher recheck --network gauges --from 2 --to 2\b/),
  )

  return { ask, faults, namesRecheck, finish }
})

/** Fills a new database. The reading of 2.5 cm is skipped, and seven other events are delivered. */
export const skipEvent = Effect.fnUntraced(function* (program: string, database: string) {
  const run = yield* start({ program, database, schema: "integers", streams: FIRST_STREAMS, date: "2026-01-01" })
  return yield* run.finish(7)
}, Effect.scoped)

/** Restarts with the same Schema. It delivers four new events, and retracts the corrected forecast. */
export const readOn = Effect.fnUntraced(function* (program: string, database: string) {
  const run = yield* start({ program, database, schema: "integers", streams: LATER_STREAMS, date: "2026-01-02" })
  yield* run.namesRecheck
  return yield* run.finish(5)
}, Effect.scoped)

/**
 * Restarts with a Schema that fits the skipped event, and waits until that is rechecked.
 * @param isByHand whether to run the recheck that the fault names, because the release starts none by itself
 */
export const recheckSkipped = Effect.fnUntraced(function* (program: string, database: string, isByHand: boolean) {
  const run = yield* start({ program, database, schema: "fractions", streams: LATER_STREAMS, date: "2026-01-03" })
  if (isByHand) {
    yield* run.namesRecheck
    yield* run.ask(`mutation { recheckNetwork(id: "gauges", from: 2, to: 2) { __typename } }`)
  }
  yield* waitFor("the fault has ended", run.faults, (all) => all.length === 0)
  return yield* run.finish(1)
}, Effect.scoped)
