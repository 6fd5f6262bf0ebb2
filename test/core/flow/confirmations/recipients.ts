/* A runtime on anvil that reads each block at once, with sinks and actions that note what they get and at which head. */
import { Context, Effect, Exit, Layer, Scope } from "effect"
import { Action, Activity, Blockwatcher, DeadLetters, Resources } from "../../../../core/index.ts"
import type { Confirmations, DeclaredConfirmations } from "../../../../core/model/confirmations.ts"
import type { SinkEvent } from "../../../../core/model/sink-event.ts"
import type { SinkPlugin } from "../../../../core/plugin/index.ts"
import evmRpc, { evmNativeTransfer } from "../../../../plugins/sources/evm-rpc/index.ts"
import type { Anvil } from "../../../support/anvil.ts"
import { waitFor } from "../../../support/wait.ts"
import type { TestDatabase } from "../../storage/backup/databases.ts"

export const CUSTOMER = "0x1111111111111111111111111111111111111111"

const depositsAs = (id: string) => evmNativeTransfer({ id, network: "net", depth: "transaction", to: CUSTOMER })

export const deposits = depositsAs("deposits")

/** What a sink or an action has got, as words such as "+5" for a payment of 5 wei and "-5" for its retraction. */
export class Recipient {
  readonly words: Array<string> = []
  /** The ids of the matches by their amounts. */
  readonly ids = new Map<string, string>()
  /** The number of blocks after each payment's own, when it came. */
  readonly depths: Array<number> = []
  readonly #node: Anvil

  constructor(node: Anvil) {
    this.#node = node
  }

  async #credit(id: string, event: Readonly<Record<string, any>>): Promise<void> {
    this.depths.push(Number(await this.#node.client.getBlockNumber()) - Number(event["block"].number))
    this.ids.set(`${event["value"]}`, id)
    this.words.push(`+${event["value"]}`)
  }

  #revert(id: string): void {
    this.words.push(`-${[...this.ids].find(([, known]) => known === id)?.[0] ?? "unknown"}`)
  }

  sink(id: string, confirmations?: DeclaredConfirmations) {
    const deliver = async (event: SinkEvent) => {
      if (event.type === "retracted") this.#revert(event.match_id)
      else
        for (const match of event.type === "match" ? [event] : event.matches) await this.#credit(match.id, match.event)
    }
    return { id, deliver, ...(confirmations !== undefined && { confirmations }) }
  }

  action(name: string, confirmations: DeclaredConfirmations = 0, monitor = "deposits") {
    return Action.async({
      name,
      on: depositsAs(monitor),
      confirmations,
      run: async ({ event }) =>
        event.type === "match" ? this.#credit(event.matchId, event.payload) : this.#revert(event.matchId),
    })
  }

  /** Waits until it has got exactly these. */
  has(...words: ReadonlyArray<string>) {
    const look = Effect.sync(() => this.words)
    return waitFor(`it has got ${words.join(" ")}`, look, (got) => `${got}` === `${words}`)
  }
}

/** The network `net` on a node. */
export const networkOn = (node: Anvil, confirmations: Confirmations) => ({
  id: "net",
  module: "evm-rpc",
  config: { chain_id: 31337, urls: [node.url], start: 0, poll_interval_ms: 20, confirmations },
})

export const seedOf = <Definition extends { readonly id: string }>(
  kind: "network" | "sink",
  definition: Definition,
) => ({
  kind,
  path: `${kind}s/${definition.id}.json`,
  text: JSON.stringify(definition),
})

export interface Parts {
  readonly plugins?: ReadonlyArray<typeof evmRpc | SinkPlugin<any>>
  readonly sinks: ReadonlyArray<ReturnType<Recipient["sink"]>>
  readonly actions?: ReadonlyArray<ReturnType<Recipient["action"]>>
  /** The id of the monitor, if it is not `deposits`. */
  readonly monitor?: string
  readonly predicate?: string
  readonly gate?: { readonly type: "edge"; readonly by: string }
  readonly network?: { readonly confirmations?: Confirmations; readonly journalDepth?: number }
}

/** Starts a runtime whose monitor `deposits` sends to all these sinks and actions. */
export const start = Effect.fnUntraced(function* (node: Anvil, database: TestDatabase, parts: Parts) {
  const { sinks, actions = [], monitor = "deposits", network: { confirmations = 0, journalDepth = null } = {} } = parts
  const scope = yield* Scope.fork(yield* Effect.scope)
  const layer = Blockwatcher.layer({
    storage: database.storage,
    plugins: parts.plugins ?? [evmRpc],
    actions,
    prune: true,
    resources: {
      networks: [{ ...networkOn(node, confirmations), journalDepth }],
      sinks,
      monitors: [
        {
          ...depositsAs(monitor),
          ...(parts.predicate !== undefined && { predicate: parts.predicate }),
          ...(parts.gate && { gate: parts.gate, predicate: "value > 0" }),
          sinks: [...sinks.map(({ id }) => id), ...(actions.length > 0 ? ["actions"] : [])],
        },
      ],
    },
  })
  const services = yield* Layer.buildWithScope(layer, scope)
  const resources = Context.get(services, Resources)
  const { troubles } = Context.get(services, Blockwatcher)
  return {
    resources,
    troubles,
    unconfirmed: Context.get(services, Activity).unconfirmed(["net"]),
    letters: Context.get(services, DeadLetters),
    stop: Scope.close(scope, Exit.void),
  }
})

export const pay = (node: Anvil, ...amounts: ReadonlyArray<number>) =>
  Effect.promise(() => node.send(amounts.map((wei) => ({ to: CUSTOMER, value: BigInt(wei) }))))

export const mine = (node: Anvil, blocks: number) => Effect.promise(() => node.mine(blocks))

/** Replaces the newest blocks by empty ones, and adds one more. */
export const fork = (node: Anvil, depth: number) => Effect.promise(() => node.reorg(depth).then(() => node.mine(1)))
