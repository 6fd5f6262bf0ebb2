/* Today's code continues the exchange of 0.12.0. exchange/transfers.ts says what each amount stands for. */
import { readFileSync } from "node:fs"
import { assert, beforeAll, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { ORIGINS } from "./exchange/origins.ts"
import { PROGRAM } from "./exchange/services.ts"
import { continueExchange, type Recording } from "./exchange/steps.ts"
import { recorded } from "./releases.ts"

/** The deposits that are due after the upgrade. 0.12.0 has dropped 113, whose address left without `afterHead`. */
const DUE = ["110", "111", "112", "114", "115", "117", "121", "122"]

/** Those that 0.12.0 had not read yet. */
const UNREAD = DUE.slice(2)

const SINKS_WITH_DEAD_LETTERS = ["ledger", "flaky", "paused", "throttled"]

for (const { name, engine, open } of ORIGINS)
  describe(`the exchange of 0.12.0, from its ${name}`, { tags: [engine] }, () => {
    const file = recorded("0.12.0", `exchange-${engine === "SQLite" ? "sqlite" : "postgres"}.json`)
    const { before, after: released }: Recording = JSON.parse(readFileSync(file, "utf8"))
    let today: Recording["after"]

    beforeAll(async () => {
      const continued = Effect.flatMap(open, ({ database, variables }) =>
        continueExchange(PROGRAM, database, variables, SINKS_WITH_DEAD_LETTERS),
      )
      today = await continued.pipe(Effect.scoped, Effect.runPromise)
    })

    it("keeps each dead match, and sends none of them in a round of automatic replays", () => {
      const dead = before.deadLetters.filter(({ kind }) => kind === "MATCH")
      assert.includeDeepMembers(today.deadLetters, dead)
      for (const sink of ["ledger", "paused", "throttled"]) assert.sameMembers(today.sent[sink]!, UNREAD, sink)
    })

    it("resends the retraction that had failed in an outage, and not one that was refused", () => {
      assert.sameMembers(today.sent["flaky"]!, ["retracted", ...UNREAD])
      assert.sameDeepMembers(today.deadLetters, released.deadLetters)
    })

    it("sends a durable sink its backlog once, in order", () => {
      assert.deepStrictEqual(today.sent["durable"], ["retracted", "108", "109", ...DUE])
    })

    it("completes the gate with the hits that it held", () => {
      assert.isEmpty(before.sent["bursts"])
      assert.deepStrictEqual(today.sent["bursts"], ["1", "2", "3", "4", "5", "108", "110", "111", "116", "117"])
    })

    it("credits each waiting deposit once, by the lists of its block, and no other again", () => {
      const credits = ({ entries }: { entries: Array<string> }) =>
        entries.filter((text) => /^credit|^revert/.test(text))
      assert.sameMembers(credits(today), [...credits(before), ...DUE.map((amount) => `credit ${amount}`)])
      assert.deepStrictEqual(today.sent["treasury"], ["119"])
    })

    it("calls the bank once for each payout that is due, and for no other", () => {
      const due = ["in-flight", "failed-once", "unsent", "parked-unpaid", ...DUE.map((amount) => `reward-${amount}`)]
      const calls = Object.entries(today.keys).flatMap(([id, keys]) => keys.map(() => id))
      assert.sameMembers(calls, due)
    })

    it("keeps the key of each payout that 0.12.0 had begun or queued", () => {
      for (const id of ["in-flight", "failed-once"]) assert.deepStrictEqual(today.keys[id], before.keys[id], id)
      // After its backup, 0.12.0 went on and paid these.
      for (const id of ["unsent", "parked-unpaid"]) assert.deepStrictEqual(today.keys[id], released.keys[id], id)
    })

    it("leaves the parked payouts to the operator", () => {
      assert.sameMembers(today.beforeResolving.parked, ["parked-paid", "parked-unpaid"])
      assert.sameMembers(today.beforeResolving.called, ["in-flight", "failed-once", "unsent"])
    })

    it("reserves and settles each payout once, also one that is requested again", () => {
      const paid = ["finished", "in-flight", "failed-once", "unsent", "parked-paid", "parked-unpaid"]
      assert.sameMembers(
        today.entries.filter((text) => !/^credit|^revert/.test(text)),
        [...paid.flatMap((id) => [`reserved ${id}`, `paid ${id}`]), "reserved refused", "rejected refused"],
      )
    })
  })
