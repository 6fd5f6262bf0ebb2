import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { omit } from "../../../plugins/sources/evm-rpc/following/audit/omitting.ts"
import { addresses, makeListNetwork, monitor, pay, payments, timeOf, TRANSFERS } from "../../flow/lists/list-network.ts"

/** Account 2 is paid in block 2, and the network has read up to block 5. */
const afterPayment = Effect.fnUntraced(function* (options: Parameters<typeof makeListNetwork>[0]) {
  const listNetwork = yield* makeListNetwork(options)
  const server = yield* listNetwork.start()
  yield* server.caughtUp
  listNetwork.chain.mine(1, pay(2)).mine(3)
  yield* server.caughtUp
  const explained = Effect.map(server.explain("paid", { block: 2 }), ([first]) => first!.text)
  return { ...listNetwork, server, explained }
})

describe("explain, of an event that a list kept from matching,", () => {
  it.live.each([
    ["selector", payments],
    ["predicate", monitor("paid", TRANSFERS, "args.to in list('deposits')")],
  ] as const)("names the backfill that delivers it, if the list is in the %s", ([, paid]) =>
    Effect.gen(function* () {
      const { server, explained, receives } = yield* afterPayment({ monitors: [paid] })
      yield* server.changeList("deposits", { add: addresses(2) })
      const text = yield* explained
      assert.match(text, /joined list "deposits" later, and counts only from block 6\./)
      assert.include(text, "`blockwatcher backfill paid --from 2 --sink mine`")
      assert.notInclude(text, "blockwatcher recheck")
      yield* server.backfillMonitor("paid", { from: 2, sinks: ["mine"] })
      yield* receives("paid 2002")
      assert.match(yield* explained, /^It matched\. Delivered/)
    }),
  )

  it.live("names since if the monitor has a gate", () =>
    Effect.gen(function* () {
      const gate = { type: "max_once", window: "1h", by: "args.to" }
      const { server, explained, receives } = yield* afterPayment({ monitors: [{ ...payments, gate }] })
      yield* server.changeList("deposits", { add: addresses(2) })
      assert.match(yield* explained, /joined list "deposits" later.*to the list again.*`since`/)
      yield* server.changeList("deposits", { add: addresses(2), since: timeOf(1) })
      yield* receives("paid 2002")
    }),
  )

  it.live("offers no repair of a change that was meant to leave the past alone", () =>
    Effect.gen(function* () {
      const { server, explained } = yield* afterPayment({})
      yield* server.changeList("deposits", { add: addresses(2), afterHead: true })
      const text = yield* explained
      assert.match(text, /joined list "deposits" later.*afterHead/)
      assert.notInclude(text, "`blockwatcher")
    }),
  )

  it.live("still advises a recheck if the value was listed all along, and the node left the log out", () =>
    Effect.gen(function* () {
      const { node, chain, start, receives } = yield* makeListNetwork({ lists: { deposits: addresses(1, 2) } })
      const server = yield* start()
      yield* server.caughtUp
      omit(node, 2)
      chain.mine(1, pay(1, 2, 1))
      yield* receives("paid 2001", "paid 2001")
      yield* server.changeList("deposits", { remove: addresses(2) })
      yield* server.changeList("deposits", { add: addresses(2) })
      node.fault = () => undefined
      const [, missed] = yield* server.explain("paid", { block: 2 })
      assert.match(missed!.text, /`blockwatcher recheck --network net --from 2 --to 2` delivers what was missed\.$/)
      yield* server.recheckNetwork("net", { from: 2, to: 2 })
      yield* receives("paid 2002")
    }),
  )

  it.live("says that a value was still in a list that excludes it", () =>
    Effect.gen(function* () {
      const monitors = [monitor("paid", TRANSFERS, "!(args.to in list('own'))")]
      const { server, explained } = yield* afterPayment({ monitors, lists: { own: addresses(1, 2) } })
      yield* server.changeList("own", { remove: addresses(2) })
      const text = yield* explained
      assert.include(text, 'was still in list "own", and left it only at block 6.')
      assert.notInclude(text, "`blockwatcher")
    }),
  )
})
