import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { gunzipSync } from "node:zlib"
import { assert, beforeAll, describe, it } from "@effect/vitest"
import { layerPostgres, layerSqlite } from "blockwatcher"
import { Effect } from "effect"
import { postgres } from "../support/postgres.ts"
import { temporaryFolder } from "../support/process.ts"
import { isMissing } from "../support/programs.ts"
import { type AfterUpgrade, afterUpgrade, FINAL_CHAIN } from "./after-upgrade.ts"
import type { BeforeUpgrade } from "./before-upgrade.ts"
import { TRANSFER_SINKS } from "./resources.ts"
import { missing } from "./shapes.ts"

const read = (name: string) => readFileSync(join(import.meta.dirname, "recorded", name))

const RESTORE = {
  sqlite: Effect.map(temporaryFolder, (folder) => {
    const path = join(folder, "rows.db")
    writeFileSync(path, gunzipSync(read("sqlite.db.gz")))
    return layerSqlite({ path })
  }),
  postgres: Effect.flatMap(postgres, (server) =>
    Effect.promise(async () => {
      await server.execute("postgres", gunzipSync(read("postgres.sql.gz")).toString())
      return layerPostgres({ url: server.url("postgres") })
    }),
  ),
}

/** The values of the matches that a receiver holds after these deliveries. */
const heldAfter = (deliveries: ReadonlyArray<string>): Array<number> => {
  const held = new Map<string, number>()
  for (const delivery of deliveries) {
    const body = JSON.parse(delivery.slice(delivery.indexOf(" ")))
    if (body.type === "retracted") held.delete(body.match_id)
    else for (const { id, event } of body.matches ?? [body]) held.set(id, Number(event.args.value))
  }
  return [...held.values()]
}

const databases: ReadonlyArray<keyof typeof RESTORE> = isMissing("postgres") ? ["sqlite"] : ["sqlite", "postgres"]

describe.each(databases)("a %s database of the release", (name) => {
  const recording: { before: BeforeUpgrade; after: AfterUpgrade } = JSON.parse(read(`${name}.json`).toString())
  const { before, after: released } = recording
  let today: AfterUpgrade

  beforeAll(async () => {
    today = await RESTORE[name].pipe(
      Effect.flatMap((storage) => afterUpgrade(storage, before)),
      Effect.scoped,
      Effect.runPromise,
    )
  })

  it("shows the same resources, matches, dead letters, action deliveries and pages", () => {
    assert.deepStrictEqual(today.stored, released.stored)
  })

  it("starts the running network and keeps the paused one at its checkpoint", () => {
    assert.deepStrictEqual(today.states, released.states)
  })

  it.each([
    ["sends what was undelivered, and nothing else", "started"],
    ["sends a resumed sink its retractions, then its matches", "sinkResumed"],
    ["replays dead letters of matches and retractions", "replayed"],
    ["completes gates with held hits, and watches the factory's contracts", "extended"],
    ["retracts the release's matches after a reorganisation", "reorganised"],
    ["resumes a network whose chain was reorganised during the pause", "networkResumed"],
  ] as const)("%s, with the release's ids and bytes", (_, step) => {
    assert.isNotEmpty(today.deliveries[step])
    assert.deepStrictEqual(today.deliveries[step], released.deliveries[step])
  })

  it("leaves every receiver with the canonical chain", () => {
    const steps = [before.deliveries, ...Object.values(today.deliveries)]
    const held = (sink: string) => heldAfter(steps.flatMap((step) => step[sink] ?? []))
    const watched = FINAL_CHAIN.slice(3)
    for (const sink of [...TRANSFER_SINKS, "side"]) assert.deepStrictEqual(held(sink), watched, sink)
    assert.deepStrictEqual(held("threshold"), watched.slice(0, 8))
    assert.deepStrictEqual(held("once"), [3, 210])
    assert.deepStrictEqual(held("swaps"), [4, 106, 208, 210])
    assert.deepStrictEqual(today.actions.deposits, watched)
  })

  it("finishes action deliveries, and repeats only the unanswered keyed call, with its old key", () => {
    assert.deepStrictEqual(today.actions, released.actions)
    assert.deepStrictEqual(
      today.actions.providerCalls,
      before.providerCalls.filter((call) => call.startsWith("waiting")),
    )
  })

  it("resumes subscriptions at the positions that the release gave out", () => {
    assert.deepStrictEqual(today.feeds, released.feeds)
  })

  it("refuses wrong requests with the same error codes", () => {
    assert.deepStrictEqual(today.errorCodes, released.errorCodes)
  })

  it("reports metrics with the same types and labels", () => {
    assert.deepStrictEqual(missing(released.metrics, today.metrics), [])
  })
})
