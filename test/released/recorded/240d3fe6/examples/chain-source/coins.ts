/*
 * A source for a made-up JSON-RPC chain, whose blocks have no gaps and whose longest fork wins. A network uses it with
 * `module: coins` and `config: { chain: main, url: env:NODE_URL }`, and a monitor with
 * `selector: { to: { list: customers } }`.
 */
import { BlocksPlugin } from "blockwatcher/plugin/blocks"

export default BlocksPlugin.make({
  name: "coins",
  blockMs: 5000,
  confirmations: 2,
  fields: { to: { kind: "address" }, amount: { kind: "int" } },
  ping: "getHeight",
  identify: (call) => call("getChain"),
  latest: (call) => call("getHeight"),
  block: async (call, number) => {
    const { height, hash, parent, time, payments } = await call("getBlock", number)
    const events = payments.map(({ to, amount }: { to: string; amount: string }) => ({ to, amount: BigInt(amount) }))
    return { number: height, hash, parent, time, events }
  },
})
