import { Effect } from "effect"
import type { Match, SinkEvent } from "../../../../core/plugin/index.ts"
import webhook from "../../../../plugins/sinks/webhook/index.ts"
import { addressOfScript } from "../../../../plugins/sources/bitcoin-rpc/address.ts"
import { CHAINS } from "../../../../plugins/sources/bitcoin-rpc/chains.ts"
import bitcoinRpc from "../../../../plugins/sources/bitcoin-rpc/index.ts"
import { faultsIn } from "../../../support/advice.ts"
import { makeTransaction, SCRIPTS } from "../../../support/bitcoin-blocks.ts"
import { releaseNewDatabase } from "../../../support/hold.ts"
import { type Receiver, startReceiver } from "../../../support/receiver.ts"
import { networkNow, resourcesOf, startOver } from "../../../support/runtime.ts"
import { waitFor } from "../../../support/wait.ts"

export const addressOf = (n: number): string => addressOfScript(CHAINS.bitcoin, Buffer.from(SCRIPTS.segwit(n), "hex"))!

export const WATCHED = addressOf(1)

/** A block's transactions, which pay this much to an address. */
export const paying = (value: number, to = 1) => [
  makeTransaction(`pay ${value}`, [[SCRIPTS.segwit(to), BigInt(value)]]),
]

export const eventsAt = ({ requests }: Receiver): ReadonlyArray<SinkEvent> =>
  requests.map(({ body }) => JSON.parse(body.toString()))

/** The matches that a webhook got and that were not retracted. A repeated delivery counts once. */
export const heldAt = (hook: Receiver): ReadonlyArray<Match & { readonly event: any }> => {
  const held = new Map<string, Match>()
  for (const event of eventsAt(hook)) {
    if (event.type === "match") held.set(event.id, event)
    if (event.type === "retracted") held.delete(event.match_id)
  }
  return [...held.values()]
}

/** Runs the network `btc` from block 1, with the monitor `deposits` for `WATCHED` and a webhook. */
export const watch = Effect.fnUntraced(function* (
  nodes: ReadonlyArray<{ readonly url: string }>,
  options: {
    readonly config?: object
    readonly network?: object
    readonly monitor?: object
    readonly lists?: ReadonlyArray<{ id: string; values: Array<string> }>
  } = {},
) {
  const hook = yield* startReceiver()
  const urls = nodes.map(({ url }) => url)
  const config = { chain: "bitcoin", urls, confirmations: 0, start: 1, poll_interval_ms: 20, ...options.config }
  const selector = { kind: "output", to: WATCHED }
  const resources = {
    lists: options.lists ?? [],
    sinks: [{ id: "hook", module: "webhook", config: { url: hook.origin } }],
    networks: [{ id: "btc", module: "bitcoin-rpc", config, ...options.network }],
    monitors: [{ id: "deposits", network: "btc", selector, sinks: ["hook"], ...options.monitor }],
  }
  const { runtime, storage } = yield* startOver(() => ({}), { plugins: [bitcoinRpc, webhook], resources })
  yield* releaseNewDatabase(runtime)
  const network = networkNow(runtime, "btc")
  const values = Effect.sync(() => heldAt(hook).map(({ event }) => event.value))
  return {
    hook,
    resources: resourcesOf(runtime),
    network,
    storage,
    faults: faultsIn(runtime),
    values,
    /** Waits until the webhook holds just these amounts. */
    holds: (...expected: ReadonlyArray<number>) =>
      waitFor(`${expected} are held`, values, (now) => `${now}` === `${expected}`),
    /** Waits for the network's error; for none with null. */
    says: (reason: RegExp | null) =>
      waitFor(`the error is ${reason}`, network, ({ error }) =>
        reason === null ? error === null : reason.test(error ?? ""),
      ),
    /** Waits for a fault that names the node at this URL, and gives this reason. */
    hasFault: (url: string, reason: RegExp) =>
      waitFor(`a fault of ${url} says ${reason}`, faultsIn(runtime), (faults) =>
        faults.some(({ node, text }) => node === new URL(url).host && reason.test(text)),
      ),
    reaches: (height: number) =>
      waitFor(`block ${height} is read`, network, ({ checkpoint }) => checkpoint?.cursor.primary === height),
  }
})
