/* All incidents happen at once, in the same blocks of one chain. `--silent=false` prints every message. */
import { readFileSync } from "node:fs"
import { Effect } from "effect"
import { assert, beforeAll, describe, it } from "vitest"
import { DAY, MINUTE } from "../support/constants.ts"
import { BLOCK_SECONDS, KEPT_STATES, START, startChain } from "./chain.ts"
import { HELD_OUT } from "./held-out.ts"
import type { Alarm, Incident, Staged } from "./incident.ts"
import { INCIDENTS } from "./incidents.ts"
import { short, watch } from "./operator.ts"

const ALL = [...INCIDENTS, ...HELD_OUT]

const MINUTE_BLOCKS = MINUTE / BLOCK_SECONDS

/** The first block directly follows a full minute, so it waits longest for the next sample. */
const timeOf = (block: number): number => START + (block + 1) * BLOCK_SECONDS

/** The block after which the server starts. */
const SERVED = -2 * MINUTE_BLOCKS

const play = Effect.gen(function* () {
  const chain = yield* startChain
  const staged = new Map<Incident, Staged>()
  yield* Effect.promise(async () => {
    for (const incident of ALL) staged.set(incident, await incident.stage(chain, await chain.wallet()))
    await chain.stopMining()
    const daily = [...staged.values()].flatMap(({ routine = [] }) => routine)
    for (let days = 29; days >= 0; days--) await chain.mineAt(START - (days + 0.5) * DAY, daily)
    for (let block = SERVED - KEPT_STATES; block <= SERVED; block++) await chain.mineAt(timeOf(block))
  })
  const server = yield* watch(
    chain,
    Array.from(staged.values(), ({ address }) => [address]),
  )
  const steps = [...staged.values()].flatMap((one) => one.steps)
  const mine = Effect.fnUntraced(function* (first: number, last: number) {
    for (let block = first; block <= last; block++) {
      const now = steps.filter((step) => step.block === block)
      for (const address of now.flatMap(({ destroyed }) => destroyed ?? []))
        yield* Effect.promise(() => chain.client.setCode({ address, bytecode: "0x" }))
      const transactions = now.flatMap((step) => step.transactions)
      yield* Effect.promise(() => chain.mineAt(timeOf(block), transactions))
      yield* server.caughtUp
    }
  })
  yield* mine(SERVED + 1, -1)
  const before = { messages: yield* server.received, faults: yield* server.faults }
  yield* mine(0, Math.max(...steps.map(({ block }) => block)) + MINUTE_BLOCKS)
  return { staged, before, messages: yield* server.received }
})

const says = (line: string, { what, howMuch, who }: Alarm): boolean =>
  [what, ...howMuch, ...(who === null ? [] : [short(who)])].every((part) =>
    typeof part === "string" ? line.includes(part) : part.test(line),
  )

describe("with only add --yes", () => {
  let played: Effect.Success<typeof play>
  beforeAll(async () => {
    played = await Effect.runPromise(Effect.scoped(play))
  }, 900_000)

  it("there is no message and no fault before the incidents", () =>
    assert.deepStrictEqual(played.before, { messages: [], faults: [] }))

  it("at most two incidents begin with a warning", () => {
    const warned = [...played.staged.values()].filter(({ steps }) => steps.some(({ alarm }) => alarm?.warns))
    assert.isAtMost(warned.length, 2)
  })

  for (const incident of ALL) {
    const { name, notSeen, notPaged } = incident
    const seen = `gives a clear message within a minute, and ${notPaged === undefined ? "pages" : `no page: ${notPaged}`}`
    it(`${name} ${notSeen === undefined ? seen : `is not seen: ${notSeen}`}`, () => {
      const { address, steps } = played.staged.get(incident)!
      const messages = played.messages.filter(({ subject }) => subject === address)
      for (const { time, severity, line } of messages) console.log(`+${time - timeOf(0)} s ${severity} ${line}`)
      const alarmsAfter = ({ block, warns }: Alarm & { readonly block: number }) =>
        messages.filter(
          ({ isAlarm, isWarning, time }) =>
            (warns ? isWarning : isAlarm) && time >= timeOf(block) && time <= timeOf(block) + MINUTE,
        )
      const due = steps.flatMap(({ block, alarm }) => (alarm === undefined ? [] : [{ block, ...alarm }]))
      assert.isNotEmpty(due, "no step says which alarm is due")
      if (notSeen !== undefined) return assert.isEmpty(alarmsAfter(due[0]!))
      const missing = due.filter((alarm) => !alarmsAfter(alarm).some(({ line }) => says(line, alarm)))
      assert.deepStrictEqual(missing, [])
      assert.strictEqual(
        messages.some(({ isAlarm }) => isAlarm),
        notPaged === undefined,
      )
    })
  }
})

describe("the README", () => {
  it("lists each incident with its result", () => {
    const page = readFileSync(new URL("README.md", import.meta.url), "utf8")
    const rows = page.split("\n").filter((line) => /^\| \[.+\| \d{4}-\d\d-\d\d \|/.test(line))
    assert.deepStrictEqual(
      rows.map((row) => [...row.slice(2).split(" | ", 3), row.includes("**none**"), row.includes("**no page**")]),
      ALL.map(({ name, source, date, kind, notSeen, notPaged }) => [
        `[${name}](${source})`,
        date,
        kind,
        notSeen !== undefined,
        notPaged !== undefined,
      ]),
    )
  })
})
