import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import type { Match } from "../../../../core/index.ts"
import { SimulatedChain } from "../../../../server/devnet/simulated/chain.ts"
import { transfer } from "../../../../server/devnet/simulated/transfer.ts"
import { Gate } from "../../../support/gate.ts"
import { waitUntil } from "../../../support/wait.ts"
import { addresses, DEPOSITS, makeListNetwork, monitor, pay, payments, timeOf, TRANSFERS } from "./list-network.ts"

const [OPEN, CLOSE] = [1, 2]
const send = (to: number, value: number) => () => [transfer(900, 901, to, value)]
const unanswered = { type: "absence", window: "1m", opens: `args.value == ${OPEN}` }
const NOTHING = { journalDepth: 0, feedRetention: 0, actionRetention: 0, limit: 1000 }

describe("the alerts of a monitor with a list", () => {
  it.live("end with their member, whatever their key, also after a restart and without a new block", () =>
    Effect.gen(function* () {
      const { chain, start, receives, storage } = yield* makeListNetwork({
        chain: new SimulatedChain().mine(1, send(171, OPEN)).mine(1, pay(2)),
        lists: { deposits: addresses(171, 2) },
        monitors: [
          { ...payments, id: "member", gate: { type: "edge", by: "args.to" } },
          { ...payments, id: "other", gate: { type: "edge", by: "args.value" } },
          { ...payments, id: "open", gate: { ...unanswered, by: "args.value" } },
        ],
      })
      const first = yield* start()
      yield* receives("member 1", "other 1", "member 2002", "other 2002")
      yield* first.stop
      const { changeList, caughtUp } = yield* start()
      yield* changeList("deposits", { remove: addresses(171) })
      yield* receives("member 1", "other 1")
      const reasons = (yield* storage.payloads("net", 1, 1)).map((text) => (JSON.parse(text) as Match).alert!.reason)
      assert.deepStrictEqual(reasons.filter(Boolean), ["key_removed", "key_removed"])
      chain.mine(10)
      yield* caughtUp
      yield* receives()
    }),
  )

  it.live("end if a reorg reopens them after their member was removed", () =>
    Effect.gen(function* () {
      const { chain, start, storage } = yield* makeListNetwork({
        chain: new SimulatedChain().mine(1, send(1, OPEN)).mine(1, send(1, CLOSE)),
        monitors: [
          { ...payments, id: "edge", predicate: `args.value == ${OPEN}`, gate: { type: "edge" } },
          { ...payments, id: "open", gate: { ...unanswered, by: "args.from" } },
        ],
      })
      const { changeList, caughtUp } = yield* start()
      yield* caughtUp
      yield* changeList("deposits", { remove: addresses(1) })
      chain.mine(1)
      yield* caughtUp
      chain.reorg(2, { length: 10 })
      yield* caughtUp
      const matches = (yield* storage.payloads("net", 0, 100)).map((text) => JSON.parse(text) as Match)
      assert.sameMembers(
        matches.map(({ monitor, alert }) => `${monitor} ${alert!.reason ?? alert!.status}`),
        ["edge firing", "edge key_removed"],
      )
    }),
  )

  it.live("do not fire for a key that leaves its list in the middle of a batch", () =>
    Effect.gen(function* () {
      const { start, storage } = yield* makeListNetwork({
        chain: new SimulatedChain().mine(200, pay(1)),
        lists: { deposits: addresses(1, 2) },
        monitors: [{ ...payments, gate: { type: "absence", window: "1m", by: "args.to", keys: { list: "deposits" } } }],
      })
      const reading = new Gate("closed")
      const { waitingKeys } = storage
      const held: typeof waitingKeys = (...args) => Effect.andThen(reading.pass, waitingKeys(...args))
      Object.assign(storage, { waitingKeys: held })
      const { changeList, caughtUp } = yield* start()
      yield* reading.reached
      yield* changeList("deposits", { remove: addresses(1) })
      yield* reading.open
      yield* caughtUp
      const keys = (yield* storage.payloads("net", 0, 200)).map((text) => (JSON.parse(text) as Match).alert!.key)
      assert.deepStrictEqual(keys, addresses(2))
    }),
  )

  it.live("end with a key that leaves its list and returns in the middle of a batch", () =>
    Effect.gen(function* () {
      // Account 1 is overdue in block 6, and is paid in blocks 11 and 31. Account 2 is overdue between those.
      const chain = new SimulatedChain().mine(10, pay(2)).mine(1, pay(1, 2)).mine(19).mine(1, pay(1)).mine(170)
      const { start, storage } = yield* makeListNetwork({
        chain,
        lists: { deposits: addresses(1, 2) },
        monitors: [
          {
            ...monitor("silent", TRANSFERS),
            gate: { type: "absence", window: "1m", by: "args.to", keys: DEPOSITS },
          },
        ],
      })
      const [firstFired, secondFired] = [new Gate("closed"), new Gate("closed")]
      const stops = [firstFired, secondFired]
      const { commitBatch } = storage
      const held: typeof commitBatch = (owner, input) =>
        Effect.tap(commitBatch(owner, input), () => (input.matches.length > 0 && stops.shift()?.pass) || Effect.void)
      Object.assign(storage, { commitBatch: held })
      const { changeList, caughtUp } = yield* start()
      yield* firstFired.reached
      yield* changeList("deposits", { remove: addresses(1) })
      yield* firstFired.open
      yield* secondFired.reached
      yield* changeList("deposits", { add: addresses(1) })
      yield* secondFired.open
      yield* caughtUp
      const alerts = (yield* storage.payloads("net", 0, 31)).map((text) => (JSON.parse(text) as Match).alert!)
      const ofFirst = alerts.filter(({ key }) => key === addresses(1)[0])
      assert.sameMembers(
        ofFirst.map(({ status, reason }) => reason ?? status),
        ["firing", "key_removed"],
      )
    }),
  )

  it.live("do not fire for an opening that `since` finds, if it was closed in time", () =>
    Effect.gen(function* () {
      const chain = new SimulatedChain()
      for (const to of [1, 2]) chain.mine(1, send(to, OPEN)).mine(1, send(to, CLOSE))
      chain.mine(1, send(3, OPEN)).mine(10)
      const { start, storage, marks } = yield* makeListNetwork({
        chain,
        monitors: [{ ...payments, predicate: `args.value == ${CLOSE}`, gate: { ...unanswered, by: "args.to" } }],
      })
      const { changeList, caughtUp } = yield* start()
      yield* caughtUp
      while (yield* storage.prune({ network: "net", epoch: 1 }, NOTHING));
      yield* changeList("deposits", { add: addresses(1, 2, 3), since: timeOf(1) })
      yield* waitUntil(
        "the past is read",
        Effect.map(marks, (all) => all.every(({ since }) => since === null)),
      )
      chain.mine(1)
      yield* caughtUp
      const keys = (yield* storage.payloads("net", 0, 100)).map((text) => (JSON.parse(text) as Match).alert!.key)
      assert.deepStrictEqual(keys, addresses(3))
    }),
  )
})
