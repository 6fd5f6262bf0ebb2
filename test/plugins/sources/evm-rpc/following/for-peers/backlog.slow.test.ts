import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { addressOf, TRANSFER, transfer } from "../../../../../../server/devnet/simulated/transfer.ts"
import { databaseFile } from "../../../../../support/runtime.ts"
import { waitFor, waitUntil } from "../../../../../support/wait.ts"
import { monitorOf } from "../../sampling/watch.ts"
import { EVENTS, one, READS, SAMPLES, twoChains } from "./support.ts"

const plain = monitorOf("plain", { kind: "event", event: TRANSFER, address: addressOf(7) })
const deposit = transfer(7, 2, 3, 4)

describe("events and samples that wait for another network", () => {
  it.live("are judged by their edited monitor, also after a restart", () =>
    Effect.gen(function* () {
      const { net, base, start, receiver } = yield* twoChains()
      const options = { path: yield* databaseFile }
      const limited = (limit: number) => {
        const predicate = `reads.there > ${limit}`
        return [
          monitorOf("events", EVENTS, { predicate }),
          monitorOf("samples", SAMPLES, { predicate }),
          monitorOf("edge", SAMPLES, { predicate, gate: { type: "edge" } }),
          monitorOf("pairs", EVENTS, { predicate, gate: { type: "threshold", count: 2, window: "1m" } }),
          monitorOf("tokens", { ...EVENTS, address: [1, limit].map(addressOf) }, { predicate }),
        ]
      }
      yield* Effect.scoped(
        Effect.flatMap(start(limited(100), options), (run) => run.reached(net.mine(3, one).head.number)),
      )
      const { resources } = yield* start(limited(50), options)
      for (const edited of limited(6)) yield* resources.putMonitor(edited)
      base.mine(30)
      yield* waitUntil("they match", () => receiver.held.size === 9)
      assert.deepStrictEqual(
        limited(6).map(({ id }) =>
          receiver
            .of(id)
            .map(({ block }) => block.number)
            .join(),
        ),
        ["2,3", "2,3", "2", "2,3", "2,3"],
      )
      for (const { error } of yield* resources.monitors) assert.notInclude(error ?? "", "skipped")
    }),
  )

  it.live("stop waiting when the read is removed, and are reported if the selector no longer has them", () =>
    Effect.gen(function* () {
      const { net, start, receiver } = yield* twoChains()
      const { resources, reached, errorOf } = yield* start([monitorOf("events", EVENTS)])
      yield* reached(net.mine(1, one).mine(1, [deposit]).head.number)
      yield* resources.putMonitor(monitorOf("events", { ...EVENTS, address: addressOf(7), reads: { x: READS.here } }))
      yield* waitUntil("one matches", () => receiver.held.size === 1)
      assert.deepStrictEqual(receiver.of("events")[0].reads, { x: "2" })
      yield* waitFor("one is reported", Effect.orDie(errorOf("events")), (error) => /block 1 was skipped/.test(error!))
    }),
  )

  it.live("hold no other monitor when they are 10,000, and their own says so", () =>
    Effect.gen(function* () {
      const { net, start, receiver } = yield* twoChains()
      const { reached, errorOf } = yield* start([monitorOf("many", EVENTS), plain])
      yield* reached(net.mine(5, Array(2000).fill(one(1)[0])).head.number)
      net.mine(1, [deposit])
      yield* waitUntil("the deposit arrives", () => receiver.of("plain").length === 1)
      assert.match((yield* errorOf("many"))!, /has fallen behind: 10,00\d events .* block 1;/)
    }),
  )

  it.live("hold no log that the audit finds, and those of their own monitor join them", () =>
    Effect.gen(function* () {
      const { net, base, netNode, start, receiver, pairs } = yield* twoChains()
      netNode.misbehave({
        name: "omits",
        says: "omits the second log of a block",
        answer: ({ method }, _, honest) => {
          const given: any = honest()
          return method === "eth_getLogs"
            ? { result: given.result.filter((log: any) => log.logIndex !== "0x1") }
            : given
        },
      })
      const options = { path: yield* databaseFile, net: { audit: "receipts" } }
      const started = start([monitorOf("events", EVENTS), plain], options)
      net.mine(1, [deposit, transfer(7, 2, 3, 5)]).mine(4)
      yield* Effect.scoped(
        Effect.andThen(
          started,
          waitUntil("both arrive", () => receiver.of("plain").length === 2),
        ),
      )
      yield* (yield* started).reached(net.mine(1, one).head.number)
      base.mine(50)
      yield* waitUntil("the last arrives", () => pairs("events").at(-1)?.[0] === 6)
      assert.deepStrictEqual(
        receiver.of("events").map(({ args }) => args.value),
        ["4", "5", "6"],
      )
    }),
  )
})
