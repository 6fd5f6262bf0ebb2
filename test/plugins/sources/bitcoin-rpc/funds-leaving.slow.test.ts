import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { nodeKinds } from "../../../support/regtest-nodes.ts"
import { waitFor } from "../../../support/wait.ts"
import { heldAt, watch } from "./support.ts"

for (const { title, chain, unit, addressTypes, start, isMissing } of nodeKinds())
  it.live.skipIf(isMissing)(
    `on ${title}, funds-leaving alarms once for each loss, also through fees, and takes only its own addresses for change`,
    () =>
      Effect.gen(function* () {
        const node = yield* start()
        // On Bitcoin these are Taproot addresses, whose inputs do not show them.
        const newAddress = node.newAddress(addressTypes.at(-1))
        const [cold, change, other] = yield* Effect.all([newAddress, newAddress, newAddress])
        const coins: Array<object> = []
        for (let i = 0; i < 9; i++) {
          const txid = yield* node.pay(cold, i === 8 ? "0.005" : "1")
          const { details } = yield* node.call("gettransaction", txid)
          coins.push({ txid, vout: details[0].vout })
          yield* node.call("lockunspent", false, coins.slice(-1))
        }
        yield* node.mine(2)
        const { resources, hook, reaches } = yield* watch([node], {
          config: { chain, start: 112 },
          monitor: { selector: { kind: "spend", from: other } },
          lists: [{ id: "wallet", values: [cold, change] }],
        })
        yield* reaches(112)
        const inspection = yield* resources.inspectAddress("btc", cold)
        const generate = (values: object) =>
          resources.generateMonitors(inspection, "funds-leaving", { list: "wallet", ...values })
        const monitors = [...(yield* generate({ percent: "0" })), ...(yield* generate({ amount: "1" }))].map(
          ({ definition }, i) => ({
            ...definition,
            id: ["any", "any-steps", "large", "large-steps"][i]!,
            sinks: ["hook"],
          }),
        )
        for (const monitor of monitors) yield* resources.putMonitor(monitor)
        yield* Effect.andThen(node.mine(), reaches(113))

        const expected: Array<string> = []
        const spend = Effect.fnUntraced(function* (inputs: number, outputs: object, ...alarms: ReadonlyArray<string>) {
          const raw = yield* node.call("createrawtransaction", coins.splice(0, inputs), outputs)
          const { hex } = yield* node.call("signrawtransactionwithwallet", raw)
          const txid = yield* node.call("sendrawtransaction", hex, 0)
          yield* node.mine()
          expected.push(...alarms.map((monitor) => `${monitor} ${txid}`))
        })
        yield* spend(1, { [change]: "0.995" })
        yield* spend(3, { [other]: "2.5", [change]: "0.499" }, "any", "large")
        yield* spend(1, { [cold]: "0.995" }, "any-steps")
        yield* spend(2, { [cold]: "0.1" }, "any", "large")
        yield* spend(1, { [other]: "0.99", [cold]: "0.009" }, "any", "large-steps")
        yield* spend(1, { data: "00".repeat(20) }, "any")

        const held = Effect.sync(() => heldAt(hook).map(({ monitor, event }) => `${monitor} ${event.transaction.hash}`))
        assert.sameMembers(
          yield* waitFor("all alarms came", held, (now) => expected.every((one) => now.includes(one))),
          expected,
        )
        const words = (i: number, place: number) => {
          const match = heldAt(hook).filter(({ monitor }) => monitor === monitors[i]!.id)[place]
          return Effect.map(resources.previewMessage(monitors[i]!, [JSON.parse(JSON.stringify(match))]), (found) =>
            JSON.stringify(found),
          )
        }
        assert.include(yield* words(0, 1), `Of 2 ${unit} spent in all, 0.1 ${unit} returns as change`)
        assert.include(yield* words(1, 0), `2 transactions took 0.01 ${unit} within 1 h`)
      }),
    240_000,
  )
