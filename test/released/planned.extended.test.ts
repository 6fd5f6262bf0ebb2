import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { gunzipSync } from "node:zlib"
import { assert, it } from "@effect/vitest"
import { layerSqlite } from "blockwatcher"
import { Array, Effect } from "effect"
import { temporaryFolder } from "../support/process.ts"
import { callData } from "../support/standard-contracts.ts"
import { waitFor } from "../support/wait.ts"
import { idPart } from "../support/watch-harness.ts"
import { RECIPIENT as THIEF } from "./chain.ts"
import { FIRST_OWED, HEAD_AT_UPGRADE, startAudited } from "./planned/audit.ts"
import { NETWORK } from "./planned/resources.ts"
import {
  DELAY_SECONDS,
  OPERATION,
  operationOn,
  type Planned,
  readDecisions,
  startOn,
  startPlanned,
  SUPPLY,
} from "./planned/steps.ts"
import { recorded } from "./releases.ts"
import { questionsTo } from "./watches/questions.ts"

const before: Planned = JSON.parse(readFileSync(recorded("0.7.0", "planned.json"), "utf8"))
const { treasury, proposer, timelock, bot, swinging, uncounted, airdrops } = before.addresses

const monitorOf = (address: string, preset: string) => `${NETWORK}-${idPart(address)}-${preset}`

/** Starts today's server on the recorded database, an hour after the release has stopped. */
const upgrade = Effect.gen(function* () {
  const path = join(yield* temporaryFolder, "released.db")
  writeFileSync(path, gunzipSync(readFileSync(recorded("0.7.0", "planned.db.gz"))))
  const services = yield* startPlanned(before.blocks)
  const audit = yield* startAudited(HEAD_AT_UPGRADE)
  const program = yield* startOn(layerSqlite({ path }), services, audit, "2026-01-02T13:00Z")
  const questions = questionsTo(program, services)
  const known = new Set(before.matches.map(({ id }) => id))
  const news = Effect.map(questions.matches, (all) => all.filter(({ id }) => !known.has(id)))
  return {
    ...services,
    ...questions,
    audit,
    program,
    /** The matches since the upgrade. */
    news,
    send: (...call: Parameters<typeof services.contracts.send>) =>
      Effect.promise(async () => Number((await services.contracts.send(...call)).blockNumber)),
    /** Mines blocks until a monitor has a new match, and returns the first. */
    untilTold: (monitor: string) =>
      waitFor(
        `${monitor} has a new match`,
        Effect.map(Effect.andThen(questions.nextBlock(), news), (all) => all.find((one) => one.monitor === monitor)),
        Boolean,
      ),
    inspectAgain: Effect.andThen(program.skipTo("2026-01-04"), questions.untilInspected("2026-01-04")),
  }
})

it.live("the audit continues with the first block that 0.7.0 owes, and each omitted log is delivered once", () =>
  Effect.gen(function* () {
    const { audit, program } = yield* upgrade
    // The audit stays three blocks behind the head, so the second swap of block 16 is not due.
    yield* audit.extendTo(program, HEAD_AT_UPGRADE + 3, 5)
    assert.sameMembers([...audit.audited], Array.range(FIRST_OWED, HEAD_AT_UPGRADE))
    assert.sameMembers([...before.swaps, ...audit.delivered()], [4, 4, 6, 6, 8, 8, 10, 10, 12, 12, 14, 14, 16])
  }),
)

it.live("a Safe's proposal that 0.7.0 has followed into a timelock stays one story until it is run", () =>
  Effect.gen(function* () {
    const { inspectAgain, news, nextBlock, paged, send, untilTold } = yield* upgrade
    const { monitor, alert } = before.story[0]!
    yield* Effect.andThen(nextBlock(), inspectAgain)
    yield* nextBlock(DELAY_SECONDS)
    const run = yield* send(timelock, `execute(${OPERATION})`, ...operationOn(timelock))
    assert.isAtLeast((yield* untilTold(monitor))!.block, run)
    yield* waitFor("the incident is closed", paged, (all) => all.includes(`resolve ${alert!.id}`))
    assert.deepStrictEqual(
      (yield* news).filter((one) => /safe-queued|timelock-scheduled/.test(one.monitor)).map((one) => one.alert),
      [{ id: alert!.id, status: "RESOLVED" }],
    )
  }),
)

it.live("a watch of 0.7.0 keeps its role holders, airdrops and limits, and starts what waited for a backtest", () =>
  Effect.gen(function* () {
    const { execute, inspectAgain, levels, news, nextBlock, program, send, untilTold } = yield* upgrade
    const pending = monitorOf(uncounted, "supply-changed")
    assert.notProperty(before.levels, pending)
    assert.isAtLeast((yield* untilTold(pending))!.block, before.unjudgedMint)

    yield* inspectAgain
    assert.include(yield* levels, before.levels)
    assert.notProperty(yield* levels, monitorOf(bot, "safe-executed"))
    const { derivedPresets } = (yield* readDecisions(program))["swinging"]!
    assert.deepStrictEqual(derivedPresets["supply-changed"], { percent: "25" })

    // The default limit of 10 % would page for this mint.
    yield* send(swinging, "mint(address,uint256)", THIEF, (SUPPLY * 15n) / 100n)
    yield* Effect.andThen(nextBlock(), nextBlock())
    assert.deepStrictEqual(
      (yield* news).map(({ monitor, severity }) => [monitor, severity]),
      [[pending, "CRITICAL"]],
    )

    const mint = yield* send(swinging, "mint(address,uint256)", THIEF, (SUPPLY * 15n) / 100n)
    assert.include(yield* untilTold(monitorOf(swinging, "supply-changed")), { block: mint, severity: "CRITICAL" })

    yield* send(airdrops[1]!, "burn(address,uint256)", treasury, SUPPLY)
    const loss = yield* untilTold(monitorOf(treasury, `funds-leaving-${idPart(airdrops[1]!)}`))
    assert.include(loss, { severity: "WARNING" })

    yield* execute(proposer, proposer, callData("addOwnerWithThreshold(address,uint256)", THIEF, 1n))
    assert.include(yield* untilTold(monitorOf(proposer, "safe-changed")), { severity: "CRITICAL" })
  }),
)
