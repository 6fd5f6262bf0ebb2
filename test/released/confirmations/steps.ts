import { Action, Match } from "blockwatcher"
import { Effect, Schema } from "effect"
import { waitUntil } from "../../support/wait.ts"
import { startNode, TOKEN, TRANSFER } from "../chain.ts"
import type { Program } from "../program.ts"
import { startReceivers } from "../receivers.ts"

const NETWORK = "unconfirmed"
const CONFIRMATIONS = { sink: 3, action: 4 }

/** The chain when the release stops. Blocks 5 to 7 then wait for the sink, and blocks 4 to 7 for the action. */
const CHAIN_AT_UPGRADE = [0, 1, 2, 3, 4, 5, 6, 7]

/** A fork that replaces block 7, whose match the release has left waiting. */
const FORK = [0, 1, 2, 3, 4, 5, 6, 107, 108, 109]

const resources = {
  networks: [
    {
      id: NETWORK,
      module: "evm-rpc",
      config: { chain_id: 31_337, urls: ["env:unconfirmed_node"], confirmations: 0, start: 3, poll_interval_ms: 200 },
    },
  ],
  monitors: [
    {
      id: "unconfirmed",
      network: NETWORK,
      selector: { kind: "event", address: TOKEN, event: TRANSFER },
      sinks: ["confirmed", "actions"],
    },
  ],
  sinks: [
    { id: "confirmed", module: "webhook", config: { url_secret: "env:confirmed" }, confirmations: CONFIRMATIONS.sink },
  ],
}

/** Starts the node and the receiver for a sink and an action that wait for confirmations, as they can since 0.6.0. */
export const startConfirmations = Effect.gen(function* () {
  const node = yield* startNode(CHAIN_AT_UPGRADE)
  const receivers = yield* startReceivers(resources.sinks)
  const runs: Array<{ readonly id: string; readonly value: number }> = []
  const settle = Action.make({
    name: "settle",
    on: Match.of("unconfirmed", Schema.Struct({ args: Schema.Struct({ value: Schema.BigInt }) })),
    confirmations: CONFIRMATIONS.action,
    run: ({ event }) => Effect.sync(() => void runs.push({ id: event.id, value: Number(event.payload.args.value) })),
  })

  /** Returns what the sink and the action have got since the last call, and how many matches wait for each. */
  const take = Effect.fnUntraced(function* ({ ask }: Program) {
    const { unconfirmed } = yield* ask("{ unconfirmed { sink count } }")
    return {
      sent: receivers.takeDeliveries()["confirmed"] ?? [],
      runs: runs.splice(0).toSorted((a, b) => a.value - b.value),
      waiting: Object.fromEntries<number>(unconfirmed.map(({ sink, count }: any) => [sink, count])),
    }
  })

  /** Gives the node this chain, and takes the matches that it confirms. The action is due to run `due` times. */
  const follow = Effect.fnUntraced(function* (program: Program, chain: ReadonlyArray<number>, due: number) {
    const head = chain.length - 1
    node.setChain(chain)
    yield* program.untilCheckpoint(NETWORK, head)
    yield* receivers.untilSent(["confirmed"], chain[head - CONFIRMATIONS.sink]!)
    yield* waitUntil(`the action has run ${due} times`, () => runs.length >= due)
    return yield* take(program)
  })

  return {
    resources,
    actions: [settle],
    secrets: { ...receivers.secrets, unconfirmed_node: node.url },
    /** Fills the database, and returns what was sent. Only the release runs this. */
    fill: (program: Program) => follow(program, CHAIN_AT_UPGRADE, 1),
    /** Continues from the recorded database, and returns what was sent at the start and at three later heads. */
    resume: Effect.fnUntraced(function* (program: Program) {
      yield* program.until(`{ network(id: "${NETWORK}") { state } }`, ({ network }) => network.state === "RUNNING")
      return [
        yield* take(program),
        yield* follow(program, [...CHAIN_AT_UPGRADE, 8], 1),
        yield* follow(program, FORK, 1),
        yield* follow(program, [...FORK, 110, 111, 112], 3),
      ]
    }),
  }
})
