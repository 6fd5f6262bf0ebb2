import { Effect } from "effect"
import type { Match, SinkEvent } from "../../../../core/index.ts"
import solanaRpc from "../../../../plugins/sources/solana-rpc/index.ts"
import { waitForCheckpoint } from "../../../support/network.ts"
import { networkNow, resourcesOf, startRuntime } from "../../../support/runtime.ts"
import { addressOf, SOL, type SolanaLedger, transferSol } from "../../../support/solana-ledger.ts"
import { waitFor } from "../../../support/wait.ts"

export const [alice, bob, carol] = [addressOf("alice"), addressOf("bob"), addressOf("carol")]

/** Mines a block that pays Alice so many SOL, and returns its slot. */
export const payAlice = (ledger: SolanaLedger, sol: number): number => {
  ledger.send([transferSol(ledger.payer, alice, BigInt(sol) * SOL)])
  return ledger.mine()
}

export const toAlice = { kind: "native_balance", address: alice, direction: "in" }

interface Watched {
  readonly lists?: ReadonlyArray<{ readonly id: string; readonly values: ReadonlyArray<string> }>
  readonly network?: object
  readonly path?: string
}

/** Runs the network `sol`, by default from slot 1. A monitor is given by its id, as its selector or its definition. */
export const watch = Effect.fnUntraced(function* (
  config: object,
  monitors: Readonly<Record<string, any>>,
  { lists = [], network, path = ":memory:" }: Watched = {},
) {
  const matches: Array<Match> = []
  const deliver = (event: SinkEvent) =>
    event.type === "match" ? Effect.sync(() => void matches.push(event)) : Effect.die(`unexpected ${event.type}`)
  const runtime = yield* startRuntime({
    path,
    plugins: [solanaRpc],
    resources: {
      lists,
      networks: [{ id: "sol", module: "solana-rpc", config: { start: 1, ...config }, ...network }],
      sinks: [{ id: "out", deliver }],
      monitors: Object.entries(monitors).map(([id, monitor]) => ({
        id,
        network: "sol",
        sinks: ["out"],
        ...("kind" in monitor ? { selector: monitor } : monitor),
      })),
    },
  })
  const eventsOf = (id: string): ReadonlyArray<any> =>
    matches.filter(({ monitor }) => monitor === id).map(({ event }) => event)
  return {
    runtime,
    resources: resourcesOf(runtime),
    matches,
    eventsOf,
    /** The values of all matches, in whole SOL. */
    sol: () => matches.map(({ event }) => Number(event["value"]) / 1e9),
    reached: (slot: number) => waitForCheckpoint(runtime, "sol", slot),
    /** Waits for an error of the network. */
    stuck: (pattern: RegExp) =>
      waitFor(`the error is ${pattern}`, networkNow(runtime, "sol"), ({ error }) => pattern.test(error ?? "")),
  }
})
